//! An attempt's timeout while the database is unavailable, here because another connection holds SQLite's lock.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenMode, QueueOptions, SqliteStore};
use jobq_queue::{JobType, NewJob, Outcome, Payload, RetryPolicy, WriteContext};
use jobq_sandbox::Limits;
use jobq_worker::{JobError, JobTypeOptions, JobTypes, NativeHandlers, NativeJob, Pool, Setup, WorkerOptions};
use rusqlite::Connection;

const TIMEOUT: Duration = Duration::from_secs(2);
const HOUR: Duration = Duration::from_secs(3600);

/// Takes the write lock of the database whose path is the job's payload.
fn lock(job: &NativeJob) -> Connection {
    let path: PathBuf = serde_json::from_str(&job.call.payload).unwrap();
    let connection = Connection::open(path).unwrap();
    connection.execute_batch("BEGIN IMMEDIATE").unwrap();
    connection
}

/// Runs a step at whose end the database is locked for longer than the attempt has left.
async fn pay_before_an_outage(job: &NativeJob) -> Result<(), JobError> {
    let pay = || async {
        let connection = lock(job);
        tokio::spawn(async move {
            tokio::time::sleep(TIMEOUT).await;
            drop(connection);
        });
        Ok::<_, JobError>(())
    };
    job.step_once("pay", pay).await?;
    Ok(())
}

/// Runs one attempt of the type `work`, and returns its outcome and how many of its steps were stored.
async fn run(handlers: NativeHandlers, max_timeout: Duration) -> (Outcome, usize) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("q.db");
    let store = Arc::new(SqliteStore::open(QueueOptions::new(&path), OpenMode::Create).unwrap());
    let payload = Payload::parse(serde_json::to_string(&path).unwrap(), 4096).unwrap();
    let job = NewJob::new(JobType::parse("work").unwrap(), payload);
    let id = job.id.clone();
    store.enqueue(WriteContext::local(), vec![job]).await.unwrap();

    let limits = Limits { timeout: TIMEOUT, ..Limits::default() };
    let policy = RetryPolicy { max_attempts: 1, ..RetryPolicy::default() };
    let defaults = JobTypeOptions { limits, policy, max_timeout, ..JobTypeOptions::default() };
    let options = WorkerOptions { job_types: JobTypes::new(defaults), ..WorkerOptions::default() };
    let _pool = Pool::start(Setup { store: store.clone(), handlers: Arc::new(handlers), options, tracer: None });
    loop {
        if let Some(attempt) = store.attempts(&id).await.unwrap().first() {
            let steps = store.steps(&id).await.unwrap();
            return (attempt.outcome, steps.iter().filter(|step| step.finished_at.is_some()).count());
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test]
async fn waiting_to_store_a_step_does_not_use_up_the_timeout() {
    let handlers = NativeHandlers::new().on("work", |job: NativeJob| async move {
        pay_before_an_outage(&job).await?;
        assert!(!job.remaining().is_zero());
        job.step("ship", || async { Ok::<_, JobError>(()) }).await?;
        Ok(String::new())
    });
    assert_eq!(run(handlers, HOUR).await, (Outcome::Completed, 2));
}

#[tokio::test]
async fn the_timeout_applies_again_after_an_outage() {
    let handlers = NativeHandlers::new().on("work", |job: NativeJob| async move {
        pay_before_an_outage(&job).await?;
        std::future::pending().await
    });
    assert_eq!(run(handlers, HOUR).await, (Outcome::TimedOut, 1));
}

#[tokio::test]
async fn a_handler_that_waits_for_its_own_lock_still_times_out() {
    let handlers = NativeHandlers::new().on("work", |job: NativeJob| async move {
        let _connection = lock(&job);
        job.step("blocked", || async { Ok::<_, JobError>(()) }).await?;
        Ok(String::new())
    });
    assert_eq!(run(handlers, TIMEOUT).await, (Outcome::TimedOut, 0));
}
