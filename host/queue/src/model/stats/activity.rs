//! Queue activity for charts and metrics: jobs enqueued and attempts ended, by period and job type.

use std::collections::BTreeMap;
use std::time::Duration;

use super::histogram::Histogram;
use crate::{Outcome, Receipt, Timestamp, TypeOverview};

/// The activity of one job type over some length of time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// The number of jobs enqueued, by any program.
    pub enqueued: u64,
    /// Attempts that ended, by outcome.
    pub ended: BTreeMap<Outcome, u64>,
    /// How long jobs waited from their due time to the start of an attempt. Counted when the attempt started.
    pub waits: Histogram,
    /// The durations of attempts that completed or failed. This and the following fields are counted when the attempt
    /// ends.
    pub runs: Histogram,
    /// The total duration of the attempts, whatever their outcome.
    pub run_time: Duration,
    /// Fuel used.
    pub fuel: u64,
    /// The most memory that an attempt used, in bytes.
    pub peak_memory: u64,
    /// The most fuel that an attempt used.
    pub peak_fuel: u64,
    /// The duration of the longest attempt, rounded down to milliseconds.
    pub longest_run: Duration,
    /// The longest time that an unclaimed job had been due when a daemon polled. Zero if none was due.
    pub oldest_due: Duration,
    /// The highest number of due jobs that a daemon has sampled.
    pub depth: u64,
}

impl Activity {
    /// The placeholder for all types beyond the first [`MAX_TYPES`](Self::MAX_TYPES). It isn't a valid job type.
    pub const OTHER_TYPES: &'static str = "(other)";

    /// The maximum number of types that are tracked individually. A type that has been idle for a week frees its place.
    pub const MAX_TYPES: u64 = 200;

    /// A tenant's type is tracked only if fewer types than this are, which keeps the other places for the operator's.
    pub(crate) const MAX_TYPES_FOR_TENANTS: u64 = 100;

    /// Adds the activity of another period.
    pub fn merge(&mut self, other: &Self) {
        self.enqueued = self.enqueued.saturating_add(other.enqueued);
        for (outcome, count) in &other.ended {
            *self.ended.entry(*outcome).or_default() += count;
        }
        self.waits.merge(&other.waits);
        self.runs.merge(&other.runs);
        self.run_time = self.run_time.saturating_add(other.run_time);
        self.fuel = self.fuel.saturating_add(other.fuel);
        self.peak_memory = self.peak_memory.max(other.peak_memory);
        self.peak_fuel = self.peak_fuel.max(other.peak_fuel);
        self.longest_run = self.longest_run.max(other.longest_run);
        self.oldest_due = self.oldest_due.max(other.oldest_due);
        self.depth = self.depth.max(other.depth);
    }

    /// Adds the time and the fuel of an attempt. Its time is rounded down to microseconds, as it is stored.
    fn consume(&mut self, receipt: &Receipt) {
        let micros = u64::try_from(receipt.duration.as_micros()).unwrap_or(u64::MAX);
        self.run_time = self.run_time.saturating_add(Duration::from_micros(micros));
        self.fuel = self.fuel.saturating_add(receipt.fuel.unwrap_or_default());
    }

    /// Raises the peaks to those of an attempt.
    fn add_peaks(&mut self, receipt: &Receipt) {
        let millis = u64::try_from(receipt.duration.as_millis()).unwrap_or(u64::MAX);
        self.longest_run = self.longest_run.max(Duration::from_millis(millis));
        self.peak_fuel = self.peak_fuel.max(receipt.fuel.unwrap_or_default());
        self.peak_memory = self.peak_memory.max(receipt.peak_memory.unwrap_or_default());
    }

    /// Returns the number of attempts that completed.
    pub fn completed(&self) -> u64 {
        self.ended.get(&Outcome::Completed).copied().unwrap_or_default()
    }

    /// Returns the number of attempts that failed, with any outcome.
    pub fn failed(&self) -> u64 {
        self.ended.iter().filter(|(outcome, _)| outcome.is_failure()).map(|(_, count)| count).sum()
    }
}

/// The activity of one job type in one period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActivityPeriod {
    /// When the period began.
    pub start: Timestamp,
    /// The type, or [`Activity::OTHER_TYPES`].
    pub job_type: String,
    /// The counts for the period.
    pub activity: Activity,
}

