//! Loads a benchmark's plugin as the daemon does, and measures the sandbox without a queue.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime};

use async_trait::async_trait;
use jobq_queue::Id;
use jobq_sandbox::plugins::{
    Cache, CacheOptions, Compiler, PluginOptions, Registry, State, TypeOptions, Version, load_file,
};
use jobq_sandbox::{
    AttemptHandle, Call, FollowUp, FollowUpError, FollowUps, GuestOutcome, LoadOptions, Owner, Sandbox, Services,
    Variables,
};
use jobq_worker::{Handlers, JobTypeOptions, PluginHandlers, WorkerOptions};
use tokio::task::JoinSet;

use super::error::BenchError;
use super::statistics::rate;
use super::workload::Workload;
use super::workspace::subdirectory;

/// How long to measure the sandbox alone, at most.
const SPAN: Duration = Duration::from_secs(2);

/// A sandbox with a benchmark's plugin loaded.
pub(super) struct Guests {
    sandbox: Arc<Sandbox>,
    registry: Arc<Registry>,
    slots: u32,
}

impl Guests {
    /// Writes the plugin into a directory below `workspace` and waits until it is loaded.
    ///
    /// # Errors
    /// Fails if the plugin doesn't load.
    pub(super) async fn load(workspace: &Path, workload: &Workload, options: &WorkerOptions) -> anyhow::Result<Self> {
        let dir = subdirectory(workspace, "plugins")?;
        let of_type = options.job_types.resolve(workload.job_type.as_str()).options;
        let max_memory = of_type.limits.memory;
        let slots = options.concurrency.get();
        let sandbox = Arc::new(Sandbox::new(jobq_sandbox::SandboxOptions { slots, max_memory, ..Default::default() })?);

        let cache = CacheOptions::new(workspace.join("cache"), Some(workspace.join("cache.key")));
        let path = dir.join(format!("{}.{}", workload.job_type, workload.extension));
        std::fs::write(&path, &workload.plugin)?;
        let metering = of_type.limits.metering();
        let variables = Variables::of(&of_type.grants);
        let load_options = LoadOptions { variables: variables.clone(), ..metering.into() };
        compile(path, load_options, sandbox.clone(), Cache::open(&cache)).await?;

        let type_options = TypeOptions { variables, ..TypeOptions::new(metering) };
        let types = BTreeMap::from([(workload.job_type.to_string(), type_options)]);
        let options =
            PluginOptions { dir, external: BTreeSet::new(), prefixes: BTreeMap::new(), cache, types, metering };
        let registry = Registry::start(options, sandbox.clone(), Compiler::in_process())?;

        let guests = Self { sandbox, registry, slots };
        guests.await_service(workload).await?;
        Ok(guests)
    }

    /// The plugin as the handlers of a pool.
    pub(super) fn handlers(&self) -> Arc<dyn Handlers> {
        Arc::new(PluginHandlers::new(self.sandbox.clone(), self.registry.clone()))
    }

    async fn await_service(&self, workload: &Workload) -> anyhow::Result<Arc<Version>> {
        let mut changes = self.registry.changes();
        loop {
            let entry = self.registry.entries().remove(workload.job_type.as_str());
            match entry.map(|entry| (entry.state, entry.version)) {
                Some((State::Serving, Some(version))) => return Ok(version),
                Some((State::Broken(reason), _)) => {
                    return Err(BenchError::BrokenPlugin { job_type: workload.job_type.to_string(), reason }.into());
                }
                _ => changes.changed().await?,
            }
        }
    }

