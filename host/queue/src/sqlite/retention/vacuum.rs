//! Returns free pages to the file system, a slice at a time, in files with `auto_vacuum = INCREMENTAL`.

use rusqlite::Result;

use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const PAGES: Sql = sql!(
    "SELECT auto_vacuum, freelist_count, page_count
FROM pragma_auto_vacuum, pragma_freelist_count, pragma_page_count"
);

/// One slice: less than a megabyte, some milliseconds.
const VACUUM: Sql = sql!("PRAGMA incremental_vacuum(200)");

/// Free pages that are kept: 4 MB. New jobs use them soon.
const KEPT: i64 = 1000;

/// The mode of files that were created with incremental vacuum.
const INCREMENTAL: i64 = 2;

/// Whether more pages are free than should be kept: 4 MB, or a tenth of the file.
pub(crate) fn is_needed(db: &Session<'_>) -> Result<bool> {
    let is_needed = db.first(PAGES, [], |row| {
        let mode: i64 = row.get(0)?;
        let free_pages: i64 = row.get(1)?;
        let all_pages: i64 = row.get(2)?;
        Ok(mode == INCREMENTAL && free_pages > KEPT.max(all_pages / 10))
    })?;
    Ok(is_needed == Some(true))
}

/// Returns one slice.
pub(crate) fn vacuum(db: &Session<'_>) -> Result<()> {
    // One row for each page, and each has to be read.
    db.all(VACUUM, [], |_| Ok(())).map(drop)
}
