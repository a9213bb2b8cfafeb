//! The environment of one history: the clock and the event queue. The submodules simulate the worker's loops, the store
//! and the outside world, and check the invariants.

mod checks;
mod dispatcher;
mod guests;
mod heartbeat;
mod inputs;
mod shutdown;
mod steps;
mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use fastrand::Rng;
use jobq_memory::{LostAttempts, Table};
use jobq_queue::{
    AttemptRecord, AttemptWrite, Claim, Claimed, Claims, DropSteps, Due, Group, Id, JobType, Lease, NewJob, Outcome,
    PauseScope, Payload, Receipt, Rescued, StaleLease, Status, Timestamp, Tries, WorkerName,
};
use jobq_sandbox::GuestOutcome as End;

use self::steps::ActualStep;
use self::store::{Call, Reply};
use super::daemon::{Daemon, Guest, GuestSteps, Key, LEASE, Stopping, job_type, key};
use super::script::{Gate, Input, Job, Script, TYPES, retry_policy};
use crate::JobTypeOptions;
use crate::attempt::end::{AttemptEnd, decide};
use crate::machine::dispatch::{Action, Dispatch, Event};
use crate::machine::leases::Start;
use crate::machine::shutdown::{Action as StopAction, Event as StopEvent, Shutdown};

/// How long the checks for idle slots and late rescues are suspended after a fault.
const RECOVERY: Duration = Duration::from_secs(6);

/// How long after the end of the script every job must have ended.
const TIMEOUT: Duration = Duration::from_secs(600);

/// A history with more events than this is in an endless loop.
const MAX_EVENTS: u64 = 60_000;

enum WorldEvent {
    Input(usize),
    /// The script is over: everything must recover from here on.
    Recover,
    /// The wall clock is set to its largest offset so far, so that no job waits for a clock that was set back.
    CorrectClock,
    /// A cancelled job is retried manually.
    Retry(Id),
    Check,
    Restart(usize),
    ServedTypes(usize, usize),
    Of(usize, u32, ProcessEvent),
}

/// An event within a process. It is dropped if the process has died.
enum ProcessEvent {
    /// The watcher reports a change of the queue.
    Notice,
    Wake,
    Beat,
    /// The store executes a call that was made at this instant.
    Call(Instant, Box<Call>),
    Reply(Box<Reply>),
    /// The task of an attempt runs for the first time.
    FirstPoll(Box<Claimed>),
    GuestEnds(Key),
    StopGuest(Key),
    /// A guest performs the side effect of its current step.
    Effect(Key),
    StopTick,
}

/// A running history.
pub(super) struct World<'s> {
    script: &'s Script,
    rng: Rng,
    base: Instant,
    now: Duration,
    /// How far the wall clock has been set ahead, in milliseconds. Negative if it has been set back.
    clock_offset: i64,
    max_clock_offset: i64,
    /// The future events, ordered by time and then by when they were scheduled.
    events: BTreeMap<(Duration, u64), WorldEvent>,
    scheduled: u64,
    table: Table,
    type_options: JobTypeOptions,
    ids: Vec<Id>,
    /// The names of [`TYPES`].
    kinds: [JobType; TYPES.len()],
    daemons: Vec<Option<Daemon>>,
    /// A counter per daemon that rises with each start and exit. Events carry it, so that those of an earlier process
    /// are dropped.
    lives: Vec<u32>,
    /// Processes that died and whose jobs were not rescued yet.
    dead_workers: BTreeMap<WorkerName, DeadWorker>,
    /// Every guest that ever started.
    started: BTreeSet<Key>,
    locked_until: Duration,
    failing_until: Duration,
    losing_until: Duration,
    fault_until: Duration,
    /// The end of the last failure that keeps daemons from renewing leases.
    stalled_until: Duration,
    clock_set_at: Option<Instant>,
    /// The last time that the clock was set twice within the length of a lease. If the second change undoes the first
    /// before the next heartbeat, no daemon can notice, and the leases granted in between have wrong expiry times.
    clock_swung_at: Option<Instant>,
    /// Jobs that a daemon has claimed without receiving the response.
    orphans: BTreeSet<Id>,
    /// Until when each type is paused, by the wall clock.
    paused_until: [Timestamp; TYPES.len()],
    /// When the jobs of rate-limited types were claimed, by type and group.
    claimed_at: BTreeMap<(usize, Option<String>), Vec<i64>>,
    /// What happened to the steps of each job.
    steps: BTreeMap<(jobq_queue::JobRef, usize), ActualStep>,
    verbose: bool,
}

