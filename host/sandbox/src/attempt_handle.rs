//! A handle to a running attempt, shared by the guest's side and the caller's.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant, SystemTime};

use parking_lot::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

use crate::attempt::profile::Profiler;

/// A guest counts as CPU-bound once this many epoch ticks have found it computing rather than waiting. There is a tick
/// every 5 ms.
const CPU_BOUND_TICKS: u32 = 2;

/// Where a line came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The `log` import.
    Log,
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// One line that a guest wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// When the guest wrote the line.
    pub time: SystemTime,
    /// The stream that the line was written to.
    pub source: Source,
    /// `debug`, `info`, `warn`, `error` or [`DENIAL`](Self::DENIAL); `None` for stdout and stderr.
    pub level: Option<&'static str>,
    /// The text, without its newline.
    pub message: String,
}

impl Line {
    /// The level of the host's lines about what it denied the guest. A guest can't log at this level.
    pub const DENIAL: &str = "denial";
}

/// Carries log lines and progress out of a running attempt, and requests to cancel or stop into it.
#[derive(Debug, Default)]
pub struct AttemptHandle {
    output: Mutex<PendingOutput>,
    storing: tokio::sync::Mutex<()>,
    /// The time at which the guest will be stopped. It is set when the job is cancelled.
    cancelled: OnceLock<Instant>,
    stop: CancellationToken,
    /// The number of epoch ticks at which the guest was computing rather than waiting.
    ticks: AtomicU32,
    pauses: Mutex<Pauses>,
    profiler: Option<Box<Profiler>>,
}

/// The time that doesn't count against the attempt's timeout.
#[derive(Debug, Default)]
struct Pauses {
    /// The combined length of the pauses that have ended.
    ended: Duration,
    /// How many [`ClockPause`]s exist. Those that overlap form one pause.
    holders: usize,
    /// When the current pause begins, which may still be in the future.
    current: Option<Instant>,
    /// The maximum time that all pauses together can add to the timeout.
    limit: Duration,
}

impl Pauses {
    fn length(&self) -> Duration {
        let current = self.current.map_or(Duration::ZERO, |start| start.elapsed());
        (self.ended + current).min(self.limit)
    }
}

/// Keeps an attempt's clock [paused](AttemptHandle::pause_clock) until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct ClockPause<'a>(&'a AttemptHandle);

impl Drop for ClockPause<'_> {
    fn drop(&mut self) {
        let mut pauses = self.0.pauses.lock();
        pauses.holders -= 1;
        if pauses.holders == 0 {
            pauses.ended = pauses.length();
            pauses.current = None;
        }
    }
}

/// Output that the caller hasn't taken yet.
#[derive(Debug, Default)]
struct PendingOutput {
    lines: Vec<Line>,
    progress: Option<(u8, String)>,
}

impl AttemptHandle {
    /// Creates a handle whose attempts are recorded by `profiler`.
    pub fn with_profiler(profiler: Profiler) -> Self {
        Self { profiler: Some(Box::new(profiler)), ..Self::default() }
    }

    /// Returns the profiler that was given to [`with_profiler`](Self::with_profiler).
    pub fn profiler(&self) -> Option<&Profiler> {
        self.profiler.as_deref()
    }

    /// Waits until no other task is storing output. Hold the guard from taking output until it is stored or put back.
    pub async fn lock_storing(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.storing.lock().await
    }

    /// Takes the lines written since the last call.
    pub fn take_lines(&self) -> Vec<Line> {
        std::mem::take(&mut self.output().lines)
    }

    /// Takes the latest progress report; `None` if there is no new one.
    pub fn take_progress(&self) -> Option<(u8, String)> {
        self.output().progress.take()
    }

    /// Restores output that was taken but couldn't be stored, ahead of anything written since.
    pub fn put_back(&self, lines: Vec<Line>, progress: Option<(u8, String)>) {
        let mut output = self.output();
        output.lines.splice(..0, lines);
        output.progress = output.progress.take().or(progress);
    }

    /// Asks the guest to end before `until`, when the caller must [`stop`](Self::stop) it. Returns whether this was the
    /// first request.
    ///
    /// From now on, `is-cancelled` returns true, and the guest's remaining time counts down to `until`.
    pub fn cancel(&self, until: Instant) -> bool {
        self.cancelled.set(until).is_ok()
    }

    /// Stops the guest immediately, wherever it is. Its attempt ends as [`Stopped`](crate::GuestOutcome::Stopped).
    pub fn stop(&self) {
        self.stop.cancel();
    }

