//! Keeps the database from growing so far that nothing can be deleted any more.
//!
//! A deletion is first written to the log. The log's space is reused only after a checkpoint, and that needs room for
//! every page by which the database has grown. Without this check, results could take that room and leave no way out.

use rusqlite::Result;

use super::db_files::{DbFiles, MAX_BATCH, disk, spare};
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;
use crate::{JobRef, Storage};

const SIZE: Sql = sql!("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");

const ROW_SIZE: Sql =
    sql!(r#"SELECT octet_length(payload) + coalesce(octet_length(error), 0) FROM "jobs" WHERE seq = ?1"#);

/// The space that is kept for the log, in bytes. A small disk keeps a sixteenth of its capacity instead.
const MARGIN: u64 = 16 << 20;

/// With this many bytes to spare, the exact checks are skipped. It is far more than [`MARGIN`] and SQLite's 8 MiB
/// cache, which holds the pages of a transaction that aren't in the log yet.
const PLENTY: u64 = 1 << 30;

/// Returns the size of the database in bytes, including the open transaction and the pages that only the log has.
pub(crate) fn size(db: &Session<'_>) -> Result<u64> {
    Ok(db.first(SIZE, [], |row| row.get::<_, i64>(0))?.unwrap_or(0).unsigned_abs())
}

/// The room on the disk when a transaction began.
#[derive(Clone, Copy)]
pub(crate) enum Room {
    /// A checkpoint of the whole log would leave at least [`PLENTY`] bytes free. The fields are the sizes of the files.
    Plenty { database: u64, log: u64 },
    /// There is less room. `size` is the database's size, as returned by [`size`].
    Limited { size: u64 },
}

impl Room {
    /// Asks the database for its size only if `files` show that the room is limited.
    pub(crate) fn measure(db: &Session<'_>, files: &Storage) -> Result<Self> {
        if is_plenty(files) {
            return Ok(Self::Plenty { database: files.database, log: files.log });
        }
        Ok(Self::Limited { size: size(db)? })
    }

    /// Returns an upper bound on the size of the database. A checkpoint adds at most what the log holds.
    pub(crate) const fn max_size(self) -> u64 {
        match self {
            Self::Plenty { database, log } => database + log,
            Self::Limited { size } => size,
        }
    }
}

/// Returns whether the disk has so much room that a transaction can't use it up without first extending the log.
pub(crate) fn is_plenty(files: &Storage) -> bool {
    disk(files).is_none_or(|(free, _)| free >= files.log + PLENTY)
}

/// Returns whether the open transaction, which began with `room`, may commit.
pub(crate) fn may_commit(db: &Session<'_>, room: Room, files: &DbFiles) -> Result<bool> {
    let before = match room {
        Room::Plenty { log, .. } if files.log_size() <= log => return Ok(true),
        Room::Plenty { database, .. } => database,
        Room::Limited { size } => size,
    };
    let after = size(db)?;
    if after <= before || spare(after, &files.sizes()).is_some_and(|spare| spare >= 2 * MARGIN) {
        return Ok(true);
    }
    // Only writing the transaction's pages to the log shows how much space they take there.
    db.connection().cache_flush()?;
    let sizes = files.sizes();
    let Some((_, capacity)) = disk(&sizes) else { return Ok(true) };
    Ok(spare(after, &sizes).is_some_and(|spare| spare >= MARGIN.min(capacity / 16)))
}

/// Returns whether the next write could take the room that a checkpoint needs. If that room is gone already, waiting
/// wouldn't help.
pub(crate) fn needs_checkpoint_first(db: &Session<'_>, files: &Storage) -> Result<bool> {
    // A checkpoint adds at most what the log holds, so the database needn't be asked while there is plenty of room.
    if disk(files).is_none_or(|(free, _)| free >= files.log + 2 * MARGIN) {
        return Ok(false);
    }
    let size = size(db)?;
    Ok(size > files.database && spare(size, files).is_some_and(|spare| spare < 2 * MARGIN))
}

/// Returns whether the disk is so full that every commit should be checkpointed, and every free page given back.
pub(crate) fn is_scarce(files: &Storage) -> bool {
    disk(files).is_some_and(|(free, _)| free < 2 * MARGIN)
}

/// Splits `jobs` into batches that each fit into the log. Changing a job's status rewrites its whole row, and overwrites
/// the old one.
pub(crate) fn batches(db: &Session<'_>, jobs: &[JobRef], files: &DbFiles) -> Result<Vec<Vec<JobRef>>> {
    let room = files.room_for_log(size(db)?).min(MAX_BATCH);
    let mut batches = Vec::new();
    let mut batch = Vec::new();
    let mut written = 0;
    for &job in jobs {
        let bytes = 2 * db.first(ROW_SIZE, [job.seq()], |row| row.get::<_, i64>(0))?.unwrap_or(0).unsigned_abs();
        if written + bytes > room && !batch.is_empty() {
            batches.push(std::mem::take(&mut batch));
            written = 0;
        }
        batch.push(job);
        written += bytes;
    }
    batches.push(batch);
    Ok(batches)
}
