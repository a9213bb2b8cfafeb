//! A validated schedule.

use std::ops::RangeInclusive;
use std::time::Duration;

use jiff::tz::TimeZone;
use jobq_queue::{Due, JobType, NewJob, Payload, PayloadError, Priority, ScheduleSpec, Timestamp, TypeError};
use sha2::{Digest, Sha256};
use thiserror::Error;

use super::cron::{CronExpression, ExpressionError};
use super::recurrence::Recurrence;
use super::time_zones;

/// The start of 2100, when every time zone follows its latest rule for daylight saving time.
const UNDER_CURRENT_RULES: jiff::Timestamp = jiff::Timestamp::constant(4_102_444_800, 0);

/// What to do about occurrences that were missed while no daemon was running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Missed {
    /// The last one is enqueued.
    Last,
    /// Each is enqueued, but at most the last 100.
    All,
    /// None is enqueued.
    Skip,
}

impl Missed {
    /// The name of each variant in the settings and the database.
    pub const WORDS: &'static [(&'static str, Self)] =
        &[(Self::Last.as_str(), Self::Last), (Self::All.as_str(), Self::All), (Self::Skip.as_str(), Self::Skip)];

    /// Returns the name used in the settings and the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Last => "last",
            Self::All => "all",
            Self::Skip => "skip",
        }
    }
}

/// What to do about an occurrence while an earlier one's job is unfinished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Overlap {
    /// The occurrence is enqueued anyway.
    Allow,
    /// The occurrence is skipped.
    Skip,
}

impl Overlap {
    /// The name of each variant in the settings and the database.
    pub const WORDS: &'static [(&'static str, Self)] =
        &[(Self::Allow.as_str(), Self::Allow), (Self::Skip.as_str(), Self::Skip)];

    /// Returns the name used in the settings and the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Allow => "allow",
            Self::Skip => "skip",
        }
    }
}

/// A validated schedule.
#[derive(Clone, Debug)]
pub struct Plan {
    name: String,
    job_type: JobType,
    payload: Payload,
    recurrence: Recurrence,
    pub(crate) missed: Missed,
    overlap: Overlap,
    jitter: Duration,
}

/// Why a schedule cannot be used.
#[derive(Debug, Error)]
pub enum PlanError {
    /// The job type is invalid.
    #[error("type: {0}")]
    Type(#[from] TypeError),
    /// Its payload is not JSON.
    #[error(transparent)]
    Payload(#[from] PayloadError),
    /// It has neither a cron expression nor an interval, or has both.
    #[error("expected either cron or every_ms")]
    Times,
    /// Missed occurrences are enqueued together, so all but the first would be skipped.
    #[error(
        "missed = \"all\" can't be combined with overlap = \"skip\", which would skip all but one of the missed \
         occurrences; to run them one at a time, allow the overlap and set `max_running = 1` for the type"
    )]
    MissedAndOverlap,
    /// The cron expression is invalid.
    #[error("cron `{0}`: {1}")]
    Cron(String, ExpressionError),
    /// The cron expression matches only times that daylight saving time skips.
    #[error("cron `{0}`: it never fires, because the clocks in {1} skip every time that it matches")]
    Skipped(String, String),
    /// The time zone is unknown.
    #[error("zone: `{0}` is not a time zone: expected an IANA name such as Europe/Madrid")]
    Zone(String),
    /// A number that is out of range.
    #[error("{column} is {value}: expected {min} to {max}")]
    Number {
        /// The column.
        column: &'static str,
        /// Its value.
        value: i64,
        /// The minimum.
        min: u128,
        /// The maximum.
        max: u128,
    },
    /// A column has an unknown value.
    #[error("{column} is `{value}`: expected {expected}")]
    Word {
        /// The column.
        column: &'static str,
        /// Its value.
        value: String,
        /// The valid values.
        expected: String,
    },
}

impl Plan {
    /// The intervals that a schedule may have.
    pub const EVERY: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(366 * 86_400);

    /// The jitter that a schedule may have.
    pub const JITTER: RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(86_400);

