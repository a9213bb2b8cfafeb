//! Counts jobs by type and status, from indexes. The backends count completed jobs, of which there may be millions.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::liveness::started::StartNotes;
use crate::ops::indexes::{from_index, of_unblocked};
use crate::ops::lifecycle::stuck;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Counts, Outlook, Overview, Status, Timestamp, TypeOverview};

/// Counts the unblocked jobs that aren't due yet, but will be by `$1`. There is one query for each of three indexes,
/// and the caller adds up their results.
const DUE: [Sql; 3] = of_unblocked!("SELECT count(*) AS count", "AND scheduled_at > $now AND scheduled_at <= $1");

/// `has_running` is true if any job is running. `has_deadlines` is true if any job is set aside, or if any unblocked
/// job has its own start deadline and hasn't started yet.
const OUTLOOK: Sql = sql!(
    "SELECT EXISTS (SELECT 1",
    from_index!(running),
    ") AS has_running, EXISTS (SELECT 1",
    from_index!(start_by),
    r#") OR EXISTS (SELECT 1 FROM "jobs__set_aside" WHERE is_skipped) AS has_deadlines"#
);

/// Counts the waiting jobs of each type, with one query per index. Blocked jobs never count as due.
const WAITING: [Sql; 4] = of_unblocked!(
    "SELECT type, count(*) FILTER (WHERE status = 'pending') AS pending, count(*) FILTER (WHERE status = 'failed') AS failed,
         count(*) FILTER (WHERE scheduled_at <= $now) AS due, min(scheduled_at) FILTER (WHERE scheduled_at <= $now) AS oldest_due",
    "GROUP BY type",
    sql!(
        "SELECT type, count(*) FILTER (WHERE status = 'pending') AS pending,
             count(*) FILTER (WHERE status = 'failed') AS failed, 0 AS due, NULL AS oldest_due",
        from_index!(blocked),
        "GROUP BY type"
    )
);

const LEASED: Sql = sql!("SELECT type, worker, seq, lease, scheduled_at", from_index!(running));

const DEAD: Sql = sql!(
    r#"SELECT type, count(*) AS count FROM "jobs" {sqlite: INDEXED BY "jobs__dead"} WHERE status = 'dead' GROUP BY type"#
);

const CANCELLED: Sql = sql!("SELECT count(*) AS count", from_index!(done), "AND status = 'cancelled'");

pub(crate) async fn due_within(tx: &dyn Tx, within: Duration) -> Result<u64> {
    let mut sum = 0;
    for sql in DUE {
        sum += tx.first(sql, &[&tx.now().after(within)], |row| row.get::<u64>("count")).await?.unwrap_or(0);
    }
    Ok(sum)
}

pub(crate) async fn outlook(tx: &dyn Tx) -> Result<Outlook> {
    let read = |row: &dyn Row| {
        Ok(match (row.get("has_running")?, row.get("has_deadlines")?) {
            (true, _) => Outlook::Running,
            (false, true) => Outlook::Deadlines,
            (false, false) => Outlook::Idle,
        })
    };
    Ok(tx.first(OUTLOOK, &[], read).await?.unwrap_or(Outlook::Idle))
}

/// Counts the jobs in each status. A leased job counts as pending if `notes`, which reads the workers' lock files,
/// shows that it hasn't started.
pub(crate) async fn overview(tx: &dyn Tx, notes: Option<&StartNotes<'_>>, completed: u64) -> Result<Overview> {
    let types = backlog(tx, notes).await?;
    let sum = |status| types.iter().filter_map(|found| found.counts.get(&status)).sum();
    let by_type = [Status::Pending, Status::Running, Status::Failed, Status::Dead].map(|status| (status, sum(status)));
    let cancelled = tx.first(CANCELLED, &[], |row| row.get("count")).await?.unwrap_or(0);
    let mut counts: Counts =
        by_type.into_iter().chain([(Status::Completed, completed), (Status::Cancelled, cancelled)]).collect();
    counts.retain(|_, count| *count > 0);
    Ok(Overview { counts, types })
}

pub(crate) async fn backlog(tx: &dyn Tx, notes: Option<&StartNotes<'_>>) -> Result<Vec<TypeOverview>> {
    let mut types = BTreeMap::<String, TypeOverview>::new();
    let mut add = |row: &dyn Row, status: Status, count: u64, due: Option<(u64, Timestamp)>| {
        let entry = types.entry(row.get("type")?).or_default();
        if count > 0 {
            *entry.counts.entry(status).or_default() += count;
        }
        if let Some((count, since)) = due {
            entry.due += count;
            entry.oldest_due = Some(entry.oldest_due.map_or(since, |oldest| oldest.min(since)));
        }
        Ok(())
    };

    for sql in WAITING {
        let mut waiting = |row: &dyn Row| {
            let due: u64 = row.get("due")?;
            let oldest_due: Option<Timestamp> = row.get("oldest_due")?;
            add(row, Status::Pending, row.get("pending")?, oldest_due.map(|oldest| (due, oldest)))?;
            add(row, Status::Failed, row.get("failed")?, None)
        };
        tx.run(sql, &[], Some(&mut waiting)).await?;
    }
    tx.run(DEAD, &[], Some(&mut |row| add(row, Status::Dead, row.get("count")?, None))).await?;

    let mut leased = |row: &dyn Row| {
        let worker = row.get::<Option<String>>("worker")?;
        let attempt = (row.get("seq")?, row.get("lease")?);
        if notes.is_some_and(|notes| notes.prove_not_started(worker.as_deref(), attempt)) {
            add(row, Status::Pending, 1, Some((1, row.get("scheduled_at")?)))
        } else {
            add(row, Status::Running, 1, None)
        }
    };
    tx.run(LEASED, &[], Some(&mut leased)).await?;
    for (job_type, count) in stuck::counts(tx).await? {
        types.entry(job_type).or_default().stuck = count;
    }
    Ok(types.into_iter().map(|(job_type, found)| TypeOverview { job_type, ..found }).collect())
}
