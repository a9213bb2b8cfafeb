//! Waits for another process that holds the database's lock, and logs that it waits.

use std::thread;
use std::time::{Duration, Instant};

use rusqlite::{Connection, Result};

use super::error;

/// How long SQLite's busy handler waits for a lock before the statement fails as "busy". `LockWait::retry` can then log
/// that it is still waiting, and run the statement again.
const SQLITE_WAIT: Duration = Duration::from_secs(1);

/// How often the warning about waiting for the lock is repeated.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// Retries while another process holds the lock.
pub(crate) struct LockWait {
    /// How long to wait in total. `None` waits indefinitely.
    pub(crate) limit: Option<Duration>,
    /// The wait before the first log line.
    pub(crate) first_notice: Duration,
}

pub(crate) enum LockWaitError {
    /// The lock was still held when `LockWait::limit` ran out.
    Busy,
    /// The statement failed for a reason other than the lock.
    Sqlite(rusqlite::Error),
}

impl LockWait {
    /// Returns the policy for writes. Short waits are normal for them, so the first log line comes late.
    pub(crate) const fn to_write(limit: Option<Duration>) -> Self {
        Self { limit, first_notice: LOG_INTERVAL }
    }

    /// Returns the policy for opening the queue. It logs early, because a user may be waiting for a command to start.
    pub(crate) const fn to_open(limit: Option<Duration>) -> Self {
        Self { limit, first_notice: Duration::from_secs(1) }
    }

    /// Makes SQLite wait when `connection` needs a lock that is taken. It tries again about every millisecond for up to
    /// a second. If `limit` is shorter than a second, SQLite's own busy timeout is set to `limit` instead.
    pub(crate) fn set(&self, connection: &mut Connection) -> Result<()> {
        match self.limit {
            Some(limit) if limit < SQLITE_WAIT => connection.busy_timeout(limit),
            _ => connection.busy_handler(Some(sleep_and_retry)),
        }
    }

    /// Runs `attempt` until it returns something other than "busy".
    pub(crate) fn retry<T>(&self, mut attempt: impl FnMut() -> Result<T>) -> Result<T, LockWaitError> {
        let started = Instant::now();
        let mut reminder = self.first_notice;
        loop {
            match attempt() {
                Err(error) if error::is_busy(&error) => {}
                other => return other.map_err(LockWaitError::Sqlite),
            }
            let waited = started.elapsed();
            if self.limit.is_some_and(|limit| waited >= limit) {
                return Err(LockWaitError::Busy);
            }
            if waited >= reminder {
                let seconds = waited.as_secs();
                tracing::warn!(seconds, "waiting for another process that holds the database's lock");
                reminder = waited + LOG_INTERVAL;
            }
            // Some statements return "busy" at once, without calling the busy handler. Pause so that the loop doesn't
            // spin.
            thread::sleep(pause());
        }
    }
}

/// The busy handler. SQLite's default handler backs off to 100 ms, and would lose the lock to every program that polls
/// more often.
fn sleep_and_retry(tries: i32) -> bool {
    thread::sleep(pause());
    u128::try_from(tries).is_ok_and(|tries| tries < SQLITE_WAIT.as_millis())
}

/// Returns about a millisecond. The pause is random, so that two waiting programs don't keep colliding.
fn pause() -> Duration {
    Duration::from_micros(fastrand::u64(500..1500))
}
