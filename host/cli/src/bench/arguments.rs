//! Arguments that several benchmarks share.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::ValueEnum;
use jobq_daemon::config::Settings;
use jobq_queue::Retention;
use jobq_worker::{ServedTypes, WorkerOptions};

use super::load::Load;
use super::workspace::in_workspace;
use crate::args::parse::positive;

/// The flag that chooses the disk to measure.
#[derive(Debug, clap::Args)]
pub struct WorkspaceArgs {
    /// The directory for the temporary queue. Choose one on the disk that you want to measure
    #[arg(long, default_value = ".")]
    dir: PathBuf,
}

impl WorkspaceArgs {
    /// Runs `work` in a temporary directory.
    pub fn run<T, W>(&self, work: impl FnOnce(PathBuf) -> W) -> anyhow::Result<T>
    where
        W: Future<Output = anyhow::Result<T>>,
    {
        in_workspace(&self.dir, work)
    }
}

/// How many jobs to enqueue, and how.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct LoadArgs {
    /// The number of jobs to run
    #[arg(long, default_value = "50000", value_parser = positive::<NonZeroUsize>)]
    jobs: NonZeroUsize,
    /// The number of concurrent enqueue calls
    #[arg(long, default_value = "256", value_parser = positive::<NonZeroUsize>)]
    outstanding: NonZeroUsize,
    /// The number of jobs per enqueue call
    #[arg(long, default_value = "1", value_parser = positive::<NonZeroUsize>)]
    batch: NonZeroUsize,
}

impl From<LoadArgs> for Load {
    fn from(LoadArgs { jobs, outstanding, batch }: LoadArgs) -> Self {
        Self { jobs, outstanding, batch }
    }
}

/// What an acknowledged write survives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Durability {
    /// Writes survive a power failure
    Full,
    /// Writes survive a process crash
    Normal,
}

impl From<Durability> for jobq_queue::Durability {
    fn from(durability: Durability) -> Self {
        match durability {
            Durability::Full => Self::Full,
            Durability::Normal => Self::Normal,
        }
    }
}

/// Returns the worker options from the settings, changed to serve every type and to keep finished jobs.
pub fn pool_options(settings: &Settings) -> WorkerOptions {
    WorkerOptions { types: ServedTypes::All, retention: Retention::default(), ..settings.worker.clone() }
}
