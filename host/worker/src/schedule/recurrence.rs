//! The occurrences of a schedule: the instants at which it enqueues a job.

use std::time::Duration;

use jiff::tz::TimeZone;
use jobq_queue::Timestamp;

use super::cron::CronExpression;

/// By how many minutes two releases of the time zone data may disagree about a zone, with the most common first.
const DISAGREEMENTS: [u64; 4] = [0, 60, 30, 120];

/// The rule that determines a schedule's occurrences.
#[derive(Clone, Debug)]
pub enum Recurrence {
    /// A cron expression and its time zone.
    Cron(CronExpression, TimeZone),
    /// A fixed interval. Occurrences are its multiples since the Unix epoch, so they are the same on every machine and
    /// after every restart.
    Every(Duration),
}

impl Recurrence {
    /// Returns the first occurrence after `after`, or `None` if there is none before the year 5000.
    pub fn next_after(&self, after: Timestamp) -> Option<Timestamp> {
        let after = after.max(Timestamp::EARLIEST_DUE);
        let next = match self {
            Self::Cron(expression, zone) => {
                let after = jiff::Timestamp::from_millisecond(after.as_millis()).ok()?;
                Timestamp::from_millis(expression.next_after(after, zone)?.as_millisecond())
            }
            Self::Every(interval) => {
                let interval = i64::try_from(interval.as_millis()).ok()?.max(1);
                Timestamp::from_millis((after.as_millis() / interval + 1).checked_mul(interval)?)
            }
        };
        if next <= Timestamp::LATEST_DUE { Some(next) } else { None }
    }

    /// Returns the occurrences after `instant`.
    pub fn after(&self, instant: Timestamp) -> impl Iterator<Item = Timestamp> {
        std::iter::successors(self.next_after(instant), |occurrence| self.next_after(*occurrence))
    }

    /// Returns the instant that the occurrence after a `stored` one has to follow.
    ///
    /// That is `stored` itself, unless it was computed from other time zone data, by another version of jobq. If our data
    /// puts the same local time later, the result is that later instant, so that it isn't enqueued too.
    pub fn end_of(&self, stored: Timestamp) -> Timestamp {
        if !matches!(self, Self::Cron(_, zone) if zone.to_fixed_offset().is_err()) {
            return stored;
        }
        let is_occurrence = |time: &Timestamp| self.next_after(time.before(Duration::from_millis(1))) == Some(*time);
        let candidates = DISAGREEMENTS.map(|minutes| stored.after(Duration::from_mins(minutes)));
        candidates.into_iter().find(is_occurrence).unwrap_or(stored)
    }

    /// Returns the last `limit` occurrences from `first` to `now`, oldest first. `first` itself counts as an
    /// occurrence.
    pub(crate) fn latest(&self, first: Timestamp, now: Timestamp, limit: usize) -> Vec<Timestamp> {
        let due_after = |start| self.after(start).take_while(|occurrence| *occurrence <= now).take(limit);
        let occurrences: Vec<Timestamp> = std::iter::once(first).chain(due_after(self.end_of(first))).collect();
        if occurrences.len() <= limit {
            return occurrences;
        }

        // There may be millions of occurrences, so bisect for the latest start that `limit` of them follow.
        let mut early = first.as_millis();
        let mut late = now.as_millis();
        while late - early > 1 {
            let middle = early.midpoint(late);
            if due_after(Timestamp::from_millis(middle)).count() == limit {
                early = middle;
            } else {
                late = middle;
            }
        }
        due_after(Timestamp::from_millis(early)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> Timestamp {
        Timestamp::from_millis(text.parse::<jiff::Timestamp>().unwrap().as_millisecond())
    }

    fn cron(expression: &str) -> Recurrence {
        Recurrence::Cron(CronExpression::parse(expression).unwrap(), TimeZone::UTC)
    }

    #[test]
    fn slots_are_later_than_the_instant_they_follow() {
        let daily = cron("30 2 * * *");
        let occurrence = at("2026-12-01T02:30:00Z");
        assert_eq!(daily.next_after(occurrence.before(Duration::from_millis(1))), Some(occurrence));
        assert_eq!(daily.next_after(occurrence), Some(at("2026-12-02T02:30:00Z")));
        assert_eq!(daily.next_after(occurrence.after(Duration::from_millis(999))), Some(at("2026-12-02T02:30:00Z")));
    }

    #[test]
    fn intervals_are_multiples_since_1970() {
        let quarters = Recurrence::Every(Duration::from_secs(900));
        assert_eq!(quarters.next_after(at("2026-12-01T02:31:07.5Z")), Some(at("2026-12-01T02:45:00Z")));
        assert_eq!(quarters.next_after(at("2026-12-01T02:45:00Z")), Some(at("2026-12-01T03:00:00Z")));
    }

    #[test]
    fn the_end_of_time_is_no_slot() {
        assert_eq!(cron("30 2 * * *").next_after(Timestamp::from_millis(i64::MAX)), None);
        assert_eq!(Recurrence::Every(Duration::from_secs(1)).next_after(Timestamp::LATEST_DUE), None);
        assert!(cron("30 2 * * *").next_after(Timestamp::from_millis(i64::MIN)).unwrap() > Timestamp::EARLIEST_DUE);
    }

    #[test]
    fn the_latest_slots_are_found_among_years_of_them() {
        let first = at("2006-12-01T00:00:00.5Z");
        let now = at("2026-12-01T02:31:07.5Z");
        let seconds = Recurrence::Every(Duration::from_secs(1));
        let latest = seconds.latest(first, now, 3);
        assert_eq!(latest, ["2026-12-01T02:31:05Z", "2026-12-01T02:31:06Z", "2026-12-01T02:31:07Z"].map(at));
        assert_eq!(cron("0 0 1 12 *").latest(first, now, 100).len(), 21);
        assert_eq!(cron("0 0 1 12 *").latest(first, now, 100)[0], first);
        let last_january = cron("* * * * 1 *").latest(first, now, 2);
        assert_eq!(last_january, ["2026-01-31T23:59:58Z", "2026-01-31T23:59:59Z"].map(at));
        assert_eq!(seconds.latest(now, now, 100), [now]);
    }
}
