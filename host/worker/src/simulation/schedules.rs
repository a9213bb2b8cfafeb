//! Simulates several daemons that serve one schedule, with kills, freezes, lost replies and clock changes, and checks
//! that each occurrence gets exactly one job.

use std::time::Duration;

use fastrand::Rng;
use jobq_memory::Table;
use jobq_queue::{Due, Id, NewJob, ScheduleSpec, Tick, Timestamp};

use crate::machine::schedule::{Decision, decide};

const HISTORIES: u64 = 1_000;

/// The longest forward jump of the clock, in seconds. It is short enough that fewer than 100 occurrences are missed,
/// which is the most that a daemon catches up on.
const OUTAGE: u64 = 40;

/// The farthest that the clock is set back. After a larger jump, the scheduler would repeat occurrences on purpose.
const MAX_CLOCK_JUMP: Duration = Duration::from_secs(3_600);

/// The write that a daemon has decided on and hasn't made yet, if any. It enqueues the due jobs and advances the
/// schedule.
type Pending = Option<Tick>;

struct History {
    table: Table,
    clock: Timestamp,
    /// The latest time that the clock has shown.
    latest: Timestamp,
    daemons: [Pending; 3],
}

impl History {
    fn new(rng: &mut Rng) -> Self {
        let is_cron = rng.bool();
        let spec = ScheduleSpec {
            name: "s".into(),
            job_type: "work".into(),
            payload: "{}".into(),
            cron: if is_cron { Some("* * * * * *".into()) } else { None },
            every_ms: if is_cron { None } else { Some(1_000) },
            zone: "Europe/Berlin".into(),
            missed: "all".into(),
            overlap: "allow".into(),
            jitter_ms: 0,
        };
        let mut table = Table::new();
        table.set_schedules(vec![spec], &[]);
        let clock = Timestamp::from_millis(1_800_000_000_000 + rng.i64(0..1_000));
        Self { table, clock, latest: clock, daemons: [None, None, None] }
    }

    fn poll(&mut self, daemon: usize) {
        let schedule = self.table.schedules(self.clock).all.remove(0);
        self.daemons[daemon] = match decide(&schedule, self.clock) {
            Decision::Wait(_) => None,
            Decision::Refuse(error) => panic!("{error}"),
            Decision::Tick(due) => {
                let jobs = due
                    .occurrences
                    .iter()
                    .map(|occurrence| due.plan.job(Due::At(due.plan.due(*occurrence)), 0))
                    .collect();
                Some(Tick { schedule, next_at: due.next_at, last_at: due.last_at, jobs })
            }
        };
    }

    /// Writes what a daemon has decided. If the response is lost, it tries the same again later.
    fn write(&mut self, daemon: usize, is_reply_lost: bool) {
        let Some(tick) = self.daemons[daemon].take() else { return };
        if is_reply_lost {
            let jobs = tick.jobs.iter().map(|job| NewJob { id: Id::generate(), ..job.clone() }).collect();
            self.daemons[daemon] = Some(Tick { jobs, ..tick.clone() });
        }
        self.table.tick(tick, self.clock).expect("the table takes its jobs");
    }

    fn set_clock(&mut self, clock: Timestamp) {
        self.clock = clock;
        self.latest = self.latest.max(clock);
    }

    fn random_event(&mut self, rng: &mut Rng) {
        let daemon = rng.usize(0..self.daemons.len());
        match rng.u32(0..100) {
            0..40 => self.poll(daemon),
            40..75 => self.write(daemon, rng.u8(0..8) == 0),
            75..80 => self.daemons[daemon] = None,
            80..97 => self.set_clock(self.clock.after(Duration::from_millis(rng.u64(0..2_500)))),
            97 => self.set_clock(self.clock.after(Duration::from_secs(rng.u64(0..OUTAGE)))),
            _ => {
                let back = self.clock.before(Duration::from_secs(rng.u64(0..1_800)));
                self.set_clock(back.max(self.latest.before(MAX_CLOCK_JUMP)));
            }
        }
    }

    fn catch_up(&mut self) {
        self.poll(0);
        self.write(0, false);
    }

    /// The occurrences that have jobs, in the order of insertion.
    fn occurrences(&self) -> Vec<i64> {
        self.table.jobs().map(|job| job.scheduled_at.as_millis()).collect()
    }
}

#[test]
fn each_slot_has_exactly_one_job() {
    for seed in 0..HISTORIES {
        let rng = &mut Rng::with_seed(seed);
        let mut history = History::new(rng);
        history.catch_up();
        let first = history.clock.as_millis() / 1_000 + 1;
        for _ in 0..rng.usize(10..200) {
            history.random_event(rng);
        }
        history.clock = history.latest;
        history.catch_up();
        let expected: Vec<i64> = (first..=history.latest.as_millis() / 1_000).map(|second| second * 1_000).collect();
        assert_eq!(history.occurrences(), expected, "seed {seed}");
    }
}
