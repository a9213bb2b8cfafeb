//! Prints the outcome, log and result of each attempt that the daemon records.

use std::sync::Arc;

use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::waits::Suspension;
use jobq_queue::{AttemptRecord, Job, LogCursor, Outcome, Status, Store, StoreError};
use jobq_worker::EndedAttempt;
use tokio::sync::broadcast::{self, error::RecvError};

use super::output::{cell, print_stderr};
use super::render;

/// How many ended attempts may wait to be printed. Beyond that, the oldest are only counted.
const BACKLOG: usize = 1024;

/// The maximum number of characters of a result that are shown.
const MAX_RESULT: usize = 2000;

/// Starts a task that prints the attempts that are sent to the returned channel. It writes to the daemon's log, so a
/// slow terminal can't block the daemon.
pub(crate) fn print_attempts(store: Arc<dyn Store>) -> broadcast::Sender<EndedAttempt> {
    let (sender, mut receiver) = broadcast::channel::<EndedAttempt>(BACKLOG);
    tokio::spawn(async move {
        loop {
            match receiver.recv().await {
                Ok(ended) => {
                    if let Err(error) = print(&*store, &ended).await {
                        tracing::warn!("cannot show an attempt of job {}: {error}", ended.id);
                    }
                }
                Err(RecvError::Lagged(count)) => print_stderr(format!("{count} more attempts ended; see `jobq list`")),
                Err(RecvError::Closed) => return,
            }
        }
    });
    sender
}

async fn print(store: &dyn Store, ended: &EndedAttempt) -> Result<(), StoreError> {
    let page = store.attempt_page(&ended.id, Some(ended.lease - 1)).await?;
    let Some(attempt) = page.attempts.iter().find(|attempt| attempt.lease == ended.lease) else { return Ok(()) };
    let Some(job) = store.find(&ended.id).await? else { return Ok(()) };

    let is_latest = job.lease == attempt.lease;
    let suspension = if is_latest && job.stopped_at_wait { Suspension::read(store, &job.id).await? } else { None };
    print_stderr(headline(&job, attempt, suspension));
    print_log(store, ended).await?;
    if let Some(error) = &attempt.error {
        print_stderr(format!("  error: {}", render::indented(error, 4)));
    }
    if attempt.outcome == Outcome::Completed
        && let Some(result) = &job.result
    {
        print_stderr(format!("  result: {}", cell(result, MAX_RESULT)));
    }
    Ok(())
}

async fn print_log(store: &dyn Store, ended: &EndedAttempt) -> Result<(), StoreError> {
    let mut cursor = LogCursor::default();
    loop {
        let page = store.logs(&ended.id, cursor).await?;
        for line in page.lines.iter().filter(|line| line.lease == ended.lease) {
            print_stderr(format!("  {}", render::indented(&render::log_text(&line.into()), 2)));
        }
        if !page.has_more {
            return Ok(());
        }
        cursor = page.next;
    }
}

fn headline(job: &Job, attempt: &AttemptRecord, suspension: Option<Suspension>) -> String {
    let took = when::took(attempt.duration);
    if let Some(suspension) = suspension {
        return format!("{} {}: suspended after {took}; it waits for {}", job.job_type, job.id, suspension.subject());
    }
    let is_final = job.status == Status::Dead && job.lease == attempt.lease;
    let fate = if is_final { "; the job is dead" } else { "" };
    format!("{} {}: attempt {} {} after {took}{fate}", job.job_type, job.id, attempt.attempt, attempt.outcome.as_str())
}
