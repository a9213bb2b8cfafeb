//! The number of jobs in each state and of each type, counted in indexes, except for [`completed`] ones.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio_postgres::Row;

use super::completed;
use crate::liveness::started::StartNotes;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Counts, Overview, Status, Timestamp, TypeOverview};

/// A query of the waiting jobs, in both indexes that can have them.
macro_rules! waiting {
    ($select:literal, $rest:literal) => {
        concat!(
            "SELECT ",
            $select,
            r#" FROM "jobs" WHERE status IN ('pending', 'failed') AND group_key IS NULL "#,
            $rest,
            " UNION ALL SELECT ",
            $select,
            r#" FROM "jobs" WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL "#,
            $rest
        )
    };
}

const DUE: &str = waiting!("count(*)", "AND scheduled_at > $1 AND scheduled_at <= $2");

const HAS_RUNNING: &str = r#"SELECT EXISTS (SELECT 1 FROM "jobs" WHERE status = 'running' AND lease >= 0)"#;

const WAITING_BY_TYPE: &str = waiting!(
    "type, count(*) FILTER (WHERE status = 'pending'), count(*) FILTER (WHERE status = 'failed'), \
     min(scheduled_at) FILTER (WHERE scheduled_at <= $1)",
    "GROUP BY type"
);

const LEASED: &str =
    r#"SELECT type, worker, seq, lease, scheduled_at FROM "jobs" WHERE status = 'running' AND lease >= 0"#;

const DEAD_BY_TYPE: &str = r#"SELECT type, count(*) FROM "jobs" WHERE status = 'dead' GROUP BY type"#;

const CANCELLED: &str = r#"
SELECT count(*) FROM "jobs" WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = 'cancelled'"#;

pub(crate) async fn due_within(db: &Session, within: Duration) -> Result<u64> {
    let counts = db.all(DUE, &[&db.now(), &db.now().after(within)], |found| row::u64(found, 0)).await?;
    Ok(counts.into_iter().sum())
}

pub(crate) async fn has_running(db: &Session) -> Result<bool> {
    Ok(db.first(HAS_RUNNING, &[], |found| Ok(found.try_get(0)?)).await?.unwrap_or(false))
}

/// How many jobs stand in each state, whether or not their guests have started.
pub(crate) async fn counts(db: &Session) -> Result<Counts> {
    Ok(overview(db, None).await?.counts)
}

pub(crate) async fn overview(db: &Session, notes: Option<&StartNotes<'_>>) -> Result<Overview> {
    let types = backlog(db, notes).await?;
    let sum = |status| types.iter().filter_map(|found| found.counts.get(&status)).sum();
    let by_type = [Status::Pending, Status::Running, Status::Failed, Status::Dead].map(|status| (status, sum(status)));
    let cancelled = db.first(CANCELLED, &[], |found| row::u64(found, 0)).await?.unwrap_or_default();
    let others = [(Status::Completed, completed::completed(db).await?), (Status::Cancelled, cancelled)];
    let mut counts: Counts = by_type.into_iter().chain(others).collect();
    counts.retain(|_, count| *count > 0);
    Ok(Overview { counts, types })
}

pub(crate) async fn backlog(db: &Session, notes: Option<&StartNotes<'_>>) -> Result<Vec<TypeOverview>> {
    let mut types = Types::default();
    let read = |found: &Row| {
        let oldest_due = row::optional_instant(found, 3)?;
        Ok((found.try_get::<_, String>(0)?, row::u64(found, 1)?, row::u64(found, 2)?, oldest_due))
    };
    for (job_type, pending, failed, due) in db.all(WAITING_BY_TYPE, &[&db.now()], read).await? {
        types.add(&job_type, Status::Pending, pending, due);
        types.add(&job_type, Status::Failed, failed, None);
    }
    let read = |found: &Row| Ok((found.try_get::<_, String>(0)?, row::u64(found, 1)?));
    for (job_type, dead) in db.all(DEAD_BY_TYPE, &[], read).await? {
        types.add(&job_type, Status::Dead, dead, None);
    }
    let read = |found: &Row| {
        let attempt = (found.try_get(2)?, found.try_get(3)?);
        let worker: Option<String> = found.try_get(1)?;
        Ok((found.try_get::<_, String>(0)?, worker, attempt, row::instant(found, 4)?))
    };
    for (job_type, worker, attempt, due) in db.all(LEASED, &[], read).await? {
        if notes.is_some_and(|notes| notes.exclude(worker.as_deref(), attempt)) {
            types.add(&job_type, Status::Pending, 1, Some(due));
        } else {
            types.add(&job_type, Status::Running, 1, None);
        }
    }
    Ok(types.0.into_iter().map(|(job_type, found)| TypeOverview { job_type, ..found }).collect())
}

/// The counts of each type.
#[derive(Default)]
struct Types(BTreeMap<String, TypeOverview>);

impl Types {
    fn add(&mut self, job_type: &str, status: Status, count: u64, due: Option<Timestamp>) {
        let entry = self.0.entry(job_type.to_owned()).or_default();
        if count > 0 {
            *entry.counts.entry(status).or_default() += count;
        }
        entry.oldest_due = entry.oldest_due.into_iter().chain(due).min();
    }
}
