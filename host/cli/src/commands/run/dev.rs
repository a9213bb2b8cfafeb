//! How the daemon of `jobq dev` and the threads that watch the project wait for each other.

use std::time::Duration;

use jobq_config::Settings;
use jobq_daemon::Daemon;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

/// How often the daemon publishes its settings and its URL.
pub(super) const PUBLISH_INTERVAL: Duration = Duration::from_millis(100);

/// What the daemon is doing.
#[derive(Clone, Default)]
pub(crate) enum Phase {
    #[default]
    Starting,
    Running {
        /// The settings that are in effect, which may be older than the file.
        settings: Box<Settings>,
        /// The address of the HTTP API, while it is served.
        url: Option<String>,
    },
    Stopping,
}

/// Tells a thread the daemon's [`Phase`].
pub(crate) struct Phases(watch::Receiver<Phase>);

impl Phases {
    pub(crate) fn current(&self) -> Phase {
        self.0.borrow().clone()
    }
}

/// The daemon doesn't start until this is dropped, so that it neither misses plugins nor runs outdated ones.
pub(crate) type FirstBuild = TaskTrackerToken;

#[derive(Default)]
pub(crate) struct Dev {
    /// Stops the daemon.
    pub(crate) stop: CancellationToken,
    phase: watch::Sender<Phase>,
    first_builds: TaskTracker,
    workers: TaskTracker,
}

impl Dev {
    pub(crate) fn phases(&self) -> Phases {
        Phases(self.phase.subscribe())
    }

    pub(crate) fn first_build(&self) -> FirstBuild {
        self.first_builds.token()
    }

    /// The daemon doesn't stop until the token is dropped, because workers report their jobs to it.
    pub(crate) fn running_worker(&self) -> TaskTrackerToken {
        self.workers.token()
    }

    pub(super) async fn wait_for_first_builds(&self) {
        self.first_builds.close();
        self.first_builds.wait().await;
    }

    pub(super) fn publish(&self, daemon: &Daemon) {
        self.phase.send_replace(Phase::Running { settings: Box::new(daemon.settings().clone()), url: daemon.url() });
    }

    pub(super) async fn stop_workers(&self) {
        self.phase.send_replace(Phase::Stopping);
        self.workers.close();
        self.workers.wait().await;
    }
}
