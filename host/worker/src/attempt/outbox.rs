//! The jobs that a running guest enqueues: checked when it asks, added to the queue when its attempt completes.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_queue::{Claimed, Due, Id, JobType, Key, Lease, NewJob, OnHeldKey, Payload, Status, TraceParent};
use jobq_sandbox::{FollowUp, FollowUpError, FollowUps};
use parking_lot::Mutex;

use crate::JobTypes;
use crate::job_options::JobOptions;
use crate::state::PoolState;

/// The maximum number of dependencies of one attempt's follow-ups, which are all written in one transaction.
const MAX_DEPENDENCIES: usize = 2_000;

/// The follow-up jobs of one attempt.
pub(crate) struct Outbox {
    pool: Arc<PoolState>,
    /// The type of the running job, if its handler is a plugin. Native handlers are trusted.
    plugin_type: Option<JobType>,
    job_types: Arc<JobTypes>,
    lease: Lease,
    /// The trace of the running job, which its follow-ups continue.
    trace_parent: Option<TraceParent>,
    /// Each with the id that the guest was told: if it replaces a job, the id of that one.
    jobs: Mutex<Vec<(Id, NewJob)>>,
}

impl Outbox {
    /// For the running job `job`.
    pub(crate) fn new(pool: Arc<PoolState>, job_types: Arc<JobTypes>, job: &Claimed, is_plugin: bool) -> Self {
        let (lease, trace_parent) = (job.lease.clone(), job.trace_parent.clone());
        let plugin_type = is_plugin.then(|| job.job_type.clone());
        Self { pool, plugin_type, job_types, lease, trace_parent, jobs: Mutex::default() }
    }

    /// Takes the jobs enqueued so far.
    pub(crate) fn take(&self) -> Vec<NewJob> {
        std::mem::take(&mut *self.jobs.lock()).into_iter().map(|(_, job)| job).collect()
    }

    async fn check_limits(&self, parent: &JobType, job: &NewJob) -> Result<(), FollowUpError> {
        self.job_types.check_follow_up(parent.as_str(), job)?;
        let (siblings, dependencies) =
            self.jobs.lock().iter().fold((0, job.after.len()), |(siblings, dependencies), (_, other)| {
                (siblings + u64::from(other.job_type == job.job_type), dependencies + other.after.len())
            });
        if dependencies > MAX_DEPENDENCIES {
            return Err(FollowUpError::Denied(format!(
                "the follow-up jobs of one attempt may have {MAX_DEPENDENCIES} dependencies in total"
            )));
        }
        let (capacity, store) = (&self.pool.capacity, &*self.pool.store);
        let reserve = self.job_types.of(parent.as_str()).limits.disk_reserve;
        // Half, so that a guest that fills the disk up to the reserve doesn't stop the follow-ups of others.
        if capacity.disk(store).await.is_some_and(|(free, total)| free < reserve.bytes(total) / 2) {
            return Err(FollowUpError::Denied(
                "less than half of `disk_reserve` is free on the database's disk; free some space".into(),
            ));
        }
        // A successor takes the running job's place, so the backlog doesn't grow.
        let is_successor = job.job_type == *parent && siblings == 0;
        if is_successor || !self.job_types.is_recursive(parent.as_str()) {
            return Ok(());
        }
        let pending = capacity.pending(store, job.job_type.as_str()).await;
        self.job_types.check_backlog(parent.as_str(), job.job_type.as_str(), pending + siblings)
    }

    /// Refuses a job that waits for one that doesn't exist. Otherwise the whole attempt would fail at its end.
    async fn check_parents(&self, job: &NewJob) -> Result<(), FollowUpError> {
        for parent in job.after.iter().map(|dependency| &dependency.parent) {
            let is_follow_up = self.jobs.lock().iter().any(|(id, _)| id == parent);
            if !is_follow_up && matches!(self.pool.store.find(parent).await, Ok(None)) {
                return Err(FollowUpError::Invalid(format!("there is no job `{parent}` to wait for")));
            }
        }
        Ok(())
    }

    /// The id of the unfinished job with the type and key of `job`: another follow-up of this attempt, or one in the queue.
    /// The running job doesn't count, because its key is free once its follow-ups are added.
    async fn holder(&self, job: &NewJob) -> Option<Id> {
        let key = job.key.as_ref()?;
        if let Some((id, _)) = self.jobs.lock().iter().find(|(_, other)| other.shares_key_with(job)) {
            return Some(id.clone());
        }
        let holder = self.pool.store.holder(&job.job_type, key.as_str(), Some(self.lease.clone())).await;
        holder.inspect_err(|error| tracing::debug!("cannot look up the key of a follow-up: {error}")).unwrap_or(None)
    }

