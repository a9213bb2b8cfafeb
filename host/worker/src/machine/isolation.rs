//! When to start jobs that are suspected of crashing the daemon.
//!
//! A pool runs one suspect at a time. A crash only identifies its cause if nothing else was running, so the pool first
//! lets its other attempts finish. It then runs the suspect alone for a limited time, its
//! [head start](jobq_queue::Crashes::head_start). The wait for the other attempts has the same limit, so neither a long
//! attempt nor a long suspect stalls the pool.

use std::mem;
use std::time::{Duration, Instant};

use jobq_queue::Claimed;

/// The suspects that a pool has claimed.
#[derive(Debug, Default)]
pub(crate) struct Isolation {
    /// Suspects that wait for their turn, each with the time of its claim. They hold a lease but no slot.
    waiting: Vec<(Claimed, Instant)>,
    phase: Phase,
}

#[derive(Debug, Default)]
enum Phase {
    /// No suspect is being isolated.
    #[default]
    Idle,
    /// This suspect waits for the pool's other attempts to finish. At `until`, it starts anyway.
    Clearing { job: Box<Claimed>, until: Instant },
    /// A suspect is running, and no other job may start before `until`.
    Alone { until: Instant },
    /// A suspect runs beside jobs that aren't suspects.
    Shared,
}

impl Isolation {
    /// Adds a suspect that was claimed at `now`.
    pub(crate) fn add(&mut self, job: Claimed, now: Instant) {
        self.waiting.push((job, now));
    }

    /// Returns the suspect to start now, if any. Call [`ended`](Self::ended) after its attempt.
    ///
    /// `running` counts the pool's attempts, and `has_slot` says whether a job could start beside them.
    pub(crate) fn poll(
        &mut self,
        running: usize,
        has_slot: impl Fn(&Claimed) -> bool,
        now: Instant,
    ) -> Option<Claimed> {
        if matches!(self.phase, Phase::Idle) {
            // Pick the suspect with the fewest crashes. An innocent job that runs for long is interrupted by every
            // crash, and so collects the most. If it kept getting the first turn, it would delay the turns of the jobs
            // that really cause the crashes.
            let startable = self.waiting.iter().enumerate().filter(|(_, (job, _))| has_slot(job));
            let (index, _) = startable.min_by_key(|(_, (job, _))| job.crashes)?;
            let (job, _) = self.waiting.remove(index);
            self.phase = Phase::Clearing { until: now + job.crashes.head_start(), job: Box::new(job) };
        }
        match mem::take(&mut self.phase) {
            Phase::Clearing { job, .. } if !has_slot(&job) => {
                self.phase = Phase::Idle;
                self.add(*job, now);
            }
            Phase::Clearing { job, .. } if running == 0 => {
                self.phase = Phase::Alone { until: now + job.crashes.head_start() };
                return Some(*job);
            }
            Phase::Clearing { job, until } if now >= until => {
                self.phase = Phase::Shared;
                return Some(*job);
            }
            Phase::Alone { until } if now >= until => self.phase = Phase::Shared,
            unchanged => self.phase = unchanged,
        }
        None
    }

    /// Records that the running suspect's attempt is over, so that the next suspect can have its turn.
    pub(crate) fn ended(&mut self) {
        self.phase = Phase::Idle;
    }

    /// Whether other jobs must be neither claimed nor started.
    pub(crate) fn blocks_others(&self) -> bool {
        matches!(self.phase, Phase::Clearing { .. } | Phase::Alone { .. })
    }

    /// Whether no suspect is waiting or running.
    pub(crate) fn is_empty(&self) -> bool {
        matches!(self.phase, Phase::Idle) && self.waiting.is_empty()
    }

    /// Removes and returns the suspects that were claimed at least `max_wait` ago, unless a suspect is having its turn.
    ///
    /// The caller unclaims these jobs, so that current pauses and rate limits apply when they are claimed again. While
    /// another suspect has its turn, the waiting suspects are kept, because the next claim would only bring them back
    /// to wait again.
    pub(crate) fn take_overdue(&mut self, max_wait: Duration, now: Instant) -> Vec<Claimed> {
        if !matches!(self.phase, Phase::Idle) {
            return Vec::new();
        }
        self.waiting.extract_if(.., |(_, since)| now >= *since + max_wait).map(|(job, _)| job).collect()
    }

    /// Removes all suspects that haven't started, for a shutdown.
    pub(crate) fn take_all(&mut self) -> impl Iterator<Item = Claimed> {
        let next = if let Phase::Clearing { job, .. } = mem::take(&mut self.phase) { Some(*job) } else { None };
        self.waiting.drain(..).map(|(job, _)| job).chain(next)
    }

    /// Returns when to call [`poll`](Self::poll) and [`take_overdue`](Self::take_overdue) again if no event arrives.
    pub(crate) fn wake_at(&self, max_wait: Duration) -> Option<Instant> {
        match self.phase {
            Phase::Idle => self.waiting.first().map(|(_, since)| *since + max_wait),
            Phase::Clearing { until, .. } | Phase::Alone { until } => Some(until),
            Phase::Shared => None,
        }
    }
}
