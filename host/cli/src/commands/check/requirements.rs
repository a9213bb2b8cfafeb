//! Checks what `jobq run` needs from the machine: a writable database, a valid certificate and enough memory.

use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::path::Path;
use std::time::Duration;

use jobq_config::Server;
use jobq_daemon::api::format::when;
use jobq_daemon::server::Certificate;
use jobq_queue::{OpenError, PostgresOptions, QueueOptions, Timestamp, UnownedFile};

use super::memory_limit;
use super::memory_limit::MemoryLimit;

/// The first bytes of every SQLite file.
const HEADER: &[u8] = b"SQLite format 3\0";

/// A certificate that expires sooner than this has probably failed to renew.
const RENEWAL: Duration = Duration::from_secs(14 * 86_400);

/// A problem and its remedy.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Obstacle {
    pub(crate) message: String,
    pub(crate) help: String,
}

/// Checks the server's certificate, and returns a note if it expires soon.
pub(crate) fn check_certificate(server: &Server) -> Result<Option<String>, Obstacle> {
    if server.listen.is_none() {
        return Ok(None);
    }
    let Some(files) = &server.tls else { return Ok(None) };
    let certificate = Certificate::load(files);
    let certificate =
        certificate.map_err(|error| Obstacle { message: error.to_string(), help: error.hint().to_owned() })?;

    let now = Timestamp::now();
    if let Some(message) = certificate.problem(now) {
        return Err(Obstacle { message, help: "renew it; a running daemon reloads it".to_owned() });
    }
    let ends = certificate.valid_until;
    if ends.since(now) >= RENEWAL {
        return Ok(None);
    }
    Ok(Some(format!("the certificate in `{}` is valid until {}", files.cert.display(), when::both(ends, now))))
}

/// Checks that a SQLite database file can be used. SQLite creates files next to the database, so this also tries to
/// create a file in its directory.
pub(crate) fn database_obstacle(database: &Path) -> Option<Obstacle> {
    if let Some(file) = UnownedFile::at(database) {
        return Some(Obstacle { message: file.to_string(), help: file.hint() });
    }
    let help = "`jobq run` needs write access to the database and its directory; check `queue.database`";
    database_problem(database).map(|message| Obstacle { message, help: help.to_owned() })
}

/// Checks that `jobq run` could use, upgrade or create the queue's tables, without changing them.
pub(crate) fn table_obstacle(options: QueueOptions) -> Option<Obstacle> {
    let text = jobq_queue::check_tables(options).err()?.to_string();
    let (message, help) = text.split_once("\nhint: ").unwrap_or((&text, ""));
    Some(Obstacle { message: message.to_owned(), help: help.to_owned() })
}

/// Describes why the database file can't be used, if it can't.
fn database_problem(database: &Path) -> Option<String> {
    let dir = database.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let shown_dir = dir.display();
    if !dir.is_dir() {
        let what = if dir.exists() { "is not a directory" } else { "does not exist" };
        return Some(format!("the directory `{shown_dir}` of the database {what}"));
    }
    if let Err(error) = try_to_write(dir) {
        return Some(format!("the directory `{shown_dir}` of the database is not writable: {error}"));
    }

    let shown = database.display();
    match fs::metadata(database) {
        Err(error) if error.kind() == ErrorKind::NotFound => return None,
        Err(error) => return Some(format!("the database `{shown}` cannot be read: {}", error.kind())),
        Ok(meta) if !meta.is_file() => return Some(format!("the database `{shown}` is not a regular file")),
        Ok(_) => {}
    }

    let mut file = match File::options().read(true).write(true).open(database) {
        Ok(file) => file,
        Err(error) => return Some(format!("the database `{shown}` is not writable: {}", error.kind())),
    };
    let mut start = [0; HEADER.len()];
    match file.read(&mut start) {
        Ok(0) => None,
        Ok(_) if start == HEADER => None,
        Ok(_) => Some(format!("`{shown}` is not a SQLite database")),
        Err(error) => Some(format!("the database `{shown}` cannot be read: {}", error.kind())),
    }
}

