//! Versions of plugins (`jobs__versions`), and the attempts that those on trial have spent (`jobs__spent`).

use std::collections::HashSet;

use tokio_postgres::Row;

use super::incidents;
use crate::policy::trial::{Restore, SpentAttempts};
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::postgres::lifecycle::dependencies;
use crate::postgres::lifecycle::holders::blocker_of_job;
use crate::{
    BadAttempt, Digest, JobRef, JobType, Outcome, Receipt, Refund, Status, Timestamp, Trial, TrialAttempt,
    VersionRecord, VersionState,
};

macro_rules! versions {
    ($which:literal) => {
        concat!(
            "SELECT type, digest, activated_at, state, since, good, bad_in_a_row, bad_jobs, first_bad_at, first_outcome, \
             first_error, returned, all_bad_jobs, state = 'quarantined' AND EXISTS (\
               SELECT 1 FROM \"jobs__spent\" AS spent WHERE spent.type = version.type AND spent.digest = version.digest) \
             FROM \"jobs__versions\" AS version ",
            $which
        )
    };
}

const ALL: &str = versions!("ORDER BY type, digest");

const OF_TYPE: &str = versions!("WHERE type = $1");

/// The attempts of a version are counted one after another.
const LOCKED: &str = versions!("WHERE type = $1 AND digest = $2 FOR UPDATE OF version");

const ACTIVATE: &str = r#"
INSERT INTO "jobs__versions" (type, digest, activated_at, state, since) VALUES ($1, $2, $3, 'trial', $3)
ON CONFLICT (type, digest) DO UPDATE SET activated_at = excluded.activated_at"#;

const COUNT: &str = r#"
UPDATE "jobs__versions"
SET state = $3, since = $4, good = $5, bad_in_a_row = $6, bad_jobs = $7, first_bad_at = $8, first_outcome = $9,
    first_error = $10, returned = $11, all_bad_jobs = $12
WHERE type = $1 AND digest = $2"#;

/// How a job has ended on versions that have passed their trial.
const OUTCOMES_ON_GOOD: &str = r#"
SELECT outcome FROM "jobs__attempts"
WHERE seq = $1 AND digest IN (SELECT digest FROM "jobs__versions" WHERE type = $2 AND state = 'good')"#;

/// Changes nothing if another daemon has already done so, or has activated a newer version.
const RELEASE: &str = r#"
UPDATE "jobs__versions"
SET state = 'trial', since = $2, good = 0, bad_in_a_row = 0, bad_jobs = '', returned = 0, all_bad_jobs = ''
WHERE type = $1 AND state = 'quarantined'
  AND digest = (SELECT digest FROM "jobs__versions" WHERE type = $1 ORDER BY activated_at DESC LIMIT 1)
RETURNING digest"#;

/// All but the latest versions of a type.
const PRUNE: &str = r#"
WITH old AS (
  DELETE FROM "jobs__versions" WHERE type = $1 AND digest IN (
    SELECT digest FROM "jobs__versions" WHERE type = $1 ORDER BY activated_at DESC OFFSET $2)
  RETURNING digest)
DELETE FROM "jobs__spent" WHERE type = $1 AND digest IN (SELECT digest FROM old)"#;

const SPEND: &str = r#"
INSERT INTO "jobs__spent" AS spent (type, digest, seq, lease, attempts, scheduled_at) VALUES ($1, $2, $3, $4, 1, $5)
ON CONFLICT (type, digest, seq) DO UPDATE SET lease = excluded.lease, attempts = spent.attempts + 1"#;

const DELETE_SPENT: &str = r#"DELETE FROM "jobs__spent" WHERE type = $1 AND digest = $2"#;

const DELETE_SPENT_OF_JOBS: &str = r#"DELETE FROM "jobs__spent" WHERE type = $1 AND digest = $2 AND seq = ANY($3)"#;

/// The jobs that a version has spent attempts of, and whether another one holds their key. Those that are being changed are left for
/// a later call.
const SPENT: &str = concat!(
    r#"
SELECT job.seq, spent.lease, spent.attempts, spent.scheduled_at, job.status, job.lease, job.attempts, job.unique_key,
  job.exclusive_schedule, EXISTS "#,
    blocker_of_job!(),
    r#"
FROM "jobs__spent" AS spent JOIN "jobs" AS job ON job.seq = spent.seq
WHERE spent.type = $1 AND spent.digest = $2
ORDER BY job.seq FOR UPDATE OF job SKIP LOCKED"#
);

/// Deleted jobs need no refund.
const PRUNE_DELETED: &str = r#"
DELETE FROM "jobs__spent" AS spent
WHERE type = $1 AND digest = $2 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = spent.seq)"#;

