//! Versions of plugins (`jobs__versions`), and the attempts that those on trial have spent (`jobs__spent`).

use rusqlite::{Result, Row, params};

use super::incidents;
use crate::policy::trial::{Restore, SpentAttempts};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::lifecycle::{dependencies, holders};
use crate::{
    BadAttempt, Digest, JobRef, JobType, Outcome, Receipt, Refund, Status, Trial, TrialAttempt, VersionRecord,
    VersionState,
};

macro_rules! versions {
    ($which:literal) => {
        concat!(
            "SELECT type, digest, activated_at, state, since, good, bad_in_a_row, bad_jobs, first_bad_at, first_outcome, \
             first_error, returned, all_bad_jobs FROM \"jobs__versions\" ",
            $which
        )
    };
}

const ALL: &str = versions!("ORDER BY type, digest");

const OF_TYPE: &str = versions!("WHERE type = ?1");

const FIND: &str = versions!("WHERE type = ?1 AND digest = ?2");

const ACTIVATE: &str = r#"
INSERT INTO "jobs__versions" (type, digest, activated_at, state, since) VALUES (?1, ?2, ?3, 'trial', ?3)
ON CONFLICT (type, digest) DO UPDATE SET activated_at = excluded.activated_at"#;

const COUNT: &str = r#"
UPDATE "jobs__versions"
SET state = ?3, since = ?4, good = ?5, bad_in_a_row = ?6, bad_jobs = ?7, first_bad_at = ?8, first_outcome = ?9,
    first_error = ?10, returned = ?11, all_bad_jobs = ?12
WHERE type = ?1 AND digest = ?2"#;

/// How a job has ended on versions that have passed their trial.
const OUTCOMES_ON_GOOD: &str = r#"
SELECT outcome FROM "jobs__attempts"
WHERE seq = ?1 AND digest IN (SELECT digest FROM "jobs__versions" WHERE type = ?2 AND state = 'good')"#;

const RELEASE: &str = r#"
UPDATE "jobs__versions"
SET state = 'trial', since = ?3, good = 0, bad_in_a_row = 0, bad_jobs = '', returned = 0, all_bad_jobs = ''
WHERE type = ?1 AND digest = ?2"#;

const PRUNE: &str = r#"DELETE FROM "jobs__versions" WHERE type = ?1 AND digest = ?2"#;

const SPEND: &str = r#"
INSERT INTO "jobs__spent" (type, digest, seq, lease, attempts, scheduled_at) VALUES (?1, ?2, ?3, ?4, 1, ?5)
ON CONFLICT (type, digest, seq) DO UPDATE SET lease = excluded.lease, attempts = attempts + 1"#;

const SPENT: &str = r#"SELECT seq, lease, attempts, scheduled_at FROM "jobs__spent" WHERE type = ?1 AND digest = ?2"#;

const HAS_PENDING_REFUND: &str = r#"SELECT 1 FROM "jobs__spent" WHERE type = ?1 AND digest = ?2 LIMIT 1"#;

const HAS_DUE_REFUND: &str = r#"
SELECT 1 FROM "jobs__spent" AS spent
WHERE type = ?1 AND digest = ?2 AND 'running' IS NOT (SELECT status FROM "jobs" WHERE seq = spent.seq)
LIMIT 1"#;

const DELETE_SPENT: &str = r#"DELETE FROM "jobs__spent" WHERE type = ?1 AND digest = ?2"#;

const DELETE_SPENT_OF_JOB: &str = r#"DELETE FROM "jobs__spent" WHERE type = ?1 AND digest = ?2 AND seq = ?3"#;

const JOB: &str = r#"SELECT status, lease, attempts FROM "jobs" WHERE seq = ?1"#;

const SET_ATTEMPTS: &str = r#"UPDATE "jobs" SET attempts = ?2 WHERE seq = ?1"#;

const RESTORE: &str = r#"
UPDATE "jobs"
SET status = 'pending', attempts = ?2, scheduled_at = ?3, deferred = (?3 > ?4), completed_at = NULL
WHERE seq = ?1"#;

