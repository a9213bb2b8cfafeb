//! Plugin versions and their trials.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{incidents, refunds};
use crate::ops::lifecycle::untrusted;
use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, column, sql};
use crate::{
    BadAttempt, Digest, EndedAttempt, JobRef, JobType, Lease, Outcome, Trial, TrialAttempt, VersionRecord, VersionState,
};

macro_rules! versions {
    ($rest:literal) => {
        concat!(
            r#"SELECT type, digest, activated_at, state, since, bad_attempts, bad_jobs, first_bad_at, first_outcome,
                   first_error, bad_untrusted, state = 'quarantined' AND EXISTS (
                       SELECT 1 FROM "jobs__spent" WHERE type = version.type AND digest = version.digest) AS has_pending_refund
               FROM "jobs__versions" AS version "#,
            $rest
        )
    };
}

const ALL: Sql = sql!(versions!("ORDER BY type, digest"));

const OF_TYPE: Sql = sql!(versions!("WHERE type = $1 ORDER BY digest"));

const OF_TYPES: Sql = sql!(versions!("WHERE type = ANY ($1) ORDER BY type, digest"));

/// Locks a version, so that concurrent attempts can't overwrite each other's counts.
const LOCKED: Sql = sql!(versions!("WHERE type = $1 AND digest = $2 {postgres: FOR UPDATE OF version}"));

const ACTIVATE: Sql = sql!(
    r#"
    INSERT INTO "jobs__versions" (type, digest, activated_at, state, since)
    {sqlite: VALUES ($1, $2, $now, 'trial', $now)}
    {postgres: SELECT *, $now, 'trial', $now FROM unnest($1::text[], $2::bytea[])}
    ON CONFLICT (type, digest) DO UPDATE SET activated_at = $now"#
);

/// Stores a version's state and the counts of its trial.
const COUNT: Sql = sql!(
    r#"
    UPDATE "jobs__versions" SET state = $3, since = $4, bad_attempts = $5, bad_jobs = $6, first_bad_at = $7,
        first_outcome = $8, first_error = $9, bad_untrusted = $10
    WHERE type = $1 AND digest = $2"#
);

/// Puts a quarantined version on trial again, and resets its counts.
const RELEASE: Sql = sql!(
    r#"
    UPDATE "jobs__versions" SET state = 'trial', since = $now, bad_attempts = 0, bad_jobs = '', bad_untrusted = 0
    WHERE type = $1 AND digest = $2 AND state = 'quarantined'"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__versions" WHERE type = $1 AND digest = $2"#);

pub(crate) async fn all(tx: &dyn Tx) -> Result<Vec<VersionRecord>> {
    tx.all(ALL, &[], read).await
}

pub(crate) async fn of_types(tx: &dyn Tx, types: &[JobType]) -> Result<Vec<VersionRecord>> {
    tx.all(OF_TYPES, &[&types], read).await
}

/// Deletes all versions of a type.
pub(super) async fn forget(tx: &dyn Tx, job_type: &JobType) -> Result<()> {
    for version in tx.all(OF_TYPE, &[job_type], read).await? {
        delete(tx, job_type, version.digest).await?;
    }
    Ok(())
}

async fn delete(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<()> {
    tx.execute(DELETE, &[job_type, &digest]).await?;
    refunds::forget(tx, job_type, digest).await
}

/// Records each digest as the newest plugin version of its type. A version that wasn't known before starts on trial. If
/// a type then has more than `VersionRecord::KEPT` versions, the oldest are deleted.
pub(crate) async fn activate(tx: &dyn Tx, newest: &[(JobType, Digest)]) -> Result<()> {
    let job_types = column(newest, |(job_type, _)| job_type);
    let digests = column(newest, |(_, digest)| *digest);
    tx.execute(ACTIVATE, &[&job_types, &digests]).await?;

    let mut by_type: BTreeMap<String, Vec<VersionRecord>> = BTreeMap::new();
    for version in tx.all(OF_TYPES, &[&job_types], read).await? {
        by_type.entry(version.job_type.clone()).or_default().push(version);
    }
    for (job_type, _) in newest {
        let mut versions = by_type.remove(job_type.as_str()).unwrap_or_default();
        versions.sort_by_key(|version| Reverse(version.activated_at));
        for old in versions.iter().skip(VersionRecord::KEPT) {
            delete(tx, job_type, old.digest).await?;
        }
    }
    Ok(())
}

/// If the type's newest version is quarantined, puts it on trial again and returns its digest.
pub(crate) async fn release(tx: &dyn Tx, job_type: &JobType) -> Result<Option<Digest>> {
    let versions = tx.all(OF_TYPE, &[job_type], read).await?;
    let Some(newest) = versions.iter().max_by_key(|version| version.activated_at) else { return Ok(None) };
    if !release_digest(tx, job_type, newest.digest).await? {
        return Ok(None);
    }
    Ok(Some(newest.digest))
}

/// Puts a version on trial again if it is quarantined, and returns whether it was.
pub(super) async fn release_digest(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<bool> {
    Ok(tx.execute(RELEASE, &[job_type, &digest]).await? > 0)
}

/// Counts an attempt that a worker has just ended towards the trial of its plugin version. As a result, the
/// version may pass its trial or be quarantined.
pub(crate) async fn count(
    tx: &dyn Tx,
    lease: &Lease,
    attempt: &TrialAttempt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<()> {
    let Some(before) = tx.first(LOCKED, &[&attempt.job_type, &attempt.digest], read).await? else { return Ok(()) };
    if before.state == VersionState::Good {
        return Ok(());
    }
    // Read the flag now rather than at the claim, because a signal can make the job untrusted while it runs.
    let is_untrusted = untrusted::is_marked(tx, lease.job).await?;
    let ended = EndedAttempt { job: lease.job, is_untrusted, outcome, error };
    if attempt.is_refundable(ended) {
        refunds::spend(tx, lease, attempt).await?;
    }

    let after = attempt.judge(&before, ended, tx.now());
    if after == before {
        return Ok(());
    }
    write(tx, &after).await?;
    match after.state {
        VersionState::Good => refunds::forget(tx, &attempt.job_type, attempt.digest).await,
        VersionState::Quarantined => {
            let error = after.trial.first_bad.as_ref().map_or("", |first| &first.error);
            incidents::version_quarantined(tx, attempt, error).await
        }
        VersionState::Trial => Ok(()),
    }
}

async fn write(tx: &dyn Tx, VersionRecord { job_type, digest, state, since, trial, .. }: &VersionRecord) -> Result<()> {
    let first = trial.first_bad.as_ref();
    let row: Params<'_> = &[
        job_type,
        digest,
        state,
        since,
        &trial.bad_attempts,
        &jobs_to_text(&trial.bad_jobs),
        &first.map(|first| first.at),
        &first.map(|first| first.outcome),
        &first.map(|first| AnyText(&first.error)),
        &trial.bad_untrusted,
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
            bad_attempts: row.get("bad_attempts")?,
            first_bad: first_bad.map(|(at, outcome)| BadAttempt { at, outcome, error }),
            bad_jobs: jobs_from_text(&row.get::<String>("bad_jobs")?),
            bad_untrusted: row.get("bad_untrusted")?,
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
