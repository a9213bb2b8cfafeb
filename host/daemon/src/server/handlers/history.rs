//! `GET /v1/history`: the queue's activity as a time series.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use jobq_queue::{Activities, Activity, Histogram, Timestamp, VersionRecord};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::format::instant::{Instant, millis};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::parameters::Parameters;

/// How many of the latest deployments are listed.
const MAX_DEPLOYMENTS: usize = 100;

/// The value of the `range` parameter: how far back the time series goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Range {
    QuarterHour,
    Hour,
    Day,
    Week,
}

impl Range {
    const WORDS: [(&str, Self); 4] =
        [("15m", Self::QuarterHour), ("1h", Self::Hour), ("24h", Self::Day), ("7d", Self::Week)];

    const fn length(self) -> Duration {
        Duration::from_secs(match self {
            Self::QuarterHour => 900,
            Self::Hour => 3600,
            Self::Day => 86_400,
            Self::Week => 7 * 86_400,
        })
    }

    /// The length of a bucket: the finest resolution that the queue keeps for this range.
    const fn bucket_length(self) -> Duration {
        match self {
            Self::QuarterHour => Activities::PERIOD,
            Self::Hour => Duration::from_secs(60),
            Self::Day => Duration::from_secs(600),
            Self::Week => Duration::from_secs(3600),
        }
    }
}

/// Queue activity over a time range.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub(crate) struct History {
    /// The start of the first bucket.
    from: Instant,
    /// The end of the last bucket.
    to: Instant,
    /// The length of each bucket.
    step_ms: u64,
    /// One bucket per `step_ms`, oldest first. The last one is still in progress.
    buckets: Vec<Bucket>,
    /// The latest 100 deployments in this range, oldest first.
    deployments: Vec<Deployment>,
}

/// A version of a type's handler that went into service.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
struct Deployment {
    /// When it happened.
    time: Instant,
    /// The job type.
    r#type: String,
    /// The digest of the version.
    digest: String,
}

/// Queue activity during one interval.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
struct Bucket {
    /// The start of the interval.
    time: Instant,
    /// The number of jobs enqueued.
    enqueued: u64,
    /// The number of attempts that completed.
    completed: u64,
    /// The number of attempts that failed.
    failed: u64,
    /// The median time that jobs waited before they started; `null` if none started.
    wait_p50_ms: Option<u64>,
    /// The 95th percentile of the same wait times.
    wait_p95_ms: Option<u64>,
    /// The median run time of attempts that completed or failed; `null` if there were none.
    run_p50_ms: Option<u64>,
    /// The 95th percentile of the same run times.
    run_p95_ms: Option<u64>,
    /// The longest time that a due job had been waiting; `null` if no job was due when the queue was sampled.
    oldest_due_ms: Option<u64>,
    /// The number of due jobs: the sum of each type's highest sample.
    depth: u64,
}

