//! A fresh queue with a manual clock, and an application's connection to its database.

use std::sync::Arc;

use jobq_harness::Backend;
use jobq_memory::MemoryStore;
use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{
    Delivery, Dependency, Durability, Id, ManualClock, NewJob, OpenMode, Producer, QueueOptions, Recipient, Signal,
    Status, Store, TableName, Timestamp, WriteContext,
};
use tempfile::TempDir;

const TABLE: &str = "Order";

pub(crate) enum Application {
    Memory(Arc<MemoryStore>),
    Sqlite(TempDir),
    Postgres { client: tokio_postgres::Client, schema: TableName },
}

pub(crate) async fn open(backend: Backend, clock: ManualClock) -> (Arc<dyn Store>, Application) {
    let table = TableName::parse(TABLE).unwrap();
    match backend {
        Backend::Memory => {
            let store = Arc::new(MemoryStore::with_clock(move || clock.now()));
            (store.clone(), Application::Memory(store))
        }
        Backend::Sqlite => {
            let directory = tempfile::tempdir().unwrap();
            let defaults = QueueOptions::new(directory.path().join("queue.db"));
            let options = QueueOptions { table, durability: Durability::Normal, clock: Some(clock), ..defaults };
            (Arc::new(SqliteStore::open(options, OpenMode::Create).unwrap()), Application::Sqlite(directory))
        }
        Backend::Postgres => {
            let options = PostgresOptions { table, clock: Some(clock), ..crate::postgres::options() };
            let client = jobq_queue::postgres::connect(&options.url).await.unwrap();
            client.batch_execute(&format!("SET search_path = {}", options.schema)).await.unwrap();
            let application = Application::Postgres { client, schema: options.schema.clone() };
            (Arc::new(PostgresStore::open(options, OpenMode::Create).unwrap()), application)
        }
    }
}

impl Application {
    /// Inserts jobs and their dependencies in one transaction, as the documentation shows.
    pub(super) async fn insert(&self, jobs: Vec<NewJob>, dependencies: &[(Id, Dependency)], now: Timestamp) {
        match self {
            Self::Memory(store) => store.insert(jobs, dependencies),
            _ => {
                let sqlite = script(&jobs, dependencies, now, |time| time.as_millis().to_string());
                self.execute(&sqlite, &script(&jobs, dependencies, now, |time| format!("'{time}'"))).await;
            }
        }
    }

    /// Inserts a signal, as the documentation shows. The triggers say that a job has finished but not how, so the
    /// caller supplies the job's `status`.
    pub(super) async fn signal(&self, id: &Id, status: Status, signal: Signal, now: Timestamp) -> Delivery {
        if let Self::Memory(store) = self {
            return store.signal(WriteContext::local(), Recipient::Id(id.clone()), signal).await.unwrap().unwrap().1;
        }
        let insert = |time: String| {
            let name = signal.name();
            let value = signal.value();
            let author = &WriteContext::local().author;
            format!(
                r#"INSERT INTO "{TABLE}__signals" (seq, name, value, sent_at, sent_by)
                   VALUES ((SELECT seq FROM "{TABLE}" WHERE id = '{id}'), '{name}', '{value}', {time}, '{author}')"#
            )
        };
        match self.try_execute(&insert(now.as_millis().to_string()), &insert(format!("'{now}'"))).await {
            Ok(()) => Delivery::Delivered,
            Err(error) if error.contains("the job has finished") => Delivery::Finished(status),
            Err(error) if error.contains("with another value") => Delivery::Conflict,
            Err(error) if error.contains("has timed out") => Delivery::TimedOut,
            Err(error) if error.to_lowercase().contains("unique constraint") => Delivery::Duplicate,
            Err(error) => panic!("{error}"),
        }
    }

    /// Runs the script for this database.
    pub(crate) async fn execute(&self, sqlite: &str, postgres: &str) {
        self.try_execute(sqlite, postgres).await.unwrap();
    }

    /// Like [`execute`](Self::execute), but returns the database's error.
    pub(crate) async fn try_execute(&self, sqlite: &str, postgres: &str) -> Result<(), String> {
        match self {
            Self::Memory(_) => panic!("the model has no SQL"),
            Self::Sqlite(directory) => {
                let connection = rusqlite::Connection::open(directory.path().join("queue.db")).unwrap();
                connection.execute_batch(sqlite).map_err(|error| error.to_string())
            }
            Self::Postgres { client, .. } => {
                let result = client.batch_execute(postgres).await;
                // The server reports an error before it releases the transaction's row locks, and the next operation
                // would skip those rows. It answers an empty query only afterwards.
                client.batch_execute("").await.unwrap();
                result.map_err(|error| format!("{error:?}"))
            }
        }
    }

    /// Drops the PostgreSQL schema, because thousands of histories would otherwise fill the server's disk.
    pub(super) async fn drop_queue(self) {
        if let Self::Postgres { client, schema } = self {
            client.batch_execute(&format!("DROP SCHEMA {schema} CASCADE")).await.unwrap();
        }
    }
}

fn script(jobs: &[NewJob], dependencies: &[(Id, Dependency)], now: Timestamp, time: fn(Timestamp) -> String) -> String {
    let text = |text: Option<&str>| text.map_or("NULL".to_owned(), |text| format!("'{text}'"));
    let jobs = jobs.iter().map(|job| {
        let due = job.due.instant(now);
        let values = [
            text(Some(job.id.as_str())),
            text(Some(job.job_type.as_str())),
            text(Some(job.payload.as_str())),
            job.priority.to_string(),
            job.max_attempts.map_or("NULL".to_owned(), |max| max.to_string()),
            time(due),
            time(now),
            text(job.key.as_ref().map(|key| key.as_str())),
            text(job.group.as_ref().map(|group| group.as_str())),
            text(job.tags.to_json().as_deref()),
            job.start_by(due, now).map_or("NULL".to_owned(), time),
            job.unique_until(now).map_or("NULL".to_owned(), time),
        ];
        format!(
            r#"INSERT INTO "{TABLE}" (id, type, payload, priority, max_attempts, scheduled_at, created_at, unique_key,
                 group_key, tags, start_by, unique_until)
               VALUES ({}) ON CONFLICT DO NOTHING;"#,
            values.join(", ")
        )
    });
    let dependencies = dependencies.iter().map(|(child, Dependency { parent, any_end })| {
        format!(
            r#"INSERT INTO "{TABLE}__after" (seq, parent, any_end)
               SELECT child.seq, parent.seq, {any_end} FROM "{TABLE}" AS child, "{TABLE}" AS parent
               WHERE child.id = '{child}' AND parent.id = '{parent}';"#
        )
    });
    format!("BEGIN; {} COMMIT", jobs.chain(dependencies).collect::<String>())
}
