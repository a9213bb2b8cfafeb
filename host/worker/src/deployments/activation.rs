//! The task that finds the deployed types with due jobs, and has them loaded.
//! [`ActiveTypes`](crate::machine::active_types::ActiveTypes) decides which.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{Claim, JobType, PluginState, StoreError, Turns, TypePattern, WaitingTypes};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep_until;

use super::active::{Active, Backlog, Obstacle};
use super::held_back::postpone_held_back;
use super::load::load;
use crate::machine::active_types::{ActiveTypes, MAX_ACTIVE};
use crate::maintenance::repeated_error::RepeatedError;
use crate::retry::RetryPause;
use crate::state::PoolState;
use crate::telemetry::headline::headline;
use crate::{DeploymentLoader, HandlerSource, WorkerOptions};

/// The shortest pause between two polls, which is what an idle type may have to wait while the queue is busy.
const MIN_PAUSE: Duration = Duration::from_millis(25);

/// The pause after a poll is at least this many times as long as the poll took.
const PAUSE_FACTOR: u32 = 10;

/// The longest pause between two polls while there is something to poll for.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// How often to check whether a type that can't run has been deployed again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Activates and deactivates deployed types until the task is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>, mut options: watch::Receiver<Arc<WorkerOptions>>) {
    let Some(loader) = pool.handlers.deployment_loader() else {
        return pool.deployed.set_backlog(Backlog::Impossible);
    };
    // Wait for the first rescue of dead daemons' jobs, so that a drain doesn't overlook them.
    pool.lifecycle.recovered().await;

    let mut activation = Activation::new(pool.clone(), loader);
    let mut writes = pool.wakeups.watch_writes();
    let mut files = pool.handlers.changes();
    let mut tenants = pool.job_types.load().tenants.changes();
    let mut retry = RetryPause::default();
    let mut errors = RepeatedError::default();
    loop {
        let began = Instant::now();
        let was_draining = pool.lifecycle.is_drain_requested();
        let settings = options.borrow_and_update().clone();
        writes.mark_unchanged();
        let wake_at = match activation.poll(&settings).await {
            Ok(wake_at) => wake_at,
            Err(error) => {
                errors.failed(&pool, "look for jobs of deployed types", &error);
                retry.sleep().await;
                continue;
            }
        };
        errors.succeeded();
        retry = RetryPause::default();

        let pause = (began.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, MAX_PAUSE);
        activation.finish_loads_until(Instant::now() + pause).await;
        let is_enabled = pool.deployed.is_enabled();
        tokio::select! {
            Ok(()) = writes.changed(), if is_enabled => {}
            Ok(()) = files.changed(), if is_enabled => {}
            Ok(()) = tenants.changed(), if is_enabled => {}
            Ok(()) = options.changed() => {}
            () = pool.deployed.outdated.notified() => {}
            () = pool.lifecycle.drain_requested(), if !was_draining => {}
            () = activation.finish_next_load() => {}
            () = sleep_until(wake_at.unwrap_or(began).into()), if wake_at.is_some() => {}
        }
    }
}

struct Activation {
    pool: Arc<PoolState>,
    loader: Arc<dyn DeploymentLoader>,
    machine: ActiveTypes,
    loads: JoinSet<(JobType, Result<Active, StoreError>)>,
    loading: HashMap<JobType, AbortHandle>,
    next_recheck: Instant,
    /// How many attempts the pool had recorded at the previous poll.
    recorded: u64,
}

impl Activation {
    fn new(pool: Arc<PoolState>, loader: Arc<dyn DeploymentLoader>) -> Self {
        Self {
            pool,
            loader,
            machine: ActiveTypes::default(),
            loads: JoinSet::new(),
            loading: HashMap::new(),
            next_recheck: Instant::now(),
            recorded: 0,
        }
    }

    /// Brings the active types in line with the queue. Returns when to poll again if nothing is written until then.
    async fn poll(&mut self, options: &WorkerOptions) -> Result<Option<Instant>, StoreError> {
        let is_draining = self.pool.lifecycle.is_drain_requested();
        let recorded = self.pool.attempts.recorded();
        if std::mem::replace(&mut self.recorded, recorded) != recorded {
            self.machine.note_progress();
        }
        self.deactivate_outdated();
        if !options.job_types.has_ceilings() {
            self.pool.deployed.set_backlog(Backlog::Impossible);
            self.pool.wakeups.wake_dispatcher();
            return Ok(None);
        }

        let mut waiting = self.pool.store.waiting_types().await?;
        if waiting.has_changed_parents {
            self.release_children(options).await?;
        }
        // A drain has to wait for the jobs that a rate holds back, so it needs their types.
        if waiting.due.len() > MAX_ACTIVE && !is_draining {
            postpone_held_back(&*self.pool.store, &options.job_types, &mut waiting).await?;
        }
        let (due, next_due_in) = self.due_types(&waiting, options);
        let now = Instant::now();
        let changes = self.machine.plan(&due, now);
        for job_type in &changes.deactivate {
            self.deactivate(job_type);
        }
        for job_type in changes.activate {
            self.start_load(job_type, None);
        }
        self.recheck_unusable(now);

        let is_settled = is_draining && self.machine.is_settled();
        self.pool.deployed.set_backlog(if is_settled { Backlog::SettledAt(recorded) } else { Backlog::Unknown });
        if is_settled {
            self.pool.wakeups.wake_dispatcher();
        }
        let next_due = next_due_in.map(|delay| now + delay);
        Ok(next_due.into_iter().chain(self.machine.wake_at(now)).min())
    }

