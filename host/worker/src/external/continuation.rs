//! Decides when an external worker's job continues in a new attempt, from what the queue has stored.
//!
//! The rule is that of the sandbox. Of the limits, a daemon can see only the time.

use jobq_queue::{HeldJob, Lease, StepRecord, Timestamp, WaitKind};
use jobq_sandbox::{Continuation, Spent};

use crate::JobTypeOptions;

/// What a worker says about its attempt. The daemon needs to be told, because it keeps no state.
#[derive(Clone, Copy, Debug, Default)]
pub struct WorkerState<'a> {
    /// The names of the steps and waits that the handler has reached in this attempt.
    pub reached: &'a [String],
    /// Whether the worker was stopping when a step or a wait last ended.
    pub is_stopping: bool,
    /// Whether one of the waits is for a signal, and began after the handler had enqueued a job outside every step.
    pub follows_enqueue: bool,
}

/// Returns why the attempt with this `lease` begins no more steps, if it doesn't. `records` are the steps of its job.
pub(super) fn reason(
    job: &HeldJob,
    lease: &Lease,
    records: &[StepRecord],
    worker: WorkerState<'_>,
    now: Timestamp,
) -> Option<Continuation> {
    if worker.is_stopping {
        return Some(Continuation::Shutdown);
    }
    let of_attempt = || records.iter().filter(|step| step.lease == lease.token && !step.is_patch());
    let replayed_at = of_attempt().filter(|step| !step.is_wait()).map(|step| step.begun_at).min()?;
    let checked_at = of_attempt().filter_map(|step| step.finished_at.or(backoff_end(step, now))).max()?;
    let timeout = JobTypeOptions::of_attempt(job).timeout(job.timeout);
    let spent_at = |time: Timestamp| Spent::of_time(time.since(job.started_at), timeout);
    spent_at(checked_at).half_used(spent_at(replayed_at))
}

/// Returns whether the step `name` is in a backoff that isn't over.
pub(super) fn is_backing_off(records: &[StepRecord], name: &str, now: Timestamp) -> bool {
    let is_waiting = |step: &StepRecord| step.wait == Some(WaitKind::Backoff) && backoff_end(step, now).is_none();
    records.iter().any(|step| step.name == name && is_waiting(step))
}

/// Returns when the backoff of `step` ended, if it is in one that has.
fn backoff_end(step: &StepRecord, now: Timestamp) -> Option<Timestamp> {
    step.deadline.filter(|deadline| step.wait == Some(WaitKind::Backoff) && *deadline <= now)
}
