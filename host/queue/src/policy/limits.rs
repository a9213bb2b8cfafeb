//! Concurrency and rate limits that apply across all daemons.
//!
//! A claim checks the limits in its transaction. Running jobs are counted from their rows, so a crash can't corrupt a
//! count.
//!
//! Rate limits use the generic cell rate algorithm (GCRA), which stores a single timestamp per limit. GCRA calls that
//! timestamp the *theoretical arrival time*: it is when the next job would start if the recent starts had been evenly
//! spaced. Each start moves it one interval (`period / starts`) later. A job may start as long as the timestamp is at
//! most `burst - 1` intervals ahead of the clock.
//!
//! For example, a rate of 10 per second has an interval of 100 ms. With a burst of 3, three jobs can start at 0 ms,
//! which moves the timestamp to 300 ms. The fourth job can start at 100 ms, when the timestamp is only two intervals
//! ahead.

use std::fmt;
use std::num::NonZeroU32;
use std::time::Duration;

use crate::Timestamp;

/// The limits of a job type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TypeLimits {
    /// The limits for all of its jobs combined.
    pub total: Quota,
    /// The limits for each group. They don't apply to jobs without a group.
    pub per_group: Quota,
}

/// How many jobs may run concurrently, and how many may start per interval. The default is unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Quota {
    /// The maximum number of running jobs, across all daemons.
    pub max_running: Option<NonZeroU32>,
    /// Jobs that may start per interval, across all daemons.
    pub rate: Option<Rate>,
}

/// A rate limit: on average `starts` jobs per `period`, in bursts of at most `burst`.
///
/// At most `burst + starts * t / period` jobs start in any interval of length `t`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// The number of starts per period.
    pub starts: NonZeroU32,
    /// The period, at least a millisecond.
    pub period: Duration,
    /// The maximum number of jobs that can start together after an idle period.
    pub burst: NonZeroU32,
}

/// How much of a quota is in use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The number of running jobs, across all daemons.
    pub running: usize,
    /// The state of the rate limit: when the next job would start if the recent starts had been evenly spaced, in
    /// microseconds since the Unix epoch. GCRA calls this the theoretical arrival time; see the [module docs](self).
    /// `None` if no job has started recently.
    pub arrival: Option<i64>,
    /// The end of a group hold, which a handler causes by asking to retry later. No job of the group starts before this
    /// time, regardless of the quota.
    pub held_until: Option<Timestamp>,
}

impl Usage {
    /// Returns when the hold ends, if one is in effect at `now`.
    pub fn hold(&self, now: Timestamp) -> Option<Timestamp> {
        self.held_until.filter(|until| *until > now)
    }
}

/// Whether another job may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gate {
    /// A job may start now.
    Open,
    /// No job may start until this time or, if `None`, until a running job ends or the type is resumed.
    Closed(Option<Timestamp>),
}

impl TypeLimits {
    /// Returns whether neither the type nor its groups have a limit.
    pub fn is_unlimited(&self) -> bool {
        *self == Self::default()
    }
}

impl Quota {
    /// Returns whether another job may start at `now`.
    pub fn gate(&self, usage: Usage, now: Timestamp) -> Gate {
        if self.max_running.is_some_and(|max| usage.running >= max.get() as usize) {
            return Gate::Closed(None);
        }
        match self.rate {
            Some(rate) if rate.capacity(usage.arrival, now) == 0 => Gate::Closed(Some(rate.opens(usage.arrival, now))),
            _ => Gate::Open,
        }
    }

    /// Returns how many more jobs may start at `now`.
    pub fn capacity(&self, usage: Usage, now: Timestamp) -> usize {
        let free = match self.max_running {
            Some(max) => (max.get() as usize).saturating_sub(usage.running),
            None => usize::MAX,
        };
        match self.rate {
            Some(rate) => free.min(rate.capacity(usage.arrival, now)),
            None => free,
        }
    }

    /// Counts a job that starts at `now`.
    pub fn start(&self, usage: &mut Usage, now: Timestamp) {
        usage.running += 1;
        if let Some(rate) = self.rate {
            usage.arrival = Some(rate.after_start(usage.arrival, now));
        }
    }
}

