//! The author and the preconditions of a write.

use std::sync::{Arc, LazyLock};
use std::time::Instant;

use crate::TenantName;

/// The author and the preconditions of a write. Each write that a client can request takes one as its first parameter.
///
/// Use [`local`](Self::local) for your program's own writes. A server builds one for each request. There is no
/// `Default`, so that a server can't forget a field.
#[derive(Clone, Debug)]
pub struct WriteContext {
    /// The name that is stored with a manual change, a signal or a deployment, such as `ana@10.0.0.7`.
    pub author: Arc<str>,
    /// The write fails with [`StoreError::Refused`](crate::StoreError::Refused) if one of these tenants is being erased
    /// or no longer exists.
    ///
    /// The check is part of the write's transaction, so a write can't add rows that an erasure would miss.
    pub required_tenants: Vec<TenantName>,
    /// The write fails with [`StoreError::Busy`](crate::StoreError::Busy), and is never carried out, if another process
    /// still holds SQLite's write lock at this time. `None` means no deadline.
    ///
    /// The deadline is checked about once a second. It has no effect on PostgreSQL, which has no database-wide lock.
    pub lock_deadline: Option<Instant>,
}

impl WriteContext {
    /// Returns the context of this process's own writes, which require no tenant and have no deadline.
    ///
    /// The author is `user@host`. The user is the owner of this process or, under `sudo`, whoever ran `sudo`.
    pub fn local() -> &'static Self {
        static LOCAL: LazyLock<WriteContext> = LazyLock::new(|| {
            let system = rustix::system::uname();
            let author = format!("{}@{}", user_name(), system.nodename().to_string_lossy());
            WriteContext { author: author.into(), required_tenants: Vec::new(), lock_deadline: None }
        });
        &LOCAL
    }

    /// Returns a copy of this context whose [required tenants](Self::required_tenants) are `tenants`.
    #[must_use]
    pub fn requiring(&self, tenants: Vec<TenantName>) -> Self {
        Self { required_tenants: tenants, ..self.clone() }
    }
}

fn user_name() -> String {
    for variable in ["SUDO_USER", "USER", "LOGNAME"] {
        if let Ok(name) = std::env::var(variable)
            && !name.is_empty()
        {
            return name;
        }
    }
    format!("uid {}", rustix::process::getuid().as_raw())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_local_author_names_a_user_and_a_host() {
        let author = &WriteContext::local().author;
        let (user, host) = author.split_once('@').unwrap();
        assert!(!user.is_empty() && !host.is_empty(), "{author}");
    }
}
