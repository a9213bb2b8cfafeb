//! The state that the tasks of a pool share.

pub(crate) mod attempts;
mod cpu_runtime;
mod demand;
mod follow_ups;
mod health;
mod lifecycle;
mod refused_for_room;
pub(crate) mod reloads;
pub(crate) mod shared_settings;
pub(crate) mod wakeups;

use crate::deployments::external::DeployedAs;
use jobq_queue::JobType;
use jobq_queue::StoreError;
use std::sync::Arc;

use arc_swap::ArcSwap;
use jobq_queue::{Store, WorkerName};
use jobq_sandbox::AttemptHandle;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::mpsc;

use self::attempts::Attempts;
use self::demand::Demand;
use self::follow_ups::FollowUpGate;
use self::health::PoolHealth;
use self::lifecycle::Lifecycle;
use self::refused_for_room::RefusedForRoom;
use self::reloads::Reloads;
use self::shared_settings::SharedSettings;
use self::wakeups::{DispatcherMessage, Wakeups};
use crate::backlog::Backlogs;
use crate::deployments::active::DeployedTypes;
use crate::machine::leases::Leases;
use crate::telemetry::events::JobEvents;
use crate::telemetry::spans::AttemptTracer;
use crate::{Handlers, JobTypes};

/// What all tasks of one pool share.
pub(crate) struct PoolState {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) handlers: Arc<dyn Handlers>,
    /// The current options of each job type. A reload replaces them.
    pub(crate) job_types: ArcSwap<JobTypes>,
    /// The name in the `worker` column. Each start has a new name, so a restarted daemon doesn't own its predecessor's
    /// jobs.
    pub(crate) worker: WorkerName,
    leases: Mutex<Leases<Arc<AttemptHandle>>>,
    pub(crate) attempts: Attempts,
    pub(crate) follow_ups: FollowUpGate,
    pub(crate) refused_for_room: RefusedForRoom,
    pub(crate) deployed: DeployedTypes,
    pub(crate) backlogs: Backlogs,
    pub(crate) demand: Demand,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) reloads: Reloads,
    pub(crate) shared: SharedSettings,
    pub(crate) wakeups: Wakeups,
    pub(crate) health: PoolHealth,
    pub(crate) events: Arc<JobEvents>,
    pub(crate) tracer: Option<Arc<dyn AttemptTracer>>,
}

impl PoolState {
    /// Looks up what a type is deployed as, for an external worker that asks for it.
    pub(crate) async fn deployed_as(&self, job_type: &JobType) -> Result<DeployedAs, StoreError> {
        self.deployed.external.find(&*self.store, &*self.handlers, self.job_types.load_full(), job_type).await
    }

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
            worker: WorkerName::new(worker_name()),
            leases: Mutex::default(),
            attempts: Attempts::default(),
            follow_ups: FollowUpGate::default(),
            refused_for_room: RefusedForRoom::default(),
            deployed: DeployedTypes::new(),
            backlogs: Backlogs::default(),
            demand: Demand::default(),
            lifecycle: Lifecycle::default(),
            reloads: Reloads::default(),
            shared: SharedSettings::default(),
            wakeups: Wakeups::new(dispatcher),
            health: PoolHealth::default(),
            events: Arc::default(),
            tracer,
        }
    }

    /// Locks the leases that this pool holds.
    pub(crate) fn leases(&self) -> MutexGuard<'_, Leases<Arc<AttemptHandle>>> {
        self.leases.lock()
    }
}

fn worker_name() -> String {
    format!("{}-{}-{:08x}", host_name(), std::process::id(), fastrand::u32(..))
}

/// Returns whether the daemon with this name in the `worker` column runs on this host.
pub fn is_on_this_host(worker: &str) -> bool {
    worker.rsplitn(3, '-').nth(2) == Some(&host_name())
}

fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
