//! Parses what users type, with errors that say what was expected.

use std::time::Duration;

use jiff::civil::DateTime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use jobq_queue::{Moment, Tags, Timestamp};
use jobq_worker::time_zones;

use crate::api::Failure;

/// How far in the future a job may be due.
pub const MAX_DELAY: Duration = Duration::from_secs(1000 * 366 * 86_400);

/// Parses a duration such as `2h 30m`.
pub fn duration(text: &str) -> Result<Duration, Failure> {
    jobq_duration::parse(text).map_err(|error| Failure::usage(format!("`{text}` is not a duration: {error}")))
}

/// Parses a timestamp: RFC 3339, a time in a zone such as `2026-12-01T03:00[America/New_York]`, or a date and time in
/// this machine's zone.
pub fn instant(text: &str) -> Result<Timestamp, Failure> {
    let refused = |reason: String| Failure::usage(format!("`{text}` is not a timestamp: {reason}"));
    let instant = if text.contains('[') {
        let zoned = DateTimeParser::new().parse_zoned_datetime_with(time_zones(), text);
        zoned.map_err(|error| refused(error.to_string()))?.timestamp()
    } else if let Ok(instant) = text.parse::<jiff::Timestamp>() {
        instant
    } else {
        let expected = "expected RFC 3339 such as 2026-12-01T03:00:00Z, or a local time such as \"2026-12-01 03:00\"";
        let civil: DateTime = text.parse().map_err(|_| refused(expected.to_owned()))?;
        let zoned = civil.to_zoned_datetime(local_zone(text)?).map_err(|error| refused(error.to_string()))?;
        zoned.timestamp()
    };

    let instant = Timestamp::from_millis(instant.as_millisecond());
    if instant < Timestamp::EARLIEST_DUE {
        return Err(Failure::usage(format!("`{text}` is too far in the past: expected a time after 2001-09-09")));
    }
    if instant > Timestamp::now().after(MAX_DELAY) {
        return Err(Failure::usage(format!("`{text}` is too far in the future: expected at most 1000 years")));
    }
    Ok(instant)
}

/// Parses a time in the past: either a duration before now, or a timestamp.
pub fn moment(text: &str) -> Result<Moment, Failure> {
    if let Ok(age) = duration(text) {
        return Ok(Moment::Ago(age));
    }
    let expected = "expected a duration before now, such as 2h or 7d, or a timestamp such as 2026-12-01T03:00:00Z";
    instant(text).map(Moment::At).map_err(|error| Failure::usage(error.to_string()).hint(expected))
}

/// Parses a tag written as `NAME=VALUE`.
pub fn tag(text: &str) -> Result<(String, String), Failure> {
    let (name, value) = text.split_once('=').ok_or_else(|| {
        Failure::usage(format!("`{text}` is not a tag: expected a name and a value, such as customer=42"))
    })?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Validates and collects tags. Fails if a name has two different values.
pub fn tags(given: &[(String, String)]) -> Result<Tags, Failure> {
    let mut tags = Tags::default();
    for (name, value) in given {
        if tags.get(name).is_some_and(|other| other != value) {
            return Err(Failure::usage(format!("tag `{name}` is given twice with different values")));
        }
        tags.set(name, value).map_err(|error| Failure::usage(error.to_string()))?;
    }
    Ok(tags)
}

/// Returns the system time zone, or UTC if there is none. An unknown zone in `TZ` is an error.
fn local_zone(text: &str) -> Result<TimeZone, Failure> {
    if let Ok(zone) = time_zones().try_system() {
        return Ok(zone);
    }
    if let Ok(name) = std::env::var("TZ")
        && !name.is_empty()
    {
        let failure = Failure::usage(format!("TZ is set to an unknown time zone, `{name}`"));
        return Err(failure.hint(format!("`{text}` is a local time: correct TZ, or add a UTC offset")));
    }
    tracing::warn!("cannot determine the system time zone, so `{text}` is interpreted as UTC");
    Ok(TimeZone::UTC)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message<T: std::fmt::Debug>(result: Result<T, Failure>) -> String {
        result.unwrap_err().in_one_line()
    }

    #[test]
    fn a_moment_is_a_duration_ago_or_an_instant() {
        assert_eq!(moment("2h").unwrap(), Moment::Ago(Duration::from_secs(7200)));
        assert_eq!(moment("2100-01-01T00:00:00Z").unwrap(), Moment::At(Timestamp::from_millis(4_102_444_800_000)));
        for bad in ["1M", "yesterday", "-2h", ""] {
            assert!(message(moment(bad)).contains("expected a duration before now"), "{bad}: {}", message(moment(bad)));
        }
    }

    #[test]
    fn tags_have_a_name_and_a_value() {
        assert_eq!(tag("query=a=b").unwrap(), ("query".to_owned(), "a=b".to_owned()));
        assert!(message(tag("customer")).contains("customer=42"));
        let given = |pairs: &[(&str, &str)]| -> Vec<(String, String)> {
            pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
        };
        assert_eq!(tags(&given(&[("a", "1"), ("a", "1"), ("b", "2")])).unwrap().iter().count(), 2);
        assert!(message(tags(&given(&[("a", "1"), ("a", "2")]))).contains("given twice"));
        assert!(message(tags(&given(&[("a", "")]))).contains("the value of tag `a`"));
        assert!(message(tags(&given(&[("a b", "1")]))).contains("not a valid tag name"));
    }

    #[test]
    fn an_annotation_names_the_zone_of_an_instant() {
        let utc = |text: &str| instant(text).unwrap().to_string();
        assert_eq!(utc("2100-01-01T03:00[America/New_York]"), "2100-01-01T08:00:00.000Z");
        assert_eq!(utc("2100-01-01T03:00-05:00[America/New_York]"), "2100-01-01T08:00:00.000Z");
        assert_eq!(utc("2100-01-01T03:00:00+02:00"), "2100-01-01T01:00:00.000Z");
        assert!(message(instant("2100-01-01T03:00Z[Nowhere/Atlantis]")).contains("Nowhere/Atlantis"));
        assert!(message(instant("2100-01-01T03:00+03:00[America/New_York]")).contains("America/New_York"));
        assert!(message(instant("9000-01-01T00:00:00Z")).contains("too far in the future"));
        assert!(message(instant("yesterday")).contains("expected RFC 3339"));
    }
}
