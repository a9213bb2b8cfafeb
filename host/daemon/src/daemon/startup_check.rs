//! Keeps a starting daemon from being ready until it can run what it is meant to, so that a bad release fails its
//! readiness probe. Meanwhile, the daemon serves its API and runs what it can.
//!
//! The check ends once it has passed. A handler that breaks later never makes the daemon unready.

use std::sync::Arc;
use std::time::Duration;

use jobq_config::Settings;
use jobq_hosting::Loader;
use jobq_queue::{Store, StoreError};
use jobq_sandbox::plugins::{Registry, State};
use jobq_worker::ServedTypes;
use tokio::sync::watch;

use crate::server::Startup;

/// How often the check is repeated for changes that the registry doesn't announce, such as a pause.
const INTERVAL: Duration = Duration::from_secs(1);

/// Something that a starting daemon waits for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    /// The daemon's keys don't open the stored secrets, for this reason.
    SecretKey(String),
    /// A type has no handler in service, for this reason.
    Handler {
        job_type: String,
        reason: &'static str,
    },
    /// A handler is loading.
    Loading,
    Database,
}

impl Obstacle {
    /// Returns a fixed text, because anyone can read it at `/readyz`.
    const fn summary(&self) -> &'static str {
        match self {
            Self::SecretKey(_) => "JOBQ_SECRET_KEY doesn't open the stored secrets; see the daemon's log",
            Self::Handler { .. } => "a handler isn't in service; see the daemon's log",
            Self::Loading => "a plugin is being compiled",
            Self::Database => "the daemon is starting",
        }
    }

    fn log(&self) {
        match self {
            Self::SecretKey(reason) => tracing::error!("not ready: {reason}"),
            Self::Handler { job_type, reason } => tracing::error!(
                "not ready: type `{job_type}` {reason}; fix that, pause the type, or leave it out of `worker.types`"
            ),
            Self::Loading | Self::Database => {}
        }
    }
}

/// Returns the state of the check, and the task that runs it.
pub(super) fn begin(
    store: Arc<dyn Store>,
    registry: Arc<Registry>,
    deployments: Arc<Loader>,
) -> (Startup, impl Future<Output = ()>) {
    let (sender, startup) = watch::channel(Some(Obstacle::Database.summary()));
    let run = async move {
        let mut changes = registry.changes();
        let mut logged = Vec::new();
        loop {
            let found = obstacles(&*store, &registry, &deployments).await.unwrap_or_else(|_| vec![Obstacle::Database]);
            sender.send_replace(found.iter().min().map(Obstacle::summary));
            if found.is_empty() {
                return tracing::info!("ready");
            }
            for obstacle in found {
                if !logged.contains(&obstacle) {
                    obstacle.log();
                    logged.push(obstacle);
                }
            }
            _ = tokio::time::timeout(INTERVAL, changes.changed()).await;
        }
    };
    (startup, run)
}

async fn obstacles(store: &dyn Store, registry: &Registry, deployments: &Loader) -> Result<Vec<Obstacle>, StoreError> {
    let states = store.types().await?;
    let settings = deployments.settings();
    let mut obstacles = Vec::new();
    for (job_type, state) in unserved(&settings, registry) {
        if states.pause_of(&job_type).is_some() {
            continue;
        }
        let reason = match state {
            _ if settings.resolve(&job_type).options.is_out_of_service => "has a problem in its settings",
            State::Compiling | State::Serving => {
                obstacles.push(Obstacle::Loading);
                continue;
            }
            State::Missing => "has no file in the plugin directory (a handler in jobs/ needs `jobq plugin build`)",
            State::Broken(_) => "has a file that doesn't load",
            State::Refused(_) => "has a file that isn't the pinned version",
            State::Held(_) => "has settings that aren't in effect",
        };
        obstacles.push(Obstacle::Handler { job_type, reason });
    }
    obstacles.extend(deployments.keys().problem(store, &settings).await?.map(Obstacle::SecretKey));
    Ok(obstacles)
}

/// Returns the types that the daemon should serve with a file and doesn't, each with the state of that file.
fn unserved(settings: &Settings, registry: &Registry) -> Vec<(String, State)> {
    let entries = registry.entries();
    let mut unserved = Vec::new();
    if let ServedTypes::Only(listed) = &settings.worker.types {
        for name in listed.iter().filter(|name| name.prefix().is_none()).map(ToString::to_string) {
            if !entries.contains_key(&name) && !settings.resolve(&name).handler(registry).may_be_served() {
                unserved.push((name, State::Missing));
            }
        }
    }
    for (name, entry) in entries {
        if entry.version.is_none() && settings.worker.types.includes(&name) {
            unserved.push((name, entry.state));
        }
    }
    unserved.retain(|(name, _)| !settings.resolve(name).options.is_external);
    unserved
}
