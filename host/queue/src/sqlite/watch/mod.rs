//! The change watcher: notices commits by any process, without waking the writer or the runtime when there are none.
//!
//! SQLite's `data_version` changes when another connection commits. The watcher's connection never writes, so it sees
//! every commit, including this process's. Its thread sleeps until the write-ahead log changes or the next poll is due.

pub(crate) mod alarm;
pub(crate) mod poll_timer;

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender, TryRecvError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rusqlite::Connection;
use tokio::sync::oneshot;

use self::alarm::Alarm;
use self::poll_timer::{PollIntervals, PollTimer, WriteEvents};
use super::db::open;
use super::files::db_files::DbFiles;
use crate::engine::backend::Interest;
use crate::{ChangeCursor, StoreError};

/// Changes whenever another connection commits. Read from shared memory in about 3 µs.
const DATA_VERSION: &str = "PRAGMA data_version";

/// The longest time between a quiet commit and the poll that reports it.
const MAX_QUIET_DELAY: Duration = Duration::from_millis(100);

/// The pause after a failed poll. It doubles each time that the same error recurs.
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// Sends requests to the watcher thread.
pub(super) struct ChangeWatcher {
    /// `None` after [`close`](Self::close).
    requests: Mutex<Option<Sender<WaitRequest>>>,
    alarm: Arc<Alarm>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

/// A request for the first change after `since`.
struct WaitRequest {
    interest: Interest,
    since: ChangeCursor,
    intervals: PollIntervals,
    reply: oneshot::Sender<Result<ChangeCursor, StoreError>>,
}

impl ChangeWatcher {
    pub(super) fn start(files: Arc<DbFiles>) -> io::Result<Self> {
        let (requests, inbox) = mpsc::channel();
        let alarm = Arc::new(Alarm::new(&files)?);
        let watcher = WatchLoop {
            timer: PollTimer::new(alarm.has_file_events()),
            files,
            inbox,
            alarm: alarm.clone(),
            connection: None,
            waiting: Vec::new(),
            newest: ChangeCursor::default(),
            last_error: None,
        };
        let thread = thread::Builder::new().name("jobq-watch".to_owned()).spawn(move || watcher.run())?;
        Ok(Self { requests: Mutex::new(Some(requests)), alarm, thread: Mutex::new(Some(thread)) })
    }

    pub(super) fn alarm(&self) -> Arc<Alarm> {
        self.alarm.clone()
    }

    /// Waits until the watcher has noticed a commit after `since`. The watcher's first poll always reports a commit,
    /// because it has no earlier `data_version` to compare with.
    ///
    /// # Errors
    ///
    /// Returns only fatal errors. The watcher retries after all others.
    pub(super) async fn wait_for_change(
        &self,
        interest: Interest,
        since: ChangeCursor,
        intervals: PollIntervals,
    ) -> Result<ChangeCursor, StoreError> {
        let (reply, received) = oneshot::channel();
        match &*self.requests.lock() {
            Some(requests) => {
                requests.send(WaitRequest { interest, since, intervals, reply }).map_err(|_| StoreError::Closed)?;
                self.alarm.wake();
            }
            None => return Err(StoreError::Closed),
        }
        received.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Ends the thread and its connection.
    pub(super) async fn close(&self) {
        self.requests.lock().take();
        self.alarm.wake();
        let Some(thread) = self.thread.lock().take() else { return };
        if !matches!(tokio::task::spawn_blocking(|| thread.join()).await, Ok(Ok(()))) {
            tracing::error!("the change watcher panicked");
        }
    }
}

impl Drop for ChangeWatcher {
    fn drop(&mut self) {
        self.requests.lock().take();
        self.alarm.wake();
    }
}

/// The state of the watcher thread.
struct WatchLoop {
    timer: PollTimer,
    files: Arc<DbFiles>,
    inbox: Receiver<WaitRequest>,
    alarm: Arc<Alarm>,
    /// The watcher's connection, and the `data_version` that it last reported. A failed query drops the connection, and
    /// the next poll opens a new one.
    connection: Option<(Connection, Option<i64>)>,
    waiting: Vec<WaitRequest>,
    /// The last change noticed.
    newest: ChangeCursor,
    last_error: Option<PersistentError>,
}

/// The error of the latest poll, which is kept so that repetitions aren't logged.
#[derive(Debug)]
struct PersistentError {
    text: String,
    /// The pause before the next poll.
    pause: Duration,
}

impl PersistentError {
    /// Returns the error state after another failed poll, and whether the error is new.
    fn after(last: Option<Self>, text: String) -> (Self, bool) {
        match last {
            Some(last) if last.text == text => (Self { text, pause: (last.pause * 2).min(MAX_BACKOFF) }, false),
            _ => (Self { text, pause: INITIAL_BACKOFF }, true),
        }
    }
}

impl WatchLoop {
    /// Polls on schedule, until the `ChangeWatcher` is closed. Sleeps while there are no requests.
    fn run(mut self) {
        while self.take_requests() {
            let Some(intervals) = self.intervals() else {
                self.alarm.sleep(None, false);
                continue;
            };
            let now = Instant::now();
            let mut due = self.timer.due(intervals, now);
            if let Some(committed) = self.alarm.first_unreported_commit() {
                due = due.min(committed + quiet_delay(self.waiting.iter().map(|request| request.interest)));
            }
            let left = due.saturating_duration_since(now);
            if left.is_zero() {
                self.poll();
            } else if self.alarm.sleep(Some(left), self.timer.waits_for_writes()) {
                self.timer.written(Instant::now());
            }
        }
    }

