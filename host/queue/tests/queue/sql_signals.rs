//! Signals that an application inserts with SQL. The model test compares the remaining cases with the store's own
//! rules.

use std::time::Duration;

use jobq_harness::Backend;
use jobq_queue::{ChangeCursor, Id, ManualClock, Signal, Timestamp};

use crate::model::backend::{self, Application};
use crate::store::signals::suspend;
use crate::store::{HOUR, Queue};

async fn open() -> (Queue, Application) {
    let (store, application) = backend::open(Backend::current(), ManualClock::new(Timestamp::now().after(HOUR))).await;
    (Queue::of(store), application)
}

fn insert(id: &Id, name: &str, value: &str) -> String {
    format!(
        r#"INSERT INTO "Order__signals" (seq, name, value) VALUES ((SELECT seq FROM "Order" WHERE id = '{id}'), '{name}', '{value}')"#
    )
}

#[test]
async fn only_a_committed_signal_wakes_its_job_and_an_idle_daemon_notices_it() {
    let (queue, application) = open().await;
    let job = queue.running().await;
    suspend(&queue, &job, None).await;
    let sql = format!("BEGIN; {}; ROLLBACK", insert(&job.id, "go", "0"));
    application.execute(&sql, &sql).await;

    let sql = insert(&job.id, "go", "1");
    let poll = Duration::from_millis(10);
    let mut cursor = queue.store.wait_for_change(ChangeCursor::default(), poll, poll).await.unwrap();
    assert!(queue.claim(1).await.is_empty());
    application.execute(&sql, &sql).await;
    loop {
        cursor = queue.store.wait_for_change(cursor, poll, poll).await.unwrap();
        if !queue.claim(1).await.is_empty() {
            break;
        }
    }
    assert_eq!(queue.store.waits(&job.id).await.unwrap().signals[0].preview, "1");
}

#[test]
async fn bad_signals_are_refused_at_the_same_limits_as_in_the_store() {
    let (queue, application) = open().await;
    let id = queue.running().await.id;
    let run = async |sql: String| application.try_execute(&sql, &sql).await;
    let name = "n".repeat(Signal::MAX_NAME);
    let value = format!("\"{}\"", "v".repeat(Signal::MAX_VALUE - 2));
    for (sql, expected) in [
        (insert(&Id::stored("nobody"), "go", "1"), "there is no such job"),
        (insert(&id, "", "1"), "name must have 1 to 128 bytes"),
        (insert(&id, &format!("{name}n"), "1"), "name must have 1 to 128 bytes"),
        (insert(&id, "go", "{"), "json"),
        (insert(&id, "go", &format!("{value} ")), "at most 256 kib"),
    ] {
        let error = run(sql).await.unwrap_err().to_lowercase();
        assert!(error.contains(expected), "{expected}: {error:.300}");
    }
    run(insert(&id, &name, &value)).await.unwrap();
    for number in 1..Signal::MAX_PER_JOB {
        run(insert(&id, &number.to_string(), "1")).await.unwrap();
    }
    assert!(run(insert(&id, "one more", "1")).await.unwrap_err().contains("too many signals"));
    run(insert(&id, "7", "1") + " ON CONFLICT DO NOTHING").await.unwrap();
    assert_eq!(queue.store.waits(&id).await.unwrap().signals.len(), Signal::MAX_PER_JOB);
}

#[test]
async fn a_repeated_signal_must_have_the_same_value_apart_from_whitespace() {
    let (queue, application) = open().await;
    let id = queue.running().await.id;
    let send = async |value: &str| {
        let sql = insert(&id, "go", value) + " ON CONFLICT DO NOTHING";
        application.try_execute(&sql, &sql).await
    };
    let first = r#"{"by":"a \" b","sum":[1,2]}"#;
    send(first).await.unwrap();
    send(r#" { "by": "a \" b", "sum": [1, 2] }"#).await.unwrap();
    for other in [r#"{"by":"a \"b","sum":[1,2]}"#, r#"{"by":"a \" b","sum":[12]}"#, "null"] {
        assert!(send(other).await.unwrap_err().contains("with another value"), "{other}");
    }
    assert_eq!(queue.store.waits(&id).await.unwrap().signals[0].preview, first);
}

#[test]
async fn signals_are_deleted_with_their_job() {
    let (queue, application) = open().await;
    let job = queue.running().await;
    let again =
        format!(r#"INSERT INTO "Order" (seq, id, type) VALUES ({}, '{}', 'work')"#, job.lease.job.seq(), job.id);
    let sql = format!(r#"{}; DELETE FROM "Order"; {again}"#, insert(&job.id, "go", "1"));
    application.execute(&sql, &sql).await;
    assert_eq!(queue.store.waits(&job.id).await.unwrap().signals, []);
}
