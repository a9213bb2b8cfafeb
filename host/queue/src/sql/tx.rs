//! An open transaction.

use std::cell::RefMut;
use std::pin::Pin;
use std::sync::Arc;

use super::error::{Error, Result};
use super::row::Row;
use super::statement::Sql;
use super::value::Params;
use crate::model::stats::activity::Tally;
use crate::{JobRef, Tags, Timestamp};

/// A boxed future that isn't `Send`, and stays on its connection's thread.
pub(crate) type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Receives each row of a query.
pub(crate) type OnRow<'a> = &'a mut dyn FnMut(&dyn Row) -> Result<()>;

/// A transaction on either database.
///
/// On SQLite it is the only writer, and its futures are always ready. On PostgreSQL other daemons write concurrently,
/// so an operation must lock the rows that it depends on, or repeat its condition in the `UPDATE`.
pub(crate) trait Tx {
    /// The transaction's timestamp, from the database's clock. Statements refer to it as `$now`.
    fn now(&self) -> Timestamp;

    /// Returns whether the database is a server. Each statement then costs a round trip, and other transactions may
    /// hold locks on rows.
    fn is_remote(&self) -> bool;

    /// Returns who requested the operation, for the audit log.
    fn author(&self) -> Arc<str>;

    /// Returns the statistics of the attempts that end in this transaction. Don't keep the borrow across an `await`.
    fn tally(&self) -> RefMut<'_, Tally>;

    /// Runs a statement, and returns how many rows it changed or returned.
    fn run<'a>(&'a self, sql: Sql, params: Params<'a>, on_row: Option<OnRow<'a>>) -> LocalFuture<'a, Result<usize>>;

    /// Uses an index to find the jobs that have `tags`. The result may include jobs that have only some of the tags, so
    /// the caller must check them. Returns `None` if there is no index, or if it finds more than `limit` jobs.
    fn tagged<'a>(&'a self, tags: &'a Tags, limit: usize) -> LocalFuture<'a, Result<Option<Vec<JobRef>>>>;

    /// Reserves room for deleting this many bytes, which SQLite overwrites through its log. Returns `false` if the
    /// transaction has deleted enough, so that another must follow. Its first call always returns `true`.
    fn reserve_for_deletion(&self, bytes: u64) -> Result<bool>;

    /// Runs `work`, but doesn't let it wait for other transactions. If `work` is blocked by a lock, its changes are
    /// undone and the result is still `Ok`.
    fn unless_blocked<'a>(&'a self, work: LocalFuture<'a, Result<()>>) -> LocalFuture<'a, Result<()>>;

    /// Runs independent pieces of `work`, which must not use savepoints, and fails if any of them fails. On PostgreSQL
    /// their statements are interleaved, so that together they take as many round trips as the longest.
    fn pipeline<'a>(&'a self, work: Vec<LocalFuture<'a, Result<()>>>) -> LocalFuture<'a, Result<()>>;

    /// Returns whether this transaction repeats a failed one with savepoints, to find the rows that caused the failure.
    fn is_isolating(&self) -> bool;

    /// Runs `work`, which changes `jobs`, in a savepoint. If the database refuses it, undoes it and returns the reason.
    fn unless_refused<'a>(
        &'a self,
        jobs: &'a [JobRef],
        work: LocalFuture<'a, Result<()>>,
    ) -> LocalFuture<'a, Result<Option<String>>>;
}

impl dyn Tx + '_ {
    /// Returns how many rows the statement changed.
    pub(crate) async fn execute(&self, sql: Sql, params: Params<'_>) -> Result<usize> {
        self.run(sql, params, None).await
    }

    /// Runs a statement that must affect `rows` rows. If it affects fewer, fails with the error that a trigger skipped
    /// a row. To rule out other causes, the statement must insert new rows, or change rows that are already locked.
    pub(crate) async fn execute_on(&self, rows: usize, sql: Sql, params: Params<'_>) -> Result<()> {
        if self.run(sql, params, None).await? < rows { Err(Error::skipped_by_trigger()) } else { Ok(()) }
    }

    pub(crate) async fn exists(&self, sql: Sql, params: Params<'_>) -> Result<bool> {
        Ok(self.run(sql, params, Some(&mut |_| Ok(()))).await? > 0)
    }

    /// Runs a query that returns at most one row, and reads that row.
    pub(crate) async fn first<T>(
        &self,
        sql: Sql,
        params: Params<'_>,
        read: impl Fn(&dyn Row) -> Result<T>,
    ) -> Result<Option<T>> {
        let mut first = None;
        let mut on_row = |row: &dyn Row| {
            first.get_or_insert(read(row)?);
            Ok(())
        };
        self.run(sql, params, Some(&mut on_row)).await?;
        Ok(first)
    }

    pub(crate) async fn all<T>(
        &self,
        sql: Sql,
        params: Params<'_>,
        read: impl Fn(&dyn Row) -> Result<T>,
    ) -> Result<Vec<T>> {
        let mut all = Vec::new();
        let mut on_row = |row: &dyn Row| {
            all.push(read(row)?);
            Ok(())
        };
        self.run(sql, params, Some(&mut on_row)).await?;
        Ok(all)
    }
}
