//! The operations of a history. They refer to jobs and leases by position, so that any subsequence is valid too.

use std::num::NonZeroU32;
use std::time::Duration;

use jobq_queue::{Due, Next, NextTry, Outcome, Quota, Rate, Status, Timestamp};

pub(super) const TYPES: [&str; 2] = ["work", "mail"];
pub(super) const MINUTE: Duration = Duration::from_secs(60);
pub(super) const GROUP_HOLD: Duration = Duration::from_secs(120);

/// The start deadline of every job and type that has one.
pub(super) const START_WITHIN: Duration = Duration::from_secs(330);

/// Selects one of several candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pick {
    /// The candidate at this position, counting from the newest.
    Recent(usize),
    /// The oldest candidate. This makes many operations act on the same job.
    Oldest,
}

impl Pick {
    pub(super) fn of<T: Clone>(self, candidates: &[T]) -> Option<T> {
        match self {
            Self::Recent(index) => candidates.iter().rev().cycle().nth(index).cloned(),
            Self::Oldest => candidates.first().cloned(),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) enum Operation {
    Enqueue(Vec<Spec>),
    /// Enqueues with an idempotency key. `body` is a number that stands for the request's body.
    EnqueueOnce {
        key: u8,
        body: u8,
        specs: Vec<Spec>,
    },
    /// Inserts jobs with plain SQL. A job's parents may come later in the list, so cycles are possible.
    Insert(Vec<Spec>),
    Claim {
        worker: u8,
        slots: usize,
        per_type: [usize; 2],
        ahead: usize,
    },
    /// A write by a worker. It uses a valid lease if `is_valid` is set, and otherwise any lease that was ever granted.
    Work {
        lease: Pick,
        is_valid: bool,
        work: Work,
    },
    Signal {
        job: Pick,
        name: u8,
        route: Route,
    },
    Cancel(Pick),
    Retry {
        job: Pick,
        drop_steps: Option<u8>,
        new_payload: bool,
    },
    Edit {
        job: Pick,
        priority: Option<i16>,
        due: Option<When>,
        group: Option<u8>,
    },
    Bulk {
        action: Bulk,
        status: Status,
        job_type: Option<usize>,
        limit: usize,
    },
    /// Pauses one type, or every type if `job_type` is `None`.
    Pause {
        job_type: Option<usize>,
        minutes: Option<u32>,
    },
    Resume {
        job_type: Option<usize>,
    },
    SetLimits {
        job_type: usize,
        total: Limit,
        per_group: Limit,
    },
    Expire {
        by_type: bool,
    },
    Rescue {
        daemon: u8,
    },
    /// A daemon loads other settings.
    Reload {
        daemon: u8,
        settings: u8,
    },
    /// The retention of completed, cancelled and dead jobs in minutes.
    Prune([Option<u32>; 3]),
    Activate {
        job_type: usize,
        version: u8,
    },
    /// Sets the intervals of two schedules in minutes, where `None` omits the schedule. The flag says whether another
    /// daemon declares the first schedule, which must then be kept.
    SetSchedules([Option<u32>; 2], bool),
    PauseSchedule {
        name: usize,
        is_paused: bool,
    },
    /// Two daemons race to enqueue a schedule's next job.
    Tick {
        name: usize,
        is_exclusive: bool,
    },
    AdvanceHook,
    /// Moves the clock by this many minutes.
    Clock(i64),
    Inspect,
}

#[derive(Clone, Debug)]
pub(super) enum Work {
    Complete { follow_ups: Vec<Spec>, drops_steps: bool },
    Fail { outcome: Outcome, next: Next, holds_group: bool },
    Snooze,
    Requeue,
    Continue,
    Unclaim,
    ExpireClaimed,
    Heartbeat,
    Step { name: u8, finishes: bool, follow_ups: Vec<Spec> },
    // Begins a try of a step, and fails it.
    FailStep { name: u8, next: NextTry },
    // If the job has to wait, `snoozes` ends its attempt at once. Otherwise other operations can come in between.
    Wait { name: u8, condition: Condition, snoozes: bool },
}

#[derive(Clone, Debug)]
pub(super) enum Condition {
    /// Waits for a signal, with an optional timeout in minutes.
    Signal(Option<u32>),
    /// Waits for the job's children and dependencies, and for `other`, which may be any job.
    Jobs { other: Option<Pick>, may_read: bool },
}

/// How a signal is sent.
#[derive(Clone, Copy, Debug)]
pub(super) enum Route {
    ById,
    ByKey,
    Sql,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Bulk {
    Cancel,
    Retry,
    Delete,
}

/// The options of a new job.
#[derive(Clone, Debug)]
pub(super) struct Spec {
    pub(super) job_type: usize,
    pub(super) priority: i16,
    pub(super) due: When,
    pub(super) max_attempts: Option<u32>,
    pub(super) key: Option<u8>,
    /// If set, the job replaces the holder of its unique key. The inner value is `max_wait` in minutes.
    pub(super) replace: Option<Option<u32>>,
    pub(super) unique_for: bool,
    pub(super) group: Option<u8>,
    pub(super) start_within: bool,
    /// The job's parents. The flag lets the job run even if that parent is dead or cancelled.
    pub(super) after: Vec<(Pick, bool)>,
}

/// A due time, in minutes from now. A negative number is in the past.
#[derive(Clone, Copy, Debug)]
pub(super) struct When(pub(super) i64);

impl When {
    pub(super) fn due(self, now: Timestamp) -> Due {
        match u32::try_from(self.0) {
            Ok(minutes) => Due::In(minutes * MINUTE),
            Err(_) => Due::At(Timestamp::from_millis(now.as_millis() + self.0 * 60_000)),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Limit {
    pub(super) max_running: Option<u32>,
    /// The rate limit, as a number of starts and a period in minutes.
    pub(super) rate: Option<(u32, u32)>,
}

impl Limit {
    pub(super) fn quota(self) -> Quota {
        let rate = |(starts, minutes): (u32, u32)| {
            let starts = NonZeroU32::new(starts).unwrap();
            Rate { starts, period: minutes * MINUTE, burst: starts }
        };
        Quota { max_running: self.max_running.and_then(NonZeroU32::new), rate: self.rate.map(rate) }
    }
}
