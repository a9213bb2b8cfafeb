//! Job filters for lists and bulk operations.

use std::cmp::Ordering;
use std::fmt;
use std::time::Duration;

use thiserror::Error;

use crate::{Id, JobRef, Search, Status, Tags, Timestamp, Waiting};

/// Selects jobs, and sets their order and maximum number. A job must match every field that is set.
///
/// In a list, a leased job whose guest is known not to have started counts as pending. See `Inspector::list`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    /// Only jobs in one of these states. If empty, any state matches.
    pub states: Vec<Status>,
    /// Only pending and failed jobs that are waiting for this reason.
    pub waiting: Option<Waiting>,
    /// Only these jobs. The list must have no duplicates.
    pub among: Option<Vec<JobRef>>,
    /// Only jobs of this type or, if it ends in `*`, of the types that start with the text before it.
    pub job_type: Option<String>,
    /// Only jobs whose id starts with this text.
    pub id: Option<String>,
    /// Only jobs with this unique key, whether or not they still hold it.
    pub key: Option<String>,
    /// Only jobs in this group.
    pub group: Option<String>,
    /// Only jobs that have all of these tags.
    pub tags: Tags,
    /// Only jobs whose latest error contains this text, ignoring ASCII case.
    pub error: Option<String>,
    /// Only jobs that contain this text.
    pub search: Option<Search>,
    /// Only the follow-ups of this job.
    pub enqueued_by: Option<Id>,
    /// Only jobs with an attempt that ran on this version of a handler.
    pub digest: Option<DigestPrefix>,
    /// The timestamp that `since` and `until` apply to.
    pub by: JobTime,
    /// The inclusive start of the time range.
    pub since: Option<Moment>,
    /// The exclusive end of the time range.
    pub until: Option<Moment>,
    /// The order of a list. `Inspector::select` always returns the earliest finished or due jobs first.
    pub order: Order,
    /// Starts a list after this position.
    pub after: Option<Position>,
    /// Whether summaries include the beginning of each payload, which means reading all of it.
    pub previews: bool,
    /// The maximum number of jobs to return.
    pub limit: usize,
}

impl Default for Filter {
    /// Matches every job, newest first.
    fn default() -> Self {
        Self {
            states: Vec::new(),
            waiting: None,
            among: None,
            job_type: None,
            id: None,
            key: None,
            group: None,
            tags: Tags::default(),
            error: None,
            search: None,
            enqueued_by: None,
            digest: None,
            by: JobTime::Latest,
            since: None,
            until: None,
            order: Order::Created,
            after: None,
            previews: false,
            limit: usize::MAX,
        }
    }
}

impl Filter {
    /// Returns whether jobs must be checked individually, because the filter depends on more than state and type.
    pub fn compares_each(&self) -> bool {
        self.id.is_some()
            || self.key.is_some()
            || self.group.is_some()
            || !self.tags.is_empty()
            || self.error.is_some()
            || self.waiting.is_some()
            || self.among.is_some()
            || self.search.is_some()
            || self.enqueued_by.is_some()
            || self.digest.is_some()
            || self.since.is_some()
            || self.until.is_some()
    }

    /// Returns whether a list has to search for the matching jobs, so that a page can be short without being the last.
    pub fn needs_search(&self) -> bool {
        self.compares_each() || self.compares_type()
    }

    /// Returns whether the filter has a type and may list finished jobs, which aren't indexed by type.
    pub(crate) fn compares_type(&self) -> bool {
        self.job_type.is_some() && self.stored_states().any(Status::is_terminal)
    }

    /// Returns whether a job in this state can be listed. Unlike [`allows`](Self::allows), this takes the order into
    /// account, because some orders cover only finished or only waiting jobs.
    pub fn names(&self, status: Status) -> bool {
        let is_in_order = match self.order {
            Order::Created => true,
            Order::Ended => status.is_terminal(),
            Order::Scheduled => status.is_waiting(),
        };
        is_in_order && self.allows(status)
    }

    /// Returns whether a job in this state can match, regardless of the order.
    pub fn allows(&self, status: Status) -> bool {
        if self.waiting.is_some() && !status.is_waiting() {
            return false;
        }
        self.states.is_empty() || self.states.contains(&status)
    }

    /// Returns the values of the `status` column that a matching job can have. A filter for pending jobs also needs the
    /// running rows, because a leased job is listed as pending until its guest starts.
    pub(crate) fn stored_states(&self) -> impl Iterator<Item = Status> {
        let names_pending = self.names(Status::Pending);
        Status::ALL
            .into_iter()
            .filter(move |status| self.names(*status) || (names_pending && *status == Status::Running))
    }

