//! The writer's housekeeping between transactions: it checkpoints a small log, leaves a large one to the checkpoint
//! thread, and detects writes to the database that SQLite didn't make.

use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, MAIN_DB, Result};

use super::checkpoint::{CheckpointTask, Checkpointer};
use crate::sql::{Sql, sql};
use crate::sqlite::db::open;
use crate::sqlite::db::session::Session;
use crate::sqlite::files::db_files::DbFiles;
use crate::sqlite::files::file_change::FileChangeDetector;
use crate::sqlite::files::wal::{CHECKPOINT, CheckpointAdvice, MEASURE, WalSize};
use crate::{StoreError, TableName};

/// Reads three fields of the database header, which are likely to differ if the file is replaced by another database.
const HEADER: &str = "SELECT page_count, freelist_count, schema_version
FROM pragma_page_count, pragma_freelist_count, pragma_schema_version";

/// Reads the highest number that the queue `?1` has ever given to a job.
const LAST_SEQ: &str = r#"SELECT max(
    coalesce((SELECT seq FROM sqlite_sequence WHERE name = ?1 COLLATE NOCASE), 0),
    coalesce((SELECT max(seq) FROM "jobs"), 0))"#;

/// The minimum time between measurements of the log. In this time, the log grows by only a few megabytes, or by one
/// transaction.
const MEASURE_INTERVAL: Duration = Duration::from_millis(10);

/// How much of the log must be waiting for a checkpoint to run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Threshold {
    Worthwhile,
    AnyPage,
}

/// The state of the housekeeping, which the writer keeps between batches.
pub(crate) struct Maintenance<'c> {
    files: &'c DbFiles,
    table: &'c TableName,
    checkpointer: &'c Checkpointer,
    file_changes: RefCell<FileChangeDetector>,
    /// The latest result of [`LAST_SEQ`].
    last_seq: Cell<i64>,
    /// When the log was last measured.
    measured: Cell<Option<Instant>>,
    /// The size of the log when it was last measured. If the writer then ran a checkpoint, this is the size after the
    /// checkpoint.
    size: Cell<Option<WalSize>>,
}

impl<'c> Maintenance<'c> {
    pub(crate) fn new(files: &'c DbFiles, table: &'c TableName, checkpointer: &'c Checkpointer) -> Self {
        Self {
            files,
            table,
            checkpointer,
            file_changes: RefCell::default(),
            last_seq: Cell::new(0),
            measured: Cell::new(None),
            size: Cell::new(None),
        }
    }

    /// Checks whether something other than SQLite has changed the database file, and checkpoints the log if needed.
    /// Does nothing if it last ran less than `MEASURE_INTERVAL` ago. `session` must not have an open transaction.
    pub(crate) fn run(&self, session: &Session<'_>) {
        let now = Instant::now();
        if self.measured.get().is_some_and(|measured| now - measured < MEASURE_INTERVAL) {
            return;
        }
        self.measured.set(Some(now));
        self.maintain(session, now, Threshold::Worthwhile);
    }

    /// Like [`run`](Self::run), but checkpoints the log however small it is. Returns `false` if a reader has kept some
    /// of it from reaching the database.
    pub(crate) fn flush(&self, session: &Session<'_>) -> bool {
        if session.connection().is_readonly(MAIN_DB) != Ok(false) {
            return true;
        }
        !self.maintain(session, Instant::now(), Threshold::AnyPage) || self.size.get().is_none_or(WalSize::is_complete)
    }

    /// Returns `false` after an error.
    fn maintain(&self, session: &Session<'_>, now: Instant, threshold: Threshold) -> bool {
        if self.files.check().is_err() {
            return false;
        }
        if let Err(error) = self.check_and_checkpoint(session, now, threshold) {
            let error = self.files.record_error(error.into());
            tracing::warn!("cannot checkpoint the write-ahead log: {error}");
            return false;
        }
        true
    }

    /// Checkpoints the log, however small it is, so that the next transaction reuses its space instead of extending it.
    /// Call this when the disk is nearly full.
    pub(crate) fn recycle_log(&self, session: &Session<'_>) {
        let now = Instant::now();
        if self.check_file(session, now).is_ok()
            && self.files.check().is_ok()
            && let Ok(size) = session.first(Sql(CHECKPOINT), [], WalSize::read)
        {
            self.size.set(size);
            // The next run of the maintenance reports an error that persists.
            _ = self.check_file(session, now);
        }
    }