    /// Adds a line to the attempt's log. No limit or redaction is applied.
    pub fn push(&self, line: Line) {
        self.output().lines.push(line);
    }

    /// Sets the progress: a percentage from 0 to 100, and a short message.
    pub fn report(&self, percent: u8, message: String) {
        self.output().progress = Some((percent, message));
    }

    /// Whether [`cancel`](Self::cancel) has been called.
    pub fn is_cancelled(&self) -> bool {
        self.cancelled.get().is_some()
    }

    /// Stops counting time against the attempt's timeout, from `start` until the result is dropped. All pauses together
    /// postpone the deadline by at most the highest `limit` so far. They don't delay a cancellation or a stop.
    pub fn pause_clock(&self, start: Instant, limit: Duration) -> ClockPause<'_> {
        let mut pauses = self.pauses.lock();
        pauses.holders += 1;
        pauses.current.get_or_insert(start);
        pauses.limit = pauses.limit.max(limit);
        ClockPause(self)
    }

    /// Returns the attempt's original `deadline`, postponed by the [pauses](Self::pause_clock) so far.
    pub(crate) fn postponed(&self, deadline: Instant) -> Instant {
        deadline + self.pauses.lock().length()
    }

    /// Returns whether the attempt with this original `deadline` has reached its timeout.
    pub(crate) fn is_overdue(&self, deadline: Instant) -> bool {
        // The time is read first, because the deadline moves with it during a pause.
        let now = Instant::now();
        now >= self.postponed(deadline)
    }

    /// Returns once the attempt with this original `deadline` has reached its timeout.
    pub async fn wait_for_timeout(&self, deadline: Instant) {
        while !self.is_overdue(deadline) {
            tokio::time::sleep_until(self.postponed(deadline).into()).await;
        }
    }

    /// Returns the time left for an attempt with this original `deadline`.
    pub fn remaining(&self, deadline: Instant) -> Duration {
        let deadline = self.postponed(deadline);
        let end = self.cancelled.get().map_or(deadline, |until| deadline.min(*until));
        end.saturating_duration_since(Instant::now())
    }

    /// Whether the guest has computed for about 10 ms, waits not included, or has a memory limit above 256 MiB.
    pub fn is_cpu_bound(&self) -> bool {
        self.ticks.load(Ordering::Relaxed) >= CPU_BOUND_TICKS
    }

    /// Records that the guest was computing at a tick.
    pub fn tick(&self) {
        self.ticks.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn mark_cpu_bound(&self) {
        self.ticks.fetch_max(CPU_BOUND_TICKS, Ordering::Relaxed);
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.is_cancelled()
    }

    /// Returns once [`stop`](Self::stop) has been called.
    pub async fn wait_for_stop(&self) {
        self.stop.cancelled().await;
    }

    fn output(&self) -> MutexGuard<'_, PendingOutput> {
        self.output.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_pauses_count_once_and_all_pauses_have_a_limit() {
        let second = Duration::from_secs(1);
        let now = Instant::now();
        let handle = AttemptHandle::default();
        drop(handle.pause_clock(now + 1000 * second, 1000 * second));
        assert_eq!(handle.postponed(now), now, "a pause that ends before its start adds nothing");

        let first = handle.pause_clock(now, 1000 * second);
        let overlapping = handle.pause_clock(now, 1000 * second);
        drop(first);
        assert!(handle.pauses.lock().current.is_some());
        drop(overlapping);
        assert!(handle.postponed(now) <= Instant::now());

        let limited = AttemptHandle::default();
        let _pause = limited.pause_clock(now, Duration::ZERO);
        assert_eq!(limited.postponed(now), now);
    }

    #[test]
    fn output_that_was_put_back_comes_first_and_a_newer_progress_stays() {
        let handle = AttemptHandle::default();
        let emit = |message: &str| {
            let time = SystemTime::UNIX_EPOCH;
            let message = message.to_owned();
            handle.push(Line { time, source: Source::Log, level: None, message });
        };
        emit("a");
        handle.report(1, String::new());
        let lines = handle.take_lines();
        let progress = handle.take_progress();
        emit("b");
        handle.put_back(lines, progress);
        let messages: Vec<String> = handle.take_lines().into_iter().map(|line| line.message).collect();
        assert_eq!(messages, ["a", "b"]);
        handle.report(2, String::new());
        handle.put_back(vec![], Some((1, String::new())));
        assert_eq!(handle.take_progress(), Some((2, String::new())));
    }
}
