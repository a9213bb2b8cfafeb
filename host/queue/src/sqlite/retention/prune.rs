//! Deletes finished jobs that are older than their retention. A trigger deletes their attempts and logs.
//!
//! A call ends after a few milliseconds, so that other commands don't wait long behind it. The next call continues where it
//! stopped, so that jobs kept by a foreign key of the application don't hold up the others.

use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use rusqlite::{Result, params};

use super::foreign_keys::Referrers;
use super::orphans::OrphanCursor;
use crate::model::retention::PruneCursor;
use crate::policy::dependency::CHILDREN_WAIT;
use crate::sqlite::db::session::Session;
use crate::sqlite::db::{error, row};
use crate::sqlite::lifecycle::dependencies;
use crate::sqlite::query::bulk_select;
use crate::{JobRef, Pruned, Retention, Selected, Status, Timestamp};

/// The oldest jobs of one finished state, after a cursor.
const OLD: &str = r#"
SELECT completed_at, seq FROM "jobs" INDEXED BY "jobs__done"
WHERE (status = 'completed' OR status = 'dead' OR status = 'cancelled') AND status = ?1 AND completed_at <= ?2
  AND (completed_at, seq) > (?3, ?4)
ORDER BY completed_at, seq LIMIT ?5"#;

const DELETE: &str = r#"DELETE FROM "jobs" WHERE seq = ?1"#;

/// A call stops after this time.
const SLICE: Duration = Duration::from_millis(5);

/// How often the number of completed jobs is corrected, if other programs have changed them.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(3600);

/// Rows read at once.
const STRIDE: usize = 100;

/// What to delete.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prune {
    pub(crate) retention: Retention,
    pub(crate) limit: usize,
    /// Where the previous call stopped.
    pub(crate) from: PruneCursor,
}

impl Prune {
    /// The next jobs that are old enough. Moves the cursor to the next state at the end of one; none after the last.
    fn next(&self, db: &Session<'_>, cursor: &mut PruneCursor, limit: usize) -> Result<Vec<(Timestamp, JobRef)>> {
        while let Some((status, kept)) = self.retention.by_status().get(cursor.state).copied() {
            let rows = kept.map(|kept| old(db, status, kept, cursor.last, limit)).transpose()?.unwrap_or_default();
            if !rows.is_empty() {
                return Ok(rows);
            }
            *cursor = cursor.next_state();
        }
        Ok(Vec::new())
    }
}

/// Deletes, and returns where the next call continues: at the start, if nothing is left.
pub(crate) fn prune(db: &Session<'_>, prune: &Prune) -> Result<(Pruned, PruneCursor)> {
    let started = Instant::now();
    let referrers = Referrers::find(db)?;
    let (mut pruned, mut cursor) = (Pruned::default(), prune.from);
    loop {
        let rows = prune.next(db, &mut cursor, STRIDE)?;
        if rows.is_empty() {
            return Ok((pruned, PruneCursor::default()));
        }
        for row in rows {
            if pruned.deleted >= prune.limit || (cursor != prune.from && started.elapsed() >= SLICE) {
                pruned.more = true;
                return Ok((pruned, cursor));
            }
            cursor.last = Some(row);
            match delete(db, &referrers, row.1)? {
                None => pruned.deleted += 1,
                Some(obstacle) => _ = pruned.obstacles.insert(obstacle),
            }
        }
    }
}

/// The result if nothing is old enough.
pub(crate) fn precheck(db: &Session<'_>, prune: &Prune) -> Result<Option<(Pruned, PruneCursor)>> {
    let mut cursor = prune.from;
    let nothing = prune.next(db, &mut cursor, 1)?.is_empty();
    Ok(nothing.then(|| (Pruned::default(), PruneCursor::default())))
}

/// All jobs that are old enough now, by the same query.
pub(crate) fn prunable(db: &Session<'_>, retention: &Retention) -> Result<Selected> {
    let mut jobs = Vec::new();
    for (status, kept) in retention.by_status() {
        let Some(kept) = kept else { continue };
        jobs.extend(old(db, status, kept, None, usize::MAX)?.into_iter().map(|(_, job)| job));
    }
    bulk_select::with_first_ids(db, jobs)
}

/// Deletes one job. Returns what prevents it, if anything does.
pub(crate) fn delete(db: &Session<'_>, referrers: &Referrers, job: JobRef) -> Result<Option<String>> {
    if let Some(table) = referrers.refer_to(db, job)? {
        return Ok(Some(format!(
            "table `{table}` refers to them by a foreign key without ON DELETE SET NULL or CASCADE"
        )));
    }
    if dependencies::has_waiting_children(db, job)? {
        return Ok(Some(CHILDREN_WAIT.to_owned()));
    }
    match db.execute(DELETE, [job.seq()]) {
        Ok(_) => Ok(None),
        Err(error) if error::is_about_the_rows(&error) => Ok(Some(error.to_string())),
        Err(error) => Err(error),
    }
}

fn old(
    db: &Session<'_>,
    status: Status,
    kept: Duration,
    after: Option<(Timestamp, JobRef)>,
    limit: usize,
) -> Result<Vec<(Timestamp, JobRef)>> {
    let horizon = db.now().before(kept).as_millis();
    let (instant, seq) = after.map_or((i64::MIN, i64::MIN), |(instant, job)| (instant.as_millis(), job.seq()));
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    db.all(OLD, params![status.as_str(), horizon, instant, seq, limit], |row| {
        Ok((row::instant(row, 0)?, row::reference(row, 1)?))
    })
}

/// What the cleaner keeps between calls.
#[derive(Default)]
pub(crate) struct CleanerState(Mutex<State>);

#[derive(Default)]
struct State {
    /// How far the scan of old jobs has come.
    prune: PruneCursor,
    /// How far the scan for orphaned rows has come.
    orphans: OrphanCursor,
    /// Whether the log has text of jobs that were deleted.
    has_deleted: bool,
    /// When completed jobs were last counted one by one.
    recounted_at: Option<Instant>,
}

impl CleanerState {
    pub(crate) fn prune(&self) -> PruneCursor {
        self.lock().prune
    }

    pub(crate) fn set_prune(&self, cursor: PruneCursor) {
        self.lock().prune = cursor;
    }

    pub(crate) fn orphans(&self) -> OrphanCursor {
        self.lock().orphans
    }

    pub(crate) fn set_orphans(&self, cursor: OrphanCursor) {
        self.lock().orphans = cursor;
    }

    pub(crate) fn deleted(&self) {
        self.lock().has_deleted = true;
    }

    /// Whether something was deleted since the last call.
    pub(crate) fn take_deleted(&self) -> bool {
        std::mem::take(&mut self.lock().has_deleted)
    }

    /// Whether to count the completed jobs one by one now: at first, and then every hour.
    pub(crate) fn is_recount_due(&self) -> bool {
        let mut state = self.lock();
        let is_due = state.recounted_at.is_none_or(|last| last.elapsed() >= RECOUNT_INTERVAL);
        if is_due {
            state.recounted_at = Some(Instant::now());
        }
        is_due
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }
}
