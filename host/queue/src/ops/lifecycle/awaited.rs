//! The jobs that a handler waits for.
//!
//! Each becomes a [dependency](super::dependencies) of the waiting job until the wait is over, marked as `awaited`.
//! The rules for dependencies then block the job, release it once, and keep the awaited jobs from being deleted.
//!
//! If the job waits for several things, its dependencies have a `race` number and don't block it. It is snoozed
//! instead, and woken once all dependencies with one number are met.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::acted_on;
use super::aliases::Aliases;
use crate::policy::wait::{self, Candidate, Relation};
use crate::sql::{LocalFuture, Result, Row, Sql, Tx, column, sql};
use crate::{FinishedJob, Id, JobRef, Status, StepWait, Timestamp, TypeSet, WaitCondition, WaitOutcome};

/// Reads the jobs with the ids `$2`, which the handler of the job `$1` wants to wait for.
///
/// `is_dependency` is true if the listed job is already a parent of `$1`, not counting parents that a wait has added.
///
/// `is_child` is true if `$1` enqueued the listed job. Ids can be reused after a deletion, so `enqueued_by` alone
/// doesn't prove that. The listed job must also have been inserted after `$1`.
const CANDIDATES: Sql = sql!(
    r#"
    SELECT job.seq, job.id, job.type, job.status, job.completed_at, job.enqueued_by,
        coalesce(octet_length(job.result), 0) + coalesce(octet_length(job.error), 0) AS size,
        CASE WHEN job.status = 'completed' AND job.result IS NULL THEN job.error END AS withheld,
        coalesce(job.seq > $1 AND job.enqueued_by = (SELECT id FROM "jobs" WHERE seq = $1), false) AS is_child,
        EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND parent = job.seq AND NOT awaited) AS is_dependency
    FROM "jobs" AS job WHERE job.id = ANY ($2)"#
);

/// Finds the job `$1` and the jobs that wait for it, directly or indirectly. If `$1` waited for any of these, the jobs
/// would form a cycle.
///
/// The search stops at 10,000 jobs, including `$1`, so it can miss a cycle. A later claim checks for cycles again, but
/// with the same limit: it catches only a cycle within the job's nearest 10,000 ancestors.
///
/// `OFFSET 0` keeps PostgreSQL from reading all dependencies, as it would with a plan that was made while there were
/// few.
const DEPENDENTS: Sql = sql!(
    r#"
    WITH RECURSIVE dependents (seq) AS (
        SELECT $1::bigint
        UNION
        SELECT after.seq FROM dependents
        {sqlite: JOIN "jobs__after" AS after ON after.parent = dependents.seq AND after.state = 'waiting'}
        {postgres: , LATERAL (SELECT seq FROM "jobs__after" WHERE parent = dependents.seq AND state = 'waiting' OFFSET 0) AS after}
        WHERE (SELECT status FROM "jobs" WHERE seq = after.seq) IN ('pending', 'running', 'failed'))
    SELECT seq FROM dependents LIMIT 10000"#
);

const RESULTS: Sql = sql!(r#"SELECT id, status, result, error FROM "jobs" WHERE id = ANY ($1)"#);

/// Makes the job `$1` wait for the jobs with the ids `$2` by adding them as its parents, unless they already are. The
/// new dependencies are met once the parents have finished, even if they are dead or cancelled.
const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" (seq, parent, any_end, awaited) SELECT $1, job.seq, true, true FROM "jobs" AS job
    WHERE job.id = ANY ($2) AND NOT EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND parent = job.seq)"#
);

/// Like [`ADD`], but each dependency has the corresponding number in `$3`.
const ADD_RACING: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" (seq, parent, any_end, awaited, race)
    {sqlite: SELECT $1, job.seq, true, true, $3 FROM "jobs" AS job WHERE job.id = $2}
    {postgres: SELECT $1, job.seq, true, true, new.race FROM unnest($2::text[], $3::bigint[]) AS new (id, race)
               CROSS JOIN LATERAL (SELECT seq FROM "jobs" WHERE id = new.id OFFSET 0) AS job WHERE true}
      AND NOT EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND parent = job.seq)"#
);

/// Wakes those of the jobs `$1` whose dependency on `$2` is the last of its race to be met.
const WAKE: Sql = sql!(
    r#"
    UPDATE "jobs" AS job SET scheduled_at = $now, deferred = false
    WHERE seq = ANY ($1) AND status = 'pending' AND scheduled_at > $now AND EXISTS (
        SELECT 1 FROM "jobs__after" AS after WHERE seq = job.seq AND parent = $2 AND race IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM "jobs__after" WHERE seq = job.seq AND state = 'waiting' AND race = after.race {postgres: OFFSET 0})
        {postgres: OFFSET 0})"#
);

