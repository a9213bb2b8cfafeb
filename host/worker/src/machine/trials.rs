//! Decides which versions of a plugin may serve. A new version is on trial, and a quarantined one is replaced by its
//! predecessor.
//!
//! The source of truth is the versions table, which all daemons share. Attempts are counted there, in the transactions
//! that end them, and [`Trial`](jobq_queue::Trial) decides when a trial is over. Each daemon uses this module to decide
//! how to react.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jobq_queue::{AfterTrip, Digest, JobType, TrialRules, VersionRecord, VersionState};

/// How many earlier versions of a plugin are kept as fallbacks for the newest.
const EARLIER: usize = 4;

/// What a daemon knows about the versions of the types that it serves.
#[derive(Debug, Default)]
pub(crate) struct Trials {
    types: BTreeMap<JobType, Known>,
    /// Whether any job is still owed a refund of the attempts that it spent on a quarantined version. A refund can stay
    /// pending for a while, because it has to wait until the job is no longer running.
    is_refund_pending: bool,
}

/// What the daemon has done so far about the newest version of one type.
#[derive(Debug, PartialEq, Eq)]
struct Known {
    newest: Digest,
    /// Whether this daemon has already marked the version as its type's newest in the versions table, or found it
    /// marked.
    is_activated: bool,
    decision: Option<Decision>,
    /// Whether the bad attempts of the version's current trial have been logged.
    is_reported: bool,
    /// Whether the bad attempts of untrusted jobs have been logged.
    is_untrusted_reported: bool,
}

/// The versions that may serve a type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Decision {
    /// The version that the plugin file holds.
    pub(crate) newest: Digest,
    /// The versions that may serve, in order of preference.
    pub(crate) versions: Vec<Digest>,
    /// The state of the newest version.
    pub(crate) state: VersionState,
}

/// What the daemon has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Store that this is the newest version of its type. Then poll again.
    Activate(JobType, Digest),
    /// Let these versions serve.
    Admit(JobType, Decision),
    /// Give jobs back the attempts that they spent on this quarantined version.
    Refund(JobType, Digest),
    /// Log that this version has passed its trial.
    Passed(JobType, Digest),
    /// Log that the quarantine of this version is over.
    Lifted(JobType, Digest),
    /// Log that this version's attempts keep ending badly, although the version stays in service.
    Report(JobType, Digest),
    /// Log that this version keeps crashing on untrusted jobs, which can't fail its trial.
    ReportUntrusted(JobType, Digest),
}

impl Trials {
    /// Returns what the daemon has to do, given the `newest` version of each type, the `records` of the versions table,
    /// and each type's trial `rules`.
    pub(crate) fn poll<'r>(
        &mut self,
        newest: &BTreeMap<JobType, Digest>,
        records: &[VersionRecord],
        rules: impl Fn(&JobType) -> Option<&'r TrialRules>,
    ) -> Vec<Action> {
        self.types.retain(|job_type, known| newest.get(job_type) == Some(&known.newest));
        let mut by_type: BTreeMap<&str, Vec<&VersionRecord>> = BTreeMap::new();
        for record in records {
            by_type.entry(&record.job_type).or_default().push(record);
        }

        let mut actions = Vec::new();
        for (job_type, digest) in newest {
            let mut versions = by_type.remove(job_type.as_str()).unwrap_or_default();
            versions.sort_by_key(|record| Reverse(record.activated_at));
            let known = self.types.entry(job_type.clone()).or_insert_with(|| Known::new(*digest));
            known.poll(job_type, &versions, rules(job_type), &mut actions);
        }

        self.is_refund_pending = false;
        for record in records {
            if record.has_pending_refund
                && let Ok(job_type) = JobType::parse(&record.job_type)
            {
                actions.push(Action::Refund(job_type, record.digest));
                self.is_refund_pending = true;
            }
        }
        actions
    }

    /// Returns whether the versions table has to be watched: a refund is pending, or a version is on trial or
    /// quarantined. Other daemons and `jobq plugin release` can change those states at any time.
    pub(crate) fn is_open(&self) -> bool {
        let is_good = |known: &Known| known.decision.as_ref().is_some_and(|it| it.state == VersionState::Good);
        self.is_refund_pending || !self.types.values().all(is_good)
    }
}