    /// Accepts new requests, and answers those whose change has already been seen. Returns `false` once the
    /// `ChangeWatcher` is closed.
    fn take_requests(&mut self) -> bool {
        loop {
            match self.inbox.try_recv() {
                Ok(request) if request.since < self.newest => _ = request.reply.send(Ok(self.newest)),
                Ok(request) => {
                    self.waiting.push(request);
                    self.timer.requested(Instant::now());
                }
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return false,
            }
        }
        self.waiting.retain(|request| !request.reply.is_closed());
        true
    }

    /// Returns the shortest poll intervals that any waiting request asks for, or `None` if no request is waiting.
    fn intervals(&self) -> Option<PollIntervals> {
        let all = self.waiting.iter().map(|request| request.intervals);
        all.reduce(|one, other| PollIntervals {
            polled: one.polled.min(other.polled),
            watched: one.watched.min(other.watched),
        })
    }

    fn poll(&mut self) {
        let alarm = self.alarm.clone();
        let written = alarm.take_file_events();
        let (changed, has_quiet_commit) = alarm.report_quiet_commits(|| self.changed());
        match changed {
            Ok(changed) => {
                if self.last_error.take().is_some() {
                    tracing::info!("watching the queue for changes again");
                }
                // The timer would take a quiet commit for a lost event, and would look for more commits after it.
                let is_quiet = has_quiet_commit && !written;
                let events = self.timer.polled(Instant::now(), written, changed && !is_quiet);
                if has_quiet_commit && written {
                    self.timer.expect_commit();
                }
                if events == WriteEvents::Unreliable {
                    tracing::warn!(
                        "the system does not report all writes to the database files, so jobq polls for them from now \
                         on"
                    );
                }
                if changed {
                    self.newest = self.newest.next();
                    self.reply(&Ok(self.newest));
                }
            }
            Err(error) if error.is_fatal() => self.reply(&Err(error)),
            Err(error) => self.on_error(&error),
        }
    }

    /// Whether there has been a commit since the last call.
    fn changed(&mut self) -> Result<bool, StoreError> {
        self.files.check()?;
        let (connection, seen) = match self.connection.take() {
            Some(open) => open,
            None => {
                (open::read_only(self.files.database()).map_err(|error| self.files.record_error(error.into()))?, None)
            }
        };
        let version =
            connection.prepare_cached(DATA_VERSION).and_then(|mut version| version.query_row([], |row| row.get(0)));
        let version: i64 = version.map_err(|error| self.files.record_error(error.into()))?;
        self.connection = Some((connection, Some(version)));
        Ok(seen != Some(version))
    }

    /// Logs a new error once, and schedules the next poll.
    fn on_error(&mut self, error: &StoreError) {
        let (last_error, is_new) = PersistentError::after(self.last_error.take(), error.to_string());
        if is_new {
            tracing::warn!("cannot check whether the queue has changed, retrying: {}", last_error.text);
        }
        self.timer.failed(Instant::now(), last_error.pause);
        self.last_error = Some(last_error);
    }

    fn reply(&mut self, reply: &Result<ChangeCursor, StoreError>) {
        for request in self.waiting.drain(..) {
            // Sending fails only if the caller has stopped waiting.
            let _ = request.reply.send(reply.clone());
        }
    }
}

/// Returns how long requests with these `interests` let a quiet commit go unreported.
fn quiet_delay(interests: impl IntoIterator<Item = Interest>) -> Duration {
    let only_work = interests.into_iter().all(|interest| interest == Interest::Work);
    if only_work { MAX_QUIET_DELAY } else { Duration::ZERO }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_commit_is_reported_late_only_to_workers() {
        assert_eq!(quiet_delay([Interest::Work, Interest::Work]), MAX_QUIET_DELAY);
        assert_eq!(quiet_delay([Interest::Work, Interest::AnyChange]), Duration::ZERO);
    }

    #[test]
    fn an_error_that_lasts_is_logged_once_and_costs_less_and_less() {
        let mut last = None;
        let mut pauses = Vec::new();
        for poll in 0..12 {
            let (last_error, is_new) = PersistentError::after(last, "too many open files".to_owned());
            assert_eq!(is_new, poll == 0);
            pauses.push(last_error.pause);
            last = Some(last_error);
        }
        assert_eq!((pauses[0], pauses[1], pauses[11]), (INITIAL_BACKOFF, 2 * INITIAL_BACKOFF, MAX_BACKOFF));
        let (other, is_new) = PersistentError::after(last, "the disk failed".to_owned());
        assert_eq!((other.pause, is_new), (INITIAL_BACKOFF, true));
    }
}
