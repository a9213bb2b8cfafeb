//! Sets aside a job whose row the database refuses to change, so that it can't stop operations on other jobs (I22).
//!
//! The row itself stays as it is, since the cause is usually an application's trigger or constraint. Operations skip
//! the job for a while and then try again, so it recovers when the cause is fixed.
//!
//! Finding the refused row takes savepoints, which are expensive. A transaction therefore first runs without any. If it
//! fails, it is repeated with savepoints, and `Tx::is_isolating` then returns `true`.

use std::time::Duration;

use super::lifecycle::dependencies;
use crate::sql::{AnyText, Error, LocalFuture, Result, Row, Sql, Tx, column, sql};
use crate::{Id, JobRef, Obstacle, Timestamp};

/// A condition that excludes the jobs that are set aside. The table of jobs must have the alias `job`.
macro_rules! not_set_aside {
    (sqlite) => {
        r#" AND NOT EXISTS (SELECT 1 FROM "jobs__set_aside" AS aside WHERE aside.seq = job.seq AND is_skipped) "#
    };
    // PostgreSQL evaluates `NOT IN` by building one hash table of the subquery's rows. The query therefore stays fast
    // even if its plan was made while `jobs__set_aside` was empty.
    (postgres) => {
        r#" AND seq NOT IN (SELECT seq FROM "jobs__set_aside" WHERE is_skipped) "#
    };
    () => {
        concat!("{sqlite:", not_set_aside!(sqlite), "}{postgres:", not_set_aside!(postgres), "}")
    };
}
pub(crate) use not_set_aside;

/// The shortest and the longest time for which a job that is set aside is skipped before it is tried again. Within
/// these bounds, the delay equals the time since the job was first set aside, so it doubles with each try.
const MIN_DELAY: Duration = Duration::from_secs(5);
const MAX_DELAY: Duration = Duration::from_secs(300);

/// Reads the id of the job `$1`, and when it was first set aside. `since` is NULL if it hasn't been.
const FIND: Sql =
    sql!(r#"SELECT id, (SELECT since FROM "jobs__set_aside" WHERE seq = $1) AS since FROM "jobs" WHERE seq = $1"#);

/// Skips the job `$1` until `$2`, because of the error `$3`. A job that was set aside before keeps its `since`.
const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__set_aside" (seq, since, retry_at, is_skipped, error) VALUES ($1, $now, $2, true, $3)
    ON CONFLICT (seq) DO UPDATE SET retry_at = $2, is_skipped = true, error = $3"#
);

/// Finds a job that this transaction has set aside for the first time.
const NEW: Sql = sql!(
    r#"
    SELECT id, aside.error FROM "jobs__set_aside" AS aside CROSS JOIN "jobs" AS job
    WHERE since = $now AND job.seq = aside.seq LIMIT 1"#
);

