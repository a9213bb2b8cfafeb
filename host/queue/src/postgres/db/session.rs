//! The context of an operation: its transaction, timestamp and author.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use tokio_postgres::Row;

use super::claim_position::SearchStart;
use super::connection::{Connection, Params};
use super::error::Result;
use crate::model::stats::activity::Tally;
use crate::policy::round_robin::Cursor;
use crate::sql::Sql;
use crate::{JobType, ManualClock, Timestamp};

/// Reads the server's clock, which all daemons share, in milliseconds since 1970.
const NOW: &str = "SELECT floor(extract(epoch FROM clock_timestamp()) * 1000)";

/// An open transaction. Statements are written as if the queue were named `jobs`, and the connection substitutes its
/// real name.
pub(crate) struct Session {
    connection: Rc<Connection>,
    now: Cell<Timestamp>,
    author: Arc<str>,
    shared: Rc<Shared>,
}

/// State that all `Session`s of a transaction share. The writer task uses the same value for all its transactions, so
/// that each claim can continue from the positions that earlier claims reached.
#[derive(Default)]
pub(crate) struct Shared {
    /// Attempts that ended in this transaction and are not written to the activity table yet.
    tally: RefCell<Tally>,
    /// A type's groups take turns to have a job claimed, and this records whose turn is next. It is only a hint, and is
    /// lost with the process.
    round_robin_positions: RefCell<HashMap<JobType, Cursor>>,
    /// Whose changed parent a claim handled last. This is only a hint too.
    last_parent_owner: RefCell<String>,
    /// Where the search for each type's first job begins.
    search_starts: RefCell<HashMap<JobType, SearchStart>>,
    /// Whether this transaction repeats a failed one with savepoints, to find the rows that caused the failure.
    is_isolating: Cell<bool>,
    /// How many claims in this transaction have achieved nothing because of locked rows.
    stalled_claims: Cell<usize>,
}

impl Shared {
    pub(crate) fn stalled_claims(&self) -> usize {
        self.stalled_claims.get()
    }

    pub(crate) fn take_tally(&self) -> Tally {
        self.tally.take()
    }
}

impl Session {
    /// Begins a transaction by running the SQL in `begin`, and reads the server's clock in the same round trip.
    pub(crate) async fn begin(
        connection: Rc<Connection>,
        begin: &str,
        shared: Rc<Shared>,
        author: Arc<str>,
    ) -> Result<Self> {
        shared.is_isolating.set(false);
        shared.stalled_claims.set(0);
        let server_time = connection.begin(&format!("{begin}; {NOW}")).await?;
        let now = Cell::new(time_of(&connection, server_time));
        Ok(Self { connection, now, author, shared })
    }

    /// Returns a session in the same transaction, for a command that `author` sent.
    pub(crate) fn acting_for(&self, author: Arc<str>) -> Self {
        Self { connection: self.connection.clone(), now: self.now.clone(), author, shared: self.shared.clone() }
    }

    /// Returns the time at which the transaction began, or at which `tick` was last called on this session.
    pub(crate) fn now(&self) -> Timestamp {
        self.now.get()
    }

    /// Reads the clock again and updates `now`. Call this after waiting for a lock, when `now` may be out of date.
    pub(crate) async fn tick(&self) -> Result<()> {
        self.now.set(read_clock(&self.connection).await?);
        Ok(())
    }

    /// Makes this transaction's operations use savepoints, to find the rows that made the previous try fail.
    pub(crate) fn begin_isolating(&self) {
        self.shared.is_isolating.set(true);
    }

    pub(crate) fn is_isolating(&self) -> bool {
        self.shared.is_isolating.get()
    }

    pub(crate) fn note_stalled_claim(&self) {
        self.shared.stalled_claims.update(|claims| claims + 1);
    }

    /// The user who sent the current command.
    pub(crate) fn author(&self) -> Arc<str> {
        self.author.clone()
    }

    /// Returns the in-memory counts of the attempts that end in this transaction. Must not be held across an `await`.
    pub(crate) fn tally(&self) -> RefMut<'_, Tally> {
        self.shared.tally.borrow_mut()
    }

    pub(crate) fn take_tally(&self) -> Tally {
        self.shared.take_tally()
    }

    pub(crate) fn last_parent_owner(&self) -> RefMut<'_, String> {
        self.shared.last_parent_owner.borrow_mut()
    }

    pub(crate) fn round_robin_position(&self, job_type: &JobType) -> Cursor {
        self.shared.round_robin_positions.borrow().get(job_type).copied().unwrap_or_default()
    }

    pub(crate) fn set_round_robin_position(&self, job_type: JobType, cursor: Cursor) {
        self.shared.round_robin_positions.borrow_mut().insert(job_type, cursor);
    }

    /// Where searches for the first job of `job_type` begin. Must not be held across an `await`.
    pub(crate) fn search_start(&self, job_type: &JobType) -> RefMut<'_, SearchStart> {
        let starts = self.shared.search_starts.borrow_mut();
        RefMut::map(starts, |starts| starts.entry(job_type.clone()).or_insert_with(|| SearchStart::new(Instant::now())))
    }

    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Runs a statement and returns how many rows it changed.
    pub(crate) async fn execute(&self, sql: Sql, params: Params<'_>) -> Result<usize> {
        self.connection.execute(sql.0, params).await
    }

    pub(crate) async fn first<T>(
        &self,
        sql: Sql,
        params: Params<'_>,
        read: impl FnOnce(&Row) -> Result<T>,
    ) -> Result<Option<T>> {
        self.connection.query(sql.0, params).await?.first().map(read).transpose()
    }

    pub(crate) async fn all<T>(
        &self,
        sql: Sql,
        params: Params<'_>,
        read: impl FnMut(&Row) -> Result<T>,
    ) -> Result<Vec<T>> {
        self.connection.query(sql.0, params).await?.iter().map(read).collect()
    }
}

/// Asks the server for the time.
pub(crate) async fn read_clock(connection: &Connection) -> Result<Timestamp> {
    Ok(time_of(connection, connection.text(NOW).await?))
}

/// Parses the server's time, in milliseconds since 1970, and falls back to this host's clock. A test's manual clock
/// overrides both.
fn time_of(connection: &Connection, server_time: Option<String>) -> Timestamp {
    let server_time = || Some(Timestamp::from_millis(server_time?.parse().ok()?));
    connection.manual_clock().map(ManualClock::now).or_else(server_time).unwrap_or_else(Timestamp::now)
}