const HAS_PENDING_REFUND: &str = r#"SELECT 1 FROM "jobs__spent" WHERE type = $1 AND digest = $2 LIMIT 1"#;

const SET_ATTEMPTS: &str = r#"
UPDATE "jobs" AS job SET attempts = restored.attempts
FROM unnest($1::bigint[], $2::bigint[]) AS restored (seq, attempts) WHERE job.seq = restored.seq"#;

const RESTORE: &str = r#"
UPDATE "jobs" AS job
SET status = 'pending', attempts = restored.attempts, scheduled_at = restored.scheduled_at, completed_at = NULL
FROM unnest($1::bigint[], $2::bigint[], $3::timestamptz[]) AS restored (seq, attempts, scheduled_at)
WHERE job.seq = restored.seq"#;

/// Every version, by type.
pub(crate) async fn versions(db: &Session) -> Result<Vec<VersionRecord>> {
    db.all(ALL, &[], read).await
}

/// Notes the newest version of a type, on trial unless it is known. Forgets the oldest versions of the type.
pub(crate) async fn activate(db: &Session, job_type: &JobType, digest: &Digest) -> Result<()> {
    db.execute(ACTIVATE, &[&job_type.as_str(), &&digest.0[..], &db.now()]).await?;
    db.execute(PRUNE, &[&job_type.as_str(), &row::number(VersionRecord::KEPT)]).await.map(drop)
}

/// Puts the newest version of a type on trial again and returns it, if it is quarantined.
pub(crate) async fn release(db: &Session, job_type: &JobType) -> Result<Option<Digest>> {
    let released = db.first(RELEASE, &[&job_type.as_str(), &db.now()], |found| row::digest(found, 0)).await?;
    Ok(released.flatten())
}

