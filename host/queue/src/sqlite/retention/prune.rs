//! Deletes finished jobs that are older than their retention. A trigger deletes their attempts and logs.
//!
//! A call ends after a few milliseconds, so that other commands don't wait long behind it. The next call continues
//! where it stopped, so that jobs kept by a foreign key of the application don't hold up the others.

use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use rusqlite::Result;

use super::foreign_keys::Referrers;
use super::orphans::OrphanCursor;
use crate::model::retention::PruneCursor;
use crate::ops::retention::deletion::Deletion;
use crate::ops::retention::{old, room};
use crate::sql::{Sql, sql};
use crate::sqlite::db::error;
use crate::sqlite::db::session::Session;
use crate::sqlite::db::tx::block_on;
use crate::{JobRef, Pruned, RetentionByType};

const DELETE: Sql = sql!(r#"DELETE FROM "jobs" WHERE seq = ?1"#);

/// How long one call of `prune` may keep deleting jobs.
const SLICE: Duration = Duration::from_millis(5);

/// How often the completed jobs are recounted, in case another program has changed them.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(3600);

/// How many expired jobs `prune` reads with one query.
const STRIDE: usize = 100;

#[derive(Clone, Debug)]
pub(crate) struct Prune {
    pub(crate) retention: RetentionByType,
    pub(crate) limit: usize,
    /// Where the previous call stopped.
    pub(crate) from: PruneCursor,
}

/// Deletes old jobs, and returns where the next call continues. If no old jobs are left, the next call starts over.
pub(crate) fn prune(db: &Session<'_>, prune: &Prune) -> Result<(Pruned, PruneCursor)> {
    let started = Instant::now();
    let referrers = Referrers::find(db)?;
    let mut deletion = Deletion::default();
    let mut cursor = prune.from;
    let more = 'scan: loop {
        let rows = block_on(old::next(db, &prune.retention, &mut cursor, STRIDE))?;
        if rows.is_empty() {
            break false;
        }
        for row in rows {
            if deletion.deleted.len() >= prune.limit || (cursor != prune.from && started.elapsed() >= SLICE) {
                break 'scan true;
            }
            if row.is_old {
                let unneeded = block_on(deletion.prunable(db, &[row.position.1]))?;
                if !delete(db, &referrers, &unneeded, &mut deletion)?.is_empty() {
                    break 'scan true;
                }
            }
            cursor.last = Some(row.position);
        }
    };
    let pruned = Pruned { deleted: deletion.deleted.len(), more, obstacles: deletion.obstacles };
    Ok((pruned, if more { cursor } else { PruneCursor::default() }))
}

/// Checks whether `prune` has anything to do, without taking the write lock. If no job is old enough to delete, returns
/// the empty result that `prune` would give. Returns `None` if `prune` has to run.
pub(crate) fn precheck(db: &Session<'_>, prune: &Prune) -> Result<Option<(Pruned, PruneCursor)>> {
    let mut cursor = prune.from;
    let nothing = block_on(old::next(db, &prune.retention, &mut cursor, 1))?.is_empty();
    if nothing { Ok(Some((Pruned::default(), PruneCursor::default()))) } else { Ok(None) }
}

/// Deletes jobs, except those that the application's tables or triggers protect. Returns the jobs that have to wait for
/// another transaction, because this one has no room for them.
pub(crate) fn delete(
    db: &Session<'_>,
    referrers: &Referrers,
    jobs: &[JobRef],
    deletion: &mut Deletion,
) -> Result<Vec<JobRef>> {
    for (index, &job) in jobs.iter().enumerate() {
        if let Some(table) = referrers.refer_to(db, job)? {
            deletion.referenced_by(table);
            continue;
        }
        if let Some(reason) = db.earlier_rollback(&[job]) {
            deletion.obstacles.insert(reason);
            continue;
        }
        if !block_on(room::make_for(db, job))? {
            return Ok(jobs[index..].to_vec());
        }
        match db.execute(DELETE, [job.seq()]) {
            Ok(rows) => block_on(deletion.record(db, &[job], rows))?,
            Err(error) if db.connection().is_autocommit() => return Err(db.record_rollback(&[job], error)),
            Err(error) if error::is_about_the_rows(&error) => _ = deletion.obstacles.insert(error.to_string()),
            Err(error) => return Err(error),
        }
    }
    Ok(Vec::new())
}

/// What the store remembers from one call of `delete_old_jobs` to the next.
#[derive(Default)]
pub(crate) struct CleanerState(Mutex<State>);

#[derive(Default)]
struct State {
    /// How far the scan of old jobs has come.
    prune: PruneCursor,
    /// How far the scan for orphaned rows has come.
    orphans: OrphanCursor,
    /// Whether the write-ahead log may still contain deleted data.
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

    /// Returns whether the completed jobs should be recounted now: on the first call, and then once an hour.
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
