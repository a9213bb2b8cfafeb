//! Reports incidents to the configured URLs. [`decide`] chooses what to send and when. Each message is a `webhook` job,
//! so it is signed, retried and recorded.
//!
//! Every daemon does this. [`Maintenance::advance_hook`](jobq_queue::Maintenance::advance_hook) lets only the first one
//! enqueue a message.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{HookAdvance, HookState, Incident, NewJob, Payload, Priority, StoreError, Tags};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::oldest_due::DueAges;
use super::repeated_error::RepeatedError;
use super::writes::Writes;
use crate::machine::hooks::{Decision, Message, decide};
use crate::state::PoolState;
use crate::telemetry::headline::headline;
use crate::{HookOptions, JobTypes, WorkerOptions};

/// A write to the queue triggers a poll, but no sooner than this after the previous poll. This is also the pause after
/// an error.
const COOLDOWN: Duration = Duration::from_secs(1);

/// The longest pause between two polls, which applies while nothing is written to the queue.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);

/// The maximum number of jobs or versions that a message lists one by one.
const LISTED: usize = 20;

/// The payload limit, in bytes, for the job that delivers a message. It is far larger than any message.
const MAX_MESSAGE: usize = 1 << 20;

/// Sends the notifications of all configured hooks until the task is cancelled.
pub(crate) async fn run(
    pool: Arc<PoolState>,
    mut options: watch::Receiver<Arc<WorkerOptions>>,
    mut oldest_due: watch::Receiver<DueAges>,
) {
    let mut writes = Writes::of(&pool);
    let mut errors = RepeatedError::default();
    loop {
        let hooks = options.borrow_and_update().hooks.clone();
        if hooks.is_empty() {
            if options.changed().await.is_err() {
                return;
            }
            continue;
        }
        let polled_at = Instant::now();
        let ages = oldest_due.borrow_and_update().clone();
        let mut pause = MAX_POLL_INTERVAL;
        for hook in &hooks {
            match poll(&pool, hook, ages.as_deref()).await {
                Ok(wait) => pause = pause.min(wait),
                Err(error) => {
                    errors.failed(&pool, format_args!("notify hook `{}`", hook.name), &error);
                    pause = COOLDOWN;
                }
            }
        }
        tokio::select! {
            () = writes.next(polled_at + COOLDOWN) => {}
            Ok(()) = oldest_due.changed() => {}
            Ok(()) = options.changed() => {}
            () = sleep(pause) => {}
        }
    }
}

/// Reports new events to a hook, and returns the delay until the next poll.
async fn poll(
    pool: &PoolState,
    hook: &HookOptions,
    oldest_due: Option<&[(String, Duration)]>,
) -> Result<Duration, StoreError> {
    let pending = pool.store.pending_hook_events(&hook.name).await?;
    let (after, message) = match decide(hook, &pending, oldest_due) {
        Decision::Idle => return Ok(MAX_POLL_INTERVAL),
        Decision::Wait(wait) => return Ok(wait),
        Decision::Advance(after, message) => (after, message),
    };
    let message = message.map(|message| favour_operator(message, &pool.job_types.load()));
    let job = message.and_then(|message| job(hook, &message, pool.worker.as_str()));
    let is_message = job.is_some();
    let advance = HookAdvance { hook: hook.name.clone(), before: pending.state, after, job };
    if pool.store.advance_hook(advance).await? && is_message {
        tracing::info!(hook = %hook.name, "notification enqueued as a job of type `{}`", hook.job_type);
        pool.wakeups.wake_dispatcher();
    }
    Ok(COOLDOWN)
}

/// Reorders a message so that tenants can't push the operator's own types out of its short lists, which show the last
/// deaths and the first late types.
fn favour_operator(mut message: Message, job_types: &JobTypes) -> Message {
    message.died.sort_by_key(|incident| job_types.resolve(&incident.job_type).tenant().is_none());
    message.late.sort_by_key(|(job_type, _)| job_types.resolve(job_type).tenant().is_some());
    message
}

/// Builds the job that delivers a message. It has the highest priority, since a backlog may be the problem to report.
fn job(hook: &HookOptions, message: &Message, daemon: &str) -> Option<NewJob> {
    let payload = json!({ "url": hook.url, "body": body(hook, message, daemon) }).to_string();
    let mut tags = Tags::default();
    tags.set(HookState::TAG, &hook.name).ok()?;
    let payload = Payload::parse(payload, MAX_MESSAGE).ok()?;
    Some(NewJob { tags, priority: Priority::MAX, ..NewJob::new(hook.job_type.clone(), payload) })
}

/// Builds the JSON that is posted to the hook's URL.
fn body(hook: &HookOptions, message: &Message, daemon: &str) -> Value {
    let describe = |Incident { job_type, job_id, at, error, .. }: &Incident| json!({ "type": job_type, "id": job_id, "at": at.to_string(), "error": error });
    let last_dead: Vec<Value> = message.died.iter().rev().take(LISTED).map(describe).collect();
    let late_types: Vec<&String> = message.late.iter().take(LISTED).map(|(job_type, _)| job_type).collect();
    let late = message.late.first();
    json!({
        "text": text(message),
        "hook": hook.name,
        "daemon": daemon,
        "dead": { "count": message.died.len(), "last": last_dead },
        "late": late.map(|(job_type, age)| json!({ "type": job_type, "due_for_ms": age.as_millis() as u64, "types": late_types })),
    })
}

/// Returns a one-line, human-readable summary.
fn text(message: &Message) -> String {
    let mut parts = Vec::new();
    let error = |incident: &Incident| {
        let line = incident.error.as_deref().map(headline).unwrap_or_default();
        if line.is_empty() { line } else { format!(": {line}") }
    };
    if let Some(last) = message.died.last() {
        parts.push(match message.died.len() {
            1 => format!("job {} of type {} is dead{}", last.job_id, last.job_type, error(last)),
            count => {
                format!("{count} jobs are dead, most recently {} of type {}{}", last.job_id, last.job_type, error(last))
            }
        });
    }
    for (job_type, age) in message.late.iter().take(LISTED) {
        let age = jobq_duration::format(Duration::from_secs(age.as_secs()));
        parts.push(format!("a job of type {job_type} has been due for {age}"));
    }
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use jobq_queue::Timestamp;

    use super::*;

    fn incident(job_id: &str, error: &str) -> Incident {
        let at = Timestamp::from_millis(1_800_000_000_000);
        let job_type = "mail".to_owned();
        Incident { number: 1, at, job_type, job_id: job_id.into(), error: Some(error.into()) }
    }

    #[test]
    fn the_text_says_everything_in_a_line() {
        let died = incident("0193a5c2", "no such user\nat mail.rs:3");
        let message =
            Message { died: vec![died.clone(); 3], late: vec![("report".into(), Duration::from_millis(300_512))] };
        assert_eq!(
            text(&message),
            "3 jobs are dead, most recently 0193a5c2 of type mail: no such user; a job of type report has been due for 5m"
        );
        let one = Message { died: vec![died], ..Message::default() };
        assert_eq!(text(&one), "job 0193a5c2 of type mail is dead: no such user");
    }
}
