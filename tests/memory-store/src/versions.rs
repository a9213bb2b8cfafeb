//! Activates plugin versions, runs their trials, and refunds attempts after a quarantine.

use std::cmp::Reverse;

use jobq_queue::policy::trial::{Restore, SpentAttempts};
use jobq_queue::{
    Digest, EndedAttempt, IncidentKind, JobType, Lease, Outcome, Refund, Status, Timestamp, Trial, TrialAttempt,
    VersionRecord, VersionState,
};

use crate::table::Table;
use crate::version_rows::Versions;

impl Table {
    /// Returns all plugin versions, ordered by type.
    pub fn versions(&self) -> Vec<VersionRecord> {
        let Versions { records, spent } = &self.versions;
        let with_debt = |(key, record): (&(String, Digest), &VersionRecord)| {
            let has_pending_refund = record.state == VersionState::Quarantined && spent.contains_key(key);
            VersionRecord { has_pending_refund, ..record.clone() }
        };
        records.iter().map(with_debt).collect()
    }

    /// Records `digest` as the newest version of a type, and forgets the type's oldest versions. A previously unseen
    /// version starts its trial.
    pub fn activate_version(&mut self, job_type: &JobType, digest: Digest, now: Timestamp) {
        let new = VersionRecord {
            job_type: job_type.as_str().to_owned(),
            digest,
            activated_at: now,
            state: VersionState::Trial,
            since: now,
            trial: Trial::default(),
            has_pending_refund: false,
        };
        let records = &mut self.versions.records;
        records.entry((new.job_type.clone(), digest)).or_insert(new).activated_at = now;
        let mut of_type: Vec<_> = records.iter().filter(|((name, _), _)| name == job_type.as_str()).collect();
        of_type.sort_by_key(|(_, record)| Reverse(record.activated_at));
        let old: Vec<_> = of_type.into_iter().skip(VersionRecord::KEPT).map(|(key, _)| key.clone()).collect();
        for key in &old {
            self.versions.forget(key);
        }
    }

    /// If the newest version of a type is quarantined, puts it on trial again and returns its digest.
    pub fn release_version(&mut self, job_type: &JobType, now: Timestamp) -> Option<Digest> {
        let versions = self.versions.records.values().filter(|record| record.job_type == job_type.as_str());
        let digest = versions.max_by_key(|record| record.activated_at)?.digest;
        if self.release_digest(job_type, digest, now) { Some(digest) } else { None }
    }

    /// Puts a version on trial again if it is quarantined, and returns whether it was.
    pub(crate) fn release_digest(&mut self, job_type: &JobType, digest: Digest, now: Timestamp) -> bool {
        let Some(record) = self.versions.records.get_mut(&(job_type.to_string(), digest)) else { return false };
        if record.state != VersionState::Quarantined {
            return false;
        }
        record.state = VersionState::Trial;
        record.since = now;
        record.trial = Trial { first_bad: record.trial.first_bad.take(), ..Trial::default() };
        true
    }

    pub(crate) fn forget_versions(&mut self, job_type: &JobType) {
        let keys: Vec<_> =
            self.versions.records.keys().filter(|(name, _)| name == job_type.as_str()).cloned().collect();
        for key in &keys {
            self.versions.forget(key);
        }
    }

    /// Counts an attempt that has just ended towards the trial of its plugin version. `attempt` is `None` if the
    /// version isn't on trial.
    pub(crate) fn count_attempt(
        &mut self,
        attempt: Option<Box<TrialAttempt>>,
        lease: &Lease,
        outcome: Outcome,
        error: Option<&str>,
        now: Timestamp,
    ) {
        let Some(attempt) = attempt else { return };
        let key = (attempt.job_type.as_str().to_owned(), attempt.digest);
        let Some(record) = self.versions.records.get(&key) else { return };
        let is_untrusted = self.rows.get(&lease.job).is_some_and(|row| row.is_untrusted);
        let ended = EndedAttempt { job: lease.job, is_untrusted, outcome, error };
        if record.state != VersionState::Good && attempt.is_refundable(ended) {
            let new = SpentAttempts { job: lease.job, token: 0, attempts: 0, scheduled_at: attempt.scheduled_at };
            let spent = self.versions.spent.entry(key.clone()).or_default().entry(lease.job).or_insert(new);
            spent.token = lease.token;
            spent.attempts += 1;
        }
        let after = attempt.judge(record, ended, now);
        if after.state == VersionState::Good {
            self.versions.spent.remove(&key);
        } else if after.state == VersionState::Quarantined && record.state != after.state {
            let error = after.trial.first_bad.as_ref().map(|first| first.error.as_str());
            self.incidents.note(IncidentKind::Quarantined, now, &key.0, &key.1.to_string(), error);
        }
        self.versions.records.insert(key, after);
    }

    /// Refunds the attempts that jobs used on a quarantined version. Running jobs are left for a later call.
    pub fn refund_attempts(&mut self, job_type: &JobType, digest: Digest, now: Timestamp) -> Refund {
        let key = (job_type.as_str().to_owned(), digest);
        let mut refund = Refund::default();
        for (job, spent) in self.versions.spent.remove(&key).unwrap_or_default() {
            let Some(row) = self.rows.get(&job) else { continue };
            let status = row.job.status;
            let restore = spent.restore(status, row.job.lease);
            let is_dead = status == Status::Dead;
            match restore {
                Restore::Later => _ = self.versions.spent.entry(key.clone()).or_default().insert(job, spent),
                Restore::Position
                    if is_dead && (self.blocker(job, now).is_some() || self.is_acted_on_with_dependents(job)) =>
                {
                    refund.still_dead += 1;
                }
                Restore::Position | Restore::Count => {
                    refund.attempts += u64::from(spent.attempts);
                    refund.revived += u64::from(is_dead);
                    self.change(job, |row| {
                        row.job.attempts = row.job.attempts.saturating_sub(spent.attempts);
                        if restore == Restore::Position {
                            row.job.status = Status::Pending;
                            row.job.scheduled_at = spent.scheduled_at;
                            row.job.completed_at = None;
                        }
                    });
                    if is_dead {
                        self.rejoin(job);
                    }
                }
                Restore::Nothing => {}
            }
        }
        refund
    }
}