/// What a process left behind when it died.
struct DeadWorker {
    /// The attempts whose guests had started. `None` after a power cut, which leaves no proof that the process is dead
    /// or of which guests started.
    notes: Option<BTreeSet<Key>>,
    died_at: Duration,
}

type Check = Result<(), String>;

impl<'s> World<'s> {
    /// Runs a script to its end and returns the number of events.
    pub(super) fn run(script: &'s Script, verbose: bool) -> Result<u64, String> {
        let mut world = Self::new(script, verbose);
        for daemon in 0..script.slots.len() {
            world.start(daemon);
        }
        for (number, (at, _)) in script.inputs.iter().enumerate() {
            world.schedule(*at, WorldEvent::Input(number));
        }
        let end = script.inputs.last().map_or(Duration::ZERO, |(at, _)| *at) + Duration::from_secs(1);
        world.schedule(end, WorldEvent::Recover);
        world.schedule(Duration::from_millis(40), WorldEvent::Check);
        let mut events = 0;
        while let Some(((at, _), what)) = world.events.pop_first() {
            world.now = world.now.max(at);
            events += 1;
            world.handle(what)?;
            if events > MAX_EVENTS {
                return Err(format!("spins: {events} events in {:?}: {:?}", world.now, world.dispatchers()));
            }
            if world.now > end && world.is_settled() {
                return world.final_check().map(|()| events);
            }
            if world.now > end + TIMEOUT {
                return Err(format!(
                    "starved: {TIMEOUT:?} after the end of the script, not every job has ended: {}",
                    world.unfinished()
                ));
            }
        }
        Err("starved: no event is left".into())
    }

    fn new(script: &'s Script, verbose: bool) -> Self {
        let policy = retry_policy();
        let mut table = Table::default();
        table.set_limits(&TYPES.each_ref().map(|kind| (job_type(kind.name), kind.limits())), Timestamp::from_millis(0));
        Self {
            script,
            rng: Rng::with_seed(script.seed ^ 0x5eed),
            base: Instant::now(),
            now: Duration::ZERO,
            clock_offset: 0,
            max_clock_offset: 0,
            events: BTreeMap::new(),
            scheduled: 0,
            table,
            type_options: JobTypeOptions { policy, ..JobTypeOptions::default() },
            ids: Vec::new(),
            kinds: TYPES.each_ref().map(|kind| job_type(kind.name)),
            daemons: script.slots.iter().map(|_| None).collect(),
            lives: vec![0; script.slots.len()],
            dead_workers: BTreeMap::new(),
            started: BTreeSet::new(),
            locked_until: Duration::ZERO,
            failing_until: Duration::ZERO,
            losing_until: Duration::ZERO,
            fault_until: Duration::ZERO,
            stalled_until: Duration::ZERO,
            clock_set_at: None,
            clock_swung_at: None,
            orphans: BTreeSet::new(),
            paused_until: [Timestamp::from_millis(0); TYPES.len()],
            claimed_at: BTreeMap::new(),
            steps: BTreeMap::new(),
            verbose,
        }
    }

    fn instant(&self) -> Instant {
        self.base + self.now
    }

    fn wall_millis(&self) -> i64 {
        1_800_000_000_000 + i64::try_from(self.now.as_millis()).unwrap_or(0) + self.clock_offset
    }

    fn timestamp(&self) -> Timestamp {
        Timestamp::from_millis(self.wall_millis())
    }

