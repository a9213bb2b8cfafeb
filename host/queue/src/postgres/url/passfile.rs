//! Looks up a password in `~/.pgpass`. The rules are from "The Password File" in the PostgreSQL manual.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::{fs, io};

use jobq_text::TextFile;

const MAX_BYTES: usize = 1 << 20;

/// A host, port, database and user.
pub(super) type Login<'a> = [&'a str; 4];

/// Returns the password in the first line that matches any of `logins`. Like libpq, ignores a file that it can't use.
pub(super) fn find(file: &Path, logins: &[Login<'_>]) -> Option<String> {
    let text = read(file).ok()?;
    text.lines().find_map(|line| logins.iter().find_map(|login| password(line, login)))
}

/// Logs a warning if the file exists, but [`find`] ignores it.
pub(super) fn warn_if_ignored(file: &Path) {
    if file.is_file()
        && let Err(error) = read(file)
    {
        tracing::warn!("the password file `{}` is ignored: {error}", file.display());
    }
}

fn read(file: &Path) -> io::Result<String> {
    if fs::metadata(file)?.permissions().mode() & 0o077 != 0 {
        return Err(io::Error::other("others can access it, so run `chmod 600` on it"));
    }
    TextFile::read(file, MAX_BYTES).map(TextFile::into_lossy_text)
}

fn password(mut line: &str, login: &Login<'_>) -> Option<String> {
    if line.starts_with('#') {
        return None;
    }
    for wanted in login {
        let (value, rest) = field(line);
        if value != *wanted && !line.starts_with("*:") {
            return None;
        }
        line = rest?;
    }
    Some(field(line).0)
}

/// Splits a line at its first unescaped colon. Returns the field before the colon, with the escapes removed, and the
/// rest of the line. If there is no such colon, the whole line is the field and the rest is `None`.
fn field(line: &str) -> (String, Option<&str>) {
    let mut value = String::new();
    let mut rest = line.chars();
    while let Some(character) = rest.next() {
        match character {
            ':' => return (value, Some(rest.as_str())),
            '\\' => value.push(rest.next().unwrap_or(character)),
            _ => value.push(character),
        }
    }
    (value, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_matches_by_value_or_wildcard() {
        for (line, expected) in [
            (r"\:\:1:5432:app:ana:se\:cr\\et", Some(r"se:cr\et")),
            ("*:*:*:ana:secret:ignored", Some("secret")),
            ("*:5433:*:*:secret", None),
            (r"\*:*:*:*:secret", None),
            ("*:*:*:ana", None),
            ("#*:*:*:*:secret", None),
        ] {
            assert_eq!(password(line, &["::1", "5432", "app", "ana"]).as_deref(), expected, "{line}");
        }
    }
}
