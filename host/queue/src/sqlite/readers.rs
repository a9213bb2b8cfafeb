//! Read-only connections. Each call has its own short snapshot: a long one would block checkpoints, and the log would
//! grow.
//!
//! The connections run on their own threads. Guests that read from a dead file system can block all of the runtime's
//! threads, and leases can't be renewed without reads.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::{io, thread};

use parking_lot::Mutex;
use rusqlite::{Connection, Result};
use tokio::sync::oneshot;

use super::db::open;
use super::db::session::Session;
use super::files::db_files::DbFiles;
use super::options::QueueOptions;
use super::writer::checkpoint::Checkpointer;
use crate::StoreError;
use crate::sql::sql;

/// How many reads can run at the same time.
const THREADS: usize = 2;

type Call = Box<dyn FnOnce(&mut ReaderThread) + Send>;

/// Sends reads to the reader threads.
pub(super) struct Readers {
    /// `None` after [`close`](Self::close).
    calls: Mutex<Option<Sender<Call>>>,
    /// Each thread holds a sender of this channel, so it closes when the last thread ends.
    ended: tokio::sync::Mutex<tokio::sync::mpsc::Receiver<()>>,
}

impl Readers {
    pub(super) fn start(
        files: Arc<DbFiles>,
        checkpointer: Arc<Checkpointer>,
        options: &QueueOptions,
    ) -> io::Result<Self> {
        let (calls, waiting) = mpsc::channel();
        let (alive, ended) = tokio::sync::mpsc::channel(1);
        let waiting = Arc::new(Mutex::new(waiting));
        for _ in 0..THREADS {
            let waiting = Arc::clone(&waiting);
            let alive = alive.clone();
            let reader = ReaderThread {
                files: files.clone(),
                checkpointer: checkpointer.clone(),
                options: options.clone(),
                connection: None,
            };
            thread::Builder::new().name("jobq-reader".to_owned()).spawn(move || {
                // The writer's connection must close after the readers' connections: SQLite removes the log when the
                // last connection closes, but a read-only connection can't do so. `close` therefore waits until
                // `_alive` is dropped. `_alive` is declared before `reader`, so it is dropped only after the reader's
                // connection has closed.
                let _alive = alive;
                let mut reader = reader;
                while let Some(call) = next(&waiting) {
                    call(&mut reader);
                }
            })?;
        }
        Ok(Self { calls: Mutex::new(Some(calls)), ended: tokio::sync::Mutex::new(ended) })
    }

    /// Runs `read` in one snapshot on a reader thread.
    pub(super) async fn read<T, F>(&self, read: F) -> Result<T, StoreError>
    where
        F: FnOnce(&Session<'_>) -> Result<T> + Send + 'static,
        T: Send + 'static,
    {
        let (reply, reply_rx) = oneshot::channel();
        let call: Call = Box::new(move |reader| {
            if !reply.is_closed() {
                // Sending fails only if the caller has stopped waiting.
                let _ = reply.send(reader.read(read));
            }
        });
        match &*self.calls.lock() {
            Some(calls) => calls.send(call).map_err(|_| StoreError::Closed)?,
            None => return Err(StoreError::Closed),
        }
        reply_rx.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Finishes the reads that are queued. Later ones fail.
    pub(super) async fn close(&self) {
        self.calls.lock().take();
        while self.ended.lock().await.recv().await.is_some() {}
    }
}

fn next(waiting: &Mutex<Receiver<Call>>) -> Option<Call> {
    waiting.lock().recv().ok()
}

/// A thread and its connection, which is opened on first use and again after an error.
struct ReaderThread {
    files: Arc<DbFiles>,
    checkpointer: Arc<Checkpointer>,
    options: QueueOptions,
    connection: Option<Connection>,
}

impl ReaderThread {
    fn read<T>(&mut self, read: impl FnOnce(&Session<'_>) -> Result<T>) -> Result<T, StoreError> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => open::read_only(self.files.database()).map_err(|error| self.files.record_error(error.into()))?,
        };
        let result = snapshot(&Session::with_clock(&connection, &self.options.table, self.options.clock.clone()), read);
        let result = result.inspect_err(|error| self.checkpointer.investigate(error));
        let result = result.map_err(|error| self.files.record_error(error.into()))?;
        self.connection = Some(connection);
        Ok(result)
    }
}

fn snapshot<T>(session: &Session<'_>, read: impl FnOnce(&Session<'_>) -> Result<T>) -> Result<T> {
    session.execute(sql!("BEGIN"), [])?;
    let result = read(session);
    session.execute(sql!("ROLLBACK"), [])?;
    result
}