/// Every version, by type.
pub(crate) fn versions(db: &Session<'_>) -> Result<Vec<VersionRecord>> {
    let mut versions = db.all(ALL, [], read)?;
    for version in versions.iter_mut().filter(|version| version.state == VersionState::Quarantined) {
        version.has_pending_refund =
            db.first(HAS_PENDING_REFUND, (&version.job_type, version.digest.0), |_| Ok(()))?.is_some();
    }
    Ok(versions)
}

/// Notes the newest version of a type, on trial unless it is known. Forgets the oldest versions of the type.
pub(crate) fn activate(db: &Session<'_>, (job_type, digest): &(JobType, Digest)) -> Result<()> {
    db.execute(ACTIVATE, params![job_type.as_str(), digest.0, db.now().as_millis()])?;
    let mut versions = db.all(OF_TYPE, [job_type.as_str()], read)?;
    versions.sort_by_key(|version| std::cmp::Reverse(version.activated_at));
    for old in versions.iter().skip(VersionRecord::KEPT) {
        db.execute(PRUNE, (&old.job_type, old.digest.0))?;
        db.execute(DELETE_SPENT, (&old.job_type, old.digest.0))?;
    }
    Ok(())
}

/// Puts the newest version of a type on trial again and returns it, if it is quarantined.
pub(crate) fn release(db: &Session<'_>, job_type: &JobType) -> Result<Option<Digest>> {
    let versions = db.all(OF_TYPE, [job_type.as_str()], read)?;
    let newest = versions.iter().max_by_key(|version| version.activated_at);
    let Some(newest) = newest.filter(|version| version.state == VersionState::Quarantined) else { return Ok(None) };
    db.execute(RELEASE, params![job_type.as_str(), newest.digest.0, db.now().as_millis()])?;
    Ok(Some(newest.digest))
}

/// Counts an attempt that a worker has just ended, if its version is on trial.
pub(crate) fn count(
    db: &Session<'_>,
    receipt: &Receipt,
    attempt: &TrialAttempt,
    outcome: Outcome,
    error: Option<&str>,
) -> Result<()> {
    let key = (attempt.job_type.as_str(), attempt.digest.0);
    let Some(version) = db.first(FIND, key, read)? else { return Ok(()) };
    if version.state != VersionState::Good && attempt.is_refundable(outcome) {
        let (seq, token) = (receipt.lease.job.seq(), receipt.lease.token);
        db.execute(SPEND, params![key.0, key.1, seq, token, attempt.scheduled_at.as_millis()])?;
    }
    let is_bad = attempt.rules.on.contains(&outcome);
    if version.state != VersionState::Trial || is_bad && has_crashed_good_version(db, receipt.lease.job, attempt)? {
        return Ok(());
    }
    let mut trial = version.trial;
    trial.count(&attempt.rules, receipt.lease.job, outcome, error, db.now());
    let of_type = db.all(OF_TYPE, [key.0], read)?;
    let state = trial.verdict(&attempt.rules, VersionRecord::trial_before(attempt.digest, &of_type));
    let since = if state == VersionState::Trial { version.since } else { db.now() };
    let first = trial.first_bad.as_ref();
    db.execute(
        COUNT,
        params![
            key.0,
            key.1,
            state.as_str(),
            since.as_millis(),
            trial.good,
            trial.bad_in_a_row,
            jobs_to_text(&trial.bad_jobs),
            first.map(|first| first.at.as_millis()),
            first.map(|first| first.outcome.as_str()),
            first.map(|first| &first.error),
            trial.returned,
            jobs_to_text(&trial.all_bad_jobs),
        ],
    )?;
    match state {
        VersionState::Trial => {}
        VersionState::Good => _ = db.execute(DELETE_SPENT, key)?,
        VersionState::Quarantined => {
            incidents::version_quarantined(db, key.0, attempt.digest, first.map_or("", |first| &first.error))?;
        }
    }
    Ok(())
}

fn has_crashed_good_version(db: &Session<'_>, job: JobRef, attempt: &TrialAttempt) -> Result<bool> {
    let outcomes = db.all(OUTCOMES_ON_GOOD, (job.seq(), attempt.job_type.as_str()), |row| row::text(row, 0))?;
    Ok(outcomes.iter().filter_map(|word| Outcome::parse(word)).any(|outcome| attempt.rules.on.contains(&outcome)))
}

