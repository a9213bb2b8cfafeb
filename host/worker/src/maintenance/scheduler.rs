//! Enqueues scheduled jobs, and writes the configured schedules to the queue.
//!
//! Several daemons may serve a schedule. [`Scheduler::tick`](jobq_queue::Scheduler::tick) lets only the first one
//! enqueue a slot.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Due, Enqueued, Schedule, ScheduleChanges, ScheduleSpec, Schedules, StoreError, Tick, Ticked};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::repeated_error::RepeatedError;
use super::writes::Writes;
use crate::WorkerOptions;
use crate::machine::declared_schedules::{is_any_missing, is_served, to_keep};
use crate::machine::schedule::{Decision, DueSlots, decide};
use crate::state::PoolState;

/// How long changes of the queue are ignored after a poll, and the pause after an error.
const COOLDOWN: Duration = Duration::from_secs(1);

/// The longest pause: the clock may be set meanwhile.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);

/// Runs until it is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>, mut options: watch::Receiver<Arc<WorkerOptions>>) {
    let mut taken = None;
    let mut writes = Writes::of(&pool);
    let mut errors = RepeatedError::default();
    loop {
        let polled_at = Instant::now();
        let settings = options.borrow_and_update().clone();
        let next = match poll(&pool, &mut taken, &settings).await {
            Ok(pause) => {
                errors.succeeded();
                pool.lifecycle.set_schedules_ready();
                polled_at + pause
            }
            Err(error) => {
                errors.failed(&pool, "enqueue scheduled jobs", &error);
                Instant::now() + COOLDOWN
            }
        };
        tokio::select! {
            () = tokio::time::sleep_until(next) => {}
            () = writes.next(polled_at + COOLDOWN) => {}
            Ok(()) = options.changed() => {}
        }
    }
}

/// Reads the schedules, after writing those of the settings if they are new or missing. `taken` is what was last written.
async fn synchronise(
    pool: &PoolState,
    taken: &mut Option<Vec<ScheduleSpec>>,
    options: &WorkerOptions,
) -> Result<Schedules, StoreError> {
    let schedules = pool.store.schedules().await?;
    let Some(specs) = &options.schedules else { return Ok(schedules) };
    let are_new = taken.as_ref() != Some(specs);
    if !are_new && !is_any_missing(&schedules.all, specs) {
        return Ok(schedules);
    }
    let keep = if are_new && !options.keeps_schedules {
        let mut others = pool.store.daemons().await?;
        others.retain(|daemon| daemon.worker != pool.worker.as_str());
        let keep = to_keep(&schedules.all, taken.as_deref().unwrap_or_default(), &others, schedules.now);
        for schedule in schedules.all.iter().filter(|schedule| !is_served(schedule, Some(specs))) {
            let name = &schedule.spec.name;
            if keep.contains(name) && !others.iter().any(|daemon| daemon.schedules.contains(name)) {
                tracing::warn!(
                    "schedule `{name}` enqueues nothing, because no running daemon defines it; it is kept in case its \
                     daemon \
                     returns. To remove it, delete its row from the schedules table"
                );
            }
        }
        keep
    } else {
        schedules.all.into_iter().map(|schedule| schedule.spec.name).collect()
    };
    log_changes(&pool.store.set_schedules(specs.clone(), keep).await?);
    *taken = Some(specs.clone());
    pool.store.schedules().await
}

/// Enqueues what is due, and returns how long nothing will be.
async fn poll(
    pool: &Arc<PoolState>,
    taken: &mut Option<Vec<ScheduleSpec>>,
    options: &WorkerOptions,
) -> Result<Duration, StoreError> {
    let Schedules { now, mut all } = synchronise(pool, taken, options).await?;
    all.retain(|schedule| is_served(schedule, options.schedules.as_deref()));
    let mut pause = MAX_POLL_INTERVAL;
    let mut ticks = JoinSet::new();
    for schedule in all {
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
        pause = next_at.map_or(pause, |next_at| pause.min(next_at.since(now)));
    }
    let mut polled_at = Ok(pause);
    while let Some(ticked) = ticks.join_next().await {
        polled_at = ticked.unwrap_or(Err(StoreError::Closed)).and(polled_at);
    }
    polled_at
}

async fn tick(pool: Arc<PoolState>, schedule: Schedule, due: DueSlots) -> Result<(), StoreError> {
    let DueSlots { plan, slots, missed_since, last_at, next_at } = due;
    let priority = pool.job_types.load().of(plan.job_type().as_str()).priority;
    let jobs = slots.into_iter().map(|slot| plan.job(Due::At(plan.due(slot)), priority)).collect();
    let name = schedule.spec.name.clone();
    let jobs = match pool.store.tick(Tick { schedule, next_at, last_at, jobs }).await {
        Ok(Ticked::Done(jobs)) => jobs,
        Ok(Ticked::Outdated) => return Ok(()),
        Err(StoreError::Refused(reason)) => {
            return record_error(&pool, &name, &format!("the table refuses its job: {reason}")).await;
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
    Ok(())
}

/// Notes in the queue why a schedule cannot be used. The daemon that does so first logs it.
async fn record_error(pool: &PoolState, name: &str, error: &str) -> Result<(), StoreError> {
    if pool.store.record_schedule_error(name, error).await? {
        tracing::warn!("schedule `{name}` enqueues nothing: {error}");
    }
    Ok(())
}

fn log_changes(changes: &ScheduleChanges) {
    let ScheduleChanges { added, changed, removed } = changes;
    for (what, names) in [("added", added), ("changed", changed), ("removed", removed)] {
        if !names.is_empty() {
            tracing::info!("configured schedules {what}: {}", names.join(", "));
        }
    }
}
