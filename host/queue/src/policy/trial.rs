//! Trials of plugin versions, and how each attempt counts towards one. Pure: no clock, no I/O.
//!
//! A new version is on trial until enough of its attempts have completed. It is quarantined if several consecutive
//! attempts end badly, or if a much larger share of jobs ends badly than on the previous version. No daemon serves a
//! quarantined version, and the attempts that it used up are refunded.
//!
//! A trial compares versions; it doesn't judge payloads. [`TrialAttempt::judge`] has the rules for that.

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
    /// The number of completed attempts that a version needs to pass. Default 20.
    pub attempts: u32,
    /// The number of consecutive bad attempts that fails the trial, provided that they belong to at least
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

    /// Returns how many jobs must have had a bad attempt on a version before the proportion of such jobs is compared
    /// with the previous version's. With fewer jobs, a high proportion could be due to chance.
    fn min_share_jobs(&self) -> usize {
        (self.trip as usize).saturating_mul(2)
    }
}

impl Default for TrialRules {
    fn default() -> Self {
        let on = BTreeSet::from([Outcome::Trapped, Outcome::OutOfMemory, Outcome::OutOfFuel]);
        Self { attempts: 20, trip: 5, on, then: AfterTrip::Rollback }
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

impl TrialAttempt {
    /// Returns whether an attempt that ended with `outcome` is refunded if the version is quarantined.
    pub fn is_refundable(&self, outcome: Outcome) -> bool {
        self.rules.then != AfterTrip::Report && self.rules.on.contains(&outcome) && !self.dead_on.contains(&outcome)
    }
}

/// A version of a type's plugin, as the store knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionRecord {
    /// The job type.
    pub job_type: String,
    /// SHA-256 of the `.wasm`.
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

    /// Returns the baseline for the trial of `digest`: the trial of the latest other version of its type that has
    /// passed.
    pub fn trial_before<'r>(digest: Digest, of_type: impl IntoIterator<Item = &'r Self>) -> Option<&'r Trial> {
        let passed = |record: &&Self| record.state == VersionState::Good && record.digest != digest;
        of_type.into_iter().filter(passed).max_by_key(|record| record.activated_at).map(|record| &record.trial)
    }
}

/// The counts of a trial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Trial {
    /// Attempts that completed.
    pub good: u32,
    /// The length of the current streak: the number of bad attempts since the handler last returned.
    pub bad_in_a_row: u32,
    /// The first bad attempt of the streak. It is kept after the streak ends.
    pub first_bad: Option<BadAttempt>,
    /// The first jobs in the streak, up to [`TrialRules::MIN_JOBS`].
    pub bad_jobs: Vec<JobRef>,
    /// Attempts in which the handler returned, whatever it returned.
    pub returned: u32,
    /// The distinct jobs that have had a bad attempt. To bound its size, the list stops growing at four times
    /// [`TrialRules::trip`].
    pub all_bad_jobs: Vec<JobRef>,
}

