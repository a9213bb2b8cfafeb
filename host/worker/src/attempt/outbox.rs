//! The jobs that a running guest enqueues. They are validated immediately, and committed when their step finishes or
//! the attempt completes.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jobq_queue::{
    Claimed, Digest, Due, Id, JobType, Lease, NewJob, OnDuplicate, Status, StoreError, Timestamp, TraceParent,
};
use jobq_sandbox::{FollowUp, FollowUpError, FollowUps, Owner};
use parking_lot::{Mutex, MutexGuard};

use super::database_waits::DatabaseWaits;
use crate::authorization::{Caller, Facts, Guest, Parent, Totals, authorize, backlog_limit};
use crate::job_options::{JobOptionError, JobOptions, JobRequest};
use crate::retry::retry_transient;
use crate::state::PoolState;
use crate::{Commits, DeploymentGate, GateError, JobTypes, Room, Uncommitted};

/// The follow-up jobs of one attempt.
pub(crate) struct Outbox {
    pool: Arc<PoolState>,
    caller: Caller,
    job_types: Arc<JobTypes>,
    lease: Lease,
    id: Id,
    created_at: Timestamp,
    /// How many jobs of each type the handler has enqueued outside every step.
    outside_steps: Mutex<HashMap<JobType, u32>>,
    database_waits: DatabaseWaits,
    /// The trace of the running job, which its follow-ups continue.
    trace_parent: Option<TraceParent>,
    jobs: Mutex<Uncommitted>,
    totals: Mutex<Totals>,
    /// The job's aliases, as of the last time that a follow-up named a parent that doesn't exist.
    aliases: Mutex<HashMap<Id, Id>>,
    /// The room that the uncommitted jobs take under the `max_pending` of their patterns.
    rooms: Mutex<Vec<Room>>,
}

impl Outbox {
    /// Creates an empty outbox for an attempt of `job`.
    pub(crate) fn new(
        pool: Arc<PoolState>,
        job_types: Arc<JobTypes>,
        job: &Claimed,
        is_plugin: bool,
        database_waits: DatabaseWaits,
    ) -> Self {
        let lease = job.lease.clone();
        let trace_parent = job.trace_parent.clone();
        let caller = if is_plugin {
            Caller::Guest(Guest { job: job.id.clone(), job_type: job.job_type.clone() })
        } else {
            Caller::NativeHandler
        };
        Self {
            pool,
            caller,
            job_types,
            lease,
            id: job.id.clone(),
            created_at: job.created_at,
            outside_steps: Mutex::default(),
            database_waits,
            trace_parent,
            jobs: Mutex::default(),
            totals: Mutex::default(),
            aliases: Mutex::default(),
            rooms: Mutex::default(),
        }
    }