    fn system_time(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(u64::try_from(self.wall_millis()).unwrap_or(0)) + self.sub_millis()
    }

    fn sub_millis(&self) -> Duration {
        Duration::from_nanos(u64::from(self.now.subsec_nanos() % 1_000_000))
    }

    fn schedule(&mut self, at: Duration, what: WorldEvent) {
        self.scheduled += 1;
        self.events.insert((at, self.scheduled), what);
    }

    fn schedule_in(&mut self, daemon: usize, delay: Duration, own: ProcessEvent) {
        self.schedule(self.now + delay, WorldEvent::Of(daemon, self.lives[daemon], own));
    }

    fn micros(&mut self, range: std::ops::Range<u64>) -> Duration {
        Duration::from_micros(self.rng.u64(range))
    }

    fn trace(&self, text: impl FnOnce() -> String) {
        if self.verbose {
            println!("{:>12.6} {}", self.now.as_secs_f64(), text());
        }
    }

    fn handle(&mut self, what: WorldEvent) -> Check {
        match what {
            WorldEvent::Input(number) => {
                let input = self.script.inputs[number].1.clone();
                self.trace(|| format!("{input:?}"));
                self.input(input);
                Ok(())
            }
            WorldEvent::Recover => {
                self.recover();
                Ok(())
            }
            WorldEvent::CorrectClock => {
                self.set_clock(self.max_clock_offset);
                Ok(())
            }
            WorldEvent::Retry(id) => {
                self.retry(&id);
                Ok(())
            }
            WorldEvent::Check => self.check(),
            WorldEvent::Restart(daemon) => {
                if self.daemons[daemon].is_none() {
                    self.start(daemon);
                }
                Ok(())
            }
            WorldEvent::ServedTypes(daemon, kind) => {
                self.serve(daemon, kind, true);
                Ok(())
            }
            WorldEvent::Of(daemon, life, own) => {
                let Some(process) = &self.daemons[daemon] else { return Ok(()) };
                if life != self.lives[daemon] {
                    return Ok(());
                }
                if let Some(until) = process.frozen_until
                    && until > self.now
                {
                    self.schedule(until, WorldEvent::Of(daemon, life, own));
                    return Ok(());
                }
                self.process_event(daemon, own)
            }
        }
    }

    fn process_event(&mut self, daemon: usize, own: ProcessEvent) -> Check {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        match own {
            ProcessEvent::Notice => {
                process.has_notice = false;
                process.take(Event::Changed, now);
                self.end_idle_pause(daemon);
            }
            ProcessEvent::Wake if process.next_wake.is_some_and(|next| next <= self.now) => {
                process.next_wake = None;
                process.must_act = true;
            }
            ProcessEvent::Wake => return Ok(()),
            ProcessEvent::Beat if process.next_beat.is_some_and(|next| next <= self.now) => self.beat(daemon),
            ProcessEvent::Beat => return Ok(()),
            ProcessEvent::Call(asked, call) => return self.execute(daemon, asked, *call),
            ProcessEvent::Reply(reply) => return self.on_reply(daemon, *reply),
            ProcessEvent::FirstPoll(job) => self.start_attempt(daemon, *job)?,
            ProcessEvent::GuestEnds(key) if self.waits_for_steps(daemon, key) => {
                self.schedule_in(daemon, Duration::from_millis(20), ProcessEvent::GuestEnds(key));
            }
            ProcessEvent::GuestEnds(key) => self.guest_ends(daemon, key, None)?,
            ProcessEvent::Effect(key) => self.effect(daemon, key)?,
            ProcessEvent::StopGuest(key) => self.stop_guest(daemon, key)?,
            ProcessEvent::StopTick => return self.stop_event(daemon, StopEvent::Tick),
        }
        self.act(daemon);
        self.stop_if_ended(daemon)
    }
}

fn kind_of(job: &Claimed) -> usize {
    TYPES.iter().position(|kind| kind.name == job.job_type.as_str()).unwrap_or(0)
}
