//! Detects writes: this store's directly, other daemons' through notifications, and other processes' by polling the
//! table's sequence.
//!
//! Notifications don't come from a trigger, because a commit that notifies takes a server-wide lock. Daemons send them
//! at a limited rate, in separate transactions.

use std::cell::Cell;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use tokio::sync::{Mutex, Notify, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::postgres::db::connection::{Connection, Listener};
use crate::postgres::db::error::Result;
use crate::postgres::db::link::{Link, Outage};
use crate::postgres::db::session_key::SessionKey;
use crate::postgres::options::PostgresOptions;
use crate::{ChangeCursor, StoreError};

/// The minimum interval between notifications to other daemons. A write after a longer pause is announced immediately.
const PACE: Duration = Duration::from_millis(100);

/// An insert takes a number from the jobs table's sequence before it commits, so a poll can see the sequence advance
/// before the job is visible. The watcher therefore reports the change again after each of these delays.
const REPOLL_DELAYS: [Duration; 3] = [Duration::from_millis(5), Duration::from_millis(20), Duration::from_millis(50)];

/// Returns a number that grows whenever an insert takes a `seq` from the jobs table's sequence.
const LAST: &str = r#"SELECT last_value + is_called::int FROM "jobs_seq_seq""#;

/// Returns a row while a transaction that has inserted a job is still open. Such a transaction holds a lock on the
/// sequence until it ends.
const OPEN_INSERT: &str = r#"
SELECT 1 FROM pg_locks WHERE relation = '"jobs_seq_seq"'::regclass AND mode = 'RowExclusiveLock'
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) LIMIT 1"#;

/// Lets callers wait until the queue may have changed. It learns of changes from `Changes`, on the store's thread.
pub(crate) struct ChangeWatcher {
    cursor: watch::Receiver<ChangeCursor>,
    /// Asks the store's thread to check the jobs table's sequence for inserts by other processes.
    poll_requested: Arc<Notify>,
    /// When a poll was last requested. The poll interval is measured from this time. If each call of `wait_for_change`
    /// started its own timer, a series of short calls would never poll.
    polled_at: parking_lot::Mutex<Instant>,
}

impl ChangeWatcher {
    /// Creates the watcher and the handle that reports changes to it.
    pub(crate) fn new() -> (Self, Changes) {
        let (sender, cursor) = watch::channel(ChangeCursor::default().next());
        let poll_requested = Arc::<Notify>::default();
        let watcher =
            Self { cursor, poll_requested: poll_requested.clone(), polled_at: parking_lot::Mutex::new(Instant::now()) };
        let own = Arc::default();
        let closed = watch::Sender::default();
        let is_dirty = Cell::default();
        (watcher, Changes { sender, poll_requested, own, closed, is_dirty })
    }

    /// Waits for a change after `since`. Polls for writes by other processes every `poll`.
    pub(crate) async fn wait_for_change(
        &self,
        since: ChangeCursor,
        poll: Duration,
    ) -> Result<ChangeCursor, StoreError> {
        let mut cursor = self.cursor.clone();
        loop {
            let newest = *cursor.borrow_and_update();
            if cursor.has_changed().is_err() {
                return Err(StoreError::Closed);
            }
            if newest > since {
                return Ok(newest);
            }
            let next_poll = *self.polled_at.lock() + poll;
            match timeout_at(next_poll, cursor.changed()).await {
                Ok(changed) => changed.map_err(|_| StoreError::Closed)?,
                Err(_) => self.request_poll(poll),
            }
        }
    }

    /// Requests a poll, unless another caller has done so within `interval`.
    fn request_poll(&self, interval: Duration) {
        let mut polled_at = self.polled_at.lock();
        if polled_at.elapsed() >= interval {
            *polled_at = Instant::now();
            self.poll_requested.notify_one();
        }
    }
}

/// Reports this store's writes, and those that it detects in the database, to the `ChangeWatcher`.
pub(crate) struct Changes {
    sender: watch::Sender<ChangeCursor>,
    poll_requested: Arc<Notify>,
    /// Notified after each write by this store. It wakes the loop that sends a `NOTIFY` to the other daemons.
    own: Arc<Notify>,
    /// Whether this store has made its last write.
    closed: watch::Sender<bool>,
    /// Whether this store has written since `take_dirty` was last called, so that the statistics need updating.
    is_dirty: Cell<bool>,
}

impl Changes {
    /// Records a write of this store, which wakes its own watchers and notifies other daemons.
    pub(crate) fn written(&self) {
        self.is_dirty.set(true);
        self.changed();
        self.own.notify_one();
    }

