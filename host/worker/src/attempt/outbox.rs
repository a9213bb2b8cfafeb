//! The jobs that a running guest enqueues. They are validated immediately, and committed when their step finishes or
//! the attempt completes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_queue::{Claimed, Due, Id, JobType, Lease, NewJob, OnDuplicate, Status, TraceParent};
use jobq_sandbox::{FollowUp, FollowUpError, FollowUps, Owner};
use parking_lot::{Mutex, MutexGuard};

use crate::job_options::{JobOptionError, JobOptions, JobRequest, require_completable};
use crate::state::PoolState;
use crate::{Commits, JobTypes, Uncommitted};

/// The maximum number of dependencies that the follow-up jobs of one attempt may have in total. They may all be written
/// in one transaction, which has to stay short.
const MAX_DEPENDENCIES: usize = 2_000;

/// The follow-up jobs of one attempt.
pub(crate) struct Outbox {
    pool: Arc<PoolState>,
    /// The type of the running job, or `None` if its handler is native. Native handlers are trusted, so their
    /// follow-ups aren't limited.
    plugin_type: Option<JobType>,
    job_types: Arc<JobTypes>,
    lease: Lease,
    /// The trace of the running job, which its follow-ups continue.
    trace_parent: Option<TraceParent>,
    jobs: Mutex<Uncommitted>,
    totals: Mutex<Totals>,
}

/// Counts of everything that an attempt has enqueued, whether or not it is committed yet.
#[derive(Default)]
struct Totals {
    jobs: BTreeMap<JobType, u64>,
    dependencies: usize,
}

impl Outbox {
    /// Creates an empty outbox for an attempt of `job`. Only a plugin's follow-ups are checked against the limits.
    pub(crate) fn new(pool: Arc<PoolState>, job_types: Arc<JobTypes>, job: &Claimed, is_plugin: bool) -> Self {
        let lease = job.lease.clone();
        let trace_parent = job.trace_parent.clone();
        let plugin_type = if is_plugin { Some(job.job_type.clone()) } else { None };
        Self { pool, plugin_type, job_types, lease, trace_parent, jobs: Mutex::default(), totals: Mutex::default() }
    }

    pub(crate) fn jobs(&self) -> MutexGuard<'_, Uncommitted> {
        self.jobs.lock()
    }

    /// Checks that a plugin of the type `parent` may enqueue `job`.
    async fn check_limits(&self, parent: &JobType, job: &NewJob, commits: &Commits) -> Result<(), FollowUpError> {
        self.job_types.check_follow_up(parent.as_str(), job)?;
        let siblings;
        let dependencies;
        {
            let totals = self.totals.lock();
            siblings = totals.jobs.get(&job.job_type).copied().unwrap_or(0);
            dependencies = totals.dependencies + job.after.len();
        }
        if dependencies > MAX_DEPENDENCIES {
            return Err(FollowUpError::Denied(format!(
                "the follow-up jobs of one attempt can have at most {MAX_DEPENDENCIES} dependencies in total"
            )));
        }

        let gate = &self.pool.follow_ups;
        let store = &*self.pool.store;
        let reserve = self.job_types.of(parent.as_str()).limits.disk_reserve;
        // `disk_reserve` is the free space that guests must leave on the disk. Follow-ups are refused only when less
        // than half of that is free, so that a guest that fills the disk right up to the reserve doesn't stop other
        // jobs from enqueuing.
        if let Some(disk) = gate.disk(store).await
            && disk.free < reserve.bytes(disk.total) / 2
        {
            return Err(FollowUpError::Denied(
                "less than half of `disk_reserve` is free on the database's disk; free some space".into(),
            ));
        }

        // `max_pending` exists to stop follow-ups from multiplying forever, so it is skipped where they can't. They can
        // only multiply if the running job's type is on a cycle of `enqueue` grants, or reachable from one. Even then,
        // the attempt's first follow-up of the running job's own type is harmless, because it just takes that job's
        // place.
        let is_successor = job.job_type == *parent && siblings == 0;
        let is_bounded = is_successor || !self.job_types.is_recursive(parent.as_str());
        // `max_pending` always applies to a follow-up that may be committed when a step finishes. A job completes only
        // once, but it can keep snoozing and finishing new steps, and so enqueue without end.
        if is_bounded && !commits.include_step() {
            return Ok(());
        }
        let pending = gate.pending(store, job.job_type.as_str()).await;
        self.job_types.check_backlog(parent.as_str(), job.job_type.as_str(), pending + siblings)
    }

    /// Refuses a job that depends on a job that doesn't exist or can no longer complete. Without this early check, the
    /// whole step or attempt would fail when it commits the job.
    async fn check_parents(&self, job: &NewJob) -> Result<(), FollowUpError> {
        for after in &job.after {
            let parent = &after.parent;
            if self.jobs().contains(parent) {
                continue;
            }
            match self.pool.store.find(parent).await {
                Ok(None) => return Err(FollowUpError::Invalid(format!("there is no job `{parent}` to wait for"))),
                Ok(Some(found)) => require_completable(after, found.status).map_err(|error| invalid(&error))?,
                // A failed lookup is ignored, because the store checks the parents again when the job is committed.
                Err(_) => {}
            }
        }
        Ok(())
    }

    /// Returns the id of the job that holds the unique key of `job`: another follow-up of this attempt, or a job in the
    /// queue.
    ///
    /// The running job isn't treated as the holder if its completion frees the key. This lets a handler enqueue a
    /// follow-up with the same key as its own job.
    async fn holder(&self, job: &NewJob, commits: &Commits) -> Option<Id> {
        let key = job.key.as_ref()?;
        if let Some(id) = self.jobs().share_holder(job, commits) {
            return Some(id);
        }
        let holder = self.pool.store.holder(&job.job_type, key.as_str(), Some(self.lease.clone())).await;
        holder.inspect_err(|error| tracing::debug!("cannot look up the key of a follow-up: {error}")).unwrap_or(None)
    }

    /// Returns whether a new job with the `replace` option would overwrite `holder`, the job that holds its unique key.
    /// A holder that has started isn't overwritten, so the new job keeps its own id.
    async fn is_overwritten(&self, holder: &Id) -> bool {
        let Ok(Some(job)) = self.pool.store.find(holder).await else { return true };
        job.status == Status::Pending && job.started_at.is_none() && job.lease_until.is_none()
    }
}

