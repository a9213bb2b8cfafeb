//! A connection for the operations: cached statements, the queue's table name, one timestamp for each transaction.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rusqlite::{CachedStatement, Connection, OptionalExtension, Params, Result, Row};

use super::deletions::Deletions;
use super::statement::Statement;
use crate::model::stats::activity::Tally;
use crate::model::value::table_name::TableName;
use crate::policy::round_robin::Cursor;
use crate::sql::{self, OnRow, Sql, sql};
use crate::{JobRef, JobType, ManualClock, Timestamp, WriteContext};

/// Runs statements on a connection, and holds the state of its current transaction. Statements are written as if the
/// queue were named `jobs`, and the session substitutes the real name.
pub(crate) struct Session<'c> {
    connection: &'c Connection,
    table: &'c TableName,
    clock: Option<ManualClock>,
    now: Cell<Timestamp>,
    /// The prepared statements that are written for SQLite only. They are keyed by the address and length of their SQL,
    /// which are cheaper to compare than the text.
    statements: RefCell<BTreeMap<(usize, usize), Prepared<'c>>>,
    /// The prepared statements that are written for both databases, also keyed by address and length. `None` marks one
    /// that only PostgreSQL runs.
    shared: RefCell<BTreeMap<(usize, usize), Option<Statement<'c>>>>,
    /// The user who sent the current command.
    author: RefCell<Arc<str>>,
    /// Where the round-robin over each type's groups continues. It is only a hint, and is lost with the connection.
    round_robin_positions: RefCell<HashMap<JobType, Cursor>>,
    /// Whose changed parent a claim handled last. This is only a hint too.
    last_parent_owner: RefCell<String>,
    /// Attempts that ended in this transaction and are not written to the activity table yet.
    tally: RefCell<Tally>,
    /// When the statistics in `jobs__activity` and `jobs__counted` are next brought up to date (the upkeep).
    next_upkeep: Cell<Timestamp>,
    /// Whether this transaction repeats a failed one with savepoints, to find the rows that caused the failure.
    pub(crate) is_isolating: Cell<bool>,
    /// The error message of each write in this batch that hit a `RAISE(ROLLBACK)`, keyed by the write's jobs.
    /// That aborts the whole transaction despite savepoints, so the next run of the batch skips these writes.
    pub(crate) rollbacks: RefCell<BTreeMap<Vec<JobRef>, String>>,
    pub(crate) deletions: Deletions<'c>,
}

type Prepared<'c> = Rc<RefCell<CachedStatement<'c>>>;

impl<'c> Session<'c> {
    /// The time between updates of the statistics tables. The first update also waits this long, so that a short-lived
    /// CLI command never runs one.
    const UPKEEP_INTERVAL: Duration = Duration::from_secs(1);

    pub(crate) fn new(connection: &'c Connection, table: &'c TableName) -> Self {
        Self::with_clock(connection, table, None)
    }

    pub(crate) fn with_clock(connection: &'c Connection, table: &'c TableName, clock: Option<ManualClock>) -> Self {
        let now = read_clock(clock.as_ref());
        Self {
            connection,
            table,
            clock,
            now: Cell::new(now),
            statements: RefCell::default(),
            shared: RefCell::default(),
            author: RefCell::new(WriteContext::local().author.clone()),
            round_robin_positions: RefCell::default(),
            last_parent_owner: RefCell::default(),
            tally: RefCell::default(),
            next_upkeep: Cell::new(now.after(Self::UPKEEP_INTERVAL)),
            is_isolating: Cell::new(false),
            rollbacks: RefCell::default(),
            deletions: Deletions::default(),
        }
    }

    /// The timestamp of this transaction.
    pub(crate) fn now(&self) -> Timestamp {
        self.now.get()
    }

    /// Prepares for a new transaction: reads the clock, and clears the state of the previous one.
    pub(crate) fn tick(&self) {
        self.now.set(read_clock(self.clock.as_ref()));
        self.is_isolating.set(false);
        self.take_tally();
    }

