//! Trials of plugin versions: several daemons notice new files, poll the versions table and run jobs, in any order.
//!
//! Version 0 completes every job, the others crash on each.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_memory::Table;
use jobq_queue::{
    AttemptFailure, Claim, Claimed, Digest, JobType, NewJob, Next, Outcome, Payload, Receipt, Status, Timestamp,
    TrialAttempt, TrialRules, VersionRecord, VersionState, Want, WorkerName,
};
use proptest::prelude::*;
use proptest::sample::Index;

use super::daemon::job_type;
use crate::machine::trials::{Action, Trials};

/// The version that works.
const GOOD: Digest = Digest([0; 32]);

const MAX_ATTEMPTS: u32 = 3;

/// A daemon that needs more than this many polls in a row is considered to be in an endless loop.
const MAX_POLLS: usize = 3;

#[derive(Clone, Debug)]
enum Event {
    Enqueue(usize),
    /// The plugin file is replaced.
    Deploy(u8),
    /// A daemon loads the file.
    Notice(Index),
    Poll(Index),
    Start(Index),
    End(Index, Index),
    /// A daemon stops, requeues its jobs, and is started again.
    Restart(Index),
    /// `jobq plugin release`.
    Release,
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let daemon = any::<Index>;
    let event = prop_oneof![
        2 => (1..4_usize).prop_map(Event::Enqueue),
        1 => (0..4_u8).prop_map(Event::Deploy),
        2 => daemon().prop_map(Event::Notice),
        4 => daemon().prop_map(Event::Poll),
        8 => daemon().prop_map(Event::Start),
        8 => (daemon(), any::<Index>()).prop_map(|(daemon, attempt)| Event::End(daemon, attempt)),
        1 => daemon().prop_map(Event::Restart),
        1 => Just(Event::Release),
    ];
    proptest::collection::vec(event, 0..200)
}

/// A running attempt.
struct Attempt {
    job: Claimed,
    version: Digest,
    trial: Option<Box<TrialAttempt>>,
}

#[derive(Default)]
struct Daemon {
    machine: Trials,
    /// The version of the file, once it is loaded.
    newest: Option<Digest>,
    /// The versions that may serve.
    admitted: Vec<Digest>,
    /// The versions whose attempts are counted.
    counted: BTreeSet<Digest>,
    running: Vec<Attempt>,
}

struct World {
    table: Table,
    now: Timestamp,
    file: Digest,
    daemons: Vec<Daemon>,
    rules: TrialRules,
    work: JobType,
}

impl World {
    fn new(daemons: usize) -> Self {
        Self {
            table: Table::new(),
            now: Timestamp::from_millis(1_800_000_000_000),
            file: GOOD,
            daemons: (0..daemons).map(|_| Daemon::default()).collect(),
            rules: TrialRules::default(),
            work: job_type("work"),
        }
    }

    fn take(&mut self, event: Event) {
        self.now = self.now.after(Duration::from_millis(1));
        let count = self.daemons.len();
        match event {
            Event::Enqueue(count) => {
                let job = || NewJob::new(self.work.clone(), Payload::parse("{}".to_owned(), 9).unwrap());
                self.table.enqueue((0..count).map(|_| job()).collect(), self.now).unwrap();
            }
            Event::Deploy(version) => self.file = Digest([version; 32]),
            Event::Notice(daemon) => self.daemons[daemon.index(count)].newest = Some(self.file),
            Event::Poll(daemon) => self.poll(daemon.index(count)),
            Event::Start(daemon) => self.start(daemon.index(count)),
            Event::End(daemon, attempt) => {
                let daemon = daemon.index(count);
                let running = self.daemons[daemon].running.len();
                if running > 0 {
                    self.end(daemon, attempt.index(running));
                }
            }
            Event::Restart(daemon) => {
                let stopped = std::mem::take(&mut self.daemons[daemon.index(count)]);
                for attempt in stopped.running {
                    self.table.requeue(Receipt::of(&attempt.job, Duration::ZERO), self.now);
                }
            }
            Event::Release => _ = self.table.release_version(&self.work, self.now),
        }
    }

