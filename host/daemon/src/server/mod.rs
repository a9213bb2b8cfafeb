//! The HTTP interface of a daemon: `/v1` for programs, the dashboard for people, `/openapi.json` and health checks.
//!
//! Start with [`Server::start`]. What each file holds:
//! - `routes`: the table of routes, which `operation` describes for `/openapi.json`. Each handler is a few lines in the file of its subject (`jobs`, `types`, `schedules`, …): it
//!   parses its `parameters`, asks the store, and answers with the objects of `api`, or with a `problem`.
//! - `work`: what workers outside the daemon ask and report; `work_steps`: the results that they store; `work_lease`: how they
//!   name an attempt.
//! - `connections`: accepts clients, and limits what slow and hostile ones can use up.
//! - `access`: the tokens of clients, and what each role may do; `tls`: the certificate.
//! - `guard`: which requests are answered at all, and the headers that tell browsers what they may do.
//! - `app`: what the handlers share; `cached`: answers that are expensive to read.
//! - `events`: streams of events; `feed` has them, `announcer` finds them, `pulse` says when to look.
//! - `history`, `recent`, `metrics`: what happened on the queue, for charts, for people and for Prometheus.
//! - `dashboard`: the files of the dashboard, which are part of the binary.

mod announcer;
mod app;
mod cached;
mod feed;
mod handlers;
mod operation;
mod problem;
mod pulse;
mod request;
mod response;
mod routes;
mod transport;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use jobq_queue::{Store, Timestamp};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::app::App;
pub(crate) use self::app::Setup;
use self::transport::connections;
pub use self::transport::tls::Certificate;
use crate::config::Settings;

/// A running HTTP interface.
pub(crate) struct Server {
    app: Arc<App>,
    address: SocketAddr,
    /// None: plain HTTP.
    tls: Arc<ArcSwapOption<Certificate>>,
    stop: CancellationToken,
    accepting: JoinHandle<()>,
    _announcing: AbortOnDropHandle<()>,
}

impl Server {
    /// Serves the clients of `listener`, over TLS with a certificate. Must be called on a tokio runtime.
    ///
    /// # Errors
    /// When the listener has no address.
    pub(crate) fn start(listener: TcpListener, certificate: Option<Certificate>, setup: Setup) -> io::Result<Self> {
        let address = listener.local_addr()?;
        certificate.iter().for_each(warn_of);
        let tls = Arc::new(ArcSwapOption::new(certificate.map(Arc::new)));
        let (app, stop) = (Arc::new(App::new(setup)), CancellationToken::new());
        let router = routes::router(app.clone());
        let accepting = tokio::spawn(connections::accept(listener, tls.clone(), router, stop.clone()));
        let announcing = AbortOnDropHandle::new(tokio::spawn(announcer::run(app.clone())));
        Ok(Self { app, address, tls, stop, accepting, _announcing: announcing })
    }

    /// Where browsers find the dashboard.
    pub(crate) fn url(&self) -> String {
        let scheme = if self.tls.load().is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.address)
    }

    /// Applies new settings. A certificate is read again, because it may have been renewed; if that fails, the old one stays.
    /// Returns the certificate if it is another one. Settings without one never lead back to plain HTTP.
    pub(crate) fn reconfigure(&self, settings: Settings) -> Option<Arc<Certificate>> {
        let certificate = settings.server.tls.as_ref().map(Certificate::load);
        self.app.set_settings(settings);
        match certificate? {
            Ok(certificate) => {
                warn_of(&certificate);
                let is_new = self.tls.load().as_ref().is_none_or(|old| !old.is(&certificate));
                let certificate = Arc::new(certificate);
                self.tls.store(Some(certificate.clone()));
                is_new.then_some(certificate)
            }
            Err(error) => {
                tracing::error!("the certificate of the HTTP API stays as it was: {error}; {}", error.hint());
                None
            }
        }
    }

    /// The daemon is stopping: from now on it takes no new jobs by HTTP, and says that it is not ready.
    pub(crate) fn begin_shutdown(&self) {
        self.app.stopping.cancel();
    }

    /// Closes every connection. Returns after a fraction of a second, whatever the clients do, with the store that it has read
    /// from, which is left to be closed.
    pub(crate) async fn stop(self) -> Arc<dyn Store> {
        self.begin_shutdown();
        self.stop.cancel();
        _ = self.accepting.await;
        self.app.reads.clone()
    }
}

fn warn_of(certificate: &Certificate) {
    certificate.problem(Timestamp::now()).iter().for_each(|problem| tracing::warn!("{problem}"));
}
