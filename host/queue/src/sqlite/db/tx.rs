//! Lets shared operations run on a SQLite session.

use std::cell::RefMut;
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use super::session::Session;
use super::{error, tag_indexes};
use crate::model::stats::activity::Tally;
use crate::sql::{LocalFuture, OnRow, Params, Result, Sql, Tx, sql};
use crate::{JobRef, Tags, Timestamp};

impl Tx for Session<'_> {
    fn now(&self) -> Timestamp {
        self.now()
    }

    fn is_remote(&self) -> bool {
        false
    }

    fn author(&self) -> Arc<str> {
        self.author()
    }

    fn tally(&self) -> RefMut<'_, Tally> {
        self.tally()
    }

    fn run<'a>(&'a self, sql: Sql, params: Params<'a>, on_row: Option<OnRow<'a>>) -> LocalFuture<'a, Result<usize>> {
        Box::pin(ready(self.run_shared(sql, params, on_row)))
    }

    fn reserve_for_deletion(&self, bytes: u64) -> Result<bool> {
        Ok(self.deletions.reserve(self.connection(), bytes)?)
    }

    fn unless_blocked<'a>(&'a self, work: LocalFuture<'a, Result<()>>) -> LocalFuture<'a, Result<()>> {
        work
    }

    fn pipeline<'a>(&'a self, work: Vec<LocalFuture<'a, Result<()>>>) -> LocalFuture<'a, Result<()>> {
        Box::pin(async {
            for piece in work {
                piece.await?;
            }
            Ok(())
        })
    }

    fn is_isolating(&self) -> bool {
        self.is_isolating.get()
    }

    fn unless_refused<'a>(
        &'a self,
        jobs: &'a [JobRef],
        work: LocalFuture<'a, Result<()>>,
    ) -> LocalFuture<'a, Result<Option<String>>> {
        Box::pin(async move {
            if let Some(reason) = self.earlier_rollback(jobs) {
                return Ok(Some(reason));
            }
            self.execute(sql!("SAVEPOINT unless_refused"), [])?;
            let refusal = match work.await.map_err(rusqlite::Error::from) {
                Ok(()) => None,
                Err(error) if error::concerns_one_command(&error) => {
                    if self.connection().is_autocommit() {
                        return Err(self.record_rollback(jobs, error).into());
                    }
                    self.execute(sql!("ROLLBACK TO unless_refused"), [])?;
                    Some(error.to_string())
                }
                Err(error) => return Err(error.into()),
            };
            self.execute(sql!("RELEASE unless_refused"), [])?;
            Ok(refusal)
        })
    }

    fn tagged<'a>(&'a self, tags: &'a Tags, limit: usize) -> LocalFuture<'a, Result<Option<Vec<JobRef>>>> {
        Box::pin(async move {
            for (name, value) in tags.iter() {
                if let Some(jobs) = tag_indexes::find(self, name, value, limit + 1)?
                    && jobs.len() <= limit
                {
                    return Ok(Some(jobs));
                }
            }
            Ok(None)
        })
    }
}

/// Runs one of the async operations that both databases share, and returns its result.
pub(crate) fn block_on<T>(operation: impl Future<Output = Result<T>>) -> rusqlite::Result<T> {
    Ok(poll_once(operation)?)
}

/// Completes a future that awaits only SQLite. A single poll is enough, because its statements block the thread instead
/// of returning `Pending`.
pub(crate) fn poll_once<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("an operation awaits only its transaction"),
    }
}
