//! Deletes finished jobs that are older than their retention. A trigger deletes what belongs to them.
//!
//! The next call continues where the last one stopped, so that jobs kept by a foreign key of the application don't hold up the
//! others. Several daemons may delete at the same time: each leaves out the rows that another one has locked.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio_postgres::Row;

use crate::model::retention::PruneCursor;
use crate::policy::dependency::CHILDREN_WAIT;
use crate::postgres::db::error::{Error, Result};
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::postgres::query::bulk_select;
use crate::{JobRef, Pruned, Retention, Selected, Status, Timestamp};

/// The oldest jobs of one finished state, after a cursor.
macro_rules! old {
    ($lock:literal) => {
        concat!(
            r#"
SELECT completed_at, seq FROM "jobs"
WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = $1 AND completed_at <= $2 AND (completed_at, seq) > ($3, $4)
ORDER BY completed_at, seq LIMIT $5 "#,
            $lock
        )
    };
}

const OLD: &str = old!("");

const OLD_AND_FREE: &str = old!("FOR UPDATE SKIP LOCKED");

const DELETE: &str = r#"DELETE FROM "jobs" WHERE seq = ANY($1)"#;

const WITH_WAITING_CHILDREN: &str = r#"
SELECT DISTINCT parent FROM "jobs__after" WHERE parent = ANY($1) AND state = 0"#;

/// Deletes at most `limit` jobs, and returns where the next call continues: at the start, if nothing is left.
pub(crate) async fn prune(
    db: &Session,
    retention: &Retention,
    limit: usize,
    mut cursor: PruneCursor,
) -> Result<(Pruned, PruneCursor)> {
    let mut pruned = Pruned::default();
    while let Some((status, kept)) = retention.by_status().get(cursor.state).copied() {
        let capacity = limit.saturating_sub(pruned.deleted);
        let found = match kept {
            Some(kept) => old(db, OLD_AND_FREE, status, kept, cursor.last, capacity.saturating_add(1)).await?,
            None => Vec::new(),
        };
        let is_last = found.len() <= capacity;
        let jobs: Vec<JobRef> = found.iter().take(capacity).map(|(_, job)| *job).collect();
        let deletion = delete(db, &jobs).await?;
        pruned.deleted += deletion.deleted.len();
        pruned.obstacles.extend(deletion.obstacles);
        if is_last {
            cursor = cursor.next_state();
        } else {
            cursor.last = found.into_iter().take(capacity).next_back().or(cursor.last);
            pruned.more = true;
            return Ok((pruned, cursor));
        }
    }
    Ok((pruned, PruneCursor::default()))
}

/// All jobs that are old enough now, by the same query.
pub(crate) async fn prunable(db: &Session, retention: &Retention) -> Result<Selected> {
    let mut jobs = Vec::new();
    for (status, kept) in retention.by_status() {
        let Some(kept) = kept else { continue };
        jobs.extend(old(db, OLD, status, kept, None, usize::MAX).await?.into_iter().map(|(_, job)| job));
    }
    bulk_select::with_first_ids(db, jobs).await
}

async fn old(
    db: &Session,
    sql: &'static str,
    status: Status,
    kept: Duration,
    after: Option<(Timestamp, JobRef)>,
    limit: usize,
) -> Result<Vec<(Timestamp, JobRef)>> {
    let (instant, seq) = after.map_or((Timestamp::from_millis(i64::MIN), i64::MIN), |(at, job)| (at, job.seq()));
    let read = |found: &Row| Ok((row::instant(found, 0)?, row::reference(found, 1)?));
    db.all(sql, &[&status.as_str(), &db.now().before(kept), &instant, &seq, &row::number(limit)], read).await
}

/// What became of jobs that were to be deleted.
#[derive(Default)]
pub(crate) struct Deletion {
    pub(crate) deleted: Vec<JobRef>,
    /// Why the others are kept.
    pub(crate) obstacles: BTreeSet<String>,
}

/// Deletes jobs, except those that something refers to.
pub(crate) async fn delete(db: &Session, jobs: &[JobRef]) -> Result<Deletion> {
    let mut deletion = Deletion::default();
    if jobs.is_empty() {
        return Ok(deletion);
    }
    let parents = db.all(WITH_WAITING_CHILDREN, &[&seqs(jobs)], |found| row::reference(found, 0)).await?;
    if !parents.is_empty() {
        deletion.obstacles.insert(CHILDREN_WAIT.to_owned());
    }
    let free: Vec<JobRef> = jobs.iter().copied().filter(|job| !parents.contains(job)).collect();
    // Halves of what the database refuses, until only the jobs remain that something refers to.
    let mut parts = vec![&free[..]];
    while let Some(part) = parts.pop() {
        match delete_all(db, part).await? {
            None => deletion.deleted.extend(part),
            Some(obstacle) if part.len() == 1 => _ = deletion.obstacles.insert(obstacle),
            Some(_) => {
                let (first, second) = part.split_at(part.len() / 2);
                parts.extend([second, first]);
            }
        }
    }
    Ok(deletion)
}

/// Deletes all jobs, or none. Then it returns what prevents it.
async fn delete_all(db: &Session, jobs: &[JobRef]) -> Result<Option<String>> {
    db.connection().batch("SAVEPOINT deletion").await?;
    let deleted = match db.execute(DELETE, &[&seqs(jobs)]).await {
        // A deferred constraint would fail the commit.
        Ok(_) => db.connection().batch("SET CONSTRAINTS ALL IMMEDIATE").await,
        Err(error) => Err(error),
    };
    match deleted {
        Ok(()) => db.connection().batch("RELEASE deletion").await.map(|()| None),
        Err(error) if error.is_about_the_rows() => {
            db.connection().batch("ROLLBACK TO deletion; RELEASE deletion").await?;
            Ok(Some(obstacle(&error)))
        }
        Err(error) => Err(error),
    }
}

fn obstacle(error: &Error) -> String {
    match error.referring_table() {
        Some(table) => {
            format!("table `{table}` refers to them by a foreign key without ON DELETE SET NULL or CASCADE")
        }
        None => error.to_string(),
    }
}

fn seqs(jobs: &[JobRef]) -> Vec<i64> {
    jobs.iter().map(|job| job.seq()).collect()
}