/// The queue's activity since a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Activities {
    /// The current time, by the store's clock.
    pub now: Timestamp,
    /// The periods that had any activity, in no particular order. The same period and type may appear twice.
    ///
    /// Periods are 15 seconds long at first. They are merged into minutes after 15 minutes, into ten minutes after an
    /// hour, and into hours after a day. Everything older than a week is in a single period that starts in 1970.
    pub periods: Vec<ActivityPeriod>,
}

impl Activities {
    /// The shortest period.
    pub const PERIOD: Duration = Duration::from_secs(15);

    /// The start of the catch-all period, which sums up all activity older than [`KEPT`](Self::KEPT).
    pub const BEGINNING: Timestamp = Timestamp::from_millis(0);

    /// How long a period is kept before it is merged into the catch-all period.
    pub const KEPT: Duration = Duration::from_secs(7 * 86_400 + 3600);

    /// Returns the sum of all periods, by type.
    pub fn by_type(&self) -> BTreeMap<&str, Activity> {
        let mut types = BTreeMap::<&str, Activity>::new();
        for period in &self.periods {
            types.entry(&period.job_type).or_default().merge(&period.activity);
        }
        types
    }
}

/// The resolutions at which activity is stored, finest first. Each entry is the length of a period, and the age at
/// which such periods are merged into coarser ones. The lengths are chosen so that each point in a chart of 15 minutes,
/// an hour, a day or a week covers whole periods.
pub(crate) const LEVELS: [(Duration, Duration); 4] = [
    (Activities::PERIOD, Duration::from_secs(16 * 60)),
    (Duration::from_secs(60), Duration::from_secs(70 * 60)),
    (Duration::from_secs(600), Duration::from_secs(25 * 3600)),
    (Duration::from_secs(3600), Activities::KEPT),
];

/// Activity that is collected in memory, by period and job type. Periods are [`Activities::PERIOD`] long.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally(BTreeMap<Timestamp, BTreeMap<String, Activity>>);

impl Tally {
    /// Updates the counts of the period that contains `at`.
    pub fn count(&mut self, at: Timestamp, job_type: &str, update: impl FnOnce(&mut Activity)) {
        let types = self.0.entry(at.floor(Activities::PERIOD)).or_default();
        // `entry` needs an owned name, so look the type up first to avoid an allocation for every job.
        match types.get_mut(job_type) {
            Some(activity) => update(activity),
            None => update(types.entry(job_type.to_owned()).or_default()),
        }
    }

    /// Counts an attempt that its worker ends `now`.
    pub fn end(&mut self, receipt: &Receipt, outcome: Outcome, now: Timestamp) {
        let job_type = receipt.job_type.as_str();
        let has_run = outcome == Outcome::Completed || outcome.is_failure();
        self.count(now, job_type, |activity| {
            *activity.ended.entry(outcome).or_default() += 1;
            activity.consume(receipt);
            activity.add_peaks(receipt);
            if has_run {
                activity.runs.add(receipt.duration);
            }
        });

        // The time that the job waited to start is counted in the period in which the attempt started, which may be
        // earlier than the period in which it ended.
        if has_run {
            let started_at = now.before(receipt.duration);
            self.count(started_at, job_type, |activity| activity.waits.add(started_at.since(receipt.scheduled_at)));
        }
    }

    /// Records a sample of each type's due jobs: how many there are, and how long the oldest has been due.
    pub fn record_backlog(&mut self, backlog: &[TypeOverview], now: Timestamp) {
        for sample in backlog {
            let Some(since) = sample.oldest_due else { continue };
            let sampled = Activity { oldest_due: now.since(since), depth: sample.due, ..Activity::default() };
            self.count(now, &sample.job_type, |activity| activity.merge(&sampled));
        }
    }

    /// Counts an attempt that ends `now` without a receipt: it was lost or cancelled.
    pub fn end_without_receipt(&mut self, job_type: &str, outcome: Outcome, now: Timestamp) {
        self.count(now, job_type, |activity| *activity.ended.entry(outcome).or_default() += 1);
    }

    /// Adds what a cancelled or lost attempt has consumed, which its worker reports after the attempt was counted.
    pub fn add_late(&mut self, receipt: &Receipt, now: Timestamp) {
        self.count(now, receipt.job_type.as_str(), |activity| activity.consume(receipt));
    }

    /// Returns all counts, by period and type.
    pub fn into_periods(self) -> impl Iterator<Item = ActivityPeriod> {
        let of_period = |(start, types): (Timestamp, BTreeMap<String, Activity>)| {
            types.into_iter().map(move |(job_type, activity)| ActivityPeriod { start, job_type, activity })
        };
        self.0.into_iter().flat_map(of_period)
    }
}
