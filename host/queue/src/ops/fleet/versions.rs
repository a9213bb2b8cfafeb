//! Plugin versions and their trials.

use std::cmp::Reverse;

use super::{incidents, refunds};
use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, sql};
use crate::{
    BadAttempt, Digest, EndedAttempt, JobRef, JobType, Lease, Outcome, Trial, TrialAttempt, VersionRecord, VersionState,
};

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

/// Locks a type's versions, so that concurrent attempts can't overwrite each other's counts.
const LOCKED: Sql = sql!(versions!("WHERE type = $1 ORDER BY digest {postgres: FOR UPDATE OF version}"));

const ACTIVATE: Sql = sql!(
    r#"
    INSERT INTO "jobs__versions" (type, digest, activated_at, state, since) VALUES ($1, $2, $now, 'trial', $now)
    ON CONFLICT (type, digest) DO UPDATE SET activated_at = $now"#
);

/// Stores a version's state and the counts of its trial.
const COUNT: Sql = sql!(
    r#"
    UPDATE "jobs__versions" SET state = $3, since = $4, good = $5, bad_in_a_row = $6, bad_jobs = $7, first_bad_at = $8,
        first_outcome = $9, first_error = $10, returned = $11, all_bad_jobs = $12
    WHERE type = $1 AND digest = $2"#
);

const OUTCOMES: Sql = sql!(r#"SELECT digest, outcome FROM "jobs__attempts" WHERE seq = $1 AND digest IS NOT NULL"#);

/// Puts a quarantined version on trial again, and resets its counts.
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

/// Records that `digest` is now the newest plugin version of a type. A version that wasn't known before starts on
/// trial. If the type then has more than `VersionRecord::KEPT` versions, the oldest are deleted.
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

/// If the type's newest version is quarantined, puts it on trial again and returns its digest.
pub(crate) async fn release(tx: &dyn Tx, job_type: &JobType) -> Result<Option<Digest>> {
    let versions = tx.all(OF_TYPE, &[job_type], read).await?;
    let Some(newest) = versions.iter().max_by_key(|version| version.activated_at) else { return Ok(None) };
    if tx.execute(RELEASE, &[job_type, &newest.digest]).await? == 0 {
        return Ok(None);
    }
    Ok(Some(newest.digest))
}

/// Counts an attempt that a worker has just ended towards the trials of its type's plugin versions. As a result, a
/// version may pass its trial or be quarantined.
pub(crate) async fn count(
    tx: &dyn Tx,
    lease: &Lease,
    attempt: &TrialAttempt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<()> {
    let before = tx.all(LOCKED, &[&attempt.job_type], read).await?;
    let Some(own) = before.iter().find(|version| version.digest == attempt.digest) else { return Ok(()) };
    if own.state != VersionState::Good && attempt.is_refundable(outcome) {
        refunds::spend(tx, lease, attempt).await?;
    }

    let crashed = if attempt.rules.on.contains(&outcome) { crashed(tx, lease.job, attempt).await? } else { Vec::new() };
    let after = attempt.judge(&before, EndedAttempt { job: lease.job, outcome, error, crashed: &crashed }, tx.now());
    for (old, new) in before.iter().zip(&after).filter(|(old, new)| old != new) {
        write(tx, new).await?;
        match new.state {
            VersionState::Good => refunds::forget(tx, &attempt.job_type, new.digest).await?,
            VersionState::Quarantined if old.state != new.state => {
                let error = new.trial.first_bad.as_ref().map_or("", |first| &first.error);
                incidents::version_quarantined(tx, attempt, error).await?;
            }
            VersionState::Quarantined | VersionState::Trial => {}
        }
    }
    Ok(())
}

/// Returns the plugin versions on which an attempt of `job` has ended with an outcome that counts against a trial.
async fn crashed(tx: &dyn Tx, job: JobRef, attempt: &TrialAttempt) -> Result<Vec<Digest>> {
    let read = |row: &dyn Row| Ok((row.get::<Outcome>("outcome")?, row.get::<Digest>("digest")?));
    let mut digests = Vec::new();
    for (outcome, digest) in tx.all(OUTCOMES, &[&job], read).await? {
        if attempt.rules.on.contains(&outcome) {
            digests.push(digest);
        }
    }
    Ok(digests)
}

async fn write(tx: &dyn Tx, VersionRecord { job_type, digest, state, since, trial, .. }: &VersionRecord) -> Result<()> {
    let first = trial.first_bad.as_ref();
    let row: Params<'_> = &[
        job_type,
        digest,
        state,
        since,
        &trial.good,
        &trial.bad_in_a_row,
        &jobs_to_text(&trial.bad_jobs),
        &first.map(|first| first.at),
        &first.map(|first| first.outcome),
        &first.map(|first| AnyText(&first.error)),
        &trial.returned,
        &jobs_to_text(&trial.all_bad_jobs),
    ];
    tx.execute(COUNT, row).await.map(drop)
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
