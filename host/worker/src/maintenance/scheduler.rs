//! Enqueues scheduled jobs.
//!
//! Several daemons may serve a schedule. [`Scheduler::tick`](jobq_queue::Scheduler::tick) lets only the first one
//! enqueue an occurrence.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Due, DueSchedules, Enqueued, NewJob, Schedule, Schedules, StoreError, Tick, Ticked, Timestamp};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::repeated_error::RepeatedError;
use super::writes::Writes;
use crate::machine::schedule::{Decision, DueOccurrences, decide};
use crate::state::PoolState;
use crate::{DeploymentGate, GateError, Room, WorkerOptions};

/// A write to the queue triggers a poll, but no sooner than this after the previous poll. This is also the pause after
/// an error.
const COOLDOWN: Duration = Duration::from_secs(1);

/// The longest pause between two polls. If the system clock is changed during a pause, an occurrence can become due
/// earlier than expected, and is then noticed within this time.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);

/// Enqueues scheduled jobs until the task is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>) {
    let mut settings = pool.shared.written.subscribe();
    let mut last_poll = None;
    let mut writes = Writes::of(&pool);
    let mut tenants = pool.job_types.load().tenants.changes();
    let mut errors = RepeatedError::default();
    pool.shared.first_written().await;
    loop {
        let polled_at = Instant::now();
        let Some(written) = settings.borrow_and_update().clone() else { return };
        let next = match poll(&pool, &mut last_poll, &written.options).await {
            Ok(pause) => {
                errors.succeeded();
                pool.lifecycle.set_schedules_ready();
                polled_at + pause
            }
            Err(error) => {
                errors.failed(&pool, "enqueue scheduled jobs", &error);
                last_poll = None;
                Instant::now() + COOLDOWN
            }
        };
        tokio::select! {
            () = tokio::time::sleep_until(next) => {}
            () = writes.next(polled_at + COOLDOWN) => {}
            _ = tenants.changed() => tokio::time::sleep_until(next.min(polled_at + COOLDOWN)).await,
            _ = settings.changed() => {}
        }
    }
}

/// Returns the schedules that need attention. These are all of them at first and after the clock has been set back,
/// because a stored occurrence may then lie too far ahead. `last_poll` is the time by the store's clock.
async fn read(pool: &PoolState, last_poll: &mut Option<Timestamp>) -> Result<DueSchedules, StoreError> {
    let due = pool.store.due_schedules().await?;
    if last_poll.replace(due.now).is_some_and(|last_poll| last_poll <= due.now) {
        return Ok(due);
    }
    let Schedules { now, all } = pool.store.schedules().await?;
    Ok(DueSchedules { now, due: all, next_at: None })
}

/// Returns whether this daemon enqueues the jobs of `schedule`. Every daemon serves the schedules of applications, but
/// only the configured ones that it defines itself. The occurrences of a suspended tenant stay due.
fn is_served(schedule: &Schedule, options: &WorkerOptions) -> bool {
    if options.job_types.resolve(&schedule.spec.job_type).suspension().is_some() {
        return false;
    }
    let Some(specs) = &options.schedules else { return true };
    !schedule.is_from_settings || specs.iter().any(|spec| spec.name == schedule.spec.name)
}

