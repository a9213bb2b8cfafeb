//! The state of the queue as JSON: job counts by state and type, pauses, and running daemons.

use jobq_config::Settings;
use jobq_queue::{Counts, Daemon, Overview, Status, Timestamp, TypeOverview, TypeStates};
use schemars::JsonSchema;
use serde::Serialize;

use super::fleet::daemons::DaemonObject;
use super::fleet::known_types::unserved;
use super::fleet::pauses::PauseObject;
use super::format::instant::Instant;

/// The state of the queue.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "Overview")]
pub struct StatusObject {
    #[serde(flatten)]
    counts: StateCounts,
    /// The types that have waiting, running or dead jobs.
    pub types: Vec<TypeCounts>,
    /// The pauses that are in effect.
    paused: Vec<PauseObject>,
    /// The running daemons.
    daemons: Vec<DaemonObject>,
}

/// The number of jobs in each state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct StateCounts {
    /// The number of pending jobs.
    pending: u64,
    /// The number of running jobs.
    running: u64,
    /// The number of completed jobs.
    completed: u64,
    /// The number of jobs that are waiting for a retry.
    failed: u64,
    /// The number of jobs that have failed permanently.
    dead: u64,
    /// The number of cancelled jobs.
    cancelled: u64,
}

impl From<&Counts> for StateCounts {
    fn from(counts: &Counts) -> Self {
        Self {
            pending: count(counts, Status::Pending),
            running: count(counts, Status::Running),
            completed: count(counts, Status::Completed),
            failed: count(counts, Status::Failed),
            dead: count(counts, Status::Dead),
            cancelled: count(counts, Status::Cancelled),
        }
    }
}

/// The job counts of one type.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TypeCounts {
    /// The job type.
    r#type: String,
    /// The number of pending jobs.
    pending: u64,
    /// The number of running jobs.
    running: u64,
    /// The number of jobs that are waiting for a retry.
    failed: u64,
    /// How many of the failed jobs have a history that doesn't fit the code that last ran them.
    stuck: u64,
    /// The number of jobs that have failed permanently.
    dead: u64,
    /// When the oldest due job became due; `null` if no job is due.
    pub(crate) oldest_due: Option<Instant>,
    /// Why its due jobs aren't being run; `null` if they are, or if none is due.
    pub unserved: Option<String>,
}

impl StatusObject {
    /// Builds the status from the job counts, the `running` daemons and the state of each type.
    pub fn new(
        overview: &Overview,
        running: &[Daemon],
        states: &TypeStates,
        settings: &Settings,
        now: Timestamp,
    ) -> Self {
        let of_type = |found: &TypeOverview| TypeCounts {
            r#type: found.job_type.clone(),
            pending: count(&found.counts, Status::Pending),
            running: count(&found.counts, Status::Running),
            failed: count(&found.counts, Status::Failed),
            stuck: found.stuck,
            dead: count(&found.counts, Status::Dead),
            oldest_due: found.oldest_due.map(Instant),
            unserved: if found.oldest_due.is_some() { unserved(&found.job_type, running, settings, now) } else { None },
        };
        Self {
            counts: StateCounts::from(&overview.counts),
            types: overview.types.iter().map(of_type).collect(),
            paused: PauseObject::all(states),
            daemons: running.iter().map(DaemonObject::from).collect(),
        }
    }
}

/// Returns the number of jobs in a state.
pub fn count(counts: &Counts, status: Status) -> u64 {
    counts.get(&status).copied().unwrap_or(0)
}
