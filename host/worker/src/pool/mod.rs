//! Starts, wakes, reconfigures and stops a worker pool. Start with [`Pool`].

pub(crate) mod dispatcher;
pub(crate) mod final_flush;
pub(crate) mod health;

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{ChangeCursor, Store, StoreError};
use tokio::sync::{broadcast, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use self::dispatcher::Dispatcher;
use self::final_flush::final_flush;
use self::health::{Health, fail_on_panic};
use crate::deployments::{activation, deadlines};
use crate::external::workers::ExternalWorkers;
use crate::machine::shutdown::{Action, DEREGISTER_TIMEOUT, Event, Shutdown};
use crate::maintenance::repeated_error::RepeatedError;
use crate::maintenance::{
    cleaner, daemon_status, heartbeat, hooks, oldest_due, reaper, requests, scheduler, shared_settings, versions,
};
use crate::state::PoolState;
use crate::telemetry::events;
use crate::telemetry::spans::AttemptTracer;
use crate::tenants::upkeep;
use crate::{DeploymentGate, EndedAttempt, Failures, Handlers, Reloads, WorkerOptions};

/// The minimum pause before `watch_for_changes` tries again after an error.
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(1);

/// After this long without a reported write, the pool acts as if there had been one, in case a report was lost.
const MAX_SILENCE: Duration = Duration::from_secs(300);

/// The arguments of [`Pool::start`].
pub struct Setup {
    /// The queue.
    pub store: Arc<dyn Store>,
    /// The code that handles the jobs.
    pub handlers: Arc<dyn Handlers>,
    /// Concurrency, polling, leases, and the options of each job type.
    pub options: WorkerOptions,
    /// Creates a tracing span for each attempt.
    pub tracer: Option<Arc<dyn AttemptTracer>>,
}

/// A running pool, which claims due jobs and runs their handlers until you call [`stop`](Self::stop).
pub struct Pool {
    state: Arc<PoolState>,
    options: watch::Sender<Arc<WorkerOptions>>,
    dispatcher: TaskTracker,
    background: TaskTracker,
    background_stop: CancellationToken,
}

/// Wakes a [`Pool`] after an enqueue in the same process.
#[derive(Clone)]
pub struct Waker(Arc<PoolState>);

impl Waker {
    /// Makes the pool poll for due jobs now.
    pub fn wake(&self) {
        self.0.wakeups.wake_dispatcher();
    }
}

impl Pool {
    /// Starts claiming. Must be called on a tokio runtime.
    pub fn start(setup: Setup) -> Self {
        let Setup { store, handlers, options, tracer } = setup;
        let (dispatcher, inbox) = mpsc::unbounded_channel();
        let state = Arc::new(PoolState::new(store, handlers, options.job_types.clone(), dispatcher, tracer));
        let (options, current) = watch::channel(Arc::new(options));
        let background_stop = CancellationToken::new();
        let background = TaskTracker::new();
        let started_at = state.store.now();
        let (due_ages_sender, due_ages) = watch::channel(None);

        let spawn = |task: BoxedTask| {
            background.spawn(background_stop.clone().run_until_cancelled_owned(fail_on_panic(state.clone(), task)));
        };
        spawn(Box::pin(heartbeat::run(state.clone(), current.clone())));
        spawn(Box::pin(cleaner::run(state.clone())));
        spawn(Box::pin(scheduler::run(state.clone())));
        spawn(Box::pin(daemon_status::publish(state.clone(), current.clone(), started_at)));
        spawn(Box::pin(versions::record(state.clone())));
        spawn(Box::pin(activation::run(state.clone(), current.clone())));
        spawn(Box::pin(deadlines::run(state.clone())));
        spawn(Box::pin(upkeep::refresh(state.clone())));
        spawn(Box::pin(upkeep::finish_erasures(state.clone())));
        spawn(Box::pin(requests::watch(state.clone())));
        spawn(Box::pin(oldest_due::sample(state.clone(), due_ages_sender)));
        spawn(Box::pin(hooks::run(state.clone(), current.clone(), due_ages)));
        spawn(Box::pin(events::report_suppressed(state.events.clone())));
        spawn(Box::pin(watch_for_changes(state.clone(), current.clone())));
        spawn(Box::pin(shared_settings::run(state.clone())));

        let dispatch = Dispatcher::new(state.clone(), current).run(inbox, state.lifecycle.stopping.clone());
        let dispatcher = TaskTracker::new();
        dispatcher.spawn(fail_on_panic(state.clone(), dispatch));
        dispatcher.close();
        Self { state, options, dispatcher, background, background_stop }
    }

    /// Returns this daemon's name in the `worker` column.
    pub fn worker(&self) -> &str {
        self.state.worker.as_str()
    }

    /// Returns a handle that wakes the pool after an enqueue in this process, so that the job starts immediately.
    pub fn waker(&self) -> Waker {
        Waker(self.state.clone())
    }

    /// Returns the handle through which external workers run jobs.
    pub fn external_workers(&self) -> ExternalWorkers {
        ExternalWorkers::new(self.state.clone(), self.options.subscribe())
    }

    /// Returns the handle that admits the jobs of deployed types.
    pub fn deployment_gate(&self) -> DeploymentGate {
        DeploymentGate(self.state.clone())
    }

    /// Waits until the pool can't continue and should be stopped, because the database was deleted, replaced or
    /// damaged, or because a background task panicked.
    pub async fn gone(&self) {
        self.state.health.given_up().await;
    }

    /// Returns the database error that caused [`gone`](Self::gone) to complete, or `None` if the cause was a panic.
    pub fn fatal_error(&self) -> Option<StoreError> {
        self.state.health.fatal_error()
    }

    /// Returns a handle that says whether the pool's calls to the store succeed.
    pub fn health(&self) -> Health {
        Health::new(self.state.clone())
    }

    /// Returns a handle for subscribing to this pool's attempts that fail and will be retried.
    pub fn failures(&self) -> Failures {
        self.state.events.failures.clone()
    }

    /// Sends every attempt that this pool records from now on to `sender`. Only the first call has an effect.
    pub fn report_attempts_to(&self, sender: broadcast::Sender<EndedAttempt>) {
        _ = self.state.events.ended.set(sender);
    }

    /// Returns how many outcomes this pool has recorded since it started.
    pub fn recorded(&self) -> u64 {
        self.state.attempts.recorded()
    }

    /// Waits until the pool is idle and no job of a type that it serves is due.
    ///
    /// Follow-ups and retries that are due immediately run first. This doesn't wait for jobs that are due later, have
    /// other types, or are running on other daemons.
    pub fn drained(&self) -> impl Future<Output = ()> + Send + use<> {
        let state = self.state.clone();
        async move {
            state.lifecycle.recovered().await;
            // Rescue once more, because a daemon that has died since the start may have left jobs that are due.
            if reaper::reap(&state, None).await.is_err() {
                tracing::warn!("cannot check for the jobs of dead daemons, so some may not have run");
            }
            state.lifecycle.drain().await;
            // The daemon may exit next, and other daemons would then apply their own retention to its jobs.
            daemon_status::lifetimes_written(&state).await;
        }
    }

    /// Returns the handle through which `jobq reload` reaches the pool's owner.
    pub fn reloads(&self) -> Reloads {
        self.state.reloads.clone()
    }

    /// Applies new settings. Running attempts keep the old ones.
    pub fn reconfigure(&self, mut options: WorkerOptions) {
        options.job_types.tenants = self.state.job_types.load().tenants.clone();
        self.state.job_types.store(Arc::new(options.job_types.clone()));
        self.options.send_replace(Arc::new(options));
    }

    /// Waits until the schedules and limits of the current settings are in the queue, where all daemons obey them.
    pub fn settings_written(&self) -> impl Future<Output = ()> + Send + use<> {
        let current = self.options.borrow().clone();
        let mut written = self.state.shared.written.subscribe();
        async move {
            _ = written.wait_for(|written| written.as_ref().is_some_and(|it| Arc::ptr_eq(&it.options, &current))).await;
        }
    }

    /// Stops claiming, unclaims jobs that have not started, and waits for running attempts, whose workflows begin no
    /// more steps. Attempts that have not ended after `shutdown_grace`, or when `force` is cancelled, are stopped and their jobs requeued.
    ///
    /// Returns within the grace period plus one second, whatever the guests do.
    pub async fn stop(self, force: CancellationToken) {
        let grace_end = self.finish_attempts(force.clone()).await;
        self.retire(grace_end, &force).await;
    }

    /// Does the first half of [`stop`](Self::stop), during which the pool can still be reconfigured and serves the
    /// attempts of external workers. Returns the end of the grace period. Call [`retire`](Self::retire) next.
    pub fn finish_attempts(&self, force: CancellationToken) -> impl Future<Output = Instant> + Send + use<> {
        let grace = self.options.borrow().shutdown_grace;
        let now = Instant::now();
        self.state.lifecycle.stopping.cancel();
        let ended = end_attempts(self.state.clone(), self.dispatcher.clone(), Shutdown::begin(grace, now), force);
        async move {
            ended.await;
            now + grace
        }
    }

    /// Does the second half of [`stop`](Self::stop): ends the background tasks, and removes the daemon's status.
    pub async fn retire(self, grace_end: Instant, force: &CancellationToken) {
        let state = &self.state;
        self.background_stop.cancel();
        self.background.close();
        self.background.wait().await;
        state.events.log_suppressed();
        tokio::select! {
            retired = state.store.retire(&state.worker) => if let Err(error) = retired {
                tracing::warn!("cannot remove the status of this daemon: {error}");
            },
            () = final_flush(grace_end, force, DEREGISTER_TIMEOUT) => {
                tracing::warn!("timed out while removing the status of this daemon");
            }
        }
    }
}

/// Waits for the `dispatcher` and the attempts to end, and stops the guests when `machine` says so.
async fn end_attempts(state: Arc<PoolState>, dispatcher: TaskTracker, mut machine: Shutdown, force: CancellationToken) {
    let _reports = AbortOnDropHandle::new(tokio::spawn(events::report_waiting(state.events.clone())));
    let all_ended = async {
        dispatcher.wait().await;
        state.attempts.all_ended().await;
    };
    tokio::pin!(all_ended);
    let mut is_forced = false;
    while let Some(wake_at) = machine.wake_at() {
        let event = tokio::select! {
            biased;
            () = &mut all_ended => Event::AllEnded,
            () = force.cancelled(), if !is_forced => {
                is_forced = true;
                Event::ForceStop
            }
            () = tokio::time::sleep_until(wake_at.into()) => Event::Tick,
        };
        if machine.on(event, Instant::now()) == Action::StopGuests {
            state.events.stopping_guests(is_forced);
            for handle in state.leases().close() {
                handle.stop();
            }
        }
    }

    let left = state.attempts.unfinished();
    if left > 0 {
        tracing::warn!("outcomes that could not be stored: {left}; these attempts will count as lost");
    }
}

type BoxedTask = std::pin::Pin<Box<dyn Future<Output = ()> + Send>>;

/// Wakes the pool after each write to the queue by any process, and after a reload.
async fn watch_for_changes(state: Arc<PoolState>, mut options: watch::Receiver<Arc<WorkerOptions>>) {
    let mut seen = ChangeCursor::default();
    let mut errors = RepeatedError::default();
    loop {
        let settings = options.borrow_and_update().clone();
        let poll = settings.poll_interval;
        let max_poll = settings.max_poll_interval;
        let change = tokio::select! {
            change = state.store.wait_for_change(seen, poll, max_poll) => change,
            Ok(()) = options.changed() => Ok(seen),
            () = tokio::time::sleep(MAX_SILENCE) => Ok(seen),
        };
        match change {
            Ok(cursor) => {
                seen = cursor;
                errors.succeeded();
                state.wakeups.queue_written();
            }
            Err(error) => {
                errors.failed(&state, "watch the queue for new jobs", &error);
                tokio::time::sleep(WATCH_RETRY_DELAY.max(poll)).await;
            }
        }
    }
}
