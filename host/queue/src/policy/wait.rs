//! Pure rules for waits: when a signal is accepted, which wait is over first, and which jobs a handler may read.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use crate::{Delivery, Id, Signal, Status, StepWait, Timestamp, TypeSet, WaitCondition, WaitKind, WaitReply};

/// The maximum size of the ids in all of a job's waits for jobs, in bytes.
pub const MAX_AWAITED_BYTES: usize = 16 << 20;

/// The reason for keeping jobs whose creators could still wait for them.
pub const CREATOR_REMAINS: &str = "the jobs that enqueued them haven't completed, and may still read their results";

/// Returns the error message for a job that was cancelled together with the job that awaited it.
pub fn abandoned_error(waiter: &Id) -> String {
    format!("job {waiter} was cancelled while waiting for this one")
}

/// Returns the error message for a job that was cancelled together with the job that enqueued it.
pub fn orphaned_error(creator: &Id) -> String {
    format!("job {creator} was cancelled together with the jobs that it had started")
}

/// What a job has stored about one signal name.
#[derive(Clone, Copy, Debug)]
pub struct Inbox {
    /// The job's status.
    pub status: Status,
    /// The number of signals that the job has received, of any name.
    pub count: usize,
    /// Whether the job has already received a signal with this name.
    pub has_name: bool,
    /// Whether that signal also has the same value.
    pub has_value: bool,
    /// Whether a wait for this name has ended or is past its deadline.
    pub is_closed: bool,
}

impl Inbox {
    /// Decides what happens to a new signal. A trigger enforces the same rules for plain `INSERT`s.
    ///
    /// A signal that arrives after the wait's deadline is rejected, even if the job hasn't run since and so hasn't seen
    /// the timeout yet.
    pub const fn accept(self) -> Delivery {
        if self.has_value {
            Delivery::Duplicate
        } else if !self.status.accepts_signals() {
            Delivery::Finished(self.status)
        } else if self.has_name {
            Delivery::Conflict
        } else if self.is_closed {
            Delivery::TimedOut
        } else if self.count >= Signal::MAX_PER_JOB {
            Delivery::TooMany
        } else {
            Delivery::Delivered
        }
    }
}

/// What is stored under the name of a wait.
#[derive(Clone, Debug)]
pub struct StoredWait {
    /// The kind of wait, or `None` for another step.
    pub kind: Option<WaitKind>,
    /// When the sleep ends, or the wait for a signal times out.
    pub deadline: Option<Timestamp>,
    /// The outcome.
    pub value: Option<Vec<u8>>,
    /// The place of the outcome in the order in which the handler received outcomes.
    pub turn: Option<u32>,
    /// Whether this wait is the backoff of a step that contains other steps and has failed in the running attempt.
    pub needs_replay: bool,
}

/// Returns the reply to `request` if any of its waits has a stored outcome. Of several, the earliest is chosen, so that
/// every attempt gets the same one.
pub fn replay(request: &StepWait, stored: &HashMap<String, StoredWait>) -> Option<WaitReply> {
    let mut outcomes = Vec::new();
    for (index, wait) in request.waits.iter().enumerate() {
        if let Some(step) = stored.get(&wait.name)
            && let Some(value) = &step.value
        {
            outcomes.push((step.turn, index, value));
        }
    }
    let (_, index, value) = outcomes.into_iter().min()?;
    Some(WaitReply::Done(index, value.clone()))
}