/// Checks that a PostgreSQL database can be used, without changing it. A missing queue is no obstacle, because the daemon
/// creates it.
pub(crate) fn server_obstacle(options: &PostgresOptions) -> Option<Obstacle> {
    let unusable = |error: OpenError| Obstacle {
        message: format!("the queue cannot be used: {error}"),
        help: "check the URL in `queue.database`, and see docs/guides/postgres.md for the requirements".to_owned(),
    };
    let missing = match jobq_queue::postgres::missing_privileges(options) {
        Ok(missing) => missing,
        Err(error) => return Some(unusable(error.into())),
    };
    if !missing.is_empty() {
        return Some(Obstacle {
            message: format!("the role of {} lacks privileges that the daemon needs", options.url),
            help: format!("ask the database owner to run `{}`; see docs/guides/postgres.md", missing.join("; ")),
        });
    }
    jobq_queue::postgres::check_tables(options).err().map(|error| unusable(error.into()))
}

/// Tests that `dir` is writable and has space, by writing and syncing a temporary file of 4 KiB.
fn try_to_write(dir: &Path) -> Result<(), ErrorKind> {
    let tried = tempfile::Builder::new().prefix(".jobq-check-").tempfile_in(dir).and_then(|mut file| {
        file.write_all(&[0; 4096])?;
        file.as_file().sync_data()
    });
    tried.map_err(|error| error.kind())
}

/// Returns a note if `slots` concurrent attempts could exceed the available memory. `types` has each type's memory
/// limit in bytes, and its concurrency limit if it has one.
pub(crate) fn note_memory(slots: u32, types: Vec<(u64, Option<u32>)>) -> Option<String> {
    let needed = max_total_memory(slots, types);
    let MemoryLimit { bytes, of } = memory_limit::of_this_process()?;
    if needed <= bytes {
        return None;
    }
    let needed = size(needed);
    let limit = size(bytes);
    Some(format!(
        "{slots} concurrent attempts may use up to {needed}, but {of} is {limit}, so the kernel may kill the \
         daemon; lower `worker.concurrency`, or a job type's `memory` or `concurrency`"
    ))
}

/// Returns the worst-case total memory, by giving slots to the types with the highest limits first.
fn max_total_memory(slots: u32, mut types: Vec<(u64, Option<u32>)>) -> u64 {
    types.sort_by(|a, b| b.cmp(a));
    let mut free = slots;
    let mut sum = 0_u64;
    for (memory, concurrency) in types {
        let taken = concurrency.map_or(free, |limit| limit.min(free));
        sum = sum.saturating_add(memory.saturating_mul(u64::from(taken)));
        free -= taken;
    }
    sum
}

fn size(bytes: u64) -> String {
    bytesize::ByteSize(bytes).display().iec().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_max_total_memory_respects_the_concurrency_of_each_type() {
        assert_eq!(max_total_memory(8, vec![]), 0);
        assert_eq!(max_total_memory(8, vec![(10, None), (100, None)]), 800);
        assert_eq!(max_total_memory(8, vec![(10, None), (100, Some(2))]), 260);
        assert_eq!(max_total_memory(8, vec![(10, Some(1)), (100, Some(2))]), 210);
    }

    #[test]
    fn a_database_must_be_a_sqlite_file_or_absent() {
        let dir = tempfile::tempdir().unwrap();
        let database = dir.path().join("jobq.db");
        assert_eq!(database_problem(&database), None);
        fs::write(&database, b"").unwrap();
        assert_eq!(database_problem(&database), None);
        fs::write(&database, b"not a database, but text").unwrap();
        assert!(database_problem(&database).unwrap().ends_with("is not a SQLite database"));
        assert!(database_problem(dir.path()).unwrap().ends_with("is not a regular file"));
        assert!(database_problem(&database.join("jobq.db")).unwrap().ends_with("is not a directory"));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "a temporary file is left");
    }
}
