//! Recent statistics: the throughput of the whole queue, and the run times and error rate of each type.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::{Activities, Activity};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::format::instant::millis;

/// Finished attempts per minute, averaged over the last five full minutes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Rates {
    /// The rate of completed attempts.
    pub completed_per_minute: f64,
    /// The rate of failed attempts.
    pub failed_per_minute: f64,
}

impl Rates {
    const MINUTE: Duration = Duration::from_secs(60);
    const MINUTES: u32 = 5;

    /// How much activity history [`new`](Self::new) needs: five full minutes, plus the current one.
    pub(crate) const READ: Duration = Duration::from_secs(60 * 6);

    pub(crate) fn new(activities: &Activities) -> Self {
        let to = activities.now.floor(Self::MINUTE);
        let from = to.before(Self::MINUTE * Self::MINUTES);
        let mut completed = 0;
        let mut failed = 0;
        for period in &activities.periods {
            if (from..to).contains(&period.start) {
                completed += period.activity.completed();
                failed += period.activity.failed();
            }
        }
        let per_minute = |count: u64| count as f64 / f64::from(Self::MINUTES);
        Self { completed_per_minute: per_minute(completed), failed_per_minute: per_minute(failed) }
    }
}

/// Statistics for a job type's attempts in the last hour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Recent {
    /// The run times of attempts that completed or failed; `null` if there were none.
    pub durations: Option<Durations>,
    /// The fraction of attempts that failed, from 0 to 1; `null` if none completed or failed.
    pub error_rate: Option<f64>,
}

/// Run time percentiles.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Durations {
    /// The median.
    pub p50_ms: u64,
    /// The 95th percentile.
    pub p95_ms: u64,
    /// The 99th percentile.
    pub p99_ms: u64,
}

impl Recent {
    /// How much activity history to pass to [`by_type`](Self::by_type).
    pub(crate) const READ: Duration = Duration::from_secs(3600);

    pub(crate) fn by_type(activities: &Activities) -> BTreeMap<String, Self> {
        activities
            .by_type()
            .into_iter()
            .map(|(job_type, activity)| (job_type.to_owned(), Self::new(&activity)))
            .collect()
    }

    fn new(activity: &Activity) -> Self {
        let percentile = |percent| activity.runs.percentile(percent).map(millis);
        let durations =
            || Some(Durations { p50_ms: percentile(50)?, p95_ms: percentile(95)?, p99_ms: percentile(99)? });
        let completed = activity.completed();
        let failed = activity.failed();
        let ended = completed + failed;
        Self { durations: durations(), error_rate: if ended > 0 { Some(failed as f64 / ended as f64) } else { None } }
    }
}

/// What happened in the last minute. The store counts in periods of 15 seconds, and the current one is left out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Minute {
    /// The number of jobs enqueued.
    pub enqueued: u64,
    /// The number of attempts that completed.
    pub completed: u64,
    /// The number of attempts that failed.
    pub failed: u64,
    /// The 95th percentile of the time that jobs waited before they started; `null` if none started.
    pub wait_p95_ms: Option<u64>,
    /// The 95th percentile of the run times; `null` if no attempt completed or failed.
    pub run_p95_ms: Option<u64>,
}

impl Minute {
    /// Returns the last minute of the whole queue, and that of each type that was active in it.
    pub(crate) fn of(activities: &Activities) -> (Self, BTreeMap<String, Self>) {
        let to = activities.now.floor(Activities::PERIOD);
        let from = to.before(Rates::MINUTE);
        let mut total = Activity::default();
        let mut by_type = BTreeMap::<&str, Activity>::new();
        for period in activities.periods.iter().filter(|period| (from..to).contains(&period.start)) {
            total.merge(&period.activity);
            by_type.entry(&period.job_type).or_default().merge(&period.activity);
        }
        (Self::new(&total), by_type.iter().map(|(name, activity)| ((*name).to_owned(), Self::new(activity))).collect())
    }

    fn new(activity: &Activity) -> Self {
        Self {
            enqueued: activity.enqueued,
            completed: activity.completed(),
            failed: activity.failed(),
            wait_p95_ms: activity.waits.percentile(95).map(millis),
            run_p95_ms: activity.runs.percentile(95).map(millis),
        }
    }
}

#[cfg(test)]
mod tests {
    use jobq_queue::{ActivityPeriod, Outcome, Timestamp};

    use super::*;

    const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000 + 7_000);

    fn ended(seconds_ago: u64, job_type: &str, outcome: Outcome, ran: Duration) -> ActivityPeriod {
        let mut activity = Activity { enqueued: 1, ended: [(outcome, 1)].into(), ..Activity::default() };
        activity.runs.add(ran);
        let start = NOW.before(Duration::from_secs(seconds_ago)).floor(Activities::PERIOD);
        ActivityPeriod { start, job_type: job_type.to_owned(), activity }
    }

    #[test]
    fn rates_are_of_full_minutes() {
        let at = |seconds_ago| ended(seconds_ago, "work", Outcome::Completed, Duration::ZERO);
        let periods = vec![at(0), at(10), at(100), at(299), at(310), ended(60, "other", Outcome::Lost, Duration::ZERO)];
        let rates = Rates::new(&Activities { now: NOW, periods });
        assert_eq!((rates.completed_per_minute, rates.failed_per_minute), (0.6, 0.2));
    }

    #[test]
    fn the_error_rate_of_a_type_counts_attempts_that_completed_or_failed() {
        let outcomes =
            [Outcome::Completed, Outcome::TimedOut, Outcome::Snoozed, Outcome::Completed, Outcome::Completed];
        let periods = outcomes.map(|outcome| ended(60, "work", outcome, Duration::from_millis(5))).to_vec();
        let recent = Recent::by_type(&Activities { now: NOW, periods });
        assert_eq!(recent["work"].error_rate, Some(0.25));
        assert_eq!(recent["work"].durations, Some(Durations { p50_ms: 5, p95_ms: 5, p99_ms: 5 }));
    }
}