/// Returns when a sleep or a backoff ends, or a wait for a signal times out. It counts from the first attempt that
/// reached the wait.
///
/// A step that contains steps is tried again only by a later attempt, because its next try has to replay them.
pub fn deadline(
    request: &StepWait,
    condition: &WaitCondition,
    stored: Option<&StoredWait>,
    now: Timestamp,
) -> Option<Timestamp> {
    if let Some(stored) = stored
        && stored.kind == Some(condition.kind())
    {
        return match (stored.needs_replay, request.suspends) {
            (false, _) => stored.deadline,
            (true, false) => None,
            (true, true) => stored.deadline.max(Some(now.after(Duration::from_millis(1)))),
        };
    }
    let duration = match condition {
        WaitCondition::Sleep(duration) => *duration,
        WaitCondition::Signal { timeout } => (*timeout)?,
        WaitCondition::Jobs(_) => return None,
        WaitCondition::Backoff => Duration::ZERO,
    };
    Some(now.after(duration).min(Timestamp::LATEST_DUE))
}

/// What is known about a wait that has no outcome yet.
#[derive(Clone, Copy, Debug)]
pub struct OpenWait {
    /// When the sleep ends, or the wait for a signal times out.
    pub deadline: Option<Timestamp>,
    /// When the signal was sent, or the last of the jobs finished.
    pub happened_at: Option<Timestamp>,
}

/// Returns the index of the wait that was over first. The time of the event decides, and not the time at which the job
/// got to run, so a backlog can't change the winner of a race.
pub fn first_over(waits: &[OpenWait], now: Timestamp) -> Option<usize> {
    let mut over = Vec::new();
    for (index, wait) in waits.iter().enumerate() {
        let passed = wait.deadline.filter(|deadline| *deadline <= now);
        if let Some(time) = wait.happened_at.or(passed) {
            over.push((time, index));
        }
    }
    over.into_iter().min().map(|(_, index)| index)
}

/// Returns whether the jobs that a suspended job waits for block it, as its parents would. If it waits for anything
/// else too, it is snoozed instead, because a signal or a deadline can't wake a blocked job.
pub fn is_blocked_by_jobs(request: &StepWait) -> bool {
    request.suspends && matches!(&request.waits[..], [only] if only.condition.kind() == WaitKind::Jobs)
}

/// Returns the reply to `request` if none of its waits is over.
pub fn suspend(request: &StepWait, waits: &[OpenWait], now: Timestamp) -> WaitReply {
    if is_blocked_by_jobs(request) {
        return WaitReply::Suspend(Duration::ZERO);
    }
    let earliest = waits.iter().filter_map(|wait| wait.deadline).min();
    WaitReply::Suspend(earliest.map_or(Duration::MAX, |deadline| deadline.since(now)))
}

/// Numbers the unfinished jobs of several waits, such that no wait is over before all jobs with some number have
/// finished. The jobs of one wait share a number, except that a job of several waits has one of its own.
pub fn races<'a>(waits: impl Iterator<Item = &'a [Id]>, candidates: &HashMap<Id, Candidate>) -> BTreeMap<&'a Id, i64> {
    let mut races = BTreeMap::new();
    let mut shared = 0;
    for (race, ids) in (0..).zip(waits) {
        for id in ids.iter().filter(|id| candidates.get(id).is_some_and(|job| !job.status.is_terminal())) {
            let assigned = races.entry(id).or_insert(race);
            if *assigned != race {
                shared -= 1;
                *assigned = shared;
            }
        }
    }
    races
}

/// How a job is related to the job that asks to wait for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// The waiting job enqueued this job, and may read its result.
    Child,
    /// This job is a [`Holder`](Self::Holder) and the child of another job of the waiting job's type. The same handler
    /// chose its payload, so the waiting job may read its result.
    SharedChild,
    /// This job held the unique key of a job that the waiting job enqueued in a step. Keys can be guessed, so reading
    /// its result requires a grant.
    Holder,
    /// The waiting job was enqueued to run after this job. Reading its result requires a grant.
    Dependency,
    /// This job was a child or a holder, but someone else has replaced or deleted it. The wait reports it as cancelled.
    Gone,
    /// The waiting job may not wait for this job.
    Unrelated,
}

