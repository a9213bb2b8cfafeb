//! The state that request handlers share: the queue, the settings, and whether the daemon is stopping.

use jobq_hosting::Deployer;
use std::sync::Arc;

use jobq_config::Settings;
use jobq_hosting::{Loader, TenantAdmin};
use jobq_queue::{Counts, JobType, Overview, Status, Store, StoreError, TenantName, TypePattern, WriteContext};
use jobq_sandbox::plugins::{PluginTypes, Registry};
use jobq_worker::authorization::DiskSpace;
use jobq_worker::{Backlog, DeploymentGate, ExternalWorkers, Failures, GateError, Health, Room};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::cached::Cached;
use super::change_notifier::ChangeNotifier;
use super::feed::Feed;
use super::limits::capacity::Capacity;
use super::limits::unsent::Unsent;
use super::problem::Problem;
use super::repeats::Repeats;
use super::request::access::Client;
use crate::api::addition::Addition;
use crate::api::jobs::authorize::owners;
use crate::api::jobs::change_one::Queue;
use crate::api::jobs::dead_groups::DeadGroups;
use crate::api::status::count;

/// What a daemon's server is started with.
pub(crate) struct Setup {
    /// The store that the daemon's worker pool uses. Enqueueing through it wakes the pool immediately.
    pub(crate) store: Arc<dyn Store>,
    /// A second store for the same queue. It has its own threads, so that slow reads don't delay the worker pool.
    pub(crate) reads: Arc<dyn Store>,
    pub(crate) settings: Settings,
    pub(crate) host: Host,
}

/// The parts of the daemon that serves the API.
pub(crate) struct Host {
    /// The daemon's name in the `worker` column.
    pub(crate) worker: String,
    /// Broadcasts the attempts that fail in this daemon, for the event feed.
    pub(crate) failures: Failures,
    /// Tracks whether the daemon's calls to the store succeed.
    pub(crate) health: Health,
    /// Handles the claims and reports of external workers.
    pub(crate) external: ExternalWorkers,
    pub(crate) plugins: Arc<Registry>,
    pub(crate) deployments: Arc<Loader>,
    /// Admits the jobs of types that have a ceiling.
    pub(crate) gate: DeploymentGate,
    pub(crate) startup: Startup,
    /// See [`queue_id`](super::queue_id()).
    pub(crate) queue_id: String,
}

/// What a starting daemon still waits for, or `None` once it has been ready.
pub(crate) type Startup = watch::Receiver<Option<&'static str>>;

/// The state that all request handlers share.
pub(super) struct App {
    /// The store that is used for writes. In a daemon, it is the worker pool's.
    pub(super) store: Arc<dyn Store>,
    /// In a daemon, a second store for the same queue, so that long reads don't delay the pool.
    pub(super) reads: Arc<dyn Store>,
    settings: watch::Sender<Arc<Settings>>,
    /// Cancelled when the daemon begins to stop. It then claims no jobs for external workers either.
    pub(super) stopping: CancellationToken,
    /// Cancelled when the server stops, which ends long polls and streams.
    pub(super) closing: CancellationToken,
    /// The requests that wait only for the daemon, and that it answers before it stops.
    pub(super) working: TaskTracker,
    /// Wakes long polls and streams when the queue changes.
    pub(super) notifier: ChangeNotifier,
    /// The number of jobs in each state. It is cached because counting millions of completed jobs is slow.
    counts: Cached<Counts>,
    /// The dead jobs, grouped by type and error.
    pub(super) dead: Cached<DeadGroups>,
    /// Limits concurrent requests and the memory for their bodies.
    pub(super) capacity: Capacity,
    /// Limits the memory of responses that clients haven't read yet.
    pub(super) unsent: Unsent,
    /// The requests that are loading code, and the responses that are kept for their repeats.
    pub(super) repeats: Repeats,
    /// Enforces `max_pending`.
    pub(super) backlog: Arc<Backlog>,
    /// The events that `/v1/events` streams.
    pub(super) feed: Arc<Feed>,
    /// The daemon that serves the API, or `None` if it runs [in a command's process](super::InProcess).
    pub(super) host: Option<Host>,
}

impl App {
    pub(super) fn new(store: Arc<dyn Store>, reads: Arc<dyn Store>, settings: Settings, host: Option<Host>) -> Self {
        Self {
            notifier: ChangeNotifier::start(store.clone(), host.as_ref().map(|host| &host.health)),
            store,
            reads,
            settings: watch::Sender::new(Arc::new(settings)),
            stopping: CancellationToken::new(),
            closing: CancellationToken::new(),
            working: TaskTracker::new(),
            counts: Cached::default(),
            dead: Cached::default(),
            capacity: Capacity::default(),
            unsent: Unsent::default(),
            repeats: Repeats::default(),
            backlog: Backlog::new(TypePattern::any()),
            feed: Arc::default(),
            host,
        }
    }

