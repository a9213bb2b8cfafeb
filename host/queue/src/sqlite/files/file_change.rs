//! Detects that something other than SQLite writes to the database file. Does no I/O.
//!
//! In WAL mode only a checkpoint changes the file, and every checkpoint that ends leaves a trace in the log. A change
//! without a trace comes from a checkpoint that is still running or was killed, or from a program that writes to the
//! file itself.

use super::wal::LogState;

/// When a file was modified, and its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FileStamp {
    pub(crate) modified: (i64, i64),
    pub(crate) size: u64,
}

/// The database file's modification time and size, and the state of the log just before and just after they were read.
///
/// Comparing two snapshots must reveal every finished checkpoint that changed the file between them. The earlier
/// snapshot's `before` and the later snapshot's `after` enclose both readings of the file, so such a checkpoint shows
/// up as a difference between those two states.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FileSnapshot {
    pub(crate) before: LogState,
    pub(crate) file: FileStamp,
    pub(crate) after: LogState,
}

/// Compares each snapshot with the previous one.
#[derive(Debug, Default)]
pub(crate) struct FileChangeDetector {
    last: Option<FileSnapshot>,
}

impl FileChangeDetector {
    /// Returns whether the file has changed since the last snapshot without a finished checkpoint to explain it.
    pub(crate) fn is_unexplained(&mut self, snapshot: FileSnapshot) -> bool {
        let Some(last) = self.last.replace(snapshot) else { return false };
        last.file != snapshot.file && !snapshot.after.shows_a_checkpoint_since(last.before)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::{Path, PathBuf};

    use rusqlite::Connection;

    use super::*;
    use crate::OpenMode;
    use crate::sqlite::db::open;
    use crate::sqlite::files::db_files::DbFiles;
    use crate::sqlite::options::QueueOptions;

    /// A database with a connection of ours and one of another program, which checkpoints only when told to.
    struct Setup {
        directory: tempfile::TempDir,
        ours: Connection,
        external: Connection,
        files: DbFiles,
        detector: FileChangeDetector,
    }

    impl Setup {
        fn new() -> Self {
            let directory = tempfile::tempdir().unwrap();
            let options = QueueOptions::new(directory.path().join("queue.db"));
            let ours = open::writer(&options, OpenMode::Create).unwrap();
            let external = Connection::open(&options.database).unwrap();
            external.execute_batch("PRAGMA wal_autocheckpoint = 0; PRAGMA synchronous = off").unwrap();
            ours.execute_batch("PRAGMA synchronous = off; CREATE TABLE ours (text); CREATE TABLE theirs (text)")
                .unwrap();
            let files = DbFiles::of(&options.database).unwrap();
            Self { directory, ours, external, files, detector: FileChangeDetector::default() }
        }

        fn database(&self) -> PathBuf {
            self.directory.path().join("queue.db")
        }

        /// Commits about `pages` pages on our connection, and returns whether the detector then reports a change.
        fn commit_and_poll(&mut self, pages: i64) -> bool {
            let row = "x".repeat(4000);
            self.ours.execute("DELETE FROM ours", []).unwrap();
            let insert = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
                INSERT INTO ours SELECT ?2 FROM n";
            self.ours.execute(insert, (pages, row)).unwrap();
            self.poll()
        }

        fn poll(&mut self) -> bool {
            let snapshot = self.files.inspect(&self.ours).unwrap().unwrap();
            self.detector.is_unexplained(snapshot)
        }
    }

    fn overwrite(database: &Path, backup: &Path) {
        // Another process copies the file, because closing a descriptor of it would drop this process's locks.
        assert!(std::process::Command::new("cp").args([backup, database]).status().unwrap().success());
    }

    /// What another program may do between polls: write, free pages, and checkpoint in every mode.
    const EXTERNAL_WRITES: [&str; 9] = [
        "PRAGMA wal_checkpoint(PASSIVE)",
        "PRAGMA wal_checkpoint(FULL)",
        "PRAGMA wal_checkpoint(RESTART)",
        "PRAGMA wal_checkpoint(TRUNCATE)",
        "INSERT INTO theirs VALUES (zeroblob(300000)); PRAGMA wal_checkpoint(TRUNCATE)",
        "INSERT INTO theirs VALUES (zeroblob(300000)); PRAGMA wal_checkpoint(PASSIVE)",
        "DELETE FROM theirs; PRAGMA incremental_vacuum; PRAGMA wal_checkpoint(PASSIVE)",
        "DELETE FROM theirs; PRAGMA incremental_vacuum; PRAGMA wal_checkpoint(TRUNCATE)",
        "VACUUM; PRAGMA wal_checkpoint(TRUNCATE)",
    ];

    #[test]
    fn checkpoints_by_another_program_explain_every_change() {
        let mut setup = Setup::new();
        setup.poll();
        // Try every pair of writes. Follow each with a small and a large commit of ours, so that the restarted log is
        // sometimes longer than it was at the previous poll.
        for (first, second) in EXTERNAL_WRITES.iter().flat_map(|first| EXTERNAL_WRITES.map(|second| (first, second))) {
            for pages in [1, 40] {
                assert!(!setup.commit_and_poll(pages), "{first}");
                let size = setup.files.stamp();
                setup.external.execute_batch(first).unwrap();
                assert!(!setup.poll(), "{first}");
                assert!(!setup.commit_and_poll(2 * pages), "{first}: {size:?}");
                setup.external.execute_batch(first).unwrap();
                setup.external.execute_batch(second).unwrap();
                assert!(!setup.commit_and_poll(3 * pages), "{first}, {second}: {size:?}");
            }
        }
    }

    /// Every `jobq enqueue` restarts the log and checkpoints it like this.
    #[test]
    fn a_checkpoint_between_two_restarts_of_the_log_explains_a_change() {
        let mut setup = Setup::new();
        setup.commit_and_poll(40);
        setup.external.execute_batch("PRAGMA wal_checkpoint(PASSIVE)").unwrap();
        setup.poll();
        let write = "INSERT INTO theirs VALUES (zeroblob(300000)); PRAGMA wal_checkpoint(PASSIVE)";
        setup.external.execute_batch(write).unwrap();
        assert!(!setup.commit_and_poll(1));
    }

    #[test]
    fn a_copy_over_the_file_is_unexplained() {
        let mut setup = Setup::new();
        let backup = setup.directory.path().join("backup.db");
        setup.ours.execute("VACUUM INTO ?1", [backup.to_str().unwrap()]).unwrap();
        for checkpoint in ["", "PRAGMA wal_checkpoint(PASSIVE)", "PRAGMA wal_checkpoint(TRUNCATE)"] {
            setup.ours.execute_batch("INSERT INTO ours VALUES (1)").unwrap();
            setup.ours.execute_batch(checkpoint).unwrap();
            setup.poll();
            overwrite(&setup.database(), &backup);
            assert!(setup.poll(), "after `{checkpoint}`");
            assert!(!setup.poll(), "reported once");
        }
    }

    #[test]
    fn a_commit_that_restarts_a_complete_log_does_not_hide_a_copy() {
        let mut setup = Setup::new();
        let backup = setup.directory.path().join("backup.db");
        fs::write(&backup, [0; 4096]).unwrap();
        setup.ours.execute_batch("PRAGMA wal_checkpoint(RESTART); INSERT INTO ours VALUES (1)").unwrap();
        setup.ours.execute_batch("PRAGMA wal_checkpoint(PASSIVE)").unwrap();
        setup.poll();
        overwrite(&setup.database(), &backup);
        setup.ours.execute_batch("INSERT INTO ours VALUES (1)").unwrap();
        assert!(setup.poll());
    }
}
