//! Activity counts include rows that other programs insert, survive a crash, and cope with very many types.

use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::{Activity, WriteContext};

use super::File;
use crate::store::{HOUR, Queue, claim, job, receipt};

fn queue(file: &File) -> Queue {
    Queue::of(file.store())
}

#[test]
async fn jobs_that_other_programs_insert_count_when_they_were_created() {
    let file = File::new();
    let queue = queue(&file);
    let insert = "INSERT INTO jobs (type, created_at) VALUES ('work', unixepoch() * 1000 - 3 * 3600000), ('work', 5), ('work', 1 << 60)";
    file.external().execute(insert, []).unwrap();
    file.external().execute("INSERT INTO jobs (type) VALUES ('work')", []).unwrap();
    let found = [HOUR, 4 * HOUR, Duration::MAX].map(|last| queue.activity("work", last));
    let [hour, four_hours, ever] = found;
    assert_eq!((hour.await.enqueued, four_hours.await.enqueued, ever.await.enqueued), (2, 3, 4));
}

#[test]
async fn every_committed_attempt_counts_although_the_process_was_killed() {
    let file = File::new();
    let store = file.store();
    store.enqueue(WriteContext::local(), vec![job("work"), job("work")]).await.unwrap();
    for claimed in store.claim(claim("work", 2)).await.unwrap().jobs {
        store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
    }
    // Copying the files of an open store gives the state that a crash would leave.
    let copy = File::new();
    for suffix in ["", "-wal"] {
        let name = |file: &File| format!("{}{suffix}", file.path().display());
        std::fs::copy(name(&file), name(&copy)).unwrap();
    }
    let activity = queue(&copy).activity("work", HOUR).await;
    assert_eq!((activity.enqueued, activity.completed()), (2, 2));
}

#[test]
async fn types_beyond_the_first_count_together() {
    let file = File::new();
    let queue = queue(&file);
    let extra = 3;
    for number in 0..Activity::MAX_TYPES + extra {
        let name = format!("type-{number}");
        queue.store.enqueue(WriteContext::local(), vec![job(&name)]).await.unwrap();
        let claimed = queue.store.claim(claim(&name, 1)).await.unwrap().jobs.remove(0);
        queue.store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
    }
    assert_eq!(queue.activity("type-0", HOUR).await.completed(), 1);
    assert_eq!(queue.activity(Activity::OTHER_TYPES, HOUR).await.completed(), extra);
}

#[test]
async fn two_stores_count_each_attempt_once() {
    let file = File::new();
    let mut tasks = Vec::new();
    for store in [file.store(), file.store()] {
        tasks.push(tokio::spawn(async move {
            for _ in 0..50 {
                store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
                for claimed in store.claim(claim("work", 1)).await.unwrap().jobs {
                    store.complete(receipt(&claimed), String::new(), vec![]).await.unwrap();
                }
            }
        }));
    }
    for task in tasks {
        task.await.unwrap();
    }
    let completed: i64 = file
        .external()
        .query_row("SELECT count(*) FROM jobs WHERE status = 'completed'", [], |row| row.get(0))
        .unwrap();
    let activity = queue(&file).activity("work", HOUR).await;
    assert_eq!((activity.enqueued, activity.completed()), (100, completed as u64));
}