/// The first attempt in a streak of bad attempts.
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
    /// Counts an attempt that ended `now`.
    ///
    /// A handler that returns ends a streak of bad attempts, whatever it returns. Other outcomes that aren't bad, such
    /// as `lost`, say nothing about the version.
    pub fn count(&mut self, rules: &TrialRules, job: JobRef, outcome: Outcome, error: Option<&str>, now: Timestamp) {
        match outcome {
            Outcome::Completed | Outcome::Failed | Outcome::Snoozed => {
                self.bad_in_a_row = 0;
                self.bad_jobs.clear();
                if outcome == Outcome::Completed {
                    self.good = self.good.saturating_add(1);
                }
                self.returned = self.returned.saturating_add(1);
            }
            _ if rules.on.contains(&outcome) => {
                if self.bad_in_a_row == 0 {
                    self.first_bad = Some(BadAttempt::new(now, outcome, error.unwrap_or_default()));
                }
                self.bad_in_a_row = self.bad_in_a_row.saturating_add(1);
                if self.bad_jobs.len() < TrialRules::MIN_JOBS && !self.bad_jobs.contains(&job) {
                    self.bad_jobs.push(job);
                }
                if self.all_bad_jobs.len() < 2 * rules.min_share_jobs() && !self.all_bad_jobs.contains(&job) {
                    self.all_bad_jobs.push(job);
                }
            }
            _ => {}
        }
    }

    /// Returns the state that the counts imply. `before` is the trial of the previous version that passed, if any.
    pub fn verdict(&self, rules: &TrialRules, before: Option<&Self>) -> VersionState {
        if self.good >= rules.attempts {
            VersionState::Good
        } else if self.is_tripped(rules, before) && rules.then != AfterTrip::Report {
            VersionState::Quarantined
        } else {
            VersionState::Trial
        }
    }

    /// Returns whether too many consecutive attempts, or too many jobs overall, have ended badly.
    pub fn is_tripped(&self, rules: &TrialRules, before: Option<&Self>) -> bool {
        let has_bad_streak = self.bad_in_a_row >= rules.trip && self.bad_jobs.len() >= TrialRules::MIN_JOBS;
        has_bad_streak || before.is_some_and(|before| self.is_worse_than(before, rules))
    }

    /// Returns whether this version is clearly worse than the previous version: enough jobs have ended badly to tell,
    /// they make up at least a third of its jobs, and that share is at least twice the previous version's.
    fn is_worse_than(&self, before: &Self, rules: &TrialRules) -> bool {
        let bad = self.all_bad_jobs.len() as u64;
        let bad_before = before.all_bad_jobs.len() as u64;
        let all = bad + u64::from(self.returned);
        let all_before = bad_before + u64::from(before.returned);

        let has_enough_jobs = self.all_bad_jobs.len() >= rules.min_share_jobs();
        let is_a_third_bad = 3 * bad >= all;
        // This is `bad / all >= 2 * bad_before / all_before`, multiplied out to avoid a division.
        let has_share_doubled = bad * all_before >= 2 * bad_before * all;
        has_enough_jobs && is_a_third_bad && has_share_doubled
    }

    /// Returns how many jobs have had a bad attempt, up to four times [`TrialRules::trip`].
    pub fn all_bad_jobs(&self) -> usize {
        self.all_bad_jobs.len()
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
    /// Jobs that stay dead because another unfinished job holds their key.
    pub key_taken: u64,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: Timestamp = Timestamp::from_millis(1_700_000_000_000);

    /// Counts attempts, given as `(job, outcome)`, until the trial ends. Returns the version's state and the trial's
    /// counts.
    fn state_after(rules: &TrialRules, attempts: &[(i64, Outcome)]) -> (VersionState, Trial) {
        let mut trial = Trial::default();
        let mut state = VersionState::Trial;
        for (job, outcome) in attempts {
            trial.count(rules, JobRef::from_seq(*job), *outcome, Some("broken"), NOW);
            state = trial.verdict(rules, None);
            if state != VersionState::Trial {
                break;
            }
        }
        (state, trial)
    }

    fn trapped(jobs: &[i64]) -> Vec<(i64, Outcome)> {
        jobs.iter().map(|job| (*job, Outcome::Trapped)).collect()
    }

    #[test]
    fn five_bad_attempts_in_a_row_of_three_jobs_quarantine_a_version() {
        let after = |attempts: &[(i64, Outcome)]| state_after(&TrialRules::default(), attempts).0;
        assert_eq!(after(&trapped(&[1, 2, 3, 1])), VersionState::Trial);
        assert_eq!(after(&trapped(&[1, 2, 3, 1, 2])), VersionState::Quarantined);
        assert_eq!(after(&trapped(&[1, 2, 1, 2, 1, 2, 1])), VersionState::Trial, "of two jobs only");
        assert_eq!(after(&trapped(&[1, 2, 1, 2, 1, 2, 1, 3])), VersionState::Quarantined);
    }

    #[test]
    fn a_handler_that_returns_ends_the_streak_and_a_lost_attempt_does_not() {
        for (between, expected) in [
            (Outcome::Completed, VersionState::Trial),
            (Outcome::Failed, VersionState::Trial),
            (Outcome::Snoozed, VersionState::Trial),
            (Outcome::Lost, VersionState::Quarantined),
            (Outcome::TimedOut, VersionState::Quarantined),
            (Outcome::Requeued, VersionState::Quarantined),
        ] {
            let attempts = [trapped(&[1, 2, 3, 4]), vec![(5, between)], trapped(&[6])].concat();
            let (state, trial) = state_after(&TrialRules::default(), &attempts);
            assert_eq!(state, expected, "{between}");
            assert_eq!(trial.first_bad.map(|first| first.outcome), Some(Outcome::Trapped));
        }
    }

    /// Runs a trial to its end. The version traps on each job whose number `crashes` accepts, and completes the other
    /// jobs.
    fn trial_of(before: Option<&Trial>, crashes: impl Fn(i64) -> bool) -> (VersionState, Trial) {
        let rules = TrialRules::default();
        let mut trial = Trial::default();
        for job in 0..1_000 {
            let outcome = if crashes(job) { Outcome::Trapped } else { Outcome::Completed };
            trial.count(&rules, JobRef::from_seq(job), outcome, None, NOW);
            let state = trial.verdict(&rules, before);
            if state != VersionState::Trial {
                return (state, trial);
            }
        }
        panic!("the trial never ends: {trial:?}");
    }

    #[test]
    fn a_version_that_crashes_on_every_second_job_is_quarantined_if_the_one_before_did_not() {
        let (state, sound) = trial_of(None, |_| false);
        assert_eq!(state, VersionState::Good);
        let every = |count: i64| move |job: i64| job % count == 0;
        assert_eq!(trial_of(Some(&sound), every(2)).0, VersionState::Quarantined);
        assert_eq!(trial_of(Some(&sound), every(3)).0, VersionState::Quarantined);
        assert_eq!(trial_of(Some(&sound), every(5)).0, VersionState::Good, "a few bad payloads");
        assert_eq!(trial_of(None, every(2)).0, VersionState::Good, "nothing better to go back to");
        let (_, as_bad) = trial_of(None, every(3));
        assert_eq!(trial_of(Some(&as_bad), every(2)).0, VersionState::Good, "its jobs are like that");
    }

    #[test]
    fn a_bad_job_counts_once_however_often_it_is_retried() {
        let (_, sound) = trial_of(None, |_| false);
        let rules = TrialRules::default();
        let mut trial = Trial::default();
        for attempt in 0..19 {
            trial.count(&rules, JobRef::from_seq(attempt % 9), Outcome::Trapped, None, NOW);
            trial.count(&rules, JobRef::from_seq(100 + attempt), Outcome::Completed, None, NOW);
            assert_eq!(trial.verdict(&rules, Some(&sound)), VersionState::Trial);
        }
    }

    #[test]
    fn handlers_that_return_errors_for_days_are_not_held_against_a_version() {
        let (_, sound) = trial_of(None, |_| false);
        let rules = TrialRules::default();
        let mut trial = Trial::default();
        for job in 0..5_000 {
            let outcome = if job % 50 == 0 { Outcome::Trapped } else { Outcome::Failed };
            trial.count(&rules, JobRef::from_seq(job), outcome, None, NOW);
            assert_eq!(trial.verdict(&rules, Some(&sound)), VersionState::Trial);
        }
    }

    #[test]
    fn a_report_keeps_the_version_on_trial() {
        let rules = TrialRules { then: AfterTrip::Report, ..TrialRules::default() };
        let (state, trial) = state_after(&rules, &trapped(&[1, 2, 3, 4, 5, 6]));
        assert_eq!((state, trial.is_tripped(&rules, None)), (VersionState::Trial, true));
    }

    #[test]
    fn a_long_error_is_cut_between_characters() {
        assert_eq!(BadAttempt::new(NOW, Outcome::Trapped, &"é…".repeat(9_000)).error.len(), 4_095);
    }

    fn outcomes() -> impl Strategy<Value = Vec<(i64, Outcome)>> {
        let outcome =
            prop_oneof![Just(Outcome::Completed), Just(Outcome::Trapped), proptest::sample::select(&Outcome::ALL[..])];
        proptest::collection::vec((0..6_i64, outcome), 0..80)
    }

    proptest! {
        /// `Trial` keeps only running counts. This test checks them against the documented rule, applied to the whole
        /// history of attempts.
        #[test]
        fn a_trial_ends_as_documented(attempts in outcomes(), needed in 1..12_u32, trip in 3..8_u32) {
            let rules = TrialRules { attempts: needed, trip, ..TrialRules::default() };
            let mut expected = VersionState::Trial;
            for end in 1..=attempts.len() {
                let seen = &attempts[..end];
                let completed = seen.iter().filter(|(_, outcome)| *outcome == Outcome::Completed).count();
                let returns = |(_, outcome): &(i64, Outcome)| {
                    matches!(outcome, Outcome::Completed | Outcome::Failed | Outcome::Snoozed)
                };
                let streak = seen.rsplit(returns).next().unwrap_or_default();
                let bad: Vec<i64> =
                    streak.iter().filter(|(_, outcome)| rules.on.contains(outcome)).map(|(job, _)| *job).collect();
                let jobs: BTreeSet<_> = bad.iter().collect();
                if completed >= needed as usize {
                    expected = VersionState::Good;
                    break;
                }
                if bad.len() >= trip as usize && jobs.len() >= 3 {
                    expected = VersionState::Quarantined;
                    break;
                }
            }
            prop_assert_eq!(state_after(&rules, &attempts).0, expected);
        }
    }
}
