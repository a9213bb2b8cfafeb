//! Deferred jobs, which aren't due yet and are kept in a separate index.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{Claims, DropSteps, Due, Filter, NewJob, Next, Status, Timestamp, WriteContext};
use rusqlite::Connection;

use super::File;
use crate::store::{DAY, HOUR, MayHaveMore, claim, due_in, failure, job, next_in, receipt};

async fn claimed(store: &Arc<SqliteStore>, slots: usize) -> Claims {
    store.claim(claim("work", slots)).await.unwrap()
}

fn next_due(claims: &Claims) -> Option<Duration> {
    next_in(claims, "work").unwrap()
}

fn count(external: &Connection, what: &str) -> i64 {
    external.query_row(&format!("SELECT count(*) FROM jobs WHERE {what}"), [], |row| row.get(0)).unwrap()
}

/// Inserts `rows` jobs of type `work` that are due in an hour, each with its own priority.
fn add_externally(external: &Connection, rows: u32) {
    let insert = "INSERT INTO jobs (type, priority, scheduled_at)
                  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1) SELECT 'work', i, ?2 FROM n";
    external.execute(insert, (rows, Timestamp::now().after(HOUR).as_millis())).unwrap();
}

#[test]
async fn exactly_jobs_due_later_are_deferred() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    let deferred = || count(&external, "deferred");
    store.enqueue(WriteContext::local(), vec![job("work"), due_in(Duration::ZERO)]).await.unwrap();
    let past = NewJob { due: Due::At(Timestamp::from_millis(0)), ..job("work") };
    store.enqueue(WriteContext::local(), vec![past, due_in(DAY), due_in(DAY)]).await.unwrap();
    assert_eq!(deferred(), 2);
    let jobs = claimed(&store, 9).await.jobs;
    assert_eq!(jobs.len(), 3);
    store.fail(WriteContext::local(), receipt(&jobs[0]), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    assert_eq!(deferred(), 2);
    store.fail(WriteContext::local(), receipt(&jobs[1]), failure(Next::Retry(DAY))).await.unwrap();
    store.snooze(WriteContext::local(), receipt(&jobs[2]), DAY).await.unwrap();
    assert_eq!(deferred(), 4);
    store.retry(WriteContext::local(), &jobs[1].id, DropSteps::None).await.unwrap();
    assert_eq!(deferred(), 3);
    let jobs = claimed(&store, 9).await.jobs;
    assert_eq!(jobs.len(), 2);
    store.requeue(receipt(&jobs[0])).await.unwrap();
    store.unclaim(vec![jobs[1].lease.clone()]).await.unwrap();
    assert_eq!((deferred(), claimed(&store, 9).await.jobs.len()), (3, 2));
}

#[test]
async fn lists_counts_and_selections_include_deferred_jobs() {
    let file = File::new();
    let store = file.store();
    let many = "INSERT INTO jobs (type, status, completed_at)
                WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10100) SELECT 'many', 'completed', i FROM n";
    store.enqueue(WriteContext::local(), vec![due_in(DAY), job("work"), due_in(DAY)]).await.unwrap();
    let failed = claimed(&store, 1).await.jobs.remove(0);
    store.fail(WriteContext::local(), receipt(&failed), failure(Next::Retry(DAY))).await.unwrap();
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    file.external().execute(many, []).unwrap();
    for (status, expected) in [(Status::Pending, 3), (Status::Failed, 1)] {
        assert_eq!(store.counts().await.unwrap()[&status], expected);
        for limit in [1, 2, 9] {
            let filter = Filter { states: vec![status], limit, ..Filter::default() };
            let listed = store.list(filter.clone()).await.unwrap().jobs;
            assert_eq!(listed.len() as u64, expected.min(limit as u64));
            assert!(listed.iter().map(|job| job.reference).rev().is_sorted());
            assert_eq!(store.select(filter).await.unwrap().jobs.len(), listed.len());
        }
    }
}

#[test]
async fn many_external_jobs_due_later_are_deferred_by_a_claim() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    add_externally(&external, 2500);
    store.enqueue(WriteContext::local(), vec![NewJob { priority: -9, ..job("work") }]).await.unwrap();
    let first = claimed(&store, 9).await;
    assert_eq!(first.jobs.len(), 1);
    assert!(next_due(&first).is_some_and(|due| due > HOUR / 2 && due <= HOUR), "{first:?}");
    let after_one = count(&external, "deferred");
    assert!((1..2500).contains(&after_one), "{after_one}");
    for _ in 0..3 {
        let claims = claimed(&store, 9).await;
        assert!(claims.jobs.is_empty() && next_due(&claims).is_some_and(|due| due > HOUR / 2), "{claims:?}");
    }
    assert_eq!(count(&external, "NOT deferred AND status = 'pending'"), 0);
}

#[test]
async fn a_few_jobs_due_later_are_not_deferred() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    add_externally(&external, 10);
    // `data_version` changes with each commit of another connection.
    let commits = || external.pragma_query_value(None, "data_version", |row| row.get::<_, i64>(0)).unwrap();
    let before = commits();
    assert!(next_due(&claimed(&store, 9).await).is_some());
    assert_eq!((commits(), count(&external, "deferred")), (before, 0));
}

#[test]
async fn more_jobs_come_due_at_once_than_one_claim_promotes() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    add_externally(&external, 2500);
    external.execute("UPDATE jobs SET deferred = 1, scheduled_at = 1700000000000 + seq", []).unwrap();
    let mut taken = 0;
    for _ in 0..9 {
        let claims = claimed(&store, 1000).await;
        taken += claims.jobs.len();
        assert!(taken == 2500 || next_in(&claims, "work") == Err(MayHaveMore), "{taken}: {:?}", claims.exhausted);
    }
    assert_eq!(taken, 2500);
}