    /// Deactivates the types that have been deployed again, that a file now serves, or that were loaded before a reload
    /// or a change to their tenant.
    fn deactivate_outdated(&mut self) {
        let mut outdated = self.pool.deployed.take_outdated();
        let job_types = self.pool.job_types.load_full();
        for (job_type, active) in self.pool.deployed.all() {
            let basis = match &active {
                Active::Serving(serving) => &serving.basis,
                Active::Unusable(obstacle) => &obstacle.basis,
            };
            let handler = job_types.resolve(job_type.as_str()).handler(&*self.pool.handlers);
            if !basis.is_current(&job_types, &job_type) || handler == HandlerSource::File {
                outdated.insert(job_type);
            }
        }
        for job_type in &outdated {
            self.machine.remove(job_type);
            self.deactivate(job_type);
        }
    }

    /// Makes an empty claim, which unblocks the jobs whose parents have finished. They would otherwise wait until some
    /// type is active.
    async fn release_children(&self, options: &WorkerOptions) -> Result<(), StoreError> {
        let worker = self.pool.worker.clone();
        let turns = Turns::default();
        let claim = Claim {
            wants: Vec::new(),
            slots: 0,
            turns,
            lease: options.lease,
            rules: Arc::default(),
            worker,
            changes: 0,
        };
        self.pool.store.claim(claim).await.map(drop)
    }

    /// Returns the types with due jobs that may be deployed, each with its pattern, and the time until another is due.
    fn due_types(
        &self,
        waiting: &WaitingTypes,
        options: &WorkerOptions,
    ) -> (BTreeMap<JobType, TypePattern>, Option<Duration>) {
        let mut due = BTreeMap::new();
        for job_type in &waiting.due {
            let name = job_type.as_str();
            let resolved = options.job_types.resolve(name);
            if resolved.handler(&*self.pool.handlers) == HandlerSource::Deployment
                && options.runs(name)
                && let Some((pattern, _)) = resolved.ceiling()
            {
                due.insert(job_type.clone(), pattern);
            }
        }
        // A jump of the clock can make a job due early, so don't rely on a long delay.
        (due, waiting.next_due_at.map(|at| at.since(waiting.now).min(60 * MAX_PAUSE)))
    }

    fn recheck_unusable(&mut self, now: Instant) {
        if now < self.next_recheck {
            return;
        }
        self.next_recheck = now + RECHECK_INTERVAL;
        for (job_type, active) in self.pool.deployed.all() {
            if let Active::Unusable(obstacle) = active
                && !self.loading.contains_key(&job_type)
            {
                self.start_load(job_type, Some(obstacle));
            }
        }
    }

    fn start_load(&mut self, job_type: JobType, before: Option<Obstacle>) {
        let pool = self.pool.clone();
        let loader = self.loader.clone();
        let name = job_type.clone();
        let task = self.loads.spawn(async move {
            let result = load(&pool, &*loader, &name, before).await;
            (name, result)
        });
        self.loading.insert(job_type, task);
    }

    fn deactivate(&mut self, job_type: &JobType) {
        if let Some(task) = self.loading.remove(job_type) {
            task.abort();
        }
        self.pool.deployed.remove(job_type);
    }

    /// Records the results of loads until `deadline`, so that a type needn't wait for the next poll to be served.
    async fn finish_loads_until(&mut self, deadline: Instant) {
        loop {
            tokio::select! {
                () = sleep_until(deadline.into()) => return,
                () = self.finish_next_load() => {}
            }
        }
    }

    /// Waits for a load to end, and records its result. This method is cancel safe.
    async fn finish_next_load(&mut self) {
        let (task, (job_type, result)) = match self.loads.join_next_with_id().await {
            Some(Ok(finished)) => finished,
            Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Some(Err(_)) => return,
            None => std::future::pending().await,
        };
        // The type may have been deactivated just after its load had ended.
        if self.loading.get(&job_type).is_none_or(|current| current.id() != task) {
            return;
        }
        self.loading.remove(&job_type);

        match result {
            Ok(active) => self.record(&job_type, active),
            Err(error) => {
                self.pool.health.store_failed("load a deployment", &error);
                self.machine.remove(&job_type);
                self.deactivate(&job_type);
            }
        }
    }

    fn record(&mut self, job_type: &JobType, active: Active) {
        let before = self.pool.deployed.insert(job_type.clone(), active.clone(), self.pool.store.now());
        let Active::Unusable(obstacle) = active else {
            return self.machine.loaded(job_type, Instant::now());
        };
        if before.is_none() {
            self.machine.loaded(job_type, Instant::now());
        }
        // Warn only about a broken deployment. A type that isn't deployed may have a file on another host.
        let is_known = matches!(before, Some(Active::Unusable(before)) if before.reason == obstacle.reason);
        if obstacle.state == PluginState::Broken && !is_known {
            tracing::warn!(
                "the jobs of `{job_type}` wait, because its deployment does not load: {}",
                headline(&obstacle.reason)
            );
        }
    }
}
