//! Incidents that hooks report: dead jobs and quarantined plugin versions.
//!
//! An incident is recorded in the transaction that causes it, and each hook keeps a watermark. Each incident is
//! therefore reported once, even with crashes and multiple daemons.

use std::collections::BTreeSet;

use crate::{NewJob, Timestamp};

/// Something that has gone wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    /// Later incidents have higher numbers.
    pub number: i64,
    /// What it was.
    pub kind: IncidentKind,
    /// When it was.
    pub at: Timestamp,
    /// The job type.
    pub job_type: String,
    /// The id of the job, or the digest of the version in hex.
    pub subject: String,
    /// The first 300 characters of the error.
    pub error: Option<String>,
}

impl Incident {
    /// How many are kept: the latest ones.
    pub const KEPT: i64 = 10_000;

    /// Characters of an error that are kept.
    pub const MAX_ERROR: usize = 300;
}

/// What has gone wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IncidentKind {
    /// A job is dead. Jobs that carry a message of a hook don't count, so that a hook never tells its own failure.
    Died,
    /// A plugin version was quarantined.
    Quarantined,
}

impl IncidentKind {
    /// The word in the table.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Died => "died",
            Self::Quarantined => "quarantined",
        }
    }

    /// Parses the word in the table.
    pub(crate) fn parse(word: &str) -> Option<Self> {
        [Self::Died, Self::Quarantined].into_iter().find(|kind| kind.as_str() == word)
    }
}

/// How far a hook has told what happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HookState {
    /// The number of the last incident that it has told or left out.
    pub watermark: i64,
    /// When its last message was enqueued.
    pub last_at: Option<Timestamp>,
    /// The types that the hook has reported as late, and that still were at the last poll.
    pub late_types: BTreeSet<String>,
}

impl HookState {
    /// The tag of jobs that carry the message of a hook. Its value is the name of the hook.
    pub const TAG: &'static str = "jobq.hook";
}

/// What there is to tell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingHookEvents {
    /// The time by the clock of the store.
    pub now: Timestamp,
    /// What the hook has told; `None` if it is new.
    pub state: Option<HookState>,
    /// The incidents since then, in order. None for a new hook.
    pub incidents: Vec<Incident>,
    /// The number of the last incident.
    pub newest: i64,
}

/// A hook tells something, or notes that there is nothing to tell.
#[derive(Clone, Debug)]
pub struct HookAdvance {
    /// The name of the hook.
    pub hook: String,
    /// Its state as it was read.
    pub before: Option<HookState>,
    /// Its new state.
    pub after: HookState,
    /// The job that carries the message.
    pub job: Option<NewJob>,
}
