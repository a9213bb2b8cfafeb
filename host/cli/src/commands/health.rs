//! `jobq health`: a readiness probe for containers and scripts.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::anyhow;
use hyper::StatusCode;
use jobq_config::{Needs, Settings};
use jobq_daemon::server::queue_id;

use crate::client::probe::{self, MAX_RESPONSE_BYTES, reachable};
use crate::client::{Call, Remote};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::{self, cell};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Prints `ready` and exits with 0 if the daemon can write to the database, isn't
paused or shutting down, and has loaded the handlers that it started with.
Otherwise, prints the reason and exits with 1.

The command connects to JOBQ_URL or `--url`, or else to the address in
`server.listen`, where the daemon must be one of this project's queue. It times
out after 5 seconds.

Examples:
  jobq health
  HEALTHCHECK --start-period=60s CMD [\"jobq\", \"health\"]  # in a Dockerfile";

/// How long the daemon may take to respond.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let daemon = Daemon::find(context)?;
    let address = daemon.name();
    let response = context.block_on(async {
        let response = tokio::time::timeout(TIMEOUT, daemon.probe()).await;
        response.map_err(|_| anyhow!("timed out after {} s", TIMEOUT.as_secs()))?
    });
    let (status, text) =
        response.map_err(|error| anyhow!("no response from a daemon at {address}: {}", error.root_cause()))?;

    let reason = match status {
        StatusCode::OK if text.trim_end() == "ok" => {
            output::print("ready")?;
            return Ok(Code::Ok);
        }
        StatusCode::SERVICE_UNAVAILABLE => text.trim_end().to_owned(),
        _ => format!("it responded with {status}, and not as jobq does"),
    };
    Err(Failure::new(Code::Unexpected, format!("the daemon at {address} is not ready: {reason}")).into())
}

/// The daemon to check.
enum Daemon {
    AtUrl(Box<Remote>),
    /// The one that listens on this host, according to the settings.
    Local {
        address: SocketAddr,
        is_secure: bool,
        /// The settings of the project, if there is one here and its queue is known.
        project: Option<Box<Settings>>,
    },
}

impl Daemon {
    fn find(context: &Context) -> anyhow::Result<Self> {
        if let Some(remote) = context.remote()? {
            return Ok(Self::AtUrl(Box::new(remote)));
        }
        let server = context.queue_settings(Needs::Server)?.server;
        let Some(address) = server.listen.map(reachable) else {
            let failure = Failure::new(Code::Unexpected, "cannot reach the daemon: `listen` in [server] is \"off\"");
            return Err(failure.hint("`jobq status` lists the running daemons without using HTTP").into());
        };
        let settings = context.queue_settings_quietly().ok();
        let project = settings.filter(|settings| settings.file.is_some() || queue_id(settings).is_some());
        Ok(Self::Local { address, is_secure: server.tls.is_some(), project: project.map(Box::new) })
    }

    fn name(&self) -> String {
        match self {
            Self::AtUrl(remote) => remote.url.clone(),
            Self::Local { address, .. } => address.to_string(),
        }
    }

    /// Requests `/readyz`, and returns the status and the body of the response.
    async fn probe(&self) -> anyhow::Result<(StatusCode, String)> {
        match self {
            Self::AtUrl(remote) => {
                let response = remote.send_once(&Call::get("/readyz")).await?;
                Ok((response.status(), cell(&String::from_utf8_lossy(response.body()), MAX_RESPONSE_BYTES)))
            }
            Self::Local { address, is_secure, project } => {
                if let Some(settings) = project
                    && probe::is_other_queue(*address, *is_secure, settings).await?
                {
                    let reason = format!("it serves another queue, not `{}`", settings.queue.database);
                    return Ok((StatusCode::SERVICE_UNAVAILABLE, reason));
                }
                let response = probe::get(*address, *is_secure, "/readyz").await?;
                Ok((response.status(), response.into_body()))
            }
        }
    }
}
