//! The log of an attempt that ends while a heartbeat is storing its earlier lines.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;
use std::time::Duration;

use jobq_memory::{MemoryStore, SlowProgress};
use jobq_queue::prelude::*;
use jobq_queue::{JobType, LogCursor, NewJob, Payload, WriteContext};
use jobq_worker::{NativeHandlers, NativeJob, Pool, Setup, WorkerOptions};
use tokio::sync::Notify;

#[tokio::test]
async fn the_log_is_complete_and_in_order_once_the_attempt_has_ended() {
    let began = Arc::new(Notify::new());
    let slow = SlowProgress { latency: Duration::from_millis(200), began: began.clone() };
    let store = Arc::new(MemoryStore::with_slow_progress(slow));
    let job = NewJob::new(JobType::parse("work").unwrap(), Payload::parse("{}".to_owned(), 2).unwrap());
    let id = job.id.clone();
    store.enqueue(WriteContext::local(), vec![job]).await.unwrap();

    let handlers = NativeHandlers::new().on("work", move |job: NativeJob| {
        let began = began.clone();
        async move {
            job.log("first");
            began.notified().await;
            job.log("last");
            Ok(String::new())
        }
    });
    let options = WorkerOptions::default();
    let _pool = Pool::start(Setup { store: store.clone(), handlers: Arc::new(handlers), options, tracer: None });
    while store.attempts(&id).await.unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }

    let log = store.logs(&id, LogCursor::Skip(0)).await.unwrap();
    let messages: Vec<_> = log.lines.iter().map(|line| line.message.as_str()).collect();
    assert_eq!(messages, ["first", "last"]);
}