impl JobTypes {
    /// Converts a follow-up into a job, validating it like one that an application enqueues.
    ///
    /// # Errors
    ///
    /// Fails if the type name is invalid, the payload isn't JSON or is too long, or an option is out of range.
    pub fn follow_up(&self, job: FollowUp) -> Result<NewJob, FollowUpError> {
        let FollowUp { job_type, payload, priority, delay_ms, max_attempts, unique_key, options } = job;
        let in_range = |asked: i32| {
            let error =
                |_| FollowUpError::Invalid(format!("priority {asked} is out of range: expected -32768 to 32767"));
            asked.try_into().map_err(error)
        };
        let request = JobRequest {
            job_type,
            payload,
            priority: priority.map(in_range).transpose()?,
            due: Due::In(Duration::from_millis(delay_ms.unwrap_or(0))),
            max_attempts,
            key: unique_key,
            options: parse_options(&options).map_err(FollowUpError::Invalid)?,
        };
        request.validate(self).map_err(|error| invalid(&error))
    }
}

/// Lets a follow-up continue the trace of the job that enqueued it, unless the follow-up names a trace of its own.
pub(crate) fn inherit_trace(follow_up: &mut NewJob, trace_parent: Option<&TraceParent>) {
    if follow_up.trace_parent.is_none() {
        follow_up.trace_parent = trace_parent.cloned();
    }
}

fn invalid(error: &JobOptionError) -> FollowUpError {
    match error.hint() {
        Some(hint) => FollowUpError::Invalid(format!("{error}; {hint}")),
        None => FollowUpError::Invalid(error.to_string()),
    }
}

fn parse_options(json: &str) -> Result<JobOptions, String> {
    // Serde would also accept a JSON array, and assign its values to the fields by position.
    if !json.trim_start().starts_with('{') {
        return Err("the options of a follow-up job are not a JSON object".to_owned());
    }
    serde_json::from_str(json).map_err(|error| format!("invalid options for a follow-up job: {error}"))
}

#[async_trait]
impl FollowUps for Outbox {
    async fn enqueue(&self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError> {
        let commits = self.jobs().commits(&owner)?;
        let mut job = self.job_types.follow_up(job)?;
        inherit_trace(&mut job, self.trace_parent.as_ref());

        if let Some(parent) = &self.plugin_type {
            self.check_limits(parent, &job, &commits).await?;
        }
        self.check_parents(&job).await?;
        self.totals.lock().dependencies += job.after.len();

        let holder = self.holder(&job, &commits).await;
        let id = match (holder, job.on_duplicate) {
            (Some(holder), OnDuplicate::Keep) => return Ok(holder.to_string()),
            (Some(holder), OnDuplicate::Replace { .. }) if self.is_overwritten(&holder).await => holder,
            _ => job.id.clone(),
        };

        let id_text = id.to_string();
        *self.totals.lock().jobs.entry(job.job_type.clone()).or_default() += 1;
        self.jobs().add(id, job, commits);
        Ok(id_text)
    }
}

#[cfg(test)]
mod tests {
    use jobq_queue::Key;

    use super::*;

    fn follow_up(key: &str, options: &str) -> Result<NewJob, FollowUpError> {
        let unique_key = Some(key.to_owned());
        let job_type = "next".to_owned();
        let payload = "{}".to_owned();
        let options = options.to_owned();
        let job =
            FollowUp { job_type, payload, priority: None, delay_ms: None, max_attempts: None, unique_key, options };
        JobTypes::default().follow_up(job)
    }

    #[test]
    fn options_are_an_object_and_wrong_ones_come_with_a_hint() {
        for (options, expected) in [
            ("", "not a JSON object"),
            (r#"["10m"]"#, "not a JSON object"),
            (r#"{"timeuot": "10m"}"#, "invalid options for a follow-up job: unknown field `timeuot`"),
            (r#"{"timeout": "2h"}"#, "`max_timeout` allows; raise `max_timeout`"),
        ] {
            let Err(FollowUpError::Invalid(error)) = follow_up("k", options) else { panic!("{options}") };
            assert!(error.contains(expected), "{options}: {error}");
        }
        assert!(matches!(follow_up("k", r#" {"replace": true}"#).unwrap().on_duplicate, OnDuplicate::Replace { .. }));
    }

    #[test]
    fn an_invalid_key_is_refused_with_the_message_of_the_queue() {
        let follow_up = |key: &str| follow_up(key, "{}");
        for key in ["", "a\0b", &"x".repeat(Key::MAX_LEN + 1)] {
            let message = Key::parse(key).unwrap_err().to_string();
            assert!(matches!(follow_up(key), Err(FollowUpError::Invalid(error)) if error == message), "{key:?}");
        }
        assert_eq!(follow_up("k").unwrap().key, Key::parse("k").ok());
    }
}