/// Returns at once if there is nothing that can be refunded now.
pub(crate) fn precheck(db: &Session<'_>, (job_type, digest): &(JobType, Digest)) -> Result<Option<Refund>> {
    let has_due_refund = db.first(HAS_DUE_REFUND, (job_type.as_str(), digest.0), |_| Ok(()))?;
    Ok(has_due_refund.is_none().then(Refund::default))
}

/// Refunds the attempts that a version has spent. Leaves those of jobs that are running for a later call.
pub(crate) fn refund_attempts(db: &Session<'_>, (job_type, digest): &(JobType, Digest)) -> Result<Refund> {
    let key = (job_type.as_str(), digest.0);
    let mut refund = Refund::default();
    for spent in db.all(SPENT, key, read_spent)? {
        let seq = spent.job.seq();
        if let Some(job) = db.first(JOB, [seq], Job::read)? {
            match spent.restore(job.status, job.token) {
                Restore::Later => continue,
                Restore::Position if job.status == Status::Dead && holders::blocker(db, spent.job)?.is_some() => {
                    refund.key_taken += 1;
                }
                Restore::Position => {
                    let (due, now) = (spent.scheduled_at.as_millis(), db.now().as_millis());
                    db.execute(RESTORE, (seq, job.attempts.saturating_sub(spent.attempts), due, now))?;
                    dependencies::parent_changed(db, spent.job)?;
                    refund.attempts += u64::from(spent.attempts);
                    refund.revived += u64::from(job.status == Status::Dead);
                }
                Restore::Count => {
                    db.execute(SET_ATTEMPTS, (seq, job.attempts.saturating_sub(spent.attempts)))?;
                    refund.attempts += u64::from(spent.attempts);
                }
                Restore::Nothing => {}
            }
        }
        db.execute(DELETE_SPENT_OF_JOB, (key.0, key.1, seq))?;
    }
    Ok(refund)
}

/// What decides how the attempts of a job are refunded.
struct Job {
    status: Status,
    token: i64,
    attempts: u32,
}

impl Job {
    fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self { status: row::status(row, 0)?, token: row.get(1)?, attempts: row::u32(row, 2)? })
    }
}

fn read_spent(row: &Row<'_>) -> Result<SpentAttempts> {
    let (job, token) = (row::reference(row, 0)?, row.get(1)?);
    Ok(SpentAttempts { job, token, attempts: row::u32(row, 2)?, scheduled_at: row::instant(row, 3)? })
}

fn read(row: &Row<'_>) -> Result<VersionRecord> {
    let outcome = row.get::<_, Option<String>>(9)?.as_deref().and_then(Outcome::parse);
    let first_bad = match (row::optional_instant(row, 8)?, outcome) {
        (Some(at), Some(outcome)) => {
            Some(BadAttempt { at, outcome, error: row::optional_text(row, 10)?.unwrap_or_default() })
        }
        _ => None,
    };
    Ok(VersionRecord {
        job_type: row::text(row, 0)?,
        digest: Digest(row.get(1)?),
        activated_at: row::instant(row, 2)?,
        state: row::word(row, 3, VersionState::parse)?,
        since: row::instant(row, 4)?,
        trial: Trial {
            good: row::u32(row, 5)?,
            bad_in_a_row: row::u32(row, 6)?,
            first_bad,
            bad_jobs: jobs_from_text(&row::text(row, 7)?),
            returned: row::u32(row, 11)?,
            all_bad_jobs: jobs_from_text(&row::text(row, 12)?),
        },
        has_pending_refund: false,
    })
}

fn jobs_to_text(jobs: &[JobRef]) -> String {
    jobs.iter().map(|job| job.seq().to_string()).collect::<Vec<_>>().join(" ")
}

fn jobs_from_text(text: &str) -> Vec<JobRef> {
    text.split(' ').filter_map(|seq| seq.parse().ok()).map(JobRef::from_seq).collect()
}
