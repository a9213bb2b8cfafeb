//! Programs that use the tables without jobq.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::prelude::*;
use jobq_queue::{AttemptWrite, ManualClock, OpenMode, Retention, Status, Timestamp};
use tokio_postgres::{Client, NoTls};

use super::{options, url};
use crate::store::{Queue, claim, receipt};

/// A connection of another program, as the role `user`.
pub(super) async fn connect(url: &str, user: &str) -> Client {
    let mut config: tokio_postgres::Config = url.parse().unwrap();
    let (client, connection) = config.user(user).connect(NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// Returns a new queue, and the connection of an application. [`sql`] replaces `queue.` with the queue's schema.
async fn shared() -> (PostgresStore, PostgresOptions, Client) {
    let options = options();
    let store = PostgresStore::open(options.clone(), OpenMode::Create).unwrap();
    let client = connect(url(), "jobq").await;
    (store, options, client)
}

fn sql(options: &PostgresOptions, sql: &str) -> String {
    sql.replace("queue.", &format!("{}.", options.schema))
}

#[test]
async fn an_application_needs_only_the_right_to_insert() {
    let (store, options, owner) = shared().await;
    let role = format!("app_{}", options.schema);
    let grant = format!(
        "CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA {schema} TO {role}; GRANT INSERT (type, payload) ON {schema}.jobs TO {role}",
        schema = options.schema
    );
    owner.batch_execute(&grant).await.unwrap();
    let application = connect(url(), &role).await;
    let insert = sql(&options, r#"INSERT INTO queue.jobs (type, payload) VALUES ('work', '{"n": 1}')"#);
    application.batch_execute(&format!("BEGIN; {insert}; ROLLBACK; {insert}")).await.unwrap();
    let claimed = store.claim(claim("work", 9)).await.unwrap().jobs;
    assert_eq!(claimed.iter().map(|job| job.payload.as_deref().unwrap()).collect::<Vec<_>>(), [r#"{"n": 1}"#]);
    assert_eq!(uuid::Uuid::parse_str(claimed[0].id.as_str()).unwrap().get_version_num(), 7);
    let activity = store.activity(Duration::from_secs(60)).await.unwrap();
    assert_eq!(activity.by_type()["work"].enqueued, 1);
    assert!(application.batch_execute(&sql(&options, "DELETE FROM queue.jobs")).await.is_err());
}

#[test]
async fn values_that_make_no_sense_are_refused_with_the_rule() {
    let (_store, options, client) = shared().await;
    for (columns, values, rule) in [
        ("type", "'a b'", "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"),
        ("type, payload", "'work', '{'", "invalid input syntax for type json"),
        ("type, status", "'work', 'done'", "status and completed_at must fit together"),
        ("type, max_attempts", "'work', 0", "max_attempts must be at least 1, or NULL"),
        ("type, tags", "'work', '{\"a\": 1}'", "tags must be a JSON object of strings, or be NULL"),
        ("type, scheduled_at", "'work', 'epoch'", "scheduled_at must be between 2001 and 5138"),
    ] {
        let insert = sql(&options, &format!("INSERT INTO queue.jobs ({columns}) VALUES ({values})"));
        let error = client.batch_execute(&insert).await.unwrap_err();
        let error = error.as_db_error().unwrap();
        assert!(format!("{error:?}").contains(rule), "{error:?}");
    }
}

#[test]
async fn whoever_deletes_jobs_deletes_what_belongs_to_them_and_the_count_stays_right() {
    let (store, options, client) = shared().await;
    client
        .batch_execute(&sql(&options, "INSERT INTO queue.jobs (type) SELECT 'work' FROM generate_series(1, 5)"))
        .await
        .unwrap();
    for claimed in store.claim(claim("work", 9)).await.unwrap().jobs {
        store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
    }
    // The stored count of completed jobs only includes jobs that completed a while ago.
    let age = "UPDATE queue.jobs SET completed_at = completed_at - interval '1 hour'";
    client.batch_execute(&sql(&options, age)).await.unwrap();
    store.prune(Retention::default().into(), 9).await.unwrap();
    client.batch_execute(&sql(&options, "DELETE FROM queue.jobs WHERE seq <= 2")).await.unwrap();
    assert_eq!(store.counts().await.unwrap()[&Status::Completed], 3);
    store.prune(Retention::default().into(), 9).await.unwrap();
    assert_eq!(store.counts().await.unwrap()[&Status::Completed], 3);
    for table in ["attempts", "logs"] {
        let count = sql(&options, &format!("SELECT count(DISTINCT seq) FROM queue.jobs__{table}"));
        assert_eq!(client.query_one(&count, &[]).await.unwrap().get::<_, i64>(0), 3, "{table}");
    }
}

#[test]
async fn jobs_that_an_application_refers_to_are_kept_and_the_others_deleted() {
    for timing in ["", "DEFERRABLE INITIALLY DEFERRED"] {
        let (store, options, client) = shared().await;
        let setup = "INSERT INTO queue.jobs (type) SELECT 'work' FROM generate_series(1, 9);
                     CREATE TABLE queue.orders (job bigint REFERENCES queue.jobs TIMING);
                     INSERT INTO queue.orders SELECT seq FROM queue.jobs WHERE seq IN (2, 7)";
        client.batch_execute(&sql(&options, &setup.replace("TIMING", timing))).await.unwrap();
        for claimed in store.claim(claim("work", 9)).await.unwrap().jobs {
            store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
        }
        let all = Retention { completed: Some(Duration::ZERO), ..Retention::default() };
        let pruned = store.prune(all.into(), 99).await.unwrap();
        assert_eq!((pruned.deleted, pruned.more), (7, false));
        assert!(pruned.obstacles.first().unwrap().contains("table `orders` refers to them"), "{pruned:?}");
        assert_eq!(store.counts().await.unwrap()[&Status::Completed], 2);
    }
}

const WAIT: &str = "INSERT INTO queue.jobs__after (parent, seq) SELECT parent.seq, child.seq
                    FROM queue.jobs parent, queue.jobs child WHERE parent.id = $1 AND child.id = $2";

#[test]
async fn a_job_can_wait_for_one_that_was_inserted_after_it() {
    let (store, options, client) = shared().await;
    let insert = "INSERT INTO queue.jobs (id, type) VALUES ('child', 'work'), ('parent', 'work')";
    client.batch_execute(&sql(&options, insert)).await.unwrap();
    client.execute(&sql(&options, WAIT), &[&"parent", &"child"]).await.unwrap();
    for expected in ["parent", "child"] {
        let claimed = store.claim(claim("work", 9)).await.unwrap().jobs;
        assert_eq!(claimed.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), [expected]);
        store.complete(receipt(&claimed[0]), "done".into(), vec![]).await.unwrap();
    }
}

#[test]
async fn jobs_that_form_a_cycle_are_cancelled() {
    let (store, options, client) = shared().await;
    let insert = "INSERT INTO queue.jobs (id, type) SELECT unnest(ARRAY['a', 'b', 'c', 'after c', 'alone']), 'work'";
    client.batch_execute(&sql(&options, insert)).await.unwrap();
    for (parent, child) in [("a", "b"), ("b", "c"), ("c", "a"), ("c", "after c"), ("alone", "alone")] {
        client.execute(&sql(&options, WAIT), &[&parent, &child]).await.unwrap();
    }
    assert!(store.claim(claim("work", 9)).await.unwrap().jobs.is_empty());
    assert_eq!(store.counts().await.unwrap()[&Status::Cancelled], 5);
}

#[test]
async fn a_lease_from_before_a_reset_of_the_table_is_stale() {
    let clock = ManualClock::new(Timestamp::now());
    let options = PostgresOptions { clock: Some(clock.clone()), ..options() };
    let queue = Queue::of(Arc::new(PostgresStore::open(options.clone(), OpenMode::Create).unwrap()));
    let old = queue.running().await;
    let reset = sql(&options, "TRUNCATE queue.jobs RESTART IDENTITY CASCADE");
    connect(url(), "jobq").await.batch_execute(&reset).await.unwrap();
    clock.set(clock.now().after(Duration::from_millis(1)));
    let new = queue.running().await;
    assert_eq!(new.lease.job, old.lease.job);
    assert_eq!(queue.store.complete(receipt(&old), "old".into(), vec![]).await.unwrap(), AttemptWrite::LeaseLost);
    assert_eq!(queue.job(&new.id).await.status, Status::Running);
}

#[test]
async fn the_store_carries_on_after_its_tables_are_truncated() {
    let (store, options, client) = shared().await;
    let queue = Queue::of(Arc::new(store));
    let old = queue.running().await;
    let tables = "SELECT string_agg(format('%I.%I', schemaname, tablename), ', ') FROM pg_tables
                  WHERE schemaname = $1 AND tablename <> 'jobq_queues'";
    let tables: String = client.query_one(tables, &[&options.schema.as_str()]).await.unwrap().get(0);
    client.batch_execute(&format!("TRUNCATE {tables} RESTART IDENTITY")).await.unwrap();

    let new = queue.running().await;
    assert_eq!(new.lease.job, old.lease.job);
    assert_eq!(queue.store.complete(receipt(&new), "new".into(), vec![]).await.unwrap(), AttemptWrite::Done);
    assert_eq!(queue.job(&new.id).await.status, Status::Completed);
    queue.store.health().await.unwrap();
}