impl Rate {
    /// Returns the microseconds between two starts at the steady pace, rounded up so that the rate is never exceeded.
    fn interval(self) -> i64 {
        let period = i64::try_from(self.period.as_micros()).unwrap_or(i64::MAX);
        let starts = i64::from(self.starts.get());
        (period / starts + i64::from(period % starts > 0)).max(1)
    }

    /// Returns how many microseconds early a job may start, compared with evenly spaced starts. Starting early is what
    /// allows a burst: the last job of a burst is `burst - 1` intervals early.
    fn tolerance(self) -> i64 {
        self.interval().saturating_mul(i64::from(self.burst.get()) - 1)
    }

    /// Returns the highest valid [`Usage::arrival`] at `now`, which is its value just after a whole burst has started.
    ///
    /// A stored time can be later only if the rate has changed or the clock was set back. Stores must then lower it, or
    /// the rate would stay exhausted until the old time has passed.
    pub fn latest_arrival(self, now: Timestamp) -> i64 {
        micros(now).saturating_add(self.tolerance()).saturating_add(self.interval())
    }

    /// Returns when the next job would start if starts were evenly spaced. The generic cell rate algorithm (GCRA) calls
    /// this the theoretical arrival time.
    ///
    /// A stored time in the past is raised to `now`, so that an idle period saves up at most one burst. A time too far
    /// in the future is lowered, so that an invalid value costs at most one burst.
    fn arrival(self, stored: Option<i64>, now: Timestamp) -> i64 {
        stored.unwrap_or(i64::MIN).clamp(micros(now), self.latest_arrival(now))
    }

    /// Returns how many jobs may start at `now`. Each start moves the theoretical arrival time forward by one interval,
    /// and a job may start only while that time is at most `tolerance` ahead of the clock.
    fn capacity(self, stored: Option<i64>, now: Timestamp) -> usize {
        let ahead = self.arrival(stored, now) - micros(now);
        let slack = self.tolerance() - ahead;
        if slack < 0 {
            return 0;
        }
        // One job may start even without slack, and each whole interval of slack allows another.
        usize::try_from(slack / self.interval() + 1).unwrap_or(usize::MAX)
    }

    /// Returns when the next job may start, rounded up to a millisecond.
    fn opens(self, stored: Option<i64>, now: Timestamp) -> Timestamp {
        let opens = self.arrival(stored, now) - self.tolerance();
        Timestamp::from_millis(opens.div_euclid(1_000) + i64::from(opens.rem_euclid(1_000) > 0))
    }

    /// Returns the theoretical arrival time to store after a job has started at `now`.
    fn after_start(self, stored: Option<i64>, now: Timestamp) -> i64 {
        self.arrival(stored, now).saturating_add(self.interval())
    }
}

/// Converts a time to microseconds since the Unix epoch, the unit of [`Usage::arrival`].
pub fn micros(instant: Timestamp) -> i64 {
    instant.as_millis().saturating_mul(1_000)
}

impl fmt::Display for Rate {
    /// Formats the rate as it is written in the settings, such as `100/1m`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.period.as_millis();
        let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s")];
        let (unit, name) = units.into_iter().find(|(unit, _)| millis.is_multiple_of(*unit)).unwrap_or((1, "ms"));
        write!(f, "{}/{}{name}", self.starts, millis / unit)
    }
}

impl fmt::Display for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        if let Some(max) = self.max_running {
            parts.push(format!("max_running {max}"));
        }
        if let Some(rate) = self.rate {
            parts.push(format!("rate {rate}"));
            if rate.burst != rate.starts {
                parts.push(format!("burst {}", rate.burst));
            }
        }
        f.write_str(&parts.join(", "))
    }
}