impl Relation {
    /// Returns the closest relation that applies. `by_key` is the relation that a taken key has created, if any.
    pub const fn of(is_child: bool, by_key: Option<Self>, is_dependency: bool) -> Self {
        match by_key {
            _ if is_child => Self::Child,
            Some(relation) => relation,
            None if is_dependency => Self::Dependency,
            None => Self::Unrelated,
        }
    }
}

/// An existing job that a handler asks to wait for.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// The job's type.
    pub job_type: String,
    /// The job's status.
    pub status: Status,
    /// When the job finished.
    pub completed_at: Option<Timestamp>,
    /// The combined size of the job's result and error, in bytes.
    pub size: usize,
    /// Why the job has no result, if it has completed without one.
    pub withheld: Option<String>,
    /// How the job is related to the waiting job.
    pub relation: Relation,
    /// Whether this job can't finish before the waiting job does, so that the wait would form a cycle.
    pub is_dependent: bool,
}

impl Candidate {
    /// The error that a wait reports for a job that is [gone](Relation::Gone).
    pub const GONE: &str = "it was replaced by its unique key, or deleted";

    /// Returns the candidate that stands for a job that is [gone](Relation::Gone).
    pub const fn gone() -> Self {
        Self {
            job_type: String::new(),
            status: Status::Cancelled,
            completed_at: None,
            size: 0,
            withheld: None,
            relation: Relation::Gone,
            is_dependent: false,
        }
    }
}

/// Returns when the last of the jobs `ids` finished, or `None` if any of them hasn't. A wait for no jobs is over `now`.
///
/// # Errors
///
/// Returns the reason if the handler may not wait for one of the jobs.
pub fn jobs_finished_at(
    ids: &[Id],
    candidates: &HashMap<Id, Candidate>,
    readable: &TypeSet,
    now: Timestamp,
) -> Result<Option<Timestamp>, String> {
    if let Some(reason) = ids.iter().find_map(|id| refusal(id, candidates.get(id), readable)) {
        return Err(reason);
    }
    let jobs = || ids.iter().filter_map(|id| candidates.get(id));
    if jobs().any(|job| !job.status.is_terminal()) {
        return Ok(None);
    }
    Ok(Some(jobs().filter_map(|job| job.completed_at).max().unwrap_or(now)))
}

/// Returns the combined size of the results and errors of the jobs `ids`, in bytes.
pub fn size_of_results(ids: &[Id], candidates: &HashMap<Id, Candidate>) -> usize {
    ids.iter().filter_map(|id| candidates.get(id)).map(|job| job.size).sum()
}

/// Returns why a handler may not wait for the job `id`, or `None` if it may. `job` is `None` if there is no such job.
fn refusal(id: &Id, job: Option<&Candidate>, readable: &TypeSet) -> Option<String> {
    // An unrelated job gets the same message as a job that doesn't exist, so that a handler can't find out which ids
    // exist.
    let Some(job) = job.filter(|job| job.relation != Relation::Unrelated) else {
        return Some(format!(
            "job `{id}` is not a child or a dependency of this job; a job can wait only for the jobs that it enqueued \
             in a step"
        ));
    };
    let job_type = &job.job_type;
    if job.relation == Relation::Dependency && !readable.contains(job_type) {
        return Some(format!(
            "this job may not read the result of its dependency `{id}`; add \"{job_type}\" to `read_results` in the \
             settings of this job's type"
        ));
    }
    if job.relation == Relation::Holder && !readable.contains(job_type) {
        return Some(format!(
            "this job may not read the result of job `{id}`, which held the unique key of its child, because that job \
             wasn't enqueued by a job of this type; use another key, or add \"{job_type}\" to `read_results` in the \
             settings of this job's type"
        ));
    }
    if job.is_dependent && !job.status.is_terminal() {
        return Some(format!(
            "job `{id}` can't start until this job has finished, so waiting for it would form a cycle; remove one of \
             the two waits"
        ));
    }
    job.withheld.as_ref().map(|reason| format!("job `{id}` has completed, but {reason}"))
}
