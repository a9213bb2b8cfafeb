//! Keeps the counts up to date that would be slow to read from the jobs. Once a second, a transaction of the writer does a part.

use rusqlite::Result;

use super::{activity, completed, new_jobs};
use crate::sqlite::db::session::Session;

/// The most new jobs that one call counts: some milliseconds.
const MAX_COUNTED: i64 = 10_000;

/// Does a part if it is time for that.
pub(crate) fn run_if_due(db: &Session<'_>) -> Result<()> {
    if db.is_upkeep_due() && run(db)? {
        db.continue_upkeep();
    }
    Ok(())
}

/// Does a part. Returns whether there is more to do.
pub(crate) fn run(db: &Session<'_>) -> Result<bool> {
    let new = new_jobs::read(db, MAX_COUNTED)?;
    new.set_counted(db)?;
    let is_behind = new.count == MAX_COUNTED;
    activity::add(db, new.tally)?;
    activity::fold(db)?;
    Ok(completed::count(db)? || is_behind)
}

/// The result if there is nothing to count.
pub(crate) fn precheck(db: &Session<'_>) -> Result<Option<bool>> {
    let is_behind = new_jobs::read(db, 1)?.count > 0 || completed::is_behind(db)?;
    Ok((!is_behind).then_some(false))
}