    /// Returns the daemon that serves the API, for a request that can't do without one.
    pub(super) fn host(&self) -> Result<&Host, Problem> {
        let problem = || Problem::bad_request("this needs a running daemon").hint("set JOBQ_URL to its URL");
        self.host.as_ref().ok_or_else(problem)
    }

    /// Returns whether `job_type` exists: it has a table in the settings, a plugin file or a deployment.
    pub(super) async fn is_known(&self, job_type: &JobType) -> Result<bool, StoreError> {
        if let Some(host) = &self.host {
            return host.gate.is_known(job_type).await;
        }
        let settings = self.settings();
        let handler = settings.resolve(job_type.as_str()).handler(&PluginTypes::read(&settings.plugins));
        Ok(handler.is_declared() || !self.reads.deployed_versions(job_type.clone()).await?.is_empty())
    }

    /// Reserves room for `jobs` new jobs under the `max_pending` of their ceiling. `name` is their type, or a pattern
    /// that they all match. Only a daemon's clients are bound by that limit.
    pub(super) async fn reserve(&self, name: &str, jobs: u64) -> Result<Option<Room>, GateError> {
        match &self.host {
            Some(host) => host.gate.reserve(name, jobs).await,
            None => Ok(None),
        }
    }

    /// Returns the number of jobs in each state, in total and by type. The totals of completed and cancelled jobs come
    /// from a cache, so they may be out of date.
    pub(super) async fn overview(&self) -> Result<Overview, StoreError> {
        let types = self.reads.backlog().await?;
        let cached = self.counts().await?;

        let mut counts = Counts::new();
        for status in [Status::Completed, Status::Cancelled] {
            counts.insert(status, count(&cached, status));
        }
        for status in [Status::Pending, Status::Running, Status::Failed, Status::Dead] {
            counts.insert(status, types.iter().map(|found| count(&found.counts, status)).sum());
        }
        Ok(Overview { counts, types })
    }

    /// Returns the number of jobs in each state, which may be a few seconds old.
    async fn counts(&self) -> Result<Counts, StoreError> {
        let reads = self.reads.clone();
        self.counts.get(async move { reads.counts().await }).await
    }

    /// Returns the store, for requests that retry, cancel or delete jobs.
    pub(super) fn queue(&self, context: WriteContext) -> Queue {
        Queue { store: self.store.clone(), context }
    }

    /// Returns the tenants of the queue, under the current settings.
    pub(super) fn tenants(&self) -> Result<TenantAdmin<'_>, Problem> {
        let plugins = &self.host()?.plugins;
        Ok(TenantAdmin { store: &*self.store, reads: &*self.reads, settings: self.settings(), plugins })
    }

    /// Reads the changes to the tenants that were made before this call, through any daemon.
    pub(super) async fn refresh_tenants(&self) -> Result<(), StoreError> {
        self.settings().worker.job_types.tenants.refresh(&*self.reads).await
    }

    /// Returns the client's access to the deployments.
    pub(super) fn deployer<'a>(&'a self, client: &'a Client) -> Deployer<'a> {
        let loader = self.host.as_ref().map(|host| &*host.deployments);
        let settings = loader.map_or_else(|| self.settings(), Loader::settings);
        Deployer { store: &*self.store, settings, types: client.types(), loader }
    }

    /// Tells this daemon's pool that a type has been deployed or deleted.
    pub(super) fn deployment_changed(&self, job_type: &JobType) {
        if let Some(host) = &self.host {
            host.gate.changed(job_type);
        }
    }

    /// Checks a client's `addition`, and returns the tenants that its write requires.
    pub(super) async fn admit(&self, token: Option<&str>, addition: &Addition) -> Result<Vec<TenantName>, Problem> {
        let settings = self.settings();
        let disk = match &self.host {
            _ if settings.queue.database.file().is_none() => None,
            Some(host) => host.gate.disk().await,
            None => DiskSpace::of(&self.store.storage().await?),
        };
        addition.check(disk, &settings)?;
        Ok(self.tenants_of(token, addition.types.iter().map(String::as_str)))
    }

    /// Returns the tenants that a write for these job types [requires](jobq_queue::WriteContext). `token` is the name
    /// of the client's token.
    pub(super) fn tenants_of<'t>(
        &self,
        token: Option<&str>,
        types: impl IntoIterator<Item = &'t str>,
    ) -> Vec<TenantName> {
        // A tenant's request requires it even if this daemon has just forgotten the tenant.
        if let Some(tenant) = token.and_then(TenantName::of_token) {
            return vec![tenant];
        }
        owners(types, &self.settings())
    }

    /// Returns the current settings. A later reload doesn't change the returned value.
    pub(super) fn settings(&self) -> Arc<Settings> {
        self.settings.borrow().clone()
    }

    /// Returns a receiver that is notified when a reload changes the settings.
    pub(super) fn watch_settings(&self) -> watch::Receiver<Arc<Settings>> {
        self.settings.subscribe()
    }

    pub(super) fn set_settings(&self, settings: Settings) {
        self.settings.send_replace(Arc::new(settings));
    }
}
