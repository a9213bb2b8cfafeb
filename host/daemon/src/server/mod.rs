//! The daemon's HTTP server: the `/v1` API, the dashboard, `/openapi.json`, metrics and health checks.
//!
//! Start with the route table in `routes.rs`, which also generates the OpenAPI document. A handler parses its request,
//! calls the store, and responds with an [`api`](crate::api) object or an RFC 9457 problem. A command that has no
//! daemon to ask sends its requests to the same handlers, through [`InProcess`].

mod announcer;
mod app;
mod cached;
mod change_notifier;
mod feed;
mod handlers;
mod in_process;
mod limits;
mod operation;
mod paged;
mod problem;
mod queue_id;
mod repeats;
mod request;
mod response;
mod routes;
mod transport;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use jobq_queue::{Store, Timestamp};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::task::AbortOnDropHandle;

use self::app::App;
pub(crate) use self::app::{Host, Setup, Startup};
pub use self::in_process::InProcess;
pub use self::queue_id::{QUEUE_HEADER, queue_id};
pub use self::request::guard::TIME;
use self::transport::connections;
pub use self::transport::tls::Certificate;
use jobq_config::Settings;

/// How long responses may take to reach their clients when the daemon stops.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(100);

pub(crate) struct Server {
    app: Arc<App>,
    address: SocketAddr,
    /// The certificate for new connections, or `None` for plain HTTP. A reload can replace it.
    tls: Arc<ArcSwapOption<Certificate>>,
    accepting: JoinHandle<()>,
    _announcing: AbortOnDropHandle<()>,
}

impl Server {
    /// Serves the clients of `listener`, over TLS if there is a certificate. Must be called on a tokio runtime.
    ///
    /// # Errors
    ///
    /// Fails if the listener has no address.
    pub(crate) fn start(listener: TcpListener, certificate: Option<Certificate>, setup: Setup) -> io::Result<Self> {
        let address = listener.local_addr()?;
        if let Some(certificate) = &certificate {
            warn_if_not_valid(certificate);
        }
        let tls = Arc::new(ArcSwapOption::new(certificate.map(Arc::new)));
        let Setup { store, reads, settings, host } = setup;
        let health = host.health.clone();
        let failures = host.failures.clone();
        let app = Arc::new(App::new(store, reads, settings, Some(host)));
        let router = routes::router(app.clone());
        let accepting = health.spawn(connections::accept(listener, tls.clone(), router, app.closing.clone()));
        let announcing = AbortOnDropHandle::new(health.spawn(announcer::run(app.clone(), failures)));
        Ok(Self { app, address, tls, accepting, _announcing: announcing })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(crate) fn url(&self) -> String {
        let scheme = if self.tls.load().is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.address)
    }

    /// Applies new settings, and returns the TLS certificate if it has changed.
    ///
    /// The certificate is loaded again, because it may have been renewed. If loading fails, or if the new settings name
    /// no certificate, the old certificate stays in use.
    pub(crate) fn reconfigure(&self, settings: Settings) -> Result<Option<Arc<Certificate>>, String> {
        let certificate = settings.server.tls.as_ref().map(Certificate::load);
        self.app.set_settings(settings);
        let Some(certificate) = certificate else { return Ok(None) };
        let certificate = certificate
            .map_err(|error| format!("keeping the previous certificate for the HTTP API: {error}; {}", error.hint()))?;

        warn_if_not_valid(&certificate);
        let is_new = self.tls.load().as_ref().is_none_or(|old| !old.is(&certificate));
        let certificate = Arc::new(certificate);
        self.tls.store(Some(certificate.clone()));
        Ok(if is_new { Some(certificate) } else { None })
    }

    /// Starts failing readiness checks, and refusing the claims of external workers. Everything else is still served.
    pub(crate) fn begin_shutdown(&self) {
        self.app.stopping.cancel();
    }

    /// Answers the requests that the daemon is working on, unless `deadline` comes first, and closes every connection.
    /// A slow client can't delay that. Returns the store that was used for reads, which the caller must close.
    pub(crate) async fn stop(mut self, deadline: impl Future<Output = ()>) -> Arc<dyn Store> {
        self.begin_shutdown();
        self.app.closing.cancel();
        self.app.working.close();
        tokio::select! {
            () = self.app.working.wait() => {}
            () = deadline => {}
        }
        if tokio::time::timeout(SHUTDOWN_TIMEOUT, &mut self.accepting).await.is_err() {
            self.accepting.abort();
            _ = self.accepting.await;
        }
        self.app.reads.clone()
    }
}

fn warn_if_not_valid(certificate: &Certificate) {
    if let Some(problem) = certificate.problem(Timestamp::now()) {
        tracing::warn!("{problem}");
    }
}
