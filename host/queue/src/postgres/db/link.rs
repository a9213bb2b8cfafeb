//! A connection that is opened when it is needed, and again after it was lost.

use std::cell::Cell;
use std::rc::Rc;
use std::time::{Duration, Instant};

use super::connection::{Connection, Listener};
use super::error::{Error, Result};
use crate::postgres::options::PostgresOptions;

/// How long a call waits for a server that cannot be reached, before it fails.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The longest pause between tries to connect. Pauses are random, so that daemons don't all connect at once after a
/// restart of the server.
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// Tracks whether the server is unreachable. A store's connections share it, so that an outage is logged once.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    begun: Cell<Option<Instant>>,
    /// When the previous outage ended.
    ended: Cell<Option<Instant>>,
    /// Whether the server has refused the password during this outage.
    is_password_refused: Cell<bool>,
}

impl Outage {
    /// Records that a connection, opened at `opened`, has failed. Logs a warning if this begins a new outage.
    ///
    /// A broken connection may go unnoticed until its next use. If it was opened before the previous outage ended, its
    /// failure is therefore put down to that outage.
    fn begin(&self, opened: Instant, reason: impl std::fmt::Display) {
        let is_known = self.begun.get().is_some() || self.ended.get().is_some_and(|ended| opened < ended);
        if !is_known {
            self.begun.set(Some(Instant::now()));
            tracing::warn!("lost the connection to PostgreSQL, reconnecting: {reason}");
        }
    }

    /// Logs the first refusal of the password. Unlike the other causes of an outage, it doesn't pass by itself.
    fn refuse_password(&self, error: &Error) {
        if !self.is_password_refused.replace(true) {
            tracing::error!(
                "cannot reconnect: {error}; update the password file, or restart with the new password in the URL or \
                 PGPASSWORD"
            );
        }
    }

    fn end(&self) {
        self.is_password_refused.set(false);
        if let Some(begun) = self.begun.take() {
            self.ended.set(Some(Instant::now()));
            tracing::info!("reconnected to PostgreSQL after {:.1?}", begun.elapsed());
        }
    }
}

pub(crate) struct Link {
    options: PostgresOptions,
    outage: Rc<Outage>,
    /// Set if the connection listens for notifications.
    listener: Option<Rc<Listener>>,
    connection: Option<Rc<Connection>>,
    /// When the last connection was opened.
    opened: Instant,
    /// When the link last lost its connection, unless it has reconnected since.
    lost: Option<Instant>,
}

impl Link {
    pub(crate) fn new(options: PostgresOptions, outage: Rc<Outage>, connection: Option<Rc<Connection>>) -> Self {
        Self { options, outage, listener: None, connection, opened: Instant::now(), lost: None }
    }

    pub(crate) fn listening(options: PostgresOptions, outage: Rc<Outage>, listener: Rc<Listener>) -> Self {
        Self { options, outage, listener: Some(listener), connection: None, opened: Instant::now(), lost: None }
    }

    /// Returns the connection, and reconnects first if necessary.
    pub(crate) async fn connection(&mut self) -> Result<Rc<Connection>> {
        if let Some(connection) = &self.connection {
            if !connection.is_closed() {
                return Ok(connection.clone());
            }
            // Servers, poolers and proxies routinely close idle connections, which is an outage only if reconnecting
            // fails. Losing a listener matters in itself, because it shows that this process is alive.
            if self.listener.is_some() && !connection.is_pooled() {
                self.outage.begin(self.opened, "closed by the server");
            }
        }
        let mut pause = Duration::from_millis(50);
        loop {
            match Connection::open(&self.options, self.listener.clone()).await {
                Ok(connection) => {
                    self.lost = None;
                    self.outage.end();
                    self.opened = Instant::now();
                    return Ok(self.connection.insert(Rc::new(connection)).clone());
                }
                Err(error) if !error.is_connection_lost() => return Err(error),
                Err(error) => {
                    self.outage.begin(Instant::now(), &error);
                    if error.is_wrong_password() {
                        self.outage.refuse_password(&error);
                    }
                    if !self.may_retry() {
                        return Err(error);
                    }
                    tokio::time::sleep(pause.mul_f64(fastrand::f64())).await;
                }
            }
            pause = (pause * 2).min(MAX_BACKOFF);
        }
    }

    /// Discards a connection that failed with `error`, so that the next call opens a new one.
    pub(crate) fn drop_connection(&mut self, error: &Error) {
        // An idle connection can be closed just as it is used again, which is as routine as in `connection`.
        let was_idle = self.connection.take().is_some_and(|connection| connection.has_failed_to_begin());
        let is_routine = was_idle && !matches!(error, Error::Timeout(_));
        // A read-only server isn't an outage. Callers that need to write report the error themselves.
        if !is_routine && !error.is_read_only() {
            self.outage.begin(self.opened, error);
        }
    }

    /// Returns whether to keep trying to reach the server. The first call after the connection is lost starts a timer,
    /// and the result is `true` until `TIMEOUT` has passed. Reconnecting resets the timer.
    pub(crate) fn may_retry(&mut self) -> bool {
        self.lost.get_or_insert_with(Instant::now).elapsed() < TIMEOUT
    }
}
