//! Returns free pages to the file system, a slice at a time, in files with `auto_vacuum = INCREMENTAL`.

use rusqlite::Result;

use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const PAGES: Sql = sql!(
    "SELECT auto_vacuum, freelist_count, page_count
FROM pragma_auto_vacuum, pragma_freelist_count, pragma_page_count"
);

const USED_BYTES: Sql = sql!(
    "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
);

/// Frees less than a megabyte, which takes a few milliseconds.
const VACUUM: Sql = sql!("PRAGMA incremental_vacuum(200)");

/// The number of free pages that stay in the file (4 MB), because new jobs will soon use them.
const KEPT: i64 = 1000;

/// The value of `PRAGMA auto_vacuum` that means incremental.
const INCREMENTAL: i64 = 2;

/// Returns whether the file should be shrunk. Incremental vacuum must be enabled, and the free pages must add up to
/// more than 4 MB and to more than a tenth of the file. With `returns_all`, no page is kept.
pub(crate) fn is_needed(db: &Session<'_>, returns_all: bool) -> Result<bool> {
    let is_needed = db.first(PAGES, [], |row| {
        let mode: i64 = row.get(0)?;
        let free_pages: i64 = row.get(1)?;
        let all_pages: i64 = row.get(2)?;
        let kept = if returns_all { 0 } else { KEPT.max(all_pages / 10) };
        Ok(mode == INCREMENTAL && free_pages > kept)
    })?;
    Ok(is_needed == Some(true))
}

/// Gives up to 200 free pages back to the file system.
pub(crate) fn vacuum(db: &Session<'_>) -> Result<()> {
    // The pragma frees one page for each row that is read from it.
    db.all(VACUUM, [], |_| Ok(()))?;
    if !is_needed(db, true)? {
        db.deletions.note_no_free_pages();
    }
    Ok(())
}

/// Returns the size of the pages that are in use, including those that only the write-ahead log has so far.
pub(crate) fn used_bytes(db: &Session<'_>) -> Result<u64> {
    Ok(db.first(USED_BYTES, [], |row| row.get::<_, i64>(0))?.unwrap_or(0).unsigned_abs())
}
