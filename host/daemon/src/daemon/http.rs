//! Starts the HTTP server of `jobq run`. If that fails, the daemon still runs jobs and keeps retrying.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use jobq_config::Settings;
use jobq_hosting::Loader;
use jobq_queue::{OpenMode, Store};
use jobq_sandbox::Sandbox;
use jobq_sandbox::plugins::Registry;
use jobq_worker::Pool;
use tokio::net::{TcpListener, TcpSocket};

use crate::server::{Certificate, Host, Server, Setup, Startup, queue_id};

/// The delay between attempts to start the server.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// How long the server's read-only connections wait for a database lock.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The listen backlog. With the default of 128, a burst of connections can fill the backlog, and the kernel then drops
/// further connections, including those of health probes.
const BACKLOG: u32 = 4096;

/// The daemon's HTTP server, which may be disabled or may not have started yet.
pub(crate) struct Http {
    /// The address to listen on, or `None` if the server is disabled.
    address: Option<SocketAddr>,
    plugins: Arc<Registry>,
    deployments: Arc<Loader>,
    sandbox: Arc<Sandbox>,
    startup: Startup,
    server: Option<Server>,
    /// Why the last try to start failed. It is kept so that the same error is logged only once.
    obstacle: Option<String>,
}

impl Http {
    /// Prepares a server for `address` without starting it.
    pub(crate) fn at(
        address: Option<SocketAddr>,
        plugins: Arc<Registry>,
        deployments: Arc<Loader>,
        sandbox: Arc<Sandbox>,
        startup: Startup,
    ) -> Self {
        Self { address, plugins, deployments, sandbox, startup, server: None, obstacle: None }
    }

    /// Waits until it is time to retry [`start`](Self::start). Never completes if the server is running or disabled.
    pub(crate) async fn wait_for_retry(&self) {
        match (self.address, &self.server) {
            (Some(_), None) => tokio::time::sleep(RETRY_DELAY).await,
            _ => std::future::pending().await,
        }
    }

    /// Starts the server, unless it is running or disabled. Logs each new failure, and the recovery.
    pub(crate) async fn start(&mut self, settings: &Settings, store: &Arc<dyn Store>, pool: &Pool) {
        let Some(address) = self.address else { return };
        if self.server.is_some() {
            return;
        }
        match serve(
            address,
            settings,
            store,
            pool,
            self.plugins.clone(),
            self.deployments.clone(),
            self.startup.clone(),
        )
        .await
        {
            Ok(server) => {
                if self.obstacle.take().is_some() {
                    tracing::info!("the dashboard and the HTTP API are now available at {}", server.url());
                }
                self.server = Some(server);
                self.hide_from_guests(settings.server.tokens.is_empty(), settings);
            }
            Err(obstacle) => {
                if self.obstacle.as_ref() != Some(&obstacle) {
                    tracing::warn!(
                        "the dashboard and the HTTP API are unavailable until this daemon can listen on {address}: \
                         {obstacle}"
                    );
                }
                self.obstacle = Some(obstacle);
            }
        }
    }

    /// The URL of the dashboard, while the server is running.
    pub(crate) fn url(&self) -> Option<String> {
        self.server.as_ref().map(Server::url)
    }

    /// Applies new settings. Returns a description of the certificate if it has been renewed, or an error
    /// message if the previous certificate stays in use.
    pub(crate) fn reconfigure(&self, settings: &Settings) -> Result<Option<String>, String> {
        // Guests must never reach an API that needs no token, not even during a reload. So block their access before
        // the server drops its last token, and unblock it only after the server has begun to require one.
        let is_open = settings.server.tokens.is_empty();
        if is_open {
            self.hide_from_guests(true, settings);
        }
        let certificate = self.server.as_ref().map_or(Ok(None), |server| server.reconfigure(settings.clone()));
        self.hide_from_guests(is_open, settings);
        Ok(certificate?.map(|renewed| format!("the certificate of the HTTP API (valid until {})", renewed.valid_until)))
    }

    fn hide_from_guests(&self, is_hidden: bool, settings: &Settings) {
        // Block guests' access to the configured address even if this daemon doesn't listen there, because another
        // daemon might.
        let address = self.server.as_ref().map(Server::address).or(self.address).or(settings.server.listen);
        self.sandbox.set_unauthenticated_api(if is_hidden { address } else { None });
    }

    /// Makes the server refuse claims and fail readiness checks.
    pub(crate) fn begin_shutdown(&self) {
        if let Some(server) = &self.server {
            server.begin_shutdown();
        }
    }

    /// See [`Server::stop`].
    pub(crate) async fn stop(self, deadline: impl Future<Output = ()>) -> Option<Arc<dyn Store>> {
        match self.server {
            Some(server) => Some(server.stop(deadline).await),
            None => None,
        }
    }
}

/// Binds `address` and starts the server. An error is a message for the log, which usually says how to fix it.
async fn serve(
    address: SocketAddr,
    settings: &Settings,
    store: &Arc<dyn Store>,
    pool: &Pool,
    plugins: Arc<Registry>,
    deployments: Arc<Loader>,
    startup: Startup,
) -> Result<Server, String> {
    let certificate = settings.server.tls.as_ref().map(Certificate::load).transpose();
    let certificate = certificate.map_err(|error| format!("{error}; {}", error.hint()))?;
    let listener = listen(address).map_err(|error| {
        let reason = match error.kind() {
            ErrorKind::AddrInUse => {
                "another program is listening there and will receive any requests sent to this address".to_owned()
            }
            _ => error.to_string(),
        };
        format!("{reason}; set `listen` in [server] of jobq.toml to another address, or to \"off\"")
    })?;
    // Open a second store for the server's reads. It has its own threads, so a slow query doesn't delay the worker
    // pool. If it can't be opened, the server reads through the daemon's store instead.
    let options = settings.store_options(Some(TIMEOUT));
    let reads = tokio::task::spawn_blocking(|| jobq_queue::open(options, OpenMode::Existing)).await;
    let reads = reads.ok().and_then(Result::ok).unwrap_or_else(|| store.clone());
    let host = Host {
        worker: pool.worker().to_owned(),
        failures: pool.failures(),
        health: pool.health(),
        external: pool.external_workers(),
        plugins,
        deployments,
        gate: pool.deployment_gate(),
        startup,
        queue_id: queue_id(settings).unwrap_or_default(),
    };
    let setup = Setup { store: store.clone(), reads, settings: settings.clone(), host };
    Server::start(listener, certificate, setup).map_err(|error| error.to_string())
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}
