//! `/metrics`: the queue's metrics in the Prometheus text format.
//!
//! The values are read from the queue on each scrape. They therefore survive restarts and include other programs' jobs,
//! and all daemons on a queue report the same values, except for their own health and writes.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderName, StatusCode};
use jobq_queue::{
    Activities, Activity, Daemon, Histogram, Outcome, Overview, Status, Storage, TypeOverview, TypePattern, TypeStates,
    WriteTimes,
};
use jobq_sandbox::Discard;
use jobq_sandbox::plugins::LoadResult;
use prometheus::proto::{Bucket, Counter, Gauge, Histogram as Buckets, LabelPair, Metric, MetricFamily, MetricType};
use prometheus::{TEXT_FORMAT, TextEncoder};

use crate::api::fleet::daemons;
use crate::server::app::App;
use crate::server::problem::Problem;

/// Responds with the metrics that are listed in `docs/reference/metrics.md`.
pub(crate) async fn metrics(State(app): State<Arc<App>>) -> Result<([(HeaderName, &'static str); 1], String), Problem> {
    let text = Facts::read(&app).await?.render();
    let text = text.map_err(|error| Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", error.to_string()))?;
    Ok(([(CONTENT_TYPE, TEXT_FORMAT)], text))
}

/// The data that the metrics are derived from.
struct Facts {
    activities: Activities,
    overview: Overview,
    states: TypeStates,
    daemons: Vec<Daemon>,
    /// The names of the deployed types.
    deployed: Vec<String>,
    loads: BTreeMap<(String, LoadResult), u64>,
    discards: BTreeMap<Discard, u64>,
    storage: Storage,
    is_failing: bool,
    store_errors: u64,
}

impl Facts {
    async fn read(app: &App) -> Result<Self, Problem> {
        let reads = &app.reads;
        let deployed = reads.deployed_types(TypePattern::any()).await?;
        let mut facts = Self {
            activities: reads.activity(Duration::MAX).await?,
            overview: app.overview().await?,
            states: reads.types().await?,
            daemons: daemons::running(&**reads).await?,
            deployed: deployed.iter().map(|version| version.job_type.to_string()).collect(),
            loads: app.host()?.plugins.loads(),
            discards: app.host()?.deployments.sandbox().discards(),
            // Use the store that writes, because only it has write statistics.
            storage: app.store.storage().await?,
            is_failing: app.host()?.health.failure().is_some(),
            store_errors: app.host()?.health.errors(),
        };
        facts.limit_labels();
        Ok(facts)
    }

    /// Limits the number of labels, because there may be thousands of deployed types. A deployed type without its own
    /// activity counters is summed with the other types, and its pause and limits are left out.
    fn limit_labels(&mut self) {
        let periods = &mut self.activities.periods;
        // On PostgreSQL, new rows keep their type until they are merged. The types with totals are the ones that stay.
        periods.sort_by_key(|period| period.start != Activities::BEGINNING);
        let mut named = BTreeSet::new();
        for period in periods.iter().filter(|period| period.job_type != Activity::OTHER_TYPES) {
            if (named.len() as u64) < Activity::MAX_TYPES {
                named.insert(period.job_type.clone());
            }
        }

        let unnamed: BTreeSet<String> = self.deployed.iter().filter(|name| !named.contains(*name)).cloned().collect();
        let of_periods = periods.iter_mut().map(|period| &mut period.job_type);
        let of_plugins =
            self.daemons.iter_mut().flat_map(|daemon| &mut daemon.plugins).map(|plugin| &mut plugin.job_type);
        for label in of_periods.chain(&mut self.deployed).chain(of_plugins) {
            if unnamed.contains(label.as_str()) {
                Activity::OTHER_TYPES.clone_into(label);
            }
        }
        self.states.by_type.retain(|name, _| !unnamed.contains(name.as_str()));
    }

    fn render(&self) -> prometheus::Result<String> {
        let mut families = Vec::from(of_activity(&self.activities));
        families.extend(self.of_jobs());
        families.extend(of_pauses_and_limits(&self.states));
        families.extend(self.of_daemons());
        families.push(self.of_loads());
        families.push(self.of_discards());
        families.extend(self.of_health());
        families.extend(of_storage(&self.storage));
        // The encoder rejects a family that has no metrics.
        families.retain(|family| !family.get_metric().is_empty());
        TextEncoder::new().encode_to_string(&families)
    }

    fn types_with_plugins(&self) -> impl Iterator<Item = &str> {
        let served = self.daemons.iter().flat_map(|daemon| &daemon.plugins).map(|plugin| plugin.job_type.as_str());
        served.filter(|name| !name.ends_with('*')).chain(self.deployed.iter().map(String::as_str))
    }

    fn of_jobs(&self) -> [MetricFamily; 4] {
        // Known types without jobs are reported as 0, so that Prometheus sees their first dead job as an increase.
        let with_jobs: BTreeSet<&str> = self.overview.types.iter().map(|found| found.job_type.as_str()).collect();
        let active = self.activities.periods.iter().map(|period| period.job_type.as_str());
        let known: BTreeSet<&str> = active.chain(self.types_with_plugins()).collect();
        let idle = known.difference(&with_jobs);
        let idle = idle.map(|name| TypeOverview { job_type: (*name).to_owned(), ..TypeOverview::default() });
        let types = bounded(self.overview.types.iter().cloned().chain(idle), &self.activities);

        let mut jobs = Vec::new();
        let mut ages = Vec::new();
        let mut stuck = Vec::new();
        for (job_type, found) in &types {
            for status in [Status::Pending, Status::Running, Status::Failed, Status::Dead] {
                let count = found.counts.get(&status).copied().unwrap_or_default();
                jobs.push(gauge(&[("type", job_type), ("status", status.as_str())], count as f64));
            }
            let age = found.oldest_due.map_or(Duration::ZERO, |due| self.activities.now.since(due));
            ages.push(gauge(&[("type", job_type)], age.as_secs_f64()));
            stuck.push(gauge(&[("type", job_type)], found.stuck as f64));
        }
        let ended = [Status::Completed, Status::Cancelled].map(|status| {
            let count = self.overview.counts.get(&status).copied().unwrap_or_default();
            gauge(&[("status", status.as_str())], count as f64)
        });
        [
            family(MetricType::GAUGE, "jobq_jobs", "Number of unfinished and dead jobs.", jobs),
            family(
                MetricType::GAUGE,
                "jobq_ended_jobs",
                "Number of completed and cancelled jobs that are still stored.",
                ended,
            ),
            family(
                MetricType::GAUGE,
                "jobq_oldest_due_age_seconds",
                "Time that the oldest due job has been waiting.",
                ages,
            ),
            family(
                MetricType::GAUGE,
                "jobq_stuck_jobs",
                "Number of failed jobs whose history doesn't fit the code that last ran them.",
                stuck,
            ),
        ]
    }

    fn of_health(&self) -> [MetricFamily; 3] {
        [
            family(
                MetricType::GAUGE,
                "jobq_failing",
                "1 if this daemon's claims or writes keep failing, otherwise 0.",
                [gauge(&[], f64::from(self.is_failing))],
            ),
            family(
                MetricType::COUNTER,
                "jobq_store_errors_total",
                "Number of failed database calls in this daemon.",
                [counter(&[], self.store_errors)],
            ),
            family(
                MetricType::GAUGE,
                "jobq_set_aside_jobs",
                "Number of jobs that are skipped because the database rejects updates to their rows.",
                [gauge(&[], self.storage.set_aside as f64)],
            ),
        ]
    }

    fn of_loads(&self) -> MetricFamily {
        let each = |((job_type, result), count): (&(String, LoadResult), &u64)| {
            counter(&[("type", job_type), ("result", result.as_str())], *count)
        };
        let help = "Number of plugin loads in this daemon, by result: loaded, reloaded, failed or refused.";
        family(MetricType::COUNTER, "jobq_plugin_loads_total", help, self.loads.iter().map(each))
    }

    fn of_discards(&self) -> MetricFamily {
        let counters = Discard::ALL.map(|reason| {
            let count = self.discards.get(&reason).copied().unwrap_or_default();
            counter(&[("reason", reason.as_str())], count)
        });
        let help = "Number of instances that this daemon has dropped instead of reusing them, by reason.";
        family(MetricType::COUNTER, "jobq_discarded_instances_total", help, counters)
    }

    fn of_daemons(&self) -> [MetricFamily; 5] {
        let sum = |number: fn(&Daemon) -> u32| self.daemons.iter().map(|daemon| f64::from(number(daemon))).sum();
        let mut plugins: BTreeMap<(&str, &str), f64> = BTreeMap::new();
        for plugin in self.daemons.iter().flat_map(|daemon| &daemon.plugins) {
            *plugins.entry((&plugin.job_type, plugin.state.as_str())).or_default() += 1.0;
        }

        let plugins =
            plugins.iter().map(|((job_type, state), count)| gauge(&[("type", job_type), ("state", state)], *count));
        let version = [("version", env!("CARGO_PKG_VERSION"))];
        [
            family(
                MetricType::GAUGE,
                "jobq_daemons",
                "Number of running daemons.",
                [gauge(&[], self.daemons.len() as f64)],
            ),
            family(
                MetricType::GAUGE,
                "jobq_slots",
                "Number of attempts that all daemons together can run concurrently.",
                [gauge(&[], sum(|daemon| daemon.slots))],
            ),
            family(
                MetricType::GAUGE,
                "jobq_busy_slots",
                "Number of attempts running in all daemons, as of their last reports.",
                [gauge(&[], sum(|daemon| daemon.busy))],
            ),
            family(
                MetricType::GAUGE,
                "jobq_plugins",
                "Number of daemons with a type's plugin in each state, such as compiling, serving, refused, broken or \
                 missing.",
                plugins,
            ),
            family(
                MetricType::GAUGE,
                "jobq_build_info",
                "Always 1. The label is the version of this daemon.",
                [gauge(&version, 1.0)],
            ),
        ]
    }
}

/// How far back `jobq_peak_memory_bytes` looks for the attempt with the highest memory use.
const PEAK: Duration = Duration::from_secs(300);

fn of_activity(activities: &Activities) -> [MetricFamily; 6] {
    let mut enqueued = vec![];
    let mut attempts = vec![];
    let mut waits = vec![];
    let mut runs = vec![];
    let mut fuel = vec![];
    for (job_type, activity) in &activities.by_type() {
        let labels = [("type", *job_type)];
        enqueued.push(counter(&labels, activity.enqueued));
        waits.push(histogram(&labels, &activity.waits));
        runs.push(histogram(&labels, &activity.runs));
        fuel.push(counter(&labels, activity.fuel));
        // Outcomes that haven't occurred are reported as 0, so that Prometheus sees the first failure as an increase.
        for outcome in Outcome::ALL {
            let count = activity.ended.get(&outcome).copied().unwrap_or_default();
            attempts.push(counter(&[("type", job_type), ("outcome", outcome.as_str())], count));
        }
    }

    let recent =
        activities.periods.iter().filter(|period| period.start > activities.now.before(PEAK)).cloned().collect();
    let recent = Activities { now: activities.now, periods: recent };
    let peaks = recent.by_type();
    let peaks = peaks.iter().map(|(job_type, activity)| gauge(&[("type", job_type)], activity.peak_memory as f64));
    [
        family(MetricType::COUNTER, "jobq_enqueued_jobs_total", "Number of jobs enqueued, by any process.", enqueued),
        family(MetricType::COUNTER, "jobq_attempts_total", "Number of finished attempts, by outcome.", attempts),
        family(
            MetricType::HISTOGRAM,
            "jobq_wait_seconds",
            "Time from when a job is due until its attempt starts.",
            waits,
        ),
        family(MetricType::HISTOGRAM, "jobq_run_seconds", "Run time of attempts that completed or failed.", runs),
        family(
            MetricType::COUNTER,
            "jobq_fuel_total",
            "Fuel used by attempts, roughly one unit per instruction.",
            fuel,
        ),
        family(
            MetricType::GAUGE,
            "jobq_peak_memory_bytes",
            "Peak memory use of any attempt in the last five minutes.",
            peaks,
        ),
    ]
}

fn of_pauses_and_limits(states: &TypeStates) -> [MetricFamily; 4] {
    let mut paused = vec![];
    let mut limits = vec![];
    let mut starts = vec![];
    let mut used = vec![];
    if states.all.is_some() {
        paused.push(gauge(&[("type", "*")], 1.0));
    }
    for (job_type, state) in &states.by_type {
        let labels = [("type", job_type.as_str())];
        let used_of = |limit, used: f64, max: NonZeroU32| {
            gauge(&[("type", job_type), ("limit", limit)], (used / f64::from(max.get())).min(1.0))
        };
        if state.pause.is_some() {
            paused.push(gauge(&labels, 1.0));
        }
        if let Some(max) = state.limits.total.max_running {
            limits.push(gauge(&labels, f64::from(max.get())));
            used.push(used_of("max_running", state.running as f64, max));
        }
        if let Some(left) = state.starts_left {
            starts.push(gauge(&labels, left as f64));
            if let Some(rate) = state.limits.total.rate {
                used.push(used_of("rate", f64::from(rate.burst.get()) - left as f64, rate.burst));
            }
        }
    }
    [
        family(
            MetricType::GAUGE,
            "jobq_paused",
            "1 for each paused type. The type * means that all types are paused.",
            paused,
        ),
        family(
            MetricType::GAUGE,
            "jobq_running_limit",
            "Maximum number of running jobs of a type, across all daemons.",
            limits,
        ),
        family(
            MetricType::GAUGE,
            "jobq_starts_left",
            "Number of jobs that a type's rate limit allows to start now.",
            starts,
        ),
        family(
            MetricType::GAUGE,
            "jobq_limit_used_ratio",
            "Fraction of max_running, or of the rate limit's burst, that is in use, from 0 to 1.",
            used,
        ),
    ]
}

fn of_storage(storage: &Storage) -> [MetricFamily; 5] {
    let mut free = Vec::new();
    if let Some(bytes) = storage.free {
        free.push(gauge(&[], bytes as f64));
    }
    [
        family(MetricType::GAUGE, "jobq_disk_free_bytes", "Free space on the database's disk.", free),
        family(
            MetricType::COUNTER,
            "jobq_failed_writes_total",
            "Number of write transactions in this daemon that failed with a disk or file error.",
            [counter(&[], storage.failed_writes)],
        ),
        family(
            MetricType::GAUGE,
            "jobq_database_bytes",
            "Size of the database.",
            [gauge(&[], storage.database as f64)],
        ),
        family(
            MetricType::GAUGE,
            "jobq_database_log_bytes",
            "Size of the database's write-ahead log.",
            [gauge(&[], storage.log as f64)],
        ),
        family(
            MetricType::HISTOGRAM,
            "jobq_write_seconds",
            "Duration of write transactions in this daemon.",
            [write_times(&storage.writes)],
        ),
    ]
}

/// Limits the number of `type` labels. Each type with recent activity gets its own label, and so do further types up to
/// [`Activity::MAX_TYPES`]. The remaining types are summed under one label.
fn bounded(types: impl Iterator<Item = TypeOverview>, activities: &Activities) -> BTreeMap<String, TypeOverview> {
    let mut named: BTreeSet<String> = activities.periods.iter().map(|period| period.job_type.clone()).collect();
    let mut bounded = BTreeMap::<String, TypeOverview>::new();
    for found in types {
        let has_room = (named.len() as u64) < Activity::MAX_TYPES;
        if has_room {
            named.insert(found.job_type.clone());
        }
        let name = if named.contains(&found.job_type) { found.job_type } else { Activity::OTHER_TYPES.to_owned() };
        let sum = bounded.entry(name).or_default();
        for (status, count) in &found.counts {
            *sum.counts.entry(*status).or_default() += count;
        }
        sum.stuck += found.stuck;
        if let Some(due) = found.oldest_due
            && sum.oldest_due.is_none_or(|oldest| due < oldest)
        {
            sum.oldest_due = Some(due);
        }
    }
    bounded
}

fn family(kind: MetricType, name: &str, help: &str, metrics: impl IntoIterator<Item = Metric>) -> MetricFamily {
    let mut family = MetricFamily::default();
    family.set_name(name.to_owned());
    family.set_help(help.to_owned());
    family.set_field_type(kind);
    family.set_metric(metrics.into_iter().collect());
    family
}

fn labelled(labels: &[(&str, &str)]) -> Metric {
    let pair = |(name, value): &(&str, &str)| {
        let mut pair = LabelPair::default();
        pair.set_name((*name).to_owned());
        pair.set_value((*value).to_owned());
        pair
    };
    Metric::from_label(labels.iter().map(pair).collect())
}

fn gauge(labels: &[(&str, &str)], value: f64) -> Metric {
    let mut metric = labelled(labels);
    let mut gauge = Gauge::default();
    gauge.set_value(value);
    metric.set_gauge(gauge);
    metric
}

fn counter(labels: &[(&str, &str)], value: u64) -> Metric {
    let mut metric = labelled(labels);
    let mut counter = Counter::default();
    counter.set_value(value as f64);
    metric.set_counter(counter);
    metric
}

/// Builds a histogram with a bucket for each power of two from 1 ms to about 70 minutes.
fn histogram(labels: &[(&str, &str)], durations: &Histogram) -> Metric {
    let limits = (0..=22).map(|power| Duration::from_millis(1 << power));
    let buckets = limits.map(|limit| (limit, durations.count_below(limit)));
    with_buckets(labelled(labels), buckets, durations.count(), durations.sum())
}

fn write_times(times: &WriteTimes) -> Metric {
    let up_to = |(index, limit): (usize, Duration)| (limit, times.counts.iter().take(index + 1).sum());
    let buckets = WriteTimes::LIMITS.into_iter().enumerate().map(up_to);
    with_buckets(labelled(&[]), buckets, times.counts.iter().sum(), times.sum)
}

/// Makes `metric` a histogram. `buckets` yields each bucket's upper bound and cumulative count.
fn with_buckets(
    mut metric: Metric,
    buckets: impl Iterator<Item = (Duration, u64)>,
    count: u64,
    sum: Duration,
) -> Metric {
    let bucket = |(limit, count): (Duration, u64)| {
        let mut bucket = Bucket::default();
        bucket.set_upper_bound(limit.as_secs_f64());
        bucket.set_cumulative_count(count);
        bucket
    };
    let mut histogram = Buckets::default();
    histogram.set_bucket(buckets.map(bucket).collect());
    histogram.set_sample_count(count);
    histogram.set_sample_sum(sum.as_secs_f64());
    metric.set_histogram(histogram);
    metric
}
