//! Daemons of different versions on one queue, as during an upgrade of one host after another.

use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore, schema};
use jobq_queue::{OpenMode, Store};
use tokio_postgres::Client;

use super::external::connect;
use super::plans::run_every_operation;
use super::{options, url};

/// What a later version may do to the tables without asking older daemons.
const LATER: &str = "
ALTER TABLE queue.jobs ADD COLUMN later text, ADD COLUMN later_default bigint NOT NULL DEFAULT 7;
ALTER TABLE queue.jobs__attempts ADD COLUMN later text;
ALTER TABLE queue.jobs__types ADD COLUMN later text;
ALTER TABLE queue.jobs__daemons ADD COLUMN later text;
CREATE TABLE queue.jobs__later (seq bigint PRIMARY KEY);
CREATE INDEX jobs_later ON queue.jobs (later) WHERE later IS NOT NULL;
UPDATE queue.jobq_queues SET version = version + 1, compatible_with = version - OLDER";

/// Has a version after this one migrate the queue. The oldest that still works on it is this one, or `older` ones too.
async fn migrate(admin: &Client, options: &PostgresOptions, older: i64) {
    let sql = LATER.replace("queue.", &format!("{}.", options.schema)).replace("OLDER", &older.to_string());
    admin.batch_execute(&sql).await.unwrap();
}

pub(super) async fn create_version_3(admin: &Client, options: &PostgresOptions) {
    let name = &options.schema;
    let tables = jobq_harness::old_schema::postgres(options.schema.as_str(), 3);
    admin.batch_execute(&format!("CREATE SCHEMA {name}; {tables}")).await.unwrap();
}

#[test]
async fn daemons_work_on_while_a_newer_one_migrates_the_tables() {
    let options = options();
    let admin = connect(url(), "jobq").await;
    let running = PostgresStore::open(options.clone(), OpenMode::Create).unwrap();
    run_every_operation(&running).await;
    migrate(&admin, &options, 0).await;
    run_every_operation(&running).await;
    // One that is started again, before its host has the new version.
    let restarted = PostgresStore::open(options, OpenMode::Create).unwrap();
    run_every_operation(&restarted).await;
}

#[test]
async fn tables_that_a_newer_version_has_changed_permanently_are_refused() {
    let options = options();
    let admin = connect(url(), "jobq").await;
    PostgresStore::open(options.clone(), OpenMode::Create).unwrap().close().await;
    migrate(&admin, &options, -1).await;
    let refused = PostgresStore::open(options, OpenMode::Create).map(drop).unwrap_err();
    let OpenError::Newer { version, compatible_with, known, .. } = refused else { panic!("{refused}") };
    assert_eq!((version, compatible_with), (known + 1, known + 1));
}

#[test]
async fn the_printed_sql_brings_an_older_queue_up_to_date() {
    let options = options();
    let admin = connect(url(), "jobq").await;
    let sql = schema(&options);
    create_version_3(&admin, &options).await;
    let reads = || PostgresStore::open(options.clone(), OpenMode::ReadOnly).map(drop);
    assert!(matches!(reads(), Err(OpenError::Older { .. })));
    admin.batch_execute(&sql).await.unwrap();
    reads().unwrap();
    admin.batch_execute(&sql).await.unwrap();
    let store = PostgresStore::open(options, OpenMode::Existing).unwrap();
    run_every_operation(&store).await;
}
