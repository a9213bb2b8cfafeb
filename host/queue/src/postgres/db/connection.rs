//! A connection to the server: its settings, the queue's names, prepared statements.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::select;
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_postgres::types::ToSql;
use tokio_postgres::{AsyncMessage, Client, CopyInSink, Row, SimpleQueryMessage, Statement};

use super::copy_text::ColumnKind;
use super::error::{Error, Result};
use super::handshake::{self, Connected};
use super::login::Transport;
use super::session_key::SessionKey;
use super::watchdog::Watchdog;
use crate::postgres::options::PostgresOptions;
use crate::sql::dialect::{Dialect, Translated};
use crate::{Durability, ManualClock, TableName};

/// The values of a statement's `$1`, `$2` and so on.
pub(crate) type Params<'a> = &'a [&'a (dyn ToSql + Sync)];

/// The settings of every session.
///
/// Idle transactions time out long before a lease expires, because a daemon whose host is frozen or disconnected may
/// hold locks that all other daemons wait for.
///
/// Statements run thousands of times on tables whose size changes, so they are planned once and always use an index.
/// JIT compilation would cost more than it saves.
///
/// `search_path` is restricted, because otherwise a role that can create functions in `public` could overload a
/// built-in function and run code as jobq.
const SETTINGS: [&str; 11] = [
    "search_path = pg_catalog, pg_temp",
    "jit = off",
    "plan_cache_mode = force_generic_plan",
    "enable_seqscan = off",
    "enable_bitmapscan = off",
    "enable_hashjoin = off",
    "enable_mergejoin = off",
    "TimeZone = 'UTC'",
    "client_min_messages = warning",
    "lock_timeout = '30s'",
    "idle_in_transaction_session_timeout = '3s'",
];

/// A listening session looks idle to the server, but closing it would tell other daemons that this process has died.
const LISTEN: &str = r#"SET idle_session_timeout = 0; LISTEN "{schema}.{jobs}""#;

/// What a connection needs in order to receive other daemons' notifications, and to show that this process is alive.
pub(crate) struct Listener {
    /// Called with the text of each notification, which is the session key of the store that sent it.
    pub(crate) on_notification: Box<dyn Fn(&str)>,
    /// Notified when the connection ends, whether or not it was lost.
    pub(crate) ended: Arc<Notify>,
    /// The key of the advisory lock that the connection holds to show that this process is alive.
    pub(crate) session_key: SessionKey,
}

/// The schema and table name that are substituted into a queue's SQL.
#[derive(Clone, Debug)]
pub(crate) struct Names {
    pub(crate) schema: TableName,
    pub(crate) table: TableName,
}

impl Names {
    /// Adapts SQL that is written for a queue named `jobs` to this queue. In each quoted name that starts with `jobs`,
    /// it substitutes the queue's name and adds the schema, so `"jobs__logs"` might become `"app"."mail__logs"`. The
    /// placeholders `{jobs}` and `{schema}` become the queue's name and the schema's name, without quotes.
    pub(crate) fn put_into(&self, sql: &str) -> String {
        let Self { schema, table } = self;
        sql.replace("\"jobs", &format!("\"{schema}\".\"{table}"))
            .replace("{schema}", schema.as_str())
            .replace("{jobs}", table.as_str())
    }
}

pub(super) struct Prepared {
    /// `None` for a statement that only SQLite runs.
    statement: Option<Statement>,
    /// How many of the caller's parameters the statement uses. Any further ones are only for SQLite.
    pub(super) params: usize,
    pub(super) uses_now: bool,
}

pub(crate) struct Connection {
    client: Client,
    names: Names,
    /// Prepared statements, keyed by the address of their SQL, which is cheaper to hash than the text. Stays empty
    /// behind a pooler.
    statements: RefCell<HashMap<(usize, usize), Rc<Prepared>>>,
    /// Behind a pooler, the statements that apply [`SETTINGS`] at the start of each transaction, because each
    /// transaction may get a different session.
    prelude: Option<String>,
    clock: Option<ManualClock>,
    response_timeout: Duration,
    /// Notifying this closes the socket, even if a response is outstanding.
    close: Rc<Notify>,
    /// Whether the last try to begin a transaction has failed.
    has_failed_to_begin: Cell<bool>,
    watchdog: Rc<Watchdog>,
}

impl Connection {
    /// Connects to the server. With a `listener`, the connection also receives other daemons' notifications, unless it
    /// goes through a connection pooler. Must be called in a `LocalSet`.
    pub(crate) async fn open(options: &PostgresOptions, listener: Option<Rc<Listener>>) -> Result<Self> {
        let Connected { client, transport, is_pooled } = handshake::connect(options).await?;
        let session_key = match &listener {
            Some(listener) if !is_pooled => Some(listener.session_key),
            _ => None,
        };
        let close = Rc::<Notify>::default();
        let watchdog = Rc::new(Watchdog::new(options.clone()));
        tokio::task::spawn_local(drive(transport, listener, watchdog.clone(), close.clone()));

        let mut settings = SETTINGS.to_vec();
        if options.durability == Durability::Normal {
            settings.push("synchronous_commit = off");
        }
        let set = if is_pooled { "SET LOCAL" } else { "SET" };
        let mut setup: String = settings.iter().map(|setting| format!("; {set} {setting}")).collect();
        setup.push_str(&format!("; {}", watchdog.identify_session(is_pooled)));

        let mut connection = Self {
            client,
            names: Names { schema: options.schema.clone(), table: options.table.clone() },
            statements: RefCell::default(),
            prelude: None,
            clock: options.clock.clone(),
            response_timeout: options.response_timeout,
            close,
            has_failed_to_begin: Cell::new(false),
            watchdog,
        };
        if is_pooled {
            connection.prelude = Some(setup);
        } else {
            connection.batch(&setup).await?;
        }
        if let Some(key) = session_key {
            connection.batch(&format!("{LISTEN}; {}", key.lock())).await?;
        }
        Ok(connection)
    }

    pub(crate) fn names(&self) -> &Names {
        &self.names
    }

    pub(crate) const fn manual_clock(&self) -> Option<&ManualClock> {
        self.clock.as_ref()
    }

    /// Returns whether the connection goes through a pooler, and so may keep nothing in its session.
    pub(crate) const fn is_pooled(&self) -> bool {
        self.prelude.is_some()
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    pub(crate) fn has_failed_to_begin(&self) -> bool {
        self.has_failed_to_begin.get()
    }

    /// Waits for the server's response. After a timeout, closes the connection, because its state is then unknown.
    async fn response<T>(&self, request: impl Future<Output = Result<T, tokio_postgres::Error>>) -> Result<T> {
        let _waiting = self.watchdog.begin_request();
        let Ok(response) = timeout(self.response_timeout, request).await else {
            self.close.notify_one();
            return Err(Error::Timeout(self.response_timeout));
        };
        Ok(response?)
    }

    /// Runs the SQL in `begin`, whose first statement must begin a transaction. If the statements return any rows,
    /// returns the first column of the first row as text.
    ///
    /// Behind a pooler, every method except [`batch`](Self::batch) and [`text`](Self::text) must be called inside a
    /// transaction.
    pub(crate) async fn begin(&self, begin: &str) -> Result<Option<String>> {
        let (first, others) = begin.split_once(';').unwrap_or((begin, ""));
        let begun =
            self.first_value(&format!("{first}{}; {others}", self.prelude.as_deref().unwrap_or_default())).await;
        self.has_failed_to_begin.set(begun.is_err());
        begun
    }

    /// Ends the transaction, if there is one, so that the next one can begin. If that fails, closes the connection.
    pub(crate) async fn roll_back(&self) {
        if self.batch("ROLLBACK").await.is_err() {
            self.close.notify_one();
        }
    }

    /// Runs statements without parameters.
    pub(crate) async fn batch(&self, sql: &str) -> Result<()> {
        self.response(self.client.batch_execute(&self.names.put_into(sql))).await
    }

    /// Runs statements without parameters, and waits for as long as they take. This is for work that grows with the
    /// size of the queue, such as a migration.
    pub(crate) async fn batch_without_timeout(&self, sql: &str) -> Result<()> {
        let _waiting = self.watchdog.begin_request();
        Ok(self.client.batch_execute(&self.names.put_into(sql)).await?)
    }

    /// Runs a query, inside or outside a transaction, and returns the first value of its first row as text.
    pub(crate) async fn text(&self, sql: &str) -> Result<Option<String>> {
        // `prelude` uses `SET LOCAL`, which lasts for one transaction. It applies to the query even outside a `BEGIN`,
        // because statements that are sent together share an implicit transaction.
        self.first_value(&format!("{}; {sql}", self.prelude.as_deref().unwrap_or_default())).await
    }

    async fn first_value(&self, sql: &str) -> Result<Option<String>> {
        let messages = self.response(self.client.simple_query(&self.names.put_into(sql))).await?;
        Ok(messages.iter().find_map(|message| match message {
            SimpleQueryMessage::Row(row) => row.get(0).map(ToOwned::to_owned),
            _ => None,
        }))
    }

    /// Runs a statement that is prepared on first use.
    pub(crate) async fn query(&self, sql: &'static str, params: Params<'_>) -> Result<Vec<Row>> {
        self.query_prepared(&*self.prepare(sql).await?, params).await
    }

    /// Runs a statement that is prepared on first use, and returns how many rows it changed.
    pub(crate) async fn execute(&self, sql: &'static str, params: Params<'_>) -> Result<usize> {
        self.execute_prepared(&*self.prepare(sql).await?, params).await
    }

    pub(super) async fn query_prepared(&self, prepared: &Prepared, params: Params<'_>) -> Result<Vec<Row>> {
        let Some(statement) = &prepared.statement else { return Ok(Vec::new()) };
        self.response(self.client.query(statement, params)).await
    }

    pub(super) async fn execute_prepared(&self, prepared: &Prepared, params: Params<'_>) -> Result<usize> {
        let Some(statement) = &prepared.statement else { return Ok(0) };
        let changed = self.response(self.client.execute(statement, params)).await?;
        Ok(usize::try_from(changed).unwrap_or(usize::MAX))
    }

    /// Begins a `COPY ... FROM STDIN` in the text format.
    pub(crate) async fn copy(&self, sql: &str) -> Result<CopyInSink<Bytes>> {
        Ok(self.client.copy_in(&self.names.put_into(sql)).await?)
    }

    /// Returns the name and kind of each column of `table`. Pass the name that the table has in a queue called `jobs`,
    /// such as `jobs__logs`.
    pub(crate) async fn columns(&self, table: &str) -> Result<Vec<(String, ColumnKind)>> {
        let statement = self.client.prepare(&self.names.put_into(&format!(r#"SELECT * FROM "{table}""#))).await?;
        let columns = statement.columns().iter();
        Ok(columns.map(|column| (column.name().to_owned(), ColumnKind::of(column.name(), column.type_()))).collect())
    }

    pub(crate) async fn count(&self, table: &str) -> Result<i64> {
        let count = self.names.put_into(&format!(r#"SELECT count(*) FROM "{table}""#));
        Ok(self.client.query_one(&count, &[]).await?.try_get(0)?)
    }

    pub(super) async fn prepare(&self, sql: &'static str) -> Result<Rc<Prepared>> {
        let key = (sql.as_ptr().addr(), sql.len());
        if let Some(statement) = self.statements.borrow().get(&key) {
            return Ok(statement.clone());
        }
        #[cfg(debug_assertions)]
        crate::statements::record_execution(Dialect::Postgres, sql);
        let Translated { text, params, uses_now } = Dialect::Postgres.translate(sql);
        let statement = if text.is_empty() {
            None
        } else {
            Some(self.response(self.client.prepare(&self.names.put_into(&text))).await?)
        };
        let statement = Rc::new(Prepared { statement, params, uses_now });
        if !self.is_pooled() {
            self.statements.borrow_mut().insert(key, statement.clone());
        }
        Ok(statement)
    }
}

/// Sends and receives a connection's messages until it is lost, goes silent or is closed.
async fn drive(transport: Transport, listener: Option<Rc<Listener>>, watchdog: Rc<Watchdog>, close: Rc<Notify>) {
    // The watchdog has its own task, because `receive` would count its timers as activity.
    let watch = tokio::task::spawn_local({
        let watchdog = watchdog.clone();
        let close = close.clone();
        async move {
            watchdog.until_silent().await;
            tracing::warn!("a connection to PostgreSQL has gone silent, and is being replaced");
            close.notify_one();
        }
    });
    select(pin!(receive(transport, listener.as_deref(), &watchdog)), pin!(close.notified())).await;
    watch.abort();
    if let Some(listener) = listener {
        listener.ended.notify_one();
    }
}

async fn receive(mut transport: Transport, listener: Option<&Listener>, watchdog: &Watchdog) {
    loop {
        // This task is polled only when the socket is ready or the client has done something.
        let message = poll_fn(|context| {
            watchdog.record_activity();
            transport.poll_message(context)
        });
        match (message.await, listener) {
            (Some(Ok(AsyncMessage::Notification(notification))), Some(listener)) => {
                (listener.on_notification)(notification.payload());
            }
            (Some(Ok(_)), _) => {}
            (Some(Err(error)), _) => return tracing::debug!(%error, "a connection to PostgreSQL was lost"),
            (None, _) => return,
        }
    }
}
