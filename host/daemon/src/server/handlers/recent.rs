//! Recent statistics: the throughput of the whole queue, and the run times and error rate of each type.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::{Activities, Activity};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::format::instant::millis;

/// Finished attempts per minute, averaged over the last five full minutes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, JsonSchema)]
pub(crate) struct Rates {
    /// The rate of completed attempts.
    completed_per_minute: f64,
    /// The rate of failed attempts.
    failed_per_minute: f64,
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
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub(crate) struct Recent {
    /// The run times of attempts that completed or failed; `null` if there were none.
    durations: Option<Durations>,
    /// The fraction of attempts that failed, from 0 to 1; `null` if none completed or failed.
    error_rate: Option<f64>,
}

/// Run time percentiles.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, JsonSchema)]
pub(crate) struct Durations {
    /// The median.
    p50_ms: u64,
    /// The 95th percentile.
    p95_ms: u64,
    /// The 99th percentile.
    p99_ms: u64,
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
