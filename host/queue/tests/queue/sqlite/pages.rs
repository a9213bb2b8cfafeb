//! How many pages operations write.

use jobq_queue::prelude::*;
use jobq_queue::{Claim, NewJob, Payload, WorkerName, WriteContext};
use rusqlite::Connection;

use super::File;
use crate::store::{claim, job, receipt};

const PAGE: usize = 4096;

fn job_of_pages(pages: usize) -> NewJob {
    // The text varies, so that shifting it within the row changes every page.
    let text: String = ('a'..='w').cycle().take(pages * PAGE).collect();
    NewJob { payload: Payload::parse(format!("\"{text}\""), usize::MAX).unwrap(), ..job("work") }
}

/// The length of the write-ahead log, in pages.
fn log_length(db: &Connection) -> u32 {
    db.query_row("PRAGMA wal_checkpoint(NOOP)", [], |row| row.get(1)).unwrap()
}

#[test]
async fn the_first_attempt_does_not_write_the_payload_again() {
    // SQLite needs an extra header byte for a string of more than 57 bytes, which includes the padding column. These
    // sizes lie on both sides of that limit.
    for (worker, result) in [(20, 0), (20, 57), (20, 58), (20, 80), (57, 30), (58, 30)] {
        let file = File::new();
        let store = file.store();
        let db = file.external();
        store.enqueue(WriteContext::local(), vec![job_of_pages(100)]).await.unwrap();
        let before = log_length(&db);
        let request = Claim { worker: WorkerName::new("w".repeat(worker)), ..claim("work", 1) };
        let claimed = store.claim(request).await.unwrap().jobs.remove(0);
        store.complete(receipt(&claimed), "r".repeat(result), vec![]).await.unwrap();
        let written = log_length(&db) - before;
        assert!(written < 50, "{written} pages for a worker of {worker} bytes and a result of {result}");
    }
}

#[test]
async fn the_log_is_reset_after_a_burst() {
    let file = File::new();
    let store = file.store();
    let db = file.external();
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    store.enqueue(WriteContext::local(), (0..45).map(|_| job_of_pages(100)).collect()).await.unwrap();
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    assert!(log_length(&db) < 100, "{} pages", log_length(&db));
}
