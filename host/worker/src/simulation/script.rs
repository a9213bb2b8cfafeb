//! The script of one history: what happens to its daemons. It is generated from a seed, and can be reduced to the
//! inputs that make it fail.

use std::num::NonZeroU32;
use std::time::Duration;

use fastrand::Rng;
use jobq_queue::{Backoff, Quota, Rate, RetryPolicy, TypeLimits};

use crate::machine::dispatch::PollIntervals;

/// The simulated job types. A `kind` elsewhere in the simulation is an index into this array.
pub(super) const TYPES: [Kind; 6] = [
    Kind { name: "short", limit: None, micros: 20..200, steps: 0, gate: Gate::None },
    Kind { name: "slow", limit: None, micros: 50_000..800_000, steps: 3, gate: Gate::None },
    Kind { name: "single", limit: Some(1), micros: 100..5_000, steps: 0, gate: Gate::None },
    Kind { name: "rare", limit: None, micros: 20..200, steps: 0, gate: Gate::None },
    Kind { name: "limited", limit: None, micros: 100..100_000, steps: 0, gate: Gate::Total },
    Kind { name: "grouped", limit: None, micros: 100..50_000, steps: 0, gate: Gate::PerGroup },
];

/// Returns the retry policy of every type.
pub(super) fn retry_policy() -> RetryPolicy {
    let backoff = Backoff { base: Duration::from_millis(100), max: Duration::from_secs(1), jitter: 0.0 };
    RetryPolicy { backoff, ..RetryPolicy::default() }
}

/// The number of groups that the jobs of a type with per-group limits are spread over.
pub(super) const GROUPS: usize = 4;

/// Which limits a type has in the queue.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Gate {
    None,
    /// The limits apply to all jobs of the type together.
    Total,
    /// The limits apply to each group separately.
    PerGroup,
}

/// How jobs of one type behave.
pub(super) struct Kind {
    pub(super) name: &'static str,
    /// How many slots the type may use, or `None` for all.
    pub(super) limit: Option<usize>,
    /// How long its guests run, in microseconds.
    pub(super) micros: std::ops::Range<u64>,
    /// How many steps each job has. A guest that is going to complete keeps running until it has finished them all.
    pub(super) steps: usize,
    pub(super) gate: Gate,
}

impl Kind {
    /// Returns the type's limits. A limited type may run two jobs at once and start 50 a second, in bursts of up to
    /// five.
    pub(super) fn limits(&self) -> TypeLimits {
        let number = |number| NonZeroU32::new(number).expect("it is not zero");
        let rate = Rate { starts: number(50), period: Duration::from_secs(1), burst: number(5) };
        let quota = Quota { max_running: Some(number(2)), rate: Some(rate) };
        match self.gate {
            Gate::None => TypeLimits::default(),
            Gate::Total => TypeLimits { total: quota, ..TypeLimits::default() },
            Gate::PerGroup => TypeLimits { per_group: quota, ..TypeLimits::default() },
        }
    }
}

/// A history: its daemons and their inputs.
#[derive(Clone, Debug)]
pub(super) struct Script {
    pub(super) seed: u64,
    /// The slots of each daemon.
    pub(super) slots: Vec<usize>,
    /// The poll intervals of all daemons.
    pub(super) poll: PollIntervals,
    pub(super) inputs: Vec<(Duration, Input)>,
}

/// Something that the outside world does to the daemons, the queue or the clock.
#[derive(Clone, Debug)]
pub(super) enum Input {
    /// Jobs are enqueued, by another program or in the process of a daemon.
    Enqueue { via: Option<usize>, jobs: Vec<Job> },
    /// A running job, or else the newest one, is cancelled and perhaps retried later.
    Cancel { nth: usize, retry_after: Option<Duration> },
    /// A type is paused for a time.
    Pause { kind: usize, length: Duration },
    /// A daemon is killed and started again.
    Kill { daemon: usize, down: Duration },
    /// A daemon shuts down with this grace period, and is started again.
    Stop { daemon: usize, grace: Duration, down: Duration },
    /// A daemon's process is suspended for `pause`.
    Freeze { daemon: usize, pause: Duration },
    /// The wall clock is moved by this many milliseconds.
    SetClock { by: i64 },
    /// The host loses power, and its clock is wrong when it is back.
    PowerCut { down: Duration, clock: i64 },
    /// Another program locks the database.
    Lock { pause: Duration },
    /// Every call to the store fails.
    Fail { pause: Duration },
    /// Some responses from the store are lost after their commit.
    LoseReplies { pause: Duration },
    /// A daemon stops serving a type for a while.
    Unserve { daemon: usize, kind: usize, pause: Duration },
    /// The number of slots of a daemon changes.
    Resize { daemon: usize, slots: usize },
}

impl Input {
    fn jobs(&mut self) -> Option<&mut Vec<Job>> {
        if let Self::Enqueue { jobs, .. } = self { Some(jobs) } else { None }
    }
}

