//! Starts, reloads and stops the parts of a daemon.

mod http;
mod misfits;
mod start;
mod startup_check;

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Store, StoreError};
use jobq_sandbox::Sandbox;
use jobq_sandbox::plugins::{Approvals, Compiler, Registry, State, UploadLoader};
use jobq_worker::{EndedAttempt, Health, Pool, Setup, WorkerOptions, final_flush};
use tokio::sync::{Notify, broadcast, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::http::Http;
pub use self::start::{StartError, open_queue, start_plugins};
#[cfg(feature = "otlp")]
use crate::otlp::SpanExporter;
use crate::reload::{Applied, Links, Reloader, StartupSettings, Update};
use jobq_config::Settings;
use jobq_hosting::{Loader, SecretKeys};

/// The minimum time that shutdown allows for closing the database, even if the grace period is already over.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(200);

/// The options of a daemon that aren't in its settings file.
pub struct DaemonOptions {
    /// Where plugins are compiled.
    pub compiler: Compiler,
    /// Whether the daemon only runs the due jobs, as in `jobq run --drain`. It then serves no HTTP.
    pub is_one_off: bool,
    /// Where to report each attempt once its outcome is recorded, as `jobq dev` needs.
    pub ended_attempts: Option<broadcast::Sender<EndedAttempt>>,
}

/// A running daemon. Its owner must keep polling [`supervise`](Self::supervise). It handles no signals: the owner calls
/// [`reload`](Self::reload) and [`stop`](Self::stop).
pub struct Daemon {
    /// The number of slots in the sandbox, which a reload can't raise.
    slots: NonZeroU32,
    settings: Settings,
    store: Arc<dyn Store>,
    sandbox: Arc<Sandbox>,
    registry: Arc<Registry>,
    pool: Pool,
    http: Http,
    #[cfg(feature = "otlp")]
    exporter: Option<SpanExporter>,
    deployments: Arc<Loader>,
    reloader: AbortOnDropHandle<()>,
    _startup_check: Option<AbortOnDropHandle<()>>,
    _misfits: AbortOnDropHandle<()>,
    reload_signal: Arc<Notify>,
    updates: mpsc::Receiver<Update>,
    tenant_changes: watch::Receiver<()>,
}

impl Daemon {
    /// Starts running the jobs of `store`. Plugins may still be compiling when this returns.
    ///
    /// # Errors
    ///
    /// Fails if the sandbox or the span exporter cannot be set up. An HTTP address that cannot be bound is only logged,
    /// and [`supervise`](Self::supervise) retries it.
    pub async fn start(
        startup: StartupSettings,
        store: Arc<dyn Store>,
        options: DaemonOptions,
    ) -> Result<Self, StartError> {
        let settings = startup.settings().clone();
        let tenants = &settings.worker.job_types.tenants;
        let tenant_changes = tenants.changes();
        // The first requests need the tenants. If they can't be read yet, the pool reports that, and tries again.
        _ = tenants.refresh(&*store).await;
        let keys = SecretKeys::of(&startup.settings().variables)?;
        let (handlers, registry) = start_plugins(&settings, options.compiler.clone(), Approvals::Required)?;
        #[cfg(feature = "otlp")]
        let exporter = SpanExporter::of_environment()?;
        let sandbox = handlers.sandbox().clone();
        let uploads = UploadLoader::new(sandbox.clone(), options.compiler, settings.plugins.cache.clone());
        let deployments =
            Arc::new(Loader::new(store.clone(), keys, settings.clone(), sandbox.clone(), registry.clone(), uploads));
        let pool = Pool::start(Setup {
            store: store.clone(),
            handlers: Arc::new(handlers.with_deployments(deployments.clone())),
            options: settings.worker.clone(),
            #[cfg(feature = "otlp")]
            tracer: exporter.as_ref().map(SpanExporter::tracer),
            #[cfg(not(feature = "otlp"))]
            tracer: None,
        });
        if let Some(sender) = options.ended_attempts {
            pool.report_attempts_to(sender);
        }

        let reload_signal = Arc::new(Notify::new());
        let (update_sender, updates) = mpsc::channel(1);
        let links = Links {
            registry: registry.clone(),
            reloads: pool.reloads(),
            signal: reload_signal.clone(),
            updates: update_sender,
        };
        let reloader = AbortOnDropHandle::new(pool.health().spawn(Reloader::new(startup, links).run()));

        let address = if options.is_one_off { None } else { settings.server.listen };
        let (startup, check) = startup_check::begin(store.clone(), registry.clone(), deployments.clone());
        let mut http = Http::at(address, registry.clone(), deployments.clone(), sandbox.clone(), startup);
        http.start(&settings, &store, &pool).await;
        let startup_check =
            if options.is_one_off { None } else { Some(AbortOnDropHandle::new(pool.health().spawn(check))) };
        let misfits = AbortOnDropHandle::new(pool.health().spawn(misfits::watch(store.clone(), registry.clone())));
        Ok(Self {
            slots: settings.worker.concurrency,
            settings,
            store,
            sandbox,
            registry,
            pool,
            http,
            #[cfg(feature = "otlp")]
            exporter,
            deployments,
            reloader,
            _startup_check: startup_check,
            _misfits: misfits,
            reload_signal,
            updates,
            tenant_changes,
        })
    }

    /// The settings in effect.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The plugins and their states.
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// The health of the worker pool.
    pub fn health(&self) -> Health {
        self.pool.health()
    }

    /// The URL of the dashboard, or `None` while HTTP isn't being served.
    pub fn url(&self) -> Option<String> {
        self.http.url()
    }

    /// Applies reloaded settings, and keeps trying to start the HTTP server. Returns when the daemon can't go on: with
    /// the database's error, or with `None` if a background task has panicked.
    ///
    /// This method is cancel safe.
    pub async fn supervise(&mut self) -> Option<StoreError> {
        loop {
            tokio::select! {
                () = self.pool.gone() => return self.pool.fatal_error(),
                () = self.registry.stopped() => return None,
                Some(Update { settings, reply }) = self.updates.recv() => {
                    _ = reply.send(self.apply(settings));
                }
                Ok(()) = self.tenant_changes.changed() => self.deployments.unload_erased(),
                () = self.http.wait_for_retry() => self.http.start(&self.settings, &self.store, &self.pool).await,
            }
        }
    }

    /// Completes when every plugin is compiled and no job that this daemon may run is due.
    pub fn drained(&self) -> impl Future<Output = ()> + use<> {
        let registry = self.registry.clone();
        let drained = self.pool.drained();
        async move {
            let mut changes = registry.changes();
            let compiles =
                || registry.entries().values().any(|it| it.state == State::Compiling && it.version.is_none());
            while compiles() && changes.changed().await.is_ok() {}
            drained.await;
        }
    }

    /// Reloads the settings in the background, as `jobq reload` does, and logs the result.
    pub fn reload(&self) {
        self.reload_signal.notify_one();
    }

    fn apply(&mut self, mut new: Settings) -> Applied {
        new.worker.job_types.tenants = self.settings.worker.job_types.tenants.clone();
        let mut changes = self.settings.changes(&new);
        if new.server.tokens.is_empty() && !self.settings.server.tokens.is_empty() {
            changes.push("authentication (now off)".to_owned());
            tracing::warn!("the last token was removed, so local users who can write to the database need none");
        }
        let concurrency = new.worker.concurrency.min(self.slots);
        self.deployments.reconfigure(new.clone());
        self.pool.reconfigure(WorkerOptions { concurrency, ..new.worker.clone() });

        let mut certificate_error = None;
        match self.http.reconfigure(&new) {
            Ok(renewed) => changes.extend(renewed),
            Err(error) => {
                tracing::error!("{error}");
                certificate_error = Some(error);
            }
        }
        self.settings = new;
        Applied { changes, certificate_error, written: Box::pin(self.pool.settings_written()) }
    }

    /// Stops the daemon and closes the store. It claims no more jobs and is no longer ready, but does everything else
    /// until its attempts have ended.
    ///
    /// Running attempts get `worker.shutdown_grace` to finish, and are requeued after that. Cancelling `force` ends the
    /// grace period early.
    pub fn stop(mut self, force: CancellationToken) -> impl Future<Output = ()> {
        self.http.begin_shutdown();
        let finished = self.pool.finish_attempts(force.clone());
        async move {
            tokio::pin!(finished);
            let grace_end = tokio::select! {
                grace_end = &mut finished => grace_end,
                _ = self.supervise() => finished.await,
            };
            drop(self.reloader);
            tokio::select! {
                biased;
                () = self.sandbox.close_idle_instances() => {}
                () = final_flush(grace_end, &force, Duration::ZERO) => {
                    tracing::warn!("the exit hooks of reused instances didn't end in time, so what they had to flush may be lost");
                }
            }
            let reads = self.http.stop(final_flush(grace_end, &force, Duration::ZERO)).await;
            self.pool.retire(grace_end, &force).await;
            #[cfg(feature = "otlp")]
            if let Some(exporter) = self.exporter {
                exporter.stop().await;
            }
            let close = async {
                if let Some(reads) = reads {
                    reads.close().await;
                }
                // SQLite removes the write-ahead log only if the last connection to close is allowed to write. So close
                // the store that writes after the one that only reads.
                self.store.close().await;
            };
            tokio::select! {
                () = close => {}
                () = final_flush(grace_end, &force, CLOSE_TIMEOUT) => {
                    tracing::warn!("the database could not be closed in time; nothing is lost");
                }
            }
        }
    }
}
