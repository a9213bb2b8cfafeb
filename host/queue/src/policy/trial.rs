//! Trials of plugin versions, and how each attempt counts towards one. Pure: no clock, no I/O.
//!
//! A new version is on trial until it completes a job. It is quarantined if several attempts end badly before then. No
//! daemon serves a quarantined version, and the attempts that it used up are refunded.
//!
//! A crash can't show whether the version or the input is at fault. It therefore counts against the version only if the
//! job came from a caller that could pause the type anyway. All other jobs are
//! [untrusted](crate::NewJob::is_untrusted).

use std::collections::BTreeSet;

use crate::{Digest, JobRef, JobType, Outcome, Status, Timestamp};

/// The state of a plugin version. The names are stable, because they are stored in the versions table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionState {
    /// The version's attempts are counted.
    Trial,
    /// The version has passed its trial. Nothing is counted any more.
    Good,
    /// The version has failed its trial and isn't served.
    Quarantined,
}

impl VersionState {
    /// Every state.
    pub const ALL: [Self; 3] = [Self::Trial, Self::Good, Self::Quarantined];

    /// Returns the name that is stored in the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Trial => "trial",
            Self::Good => "good",
            Self::Quarantined => "quarantined",
        }
    }

    /// Parses the name that is stored in the database.
    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.as_str() == word)
    }
}

/// The rules that decide when a new version passes or fails its trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrialRules {
    /// The number of bad attempts that fails the trial, provided that they belong to at least
    /// [`TrialRules::MIN_JOBS`] jobs. Default 5.
    pub trip: u32,
    /// The outcomes that make an attempt bad. Default: trapped, out of memory, out of fuel.
    pub on: BTreeSet<Outcome>,
    /// What happens when the trial fails. Default: a rollback.
    pub then: AfterTrip,
}

impl TrialRules {
    /// The minimum number of distinct jobs that must fail. A single job that crashes every version proves nothing,
    /// however often it is retried.
    pub const MIN_JOBS: usize = 3;
}

impl Default for TrialRules {
    fn default() -> Self {
        let on = BTreeSet::from([Outcome::Trapped, Outcome::OutOfMemory, Outcome::OutOfFuel]);
        Self { trip: 5, on, then: AfterTrip::Rollback }
    }
}

/// What happens when a version fails its trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterTrip {
    /// The version is quarantined, and the previous one is served again.
    Rollback,
    /// The version is quarantined, and the type is paused.
    Pause,
    /// A warning is logged, and the trial continues.
    Report,
}

/// An attempt of a version that was on trial when the attempt started.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrialAttempt {
    /// The type of the job.
    pub job_type: JobType,
    /// The version that ran.
    pub digest: Digest,
    /// When the job was due.
    pub scheduled_at: Timestamp,
    /// The rules of the type.
    pub rules: TrialRules,
    /// Outcomes after which a job must not run again.
    pub dead_on: BTreeSet<Outcome>,
}

/// How a [`TrialAttempt`] has ended.
#[derive(Clone, Copy, Debug)]
pub struct EndedAttempt<'a> {
    /// The attempt's job.
    pub job: JobRef,
    /// Whether the job is [untrusted](crate::NewJob::is_untrusted).
    pub is_untrusted: bool,
    /// How the attempt ended.
    pub outcome: Outcome,
    /// The attempt's error.
    pub error: Option<&'a str>,
}

impl TrialAttempt {
    /// Returns whether the attempt is refunded if the version is quarantined.
    ///
    /// An untrusted job gets no refund, because that would run its possibly hostile input on an older version.
    pub fn is_refundable(&self, ended: EndedAttempt<'_>) -> bool {
        let counts = self.rules.on.contains(&ended.outcome) && !ended.is_untrusted;
        counts && self.rules.then != AfterTrip::Report && !self.dead_on.contains(&ended.outcome)
    }

    /// Returns `version`, updated for an attempt that ended at `now`.
    ///
    /// A completion also lifts a quarantine. Crashes are often faster than real work, and the result shouldn't depend
    /// on which of several concurrent attempts ends first.
    pub fn judge(&self, version: &VersionRecord, ended: EndedAttempt<'_>, now: Timestamp) -> VersionRecord {
        let mut after = version.clone();
        if ended.outcome == Outcome::Completed {
            after.state = VersionState::Good;
        } else if version.state == VersionState::Trial && self.rules.on.contains(&ended.outcome) {
            after.trial.count_bad(ended, now);
            if after.trial.is_tripped(&self.rules) && self.rules.then != AfterTrip::Report {
                after.state = VersionState::Quarantined;
            }
        }
        if after.state != version.state {
            after.since = now;
        }
        after
    }
}