    /// Validates a schedule.
    ///
    /// # Errors
    ///
    /// See [`PlanError`].
    pub fn of(spec: &ScheduleSpec) -> Result<Self, PlanError> {
        let recurrence = match (&spec.cron, spec.every_ms) {
            (Some(cron), None) => {
                let expression = CronExpression::parse(cron)
                    .map_err(|error| PlanError::Cron(cron.chars().take(80).collect(), error))?;
                let zone = time_zones().get(&spec.zone).map_err(|_| PlanError::Zone(spec.zone.clone()))?;
                if expression.next_after(UNDER_CURRENT_RULES, &zone).is_none() {
                    return Err(PlanError::Skipped(cron.clone(), spec.zone.clone()));
                }
                Recurrence::Cron(expression, zone)
            }
            (None, Some(every_ms)) => Recurrence::Every(millis("every_ms", every_ms, &Self::EVERY)?),
            _ => return Err(PlanError::Times),
        };
        let missed = word("missed", &spec.missed, Missed::WORDS)?;
        let overlap = word("overlap", &spec.overlap, Overlap::WORDS)?;
        if missed == Missed::All && overlap == Overlap::Skip {
            return Err(PlanError::MissedAndOverlap);
        }
        Ok(Self {
            name: spec.name.clone(),
            job_type: JobType::parse(&spec.job_type)?,
            payload: Payload::parse(spec.payload.clone(), usize::MAX)?,
            recurrence,
            missed,
            overlap,
            jitter: millis("jitter_ms", spec.jitter_ms, &Self::JITTER)?,
        })
    }

    /// Returns the rule for when it enqueues a job.
    pub fn recurrence(&self) -> &Recurrence {
        &self.recurrence
    }

    /// Returns the time zone of its cron expression; UTC for an interval.
    pub fn zone(&self) -> TimeZone {
        match &self.recurrence {
            Recurrence::Cron(_, zone) => zone.clone(),
            Recurrence::Every(_) => TimeZone::UTC,
        }
    }

    /// Returns the type of its jobs.
    pub fn job_type(&self) -> &JobType {
        &self.job_type
    }

    /// Creates a job for this schedule.
    pub fn job(&self, due: Due, priority: Priority) -> NewJob {
        let exclusive_schedule = if self.overlap == Overlap::Skip { Some(self.name.clone()) } else { None };
        let mut job = NewJob::new(self.job_type.clone(), self.payload.clone());
        // This can't fail, because the table only accepts schedule names that are valid tag values.
        _ = job.tags.set(ScheduleSpec::TAG, &self.name);
        NewJob { due, priority, exclusive_schedule, ..job }
    }

    /// Returns when an occurrence's job is due. The jitter is deterministic, so every machine computes the same time.
    pub(crate) fn due(&self, occurrence: Timestamp) -> Timestamp {
        let hash = Sha256::digest(format!("{} {}", self.name, occurrence.as_millis()));
        let random = hash.iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte));
        let jitter = u64::try_from(self.jitter.as_millis()).unwrap_or(u64::MAX);
        occurrence.after(Duration::from_millis(random % jitter.saturating_add(1)))
    }
}

fn millis(column: &'static str, value: i64, range: &RangeInclusive<Duration>) -> Result<Duration, PlanError> {
    if let Ok(duration) = u64::try_from(value).map(Duration::from_millis)
        && range.contains(&duration)
    {
        return Ok(duration);
    }
    Err(PlanError::Number { column, value, min: range.start().as_millis(), max: range.end().as_millis() })
}

fn word<T: Copy>(column: &'static str, value: &str, words: &[(&str, T)]) -> Result<T, PlanError> {
    if let Some((_, meaning)) = words.iter().find(|(word, _)| *word == value) {
        return Ok(*meaning);
    }
    let known: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
    Err(PlanError::Word { column, value: value.chars().take(40).collect(), expected: known.join(" or ") })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn an_expression_that_matches_only_a_skipped_hour_is_refused() {
        let spec = |zone: &str| ScheduleSpec {
            name: "s".into(),
            job_type: "work".into(),
            payload: "{}".into(),
            cron: Some("* * 2 * 3 SUN#2".into()),
            every_ms: None,
            zone: zone.into(),
            missed: "last".into(),
            overlap: "allow".into(),
            jitter_ms: 0,
        };
        assert_matches!(Plan::of(&spec("America/New_York")), Err(PlanError::Skipped(..)));
        assert!(Plan::of(&spec("Europe/Madrid")).is_ok());
    }

    #[test]
    fn jitter_spreads_the_slots_the_same_way_everywhere() {
        let spec = ScheduleSpec {
            name: "s".into(),
            job_type: "work".into(),
            payload: "{}".into(),
            cron: None,
            every_ms: Some(60_000),
            zone: "UTC".into(),
            missed: "last".into(),
            overlap: "skip".into(),
            jitter_ms: 1_000,
        };
        let plan = Plan::of(&spec).unwrap();
        let occurrence = |number: i64| Timestamp::from_millis(1_800_000_000_000 + number * 60_000);
        let delays: Vec<u128> =
            (0..1_000).map(|number| plan.due(occurrence(number)).since(occurrence(number)).as_millis()).collect();
        assert!(delays.iter().all(|delay| *delay <= 1_000));
        assert!(delays.iter().filter(|delay| **delay < 500).count().abs_diff(500) < 100);
        assert_eq!(delays[..3], [321, 481, 108]);
    }
}
