//! Reads a job and everything that could keep it from running.

use std::num::NonZeroU32;
use std::sync::Arc;

use jobq_config::Settings;
use jobq_queue::policy::limits::Gate;
use jobq_queue::{
    Daemon, Filter, Id, Job, JobSummary, Obstacle, Quota, Relative, SignalRecord, Status, StepRecord, Store,
    StoreError, Tenant, Timestamp,
};
use jobq_worker::JobTypes;

use crate::api::RequestError;
use crate::api::fleet::daemons;
use crate::api::jobs::lookup::no_such_job;
use crate::api::jobs::waits::Suspension;

/// Counting the running jobs of a type stops at this number, to bound the cost of the query.
const COUNTED: usize = 100_000;

/// The maximum number of running jobs to read into `Facts::latest`. They are used to detect that every daemon serving
/// the type is running a suspect job in isolation. A small sample is enough, because each such daemon runs only one
/// job.
const SAMPLED: usize = 16;

/// A job, and what could keep it from running.
#[derive(Debug)]
pub(super) struct Facts {
    pub(super) now: Timestamp,
    pub(super) job: Job,
    /// The jobs that this job depends on.
    pub(super) parents: Vec<Relative>,
    /// What the job's handler is waiting for.
    pub(super) wait: Option<Suspension>,
    pub(super) steps: Vec<StepRecord>,
    pub(super) signals: Vec<SignalRecord>,
    /// The pause, limit or other obstacle that makes claims skip the job, if there is one.
    pub(super) obstacle: Option<Obstacle>,
    pub(super) daemons: Vec<Daemon>,
    /// The name under which `daemons` report the job's type.
    pub(super) report_name: String,
    /// The tenant that owns the job's type.
    pub(super) tenant: Option<TenantFacts>,
    /// The type's `concurrency` setting: how many of its jobs a daemon runs at once. If this is `None`, the type may
    /// use all slots except a few that are kept for other types.
    pub(super) concurrency: Option<NonZeroU32>,
    /// The pattern whose types share that `concurrency`, if the type has a ceiling.
    pub(super) pattern: Option<String>,
    /// The number of running jobs of the same type, or of all the types of `pattern`.
    pub(super) running: usize,
    /// Up to `SAMPLED` running jobs of any type, most recently enqueued first.
    pub(super) latest: Vec<JobSummary>,
}

/// What could keep all of a tenant's jobs from running.
#[derive(Debug)]
pub(super) struct TenantFacts {
    pub(super) tenant: Arc<Tenant>,
    pub(super) suspension: Option<jobq_worker::Suspension>,
    /// The limits of its plan, and whether they let another job start.
    pub(super) quota: Quota,
    pub(super) gate: Gate,
}

impl TenantFacts {
    async fn read(store: &dyn Store, job_type: &str, job_types: &JobTypes) -> Result<Option<Self>, StoreError> {
        let Some(tenant) = job_types.resolve(job_type).tenant() else { return Ok(None) };
        let quota = job_types.resolve(job_type).options.queue_limits.total;
        let gates = store.tenant_gates([(tenant.name.clone(), quota)].into()).await?;
        let gate = gates.get(&tenant.name).copied().unwrap_or(Gate::Open);
        Ok(Some(Self { suspension: job_types.suspension(&tenant), tenant, quota, gate }))
    }
}

impl Facts {
    pub(super) async fn read(store: &dyn Store, id: &Id, settings: &Settings) -> Result<Self, RequestError> {
        let job = store.find(id).await?.ok_or_else(|| no_such_job(id))?;
        let parents = store.relatives(id).await?.parents;
        let obstacle = store.obstacle(id).await?;
        let waits = store.waits(id).await?;
        let steps = store.steps(id).await?;
        let concurrency = settings.resolve(&job.job_type).options.concurrency;
        let pattern = settings.resolve(&job.job_type).ceiling().map(|(pattern, _)| pattern.to_string());

        let all_running = Filter { states: vec![Status::Running], ..Filter::default() };
        let of_type =
            Filter { job_type: Some(pattern.as_ref().unwrap_or(&job.job_type).clone()), ..all_running.clone() };
        let running = store.matching(of_type, COUNTED).await?;
        let latest = store.summaries(Filter { limit: SAMPLED, ..all_running }).await?.jobs;

        let daemons = daemons::running(store).await?;
        let report_name = daemons::report_name(&settings.resolve(&job.job_type), &daemons).to_owned();
        let tenant = TenantFacts::read(store, &job.job_type, &settings.worker.job_types).await?;
        Ok(Self {
            now: store.now(),
            job,
            parents,
            wait: Suspension::of(&waits),
            steps,
            signals: waits.signals,
            obstacle,
            daemons,
            report_name,
            tenant,
            concurrency,
            pattern,
            running,
            latest,
        })
    }
}