/// A version of a type's plugin, as the store knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionRecord {
    /// The job type.
    pub job_type: String,
    /// SHA-256 of the plugin file.
    pub digest: Digest,
    /// When a daemon last found the version in its plugin directory as the new version.
    pub activated_at: Timestamp,
    /// The version's state.
    pub state: VersionState,
    /// When the version entered that state.
    pub since: Timestamp,
    /// The counts of the version's trial.
    pub trial: Trial,
    /// Whether the version is quarantined and has spent attempts that were not refunded yet.
    pub has_pending_refund: bool,
}

impl VersionRecord {
    /// The number of recent versions that are kept per type.
    pub const KEPT: usize = 20;
}

/// The counts of a trial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trial {
    /// The number of bad attempts that count against the version.
    pub bad_attempts: u32,
    /// The first of those attempts.
    pub first_bad: Option<BadAttempt>,
    /// The first distinct jobs of those attempts, up to [`TrialRules::MIN_JOBS`].
    pub bad_jobs: Vec<JobRef>,
    /// The number of bad attempts of untrusted jobs. They only lead to a warning.
    pub bad_untrusted: u32,
}

/// The first bad attempt of a trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadAttempt {
    /// When the attempt ended.
    pub at: Timestamp,
    /// How the attempt ended.
    pub outcome: Outcome,
    /// The beginning of the attempt's error, with its first frames.
    pub error: String,
}

impl BadAttempt {
    /// The maximum length of a stored error, in bytes.
    const MAX_ERROR: usize = 4 << 10;

    fn new(at: Timestamp, outcome: Outcome, error: &str) -> Self {
        Self { at, outcome, error: error[..error.floor_char_boundary(Self::MAX_ERROR)].to_owned() }
    }
}

impl Trial {
    fn count_bad(&mut self, ended: EndedAttempt<'_>, now: Timestamp) {
        if ended.is_untrusted {
            self.bad_untrusted = self.bad_untrusted.saturating_add(1);
            return;
        }
        if self.bad_attempts == 0 {
            self.first_bad = Some(BadAttempt::new(now, ended.outcome, ended.error.unwrap_or_default()));
        }
        self.bad_attempts = self.bad_attempts.saturating_add(1);
        if self.bad_jobs.len() < TrialRules::MIN_JOBS && !self.bad_jobs.contains(&ended.job) {
            self.bad_jobs.push(ended.job);
        }
    }

    /// Returns whether enough attempts, of enough jobs, have ended badly to fail the trial.
    pub fn is_tripped(&self, rules: &TrialRules) -> bool {
        self.bad_attempts >= rules.trip && self.bad_jobs.len() >= TrialRules::MIN_JOBS
    }
}

/// The bad attempts of one job on one version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpentAttempts {
    /// The job's row.
    pub job: JobRef,
    /// The fencing token of the job's latest bad attempt.
    pub token: i64,
    /// The number of attempts to refund if the version is quarantined.
    pub attempts: u32,
    /// When the job was due before its first bad attempt.
    pub scheduled_at: Timestamp,
}

/// How a refund affects a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restore {
    /// The job is running, so the refund has to wait until the attempt has ended.
    Later,
    /// The job is pending again at its old position, as if the attempts had not happened.
    Position,
    /// The job has changed since its latest bad attempt, so only its count of attempts is lowered.
    Count,
    /// The job has ended for another reason.
    Nothing,
}

impl SpentAttempts {
    /// Decides how to refund a job, given its status and the fencing token of its latest attempt.
    pub const fn restore(&self, status: Status, token: i64) -> Restore {
        match status {
            Status::Running => Restore::Later,
            Status::Failed | Status::Dead if token == self.token => Restore::Position,
            Status::Pending | Status::Failed => Restore::Count,
            Status::Completed | Status::Dead | Status::Cancelled => Restore::Nothing,
        }
    }
}