impl fmt::Display for TypeLimits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total = self.total.to_string();
        let per_group = self.per_group.to_string();
        match (total.is_empty(), per_group.is_empty()) {
            (true, true) => f.write_str("no limits"),
            (false, true) => f.write_str(&total),
            (true, false) => write!(f, "per group {per_group}"),
            (false, false) => write!(f, "{total}, per group {per_group}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NOW: i64 = 1_700_000_000_000;

    fn at(millis: i64) -> Timestamp {
        Timestamp::from_millis(NOW + millis)
    }

    fn rate(starts: u32, period: Duration, burst: u32) -> Rate {
        Rate { starts: starts.try_into().unwrap(), period, burst: burst.try_into().unwrap() }
    }

    fn only(rate: Rate) -> Quota {
        Quota { max_running: None, rate: Some(rate) }
    }

    #[test]
    fn a_burst_starts_at_once_and_the_rest_at_the_pace_of_the_rate() {
        let quota = only(rate(10, Duration::from_secs(1), 3));
        let mut usage = Usage::default();
        assert_eq!(quota.capacity(usage, at(0)), 3);
        for _ in 0..3 {
            quota.start(&mut usage, at(0));
        }
        assert_eq!((quota.capacity(usage, at(0)), quota.gate(usage, at(0))), (0, Gate::Closed(Some(at(100)))));
        assert_eq!(
            (quota.capacity(usage, at(99)), quota.capacity(usage, at(100)), quota.capacity(usage, at(250))),
            (0, 1, 2)
        );
        assert_eq!(quota.capacity(usage, at(60_000)), 3, "an idle period saves up no more than the burst");
    }

    #[test]
    fn a_clock_that_is_set_back_costs_at_most_one_burst() {
        let quota = only(rate(2, Duration::from_secs(1), 2));
        let mut usage = Usage::default();
        for _ in 0..2 {
            quota.start(&mut usage, at(3_600_000));
        }
        assert_eq!(quota.gate(usage, at(0)), Gate::Closed(Some(at(500))));
    }

    #[test]
    fn invalid_values_in_the_table_neither_block_for_long_nor_overflow() {
        for stored in [i64::MIN, -1, 0, i64::MAX] {
            for rate in [rate(1, Duration::from_millis(1), 1), rate(1, Duration::from_secs(86_400 * 366), u32::MAX)] {
                let usage = Usage { running: usize::MAX - 1, arrival: Some(stored), ..Usage::default() };
                let mut after = usage;
                only(rate).start(&mut after, at(0));
                if let Gate::Closed(Some(opens)) = only(rate).gate(usage, at(0)) {
                    assert!(opens <= at(0).after(rate.period), "{stored} {rate}: {opens}");
                }
            }
        }
    }

    #[test]
    fn running_jobs_count_until_they_end() {
        let quota = Quota { max_running: NonZeroU32::new(2), rate: None };
        let mut usage = Usage { running: 1, ..Usage::default() };
        assert_eq!((quota.capacity(usage, at(0)), quota.gate(usage, at(0))), (1, Gate::Open));
        quota.start(&mut usage, at(0));
        assert_eq!((quota.capacity(usage, at(0)), quota.gate(usage, at(0))), (0, Gate::Closed(None)));
        assert_eq!(quota.capacity(Usage { running: 7, ..Usage::default() }, at(0)), 0, "the limit was lowered");
    }

    #[test]
    fn limits_read_like_the_settings() {
        let quota = Quota { max_running: NonZeroU32::new(2), rate: Some(rate(100, Duration::from_secs(60), 100)) };
        let limits = TypeLimits { total: quota, per_group: only(rate(5, Duration::from_secs(90), 1)) };
        assert_eq!(limits.to_string(), "max_running 2, rate 100/1m, per group rate 5/90s, burst 1");
        assert_eq!(TypeLimits::default().to_string(), "no limits");
    }

    proptest! {
        #[test]
        fn no_time_sees_more_starts_than_the_burst_and_the_pace(
            starts in 1..50_u32, period in 1..5_000_u64, burst in 1..20_u32,
            claims in prop::collection::vec((0..400_i64, 1..30_usize), 1..60),
        ) {
            let period = Duration::from_millis(period);
            let quota = only(rate(starts, period, burst));
            let mut usage = Usage::default();
            let mut now = 0;
            let mut log = Vec::new();
            for (delay, wanted) in claims {
                now += delay;
                let capacity = quota.capacity(usage, at(now)).min(wanted);
                prop_assert_eq!(capacity == 0, quota.gate(usage, at(now)) != Gate::Open);
                for _ in 0..capacity {
                    quota.start(&mut usage, at(now));
                    log.push(now);
                }
            }
            for (first, from) in log.iter().enumerate() {
                for (last, to) in log.iter().enumerate().skip(first) {
                    let allowed = i64::from(burst) + (to - from) * i64::from(starts) / period.as_millis() as i64;
                    prop_assert!((last - first + 1) as i64 <= allowed, "{} starts from {} to {}", last - first + 1, from, to);
                }
            }
        }
    }
}