    fn check_and_checkpoint(&self, session: &Session<'_>, now: Instant, threshold: Threshold) -> Result<()> {
        self.check_file(session, now)?;
        self.check_last_seq(session)?;
        if self.files.check().is_err() {
            // A checkpoint would mix the log into whatever is in the file now.
            return Ok(());
        }
        self.checkpoint(session, now, threshold)
    }

    /// Detects that an older copy has replaced the database's content, by the jobs that it lacks. This works even if
    /// the copy is intact, or if a checkpoint has hidden the change of the file. A reset of `sqlite_sequence` looks the
    /// same.
    fn check_last_seq(&self, session: &Session<'_>) -> Result<()> {
        let found = session.first(Sql(LAST_SEQ), [self.table.as_str()], |row| row.get(0))?.unwrap_or(0);
        let known = self.last_seq.replace(found);
        if found < known {
            let database = self.files.database().display().to_string();
            self.files.record_error(StoreError::Rewound { database, found, known });
        }
        Ok(())
    }

    fn checkpoint(&self, session: &Session<'_>, now: Instant, threshold: Threshold) -> Result<()> {
        let size = session.first(Sql(MEASURE), [], WalSize::read)?;
        let before = self.size.replace(size);
        let advice = |size: WalSize| match size.advice(before) {
            CheckpointAdvice::Wait if threshold == Threshold::AnyPage && !size.is_complete() => {
                CheckpointAdvice::Checkpoint
            }
            advice => advice,
        };
        match size.map(advice) {
            None | Some(CheckpointAdvice::Wait) => Ok(()),
            Some(CheckpointAdvice::Delegate) => {
                self.checkpointer.submit(CheckpointTask::Checkpoint);
                Ok(())
            }
            Some(CheckpointAdvice::Checkpoint) => {
                self.size.set(session.first(Sql(CHECKPOINT), [], WalSize::read)?);
                self.check_file(session, now)
            }
        }
    }

    /// Detects changes of the database file that SQLite did not make.
    fn check_file(&self, session: &Session<'_>, now: Instant) -> Result<()> {
        if self.checkpointer.is_cooling_down(now) {
            return Ok(());
        }
        let Some(inspection) = self.files.inspect(session.connection())? else { return Ok(()) };
        if self.file_changes.borrow_mut().is_unexplained(inspection) {
            self.compare_headers(session)?;
            // The writer's connection may still have the pages of the overwritten file in its cache.
            self.check_last_seq(&Session::new(&open::read_only(self.files.database())?, self.table))?;
            self.checkpointer.submit(CheckpointTask::CheckChange(inspection.after));
        }
        Ok(())
    }

    /// Detects whether another database was copied over the file, which an integrity check would miss. After such a
    /// copy, the writer's connection still has the old header in its cache, while a new connection reads the new
    /// header. If the two headers differ, this records `StoreError::Gone`.
    fn compare_headers(&self, session: &Session<'_>) -> Result<()> {
        let read = |connection: &Connection| {
            connection.query_row(HEADER, [], |row| Ok([row.get::<_, i64>(0)?, row.get(1)?, row.get(2)?]))
        };
        if session.execute(sql!("BEGIN IMMEDIATE"), []).is_err() {
            // Another process is writing, so rely on the integrity check.
            return Ok(());
        }
        let compared =
            read(session.connection()).and_then(|cached| Ok(cached == read(&open::read_only(self.files.database())?)?));
        session.roll_back();
        if !compared? {
            self.files.record_error(StoreError::Gone(self.files.database().display().to_string()));
        }
        Ok(())
    }
}

/// Closes the connection, after checkpointing the pages that no reader needs. There is no checkpoint in these cases:
///
/// - The log is large.
/// - The files have been replaced. A checkpoint would overwrite what others have written to the new files.
/// - The connection hasn't written anything and isn't the last one open. A running daemon would take the checkpoint as
///   the explanation for any change of the file, and so could miss that the file was overwritten.
pub(crate) fn close(connection: Connection, files: &DbFiles) {
    let is_small = || connection.query_row(MEASURE, [], WalSize::read).is_ok_and(|log| !log.is_large());
    let is_writable = connection.is_readonly(MAIN_DB) == Ok(false);
    let may_checkpoint = is_writable && files.check().is_ok() && is_small();
    let closed = if !may_checkpoint {
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map(drop)
    } else if connection.total_changes() > 0 {
        connection.query_row(CHECKPOINT, [], |_| Ok(()))
    } else {
        Ok(())
    };
    if let Err(error) = closed.and_then(|()| connection.close().map_err(|(_, error)| error)) {
        tracing::warn!(%error, "the queue's database was not closed cleanly; nothing is lost");
    }
}
