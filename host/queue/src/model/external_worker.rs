//! How the queue tells external workers apart, and what it knows about their running attempts.

use std::time::Duration;

use crate::{Crashes, JobRef, WorkerName};

/// Separates a worker's self-chosen name from the random suffix that makes the name of each claim unique. Daemon names
/// never contain this character.
const MARK: char = '~';

/// Separates the owner from the rest of a worker's name, as in `name~suffix@owner`.
const OWNER_MARK: char = '@';

/// Identifies an external worker across its claims. Processes that share a name and an owner count as one worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExternalName<'a> {
    /// The name that the worker gave itself.
    pub name: &'a str,
    /// Who the worker's leases belong to, such as the name of an API token. Must not contain `~`.
    pub owner: Option<&'a str>,
}

impl<'a> ExternalName<'a> {
    /// Reads a value of the `worker` column. Returns `None` if it names a daemon.
    pub fn parse(worker: &'a str) -> Option<Self> {
        let (name, suffix) = worker.rsplit_once(MARK)?;
        Some(Self { name, owner: suffix.split_once(OWNER_MARK).map(|(_, owner)| owner) })
    }

    /// Returns a unique name for one claim, since two processes may choose the same name.
    pub fn for_claim(self) -> WorkerName {
        let owner = self.owner.map(|owner| format!("{OWNER_MARK}{owner}")).unwrap_or_default();
        WorkerName::new(format!("{}{:08x}{owner}", self.prefix(), fastrand::u32(..)))
    }

    /// Returns the text that the names of all this worker's claims start with.
    pub(crate) fn prefix(self) -> String {
        format!("{}{MARK}", self.name)
    }
}

/// An attempt that an external worker is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExternalAttempt {
    /// The job.
    pub job: JobRef,
    /// The crashes that interrupted the job's earlier attempts.
    pub crashes: Crashes,
    /// The time since the claim, by the database's clock.
    pub age: Duration,
}
