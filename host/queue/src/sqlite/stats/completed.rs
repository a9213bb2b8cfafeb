//! Counts completed jobs incrementally. There may be millions, and `count(*)` would read an index entry for each.
//!
//! Jobs complete in the order of the index `jobs__done`. `jobs__counted` holds the count up to a position in that
//! index, the watermark, so a reader counts only the jobs after it. The watermark advances once a second, and a trigger
//! subtracts deleted jobs. If another process moves a job out of `completed`, or into it with an old `completed_at`,
//! the count is wrong until the next [`recount`].

use std::time::Duration;

use rusqlite::{Result, Row};

use super::new_jobs;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const COUNTED: Sql = sql!(r#"SELECT completed, completed_at, completed_seq, corrections FROM "jobs__counted""#);

/// Builds a query that selects `$what` from the completed jobs in the index `jobs__done`. `$which` adds conditions.
macro_rules! completed {
    ($what:literal, $which:literal) => {
        concat!(
            "SELECT ",
            $what,
            r#" FROM "jobs" INDEXED BY "jobs__done" "#,
            "WHERE (status = 'completed' OR status = 'dead' OR status = 'cancelled') AND status = 'completed' ",
            $which
        )
    };
}

/// Lists up to `?4` completed jobs that come after the index position `(?1, ?2)` and had completed by the time `?3`.
/// The last column says whether the job has already been counted as enqueued.
const NEXT: Sql = sql!(completed!(
    r#"completed_at, seq, seq <= (SELECT seq FROM "jobs__counted")"#,
    "AND (completed_at, seq) > (?1, ?2) AND completed_at <= ?3 ORDER BY completed_at, seq LIMIT ?4"
));

/// Counts the completed jobs after the index position `(?1, ?2)`.
const AFTER: Sql = sql!(completed!("count(*)", "AND (completed_at, seq) > (?1, ?2)"));

const ALL: Sql = sql!(completed!("count(*)", ""));

/// Counts the completed jobs up to the index position `(?1, ?2)`, except those not yet counted as enqueued.
const UP_TO: Sql =
    sql!(completed!("count(*)", r#"AND (completed_at, seq) <= (?1, ?2) AND seq <= (SELECT seq FROM "jobs__counted")"#));

/// Adds `?1` jobs to the stored count, and moves the watermark to the index position `(?2, ?3)`.
const ADVANCE_WATERMARK: Sql = sql!(
    r#"
UPDATE "jobs__counted" SET completed = completed + ?1, completed_at = ?2, completed_seq = ?3"#
);

/// Adds `?1` to the stored count, provided that the number of earlier corrections is still `?2`.
const CORRECT: Sql = sql!(
    r#"
UPDATE "jobs__counted" SET completed = completed + ?1, corrections = corrections + 1 WHERE corrections = ?2"#
);

/// How far the watermark stays behind the clock. If the clock is set back by less than this, newly completed jobs still
/// land after the watermark, and are counted.
const MARGIN: Duration = Duration::from_secs(10);

/// The maximum number of jobs that one call of `count` adds to the stored count. Counting this many takes a few
/// milliseconds.
const MAX_COUNTED: i64 = 20_000;

/// A position in the index `jobs__done`, given as a job's `completed_at` and `seq`.
type Watermark = (i64, i64);

/// Adds newly completed jobs to the stored count, and moves the watermark past them. Returns whether there may be more.
pub(crate) fn count(db: &Session<'_>) -> Result<bool> {
    let jobs = next(db, counted(db)?.watermark, MAX_COUNTED)?;
    if let Some((_, (completed_at, seq))) = jobs.last() {
        let counted = jobs.iter().filter(|(is_counted, _)| *is_counted).count() as i64;
        db.execute(ADVANCE_WATERMARK, [counted, *completed_at, *seq])?;
    }
    Ok(jobs.len() as i64 == MAX_COUNTED)
}

/// Returns whether there are completed jobs that [`count`] would move the watermark past.
pub(crate) fn is_behind(db: &Session<'_>) -> Result<bool> {
    Ok(!next(db, counted(db)?.watermark, 1)?.is_empty())
}

/// Returns the number of completed jobs: the stored count plus the jobs that it doesn't include yet.
pub(crate) fn completed(db: &Session<'_>) -> Result<u64> {
    let new = new_jobs::read(db, MAX_COUNTED)?;
    let completed = if new.count == MAX_COUNTED {
        number(db, ALL, [])?
    } else {
        let counted = counted(db)?;
        counted.completed + number(db, AFTER, counted.watermark)? + new.completed
    };
    Ok(u64::try_from(completed).unwrap_or_default())
}

/// The difference between the real number of completed jobs and the stored count.
pub(crate) struct Correction {
    difference: i64,
    /// The value of the `corrections` counter at the time of the recount. If it has changed since, another process has
    /// already corrected the stored count.
    earlier: i64,
}

/// Checks the stored count by counting the completed jobs up to the watermark one by one. Returns `None` if the two
/// agree, and otherwise the correction to pass to [`correct`].
pub(crate) fn recount(db: &Session<'_>) -> Result<Option<Correction>> {
    let Counted { completed, watermark, corrections } = counted(db)?;
    let difference = number(db, UP_TO, watermark)? - completed;
    if difference == 0 {
        return Ok(None);
    }
    Ok(Some(Correction { difference, earlier: corrections }))
}

/// Applies a correction to the stored count, unless another process has applied one since the [`recount`]. The
/// correction is a difference, so it stays valid if jobs have completed or been deleted in the meantime.
pub(crate) fn correct(db: &Session<'_>, correction: &Correction) -> Result<()> {
    db.execute(CORRECT, [correction.difference, correction.earlier]).map(drop)
}

/// The row of `jobs__counted`.
#[derive(Default)]
struct Counted {
    completed: i64,
    watermark: Watermark,
    corrections: i64,
}

fn counted(db: &Session<'_>) -> Result<Counted> {
    let read = |row: &Row<'_>| {
        Ok(Counted { completed: row.get(0)?, watermark: (row.get(1)?, row.get(2)?), corrections: row.get(3)? })
    };
    Ok(db.first(COUNTED, [], read)?.unwrap_or_default())
}

/// Returns the index positions of up to `limit` completed jobs after a watermark. Each comes with a flag that says
/// whether the job has already been counted as enqueued. If it hasn't, the caller must leave it out of the stored
/// count, because the `new_jobs` module will add it.
fn next(db: &Session<'_>, (completed_at, seq): Watermark, limit: i64) -> Result<Vec<(bool, Watermark)>> {
    let until = db.now().before(MARGIN).as_millis();
    let read = |row: &Row<'_>| Ok((row.get(2)?, (row.get(0)?, row.get(1)?)));
    db.all(NEXT, [completed_at, seq, until, limit], read)
}

fn number(db: &Session<'_>, sql: Sql, watermark: impl rusqlite::Params) -> Result<i64> {
    Ok(db.first(sql, watermark, |row| row.get(0))?.unwrap_or_default())
}