/// The result of refunding a quarantined version's attempts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Refund {
    /// Attempts that no longer count.
    pub attempts: u64,
    /// Dead jobs that run again.
    pub revived: u64,
    /// Jobs that stay dead, because another job holds their key or has already acted on their death.
    pub still_dead: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_millis(1_700_000_000_000);

    fn attempt(then: AfterTrip) -> TrialAttempt {
        TrialAttempt {
            job_type: JobType::parse("work").unwrap(),
            digest: Digest([1; 32]),
            scheduled_at: NOW,
            rules: TrialRules { then, ..TrialRules::default() },
            dead_on: BTreeSet::new(),
        }
    }

    /// Returns the record of a new version after these attempts.
    fn version_after(then: AfterTrip, attempts: &[EndedAttempt<'_>]) -> VersionRecord {
        let attempt = attempt(then);
        let mut version = VersionRecord {
            job_type: attempt.job_type.to_string(),
            digest: attempt.digest,
            activated_at: NOW,
            state: VersionState::Trial,
            since: NOW,
            trial: Trial::default(),
            has_pending_refund: false,
        };
        for ended in attempts {
            version = attempt.judge(&version, *ended, NOW);
        }
        version
    }

    fn state_after(attempts: &[EndedAttempt<'_>]) -> VersionState {
        version_after(AfterTrip::Rollback, attempts).state
    }

    fn ended(job: i64, outcome: Outcome) -> EndedAttempt<'static> {
        EndedAttempt { job: JobRef::from_seq(job), is_untrusted: false, outcome, error: Some("broken") }
    }

    fn trapped(jobs: &[i64]) -> Vec<EndedAttempt<'static>> {
        jobs.iter().map(|job| ended(*job, Outcome::Trapped)).collect()
    }

    #[test]
    fn five_bad_attempts_of_three_jobs_quarantine_a_version() {
        assert_eq!(state_after(&trapped(&[1, 2, 3, 1])), VersionState::Trial);
        assert_eq!(state_after(&trapped(&[1, 2, 3, 1, 2])), VersionState::Quarantined);
        assert_eq!(state_after(&trapped(&[1, 2, 1, 2, 1, 2, 1])), VersionState::Trial, "of two jobs only");
        assert_eq!(state_after(&trapped(&[1, 2, 1, 2, 1, 2, 1, 3])), VersionState::Quarantined);
    }

    #[test]
    fn one_completion_passes_the_trial_whenever_it_comes() {
        for position in 0..=6 {
            let mut attempts = trapped(&[1, 2, 3, 4, 5, 6]);
            attempts.insert(position, ended(7, Outcome::Completed));
            assert_eq!(state_after(&attempts), VersionState::Good, "{position}");
        }
    }

    #[test]
    fn returned_errors_and_lost_attempts_count_neither_way() {
        for outcome in [Outcome::Failed, Outcome::Snoozed, Outcome::Lost, Outcome::TimedOut, Outcome::Requeued] {
            let mut attempts = trapped(&[1, 2, 3, 4]);
            attempts.extend((5..50).map(|job| ended(job, outcome)));
            assert_eq!(state_after(&attempts), VersionState::Trial, "{outcome}");
            attempts.extend(trapped(&[50]));
            assert_eq!(state_after(&attempts), VersionState::Quarantined, "{outcome}");
        }
    }

    #[test]
    fn untrusted_jobs_neither_fail_a_trial_nor_get_a_refund() {
        for then in [AfterTrip::Rollback, AfterTrip::Pause] {
            // One trusted job crashes often enough to reach `trip`. The untrusted jobs must not count towards
            // `MIN_JOBS`.
            let mut attempts = trapped(&[1; 5]);
            attempts.extend((2..8).map(|job| EndedAttempt { is_untrusted: true, ..ended(job, Outcome::Trapped) }));
            let version = version_after(then, &attempts);
            assert_eq!((version.state, version.trial.bad_untrusted), (VersionState::Trial, 6));
            assert!(attempt(then).is_refundable(attempts[0]));
            assert!(!attempt(then).is_refundable(attempts[5]));
        }
    }

    #[test]
    fn a_report_keeps_the_version_on_trial() {
        let version = version_after(AfterTrip::Report, &trapped(&[1, 2, 3, 4, 5, 6]));
        assert_eq!(version.state, VersionState::Trial);
        assert!(version.trial.is_tripped(&TrialRules::default()));
    }

    #[test]
    fn a_long_error_is_cut_between_characters() {
        assert_eq!(BadAttempt::new(NOW, Outcome::Trapped, &"é…".repeat(9_000)).error.len(), 4_095);
    }
}
