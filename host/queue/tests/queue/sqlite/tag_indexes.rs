//! The indexes of `queue.indexed_tags`.

use jobq_queue::prelude::*;
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{Filter, RetentionByType, Tags};

use super::File;

const JOBS: i64 = 12_000;

/// Returns a queue whose oldest job has the customer `42`. Every other job has its own.
fn queue() -> File {
    let file = File::new();
    drop(file.store());
    let jobs = r#"
        INSERT INTO jobs (type, tags) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
        SELECT 'work', iif(i = 1, '{"cust\u006fmer": "42"}', json_object('customer', 'c' || i)) FROM n"#;
    file.external().execute(jobs, [JOBS]).unwrap();
    file
}

fn indexed(file: &File) -> i64 {
    file.external().query_row("SELECT count(*) FROM jobs__tagged", [], |row| row.get(0)).unwrap()
}

async fn finish(store: &SqliteStore) {
    while store.prune(RetentionByType::default(), 100).await.unwrap().more {}
}

/// Returns how many jobs have the customer `42`, and whether they were found without looking at others.
async fn find(store: &SqliteStore) -> (usize, bool) {
    let mut tags = Tags::default();
    tags.set("customer", "42").unwrap();
    let mut filter = Filter { tags, limit: 5, ..Filter::default() };
    let mut found = 0;
    let mut has_scanned = false;
    loop {
        let page = store.summaries(filter.clone()).await.unwrap();
        found += page.jobs.len();
        has_scanned |= page.compared > 5;
        filter.after = page.next;
        if filter.after.is_none() {
            return (found, !has_scanned);
        }
    }
}

#[test]
async fn an_index_is_filled_in_batches_and_used_once_it_is_complete() {
    let file = queue();
    let store = file.store();
    store.index_tags(vec!["customer".to_owned()]).await.unwrap();
    assert!((1..JOBS / 2).contains(&indexed(&file)), "one transaction does only part of the work");
    assert_eq!(find(&store).await, (1, false));

    let meanwhile = r#"INSERT INTO jobs (type, tags) VALUES ('work', '{"customer": "42", "other": "1"}');
                       UPDATE jobs SET tags = '{"customer": "42"}' WHERE seq IN (2, 11000);
                       DELETE FROM jobs WHERE seq IN (3, 11001)"#;
    file.external().execute_batch(meanwhile).unwrap();
    store.close().await;
    let store = file.store();
    finish(&store).await;
    assert_eq!(find(&store).await, (4, true));
    assert_eq!(indexed(&file), JOBS - 1);

    let external = file.external();
    let version = || external.query_row("PRAGMA data_version", [], |row| row.get::<_, i64>(0)).unwrap();
    let before = version();
    store.index_tags(vec!["customer".to_owned()]).await.unwrap();
    assert_eq!(version(), before, "nothing to do");
}

#[test]
async fn a_removed_index_is_no_longer_used_and_its_values_are_deleted() {
    let file = queue();
    let store = file.store();
    store.index_tags(vec!["customer".to_owned()]).await.unwrap();
    finish(&store).await;

    store.index_tags(Vec::new()).await.unwrap();
    assert_eq!(find(&store).await, (1, false));
    finish(&store).await;
    assert_eq!(indexed(&file), 0);
}