    pub(crate) fn jobs(&self) -> MutexGuard<'_, Uncommitted> {
        self.jobs.lock()
    }

    /// Checks a follow-up against the queue, keeps it for its commit, and returns the id that the handler gets for it.
    async fn add(&self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError> {
        let commits = self.jobs().commits(&owner)?;
        // This comes first, because validating the job could reveal the settings of its type.
        if JobType::parse(&job.job_type).is_ok() {
            self.caller.check_type(&job.job_type, &self.job_types)?;
        }
        let mut job = self.job_types.follow_up(job)?;
        inherit_trace(&mut job, self.trace_parent.as_ref());
        if !commits.include_step() {
            job.id = self.next_stable_id(&job.job_type);
        }

        let facts = self.facts(&mut job, &commits).await?;
        authorize(&self.caller, &job, &facts, &self.job_types)?;
        self.totals.lock().count(&job);

        let holder = self.holder(&job, &commits).await;
        let id = match (holder, job.on_duplicate) {
            (Some(holder), OnDuplicate::Keep) => {
                self.jobs().add_holder(holder.clone(), commits);
                return Ok(holder.to_string());
            }
            (Some(holder), OnDuplicate::Replace { .. }) if self.is_overwritten(&holder).await => holder,
            _ => job.id.clone(),
        };

        job.is_id_known = id == job.id;
        self.reserve_room(&job.job_type).await?;
        let id_text = id.to_string();
        self.totals.lock().count_added(&job.job_type);
        self.jobs().add(id, job, commits);
        Ok(id_text)
    }

    /// Returns the id of the next job that is enqueued outside every step. It is the same in every attempt, because a
    /// step may have passed it on, although only the last attempt commits the job.
    fn next_stable_id(&self, job_type: &JobType) -> Id {
        let number = *self.outside_steps.lock().entry(job_type.clone()).and_modify(|count| *count += 1).or_default();
        let seed = format!("{job_type} {number} {}", self.id);
        Id::derive(self.created_at.as_millis().unsigned_abs(), Digest::of(seed.as_bytes()))
    }

    /// Gathers what is needed to authorise `job`, and replaces the aliases among its parents.
    async fn facts(&self, job: &mut NewJob, commits: &Commits) -> Result<Facts, FollowUpError> {
        let earlier = self.totals.lock().clone();
        let mut facts = Facts { earlier, is_in_step: commits.include_step(), ..Facts::default() };
        let store = &*self.pool.store;
        if backlog_limit(&self.caller, job, &facts, &self.job_types).is_some() {
            facts.pending = self.pool.follow_ups.pending(store, job.job_type.as_str()).await;
        }
        for dependency in &mut job.after {
            let id = &mut dependency.parent;
            if facts.parents.contains_key(id) {
                continue;
            }
            // One missing parent is enough to refuse the job. Stopping here keeps a list of made-up ids cheap.
            let Some(parent) = self.parent(id).await? else { break };
            facts.parents.insert(id.clone(), parent);
        }
        Ok(facts)
    }

    /// Checks that a type which matches a pattern is deployed, and reserves room for one job of it.
    async fn reserve_room(&self, job_type: &JobType) -> Result<(), FollowUpError> {
        if self.job_types.resolve(job_type.as_str()).ceiling().is_none() {
            return Ok(());
        }
        // The jobs that a step has committed are counted in the queue.
        if self.jobs().is_empty() {
            self.rooms.lock().clear();
        }
        let gate = DeploymentGate(self.pool.clone());
        let admit = async {
            gate.require_handler(job_type).await?;
            gate.reserve(job_type.as_str(), 1).await
        };
        match admit.await {
            Ok(room) => self.rooms.lock().extend(room),
            Err(GateError::Denied(denial)) => return Err(denial.into()),
            Err(GateError::Store(error)) => {
                return Err(FollowUpError::Denied(format!(
                    "cannot check whether `{job_type}` may get more jobs: {error}"
                )));
            }
        }
        Ok(())
    }

    /// Looks up a job that a follow-up names as its parent. If `id` is an [alias](jobq_queue::Executor::aliases), it is
    /// replaced. A failed lookup refuses the follow-up, because the store doesn't know which jobs the handler may name.
    async fn parent(&self, id: &mut Id) -> Result<Option<Parent>, FollowUpError> {
        if self.jobs().contains(id) {
            return Ok(Some(Parent::Sibling));
        }
        let store = &self.pool.store;
        if let Some(job) = look_up(id, || store.find(id)).await? {
            return Ok(Some(job.into()));
        }
        if !self.aliases.lock().contains_key(id) {
            *self.aliases.lock() = look_up(id, || store.aliases(self.lease.job)).await?;
        }
        let Some(holder) = self.aliases.lock().get(id).cloned() else { return Ok(None) };
        *id = holder;
        Ok(look_up(id, || store.find(id)).await?.map(Parent::from))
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

/// Repeats a `read` about the parent `id` of a follow-up while it fails transiently.
async fn look_up<T, F>(id: &Id, read: impl Fn() -> F) -> Result<T, FollowUpError>
where
    F: Future<Output = Result<T, StoreError>>,
{
    let log = |error: &StoreError| tracing::debug!("cannot look up the parent of a follow-up: {error}");
    let found = retry_transient(read, log).await;
    found.map_err(|error| FollowUpError::Invalid(format!("cannot look up the job `{id}` to wait for: {error}")))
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
        self.database_waits.wait_for(self.add(job, owner)).await
    }

    fn spent(&self) -> f64 {
        self.totals.lock().share_of(self.caller.rights())
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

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
        assert_matches!(follow_up("k", r#" {"replace": true}"#).unwrap().on_duplicate, OnDuplicate::Replace { .. });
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