/// Enqueues the jobs that are due, and returns the time until the next poll.
async fn poll(
    pool: &Arc<PoolState>,
    last_poll: &mut Option<Timestamp>,
    options: &WorkerOptions,
) -> Result<Duration, StoreError> {
    let DueSchedules { now, due, next_at } = read(pool, last_poll).await?;
    // A schedule may belong to a tenant that this daemon doesn't know yet.
    if !due.is_empty() {
        options.job_types.tenants.refresh(&*pool.store).await?;
    }
    let mut pause = next_at.map_or(MAX_POLL_INTERVAL, |next_at| next_at.since(now).min(MAX_POLL_INTERVAL));
    let mut ticks = JoinSet::new();
    for schedule in due.into_iter().filter(|schedule| is_served(schedule, options)) {
        let next_at = match decide(&schedule, now) {
            Decision::Wait(next_at) => next_at,
            Decision::Tick(due) => {
                let next_at = due.next_at;
                ticks.spawn(tick(pool.clone(), schedule, due));
                next_at
            }
            Decision::Refuse(error) => {
                record_error(pool, &schedule.spec.name, &error).await?;
                None
            }
        };
        if let Some(next_at) = next_at {
            pause = pause.min(next_at.since(now));
        }
    }

    // Wait for every schedule's write, even after one has failed. Dropping `ticks` would abort the rest.
    let mut result = Ok(pause);
    while let Some(ticked) = ticks.join_next().await {
        match ticked.unwrap_or(Err(StoreError::Closed)) {
            Ok(true) => {}
            // The schedule may only have been locked, and nothing announces that a lock has been released.
            Ok(false) => result = result.map(|pause| pause.min(COOLDOWN)),
            Err(error) => result = Err(error),
        }
    }
    result
}

/// Enqueues a schedule's due occurrences. Returns `false` if the schedule has changed since it was read, is locked,
/// or has to wait for room.
async fn tick(pool: Arc<PoolState>, schedule: Schedule, mut due: DueOccurrences) -> Result<bool, StoreError> {
    let name = schedule.spec.name.clone();
    let all = due.occurrences.len();
    let _room = match reserve(&pool, &mut due).await {
        Ok(room) => room,
        // Without room, the occurrences stay due, and the schedule's `missed` policy applies once there is some.
        Err(GateError::Denied(denial)) => return record_error(&pool, &name, &denial.to_string()).await.map(|()| false),
        Err(GateError::Store(error)) => return Err(error),
    };

    let DueOccurrences { plan, occurrences, missed_since, last_at, next_at } = due;
    let is_complete = occurrences.len() == all;
    let priority = pool.job_types.load().resolve(plan.job_type().as_str()).options.priority;
    let jobs: Vec<NewJob> =
        occurrences.into_iter().map(|occurrence| plan.job(Due::At(plan.due(occurrence)), priority)).collect();
    let jobs = match pool.store.tick(Tick { schedule, next_at, last_at, jobs }).await {
        Ok(Ticked::Done(jobs)) => jobs,
        Ok(Ticked::Outdated) => return Ok(false),
        Err(StoreError::Refused(reason)) => {
            record_error(&pool, &name, &format!("the table refuses its job: {reason}")).await?;
            return Ok(true);
        }
        Err(error) => return Err(error),
    };
    let added = jobs.iter().filter(|job| matches!(job, Enqueued::Added(_))).count();
    if added > 0 {
        pool.wakeups.wake_dispatcher();
    }
    if let Some(since) = missed_since {
        tracing::info!(schedule = %name, jobs = added, "occurrences missed since {since}: no daemon was running");
    }
    for job in jobs {
        match job {
            Enqueued::Added(id) => tracing::debug!(schedule = %name, job = %id, "scheduled job enqueued"),
            Enqueued::Duplicate(id) | Enqueued::Replaced(id) => {
                tracing::debug!(schedule = %name, job = %id, "occurrence skipped: the previous job is unfinished");
            }
        }
    }
    Ok(is_complete)
}

/// Reserves room under the ceiling's `max_pending` for the `due` occurrences, or for the earliest of them if not all fit.
async fn reserve(pool: &Arc<PoolState>, due: &mut DueOccurrences) -> Result<Option<Room>, GateError> {
    if due.occurrences.is_empty() {
        return Ok(None);
    }
    let gate = DeploymentGate(pool.clone());
    loop {
        match gate.reserve(due.plan.job_type().as_str(), due.occurrences.len() as u64).await {
            Err(GateError::Denied(_)) if due.halve() => {}
            reserved => return reserved,
        }
    }
}

/// Stores why a schedule can't be used. Only the first daemon to store the error logs it.
async fn record_error(pool: &PoolState, name: &str, error: &str) -> Result<(), StoreError> {
    if pool.store.record_schedule_error(name, error).await? {
        tracing::warn!("schedule `{name}` enqueues nothing: {error}");
    }
    Ok(())
}