impl Known {
    const fn new(newest: Digest) -> Self {
        Self { newest, is_activated: false, decision: None, is_reported: false, is_untrusted_reported: false }
    }

    /// Adds the actions for one type. `versions` are the type's rows, with the most recently activated first.
    fn poll(
        &mut self,
        job_type: &JobType,
        versions: &[&VersionRecord],
        rules: Option<&TrialRules>,
        actions: &mut Vec<Action>,
    ) {
        let newest = versions.iter().find(|record| record.digest == self.newest);
        let is_last = versions.first().is_some_and(|record| record.digest == self.newest);
        // Activating a version marks it as the newest in the versions table. A daemon activates its version once, at
        // start-up or when the plugin file changes, and doesn't do so again if another daemon then activates a
        // different version. Otherwise, daemons with different files would keep overruling each other.
        let record = match newest {
            Some(record) if self.is_activated || is_last => record,
            _ => {
                self.is_activated = newest.is_some();
                actions.push(Action::Activate(job_type.clone(), self.newest));
                return;
            }
        };
        self.is_activated = true;

        let decision = decide(record, versions, rules);
        if self.decision.as_ref() != Some(&decision) {
            match (self.decision.as_ref().map(|old| old.state), decision.state) {
                (Some(VersionState::Trial | VersionState::Quarantined), VersionState::Good) => {
                    actions.push(Action::Passed(job_type.clone(), self.newest))
                }
                (Some(VersionState::Quarantined), VersionState::Trial) => {
                    actions.push(Action::Lifted(job_type.clone(), self.newest))
                }
                _ => {}
            }
            actions.push(Action::Admit(job_type.clone(), decision.clone()));
            self.decision = Some(decision);
        }

        if let Some(rules) = rules {
            self.report(job_type, record, rules, actions);
        }
    }

    /// Adds a warning, once per trial, if the version stays in service although its attempts keep ending badly.
    fn report(&mut self, job_type: &JobType, record: &VersionRecord, rules: &TrialRules, actions: &mut Vec<Action>) {
        let is_on_trial = record.state == VersionState::Trial;
        let is_bad = is_on_trial && record.trial.is_tripped(rules);
        if is_bad && !self.is_reported {
            actions.push(Action::Report(job_type.clone(), self.newest));
        }
        self.is_reported = is_bad;

        let is_bad_on_untrusted = is_on_trial && record.trial.bad_untrusted >= rules.trip;
        if is_bad_on_untrusted && !self.is_untrusted_reported {
            actions.push(Action::ReportUntrusted(job_type.clone(), self.newest));
        }
        self.is_untrusted_reported = is_bad_on_untrusted;
    }
}

fn decide(newest: &VersionRecord, versions: &[&VersionRecord], rules: Option<&TrialRules>) -> Decision {
    let earlier = versions.iter().filter(|record| record.digest != newest.digest);
    let earlier = earlier.filter(|record| record.state != VersionState::Quarantined).map(|record| record.digest);
    let is_paused = rules.is_some_and(|rules| rules.then == AfterTrip::Pause);
    let versions = match newest.state {
        VersionState::Good => vec![newest.digest],
        VersionState::Trial => std::iter::once(newest.digest).chain(earlier).take(1 + EARLIER).collect(),
        VersionState::Quarantined if is_paused => Vec::new(),
        VersionState::Quarantined => earlier.take(EARLIER).collect(),
    };
    Decision { newest: newest.digest, versions, state: newest.state }
}

#[cfg(test)]
mod tests {
    use jobq_queue::{JobRef, Timestamp, Trial};

    use super::*;

    const OLD: Digest = Digest([1; 32]);
    const NEW: Digest = Digest([2; 32]);

    fn work() -> JobType {
        JobType::parse("work").unwrap()
    }

