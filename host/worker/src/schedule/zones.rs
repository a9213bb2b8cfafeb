//! Checks cron occurrences in time zones with unusual clock changes, by comparing them with a brute-force walk through
//! the years 2020 to 2035.

use std::time::Duration;

use jiff::tz::TimeZone;
use jobq_queue::Timestamp;

use super::cron::CronExpression;
use super::recurrence::Recurrence;
use super::time_zones;

const MINUTE: i64 = 60_000;
const DAY: i64 = 1440;

/// All times below, and all changes of clocks, are at multiples of this many minutes.
const RESOLUTION: i64 = 10;

/// A predicate that says whether an expression matches a local time.
type Names = fn(Minute) -> bool;

/// Cron expressions, each with the local times that it matches. Most only match weekends, when all these zones change
/// their clocks.
const SCHEDULES: [(&str, HourKind, Names); 9] = [
    ("30 2 * * *", HourKind::Named, |at| (at.hour, at.minute) == (2, 30)),
    ("0 0 * * *", HourKind::Named, |at| (at.hour, at.minute) == (0, 0)),
    ("40 1,2 * * SUN", HourKind::Named, |at| matches!((at.weekday, at.hour, at.minute), (0, 1 | 2, 40))),
    ("0-59/20 0-3 * * 6,7", HourKind::Named, |at| matches!(at.weekday, 0 | 6) && at.hour <= 3 && at.minute % 20 == 0),
    ("10 23 * * SAT", HourKind::Named, |at| (at.weekday, at.hour, at.minute) == (6, 23, 10)),
    ("0 */2 * * 6,7", HourKind::Any, |at| matches!(at.weekday, 0 | 6) && at.hour % 2 == 0 && at.minute == 0),
    ("30 1-23/2 * * 6,7", HourKind::Named, |at| matches!(at.weekday, 0 | 6) && at.hour % 2 == 1 && at.minute == 30),
    ("50 * * * 6,7", HourKind::Any, |at| matches!(at.weekday, 0 | 6) && at.minute == 50),
    ("*/30 0-3 * * SUN", HourKind::Any, |at| at.weekday == 0 && at.hour <= 3 && at.minute % 30 == 0),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum HourKind {
    /// The expression lists specific times, and fires once for each matching time, even if the clock skips or repeats
    /// it.
    Named,
    /// The expression fires whenever the clock shows a matching time.
    Any,
}

/// A local time, as far as the expressions above look at it.
#[derive(Clone, Copy)]
struct Minute {
    weekday: i64,
    hour: i64,
    minute: i64,
}

impl Minute {
    /// Splits a local time, given in minutes since 1 January 1970, which was a Thursday.
    fn of(local: i64) -> Self {
        let time = local.rem_euclid(DAY);
        Self { weekday: (local.div_euclid(DAY) + 4).rem_euclid(7), hour: time / 60, minute: time % 60 }
    }
}

/// The occurrences of every schedule between two instants, which are in minutes since 1970. The result is in
/// milliseconds.
fn walk(zone: &TimeZone, from: i64, to: i64) -> Vec<Vec<i64>> {
    let offset = |minute: i64| {
        i64::from(zone.to_offset(jiff::Timestamp::from_second(minute * 60).unwrap()).seconds()).div_euclid(60)
    };
    let mut occurrences = vec![Vec::new(); SCHEDULES.len()];
    // After the clock is set back, local times before this one are being shown for the second time.
    let mut shown_until = i64::MIN;
    let mut before = offset(from - RESOLUTION);
    for now in (from..to).step_by(RESOLUTION as usize) {
        // Look up the offset only every half hour, because these zones change their clocks at no other time.
        let current = if now % 30 == 0 { offset(now) } else { before };
        let local = now + current;
        if current < before {
            shown_until = now + before;
        }
        // `passed` has the current local time, and any local times that a clock change has just skipped.
        let passed = (now + before.min(current)..=local).step_by(RESOLUTION as usize);
        for (occurrences, (_, kind, names)) in occurrences.iter_mut().zip(SCHEDULES) {
            let fires = match kind {
                HourKind::Any => usize::from(names(Minute::of(local))),
                HourKind::Named => {
                    passed.clone().filter(|&local| local >= shown_until && names(Minute::of(local))).count()
                }
            };
            occurrences.extend((now * MINUTE..).take(fires));
        }
        before = current;
    }
    occurrences
}

fn compare(name: &str) {
    let zone = time_zones().get(name).unwrap();
    let minute = |date: &str| date.parse::<jiff::Timestamp>().unwrap().as_second() / 60;
    let from = minute("2020-01-01T00:00Z");
    let to = minute("2036-01-01T00:00Z");
    for ((expression, ..), expected) in SCHEDULES.iter().zip(walk(&zone, from, to)) {
        let recurrence = Recurrence::Cron(CronExpression::parse(expression).unwrap(), zone.clone());
        let start = Timestamp::from_millis(from * MINUTE).before(Duration::from_millis(1));
        let occurrences = recurrence
            .after(start)
            .map(|occurrence| occurrence.as_millis())
            .take_while(|occurrence| *occurrence < to * MINUTE);
        let occurrences: Vec<i64> = occurrences.collect();
        let differs = occurrences.iter().zip(&expected).position(|(occurrence, expected)| occurrence != expected);
        let shown = |occurrences: &[i64]| {
            occurrences
                .get(differs.unwrap_or_default())
                .map(|occurrence| Timestamp::from_millis(*occurrence).to_string())
        };
        assert_eq!(
            (differs, occurrences.len()),
            (None, expected.len()),
            "{expression} in {name}: {:?}, expected {:?}",
            shown(&occurrences),
            shown(&expected)
        );
    }
}

#[test]
fn berlin() {
    compare("Europe/Berlin");
}

/// Clocks change at midnight.
#[test]
fn santiago() {
    compare("America/Santiago");
}

/// Clocks change by half an hour.
#[test]
fn lord_howe() {
    compare("Australia/Lord_Howe");
}

/// Clocks are set back for Ramadan.
#[test]
fn casablanca() {
    compare("Africa/Casablanca");
}

/// The skipped hour is the last one of a Saturday.
#[test]
fn nuuk() {
    compare("America/Nuuk");
}

#[test]
fn utc() {
    compare("UTC");
}
