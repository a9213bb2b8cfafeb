//! Pauses and limits, which keep due jobs from running.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::{JobType, Quota, Timestamp, TypeLimits};

/// The job types that a pause is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PauseScope {
    /// Every type, whether it has jobs or not.
    AllTypes,
    /// One type.
    Type(JobType),
}

impl PauseScope {
    /// The stored name that stands for all types. It isn't a valid job type.
    pub const ALL: &'static str = "*";

    /// Returns the name that is stored in the database.
    pub fn as_str(&self) -> &str {
        match self {
            Self::AllTypes => Self::ALL,
            Self::Type(job_type) => job_type.as_str(),
        }
    }
}

impl fmt::Display for PauseScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AllTypes => f.write_str("all types"),
            Self::Type(job_type) => write!(f, "`{job_type}`"),
        }
    }
}

/// A pause, during which no daemon claims jobs of the type. Running attempts continue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pause {
    /// When the pause began.
    pub since: Timestamp,
    /// When the pause ends automatically, or `None` if it lasts until it is resumed manually.
    pub until: Option<Timestamp>,
    /// The reason that the operator gave.
    pub reason: Option<String>,
}

impl Pause {
    /// Creates a pause that begins at `now`.
    pub fn begin(now: Timestamp, length: Option<Duration>, reason: Option<&str>) -> Self {
        Self { since: now, until: length.map(|length| now.after(length)), reason: reason.map(str::to_owned) }
    }

    /// Returns whether the pause is in effect at `now`.
    pub fn holds(&self, now: Timestamp) -> bool {
        self.until.is_none_or(|until| until > now)
    }

    /// Returns whether this pause may take the place of the `earlier` pause of its scope. It may not end sooner,
    /// because whoever began the earlier pause relies on it.
    pub fn may_replace(&self, earlier: &Self) -> bool {
        self.longer(earlier) == self
    }

    /// Returns the pause that ends later. A pause without an end outlasts any other.
    pub fn longer<'p>(&'p self, other: &'p Self) -> &'p Self {
        match (self.until, other.until) {
            (Some(_), None) => other,
            (Some(own_end), Some(other_end)) if other_end > own_end => other,
            _ => self,
        }
    }
}

/// The pauses and limits of all job types.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TypeStates {
    /// The pause of all types.
    pub all: Option<Pause>,
    /// The types that have their own pause or limits.
    pub by_type: BTreeMap<String, TypeState>,
}

/// The pause and limits of one job type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TypeState {
    /// The type's own pause.
    pub pause: Option<Pause>,
    /// The type's limits, which apply across all daemons.
    pub limits: TypeLimits,
    /// The number of running jobs of the type. They are counted only if the type has a `max_running` limit.
    pub running: usize,
    /// How many jobs the type's rate limit allows to start now, or `None` if it has no rate limit.
    pub starts_left: Option<usize>,
}

/// Why a waiting job can't be claimed, other than its due time or a lack of free slots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The job's type is paused.
    Paused(Pause),
    /// The job's type is throttled until this time or, if `None`, until a running job ends.
    TypeLimit(Quota, Option<Timestamp>),
    /// The job's group is throttled until this time or, if `None`, until a running job ends.
    GroupLimit(Quota, Option<Timestamp>),
    /// The job's group is on hold until this time, because the handler of a job in the group asked to retry later.
    GroupHeld(Timestamp),
    /// The database refuses to change the job's row, so operations skip the job for now.
    SetAside {
        /// What failed, and why.
        error: String,
        /// When jobq next tries to change the row.
        retry_at: Timestamp,
    },
}

impl TypeStates {
    /// Builds the states from table rows. The row for all types is named [`PauseScope::ALL`].
    pub fn of(mut by_type: BTreeMap<String, TypeState>) -> Self {
        let all = by_type.remove(PauseScope::ALL).and_then(|state| state.pause);
        by_type.retain(|_, state| *state != TypeState::default());
        Self { all, by_type }
    }

    /// Returns the pause that keeps jobs of `job_type` waiting: its own or that of all types, whichever lasts longer.
    pub fn pause_of(&self, job_type: &str) -> Option<&Pause> {
        let own = self.by_type.get(job_type).and_then(|state| state.pause.as_ref());
        match (own, &self.all) {
            (Some(own), Some(all)) => Some(own.longer(all)),
            (own, all) => own.or(all.as_ref()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longer_of_two_pauses_counts() {
        let pause = |until: Option<i64>| Pause {
            since: Timestamp::from_millis(0),
            until: until.map(Timestamp::from_millis),
            reason: None,
        };
        let states = |own, all| TypeStates {
            all,
            by_type: BTreeMap::from([("mail".to_owned(), TypeState { pause: own, ..TypeState::default() })]),
        };
        for (own, all, expected) in [(Some(5), Some(7), Some(7)), (Some(7), Some(5), Some(7)), (None, Some(5), None)] {
            let states = states(Some(pause(own)), Some(pause(all)));
            assert_eq!(states.pause_of("mail"), Some(&pause(expected)));
            assert_eq!(states.pause_of("other"), Some(&pause(all)));
        }
        assert_eq!(states(Some(pause(None)), None).pause_of("other"), None);
    }
}