/// Returns the queue's activity as a time series.
///
/// It includes what other programs enqueued and other daemons ran, and survives restarts.
pub(crate) async fn history(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<History>, Problem> {
    let range = parameters.word("range", &Range::WORDS)?.unwrap_or(Range::Hour);
    let selected = client.selected_types(&mut parameters)?;
    parameters.end()?;

    let mut activities = app.reads.activity(range.length()).await?;
    activities.periods.retain(|period| selected.contains(&period.job_type));
    let mut versions = app.reads.versions().await?;
    versions.retain(|version| selected.contains(&version.job_type));

    let history = History::new(&activities, range);
    Ok(Json(History { deployments: deployments(&versions, history.from), ..history }))
}

fn deployments(versions: &[VersionRecord], from: Instant) -> Vec<Deployment> {
    let mut all = Vec::new();
    for version in versions {
        let r#type = version.job_type.clone();
        let digest = version.digest.to_string();
        all.push(Deployment { time: Instant(version.activated_at), r#type, digest });
    }
    all.retain(|deployment| deployment.time >= from);
    all.sort_by_key(|deployment| deployment.time);
    all.split_off(all.len().saturating_sub(MAX_DEPLOYMENTS))
}

impl History {
    /// Sums `activities` into equal time intervals that cover `range`. `deployments` is left empty.
    fn new(activities: &Activities, range: Range) -> Self {
        let bucket_length = range.bucket_length();
        let to = activities.now.floor(bucket_length).after(bucket_length);
        let from = to.before(range.length());
        let mut by_bucket: BTreeMap<Timestamp, BTreeMap<&str, Activity>> = BTreeMap::new();
        let mut time = from;
        while time < to {
            by_bucket.insert(time, BTreeMap::new());
            time = time.after(bucket_length);
        }
        for period in &activities.periods {
            if let Some(by_type) = by_bucket.get_mut(&period.start.floor(bucket_length)) {
                by_type.entry(&period.job_type).or_default().merge(&period.activity);
            }
        }
        let buckets = by_bucket.iter().map(|(time, by_type)| Bucket::new(*time, by_type)).collect();
        Self { from: Instant(from), to: Instant(to), step_ms: millis(bucket_length), buckets, deployments: Vec::new() }
    }
}

impl Bucket {
    fn new(time: Timestamp, by_type: &BTreeMap<&str, Activity>) -> Self {
        let mut activity = Activity::default();
        for of_type in by_type.values() {
            activity.merge(of_type);
        }
        let oldest_due_ms = millis(activity.oldest_due);
        Self {
            time: Instant(time),
            enqueued: activity.enqueued,
            completed: activity.completed(),
            failed: activity.failed(),
            wait_p50_ms: percentile(&activity.waits, 50),
            wait_p95_ms: percentile(&activity.waits, 95),
            run_p50_ms: percentile(&activity.runs, 50),
            run_p95_ms: percentile(&activity.runs, 95),
            oldest_due_ms: if oldest_due_ms > 0 { Some(oldest_due_ms) } else { None },
            depth: by_type.values().map(|of_type| of_type.depth).sum(),
        }
    }
}

fn percentile(durations: &Histogram, percent: u64) -> Option<u64> {
    durations.percentile(percent).map(millis)
}

#[cfg(test)]
mod tests {
    use jobq_queue::{ActivityPeriod, Outcome};

    use super::*;

    const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000 + 7_000);

    fn ended(seconds_ago: u64, job_type: &str, outcome: Outcome, ran: Duration) -> ActivityPeriod {
        let mut activity = Activity { enqueued: 1, ended: [(outcome, 1)].into(), ..Activity::default() };
        activity.runs.add(ran);
        let start = NOW.before(Duration::from_secs(seconds_ago)).floor(Activities::PERIOD);
        ActivityPeriod { start, job_type: job_type.to_owned(), activity }
    }

    #[test]
    fn every_range_has_60_to_200_points_up_to_now() {
        for range in [Range::QuarterHour, Range::Hour, Range::Day, Range::Week] {
            let periods = vec![ended(0, "work", Outcome::Completed, Duration::ZERO)];
            let history = History::new(&Activities { now: NOW, periods }, range);
            assert!((60..=200).contains(&history.buckets.len()), "{range:?}");
            assert_eq!(history.buckets.iter().map(|bucket| bucket.completed).sum::<u64>(), 1);
            assert_eq!(history.buckets.last().map(|bucket| bucket.completed), Some(1), "{range:?}");
            assert!(history.from.0 < NOW && history.to.0 > NOW);
        }
    }

    #[test]
    fn the_backlog_of_a_point_covers_all_types_and_periods() {
        let due = |seconds_ago, job_type, age| {
            let period = ended(seconds_ago, job_type, Outcome::Completed, Duration::ZERO);
            let activity = Activity { oldest_due: Duration::from_secs(age), depth: age, ..period.activity };
            ActivityPeriod { activity, ..period }
        };
        let periods = vec![due(0, "work", 3), due(0, "other", 90), due(0, "work", 7)];
        let history = History::new(&Activities { now: NOW, periods }, Range::Hour);
        assert_eq!(history.buckets.last().map(|bucket| bucket.oldest_due_ms), Some(Some(90_000)));
        assert_eq!(history.buckets.last().map(|bucket| bucket.depth), Some(7 + 90));
    }

    #[test]
    fn a_failed_attempt_counts_in_its_bucket() {
        let periods = vec![ended(70, "other", Outcome::Trapped, Duration::from_secs(1))];
        let history = History::new(&Activities { now: NOW, periods }, Range::Hour);
        let found: Vec<&Bucket> = history.buckets.iter().filter(|bucket| bucket.enqueued > 0).collect();
        let [bucket] = found.as_slice() else { panic!("{found:?}") };
        assert_eq!((bucket.completed, bucket.failed, bucket.wait_p50_ms), (0, 1, None));
        assert_eq!(bucket.oldest_due_ms, None);
        assert!(bucket.run_p95_ms.is_some_and(|millis| millis.abs_diff(1_000) < 70));
    }
}
