//! Files that belong to another user, such as a database that root has created by accident.

use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};
use rustix::process::geteuid;

/// A file that another user owns and this user can't write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnownedFile {
    path: PathBuf,
    owner: String,
    user: String,
}

impl UnownedFile {
    /// `None` if the file is missing, belongs to this user, or can be written.
    pub fn at(path: &Path) -> Option<Self> {
        let owner = path.metadata().ok()?.uid();
        let user = geteuid().as_raw();
        if owner == user || access(path, Access::WRITE_OK).is_ok() {
            return None;
        }
        let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
        Some(Self { path: path.to_owned(), owner: name(owner, &users), user: name(user, &users) })
    }

    /// Returns a hint that says how to fix the problem.
    pub fn hint(&self) -> String {
        let Self { path, owner, user } = self;
        match owner.as_str() {
            "root" => {
                let path = path.display();
                format!("root created it: run `chown {user} {path}*` as root, then run all `jobq` commands as {user}")
            }
            _ => format!(
                "run this as {owner}, or give a group that both users are in write access to the file and its directory"
            ),
        }
    }
}

impl fmt::Display for UnownedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` belongs to {}, and {} can't write to it", self.path.display(), self.owner, self.user)
    }
}

/// Looks up a user's name in `users`, the contents of `/etc/passwd`. Returns `uid` as text if it isn't listed.
fn name(uid: u32, users: &str) -> String {
    for line in users.lines() {
        let mut fields = line.split(':');
        if let Some(name) = fields.next()
            && let Some(number) = fields.nth(1)
            && number.parse::<u32>() == Ok(uid)
        {
            return name.to_owned();
        }
    }
    uid.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_named_if_the_system_knows_it() {
        let users = "root:x:0:0:root:/root:/bin/bash\njobq:x:997:997::/nonexistent:/usr/sbin/nologin\n";
        assert_eq!([0, 997, 5].map(|uid| name(uid, users)), ["root", "jobq", "5"]);
    }

    #[test]
    fn the_hint_depends_on_who_owns_the_file() {
        let file = |owner: &str| UnownedFile { path: "/q/jobq.db".into(), owner: owner.into(), user: "jobq".into() };
        assert!(file("root").hint().contains("`chown jobq /q/jobq.db*`"));
        assert!(file("ana").hint().starts_with("run this as ana"));
    }
}
