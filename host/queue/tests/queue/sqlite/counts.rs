//! The number of completed jobs stays correct, whichever program inserts or deletes them.

use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{Retention, Status, WriteContext};
use rusqlite::Connection;

use super::File;
use crate::store::{HOUR, claim, job, receipt};

async fn completed(store: &SqliteStore) -> u64 {
    let counts = store.counts().await.unwrap();
    assert_eq!(store.overview().await.unwrap().counts, counts);
    counts.get(&Status::Completed).copied().unwrap_or_default()
}

/// Lets the store bring its counts up to date.
async fn run_upkeep(store: &SqliteStore) {
    while store.prune(Retention::default().into(), 1).await.unwrap().more {}
}

/// Inserts `count` jobs that completed 1, 2, 3 ... milliseconds after the time `after`.
fn insert(external: &Connection, count: u32, after: i64) {
    let insert = "INSERT INTO jobs (type, status, completed_at)
                  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
                  SELECT 'old', 'completed', ?2 + i FROM n";
    external.execute(insert, (count, after)).unwrap();
}

#[test]
async fn completed_jobs_are_counted_whoever_inserts_and_deletes_them() {
    let file = File::new();
    let later = 1_700_000_000_000;
    let store = file.store();
    let external = file.external();
    insert(&external, 30_000, later);
    assert_eq!(completed(&store).await, 30_000);
    run_upkeep(&store).await;
    assert_eq!(completed(&store).await, 30_000);

    insert(&external, 500, later - HOUR.as_millis() as i64);
    assert_eq!(completed(&store).await, 30_500, "before the watermark");
    external.execute("DELETE FROM jobs WHERE seq > 30400 OR seq <= 200", []).unwrap();
    assert_eq!(completed(&store).await, 30_200);
    run_upkeep(&store).await;
    assert_eq!(completed(&store).await, 30_200);

    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    let claimed = store.claim(claim("work", 1)).await.unwrap().jobs.remove(0);
    store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
    assert_eq!(completed(&store).await, 30_201);
    let all = Retention { completed: Some(Duration::ZERO), ..Retention::default() };
    while store.prune(all.into(), 1_000).await.unwrap().more {}
    assert_eq!(completed(&store).await, 0);
}

#[test]
async fn jobs_that_another_program_takes_out_of_completed_are_noticed_by_the_next_daemon() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    insert(&external, 300, 1_700_000_000_000);
    run_upkeep(&store).await;
    external.execute("UPDATE jobs SET status = 'pending', completed_at = NULL WHERE seq <= 100", []).unwrap();
    let next = file.store();
    run_upkeep(&next).await;
    assert_eq!(completed(&store).await, 200);
}
