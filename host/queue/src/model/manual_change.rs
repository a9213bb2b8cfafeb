//! Job edits, and the audit log of manual changes.

use std::time::Duration;

use crate::{DropSteps, Due, Group, Payload, Priority, Status, Timestamp};

/// A manual change to a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManualChange {
    /// When the change was made.
    pub time: Timestamp,
    /// The user and the host, such as `ana@web-1`. See [`WriteContext::author`](crate::WriteContext::author).
    pub who: String,
    /// `retried`, `cancelled`, `edited` or `deleted`.
    pub action: String,
    /// A description of the previous state or of the new values.
    pub detail: String,
}

impl ManualChange {
    /// The number of recent changes that are kept per job.
    pub const KEPT: usize = 100;
}

/// Describes a manual retry of a job that `was` in the given state.
pub fn retry_detail(was: Status, steps: &DropSteps) -> String {
    match steps {
        DropSteps::None => format!("was {was}"),
        DropSteps::All => format!("was {was}; all steps run again"),
        DropSteps::From(name) => format!("was {was}; steps from `{name}` on run again"),
    }
}

/// The author of what an enqueue changes. Enqueues are written together, so their callers aren't known.
pub const REPLACEMENT: &str = "a replacement";

/// Describes the deletion of a job's signals, because it has a new payload or starts over.
pub fn dropped_signals_detail(mut names: Vec<String>) -> String {
    names.sort();
    format!("deleted the signals `{}`; send them again if they still apply", names.join("`, `"))
}

/// New values for a waiting job. A field that is `None` keeps its current value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Edit {
    /// The input of the job's handler. Steps that are finished keep their results. A different payload deletes the job's
    /// signals.
    pub payload: Option<Payload>,
    /// The job's priority. Higher values are claimed first.
    pub priority: Option<Priority>,
    /// When the job may run. Its start deadline, if it has one, moves with it.
    pub due: Option<Due>,
    /// The maximum number of attempts. The job gets at least one more attempt regardless.
    pub max_attempts: Option<u32>,
    /// The timeout of each attempt.
    pub timeout: Option<Duration>,
    /// The group whose limits the job shares.
    pub group: Option<Group>,
}

impl Edit {
    /// Returns a human-readable description, such as `priority 5, due 2026-12-01T03:00:00.000Z`.
    pub fn detail(&self, now: Timestamp) -> String {
        let parts = [
            self.payload.as_ref().map(|payload| format!("payload of {} bytes", payload.as_str().len())),
            self.priority.map(|priority| format!("priority {priority}")),
            self.due.map(|due| format!("due {}", due.instant(now))),
            self.max_attempts.map(|max| format!("max_attempts {max}")),
            self.timeout.map(|timeout| format!("timeout {timeout:?}")),
            self.group.as_ref().map(|group| format!("group `{}`", group.as_str())),
        ];
        parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }
}

/// The result of an edit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Edited {
    /// The job has the new values.
    Done,
    /// A job in this state can't be edited.
    Forbidden(Status),
    /// The payload can't change, because the handler has received the signal with this name.
    Signalled(String),
    /// There is no such job.
    NotFound,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_reports_what_is_new() {
        let now = Timestamp::from_millis(1_700_000_000_007);
        let edit = Edit {
            priority: Some(-5),
            due: Some(Due::In(Duration::from_secs(1))),
            timeout: Some(Duration::from_millis(1500)),
            ..Edit::default()
        };
        assert_eq!(edit.detail(now), "priority -5, due 2023-11-14T22:13:21.007Z, timeout 1.5s");
    }
}
