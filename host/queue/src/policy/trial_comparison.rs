//! Distinguishes a bad plugin version from bad payloads by comparing the versions of a type.

use crate::{Digest, JobRef, Outcome, Timestamp, TrialAttempt, TrialRules, VersionRecord, VersionState};

/// An attempt that has just ended.
#[derive(Clone, Copy, Debug)]
pub struct EndedAttempt<'a> {
    /// The attempt's job.
    pub job: JobRef,
    /// How the attempt ended.
    pub outcome: Outcome,
    /// The attempt's error.
    pub error: Option<&'a str>,
    /// The versions on which the job has had a bad attempt.
    pub crashed: &'a [Digest],
}

impl TrialAttempt {
    /// Returns the `versions` of the attempt's type as they are after it has ended.
    ///
    /// - A job that crashes two versions, the earlier of which has completed jobs, counts against neither. If that
    ///   leaves fewer than [`TrialRules::MIN_JOBS`] jobs against a quarantined version, its quarantine is lifted.
    /// - If all versions would be quarantined, the newest one that has completed a job stays in service.
    pub fn judge(&self, versions: &[VersionRecord], ended: EndedAttempt<'_>, now: Timestamp) -> Vec<VersionRecord> {
        let mut after = versions.to_vec();
        let Some(index) = versions.iter().position(|version| version.digest == self.digest) else { return after };
        let own = &versions[index];

        // If the job has crashed both this version and another one, and one of the two is known to work, the fault lies
        // with the job. The crash then doesn't count against this version.
        let mut is_job_to_blame = false;
        if self.rules.on.contains(&ended.outcome) {
            for other in &mut after {
                if other.digest == own.digest || !ended.crashed.contains(&other.digest) {
                    continue;
                }
                if own.is_baseline_for(other) {
                    is_job_to_blame = true;
                    other.acquit(ended.job);
                } else if other.is_baseline_for(own) {
                    is_job_to_blame = true;
                }
            }
        }

        let own = &mut after[index];
        match own.state {
            VersionState::Trial if !is_job_to_blame => {
                own.trial.count(&self.rules, ended.job, ended.outcome, ended.error, now);
                own.state = own.trial.verdict(&self.rules, VersionRecord::trial_before(own.digest, versions));
            }
            // A completed job shows that the version can work, so it may go back on trial if every version is
            // quarantined.
            VersionState::Quarantined if ended.outcome == Outcome::Completed => own.trial.good += 1,
            VersionState::Trial | VersionState::Good | VersionState::Quarantined => {}
        }
        keep_one_in_service(&mut after);

        for (version, before) in after.iter_mut().zip(versions) {
            if version.state != before.state {
                version.since = now;
            }
        }
        after
    }
}

/// If every version is quarantined, puts the newest version that has completed a job back on trial.
fn keep_one_in_service(versions: &mut [VersionRecord]) {
    if versions.iter().all(|version| version.state == VersionState::Quarantined) {
        let working = versions.iter_mut().filter(|version| version.trial.good > 0);
        if let Some(newest) = working.max_by_key(|version| version.activated_at) {
            newest.state = VersionState::Trial;
        }
    }
}

impl VersionRecord {
    /// Returns whether this version is known to work, so that a job which crashes both it and `other` is no evidence
    /// against `other`. A version on trial qualifies if it has completed a job and isn't newer than `other`.
    fn is_baseline_for(&self, other: &Self) -> bool {
        match self.state {
            VersionState::Good => true,
            VersionState::Trial => self.trial.good > 0 && self.activated_at <= other.activated_at,
            VersionState::Quarantined => false,
        }
    }

    /// Stops counting `job` against this version. If fewer than `TrialRules::MIN_JOBS` jobs still count against the
    /// version, also resets its count of consecutive bad attempts and lifts any quarantine.
    fn acquit(&mut self, job: JobRef) {
        let trial = &mut self.trial;
        if self.state == VersionState::Good || !trial.all_bad_jobs.contains(&job) {
            return;
        }
        trial.all_bad_jobs.retain(|bad| *bad != job);
        trial.bad_jobs.retain(|bad| *bad != job);
        if trial.all_bad_jobs.len() < TrialRules::MIN_JOBS {
            self.state = VersionState::Trial;
            trial.bad_in_a_row = 0;
            trial.bad_jobs.clear();
        }
    }
}
