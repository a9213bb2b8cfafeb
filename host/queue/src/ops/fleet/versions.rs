//! Plugin versions and their trials.

use std::cmp::Reverse;

use super::{incidents, refunds};
use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, sql};
use crate::{BadAttempt, Digest, JobRef, JobType, Lease, Outcome, Trial, TrialAttempt, VersionRecord, VersionState};

macro_rules! versions {
    ($rest:literal) => {
        concat!(
            r#"SELECT type, digest, activated_at, state, since, good, bad_in_a_row, bad_jobs, first_bad_at, first_outcome,
                   first_error, returned, all_bad_jobs, state = 'quarantined' AND EXISTS (
                       SELECT 1 FROM "jobs__spent" WHERE type = version.type AND digest = version.digest) AS has_pending_refund
               FROM "jobs__versions" AS version "#,
            $rest
        )
    };
}

const ALL: Sql = sql!(versions!("ORDER BY type, digest"));

const OF_TYPE: Sql = sql!(versions!("WHERE type = $1 ORDER BY digest"));

/// The attempts of a version are counted one after another.
const LOCKED: Sql = sql!(versions!("WHERE type = $1 AND digest = $2 {postgres: FOR UPDATE OF version}"));

const ACTIVATE: Sql = sql!(
    r#"
    INSERT INTO "jobs__versions" (type, digest, activated_at, state, since) VALUES ($1, $2, $now, 'trial', $now)
    ON CONFLICT (type, digest) DO UPDATE SET activated_at = $now"#
);

const COUNT: Sql = sql!(
    r#"
    UPDATE "jobs__versions" SET state = $3, since = $4, good = $5, bad_in_a_row = $6, bad_jobs = $7, first_bad_at = $8,
        first_outcome = $9, first_error = $10, returned = $11, all_bad_jobs = $12
    WHERE type = $1 AND digest = $2"#
);

/// How a job has ended on versions that have passed their trial.
const OUTCOMES_ON_GOOD: Sql = sql!(
    r#"
    SELECT outcome FROM "jobs__attempts"
    WHERE seq = $1 AND digest IN (SELECT digest FROM "jobs__versions" WHERE type = $2 AND state = 'good')"#
);

const RELEASE: Sql = sql!(
    r#"
    UPDATE "jobs__versions" SET state = 'trial', since = $now, good = 0, bad_in_a_row = 0, bad_jobs = '', returned = 0,
        all_bad_jobs = ''
    WHERE type = $1 AND digest = $2 AND state = 'quarantined'"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__versions" WHERE type = $1 AND digest = $2"#);

pub(crate) async fn all(tx: &dyn Tx) -> Result<Vec<VersionRecord>> {
    tx.all(ALL, &[], read).await
}

/// Records the newest version of a type, which is on trial unless it is known. Forgets the type's oldest versions.
pub(crate) async fn activate(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<()> {
    tx.execute(ACTIVATE, &[job_type, &digest]).await?;
    let mut versions = tx.all(OF_TYPE, &[job_type], read).await?;
    versions.sort_by_key(|version| Reverse(version.activated_at));
    for old in versions.iter().skip(VersionRecord::KEPT) {
        tx.execute(DELETE, &[job_type, &old.digest]).await?;
        refunds::forget(tx, job_type, old.digest).await?;
    }
    Ok(())
}

/// Puts the newest version of a type on trial again and returns it, if it is quarantined.
pub(crate) async fn release(tx: &dyn Tx, job_type: &JobType) -> Result<Option<Digest>> {
    let versions = tx.all(OF_TYPE, &[job_type], read).await?;
    let Some(newest) = versions.iter().max_by_key(|version| version.activated_at) else { return Ok(None) };
    Ok((tx.execute(RELEASE, &[job_type, &newest.digest]).await? > 0).then_some(newest.digest))
}

/// Counts an attempt that a worker has just ended, if its version is on trial.
pub(crate) async fn count(
    tx: &dyn Tx,
    lease: &Lease,
    attempt: &TrialAttempt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<()> {
    let TrialAttempt { job_type, digest, rules, .. } = attempt;
    let Some(version) = tx.first(LOCKED, &[job_type, digest], read).await? else { return Ok(()) };
    if version.state != VersionState::Good && attempt.is_refundable(outcome) {
        refunds::spend(tx, lease, attempt).await?;
    }
    if version.state != VersionState::Trial
        || rules.on.contains(&outcome) && has_crashed_good(tx, lease.job, attempt).await?
    {
        return Ok(());
    }
    let mut trial = version.trial;
    trial.count(rules, lease.job, outcome, error, tx.now());
    let state = trial.verdict(rules, VersionRecord::trial_before(*digest, &tx.all(OF_TYPE, &[job_type], read).await?));
    let first = trial.first_bad.as_ref();
    let row: Params<'_> = &[
        job_type,
        digest,
        &state,
        &if state == version.state { version.since } else { tx.now() },
        &trial.good,
        &trial.bad_in_a_row,
        &jobs_to_text(&trial.bad_jobs),
        &first.map(|first| first.at),
        &first.map(|first| first.outcome),
        &first.map(|first| AnyText(&first.error)),
        &trial.returned,
        &jobs_to_text(&trial.all_bad_jobs),
    ];
    tx.execute(COUNT, row).await?;
    match state {
        VersionState::Trial => Ok(()),
        VersionState::Good => refunds::forget(tx, job_type, *digest).await,
        VersionState::Quarantined => {
            incidents::version_quarantined(tx, attempt, first.map_or("", |it| &it.error)).await
        }
    }
}

async fn has_crashed_good(tx: &dyn Tx, job: JobRef, attempt: &TrialAttempt) -> Result<bool> {
    let outcomes = tx.all(OUTCOMES_ON_GOOD, &[&job, &attempt.job_type], |row| row.get("outcome")).await?;
    Ok(outcomes.iter().any(|outcome| attempt.rules.on.contains(outcome)))
}

fn read(row: &dyn Row) -> Result<VersionRecord> {
    let error = row.any_text("first_error")?.unwrap_or_default();
    let first_bad = Option::zip(row.get("first_bad_at")?, row.get("first_outcome")?);
    Ok(VersionRecord {
        job_type: row.get("type")?,
        digest: row.get("digest")?,
        activated_at: row.get("activated_at")?,
        state: row.get("state")?,
        since: row.get("since")?,
        trial: Trial {
            good: row.get("good")?,
            bad_in_a_row: row.get("bad_in_a_row")?,
            first_bad: first_bad.map(|(at, outcome)| BadAttempt { at, outcome, error }),
            bad_jobs: jobs_from_text(&row.get::<String>("bad_jobs")?),
            returned: row.get("returned")?,
            all_bad_jobs: jobs_from_text(&row.get::<String>("all_bad_jobs")?),
        },
        has_pending_refund: row.get("has_pending_refund")?,
    })
}

fn jobs_to_text(jobs: &[JobRef]) -> String {
    jobs.iter().map(|job| job.seq().to_string()).collect::<Vec<_>>().join(" ")
}

fn jobs_from_text(text: &str) -> Vec<JobRef> {
    text.split(' ').filter_map(|seq| seq.parse().ok()).map(JobRef::from_seq).collect()
}