    fn poll(&mut self, daemon: usize) {
        let Some(version) = self.daemons[daemon].newest else { return };
        for _ in 0..MAX_POLLS {
            let records = self.table.versions();
            let daemon = &mut self.daemons[daemon];
            let is_counted = |record: &&VersionRecord| record.state != VersionState::Good;
            daemon.counted = records.iter().filter(is_counted).map(|record| record.digest).collect();
            let newest = BTreeMap::from([(self.work.clone(), version)]);
            let mut again = false;
            for action in daemon.machine.poll(&newest, &records, |_| Some(&self.rules)) {
                match action {
                    Action::Activate(job_type, digest) => {
                        self.table.activate_version(&job_type, digest, self.now);
                        again = true;
                    }
                    Action::Admit(_, decision) => daemon.admitted = decision.versions,
                    Action::Refund(job_type, digest) => _ = self.table.refund_attempts(&job_type, digest, self.now),
                    Action::Passed(_, digest) => assert_eq!(digest, GOOD),
                    Action::Lifted(..) => {}
                    Action::Report(..) | Action::ReportUntrusted(..) => panic!("nobody asked for a report"),
                }
            }
            if !again {
                let serving = daemon.admitted.first().copied();
                let states = self.states();
                assert!(
                    serving.is_none_or(|digest| states[&digest] != VersionState::Quarantined),
                    "it serves {serving:?}"
                );
                return;
            }
        }
        panic!("{MAX_POLLS} polls were not enough");
    }

    fn states(&self) -> BTreeMap<Digest, VersionState> {
        self.table.versions().into_iter().map(|record| (record.digest, record.state)).collect()
    }

    fn start(&mut self, daemon: usize) {
        let daemon = &mut self.daemons[daemon];
        let Some(&version) = daemon.admitted.first() else { return };
        let wants = vec![Want { job_type: self.work.clone(), slots: 1, ahead: 0 }];
        let claim = Claim {
            wants,
            slots: 1,
            lease: Duration::from_secs(3600),
            rules: Default::default(),
            worker: WorkerName::new("tester"),
        };
        for job in self.table.claim(&claim, self.now).jobs {
            let mut trial = None;
            if daemon.counted.contains(&version) {
                trial = Some(Box::new(TrialAttempt {
                    job_type: self.work.clone(),
                    digest: version,
                    scheduled_at: job.scheduled_at,
                    rules: self.rules.clone(),
                    dead_on: BTreeSet::new(),
                }));
            }
            daemon.running.push(Attempt { job, version, trial });
        }
    }

    fn end(&mut self, daemon: usize, attempt: usize) {
        let Attempt { job, version, trial } = self.daemons[daemon].running.swap_remove(attempt);
        let receipt = Receipt { trial, digest: Some(version), ..Receipt::of(&job, Duration::ZERO) };
        if version == GOOD {
            self.table.complete(receipt, String::new(), Vec::new(), self.now).unwrap();
        } else {
            let next = if job.attempt < MAX_ATTEMPTS { Next::Retry(Duration::ZERO) } else { Next::Dead };
            let failure = AttemptFailure { outcome: Outcome::Trapped, error: "crash".to_owned(), next };
            self.table.fail(receipt, failure, self.now);
        }
    }

    /// Lets every daemon see the newest file and run jobs until nothing changes any more.
    fn settle(&mut self) {
        for _ in 0..200 {
            for daemon in 0..self.daemons.len() {
                self.now = self.now.after(Duration::from_millis(1));
                self.daemons[daemon].newest = Some(self.file);
                self.poll(daemon);
                self.start(daemon);
                while !self.daemons[daemon].running.is_empty() {
                    self.end(daemon, 0);
                }
            }
        }
    }

    /// Checks that a job is dead only if it crashed on a version that isn't quarantined.
    fn check_dead(&self) {
        let states = self.states();
        for job in self.table.jobs().filter(|job| job.status == Status::Dead) {
            let latest = self.table.attempts(&job.id).last().and_then(|attempt| attempt.digest).unwrap();
            assert_ne!(states[&latest], VersionState::Quarantined, "{job:?}");
        }
    }
}

proptest! {
    #[test]
    fn a_bad_version_is_replaced_and_costs_no_job(events in events(), daemons in 1..4_usize, last in 0..4_u8) {
        let mut world = World::new(daemons);
        // Let the good version pass its trial first, so that there is a version to fall back to.
        world.take(Event::Enqueue(5));
        world.settle();
        events.into_iter().for_each(|event| world.take(event));
        world.take(Event::Deploy(last));
        // These jobs are enough to end the trial of the last version.
        world.take(Event::Enqueue(5));
        world.settle();
        world.check_dead();
        let unfinished = world.table.jobs().filter(|job| !job.status.is_terminal()).count();
        prop_assert_eq!(unfinished, 0, "{:?}", world.states());
        let last_five = world.table.jobs().rev().take(5).all(|job| job.status == Status::Completed && job.attempts == 1);
        prop_assert!(last_five, "{:?}", world.table.jobs().rev().take(5).collect::<Vec<_>>());
    }
}