const OF_JOB: Sql = sql!(r#"SELECT error, retry_at FROM "jobs__set_aside" WHERE seq = $1 AND is_skipped"#);

const COUNT: Sql = sql!(r#"SELECT count(*) AS jobs FROM "jobs__set_aside" WHERE is_skipped"#);

/// Returns a row if `jobs__set_aside` has an entry that needs to be released or deleted. There are three cases:
///
/// - The job is being skipped, and its `retry_at` has come.
/// - `retry_at` is before `$1`, which is [`MAX_DELAY`] ago. The job hasn't been refused again since then, so its entry
///   can be deleted.
/// - `retry_at` is after `$2`, which is [`MAX_DELAY`] from now. No delay is that long, so the clock must have been set
///   back, and the job should be tried again now.
const IS_DUE: Sql = sql!(
    r#"SELECT 1 FROM "jobs__set_aside" WHERE is_skipped AND retry_at <= $now OR retry_at < $1 OR retry_at > $2 LIMIT 1"#
);

/// Stops skipping the jobs whose `retry_at` has come. This includes any `retry_at` after `$1`, the end of the longest
/// possible delay, because that means that the clock was set back.
const RELEASE: Sql = sql!(
    r#"
    UPDATE "jobs__set_aside" SET is_skipped = false, retry_at = $now WHERE is_skipped AND retry_at <= $now OR retry_at > $1
    RETURNING seq"#
);

const FORGET: Sql = sql!(r#"DELETE FROM "jobs__set_aside" WHERE retry_at < $1"#);

const PARENTS: Sql = sql!(r#"SELECT parent FROM "jobs__after" WHERE seq = ANY ($1)"#);

/// Runs `work`, which changes `job`. If the database refuses the change, sets the job aside and returns `None`. The
/// stored error then reads "cannot {action}: {reason}".
pub(crate) async fn one<T>(
    tx: &dyn Tx,
    action: &str,
    job: JobRef,
    work: impl Future<Output = Result<T>>,
) -> Result<Option<T>> {
    if !tx.is_isolating() {
        return work.await.map(Some);
    }
    match in_savepoint(tx, &[job], work).await? {
        Ok(done) => Ok(Some(done)),
        Err(reason) => {
            add(tx, job, &format!("cannot {action}: {reason}")).await?;
            Ok(None)
        }
    }
}

/// Runs `work` on all `items` at once. If the database refuses that, runs it on one item at a time, and sets aside the
/// job of each item that fails.
pub(crate) async fn each<I, T>(
    tx: &dyn Tx,
    action: &str,
    items: &[I],
    job_of: impl Fn(&I) -> JobRef,
    work: impl AsyncFn(&[I]) -> Result<Vec<T>>,
) -> Result<Vec<T>> {
    if !tx.is_isolating() {
        return work(items).await;
    }
    if let Ok(done) = in_savepoint(tx, &column(items, &job_of), work(items)).await? {
        return Ok(done);
    }
    let mut done = Vec::new();
    for item in items {
        if let Some(results) = one(tx, action, job_of(item), work(std::slice::from_ref(item))).await? {
            done.extend(results);
        }
    }
    Ok(done)
}

/// Runs `work` for each of `items` like [`one`], but [pipelines](Tx::pipeline) the statements. The items must concern
/// different jobs.
pub(crate) async fn pipelined<I>(
    tx: &dyn Tx,
    action: &str,
    items: &[I],
    job_of: impl Fn(&I) -> JobRef,
    work: impl AsyncFn(&I) -> Result<()>,
) -> Result<()> {
    let run = async |items: &[I]| {
        let pieces = items.iter().map(|item| Box::pin(work(item)) as LocalFuture<'_, _>).collect();
        tx.pipeline(pieces).await.map(|()| Vec::<()>::new())
    };
    each(tx, action, items, job_of, run).await.map(drop)
}

/// Runs `work` and adds the job's id to the error if it is refused, so that a bulk change reports which job failed.
pub(crate) async fn naming<T>(tx: &dyn Tx, job: JobRef, work: impl Future<Output = Result<T>>) -> Result<T> {
    if !tx.is_isolating() {
        return work.await;
    }
    let reason = match in_savepoint(tx, &[job], work).await? {
        Ok(done) => return Ok(done),
        Err(reason) => reason,
    };
    match tx.first(FIND, &[&job], |row| row.get::<Id>("id")).await? {
        Some(id) => Err(Error::Refused(format!("job {id}: {reason}"))),
        None => Err(Error::Refused(reason)),
    }
}

/// Runs `work` in a savepoint. If the database refuses one of its changes, rolls back to the savepoint and returns the
/// reason as the inner error.
async fn in_savepoint<T>(
    tx: &dyn Tx,
    jobs: &[JobRef],
    work: impl Future<Output = Result<T>>,
) -> Result<Result<T, String>> {
    let tally = tx.tally().clone();
    let mut done = None;
    let work = async {
        done = Some(work.await?);
        Ok(())
    };
    let refusal = tx.unless_refused(jobs, Box::pin(work)).await?;
    if refusal.is_some() {
        // The statistics are in memory, so rolling back to the savepoint hasn't restored them.
        *tx.tally() = tally;
        done = None;
    }
    Ok(done.ok_or_else(|| refusal.unwrap_or_default()))
}

async fn add(tx: &dyn Tx, job: JobRef, error: &str) -> Result<()> {
    let read = |row: &dyn Row| Ok((row.get::<Id>("id")?, row.get::<Option<Timestamp>>("since")?));
    let Some((id, since)) = tx.first(FIND, &[&job], read).await? else { return Ok(()) };
    if since.is_none() {
        tracing::warn!("job {id} is set aside and will be tried again: {error}");
    }
    let delay = since.map_or(Duration::ZERO, |since| tx.now().since(since)).clamp(MIN_DELAY, MAX_DELAY);
    tx.execute(ADD, &[&job, &tx.now().after(delay), &AnyText(error)]).await.map(drop)
}

/// Describes a job that this transaction has set aside for the first time.
pub(crate) async fn newly_refused(tx: &dyn Tx) -> Result<Option<String>> {
    if !tx.is_isolating() {
        return Ok(None);
    }
    let read = |row: &dyn Row| Ok(format!("job {} is set aside: {}", row.get::<Id>("id")?, error(row)?));
    tx.first(NEW, &[], read).await
}

pub(crate) async fn obstacle(tx: &dyn Tx, job: JobRef) -> Result<Option<Obstacle>> {
    tx.first(OF_JOB, &[&job], |row| Ok(Obstacle::SetAside { error: error(row)?, retry_at: row.get("retry_at")? })).await
}

pub(crate) async fn count(tx: &dyn Tx) -> Result<u64> {
    Ok(tx.first(COUNT, &[], |row| row.get("jobs")).await?.unwrap_or_default())
}

/// Returns whether [`release`] has anything to do.
pub(crate) async fn is_due(tx: &dyn Tx) -> Result<bool> {
    tx.exists(IS_DUE, &[&tx.now().before(MAX_DELAY), &tx.now().after(MAX_DELAY)]).await
}

/// Stops skipping the jobs whose delay is over. Also forgets the jobs that were released more than [`MAX_DELAY`] ago
/// and haven't been refused since.
pub(crate) async fn release(tx: &dyn Tx) -> Result<()> {
    let released: Vec<JobRef> = tx.all(RELEASE, &[&tx.now().after(MAX_DELAY)], |row| row.get("seq")).await?;
    // While these jobs were set aside, they missed any changes of their parents. Marking the parents as changed makes
    // the next claim catch up.
    let parents = tx.all(PARENTS, &[&released], |row| row.get("parent")).await?;
    dependencies::parents_changed(tx, &parents).await?;
    tx.execute(FORGET, &[&tx.now().before(MAX_DELAY)]).await.map(drop)
}

fn error(row: &dyn Row) -> Result<String> {
    Ok(row.any_text("error")?.unwrap_or_default())
}
