//! Logs, attempts and lists of jobs are read in pages that are limited in rows and in bytes.

use std::time::Duration;

use jobq_queue::model::page_size::{HISTORY_BYTES, JOB_BYTES, LOG_LINES};
use jobq_queue::{AttemptFailure, AttemptRecord, Filter, Id, LogCursor, NewJob, Next, Payload, Receipt, WriteContext};

use super::{Queue, failure, job, line, receipt};

/// Runs an attempt that logs `messages` and leaves the job due again.
async fn log_in_new_attempt(queue: &Queue, messages: &[String]) {
    let claimed = queue.claim(1).await.remove(0);
    let lines = messages.iter().map(|message| line(message)).collect();
    queue
        .store
        .fail(WriteContext::local(), Receipt { lines, ..receipt(&claimed) }, failure(Next::Retry(Duration::ZERO)))
        .await
        .unwrap();
}

/// Returns the messages of each page from `cursor` on.
async fn log_pages(queue: &Queue, id: &Id, mut cursor: LogCursor) -> Vec<Vec<String>> {
    let mut pages = Vec::new();
    loop {
        let page = queue.store.logs(id, cursor).await.unwrap();
        pages.push(page.lines.into_iter().map(|line| line.message).collect());
        cursor = page.next;
        if !page.has_more {
            return pages;
        }
    }
}

fn numbers(count: usize) -> Vec<String> {
    (0..count).map(|number| number.to_string()).collect()
}

#[test]
async fn a_page_of_a_log_is_limited_in_lines_and_in_bytes() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let mut messages = numbers(LOG_LINES + 1);
    messages.extend([HISTORY_BYTES + 1, HISTORY_BYTES / 2, HISTORY_BYTES / 2, 1].map(|len| "x".repeat(len)));
    log_in_new_attempt(&queue, &messages).await;
    let pages = log_pages(&queue, &id, LogCursor::default()).await;
    assert_eq!(pages.iter().map(Vec::len).collect::<Vec<_>>(), [LOG_LINES, 1, 1, 2, 1]);
    assert!(pages.concat() == messages);
}

#[test]
async fn a_log_cursor_keeps_its_place_when_old_attempts_are_deleted() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    log_in_new_attempt(&queue, &numbers(2)).await;
    log_in_new_attempt(&queue, &numbers(LOG_LINES)).await;
    let cursor = queue.store.logs(&id, LogCursor::default()).await.unwrap().next;
    for _ in 1..AttemptRecord::KEPT {
        log_in_new_attempt(&queue, &[]).await;
    }
    assert_eq!(log_pages(&queue, &id, cursor).await, [&numbers(LOG_LINES)[LOG_LINES - 2..]]);

    // The next attempt makes the job lose its last lines, so later ones are numbered from the start again.
    log_in_new_attempt(&queue, &[]).await;
    log_in_new_attempt(&queue, &numbers(1)).await;
    assert_eq!(log_pages(&queue, &id, cursor).await, [["0"]]);
}

#[test]
async fn a_page_of_attempts_is_limited_by_the_size_of_their_errors() {
    let queue = Queue::fresh();
    let id = queue.add(job("work")).await;
    let errors = [1, 1, HISTORY_BYTES + 1, 1].map(|len| "x".repeat(len));
    for error in &errors {
        let claimed = queue.claim(1).await.remove(0);
        let failure = AttemptFailure { error: error.clone(), ..failure(Next::Retry(Duration::ZERO)) };
        queue.store.fail(WriteContext::local(), receipt(&claimed), failure).await.unwrap();
    }
    let (_, first) = queue.store.history(&id).await.unwrap().unwrap();
    let second = queue.store.attempt_page(&id, first.next).await.unwrap();
    let third = queue.store.attempt_page(&id, second.next).await.unwrap();
    assert_eq!([first.attempts.len(), second.attempts.len(), third.attempts.len()], [2, 1, 1]);
    assert_eq!(third.next, None);
    let all = queue.store.attempts(&id).await.unwrap();
    assert!(all.into_iter().filter_map(|attempt| attempt.error).eq(errors));
}

#[test]
async fn a_page_of_jobs_ends_early_if_they_are_large() {
    let queue = Queue::fresh();
    let mut ids = Vec::new();
    for len in [1, JOB_BYTES / 2, JOB_BYTES / 2, 1] {
        let payload = Payload::parse(format!("\"{}\"", "x".repeat(len)), usize::MAX).unwrap();
        ids.insert(0, queue.add(NewJob { payload, ..job("work") }).await);
    }
    let first = queue.store.list(Filter::default()).await.unwrap();
    let second = queue.store.list(Filter { after: first.next, ..Filter::default() }).await.unwrap();
    assert_eq!((first.jobs.len(), second.next), (2, None));
    assert!(first.jobs.into_iter().chain(second.jobs).map(|job| job.id).eq(ids));
    assert_eq!(queue.store.summaries(Filter::default()).await.unwrap().jobs.len(), 4);
}