/// Counts an attempt that a worker has just ended, if its version is on trial.
pub(crate) async fn count(
    db: &Session,
    receipt: &Receipt,
    attempt: &TrialAttempt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<()> {
    let (job_type, digest) = (attempt.job_type.as_str(), &attempt.digest.0[..]);
    let Some(version) = db.first(LOCKED, &[&job_type, &digest], read).await? else { return Ok(()) };
    if version.state != VersionState::Good && attempt.is_refundable(outcome) {
        let (seq, token) = (receipt.lease.job.seq(), receipt.lease.token);
        db.execute(SPEND, &[&job_type, &digest, &seq, &token, &attempt.scheduled_at]).await?;
    }
    let is_bad = attempt.rules.on.contains(&outcome);
    if version.state != VersionState::Trial
        || is_bad && has_crashed_good_version(db, receipt.lease.job, attempt).await?
    {
        return Ok(());
    }
    let mut trial = version.trial;
    trial.count(&attempt.rules, receipt.lease.job, outcome, error, db.now());
    let versions = db.all(OF_TYPE, &[&job_type], read).await?;
    let state = trial.verdict(&attempt.rules, VersionRecord::trial_before(attempt.digest, &versions));
    let since = if state == version.state { version.since } else { db.now() };
    let first = trial.first_bad.as_ref();
    db.execute(
        COUNT,
        &[
            &job_type,
            &digest,
            &state.as_str(),
            &since,
            &i64::from(trial.good),
            &i64::from(trial.bad_in_a_row),
            &jobs_to_text(&trial.bad_jobs),
            &first.map(|first| first.at),
            &first.map(|first| first.outcome.as_str()),
            &first.map(|first| AnyText(&first.error)),
            &i64::from(trial.returned),
            &jobs_to_text(&trial.all_bad_jobs),
        ],
    )
    .await?;
    match state {
        VersionState::Trial => Ok(()),
        VersionState::Good => db.execute(DELETE_SPENT, &[&job_type, &digest]).await.map(drop),
        VersionState::Quarantined => {
            let error = first.map_or("", |first| &first.error);
            incidents::version_quarantined(db, job_type, attempt.digest, error).await
        }
    }
}

async fn has_crashed_good_version(db: &Session, job: JobRef, attempt: &TrialAttempt) -> Result<bool> {
    let outcome = |found: &Row| row::word(found, 0, Outcome::parse);
    let outcomes = db.all(OUTCOMES_ON_GOOD, &[&job.seq(), &attempt.job_type.as_str()], outcome).await?;
    Ok(outcomes.iter().any(|outcome| attempt.rules.on.contains(outcome)))
}

/// Refunds the attempts that a version has spent. Leaves those of jobs that are running for a later call.
pub(crate) async fn refund_attempts(db: &Session, job_type: &JobType, digest: &Digest) -> Result<Refund> {
    let (job_type, digest) = (job_type.as_str(), &digest.0[..]);
    let mut refund = Refund::default();
    if db.first(HAS_PENDING_REFUND, &[&job_type, &digest], |_| Ok(())).await?.is_none() {
        return Ok(refund);
    }
    let (mut restored, mut lowered) = (Changed::default(), Changed::default());
    let mut done = Vec::new();
    // What the jobs revived so far hold. All of them have the same type.
    let (mut keys, mut schedules) = (HashSet::new(), HashSet::new());
    for PendingRefund { spent, job } in db.all(SPENT, &[&job_type, &digest], PendingRefund::read).await? {
        let attempts = job.attempts.saturating_sub(spent.attempts);
        match spent.restore(job.status, job.token) {
            Restore::Later => continue,
            Restore::Position
                if job.status == Status::Dead
                    && (job.is_key_taken
                        || job.key.as_ref().is_some_and(|key| !keys.insert(key.clone()))
                        || job.schedule.as_ref().is_some_and(|name| !schedules.insert(name.clone()))) =>
            {
                refund.key_taken += 1;
            }
            Restore::Position => {
                restored.add(&spent, attempts);
                refund.attempts += u64::from(spent.attempts);
                refund.revived += u64::from(job.status == Status::Dead);
            }
            Restore::Count => {
                lowered.add(&spent, attempts);
                refund.attempts += u64::from(spent.attempts);
            }
            Restore::Nothing => {}
        }
        done.push(spent.job.seq());
    }
    if !restored.jobs.is_empty() {
        db.execute(RESTORE, &[&restored.jobs, &restored.attempts, &restored.due]).await?;
        dependencies::parents_changed(db, &restored.jobs).await?;
    }
    if !lowered.jobs.is_empty() {
        db.execute(SET_ATTEMPTS, &[&lowered.jobs, &lowered.attempts]).await?;
    }
    db.execute(DELETE_SPENT_OF_JOBS, &[&job_type, &digest, &done]).await?;
    db.execute(PRUNE_DELETED, &[&job_type, &digest]).await?;
    Ok(refund)
}

/// Jobs that are changed, and their values.
#[derive(Default)]
struct Changed {
    jobs: Vec<i64>,
    attempts: Vec<i64>,
    due: Vec<Timestamp>,
}

impl Changed {
    fn add(&mut self, spent: &SpentAttempts, attempts: u32) {
        self.jobs.push(spent.job.seq());
        self.attempts.push(attempts.into());
        self.due.push(spent.scheduled_at);
    }
}

/// What a version has spent of a job, and what decides how it is refunded.
struct PendingRefund {
    spent: SpentAttempts,
    job: Job,
}

struct Job {
    status: Status,
    token: i64,
    attempts: u32,
    key: Option<String>,
    schedule: Option<String>,
    is_key_taken: bool,
}

impl PendingRefund {
    fn read(found: &Row) -> Result<Self> {
        let spent = SpentAttempts {
            job: row::reference(found, 0)?,
            token: found.try_get(1)?,
            attempts: row::u32(found, 2)?,
            scheduled_at: row::instant(found, 3)?,
        };
        let job = Job {
            status: row::status(found, 4)?,
            token: found.try_get(5)?,
            attempts: row::u32(found, 6)?,
            key: found.try_get(7)?,
            schedule: found.try_get(8)?,
            is_key_taken: found.try_get(9)?,
        };
        Ok(Self { spent, job })
    }
}

fn read(found: &Row) -> Result<VersionRecord> {
    let outcome = found.try_get::<_, Option<&str>>(9)?.and_then(Outcome::parse);
    let first_bad = match (row::optional_instant(found, 8)?, outcome) {
        (Some(at), Some(outcome)) => {
            Some(BadAttempt { at, outcome, error: row::optional_text(found, 10)?.unwrap_or_default() })
        }
        _ => None,
    };
    Ok(VersionRecord {
        job_type: found.try_get(0)?,
        digest: row::digest(found, 1)?.unwrap_or(Digest([0; 32])),
        activated_at: row::instant(found, 2)?,
        state: row::word(found, 3, VersionState::parse)?,
        since: row::instant(found, 4)?,
        trial: Trial {
            good: row::u32(found, 5)?,
            bad_in_a_row: row::u32(found, 6)?,
            first_bad,
            bad_jobs: jobs_from_text(found.try_get(7)?),
            returned: row::u32(found, 11)?,
            all_bad_jobs: jobs_from_text(found.try_get(12)?),
        },
        has_pending_refund: found.try_get(13)?,
    })
}

fn jobs_to_text(jobs: &[JobRef]) -> String {
    jobs.iter().map(|job| job.seq().to_string()).collect::<Vec<_>>().join(" ")
}

fn jobs_from_text(text: &str) -> Vec<JobRef> {
    text.split(' ').filter_map(|seq| seq.parse().ok()).map(JobRef::from_seq).collect()
}
