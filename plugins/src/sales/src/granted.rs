//! The input directory, and validation of the paths in payloads.

use std::fs::{File, Metadata};
use std::io::ErrorKind;

use crate::failure::Failure;

/// The guest path of the directory that jobq.toml grants for input files.
pub const ROOT: &str = "/data";

/// The path of a file, relative to [`ROOT`].
#[derive(Clone, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(try_from = "String")]
pub struct Granted(String);

impl TryFrom<String> for Granted {
    type Error = String;

    fn try_from(path: String) -> Result<Granted, String> {
        Granted::path(&path)
    }
}

impl Granted {
    /// Validates a path that is relative to [`ROOT`] or starts with it.
    ///
    /// The sandbox also refuses a path outside the directory, but without saying why.
    pub fn path(path: &str) -> Result<Granted, String> {
        inside_root(path).map(Granted).map_err(|wrong| format!("{path:?} {wrong}"))
    }

    /// The normalized path, relative to [`ROOT`].
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Calls `read` with the file and its size in bytes.
    ///
    /// # Errors
    /// A retry if the file has changed meanwhile, because `read` may then have seen only a part. Otherwise, its error.
    pub fn read<T>(&self, read: impl FnOnce(&File, u64) -> Result<T, Failure>) -> Result<T, Failure> {
        let (file, before) = self.open()?;
        read_unchanged(&file, &before, read).map_err(|failure| failure.in_file(&self.0))
    }

    fn open(&self) -> Result<(File, Metadata), Failure> {
        let open = || -> std::io::Result<_> {
            let file = File::open(format!("{ROOT}/{}", self.0))?;
            let metadata = file.metadata()?;
            Ok((file, metadata))
        };
        match open() {
            Ok((_, metadata)) if metadata.is_dir() => Err(Failure::Fatal("is a directory".into()).in_file(&self.0)),
            Ok(opened) => Ok(opened),
            Err(_) if std::fs::metadata(ROOT).is_err() => Err(Failure::Retry(format!(
                "this job type has no directory {ROOT}; grant it in jobq.toml with dirs = [{{ host = \"…\", guest = \"{ROOT}\" }}]"
            ))),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let message = "not found; retrying in case it arrives later";
                Err(Failure::Retry(message.into()).in_file(&self.0))
            }
            Err(error) => Err(Failure::Retry(error.to_string()).in_file(&self.0)),
        }
    }
}

fn read_unchanged<T>(
    file: &File,
    before: &Metadata,
    read: impl FnOnce(&File, u64) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let outcome = read(file, before.len());
    let after = file.metadata().map_err(|error| Failure::Retry(error.to_string()))?;
    if (after.len(), after.modified().ok()) != (before.len(), before.modified().ok()) {
        let remedy = "write it under a temporary name, and rename it when it is complete";
        return Err(Failure::Retry(format!("changed while it was being read; {remedy}")));
    }
    outcome
}

fn inside_root(path: &str) -> Result<String, &'static str> {
    let relative = match path.strip_prefix(ROOT).and_then(|rest| rest.strip_prefix('/')) {
        Some(relative) => relative,
        None if path.starts_with('/') => return Err("is not in /data, the only directory this handler can read"),
        None => path,
    };
    if relative.split('/').any(|part| part == "..") {
        return Err("is outside /data");
    }
    let parts: Vec<&str> = relative.split('/').filter(|part| !part.is_empty() && *part != ".").collect();
    if parts.is_empty() {
        return Err("is not a file name");
    }
    Ok(parts.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_inside() {
        let path = inside_root;
        assert_eq!(path("sales.csv"), Ok("sales.csv".into()));
        assert_eq!(path("/data/2026/sales.csv"), Ok("2026/sales.csv".into()));
        assert_eq!(path("./a//b.csv"), Ok("a/b.csv".into()));
        assert_eq!(path("/data/./a.csv"), Ok("a.csv".into()));
        assert_eq!(path("..a/b..csv"), Ok("..a/b..csv".into()));
        for out in ["..", "a/../../b", "/data/../etc/passwd", "/data/.."] {
            assert_eq!(path(out), Err("is outside /data"), "{out}");
        }
        for absolute in ["/etc/passwd", "/database/a.csv", "/", "/data"] {
            assert_eq!(path(absolute), Err("is not in /data, the only directory this handler can read"), "{absolute}");
        }
        for nothing in ["", ".", "./", "/data/"] {
            assert_eq!(path(nothing), Err("is not a file name"), "{nothing}");
        }
    }

    #[test]
    fn a_file_that_grows_while_it_is_read_is_read_again_later() {
        let path = std::env::temp_dir().join(format!("sales-growing-{}", std::process::id()));
        std::fs::write(&path, "1\n").unwrap();
        let file = File::open(&path).unwrap();
        let before = file.metadata().unwrap();
        assert_eq!(read_unchanged(&file, &before, |_, size| Ok(size)), Ok(2));
        let outcome = read_unchanged(&file, &before, |_, _| Ok(std::fs::write(&path, "1\n2\n").is_ok()));
        std::fs::remove_file(path).unwrap();
        assert!(matches!(outcome, Err(Failure::Retry(message)) if message.starts_with("changed while")));
    }
}
