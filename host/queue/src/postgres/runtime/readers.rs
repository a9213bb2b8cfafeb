//! Connections for reading. Each call has its own short snapshot.

use std::rc::Rc;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant, timeout_at};

use super::retries::Retries;
use super::watch::Changes;
use crate::StoreError;
use crate::postgres::db::error::Result;
use crate::postgres::db::link::Link;
use crate::postgres::db::session::{Session, Shared};
use crate::postgres::stats::upkeep;
use crate::sql::LocalFuture;

/// How often a reader runs `upkeep::run`, which updates the stored job counts and merges activity rows.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
struct Mode {
    begin: &'static str,
    end: &'static str,
}

const READ: Mode = Mode { begin: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", end: "ROLLBACK" };

const WRITE: Mode = Mode { begin: "BEGIN ISOLATION LEVEL READ COMMITTED", end: "COMMIT" };

/// A read, with its types erased.
pub(crate) type Call = Box<dyn for<'a> FnOnce(&'a mut Reader) -> LocalFuture<'a, ()> + Send>;

/// Sends calls to the reader tasks.
pub(crate) struct Readers {
    /// `None` after [`close`](Self::close).
    calls: Mutex<Option<mpsc::UnboundedSender<Call>>>,
}

/// The queue of calls, from which the reader tasks take turns to receive.
pub(crate) type Calls = Rc<tokio::sync::Mutex<mpsc::UnboundedReceiver<Call>>>;

impl Readers {
    pub(crate) fn new() -> (Self, mpsc::UnboundedReceiver<Call>) {
        let (calls, waiting) = mpsc::unbounded_channel();
        (Self { calls: Mutex::new(Some(calls)) }, waiting)
    }

    /// Runs `read` in one snapshot of the database. After a conflict or a lost connection, `read` may be called again.
    pub(crate) async fn read<T, F>(&self, read: F) -> Result<T, StoreError>
    where
        F: AsyncFn(&Session) -> Result<T> + Send + 'static,
        T: Send + 'static,
    {
        self.run(READ, read).await
    }

    /// Runs `write` in its own transaction on a reader's connection, so that maintenance work doesn't delay the writer.
    /// It must be idempotent, because it may run again even after it has committed.
    pub(crate) async fn write<T, F>(&self, write: F) -> Result<T, StoreError>
    where
        F: AsyncFn(&Session) -> Result<T> + Send + 'static,
        T: Send + 'static,
    {
        self.run(WRITE, write).await
    }

    async fn run<T, F>(&self, mode: Mode, run: F) -> Result<T, StoreError>
    where
        F: AsyncFn(&Session) -> Result<T> + Send + 'static,
        T: Send + 'static,
    {
        let (reply, reply_rx) = oneshot::channel();
        let call: Call = Box::new(move |reader| {
            Box::pin(async move {
                if !reply.is_closed() {
                    // Sending fails only if the caller has stopped waiting.
                    let _ = reply.send(reader.transact(mode, run).await);
                }
            })
        });
        match &*self.calls.lock() {
            Some(calls) => calls.send(call).map_err(|_| StoreError::Closed)?,
            None => return Err(StoreError::Closed),
        }
        reply_rx.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Makes the reader tasks end once they have finished the queued calls.
    pub(crate) fn close(&self) {
        self.calls.lock().take();
    }
}

/// A task that runs calls one at a time on its own connection, which is opened on first use.
pub(crate) struct Reader {
    link: Link,
    changes: Rc<Changes>,
    next_upkeep: Instant,
}

impl Reader {
    pub(crate) fn new(link: Link, changes: Rc<Changes>) -> Self {
        Self { link, changes, next_upkeep: Instant::now() + UPKEEP_INTERVAL }
    }

    pub(crate) async fn run(mut self, calls: Calls) {
        loop {
            if Instant::now() >= self.next_upkeep {
                self.run_upkeep().await;
            }
            match timeout_at(self.next_upkeep, async { calls.lock().await.recv().await }).await {
                Ok(Some(call)) => call(&mut self).await,
                Ok(None) => return,
                Err(_) => {}
            }
        }
    }

    /// Updates the stored statistics, unless this store has written nothing since their last update. Writes by other
    /// daemons can be ignored here, because each daemon updates the statistics after its own writes.
    async fn run_upkeep(&mut self) {
        self.next_upkeep = Instant::now() + UPKEEP_INTERVAL;
        if self.changes.take_dirty()
            && let Err(error) = self.transact(WRITE, upkeep::run).await
        {
            tracing::debug!(%error, "the job counts are not up to date");
        }
    }

    async fn transact<T>(&mut self, mode: Mode, run: impl AsyncFn(&Session) -> Result<T>) -> Result<T, StoreError> {
        let mut retries = Retries::default();
        loop {
            match self.try_to_transact(mode, &run).await {
                Ok(result) => return Ok(result),
                Err(error) => retries.pause(&mut self.link, error).await?,
            }
        }
    }

    async fn try_to_transact<T>(&mut self, mode: Mode, run: impl AsyncFn(&Session) -> Result<T>) -> Result<T> {
        let connection = self.link.connection().await?;
        let transaction = async {
            let db = Session::begin(connection.clone(), mode.begin, Rc::<Shared>::default(), "".into()).await?;
            let result = run(&db).await?;
            connection.batch(mode.end).await.map(|()| result)
        };
        let result = transaction.await;
        if result.is_err() {
            connection.roll_back().await;
        }
        result
    }
}
