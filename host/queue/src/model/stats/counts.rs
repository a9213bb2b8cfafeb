//! Job counts by status and by type.

use std::collections::BTreeMap;

use crate::{Status, Timestamp};

/// The number of jobs in each state. A state without jobs is absent.
pub type Counts = BTreeMap<Status, u64>;

/// The number of jobs in total and of each type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overview {
    /// All jobs.
    pub counts: Counts,
    /// The types with jobs that are unfinished or dead, sorted by name.
    pub types: Vec<TypeOverview>,
}

/// The jobs of one type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TypeOverview {
    /// The type.
    pub job_type: String,
    /// The type's pending, running, failed and dead jobs.
    pub counts: Counts,
    /// The number of jobs that are [due](crate::Waiting::Due).
    pub due: u64,
    /// When the oldest due job became due; `None` if none is due.
    pub oldest_due: Option<Timestamp>,
    /// How many of the failed jobs are [stuck](crate::Waiting::Stuck).
    pub stuck: u64,
}

/// What can happen to a queue's jobs over time without any writes. Variants are ordered by urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// Jobs can only become due.
    Idle,
    /// No job is running, but one has a start deadline of its own or is set aside for a while.
    Deadlines,
    /// A job is running, and its lease may expire.
    Running,
}

/// Formats the status line, such as `pending: 5, running: 2, completed: 100, failed: 3, dead: 1`. It includes
/// `cancelled` only if there are cancelled jobs.
pub fn summary(counts: &Counts) -> String {
    let mut parts = Vec::new();
    for status in Status::ALL {
        let count = counts.get(&status).copied().unwrap_or(0);
        if status != Status::Cancelled || count > 0 {
            parts.push(format!("{status}: {count}"));
        }
    }
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_line_has_the_documented_form() {
        let mut counts = Counts::from([
            (Status::Pending, 5),
            (Status::Running, 2),
            (Status::Completed, 100),
            (Status::Failed, 3),
            (Status::Dead, 1),
        ]);
        assert_eq!(summary(&counts), "pending: 5, running: 2, completed: 100, failed: 3, dead: 1");
        counts.insert(Status::Cancelled, 4);
        assert_eq!(summary(&counts), "pending: 5, running: 2, completed: 100, failed: 3, dead: 1, cancelled: 4");
        assert_eq!(summary(&Counts::new()), "pending: 0, running: 0, completed: 0, failed: 0, dead: 0");
    }
}
