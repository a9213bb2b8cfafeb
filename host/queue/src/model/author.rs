//! The author of manual changes. Defaults to the user running this process.

use std::sync::{Arc, LazyLock};

tokio::task_local! {
    static AUTHOR: Arc<str>;
}

/// Runs `change` and attributes its manual changes to `who`, such as `ana@10.0.0.7`. Tasks that it spawns don't inherit
/// the name: their changes are attributed to the user running this process.
pub async fn acting_for<T>(who: Arc<str>, change: impl Future<Output = T>) -> T {
    AUTHOR.scope(who, change).await
}

/// Returns the author of the manual changes that the current task makes.
pub fn author() -> Arc<str> {
    AUTHOR.try_with(Arc::clone).unwrap_or_else(|_| USER.clone())
}

/// The default author, as `user@host`. The user is the owner of this process or, under `sudo`, whoever ran `sudo`.
static USER: LazyLock<Arc<str>> = LazyLock::new(|| {
    let user = user_name();
    let system = rustix::system::uname();
    format!("{user}@{}", system.nodename().to_string_lossy()).into()
});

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

    #[tokio::test]
    async fn a_change_is_by_the_user_unless_somebody_else_acts() {
        let process_user = author();
        let (user, host) = process_user.split_once('@').unwrap();
        assert!(!user.is_empty() && !host.is_empty(), "{process_user}");
        assert_eq!(&*acting_for("ana@10.0.0.7".into(), async { author() }).await, "ana@10.0.0.7");
    }
}