    /// Returns the first and last instants of the time range.
    pub fn period(&self, now: Timestamp) -> (Timestamp, Timestamp) {
        let first = match self.since {
            Some(Moment::Ago(age)) => now.before(age),
            Some(Moment::At(instant)) => instant,
            None => Timestamp::from_millis(i64::MIN),
        };
        let last = match self.until {
            Some(Moment::Ago(age)) => now.before(age),
            Some(Moment::At(instant)) => instant.before(Duration::from_millis(1)),
            None => Timestamp::from_millis(i64::MAX),
        };
        (first, last)
    }
}

/// A moment in the past.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// This long ago.
    Ago(Duration),
    /// This instant.
    At(Timestamp),
}

/// One of a job's timestamps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum JobTime {
    /// When the job was enqueued.
    Created,
    /// When the job's latest attempt started. Jobs that never started have none.
    Started,
    /// When the job ended. Unfinished jobs have none.
    Ended,
    /// When the job ended or, if it is unfinished, when it was enqueued.
    #[default]
    Latest,
}

/// A prefix of the SHA-256 digest of a plugin file, in hex.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DigestPrefix(String);

/// The error for an invalid [`DigestPrefix`].
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("`{0}` is not a digest: expected 6 to 64 hex digits of a SHA-256")]
pub struct DigestError(String);

impl DigestPrefix {
    /// Parses a digest prefix, optionally preceded by `sha256:`.
    ///
    /// # Errors
    ///
    /// Fails unless the text consists of 6 to 64 hex digits.
    pub fn parse(text: &str) -> Result<Self, DigestError> {
        let digits = text.strip_prefix("sha256:").unwrap_or(text);
        if !(6..=64).contains(&digits.len()) || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Err(DigestError(text.chars().take(80).collect()));
        }
        Ok(Self(digits.to_ascii_lowercase()))
    }

    /// Returns the digits, in lower case.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The order of a list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    /// Most recently enqueued first.
    #[default]
    Created,
    /// Most recently finished first. Lists only finished jobs.
    Ended,
    /// Earliest due first. Only pending and failed jobs.
    Scheduled,
}

/// A job's position in the order of a list. It stays valid when jobs are added or deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The timestamp that the list is sorted by. `None` for insertion order, or if the job doesn't have that timestamp.
    pub at: Option<Timestamp>,
    /// The job's row, which breaks ties.
    pub job: JobRef,
}

impl fmt::Display for Position {
    /// Formats the position so that [`Position::parse`] can read it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.at {
            Some(at) => write!(f, "{}.{}", self.job.seq(), at.as_millis()),
            None => write!(f, "{}", self.job.seq()),
        }
    }
}

impl Position {
    /// Parses the output of [`Display`](fmt::Display). Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        let Some((seq, millis)) = text.split_once('.') else {
            let job = JobRef::from_seq(text.parse().ok()?);
            return Some(Self { at: None, job });
        };
        let job = JobRef::from_seq(seq.parse().ok()?);
        let at = Timestamp::from_millis(millis.parse().ok()?);
        Some(Self { at: Some(at), job })
    }

    /// Compares two positions in a list that is sorted by `order`.
    pub fn cmp_in(&self, other: &Self, order: Order) -> Ordering {
        let by_time = (self.at, self.job).cmp(&(other.at, other.job));
        if order == Order::Scheduled { by_time } else { by_time.reverse() }
    }
}

/// A page of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// The jobs, in order. If many jobs had to be checked, or the jobs are large, a page can be shorter than the limit
    /// without being the last.
    pub jobs: Vec<T>,
    /// [`Filter::after`] of the next page; `None` after the last one.
    pub next: Option<Position>,
    /// How many jobs were compared with a filter that [needs a search](Filter::needs_search).
    pub compared: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_may_be_shortened() {
        assert_eq!(DigestPrefix::parse("sha256:AB12cd").unwrap().as_str(), "ab12cd");
        assert!(DigestPrefix::parse(&"0".repeat(64)).is_ok());
        for bad in ["", "ab12c", "ab12cg", "sha256:", "sha1:ab12cd", &"0".repeat(65)] {
            assert!(DigestPrefix::parse(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_position_can_be_written_down() {
        for at in [None, Some(Timestamp::from_millis(-5))] {
            let position = Position { at, job: JobRef::from_seq(42) };
            assert_eq!(Position::parse(&position.to_string()), Some(position));
        }
        for bad in ["", "x", "1.", ".1", "1.2.3", "1 "] {
            assert_eq!(Position::parse(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn a_period_begins_with_since_and_ends_before_until() {
        let now = Timestamp::from_millis(1_700_000_000_000);
        let at = |millis| Some(Moment::At(Timestamp::from_millis(millis)));
        let filter = Filter { since: at(5), until: at(9), ..Filter::default() };
        assert_eq!(filter.period(now), (Timestamp::from_millis(5), Timestamp::from_millis(8)));
        let ago = Filter { until: Some(Moment::Ago(Duration::ZERO)), ..Filter::default() };
        assert_eq!(ago.period(now), (Timestamp::from_millis(i64::MIN), now), "everything until now");
    }
}
