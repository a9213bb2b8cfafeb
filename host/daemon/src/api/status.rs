//! The state of the queue as JSON: job counts by state and type, pauses, and running daemons.

use std::collections::BTreeMap;

use jobq_config::Settings;
use jobq_queue::{Counts, Daemon, Overview, Status, Timestamp, TypeOverview, TypeStates};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fleet::daemons::DaemonObject;
use super::fleet::known_types::unserved;
use super::fleet::pauses::PauseObject;
use super::format::instant::Instant;
use super::recent::{Minute, Rates};

/// The state of the queue.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Status")]
pub struct QueueStatus {
    /// The job counts, pauses and daemons.
    #[serde(flatten)]
    pub status: StatusObject,
    /// When the oldest due job of any type became due; `null` if no job is due.
    pub oldest_due: Option<Instant>,
    /// The version of jobq.
    pub version: String,
    /// The recent throughput of the queue.
    pub rates: Rates,
    /// What happened in the last minute.
    pub last_minute: Minute,
    /// The same for each type that was active in it.
    pub last_minute_by_type: BTreeMap<String, Minute>,
    /// What needs an operator's attention: settings that aren't in effect, daemons that serve different versions, or a
    /// nearly full disk.
    pub warnings: Vec<String>,
}

/// The job counts, pauses and running daemons of the queue.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Overview")]
pub struct StatusObject {
    /// The number of jobs in each state.
    #[serde(flatten)]
    pub counts: StateCounts,
    /// The types that have waiting, running or dead jobs.
    pub types: Vec<TypeCounts>,
    /// The pauses that are in effect.
    pub paused: Vec<PauseObject>,
    /// The running daemons.
    pub daemons: Vec<DaemonObject>,
}

/// The number of jobs in each state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateCounts {
    /// The number of pending jobs.
    pub pending: u64,
    /// The number of running jobs.
    pub running: u64,
    /// The number of completed jobs.
    pub completed: u64,
    /// The number of jobs that are waiting for a retry.
    pub failed: u64,
    /// The number of jobs that have failed permanently.
    pub dead: u64,
    /// The number of cancelled jobs.
    pub cancelled: u64,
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

impl From<&StateCounts> for Counts {
    fn from(counts: &StateCounts) -> Self {
        Self::from([
            (Status::Pending, counts.pending),
            (Status::Running, counts.running),
            (Status::Completed, counts.completed),
            (Status::Failed, counts.failed),
            (Status::Dead, counts.dead),
            (Status::Cancelled, counts.cancelled),
        ])
    }
}

/// The job counts of one type.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TypeCounts {
    /// The job type.
    pub r#type: String,
    /// The number of pending jobs.
    pub pending: u64,
    /// The number of running jobs.
    pub running: u64,
    /// The number of jobs that are waiting for a retry.
    pub failed: u64,
    /// How many of the failed jobs have a history that doesn't fit the code that last ran them.
    pub stuck: u64,
    /// The number of jobs that have failed permanently.
    pub dead: u64,
    /// When the oldest due job became due; `null` if no job is due.
    pub oldest_due: Option<Instant>,
    /// Why its due jobs aren't being run; `null` if they are, or if none is due.
    pub unserved: Option<String>,
}

impl StatusObject {
    /// Builds the status from the job counts, the `running` daemons and the state of each type.
    pub(crate) fn new(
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
pub(crate) fn count(counts: &Counts, status: Status) -> u64 {
    counts.get(&status).copied().unwrap_or(0)
}
