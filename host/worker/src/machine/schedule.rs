//! Decides when to enqueue a schedule's jobs.
//!
//! The decision depends only on the schedule's row and the clock, so any daemon can continue where another stopped.

use std::time::Duration;

use jobq_queue::{Schedule, Timestamp};

use crate::schedule::{Missed, Plan};

/// An occurrence that is at most this late is still enqueued normally. A later one counts as missed.
const LATE: Duration = Duration::from_secs(30);

/// The maximum number of occurrences that are enqueued at once.
const MAX_OCCURRENCES: usize = 100;

/// The longest time that a schedule waits for the clock to catch up.
///
/// After the clock is set back, a schedule's last occurrence can be in the future. The schedule normally waits until
/// that time has passed again, so that no occurrence is enqueued twice. If the wait would exceed this limit, the
/// schedule starts over from the current time instead.
const MAX_CLOCK_JUMP: Duration = Duration::from_secs(3600);

/// What to do about a schedule.
#[derive(Debug)]
pub(crate) enum Decision {
    /// Wait until this instant or, with `None`, until the schedule is changed.
    Wait(Option<Timestamp>),
    /// Enqueue a job for each due occurrence, and store when the next occurrence is.
    Tick(DueOccurrences),
    /// Record that the schedule is invalid, with this reason.
    Refuse(String),
}

/// The occurrences of a schedule that are due.
#[derive(Debug)]
pub(crate) struct DueOccurrences {
    pub(crate) plan: Plan,
    /// The occurrences to enqueue.
    pub(crate) occurrences: Vec<Timestamp>,
    /// The first occurrence that was missed.
    pub(crate) missed_since: Option<Timestamp>,
    /// The latest occurrence that has been dealt with.
    pub(crate) last_at: Option<Timestamp>,
    /// The first occurrence after `last_at`, if there is one.
    pub(crate) next_at: Option<Timestamp>,
}

impl DueOccurrences {
    /// Leaves the later half of the occurrences due, for another tick. Returns `false` if there are fewer than two.
    pub(crate) fn halve(&mut self) -> bool {
        if self.occurrences.len() < 2 {
            return false;
        }
        let later = self.occurrences.split_off(self.occurrences.len() / 2);
        self.last_at = self.occurrences.last().copied();
        self.next_at = later.first().copied();
        true
    }
}

/// Decides what to do about a schedule at `now`.
pub(crate) fn decide(schedule: &Schedule, now: Timestamp) -> Decision {
    if schedule.paused_at.is_some() {
        return Decision::Wait(None);
    }
    let plan = match Plan::of(&schedule.spec) {
        Ok(plan) => plan,
        Err(error) => return Decision::Refuse(error.to_string()),
    };
    let last_at = schedule.last_at.filter(|last| last.since(now) <= MAX_CLOCK_JUMP);
    let was_clock_set_back = last_at != schedule.last_at;
    if !was_clock_set_back
        && let Some(stored) = schedule.next_at
        && stored <= now
    {
        return Decision::Tick(due(plan, stored, now));
    }

    // Without a next occurrence, the schedule may have been retimed, and its last one says nothing about the new times.
    let passed = last_at.map(|last| if schedule.next_at.is_some() { plan.recurrence().end_of(last) } else { last });

    // A stored occurrence that lies far beyond the next one was computed while the clock was ahead.
    let next_at = plan.recurrence().next_after(passed.map_or(now, |passed| passed.max(now)));
    let latest_plausible = next_at.map(|next_at| next_at.after(MAX_CLOCK_JUMP));
    if !was_clock_set_back && schedule.next_at.is_some() && schedule.next_at <= latest_plausible {
        return Decision::Wait(schedule.next_at);
    }

    // Either no next occurrence is stored, or the clock has been set back too far to rely on the stored one. Store the
    // next occurrence, without enqueuing anything.
    if next_at.is_none() {
        return Decision::Wait(None);
    }
    Decision::Tick(DueOccurrences { plan, occurrences: Vec::new(), missed_since: None, last_at, next_at })
}

