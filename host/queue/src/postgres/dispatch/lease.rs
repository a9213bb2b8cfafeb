//! Leases the jobs that a claim has chosen, without waiting for rows that another transaction has locked (I22).

use std::collections::BTreeMap;

use crate::ops::dispatch::backend::{ClaimPosition, Pick};
use crate::ops::dispatch::claimed::{self, claimed_columns};
use crate::ops::lifecycle::rules_column;
use crate::ops::set_aside::{self, not_set_aside};
use crate::postgres::db::claim_position;
use crate::postgres::db::session::Session;
use crate::sql::{Error, Params, Result, Row, Sql, Tx, column, sql};
use crate::{Claim, Claimed, JobRef, JobType, Timestamp};

/// Leases the first due, unlocked jobs of each [`Lane`], which is the jobs of one type with one priority.
///
/// `$1` is when the leases expire, `$2` the worker and `$3` the current time. The other parameters are arrays with one
/// element for each lane: its type (`$4`) and priority (`$5`), the due time (`$6`) and `seq` (`$7`) of its first picked
/// job, how many jobs to lease (`$8`), and their rules (`$9`). The search begins at that job, to skip the index entries that earlier claims
/// have left for vacuum.
///
/// Returns a row for each leased job, or one placeholder row if there is none. The column `locked` counts the rows that
/// were locked for the update, so the caller can tell if a trigger has skipped any.
const LEASE_LANES: Sql = sql!(
    r#"
    WITH taken AS MATERIALIZED (
      SELECT first.seq, first.started_at, lane.rules
      FROM unnest($4::text[], $5::bigint[], $6::timestamptz[], $7::bigint[], $8::bigint[], $9::text[])
        AS lane (type, priority, scheduled_at, seq, most, rules)
      CROSS JOIN LATERAL (
        SELECT seq, started_at FROM "jobs"
        WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked
          AND type = lane.type COLLATE "C" AND priority = lane.priority
          AND (scheduled_at, seq) >= (lane.scheduled_at, lane.seq) AND scheduled_at <= $3 AND lease < 9223372036854775807"#,
    not_set_aside!(postgres),
    r#"
        ORDER BY scheduled_at, seq LIMIT lane.most FOR NO KEY UPDATE SKIP LOCKED) AS first),
    leased AS (
      UPDATE "jobs" AS job
      SET status = 'running', lease = greatest(job.lease + 1, (extract(epoch FROM $3::timestamptz) * 1000)::bigint),
          lease_until = $1, worker = $2, started_at = $3, rules = taken.rules,
          progress_percent = NULL, progress_message = NULL
      FROM taken WHERE job.seq = taken.seq
      RETURNING job.lease AS token, taken.started_at IS NOT NULL AS has_started, job.type, job.priority, "#,
    claimed_columns!(),
    ")
    SELECT * FROM (SELECT count(*) AS locked FROM taken) AS counted LEFT JOIN leased ON true"
);

/// Leases the job `$4` to the worker `$2` until `$1`, unless its row is locked or it can no longer be claimed. `$3` is
/// the current time, and `$5` the rules. Returns the leased job or a placeholder row, with the number of rows that it locked in `locked`.
///
/// The `UPDATE` and the columns of the result must stay the same as in [`LEASE_LANES`].
const LEASE_ONE: Sql = sql!(
    r#"
    WITH taken AS MATERIALIZED (
      SELECT seq, started_at, $5::text AS rules FROM "jobs"
      WHERE seq = $4 AND status IN ('pending', 'failed') AND blocked IS NOT TRUE AND lease < 9223372036854775807
      FOR NO KEY UPDATE SKIP LOCKED),
    leased AS (
      UPDATE "jobs" AS job
      SET status = 'running', lease = greatest(job.lease + 1, (extract(epoch FROM $3::timestamptz) * 1000)::bigint),
          lease_until = $1, worker = $2, started_at = $3, rules = taken.rules,
          progress_percent = NULL, progress_message = NULL
      FROM taken WHERE job.seq = taken.seq
      RETURNING job.lease AS token, taken.started_at IS NOT NULL AS has_started, job.type, job.priority, "#,
    claimed_columns!(),
    ")
    SELECT * FROM (SELECT count(*) AS locked FROM taken) AS counted LEFT JOIN leased ON true"
);

struct Leased {
    position: ClaimPosition,
    job: Claimed,
}

/// The jobs that a claim has picked from one type at one priority. `first` is the position of the first picked job, and
/// `jobs` is the number of picked jobs.
struct Lane {
    first: ClaimPosition,
    jobs: i64,
}

/// Leases `job`. Returns `None` if its row is locked or it can no longer be claimed.
pub(super) async fn one(db: &Session, claim: &Claim, job_type: &JobType, job: JobRef) -> Result<Option<Claimed>> {
    Ok(lease_row(db, claim, job_type, job).await?.pop().map(|leased| leased.job))
}

/// Leases the jobs in `picks`, and returns them in claim order. If another transaction has locked a picked job, a later
/// job of the same type and priority may be leased in its place.
pub(super) async fn batch(db: &Session, claim: &Claim, picks: &[Pick]) -> Result<Vec<Claimed>> {
    let lease = async |picks: &[Pick]| match picks {
        // After the database has refused a write, the transaction is repeated to find the job that caused it. Lease
        // exactly the picked job in that case. `lease_lanes` might take another job in its place, and a refusal of that
        // job would then be blamed on the picked one.
        [only] if db.is_isolating() => lease_row(db, claim, &only.job_type, only.position.job()).await,
        _ => lease_lanes(db, claim, picks).await,
    };
    let mut leased = set_aside::each(db, "claim it", picks, |pick| pick.position.job(), lease).await?;
    leased.sort_unstable_by_key(|leased| leased.position);
    Ok(leased.into_iter().map(|leased| leased.job).collect())
}

async fn lease_row(db: &Session, claim: &Claim, job_type: &JobType, job: JobRef) -> Result<Vec<Leased>> {
    let now = db.now();
    let rules = rules_column::of_claim(claim, job_type.as_str());
    let leased = run(db, LEASE_ONE, &[&now.after(claim.lease), &claim.worker, &now, &job, &rules], claim).await?;
    if leased.is_empty() {
        claimed::cancel_unleasable(db, &[job]).await?;
    }
    Ok(leased)
}

async fn lease_lanes(db: &Session, claim: &Claim, picks: &[Pick]) -> Result<Vec<Leased>> {
    let mut lanes: BTreeMap<(&str, i64), Lane> = BTreeMap::new();
    for Pick { job_type, position, .. } in picks {
        let lane = lanes.entry((job_type.as_str(), position.priority())).or_insert(Lane { first: *position, jobs: 0 });
        lane.jobs += 1;
    }
    let names: Vec<&str> = lanes.keys().map(|(name, _)| *name).collect();
    let rules: Vec<String> = names.iter().map(|name| rules_column::of_claim(claim, name)).collect();
    let counts: Vec<i64> = lanes.values().map(|lane| lane.jobs).collect();
    let firsts: Vec<ClaimPosition> = lanes.values().map(|lane| lane.first).collect();
    let (priorities, times, seqs) = claim_position::columns(&firsts);

    let now = db.now();
    let until = now.after(claim.lease);
    let params: Params<'_> = &[&until, &claim.worker, &now, &names, &priorities, &times, &seqs, &counts, &rules];
    let leased = run(db, LEASE_LANES, params, claim).await?;
    if leased.len() < picks.len() {
        claimed::cancel_unleasable(db, &column(picks, |pick| pick.position.job())).await?;
    }
    Ok(leased)
}

/// Runs [`LEASE_LANES`] or [`LEASE_ONE`]. Fails if a trigger has skipped the update of a locked row.
async fn run(tx: &dyn Tx, statement: Sql, params: Params<'_>, claim: &Claim) -> Result<Vec<Leased>> {
    let read_row = |row: &dyn Row| Ok((row.get::<usize>("locked")?, read(row, claim, tx.now())?));
    let rows = tx.all(statement, params, read_row).await?;
    let locked = rows.first().map_or(0, |(locked, _)| *locked);
    let leased: Vec<Leased> = rows.into_iter().filter_map(|(_, leased)| leased).collect();
    if leased.len() < locked {
        return Err(Error::skipped_by_trigger());
    }
    Ok(leased)
}

/// Reads a leased job. Returns `None` for the placeholder row that the statements return when they lease nothing.
fn read(row: &dyn Row, claim: &Claim, now: Timestamp) -> Result<Option<Leased>> {
    let Some(name) = row.get::<Option<String>>("type")? else { return Ok(None) };
    let Some(want) = claim.wants.iter().find(|want| want.job_type.as_str() == name) else {
        return Err(Error::Refused(format!("`{name}` was not wanted")));
    };
    let job = claimed::read(row, &want.job_type, claim, now)?;
    let priority: i64 = row.get("priority")?;
    let position =
        ClaimPosition { inverse_priority: -priority, scheduled_at: job.scheduled_at, seq: job.lease.job.seq() };
    Ok(Some(Leased { position, job }))
}
