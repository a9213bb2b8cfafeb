//! The thread on which all tasks of a store run.

use std::pin::pin;
use std::rc::Rc;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use futures_util::future::{join, join_all, select};
use parking_lot::Mutex;
use tokio::task::LocalSet;

use super::readers::{Calls, Reader};
use super::side_lane::SideLane;
use super::watch::Changes;
use super::writer::{Inbox, WriterTask};
use crate::postgres::db::connection::Connection;
use crate::postgres::db::link::{Link, Outage};
use crate::postgres::db::sequences;
use crate::postgres::db::session::{Shared, read_clock};
use crate::postgres::db::session_key::SessionKey;
use crate::postgres::migrations;
use crate::postgres::open_error::OpenError;
use crate::postgres::options::PostgresOptions;
use crate::{OpenMode, Timestamp};

/// How many reads can run at the same time.
const READERS: usize = 2;

/// How long closing the store waits for other daemons to be notified of its last write.
const LAST_NOTIFICATION_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum length of a queue's name, in bytes. PostgreSQL limits names to 63 bytes, and the names of a queue's
/// indexes and constraints add a suffix to the queue's.
const MAX_TABLE_NAME_LEN: usize = 40;

/// A handle to the store's thread. It holds `None` once `join` has been called.
pub(crate) struct Thread(Mutex<Option<JoinHandle<()>>>);

/// What the store's first connection has found out.
pub(crate) struct Opened {
    /// The time by the server's clock.
    pub(crate) now: Timestamp,
    pub(crate) is_pooled: bool,
}

impl Thread {
    /// Opens the queue and starts the tasks. Blocks until the queue is open.
    pub(crate) fn start(
        options: PostgresOptions,
        mode: OpenMode,
        session_key: SessionKey,
        inbox: Inbox,
        calls: tokio::sync::mpsc::UnboundedReceiver<super::readers::Call>,
        changes: Changes,
    ) -> Result<(Self, Opened), OpenError> {
        if options.table.as_str().len() > MAX_TABLE_NAME_LEN {
            return Err(OpenError::LongName { table: options.table, max: MAX_TABLE_NAME_LEN });
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (report, opened) = mpsc::sync_channel(1);
        let run = move || async move {
            let outage = Rc::<Outage>::default();
            let tasks = async {
                let connection = Rc::new(Connection::open(&options, None).await?);
                let is_standby = connection.text("SELECT pg_is_in_recovery()").await?.as_deref() == Some("t");
                match mode {
                    // A daemon retries after this error, and so waits for the standby to be promoted.
                    OpenMode::Create if is_standby => {
                        return Err(OpenError::Unreachable("it is a read-only standby".to_owned()));
                    }
                    OpenMode::Existing if is_standby => return Err(OpenError::Standby),
                    _ => {}
                }
                migrations::migrate(&connection, mode).await?;
                if mode != OpenMode::ReadOnly {
                    sequences::repair(&connection).await?;
                }
                let changes = Rc::new(changes);
                let watch = changes.clone().watch(options.clone(), outage.clone(), session_key, is_standby).await?;
                let opened = Opened { now: read_clock(&connection).await?, is_pooled: connection.is_pooled() };
                let link = Link::new(options.clone(), outage.clone(), Some(connection));
                let shared = Rc::<Shared>::default();
                let is_read_only = mode == OpenMode::ReadOnly;
                let side_link = || Link::new(options.clone(), outage.clone(), None);
                let side_lane = SideLane::new(side_link, changes.clone(), is_read_only);
                Ok((
                    WriterTask { inbox, link, changes: changes.clone(), shared, side_lane, is_read_only },
                    watch,
                    changes,
                    opened,
                ))
            };
            let (writer, watch, changes, opened) = match tasks.await {
                Ok(tasks) => tasks,
                Err(error) => {
                    _ = report.send(Err(error));
                    return;
                }
            };
            // Sending can't fail, because `start` is waiting for the report.
            _ = report.send(Ok(opened));
            let calls: Calls = Rc::new(tokio::sync::Mutex::new(calls));
            let reader =
                |_| Reader::new(Link::new(options.clone(), outage.clone(), None), changes.clone()).run(calls.clone());
            let readers = (0..READERS).map(reader);
            let work = async {
                join(writer.run(), join_all(readers)).await;
                changes.close();
                tokio::time::sleep(LAST_NOTIFICATION_TIMEOUT).await;
            };
            // The writer, the readers and the watcher share one task, so that a panic in any of them closes the store.
            select(pin!(work), pin!(watch)).await;
        };
        let thread = thread::Builder::new()
            .name("jobq-postgres".to_owned())
            .spawn(move || LocalSet::new().block_on(&runtime, run()))?;
        match opened.recv() {
            Ok(opened) => opened.map(|opened| (Self(Mutex::new(Some(thread))), opened)),
            Err(_) => Err(OpenError::Io(std::io::Error::other("its thread panicked"))),
        }
    }

    /// Waits until all tasks have ended.
    pub(crate) async fn join(&self) {
        let thread = self.0.lock().take();
        let Some(thread) = thread else { return };
        if !matches!(tokio::task::spawn_blocking(|| thread.join()).await, Ok(Ok(()))) {
            tracing::error!("the queue's thread panicked");
        }
    }
}
