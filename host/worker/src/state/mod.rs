//! The state that the tasks of a pool share.

mod capacity;
pub(crate) mod counted_versions;
pub(crate) mod cpu_runtime;
pub(crate) mod demand;
mod health;
pub(crate) mod in_flight;

use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use jobq_queue::{Claims, Store, StoreError, Timestamp, WorkerName};
use jobq_sandbox::AttemptHandle;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::capacity::Capacity;
use self::counted_versions::CountedVersions;
use self::cpu_runtime::CpuRuntime;
use self::demand::Demand;
use self::health::StoreHealth;
use self::in_flight::InFlight;
use crate::machine::dispatch::Event;
use crate::machine::health::Call;
use crate::machine::leases::Leases;
use crate::telemetry::events::JobEvents;
use crate::telemetry::spans::AttemptTracer;
use crate::{Handlers, JobTypes};

/// Shared by all tasks of one pool.
pub(crate) struct PoolState {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) handlers: Arc<dyn Handlers>,
    pub(crate) job_types: ArcSwap<JobTypes>,
    leases: Mutex<Leases<Arc<AttemptHandle>>>,
    pub(crate) events: Arc<JobEvents>,
    pub(crate) attempts: TaskTracker,
    pub(crate) in_flight: Arc<InFlight>,
    pub(crate) capacity: Capacity,
    pub(crate) health: StoreHealth,
    pub(crate) cpu_runtime: CpuRuntime,
    /// Held while a result with many follow-up jobs is written.
    pub(crate) large_write: tokio::sync::Mutex<()>,
    pub(crate) counted_versions: CountedVersions,
    /// When external workers last asked for jobs.
    pub(crate) demand: Demand,
    /// Attempts whose outcome this pool has recorded.
    pub(crate) recorded: AtomicU64,
    /// Notified after each addition to `recorded`.
    pub(crate) recorded_changed: Notify,
    /// The first error after which nothing that the pool writes is kept.
    pub(crate) fatal: OnceLock<StoreError>,
    /// Cancelled when there is such an error, or a background task has panicked.
    pub(crate) failed: CancellationToken,
    /// Cancelled to ask the dispatcher to check whether any work is left.
    pub(crate) drain_requested: CancellationToken,
    /// Cancelled when no work is left.
    pub(crate) drained: CancellationToken,
    /// Whether an operator wants this daemon to claim no more jobs.
    pub(crate) is_paused: watch::Sender<bool>,
    /// The name in the `worker` column. Each start has a new one: a restarted daemon doesn't own its predecessor's jobs.
    pub(crate) worker: WorkerName,
    pub(crate) started_at: Timestamp,
    /// There may be jobs to claim.
    pub(crate) wake: Notify,
    /// Ends an idle pause of the heartbeat: the queue was written to.
    pub(crate) queue_changed: Notify,
    /// Tells the other loops of each write to the queue, by this process or another.
    pub(crate) written: watch::Sender<()>,
    /// How long the oldest due job of each type had been due at the last poll; `None` before the first.
    pub(crate) oldest_due: watch::Sender<Option<Vec<(String, Duration)>>>,
    /// Cancelled after the first rescue of dead daemons' jobs. Claims wait for it: a pool that crashed again before
    /// counting the previous crash would never find the cause.
    pub(crate) recovered: CancellationToken,
    /// Cancelled when the scheduler has enqueued what was due at the start.
    pub(crate) schedules_ready: CancellationToken,
    pub(crate) dispatcher: mpsc::UnboundedSender<DispatcherMessage>,
    pub(crate) tracer: Option<Arc<dyn AttemptTracer>>,
}

/// What other tasks tell the dispatcher.
pub(crate) enum DispatcherMessage {
    /// An event for its state machine.
    Event(Event),
    /// The response to a claim. Its leases hold at least until their length after `asked`.
    Claimed { number: u64, asked: Instant, reply: Result<Claims, StoreError> },
    /// A request to show that the loop is running.
    Ping(oneshot::Sender<()>),
}

impl PoolState {
    pub(crate) fn new(
        store: Arc<dyn Store>,
        handlers: Arc<dyn Handlers>,
        job_types: JobTypes,
        dispatcher: mpsc::UnboundedSender<DispatcherMessage>,
        tracer: Option<Arc<dyn AttemptTracer>>,
    ) -> Self {
        Self {
            store,
            handlers,
            job_types: ArcSwap::from_pointee(job_types),
            leases: Mutex::default(),
            events: Arc::default(),
            attempts: TaskTracker::new(),
            in_flight: Arc::default(),
            capacity: Capacity::default(),
            health: StoreHealth::default(),
            cpu_runtime: CpuRuntime::default(),
            large_write: tokio::sync::Mutex::default(),
            counted_versions: CountedVersions::default(),
            demand: Demand::default(),
            recorded: AtomicU64::new(0),
            recorded_changed: Notify::new(),
            fatal: OnceLock::new(),
            failed: CancellationToken::new(),
            drain_requested: CancellationToken::new(),
            drained: CancellationToken::new(),
            is_paused: watch::Sender::default(),
            worker: WorkerName::new(worker_name()),
            started_at: Timestamp::now(),
            wake: Notify::new(),
            queue_changed: Notify::new(),
            written: watch::Sender::default(),
            oldest_due: watch::Sender::default(),
            recovered: CancellationToken::new(),
            schedules_ready: CancellationToken::new(),
            dispatcher,
            tracer,
        }
    }

    pub(crate) fn leases(&self) -> MutexGuard<'_, Leases<Arc<AttemptHandle>>> {
        self.leases.lock()
    }

    /// Counts and logs what the store could not do.
    pub(crate) fn store_failed(&self, what: impl fmt::Display, error: &StoreError) {
        self.health.failed(Call::Other, &what, error);
        self.log_error(what, error);
    }

    /// Records the response to a claim of this pool's, and logs it if it is an error.
    pub(crate) fn claimed(&self, reply: &Result<Claims, StoreError>) {
        match reply {
            Ok(claims) => self.health.claimed(claims),
            Err(error) => {
                self.health.failed(Call::Claim, "claim", error);
                self.log_error("claim", error);
            }
        }
    }

    /// While the database can't be reached, the store itself logs that, and nothing is added.
    fn log_error(&self, what: impl fmt::Display, error: &StoreError) {
        match error {
            StoreError::Unreachable(_) => tracing::debug!("cannot {what}: {error}"),
            _ if error.is_transient() => tracing::warn!("cannot {what}, retrying: {error}"),
            _ => tracing::error!("cannot {what}: {error}"),
        }
        self.stop_if_fatal(error);
    }

    /// Ends the pool if `error` means that nothing it writes is kept.
    pub(crate) fn stop_if_fatal(&self, error: &StoreError) {
        if error.is_fatal() && self.fatal.set(error.clone()).is_ok() {
            tracing::error!("{error}");
            self.failed.cancel();
        }
    }
}

fn worker_name() -> String {
    let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
    format!("{host}-{}-{:08x}", std::process::id(), fastrand::u32(..))
}