const END_RACES: Sql = sql!(r#"UPDATE "jobs__after" SET state = 'met' WHERE seq = $1 AND race IS NOT NULL"#);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__after" WHERE seq = $1 AND awaited"#);

const LOCK_CREATORS: Sql = sql!(r#"{postgres: SELECT 1 FROM "jobs" WHERE id = ANY ($1) FOR NO KEY UPDATE}"#);

const FORGET_CREATORS: Sql = sql!(r#"UPDATE "jobs" SET enqueued_by = NULL WHERE seq = ANY ($1)"#);

/// Locks and lists the jobs that await any of the jobs `$1`.
const LOCK_WAITERS: Sql = sql!(
    r#"
    SELECT seq, parent, (SELECT 1 FROM "jobs" WHERE seq = after.seq {postgres: FOR NO KEY UPDATE}) AS locked
    FROM "jobs__after" AS after WHERE parent = ANY ($1) AND awaited"#
);

const UPDATE_BLOCKED: Sql = sql!(
    r#"
    UPDATE "jobs" SET blocked = EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND state = 'waiting' AND race IS NULL)
    WHERE seq = $1"#
);

/// The columns of a [`Cancellable`].
macro_rules! select_cancellable {
    () => {
        r#"
        SELECT job.seq, job.id, job.status,
            EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = job.seq AND awaited {postgres: OFFSET 0})
                OR EXISTS (SELECT 1 FROM "jobs" WHERE enqueued_by = job.id {postgres: OFFSET 0}) AS has_children "#
    };
}

/// A condition that holds if a cancellation may spread to `job`. No unfinished job may be waiting for `job`.
///
/// The job must also be unfinished, or have been cancelled because of one of its own parents. Cancelling it again
/// overwrites `cancelled_by`, so that retrying that parent won't revive it.
macro_rules! is_cancellable {
    () => {
        r#" (job.completed_at IS NULL OR job.cancelled_by = 'parent') AND NOT EXISTS (
            SELECT 1 FROM "jobs__after" AS other WHERE parent = job.seq AND awaited
              AND (SELECT completed_at IS NULL FROM "jobs" WHERE seq = other.seq) {postgres: OFFSET 0}) "#
    };
}

/// Locks and lists the jobs that the cancelled job `$1` awaits and that have to be cancelled along with it.
///
/// A job is listed only if its creator, which is usually `$1`, was cancelled while it awaited the job. Any other job
/// was enqueued for its own sake, and someone who merely waits for it has no right to cancel it.
const CANCELLABLE: Sql = sql!(
    select_cancellable!(),
    r#"FROM "jobs__after" AS after CROSS JOIN "jobs" AS job
    WHERE after.seq = $1 AND after.awaited AND job.seq = after.parent AND"#,
    is_cancellable!(),
    r#"AND (SELECT awaited FROM "jobs__after" WHERE parent = job.seq AND seq = (
        SELECT seq FROM "jobs" WHERE id = job.enqueued_by AND seq < job.seq AND status = 'cancelled'))
    ORDER BY after.parent {postgres: FOR NO KEY UPDATE OF job}"#
);

/// Like [`CANCELLABLE`], for all jobs that the job `$1` with the id `$2` has enqueued.
const STARTED: Sql = sql!(
    select_cancellable!(),
    r#"FROM "jobs" AS job {sqlite: INDEXED BY "jobs__enqueued_by"} WHERE enqueued_by = $2 AND seq > $1 AND"#,
    is_cancellable!(),
    "ORDER BY seq {postgres: FOR NO KEY UPDATE OF job}"
);

/// The jobs that a request waits for.
pub(super) struct Candidates {
    /// The ids of each wait, with [`Aliases`] resolved. `None` for another kind of wait.
    ids: Vec<Option<Vec<Id>>>,
    jobs: HashMap<Id, Candidate>,
}

impl Candidates {
    /// Reads the jobs. The caller must have locked the waiting job.
    pub(super) async fn read(tx: &dyn Tx, request: &StepWait) -> Result<Self> {
        let job = request.lease.job;
        let ids = request.waits.iter().map(|wait| match &wait.condition {
            WaitCondition::Jobs(ids) => Some(ids.clone()),
            WaitCondition::Sleep(_) | WaitCondition::Signal { .. } | WaitCondition::Backoff => None,
        });
        let mut found = Self { ids: ids.collect(), jobs: HashMap::new() };
        found.read_jobs(tx, job, &Aliases::default()).await?;
        let is_child = |id: &Id| found.jobs.get(id).is_some_and(|job| job.relation == Relation::Child);
        if !found.ids.iter().flatten().flatten().all(is_child) {
            let aliases = Aliases::read(tx, job).await?;
            for id in found.ids.iter_mut().flatten().flatten() {
                if let Some(holder) = aliases.holder(id) {
                    id.clone_from(holder);
                }
            }
            found.read_jobs(tx, job, &aliases).await?;
            found.note_gone(&aliases);
        }
        Ok(found)
    }

