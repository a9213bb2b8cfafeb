//! Incidents that hooks report: the deaths of jobs.
//!
//! An incident is recorded in the transaction that causes it, and each hook stores the number of the last incident that
//! it has handled (its watermark). Each incident is therefore reported once, even with crashes and multiple daemons.

use std::collections::BTreeSet;

use crate::{NewJob, Timestamp};

/// The death of a job. Jobs that deliver a hook's message are excluded, so a hook never reports its own failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    /// The sequence number. Later incidents have higher numbers.
    pub number: i64,
    /// When the incident happened.
    pub at: Timestamp,
    /// The job type.
    pub job_type: String,
    /// The id of the job.
    pub job_id: String,
    /// The first 300 characters of the error, or `None` if the job is a tenant's.
    pub error: Option<String>,
}

impl Incident {
    /// The number of recent incidents that are kept, not counting those of tenants.
    pub const KEPT: i64 = 10_000;

    /// The number of recent incidents that are kept for each tenant.
    pub const KEPT_PER_TENANT: i64 = 100;

    /// The maximum length of a stored error, in characters.
    pub const MAX_ERROR: usize = 300;
}

/// What a hook has reported so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HookState {
    /// The number of the last incident that the hook has reported or skipped.
    pub watermark: i64,
    /// When the hook's last message was enqueued.
    pub last_at: Option<Timestamp>,
    /// The types that the hook has reported as late, and that were still late at the last poll.
    pub late_types: BTreeSet<String>,
}

impl HookState {
    /// The tag of jobs that carry the message of a hook. Its value is the name of the hook.
    pub const TAG: &'static str = "jobq.hook";
}

/// The events that a hook hasn't reported yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingHookEvents {
    /// The current time, by the store's clock.
    pub now: Timestamp,
    /// The hook's state, or `None` if the hook is new.
    pub state: Option<HookState>,
    /// The incidents after the hook's watermark, in order. Empty for a new hook.
    pub incidents: Vec<Incident>,
    /// The number of the last incident.
    pub newest: i64,
}

/// An update to a hook's state, with an optional message to send.
#[derive(Clone, Debug)]
pub struct HookAdvance {
    /// The name of the hook.
    pub hook: String,
    /// The hook's state when it was read, or `None` if the hook was new.
    pub before: Option<HookState>,
    /// The hook's new state.
    pub after: HookState,
    /// The job that carries the message.
    pub job: Option<NewJob>,
}