    /// Whether this store has written since the last call.
    pub(crate) fn take_dirty(&self) -> bool {
        self.is_dirty.take()
    }

    /// Makes the future from [`watch`](Self::watch) send any pending notification at once, and then end.
    pub(crate) fn close(&self) {
        self.closed.send_replace(true);
    }

    async fn closed(&self) {
        _ = self.closed.subscribe().wait_for(|is_closed| *is_closed).await;
    }

    fn changed(&self) {
        self.sender.send_modify(|cursor| *cursor = cursor.next());
    }

    /// Exchanges write notifications with other daemons until the store is closed.
    pub(crate) async fn watch(
        self: Rc<Self>,
        options: PostgresOptions,
        outage: Rc<Outage>,
        session_key: SessionKey,
        is_standby: bool,
    ) -> Result<impl Future<Output = ()>> {
        let changes = Rc::downgrade(&self);
        let me = session_key.number().to_string();
        let notify =
            format!("BEGIN; SET LOCAL synchronous_commit = off; NOTIFY \"{{schema}}.{{jobs}}\", '{me}'; COMMIT");
        let on_notification = move |from: &str| {
            if from != me
                && let Some(changes) = changes.upgrade()
            {
                changes.changed();
            }
        };
        // Other processes can tell that this daemon is alive only while the listening connection is open, so it must be
        // reopened promptly. `ended` therefore requests a poll, and the poll reconnects.
        let listener =
            Listener { on_notification: Box::new(on_notification), ended: self.poll_requested.clone(), session_key };
        let ping_interval = options.silence_timeout * 3;
        let mut link = if is_standby {
            Link::new(options, outage, None)
        } else {
            Link::listening(options, outage, Rc::new(listener))
        };
        let first = link.connection().await?;
        let mut last = last(&first).await?;
        let mut listening = Rc::downgrade(&first);
        let link = Rc::new(Mutex::new(link));
        let send_notification = {
            let changes = self.clone();
            let link = link.clone();
            async move {
                loop {
                    // `select` prefers its first future, so a pending notification is still sent after `close`.
                    if let Either::Right(_) = select(pin!(changes.own.notified()), pin!(changes.closed())).await {
                        return;
                    }
                    let connection = link.lock().await.connection().await;
                    if let Ok(connection) = connection {
                        // If this fails, the other daemons notice the write when they poll.
                        _ = connection.batch(&notify).await;
                    }
                    _ = timeout(PACE, changes.closed()).await;
                }
            }
        };
        let poll_requested = async move {
            let mut may_commit_later = false;
            loop {
                while timeout(ping_interval, self.poll_requested.notified()).await.is_err() {
                    ping(&mut *link.lock().await).await;
                }
                let found = match link.lock().await.connection().await {
                    Ok(connection) => {
                        // A new connection counts as a change, because notifications were lost while there was none.
                        let previous = std::mem::replace(&mut listening, Rc::downgrade(&connection));
                        if !previous.ptr_eq(&listening) {
                            self.changed();
                        }
                        let found = self::last(&connection).await;
                        // Behind a pooler or on a standby, no notifications arrive. There is then no way to tell
                        // whether another daemon has written, so every poll counts as a change.
                        if found.is_ok() && (connection.is_pooled() || is_standby) {
                            self.changed();
                        }
                        found
                    }
                    Err(error) => Err(error),
                };
                let mut has_advanced = false;
                if let Ok(found) = found {
                    has_advanced = found != last;
                    last = found;
                }
                if has_advanced || may_commit_later {
                    may_commit_later = has_open_insert(&mut *link.lock().await).await.unwrap_or(true);
                    self.changed();
                }
                if has_advanced {
                    for pause in REPOLL_DELAYS {
                        sleep(pause).await;
                        self.changed();
                    }
                }
            }
        };
        Ok(async move {
            select(pin!(send_notification), pin!(poll_requested)).await;
        })
    }
}

/// Uses the connection, because one that has gone silent is noticed only while it waits for a response.
async fn ping(link: &mut Link) {
    if let Ok(connection) = link.connection().await {
        // If the connection is lost, its listener requests a poll, which reconnects.
        _ = connection.batch("SELECT 1").await;
    }
}

async fn last(connection: &Connection) -> Result<i64> {
    Ok(connection.text(LAST).await?.and_then(|number| number.parse().ok()).unwrap_or_default())
}

async fn has_open_insert(link: &mut Link) -> Result<bool> {
    Ok(link.connection().await?.text(OPEN_INSERT).await?.is_some())
}