    /// Puts [`Candidate::gone`] in the place of each job that has been replaced or deleted.
    fn note_gone(&mut self, aliases: &Aliases) {
        for id in self.ids.iter().flatten().flatten() {
            let is_gone = self.jobs.get(id).map_or_else(|| aliases.knows(id), |job| job.relation == Relation::Gone);
            if is_gone {
                self.jobs.insert(id.clone(), Candidate::gone());
            }
        }
    }

    fn is_gone(&self, id: &Id) -> bool {
        self.jobs.get(id).is_some_and(|job| job.relation == Relation::Gone)
    }

    /// Returns the distinct ids of the wait at `index`, except those of the jobs that are gone.
    fn present(&self, index: usize) -> Vec<&Id> {
        distinct(self.ids(index).iter().filter(|id| !self.is_gone(id)))
    }

    async fn read_jobs(&mut self, tx: &dyn Tx, job: JobRef, aliases: &Aliases) -> Result<()> {
        let distinct = distinct(self.ids.iter().flatten().flatten());
        if distinct.is_empty() {
            return Ok(());
        }
        let dependents: HashSet<JobRef> =
            tx.all(DEPENDENTS, &[&job], |row| row.get("seq")).await?.into_iter().collect();
        let read = |row: &dyn Row| {
            let id: Id = row.get("id")?;
            let enqueued_by: Option<Id> = row.get("enqueued_by")?;
            let by_key = aliases.relation(&id, enqueued_by.as_ref());
            let candidate = Candidate {
                job_type: row.get("type")?,
                status: row.get("status")?,
                completed_at: row.get("completed_at")?,
                size: row.get("size")?,
                withheld: row.any_text("withheld")?,
                relation: Relation::of(row.get("is_child")?, by_key, row.get("is_dependency")?),
                is_dependent: dependents.contains(&row.get("seq")?),
            };
            Ok((id, candidate))
        };
        self.jobs = tx.all(CANDIDATES, &[&job, &distinct], read).await?.into_iter().collect();
        Ok(())
    }

    /// Returns the ids of the wait at `index`.
    fn ids(&self, index: usize) -> &[Id] {
        self.ids[index].as_deref().unwrap_or_default()
    }

    /// Returns the distinct ids of the wait at `index` as a JSON array, if it is a wait for jobs.
    pub(super) fn ids_as_json(&self, index: usize) -> Option<String> {
        let ids: Vec<&str> = distinct(self.ids[index].as_ref()?).into_iter().map(Id::as_str).collect();
        Some(serde_json::json!(ids).to_string())
    }

    /// See [`wait::jobs_finished_at`].
    pub(super) fn finished_at(
        &self,
        index: usize,
        readable: &TypeSet,
        now: Timestamp,
    ) -> Result<Option<Timestamp>, String> {
        wait::jobs_finished_at(self.ids(index), &self.jobs, readable, now)
    }

    pub(super) fn size_of_results(&self, index: usize) -> usize {
        wait::size_of_results(self.ids(index), &self.jobs)
    }
}

fn distinct<'a>(ids: impl IntoIterator<Item = &'a Id>) -> Vec<&'a Id> {
    ids.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}

/// Reads the results of the jobs of the wait at `index`, which the handler knows as `requested`. Returns `None` if a
/// concurrent transaction has just retried or deleted any of them.
pub(super) async fn results(
    tx: &dyn Tx,
    requested: &[Id],
    candidates: &Candidates,
    index: usize,
) -> Result<Option<WaitOutcome>> {
    let distinct = candidates.present(index);
    // Marking comes first, so that a concurrent revival either sees the mark or has committed before the read.
    acted_on::mark(tx, &distinct).await?;
    let read = |row: &dyn Row| {
        let status: Status = row.get("status")?;
        Ok((row.get("id")?, (status, row.any_text("result")?, row.any_text("error")?)))
    };
    let found: HashMap<Id, _> = tx.all(RESULTS, &[&distinct], read).await?.into_iter().collect();

    let mut jobs = Vec::new();
    for (requested, id) in requested.iter().zip(candidates.ids(index)) {
        match found.get(id) {
            None if candidates.is_gone(id) => {
                jobs.push(FinishedJob::new(requested, Status::Cancelled, None, Some(Candidate::GONE.to_owned())));
            }
            Some((status, result, error)) if status.is_terminal() => {
                jobs.push(FinishedJob::new(requested, *status, result.clone(), error.clone()));
            }
            _ => return Ok(None),
        }
    }
    Ok(Some(WaitOutcome::Jobs(jobs)))
}

