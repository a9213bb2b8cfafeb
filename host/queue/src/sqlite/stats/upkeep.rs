//! Maintains the counts that would be slow to compute from the jobs. The writer does a slice of this work once a
//! second.

use rusqlite::Result;

use super::{activity, completed, new_jobs};
use crate::sqlite::db::session::Session;

/// The maximum number of new jobs that one call of `run` counts. Counting this many takes a few milliseconds.
const MAX_COUNTED: i64 = 10_000;

/// Updates the counts if that is due. If work is left over, the next transaction continues it.
pub(crate) fn run_if_due(db: &Session<'_>) -> Result<()> {
    if db.is_upkeep_due() && run(db)? {
        db.continue_upkeep();
    }
    Ok(())
}

/// Counts new and newly completed jobs, and merges old activity periods, for a few milliseconds. Returns whether there
/// are more jobs to count.
pub(crate) fn run(db: &Session<'_>) -> Result<bool> {
    let new = new_jobs::read(db, MAX_COUNTED)?;
    new.set_counted(db)?;
    let is_behind = new.count == MAX_COUNTED;
    activity::add(db, new.tally)?;
    activity::fold(db)?;
    Ok(completed::count(db)? || is_behind)
}

/// Checks, without the write lock, whether `run` can be skipped. Returns `None` if there are jobs to count. Otherwise
/// returns `Some(false)`, which stands in for the result of `run` and means that there is no more to do.
pub(crate) fn precheck(db: &Session<'_>) -> Result<Option<bool>> {
    let is_behind = new_jobs::read(db, 1)?.count > 0 || completed::is_behind(db)?;
    if is_behind { Ok(None) } else { Ok(Some(false)) }
}
