//! The output directory. Reports are written atomically.

use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// Writes a report to a temporary file and renames it, which replaces any older report of that name.
pub(crate) fn write(dir: &Path, file: &str, page: &str) -> Result<(), String> {
    let guest = dir.display();
    let advice =
        || format!("grant it in jobq.toml with dirs = [{{ host = \"…\", guest = \"{guest}\", write = true }}]");
    if !dir.is_dir() {
        return Err(format!("this job type has no directory {guest}; {}", advice()));
    }
    // Jobs that write the same report at the same time must not share a temporary file.
    let temporary = dir.join(format!(".{:016x}.tmp", RandomState::new().hash_one(file)));
    let Err(error) = replace(&temporary, &dir.join(file), page) else { return Ok(()) };

    _ = fs::remove_file(&temporary);
    match error.kind() {
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
            Err(format!("failed to write {file} into {guest}: {error}; {}", advice()))
        }
        _ => Err(format!("failed to write {file} into {guest}: {error}")),
    }
}

fn replace(temporary: &Path, destination: &Path, text: &str) -> io::Result<()> {
    let mut file = File::create(temporary)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(temporary, destination)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_replaces_the_one_before_and_leaves_nothing_else() {
        let dir = std::env::temp_dir().join(format!("generate_report-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        write(&dir, "a.html", "one").unwrap();
        write(&dir, "a.html", "two").unwrap();
        assert_eq!(fs::read_to_string(dir.join("a.html")).unwrap(), "two");
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn a_type_without_the_directory_is_told_how_to_get_it() {
        let message = write(Path::new("/no/such/reports"), "a.html", "").unwrap_err();
        assert!(
            message.starts_with("this job type has no directory /no/such/reports; grant it in jobq.toml with"),
            "{message}"
        );
    }
}
