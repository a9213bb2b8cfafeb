//! Keeps the database from growing so far that nothing can be deleted any more.
//!
//! A deletion is first written to the log. The log's space is reused only after a checkpoint, and that needs room for
//! every page by which the database has grown. Without this check, results could take that room and leave no way out.

use rusqlite::Result;

use crate::Storage;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const SIZE: Sql = sql!("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");

/// The space that is kept for the log, in bytes. A small disk keeps a sixteenth of its capacity instead.
const MARGIN: u64 = 16 << 20;

/// Returns the size of the database in bytes, including the open transaction and the pages that only the log has.
pub(crate) fn size(db: &Session<'_>) -> Result<u64> {
    Ok(db.first(SIZE, [], |row| row.get::<_, i64>(0))?.unwrap_or(0).unsigned_abs())
}

/// Returns whether a transaction may take the database from the size `before` to `after`.
pub(crate) fn may_grow(before: u64, after: u64, files: &Storage) -> bool {
    let Some((free, capacity)) = disk(files) else { return true };
    let for_commit = after.saturating_sub(before);
    let for_checkpoint = after.saturating_sub(files.database);
    free >= for_commit + for_checkpoint + MARGIN.min(capacity / 16)
}

/// Returns whether the disk is so full that every commit should be checkpointed, and every free page given back.
pub(crate) fn is_scarce(files: &Storage) -> bool {
    disk(files).is_some_and(|(free, _)| free < 2 * MARGIN)
}

/// Returns the free space and the capacity of the disk. Some FUSE mounts report no size.
fn disk(files: &Storage) -> Option<(u64, u64)> {
    Some((files.free?, files.capacity.filter(|capacity| *capacity > 0)?))
}
