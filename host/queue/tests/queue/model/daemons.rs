//! Daemons with different settings and clocks, and a check that each attempt ends by the settings that claimed it.
//!
//! Like the [invariants](super::invariants), the check uses none of the queue's own rules.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{
    Backoff, Claim, ExternalRules, Id, Job, Outcome, RetryPolicy, RunningAttempt, Status, Timestamp, TypeRules, Want,
    WorkerName,
};

use super::invariants::Fact;
use super::operation::{MINUTE, TYPES, Work};
use super::stop::{Checked, ensure};

/// How far each daemon's clock is ahead of the database's, in seconds.
const SKEWS: [i64; 3] = [0, 2400, -40];

/// The leases that a daemon can be set to grant, in seconds. The longest is far more than ten times the others.
const LEASES: [u64; 3] = [150, 30, 9030];

/// The settings that a daemon can have for a type.
const SECTIONS: [Section; 3] = [
    Section { max_attempts: 3, is_dead_if_lost: false, backoff: Duration::ZERO, timeout: None },
    Section { max_attempts: 9, is_dead_if_lost: true, backoff: MINUTE, timeout: Some(Duration::from_secs(90)) },
    Section { max_attempts: 1, is_dead_if_lost: false, backoff: MINUTE, timeout: Some(Duration::from_secs(330)) },
];

/// The number of daemons, which is also the number of settings files that they choose from.
pub(super) const DAEMONS: u8 = 3;

#[derive(Clone, Copy, Debug)]
struct Section {
    max_attempts: u32,
    is_dead_if_lost: bool,
    /// The delay before every retry.
    backoff: Duration,
    /// Set if external workers run the type.
    timeout: Option<Duration>,
}

impl Section {
    fn rules(self) -> TypeRules {
        let retry = RetryPolicy {
            max_attempts: self.max_attempts,
            backoff: Backoff { base: self.backoff, max: self.backoff, jitter: 0.0 },
            dead_on: if self.is_dead_if_lost { BTreeSet::from([Outcome::Lost]) } else { BTreeSet::new() },
            by_outcome: BTreeMap::new(),
        };
        let external = self.timeout.map(|timeout| ExternalRules { timeout, ..ExternalRules::default() });
        TypeRules { retry, external }
    }
}

/// A settings file, by its number.
#[derive(Clone, Copy, Debug)]
struct Settings(usize);

impl Settings {
    fn lease(self) -> Duration {
        Duration::from_secs(LEASES[self.0])
    }

    /// The types have different sections, so that one claim stores different rules.
    fn section(self, job_type: &str) -> Section {
        let index = TYPES.iter().position(|name| *name == job_type).unwrap();
        SECTIONS[(self.0 + index) % SECTIONS.len()]
    }
}

/// The settings of each daemon, and those that each job was last claimed under.
pub(super) struct Daemons {
    current: [Settings; DAEMONS as usize],
    /// The settings of the claim that is being made.
    claiming: Settings,
    claimed_under: BTreeMap<Id, Settings>,
}

impl Daemons {
    pub(super) fn new() -> Self {
        Self { current: [0, 1, 2].map(Settings), claiming: Settings(0), claimed_under: BTreeMap::new() }
    }

    pub(super) fn reload(&mut self, daemon: u8, settings: u8) {
        self.current[usize::from(daemon)] = Settings(usize::from(settings));
    }

    /// Returns the time by a daemon's own clock.
    pub(super) fn time_of(daemon: u8, now: Timestamp) -> Timestamp {
        Timestamp::from_millis(now.as_millis() + 1000 * SKEWS[usize::from(daemon)])
    }

    pub(super) fn claim(&mut self, daemon: u8, wants: Vec<Want>, slots: usize) -> Claim {
        let settings = self.current[usize::from(daemon)];
        self.claiming = settings;
        let rules = wants.iter().map(|want| (want.job_type.clone(), settings.section(want.job_type.as_str()).rules()));
        let rules = Arc::new(rules.collect());
        Claim {
            wants,
            slots,
            turns: Default::default(),
            lease: settings.lease(),
            rules,
            worker: WorkerName::new(format!("worker{daemon}")),
            changes: 0,
        }
    }

    /// Checks the leases that an operation has granted or renewed. `after` has the rows that it left.
    pub(super) fn check_leases(&mut self, fact: &Fact, after: &[Job], now: Timestamp) -> Checked {
        let mut ids = Vec::new();
        match fact {
            Fact::Claimed(claims) => {
                for job in &claims.jobs {
                    self.claimed_under.insert(job.id.clone(), self.claiming);
                    ids.push(&job.id);
                }
            }
            Fact::Worked {
                job, work: Work::Heartbeat | Work::Step { finishes: true, .. }, is_written: true, ..
            } => {
                ids.push(&job.id);
            }
            _ => {}
        }
        for job in after.iter().filter(|job| ids.contains(&&job.id) && job.status == Status::Running) {
            let lease = self.claimed_under[&job.id].lease();
            let left = job.lease_until.unwrap().since(now);
            ensure!(left == lease, "I26: {} was claimed with a lease of {lease:?}, but now has {left:?}", job.id);
        }
        Ok(())
    }

    /// Checks a rescue by a daemon whose clock showed `asked`, from the rows before and after it.
    pub(super) fn check_rescue(&self, before: &[Job], after: &[Job], asked: Timestamp, now: Timestamp) -> Checked {
        for old in before.iter().filter(|job| job.status == Status::Running) {
            let id = &old.id;
            let settings = self.claimed_under[id];
            let until = old.lease_until.unwrap();
            let new = after.iter().find(|job| job.id == *id).unwrap();
            if new.status == Status::Running {
                let is_overlooked = until <= asked.min(now) || until > now.after(100 * settings.lease());
                ensure!(!is_overlooked, "I26: {id} kept a lease until {until}");
                continue;
            }
            ensure!(until <= now || until > now.after(settings.lease()), "I3: {id} lost a valid lease");

            let section = settings.section(&old.job_type);
            let is_last = old.attempts + 1 >= old.max_attempts.unwrap_or(section.max_attempts) + old.forgiven;
            let is_dead = is_last || section.is_dead_if_lost;
            let status = new.status;
            let expected = if is_dead { Status::Dead } else { Status::Failed };
            ensure!(status == expected, "I26: {id} was claimed under {section:?}, but is {status} after it was lost");
            let delay = new.scheduled_at.since(now);
            ensure!(
                is_dead || delay == section.backoff,
                "I26: {id} was claimed under {section:?}, but waits {delay:?}"
            );
        }
        Ok(())
    }

    /// Checks that exactly those attempts are overdue that have used up the timeout of their claim.
    pub(super) fn check_deadlines(&self, attempts: &[RunningAttempt], jobs: &[Job], now: Timestamp) -> Checked {
        for job in jobs.iter().filter(|job| job.status == Status::Running) {
            let timeout = self.claimed_under[&job.id].section(&job.job_type).timeout;
            let took = now.since(job.started_at.unwrap());
            let found = attempts.iter().find(|attempt| attempt.lease.job == job.reference);
            let is_overdue = found.map(|attempt| attempt.is_overdue);
            ensure!(
                is_overdue == Some(timeout.is_some_and(|timeout| took >= timeout)),
                "I26: {} was claimed with the timeout {timeout:?}; overdue after {took:?}: {is_overdue:?}",
                job.id
            );
        }
        Ok(())
    }
}