/// Blocks `job`, which must be locked, until the jobs of its only wait have finished.
pub(super) async fn block(tx: &dyn Tx, job: JobRef, candidates: &Candidates) -> Result<()> {
    tx.execute(ADD, &[&job, &candidates.present(0)]).await.map(drop)
}

/// Arranges for `job`, which must be locked, to wake when the jobs of one of its waits have finished.
pub(super) async fn race(tx: &dyn Tx, job: JobRef, candidates: &Candidates) -> Result<()> {
    let races = wait::races(candidates.ids.iter().flatten().map(Vec::as_slice), &candidates.jobs);
    let races: Vec<(&Id, i64)> = races.into_iter().collect();
    if races.is_empty() {
        return Ok(());
    }
    tx.execute(ADD_RACING, &[&job, &column(&races, |(id, _)| id), &column(&races, |(_, race)| race)]).await?;
    // The trigger on dependencies has blocked the job.
    tx.execute(UPDATE_BLOCKED, &[&job]).await.map(drop)
}

/// Wakes those of `waiters` for which `finished` was the last job of a race. The caller must have locked them.
pub(super) async fn wake(tx: &dyn Tx, waiters: &[JobRef], finished: JobRef) -> Result<()> {
    tx.execute(WAKE, &[&waiters, &finished]).await.map(drop)
}

/// Removes the dependencies that a wait has added to `job`, which must be locked.
pub(super) async fn release(tx: &dyn Tx, job: JobRef) -> Result<()> {
    if tx.execute(REMOVE, &[&job]).await? > 0 {
        tx.execute(UPDATE_BLOCKED, &[&job]).await?;
    }
    Ok(())
}

/// Detaches each job in `creators` from the job that enqueued it. The jobs that wait for it are woken, so that their
/// right to do so is checked again when their handlers repeat the wait.
pub(super) async fn disown(tx: &dyn Tx, creators: &BTreeMap<JobRef, &Id>) -> Result<()> {
    let (children, ids): (Vec<JobRef>, Vec<&Id>) = creators.iter().unzip();
    // Starting a wait takes this lock too, so a creator's concurrent wait has either committed, and is found below, or
    // will see the change.
    tx.execute(LOCK_CREATORS, &[&ids]).await?;
    tx.execute_on(children.len(), FORGET_CREATORS, &[&children]).await?;

    let read = |row: &dyn Row| Ok((row.get("seq")?, row.get("parent")?));
    let waiting: BTreeMap<JobRef, JobRef> = tx.all(LOCK_WAITERS, &[&children], read).await?.into_iter().collect();
    let interrupt = |(waiter, child)| Box::pin(interrupt(tx, waiter, child)) as LocalFuture<'_, _>;
    tx.pipeline(waiting.into_iter().map(interrupt).collect()).await
}

/// Lets `waiter` run again although `awaited` hasn't finished.
async fn interrupt(tx: &dyn Tx, waiter: JobRef, awaited: JobRef) -> Result<()> {
    // The dependencies of a race stay, because the attempt may not have snoozed yet, and they then cut its snooze short.
    if tx.execute(END_RACES, &[&waiter]).await? > 0 {
        return wake(tx, &[waiter], awaited).await;
    }
    release(tx, waiter).await
}

/// A job that is cancelled together with the job that waits for it, or that enqueued it.
pub(super) struct Cancellable {
    pub(super) job: JobRef,
    pub(super) id: Id,
    pub(super) status: Status,
    /// Whether other jobs may have to be cancelled together with this one.
    pub(super) has_children: bool,
}

/// Locks and returns the jobs that are cancelled because `job` no longer waits for them.
pub(super) async fn lock_cancellable(tx: &dyn Tx, job: JobRef) -> Result<Vec<Cancellable>> {
    tx.all(CANCELLABLE, &[&job], read_cancellable).await
}

/// Locks and returns the unfinished jobs that `job` has enqueued, except those that another job waits for.
pub(super) async fn lock_started(tx: &dyn Tx, job: JobRef, id: &Id) -> Result<Vec<Cancellable>> {
    tx.all(STARTED, &[&job, id], read_cancellable).await
}

fn read_cancellable(row: &dyn Row) -> Result<Cancellable> {
    Ok(Cancellable {
        job: row.get("seq")?,
        id: row.get("id")?,
        status: row.get("status")?,
        has_children: row.get("has_children")?,
    })
}