/// Selects the occurrences from `first` to `now` that the schedule's `missed` policy enqueues.
fn due(plan: Plan, first: Timestamp, now: Timestamp) -> DueOccurrences {
    let is_missed = |occurrence: &Timestamp| now.since(*occurrence) > LATE;
    let mut occurrences = plan.recurrence().latest(first, now, MAX_OCCURRENCES);
    let last_at = occurrences.last().copied();
    let missed_since = if is_missed(&first) { Some(first) } else { None };
    if missed_since.is_some() && plan.missed != Missed::All {
        occurrences.drain(..occurrences.len().saturating_sub(1));
        occurrences.retain(|occurrence| plan.missed == Missed::Last || !is_missed(occurrence));
    }
    let next_at = plan.recurrence().next_after(plan.recurrence().end_of(first).max(now));
    DueOccurrences { plan, occurrences, missed_since, last_at, next_at }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use jobq_queue::ScheduleSpec;

    use super::*;

    /// 02:31 on a Tuesday.
    const NOW: &str = "2026-12-01T02:31:00Z";

    fn at(text: &str) -> Timestamp {
        Timestamp::from_millis(text.parse::<jiff::Timestamp>().unwrap().as_millisecond())
    }

    fn schedule(cron: &str, missed: &str, next_at: Option<&str>) -> Schedule {
        let spec = ScheduleSpec {
            name: "s".into(),
            job_type: "work".into(),
            payload: "{}".into(),
            cron: Some(cron.into()),
            every_ms: None,
            zone: "UTC".into(),
            missed: missed.into(),
            overlap: "allow".into(),
            jitter_ms: 0,
        };
        let next_at = next_at.map(at);
        Schedule {
            spec,
            is_from_settings: false,
            deployed_with: None,
            next_at,
            last_at: None,
            paused_at: None,
            error: None,
        }
    }

    fn tick(schedule: &Schedule, now: &str) -> DueOccurrences {
        match decide(schedule, at(now)) {
            Decision::Tick(due) => due,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_new_schedule_begins_with_the_next_slot() {
        let due = tick(&schedule("30 2 * * *", "all", None), NOW);
        assert_eq!((due.occurrences.len(), due.last_at, due.next_at), (0, None, Some(at("2026-12-02T02:30:00Z"))));
    }

    #[test]
    fn an_occurrence_that_was_computed_while_the_clock_was_ahead_is_corrected() {
        let mut daily = schedule("30 2 * * *", "all", Some("2027-12-02T02:30:00Z"));
        for last_at in [None, Some(at("2026-12-01T02:30:00Z"))] {
            daily.last_at = last_at;
            let due = tick(&daily, NOW);
            assert_eq!((due.occurrences.len(), due.last_at), (0, last_at));
            assert_eq!(due.next_at, Some(at("2026-12-02T02:30:00Z")));
        }
    }

    #[test]
    fn a_slot_is_enqueued_when_it_has_come() {
        let daily = schedule("30 2 * * *", "skip", Some("2026-12-01T02:30:00Z"));
        assert_matches!(decide(&daily, at("2026-12-01T02:29:59.999Z")), Decision::Wait(until) if until == daily.next_at);
        let due = tick(&daily, "2026-12-01T02:30:00Z");
        assert_eq!((due.occurrences, due.missed_since), (vec![at("2026-12-01T02:30:00Z")], None));
        assert_eq!((due.last_at, due.next_at), (daily.next_at, Some(at("2026-12-02T02:30:00Z"))));
    }

    #[test]
    fn a_daemon_that_is_a_little_late_enqueues_every_slot() {
        for missed in ["last", "all", "skip"] {
            let due = tick(&schedule("* * * * * *", missed, Some("2026-12-01T02:30:50Z")), NOW);
            assert_eq!((due.occurrences.len(), due.missed_since), (11, None), "{missed}");
        }
    }

    #[test]
    fn missed_slots_follow_the_policy() {
        let due = |missed: &str, now: &str| tick(&schedule("0 * * * *", missed, Some("2026-11-01T00:00:00Z")), now);
        let last = due("last", NOW);
        assert_eq!(last.occurrences, [at("2026-12-01T02:00:00Z")]);
        assert_eq!(last.missed_since, Some(at("2026-11-01T00:00:00Z")));
        let all = due("all", NOW);
        assert_eq!((all.occurrences.len(), all.occurrences[99]), (MAX_OCCURRENCES, at("2026-12-01T02:00:00Z")));
        let skip = due("skip", NOW);
        assert_eq!((skip.occurrences.len(), skip.last_at), (0, Some(at("2026-12-01T02:00:00Z"))));
        assert_eq!(
            due("skip", "2026-12-01T02:00:10Z").occurrences,
            [at("2026-12-01T02:00:00Z")],
            "this one is only late"
        );
    }

    #[test]
    fn a_clock_that_was_set_back_a_little_repeats_no_slot() {
        let mut daily = schedule("30 2 * * *", "last", Some("2026-12-02T02:30:00Z"));
        daily.last_at = Some(at("2026-12-01T02:30:00Z"));
        assert_matches!(decide(&daily, at("2026-12-01T02:00:00Z")), Decision::Wait(until) if until == daily.next_at);
        daily.next_at = None;
        assert_eq!(tick(&daily, "2026-12-01T02:00:00Z").next_at, Some(at("2026-12-02T02:30:00Z")), "it was changed");
    }

    #[test]
    fn a_clock_that_was_years_ahead_does_not_stop_a_schedule() {
        let mut daily = schedule("30 2 * * *", "last", Some("2036-12-02T02:30:00Z"));
        daily.last_at = Some(at("2036-12-01T02:30:00Z"));
        let due = tick(&daily, NOW);
        assert_eq!((due.occurrences.len(), due.last_at, due.next_at), (0, None, Some(at("2026-12-02T02:30:00Z"))));
    }

    /// 09:00 in Tokyo is at 00:00 UTC.
    fn in_tokyo(cron: &str, next_at: &str) -> Schedule {
        let mut schedule = schedule(cron, "all", Some(next_at));
        schedule.spec.zone = "Asia/Tokyo".into();
        schedule
    }

    #[test]
    fn an_occurrence_from_other_time_zone_data_is_enqueued_once() {
        for stored in ["2026-11-30T22:00:00Z", "2026-11-30T23:00:00Z", "2026-11-30T23:30:00Z", "2026-12-01T01:00:00Z"] {
            for now in [stored, NOW] {
                let due = tick(&in_tokyo("0 9 * * *", stored), now);
                assert_eq!(due.occurrences, [at(stored)], "at {now}");
                assert_eq!(due.next_at, Some(at("2026-12-02T00:00:00Z")), "{stored} at {now}");
            }
        }
        let due = tick(&in_tokyo("0,30 9 * * *", "2026-11-30T23:00:00Z"), "2026-11-30T23:00:00Z");
        assert_eq!(due.next_at, Some(at("2026-12-01T00:30:00Z")));
    }

    #[test]
    fn a_daemon_that_starts_with_other_time_zone_data_does_not_repeat_the_last_occurrence() {
        let mut daily = in_tokyo("0 9 * * *", "2026-12-01T23:00:00Z");
        daily.last_at = Some(at("2026-11-30T23:00:00Z"));
        assert_matches!(decide(&daily, at("2026-11-30T23:30:00Z")), Decision::Wait(until) if until == daily.next_at);
        daily.next_at = None;
        assert_eq!(tick(&daily, "2026-11-30T23:30:00Z").next_at, Some(at("2026-12-01T00:00:00Z")), "it was retimed");
    }

    #[test]
    fn each_time_that_the_clocks_skip_gets_a_job() {
        let mut nightly = schedule("0 2,3 * * *", "last", Some("2027-03-28T01:00:00Z"));
        nightly.spec.zone = "Europe/Madrid".into();
        let due = tick(&nightly, "2027-03-28T01:00:00.5Z");
        assert_eq!((due.occurrences.len(), due.next_at), (2, Some(at("2027-03-29T00:00:00Z"))));
    }

    #[test]
    fn a_paused_schedule_waits() {
        let mut daily = schedule("30 2 * * *", "last", Some("2026-11-01T02:30:00Z"));
        daily.paused_at = Some(at("2026-10-01T02:30:00Z"));
        assert_matches!(decide(&daily, at(NOW)), Decision::Wait(None));
    }

    #[test]
    fn invalid_values_are_refused_with_what_is_wrong() {
        let change = |change: fn(&mut ScheduleSpec)| {
            let mut schedule = schedule("30 2 * * *", "last", None);
            change(&mut schedule.spec);
            match decide(&schedule, at(NOW)) {
                Decision::Refuse(error) => error,
                other => panic!("{other:?}"),
            }
        };
        for (error, expected) in [
            (change(|spec| spec.cron = Some("30 2 * *".into())), "cron `30 2 * *`: expected 5 fields"),
            (change(|spec| spec.zone = "Mars".into()), "`Mars` is not a time zone"),
            (change(|spec| spec.every_ms = Some(1000)), "expected either cron or every_ms"),
            (
                change(|spec| (spec.cron, spec.every_ms) = (None, Some(0))),
                "every_ms is 0: expected 1000 to 31622400000",
            ),
            (change(|spec| spec.job_type = "a b".into()), "`a b` is not a job type"),
            (change(|spec| spec.payload = "{".into()), "the payload is not JSON"),
            (change(|spec| spec.missed = "never".into()), "missed is `never`: expected last or all or skip"),
            (change(|spec| spec.overlap = String::new()), "overlap is ``: expected allow or skip"),
            (change(|spec| spec.jitter_ms = -1), "jitter_ms is -1: expected 0 to 86400000"),
        ] {
            assert!(error.contains(expected), "{error}");
        }
    }
}