    /// Whether `replace` overwrites the holder of a key. Once that has started, the new job keeps its own id.
    async fn is_overwritten(&self, holder: &Id) -> bool {
        let Ok(Some(job)) = self.pool.store.find(holder).await else { return true };
        job.status == Status::Pending && job.started_at.is_none() && job.lease_until.is_none()
    }
}

impl JobTypes {
    /// The job for a follow-up, checked like a job that an application enqueues.
    ///
    /// # Errors
    /// When the type is not a valid name, the payload is not JSON or too long, or an option is out of range.
    pub fn follow_up(&self, job: FollowUp) -> Result<NewJob, FollowUpError> {
        let invalid = |error: &dyn std::fmt::Display| FollowUpError::Invalid(error.to_string());
        let job_type = JobType::parse(&job.job_type).map_err(|error| invalid(&error))?;
        let payload = Payload::parse(job.payload, self.max_payload).map_err(|error| invalid(&error))?;
        let priority = match job.priority {
            None => self.of(job_type.as_str()).priority,
            Some(asked) => asked.try_into().map_err(|_| {
                FollowUpError::Invalid(format!("priority {asked} is out of range: expected -32768 to 32767"))
            })?,
        };
        if job.max_attempts == Some(0) {
            return Err(FollowUpError::Invalid("max-attempts is 0: expected at least 1".into()));
        }
        let key = job.unique_key.as_deref().map(Key::parse).transpose().map_err(|error| invalid(&error))?;
        let due = Due::In(Duration::from_millis(job.delay_ms.unwrap_or(0)));
        let options = parse_options(&job.options).map_err(FollowUpError::Invalid)?;
        let new = NewJob { priority, due, max_attempts: job.max_attempts, key, ..NewJob::new(job_type, payload) };
        options.apply(new, self).map_err(|error| match error.hint() {
            Some(hint) => FollowUpError::Invalid(format!("{error}; {hint}")),
            None => invalid(&error),
        })
    }
}

fn parse_options(json: &str) -> Result<JobOptions, String> {
    // Serde would also read a list of values.
    if !json.trim_start().starts_with('{') {
        return Err("the options of a follow-up job are not a JSON object".to_owned());
    }
    serde_json::from_str(json).map_err(|error| format!("bad options of a follow-up job: {error}"))
}

#[async_trait]
impl FollowUps for Outbox {
    async fn enqueue(&self, job: FollowUp) -> Result<String, FollowUpError> {
        let mut job = self.job_types.follow_up(job)?;
        job.trace_parent = job.trace_parent.or_else(|| self.trace_parent.clone());
        if let Some(parent) = &self.plugin_type {
            self.check_limits(parent, &job).await?;
        }
        self.check_parents(&job).await?;
        let holder = self.holder(&job).await;
        let outcome = match (holder, job.on_held_key) {
            (Some(holder), OnHeldKey::Keep) => return Ok(holder.to_string()),
            (Some(holder), OnHeldKey::Replace { .. }) if self.is_overwritten(&holder).await => holder,
            _ => job.id.clone(),
        };
        let id = outcome.to_string();
        self.jobs.lock().push((outcome, job));
        Ok(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn follow_up(key: &str, options: &str) -> Result<NewJob, FollowUpError> {
        let unique_key = Some(key.to_owned());
        let (job_type, payload, options) = ("next".to_owned(), "{}".to_owned(), options.to_owned());
        let job =
            FollowUp { job_type, payload, priority: None, delay_ms: None, max_attempts: None, unique_key, options };
        JobTypes::default().follow_up(job)
    }

    #[test]
    fn options_are_an_object_and_wrong_ones_come_with_a_hint() {
        for (options, expected) in [
            ("", "not a JSON object"),
            (r#"["10m"]"#, "not a JSON object"),
            (r#"{"timeuot": "10m"}"#, "bad options of a follow-up job: unknown field `timeuot`"),
            (r#"{"timeout": "2h"}"#, "`max_timeout` allows; raise `max_timeout`"),
        ] {
            let Err(FollowUpError::Invalid(error)) = follow_up("k", options) else { panic!("{options}") };
            assert!(error.contains(expected), "{options}: {error}");
        }
        assert!(matches!(follow_up("k", r#" {"replace": true}"#).unwrap().on_held_key, OnHeldKey::Replace { .. }));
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
