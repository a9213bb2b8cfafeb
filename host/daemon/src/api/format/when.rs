//! Human-readable times and durations, such as "in 3m" and "2h ago". JSON output has the exact values.

use std::time::Duration;

use jiff::tz::TimeZone;
use jobq_queue::Timestamp;

/// Formats `at` relative to `now`, such as `in 3m` or `2h ago`.
pub fn relative(at: Timestamp, now: Timestamp) -> String {
    let ahead = at.since(now);
    let behind = now.since(at);
    if ahead >= Duration::from_secs(1) {
        format!("in {}", coarse(ahead))
    } else if behind >= Duration::from_secs(1) {
        format!("{} ago", coarse(behind))
    } else {
        "now".to_owned()
    }
}

/// Formats `at` as a timestamp, followed by the relative time.
pub fn both(at: Timestamp, now: Timestamp) -> String {
    format!("{at} ({})", relative(at, now))
}

/// Formats timestamps in `zone`, omitting the seconds if they are all zero.
pub fn in_zone(instants: &[Timestamp], zone: &TimeZone) -> String {
    let is_exact = instants.iter().all(|at| at.as_millis() % 60_000 == 0);
    let format = if is_exact { "%Y-%m-%d %H:%M" } else { "%Y-%m-%d %H:%M:%S" };
    let shown = |at: &Timestamp| match jiff::Timestamp::from_millisecond(at.as_millis()) {
        Ok(instant) => zone.to_datetime(instant).strftime(format).to_string(),
        Err(_) => at.to_string(),
    };
    instants.iter().map(shown).collect::<Vec<_>>().join(", ")
}

/// Formats a duration in its largest unit, such as `3m`.
pub fn coarse(duration: Duration) -> String {
    let seconds = duration.as_secs();
    for (unit, name) in [(86_400, "d"), (3_600, "h"), (60, "m")] {
        if seconds >= unit {
            return format!("{}{name}", seconds / unit);
        }
    }
    format!("{seconds}s")
}

/// Formats an elapsed time, such as `8ms`, `1.24s` or `2m 5s`.
pub fn took(duration: Duration) -> String {
    match duration.as_millis() {
        millis @ 0..1_000 => format!("{millis}ms"),
        millis @ 1_000..60_000 => format!("{}.{:02}s", millis / 1_000, millis % 1_000 / 10),
        _ => jobq_duration::format(Duration::from_secs(duration.as_secs())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distances_are_formatted_in_their_largest_unit() {
        let now = Timestamp::from_millis(1_700_000_000_000);
        for (seconds, ahead, behind) in [
            (0, "now", "now"),
            (1, "in 1s", "1s ago"),
            (59, "in 59s", "59s ago"),
            (60, "in 1m", "1m ago"),
            (7_199, "in 1h", "1h ago"),
            (86_400, "in 1d", "1d ago"),
            (864_000_000, "in 10000d", "10000d ago"),
        ] {
            let distance = Duration::from_secs(seconds);
            assert_eq!(relative(now.after(distance), now), ahead);
            assert_eq!(relative(now.before(distance), now), behind);
        }
    }

    #[test]
    fn what_something_took_keeps_its_digits() {
        for (millis, text) in [(0, "0ms"), (999, "999ms"), (1_240, "1.24s"), (59_999, "59.99s"), (125_000, "2m 5s")] {
            assert_eq!(took(Duration::from_millis(millis)), text);
        }
    }
}