    /// Returns the statistics of the attempts that have ended in this transaction, for the caller to add to.
    pub(crate) fn tally(&self) -> RefMut<'_, Tally> {
        self.tally.borrow_mut()
    }

    pub(crate) fn take_tally(&self) -> Tally {
        self.tally.take()
    }

    /// Returns whether the statistics tables are due to be updated, and if so schedules the next update.
    pub(crate) fn is_upkeep_due(&self) -> bool {
        let is_due = self.now() >= self.next_upkeep.get();
        if is_due {
            self.next_upkeep.set(self.now().after(Self::UPKEEP_INTERVAL));
        }
        is_due
    }

    /// Makes the next transaction update the statistics tables again, because this one didn't finish the work.
    pub(crate) fn continue_upkeep(&self) {
        self.next_upkeep.set(self.now());
    }

    /// The user who sent the current command.
    pub(crate) fn author(&self) -> Arc<str> {
        self.author.borrow().clone()
    }

    pub(crate) fn set_author(&self, author: Arc<str>) {
        self.author.replace(author);
    }

    pub(crate) fn last_parent_owner(&self) -> RefMut<'_, String> {
        self.last_parent_owner.borrow_mut()
    }

    pub(crate) fn round_robin_position(&self, job_type: &JobType) -> Cursor {
        self.round_robin_positions.borrow().get(job_type).copied().unwrap_or_default()
    }

    pub(crate) fn set_round_robin_position(&self, job_type: JobType, cursor: Cursor) {
        self.round_robin_positions.borrow_mut().insert(job_type, cursor);
    }

    pub(crate) fn connection(&self) -> &'c Connection {
        self.connection
    }

    pub(crate) fn table(&self) -> &'c TableName {
        self.table
    }

    /// Runs a statement and returns how many rows it changed.
    pub(crate) fn execute(&self, sql: Sql, params: impl Params) -> Result<usize> {
        self.prepare(sql)?.borrow_mut().execute(params)
    }

    /// Rolls back the open transaction, unless SQLite has already done so.
    pub(crate) fn roll_back(&self) {
        if self.connection.is_autocommit() {
            return;
        }
        if let Err(error) = self.execute(sql!("ROLLBACK"), []) {
            tracing::error!(%error, "cannot roll back the transaction");
        }
    }

    /// Remembers that writing `jobs` has rolled back the transaction with `error`, and returns the error.
    pub(crate) fn record_rollback(&self, jobs: &[JobRef], error: rusqlite::Error) -> rusqlite::Error {
        self.rollbacks.borrow_mut().insert(jobs.to_vec(), error.to_string());
        error
    }

    /// Returns the error message if a write to `jobs` rolled back an earlier run of the current batch.
    pub(crate) fn earlier_rollback(&self, jobs: &[JobRef]) -> Option<String> {
        self.rollbacks.borrow().get(jobs).cloned()
    }

    pub(crate) fn first<T>(
        &self,
        sql: Sql,
        params: impl Params,
        read: impl FnOnce(&Row<'_>) -> Result<T>,
    ) -> Result<Option<T>> {
        self.prepare(sql)?.borrow_mut().query_row(params, read).optional()
    }

    pub(crate) fn all<T>(
        &self,
        sql: Sql,
        params: impl Params,
        read: impl FnMut(&Row<'_>) -> Result<T>,
    ) -> Result<Vec<T>> {
        self.prepare(sql)?.borrow_mut().query_map(params, read)?.collect()
    }

    /// Runs a statement that is written for both databases, and returns how many rows it changed or returned. A
    /// statement that is only for PostgreSQL does nothing.
    pub(super) fn run_shared(
        &self,
        sql: Sql,
        params: sql::Params<'_>,
        on_row: Option<OnRow<'_>>,
    ) -> sql::Result<usize> {
        let mut shared = self.shared.borrow_mut();
        let statement = match shared.entry(sql.key()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Statement::prepare(self.connection, self.table, sql)?),
        };
        match statement {
            Some(statement) => statement.run(params, self.now(), on_row),
            None => Ok(0),
        }
    }

    fn prepare(&self, sql: Sql) -> Result<Prepared<'c>> {
        let key = sql.key();
        if let Some(statement) = self.statements.borrow().get(&key) {
            return Ok(Rc::clone(statement));
        }
        let statement = Rc::new(RefCell::new(self.connection.prepare_cached(&self.table.put_into(sql.0))?));
        #[cfg(debug_assertions)]
        crate::statements::record_execution(sql::dialect::Dialect::Sqlite, sql.0);
        self.statements.borrow_mut().insert(key, Rc::clone(&statement));
        Ok(statement)
    }
}

pub(crate) fn read_clock(clock: Option<&ManualClock>) -> Timestamp {
    clock.map_or_else(Timestamp::now, ManualClock::now)
}
