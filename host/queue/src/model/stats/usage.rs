//! What each job type has consumed, by day.

use std::time::Duration;

use super::activity::{Activity, ActivityPeriod};
use crate::Timestamp;

/// What the attempts of one job type have consumed on one day. An attempt counts on the day on which it ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Usage {
    /// The start of the day, in UTC.
    pub day: Timestamp,
    /// The job type.
    pub job_type: String,
    /// The number of attempts, with any outcome.
    pub attempts: u64,
    /// Their total duration. That of an attempt whose daemon died is unknown, and isn't included.
    pub run_time: Duration,
    /// The fuel that they used.
    pub fuel: u64,
}

impl Usage {
    /// The length of a day.
    pub const DAY: Duration = Duration::from_secs(86_400);

    /// How long usage is kept.
    pub const KEPT: Duration = Self::DAY.saturating_mul(400);

    /// Returns what was consumed in `period`, or `None` if no attempt ran in it, or if it belongs to no single type.
    pub fn of(period: &ActivityPeriod) -> Option<Self> {
        let Activity { ended, run_time, fuel, .. } = &period.activity;
        let is_idle = ended.is_empty() && run_time.is_zero() && *fuel == 0;
        if is_idle || period.job_type == Activity::OTHER_TYPES {
            return None;
        }
        let day = period.start.floor(Self::DAY);
        let attempts = ended.values().sum();
        Some(Self { day, job_type: period.job_type.clone(), attempts, run_time: *run_time, fuel: *fuel })
    }

    /// Adds up the entries that have the same day and type. The result is sorted by day, and then by type.
    pub fn sum(parts: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let mut parts: Vec<Self> = parts.into_iter().collect();
        parts.sort_by(|one, other| (one.day, &one.job_type).cmp(&(other.day, &other.job_type)));

        let mut sums: Vec<Self> = Vec::new();
        for part in parts {
            match sums.last_mut() {
                Some(sum) if sum.day == part.day && sum.job_type == part.job_type => {
                    sum.attempts = sum.attempts.saturating_add(part.attempts);
                    sum.run_time = sum.run_time.saturating_add(part.run_time);
                    sum.fuel = sum.fuel.saturating_add(part.fuel);
                }
                _ => sums.push(part),
            }
        }
        sums
    }

    /// Returns [`run_time`](Self::run_time) in microseconds, as it is stored.
    pub(crate) fn run_micros(&self) -> i64 {
        i64::try_from(self.run_time.as_micros()).unwrap_or(i64::MAX)
    }
}