    /// Runs the workload once, so that a handler that fails on its payload is reported before thousands of jobs run.
    ///
    /// # Errors
    /// Fails if the attempt doesn't complete.
    pub(super) async fn check_once(&self, workload: &Workload, type_options: &JobTypeOptions) -> anyhow::Result<()> {
        let version = self.await_service(workload).await?;
        let handle = Arc::new(AttemptHandle::default());
        let call = call(workload);
        let report = self
            .sandbox
            .run(version.plugin(), call, &type_options.limits, &type_options.grants, handle, services())
            .await;
        let reason = match report.outcome {
            GuestOutcome::Completed(_) | GuestOutcome::Withheld(_) => return Ok(()),
            GuestOutcome::Failed { message, .. } => format!("it failed: {message}"),
            GuestOutcome::Fatal(message) => format!("it failed permanently: {message}"),
            GuestOutcome::Snoozed(delay) => format!("it snoozed for {delay:?}"),
            GuestOutcome::Trapped(trace) => format!("it trapped: {trace}"),
            GuestOutcome::TimedOut(message) | GuestOutcome::OutOfFuel(message) | GuestOutcome::OutOfMemory(message) => {
                message
            }
            GuestOutcome::HostShortage(message) | GuestOutcome::Diverged(message) => message,
            GuestOutcome::Continued(_) => "it needs more than one attempt".to_owned(),
            GuestOutcome::Stopped => "it was stopped".to_owned(),
        };
        Err(BenchError::FailingHandler { job_type: workload.job_type.to_string(), reason }.into())
    }

    /// Measures how many times per second the sandbox runs the handler without a queue, with one task per slot. Stops
    /// after `runs` calls or after [`SPAN`], whichever comes first.
    pub(super) async fn floor(
        &self,
        workload: &Workload,
        type_options: &Arc<JobTypeOptions>,
        runs: u64,
    ) -> anyhow::Result<f64> {
        let version = self.await_service(workload).await?;
        let call = call(workload);
        let done = Arc::new(AtomicU64::new(0));
        let started = Instant::now();

        let mut tasks = JoinSet::new();
        for _ in 0..self.slots {
            let sandbox = self.sandbox.clone();
            let version = version.clone();
            let type_options = type_options.clone();
            let call = call.clone();
            let done = done.clone();
            tasks.spawn(async move {
                while started.elapsed() < SPAN && done.load(Ordering::Relaxed) < runs {
                    let handle = Arc::new(AttemptHandle::default());
                    let limits = &type_options.limits;
                    let grants = &type_options.grants;
                    sandbox.run(version.plugin(), call.clone(), limits, grants, handle, services()).await;
                    done.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        while let Some(task) = tasks.join_next().await {
            task?;
        }
        Ok(rate(done.load(Ordering::Relaxed), started.elapsed()))
    }
}

/// Compiles a plugin into the cache. This runs before the plugin `Registry` starts, so that a broken plugin is returned
/// as an error without the registry also logging it.
async fn compile(path: PathBuf, options: LoadOptions, sandbox: Arc<Sandbox>, cache: Cache) -> anyhow::Result<()> {
    let job_type = path.file_stem().unwrap_or_default().display().to_string();
    let load = move || load_file(&path, options, &sandbox, &cache, &Compiler::in_process()).map(drop);
    let loaded = tokio::task::spawn_blocking(load).await?;
    loaded.map_err(|error| BenchError::BrokenPlugin { job_type, reason: error.to_string() }.into())
}

fn call(workload: &Workload) -> Call {
    Call {
        id: Id::generate().to_string(),
        job_type: workload.job_type.to_string(),
        payload: workload.payload.as_str().to_owned(),
        attempt: 1,
        max_attempts: 1,
        has_started: false,
        enqueued_at: SystemTime::now(),
        scheduled_at: SystemTime::now(),
        trace_parent: None,
        command: Default::default(),
        reuse: None,
    }
}

fn services() -> Services {
    Services::without_steps(Arc::new(DiscardFollowUps))
}

/// Accepts follow-ups and discards them, because there is no queue.
struct DiscardFollowUps;

#[async_trait]
impl FollowUps for DiscardFollowUps {
    async fn enqueue(&self, _: FollowUp, _: Owner) -> Result<String, FollowUpError> {
        Ok(Id::generate().to_string())
    }
}