/// A job to enqueue.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) kind: usize,
    pub(super) priority: i16,
    pub(super) delay: Duration,
    pub(super) max_attempts: u32,
    pub(super) group: Option<usize>,
}

impl Script {
    /// The history for `seed`.
    pub(super) fn of(seed: u64) -> Self {
        let rng = &mut Rng::with_seed(seed);
        let slots: Vec<usize> = (0..rng.usize(1..=3)).map(|_| rng.usize(1..=6)).collect();
        let length = rng.u64(500..6_000);
        let is_calm = rng.bool();
        let count = rng.usize(2..10);
        let mut inputs: Vec<(Duration, Input)> = (0..count)
            .map(|_| (Duration::from_micros(rng.u64(0..length * 1_000)), input(rng, slots.len(), is_calm)))
            .collect();
        inputs.sort_by_key(|(at, _)| *at);
        let poll = Duration::from_millis([50, 1_000, 10_000][rng.usize(0..3)]);
        Self { seed, slots, poll: PollIntervals { min: poll, max: (poll * 4).max(Duration::from_secs(1)) }, inputs }
    }
}

fn input(rng: &mut Rng, daemons: usize, is_calm: bool) -> Input {
    let daemon = rng.usize(0..daemons);
    let millis = |rng: &mut Rng, max: u64| Duration::from_millis(rng.u64(1..=max));
    match rng.u32(if is_calm { 0..64 } else { 0..105 }) {
        0..55 => Input::Enqueue { via: if rng.bool() { Some(daemon) } else { None }, jobs: jobs(rng) },
        55..58 => {
            let retry_after = [None, Some(Duration::ZERO), Some(millis(rng, 1_500))][rng.usize(0..3)];
            Input::Cancel { nth: rng.usize(0..4), retry_after }
        }
        58..60 => Input::Unserve { daemon, kind: rng.usize(0..TYPES.len()), pause: millis(rng, 3_000) },
        60..62 => Input::Resize { daemon, slots: rng.usize(1..=6) },
        62..64 => Input::Pause { kind: rng.usize(0..TYPES.len()), length: millis(rng, 3_000) },
        64..72 => Input::Kill { daemon, down: millis(rng, 4_000) },
        72..78 => Input::Stop { daemon, grace: millis(rng, 2_000), down: millis(rng, 2_000) },
        78..84 => Input::Freeze { daemon, pause: millis(rng, 8_000) },
        84..89 => Input::SetClock { by: [-7_200_000, -20_000, -1_500, 1_500, 20_000, 7_200_000][rng.usize(0..6)] },
        89..93 => Input::Lock { pause: millis(rng, 8_000) },
        93..97 => Input::Fail { pause: millis(rng, 5_000) },
        97..102 => Input::LoseReplies { pause: millis(rng, 3_000) },
        _ => Input::PowerCut { down: millis(rng, 2_000), clock: [-7_200_000, -1_500, 0][rng.usize(0..3)] },
    }
}

fn jobs(rng: &mut Rng) -> Vec<Job> {
    let kind = rng.usize(0..TYPES.len());
    let max = [20, 5, 24, 20, 12, 12][kind];
    let count = if rng.bool() { 1 } else { rng.usize(1..max) };
    let job = |rng: &mut Rng| {
        let kind = if rng.u8(0..4) == 0 { rng.usize(0..TYPES.len()) } else { kind };
        Job {
            kind,
            priority: rng.i16(-1..=1),
            delay: Duration::from_millis(if rng.u8(0..5) == 0 { rng.u64(0..4_000) } else { 0 }),
            max_attempts: rng.u32(1..=3),
            group: if TYPES[kind].gate == Gate::PerGroup && rng.u8(0..8) > 0 {
                Some(rng.usize(0..GROUPS))
            } else {
                None
            },
        }
    };
    (0..count).map(|_| job(rng)).collect()
}

/// Removes inputs from `script`, and jobs from those that are left, as long as it still `fails`.
pub(super) fn shrink(script: &Script, fails: impl Fn(&Script) -> bool) -> Script {
    let mut best = script.clone();
    reduce(&mut best, |script| Some(&mut script.inputs), &fails);
    for number in 0..best.inputs.len() {
        reduce(&mut best, |script| script.inputs[number].1.jobs(), &fails);
    }
    best
}

/// Removes items from a list in the script, first many at once, then one by one.
fn reduce<T>(
    best: &mut Script,
    list: impl for<'s> Fn(&'s mut Script) -> Option<&'s mut Vec<T>>,
    fails: &impl Fn(&Script) -> bool,
) {
    let mut len = list(best).map_or(0, |items| items.len());
    let mut chunk = len.div_ceil(2);
    while chunk > 0 {
        let mut at = 0;
        while at < len {
            let mut candidate = best.clone();
            let Some(items) = list(&mut candidate) else { return };
            items.drain(at..(at + chunk).min(len));
            let left = items.len();
            if fails(&candidate) {
                *best = candidate;
                len = left;
            } else {
                at += chunk;
            }
        }
        chunk /= 2;
    }
}