    /// Versions in the order of their activation.
    fn records(versions: &[(Digest, VersionState)]) -> Vec<VersionRecord> {
        let record = |(at, (digest, state)): (i64, &(Digest, VersionState))| VersionRecord {
            job_type: "work".to_owned(),
            digest: *digest,
            activated_at: Timestamp::from_millis(at),
            state: *state,
            since: Timestamp::from_millis(at),
            trial: Trial::default(),
            has_pending_refund: false,
        };
        (0..).zip(versions).map(record).collect()
    }

    fn poll(trials: &mut Trials, newest: Digest, then: AfterTrip, records: &[VersionRecord]) -> Vec<Action> {
        let rules = TrialRules { then, ..TrialRules::default() };
        trials.poll(&BTreeMap::from([(work(), newest)]), records, |_| Some(&rules))
    }

    fn admit(newest: Digest, state: VersionState, versions: &[Digest]) -> Vec<Action> {
        vec![Action::Admit(work(), Decision { newest, state, versions: versions.to_vec() })]
    }

    #[test]
    fn a_new_version_is_stored_before_it_serves() {
        let mut trials = Trials::default();
        let activate = vec![Action::Activate(work(), NEW)];
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Rollback, &[]), activate);
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Rollback, &[]), activate, "the store has failed");
        let records = records(&[(OLD, VersionState::Good), (NEW, VersionState::Trial)]);
        let admitted = admit(NEW, VersionState::Trial, &[NEW, OLD]);
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Rollback, &records), admitted);
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Rollback, &records), []);
        assert!(trials.is_open());
    }

    #[test]
    fn a_good_version_needs_no_further_poll() {
        let mut trials = Trials::default();
        poll(&mut trials, NEW, AfterTrip::Rollback, &records(&[(NEW, VersionState::Trial)]));
        let actions = poll(&mut trials, NEW, AfterTrip::Rollback, &records(&[(NEW, VersionState::Good)]));
        assert_eq!(actions, [vec![Action::Passed(work(), NEW)], admit(NEW, VersionState::Good, &[NEW])].concat());
        assert!(!trials.is_open());
    }

    #[test]
    fn the_version_before_a_quarantined_one_serves_unless_the_type_is_to_be_paused() {
        let older = Digest([0; 32]);
        let states = [(older, VersionState::Good), (OLD, VersionState::Trial), (NEW, VersionState::Quarantined)];
        for (then, versions) in [(AfterTrip::Rollback, vec![OLD, older]), (AfterTrip::Pause, vec![])] {
            let mut trials = Trials::default();
            let actions = poll(&mut trials, NEW, then, &records(&states));
            assert_eq!(actions, admit(NEW, VersionState::Quarantined, &versions));
            assert!(trials.is_open(), "it may be released");
        }
    }

    #[test]
    fn daemons_with_different_files_do_not_alternate() {
        let mut one = Trials::default();
        let mut two = Trials::default();
        let old_is_last = records(&[(NEW, VersionState::Good), (OLD, VersionState::Good)]);
        let new_is_last = records(&[(OLD, VersionState::Good), (NEW, VersionState::Good)]);
        assert_eq!(poll(&mut one, NEW, AfterTrip::Rollback, &old_is_last), [Action::Activate(work(), NEW)]);
        assert_eq!(poll(&mut one, NEW, AfterTrip::Rollback, &new_is_last), admit(NEW, VersionState::Good, &[NEW]));
        assert_eq!(poll(&mut two, OLD, AfterTrip::Rollback, &new_is_last), [Action::Activate(work(), OLD)]);
        assert_eq!(poll(&mut one, NEW, AfterTrip::Rollback, &old_is_last), []);
    }

    #[test]
    fn bad_attempts_are_reported_once() {
        let mut trials = Trials::default();
        let mut records = records(&[(NEW, VersionState::Trial)]);
        poll(&mut trials, NEW, AfterTrip::Report, &records);
        records[0].trial.bad_untrusted = 5;
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Report, &records), [Action::ReportUntrusted(work(), NEW)]);
        records[0].trial.bad_attempts = 5;
        records[0].trial.bad_jobs = (0..3).map(JobRef::from_seq).collect();
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Report, &records), [Action::Report(work(), NEW)]);
        assert_eq!(poll(&mut trials, NEW, AfterTrip::Report, &records), []);
    }
}
