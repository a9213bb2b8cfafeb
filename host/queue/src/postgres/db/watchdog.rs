//! Detects a connection that stays open but has gone silent, as when a proxy or a firewall drops its traffic.
//!
//! To the client, such a connection looks the same as a slow statement. So when a response is overdue, the watchdog
//! opens a second connection and asks the server what the session is doing. If the session is waiting for its client,
//! or is gone, the response will never come.
//!
//! While the server can't be asked, the connection is kept, because it couldn't be replaced either.

use std::cell::Cell;
use std::pin::pin;

use futures_util::future::{Either, select};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_postgres::{Client, SimpleQueryMessage};

use super::error::Result;
use super::handshake::{self, Connected};
use crate::postgres::options::PostgresOptions;

/// The first key of the advisory lock that identifies a connection's session. The second key is random.
const LOCK_CLASS: i32 = 1_785_684_599;

/// Watches one connection.
pub(super) struct Watchdog {
    options: PostgresOptions,
    /// The second key of the session's advisory lock. A process id wouldn't identify the session, because it can be
    /// reused, and because a pooler chooses a session for each transaction.
    key: i32,
    /// How many requests are waiting for a response.
    waiting: Cell<usize>,
    has_request: Notify,
    /// When the connection last sent or received anything.
    active_at: Cell<Instant>,
}

/// Marks a request as waiting for its response until this is dropped.
pub(super) struct Waiting<'a>(&'a Watchdog);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.update(|waiting| waiting - 1);
    }
}

impl Watchdog {
    pub(super) fn new(options: PostgresOptions) -> Self {
        Self {
            options,
            key: fastrand::i32(0..),
            waiting: Cell::new(0),
            has_request: Notify::new(),
            active_at: Cell::new(Instant::now()),
        }
    }

    /// Returns the statement that lets the watchdog find the session that runs it. It returns no rows. Behind a pooler,
    /// each transaction must run it.
    pub(super) fn identify_session(&self, is_pooled: bool) -> String {
        let lock = if is_pooled { "pg_advisory_xact_lock_shared" } else { "pg_advisory_lock_shared" };
        format!("SELECT 1 WHERE {lock}({LOCK_CLASS}, {}) IS NULL", self.key)
    }

    pub(super) fn begin_request(&self) -> Waiting<'_> {
        if self.waiting.get() == 0 {
            self.record_activity();
            self.has_request.notify_one();
        }
        self.waiting.update(|waiting| waiting + 1);
        Waiting(self)
    }

    /// Records that the connection has sent or received something, so that a large transfer isn't taken for silence.
    pub(super) fn record_activity(&self) {
        self.active_at.set(Instant::now());
    }

    /// Returns once the connection has gone silent. Its session has then been told to end, which releases its locks.
    pub(super) async fn until_silent(&self) {
        loop {
            while self.waiting.get() == 0 {
                self.has_request.notified().await;
            }
            let quiet_since = self.active_at.get();
            sleep_until(quiet_since + self.options.silence_timeout).await;
            if !self.is_quiet_since(quiet_since) {
                continue;
            }
            match self.probe(quiet_since).await {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => tracing::debug!(%error, "cannot ask PostgreSQL why a response is overdue"),
            }
            self.record_activity();
        }
    }

    fn is_quiet_since(&self, since: Instant) -> bool {
        self.waiting.get() > 0 && self.active_at.get() == since
    }

    /// Runs [`Self::end_if_silent`] on a new connection. Returns `false` if that connection doesn't respond either.
    async fn probe(&self, quiet_since: Instant) -> Result<bool> {
        let Connected { client, transport, .. } = handshake::connect(&self.options).await?;
        let probe = timeout(self.options.silence_timeout * 4, self.end_if_silent(&client, quiet_since));
        match select(pin!(probe), transport).await {
            Either::Left((Ok(is_silent), _)) => is_silent,
            Either::Left((Err(_), _)) | Either::Right(_) => Ok(false),
        }
    }

    /// Ends the session and returns `true`, unless it is working or its response has begun to arrive.
    async fn end_if_silent(&self, client: &Client, quiet_since: Instant) -> Result<bool> {
        let session = format!(
            "FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND classid = {LOCK_CLASS} \
             AND objid = {} AND datname = current_database()",
            self.key
        );
        let working = format!("SELECT 1 {session} AND wait_event_type IS DISTINCT FROM 'Client'");
        if has_rows(client, &working).await? || !self.is_quiet_since(quiet_since) {
            return Ok(false);
        }
        if let Err(error) = has_rows(client, &format!("SELECT pg_terminate_backend(pid) {session}")).await {
            // The server ends an idle transaction after a few seconds anyway.
            tracing::debug!(%error, "cannot end a silent session");
        }
        Ok(true)
    }
}

async fn has_rows(client: &Client, query: &str) -> Result<bool> {
    let messages = client.simple_query(&format!("SET LOCAL search_path = pg_catalog, pg_temp; {query}")).await?;
    Ok(messages.iter().any(|message| matches!(message, SimpleQueryMessage::Row(_))))
}
