//! The change watcher: notices commits by any process, without waking the writer or the runtime when there are none.
//!
//! SQLite's `data_version` changes when another connection commits. The watcher's connection never writes, so it sees
//! every commit, including this process's. Its thread sleeps until the write-ahead log changes or the next poll is due.

pub(crate) mod log_watch;
pub(crate) mod poll_timer;

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rusqlite::Connection;
use tokio::sync::oneshot;

use self::log_watch::{LogWatch, WriteEvent};
use self::poll_timer::{PollIntervals, PollTimer};
use super::db::open;
use super::files::db_files::DbFiles;
use crate::{ChangeCursor, StoreError};

/// Changes whenever another connection commits. Read from shared memory in about 3 µs.
const DATA_VERSION: &str = "PRAGMA data_version";

/// The pause after a failed poll. It doubles each time that the same error recurs.
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// Sends requests to the watcher thread.
pub(super) struct ChangeWatcher {
    inbox: Sender<Message>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

enum Message {
    Wait(WaitRequest),
    Written(WriteEvent),
    Close,
}

/// A request for the first change after `since`.
struct WaitRequest {
    since: ChangeCursor,
    intervals: PollIntervals,
    reply: oneshot::Sender<Result<ChangeCursor, StoreError>>,
}

impl ChangeWatcher {
    /// `on_commit` is called after each poll that has noticed a commit.
    pub(super) fn start(files: Arc<DbFiles>, on_commit: impl Fn() + Send + 'static) -> io::Result<Self> {
        let (inbox, inbox_end) = mpsc::channel();
        let events = inbox.clone();
        let log_watch = LogWatch::start(files.log(), move |event| _ = events.send(Message::Written(event)));
        let watcher = WatchLoop {
            timer: PollTimer::default(),
            files,
            inbox: inbox_end,
            _log_watch: log_watch,
            event: None,
            connection: None,
            waiting: Vec::new(),
            newest: ChangeCursor::default(),
            last_error: None,
            on_commit: Box::new(on_commit),
        };
        let thread = thread::Builder::new().name("jobq-watch".to_owned()).spawn(move || watcher.run())?;
        Ok(Self { inbox, thread: Mutex::new(Some(thread)) })
    }

    /// Waits until the watcher has noticed a commit after `since`. The watcher's first poll always reports a commit,
    /// because it has no earlier `data_version` to compare with.
    ///
    /// # Errors
    ///
    /// Returns only fatal errors. The watcher retries after all others.
    pub(super) async fn wait_for_change(
        &self,
        since: ChangeCursor,
        intervals: PollIntervals,
    ) -> Result<ChangeCursor, StoreError> {
        let (reply, received) = oneshot::channel();
        let request = WaitRequest { since, intervals, reply };
        self.inbox.send(Message::Wait(request)).map_err(|_| StoreError::Closed)?;
        received.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Ends the thread and its connection.
    pub(super) async fn close(&self) {
        // Fails if the thread has already ended.
        let _ = self.inbox.send(Message::Close);
        let Some(thread) = self.thread.lock().take() else { return };
        if !matches!(tokio::task::spawn_blocking(|| thread.join()).await, Ok(Ok(()))) {
            tracing::error!("the change watcher panicked");
        }
    }
}

impl Drop for ChangeWatcher {
    fn drop(&mut self) {
        // The log watch also holds a sender, so dropping this sender wouldn't end the thread.
        let _ = self.inbox.send(Message::Close);
    }
}

/// The state of the watcher thread.
struct WatchLoop {
    timer: PollTimer,
    files: Arc<DbFiles>,
    inbox: Receiver<Message>,
    _log_watch: Option<LogWatch>,
    /// The write event that has arrived since the last poll. Keeping it until the next poll holds back further events.
    event: Option<WriteEvent>,
    /// The watcher's connection, and the `data_version` that it last reported. A failed query drops the connection, and
    /// the next poll opens a new one.
    connection: Option<(Connection, Option<i64>)>,
    waiting: Vec<WaitRequest>,
    /// The last change noticed.
    newest: ChangeCursor,
    last_error: Option<PersistentError>,
    on_commit: Box<dyn Fn() + Send>,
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
        loop {
            self.waiting.retain(|request| !request.reply.is_closed());
            match self.inbox.recv_timeout(self.time_until_poll()) {
                Ok(Message::Wait(request)) => self.accept(request),
                Ok(Message::Written(event)) => {
                    self.event = Some(event);
                    self.timer.written(Instant::now());
                }
                Err(RecvTimeoutError::Timeout) => self.poll(),
                Ok(Message::Close) | Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn time_until_poll(&self) -> Duration {
        let Some(intervals) = self.intervals() else { return Duration::MAX };
        let now = Instant::now();
        self.timer.due(intervals, now).saturating_duration_since(now)
    }

    /// Answers `request` at once if there has been a change since its cursor. Otherwise, keeps it for the next change.
    fn accept(&mut self, request: WaitRequest) {
        if request.since < self.newest {
            // Sending fails only if the caller has stopped waiting.
            let _ = request.reply.send(Ok(self.newest));
        } else {
            self.waiting.push(request);
            self.timer.requested(Instant::now());
        }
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
        drop(self.event.take());
        match self.changed() {
            Ok(changed) => {
                if self.last_error.take().is_some() {
                    tracing::info!("watching the queue for changes again");
                }
                self.timer.polled(Instant::now(), changed);
                if changed {
                    self.newest = self.newest.next();
                    self.reply(&Ok(self.newest));
                    (self.on_commit)();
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
        self.timer.back_off(Instant::now(), last_error.pause);
        self.last_error = Some(last_error);
    }

    fn reply(&mut self, reply: &Result<ChangeCursor, StoreError>) {
        for request in self.waiting.drain(..) {
            // Sending fails only if the caller has stopped waiting.
            let _ = request.reply.send(reply.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
