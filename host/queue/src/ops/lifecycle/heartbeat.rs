//! The writes of a heartbeat: lease renewals, log lines and progress.

use std::collections::HashMap;

use super::{logs, rules_column};
use crate::ops::set_aside;
use crate::sql::{AnyText, Error, Params, Result, Row, Sql, Tx, column, sql};
use crate::{JobRef, Lease, Progress, StaleLease, Status, Timestamp};

const RULES: Sql = sql!(r#"SELECT seq, rules FROM "jobs" WHERE seq = ANY ($1)"#);

/// Extends leases. `$1` to `$4` list their jobs, fencing tokens, workers and new ends. A lease is renewed even after it
/// has expired, as long as no daemon has rescued the job.
const RENEW: Sql = sql!(
    r#"
    UPDATE "jobs" SET lease_until = {postgres: ends_at} {sqlite: $4}
    {postgres: FROM unnest($1::bigint[], $2::bigint[], $3::text[], $4::timestamptz[]) AS held (job, token, name, ends_at)}
    WHERE (seq, lease, worker) = {postgres: (job, token, name)} {sqlite: ($1, $2, $3)} AND status = 'running'"#
);

/// Returns a row if one of the leases (`$1` to `$3`) is still held but doesn't have its new end (`$4`). Just after a
/// renewal, that means that a trigger skipped its row.
const NOT_RENEWED: Sql = sql!(
    r#"
    SELECT 1 FROM "jobs"
    {postgres: CROSS JOIN unnest($1::bigint[], $2::bigint[], $3::text[], $4::timestamptz[]) AS held (job, token, name, ends_at)}
    WHERE (seq, lease, worker) = {postgres: (job, token, name)} {sqlite: ($1, $2, $3)} AND status = 'running'
      AND lease_until <> {postgres: ends_at} {sqlite: $4}"#
);

const LATEST: Sql = sql!(r#"SELECT seq, lease, worker, status FROM "jobs" WHERE seq = ANY ($1)"#);

const ATTEMPTS: Sql = sql!(
    r#"
    SELECT attempts, status FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 {postgres: FOR NO KEY UPDATE}"#
);

const PROGRESS: Sql = sql!(
    r#"
    UPDATE "jobs" SET progress_percent = $4, progress_message = $5
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

/// Extends each lease by the length that its claim stored, and returns those that are no longer valid.
pub(crate) async fn renew(tx: &dyn Tx, leases: &[Lease]) -> Result<Vec<StaleLease>> {
    let jobs = column(leases, |lease| lease.job);
    let tokens = column(leases, |lease| lease.token);
    let workers = column(leases, |lease| &lease.worker);
    let read = |row: &dyn Row| Ok((row.get("seq")?, tx.now().after(rules_column::read(row)?.lease)));
    let end_by_job: HashMap<JobRef, Timestamp> = tx.all(RULES, &[&jobs], read).await?.into_iter().collect();
    let ends = column(leases, |lease| end_by_job.get(&lease.job).copied().unwrap_or(tx.now()));
    let params: Params<'_> = &[&jobs, &tokens, &workers, &ends];
    if tx.execute(RENEW, params).await? == leases.len() {
        return Ok(Vec::new());
    }
    if tx.exists(NOT_RENEWED, params).await? { Err(Error::skipped_by_trigger()) } else { stale(tx, leases).await }
}

/// Returns the leases that are no longer valid.
pub(crate) async fn stale(tx: &dyn Tx, leases: &[Lease]) -> Result<Vec<StaleLease>> {
    type Fence = (JobRef, i64, Option<String>);
    let read = |row: &dyn Row| Ok(((row.get("seq")?, row.get("lease")?, row.get("worker")?), row.get("status")?));
    let latest: HashMap<Fence, Status> =
        tx.all(LATEST, &[&column(leases, |lease| lease.job)], read).await?.into_iter().collect();

    let mut stale = Vec::new();
    for lease in leases {
        let status = latest.get(&(lease.job, lease.token, Some(lease.worker.to_string()))).copied();
        if status != Some(Status::Running) {
            stale.push(StaleLease { lease: lease.clone(), cancelled: status == Some(Status::Cancelled) });
        }
    }
    Ok(stale)
}

/// Stores log lines and progress. An entry with a stale lease is skipped, except that a cancelled job's log lines are
/// still stored until its guest has ended.
pub(crate) async fn save_progress(tx: &dyn Tx, entries: &[Progress]) -> Result<()> {
    let save = async |entry: &Progress| save_entry(tx, entry).await;
    set_aside::pipelined(tx, "store its progress", entries, |entry| entry.lease.job, save).await
}

async fn save_entry(tx: &dyn Tx, Progress { lease, lines, progress }: &Progress) -> Result<()> {
    let Lease { job, token, worker } = lease;
    let read = |row: &dyn Row| Ok((row.get::<u32>("attempts")?, row.get("status")?));
    let found = tx.first(ATTEMPTS, &[job, token, worker], read).await?;
    let Some((attempts, Status::Running | Status::Cancelled)) = found else { return Ok(()) };
    logs::append(tx, lease, attempts.saturating_add(1), lines).await?;
    if let Some((percent, message)) = progress {
        tx.execute(PROGRESS, &[job, token, worker, percent, &AnyText(message)]).await?;
    }
    Ok(())
}
