//! Parses and formats durations such as `90s`, `1h 30m` and `7d`. A day is always 24 hours.

use std::time::Duration;

use jiff::fmt::friendly::SpanPrinter;
use jiff::{Span, SpanRelativeTo};
use thiserror::Error;

const SECONDS_PER_DAY: u64 = 86_400;

/// An error from [`parse`]. The message suggests what to write instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ParseDurationError {
    /// The text isn't a number with a unit.
    #[error("expected one such as 10s, 5m, 2h 30m or 7d")]
    Invalid,
    /// The text ends in `M`, which could mean minutes or months.
    #[error("use m for minutes, or give months in days, such as 30d")]
    CapitalM,
    /// The text uses months or years, which vary in length.
    #[error("months and years vary in length; use days, such as 30d")]
    Calendar,
    /// The duration is negative.
    #[error("it is negative")]
    Negative,
}

/// Parses a duration such as `90s` or `1h 30m`. Every value except `0` needs a unit.
///
/// # Errors
///
/// Fails if the text is malformed, is negative, or uses months or years.
pub fn parse(text: &str) -> Result<Duration, ParseDurationError> {
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    let Ok(span) = text.parse::<Span>() else {
        return Err(if text.ends_with('M') { ParseDurationError::CapitalM } else { ParseDurationError::Invalid });
    };
    if span.get_months() != 0 || span.get_years() != 0 {
        return Err(ParseDurationError::Calendar);
    }
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).map_err(|_| ParseDurationError::Invalid)?;
    Duration::try_from(duration).map_err(|_| ParseDurationError::Negative)
}

/// Formats a duration exactly, using days and smaller units.
pub fn format(duration: Duration) -> String {
    let days = duration.as_secs() / SECONDS_PER_DAY;
    let rest = Duration::new(duration.as_secs() % SECONDS_PER_DAY, duration.subsec_nanos());
    let rest_text = SpanPrinter::new().unsigned_duration_to_string(&rest);
    if days == 0 {
        rest_text
    } else if rest.is_zero() {
        format!("{days}d")
    } else {
        format!("{days}d {rest_text}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_has_units_of_fixed_length() {
        for (text, seconds) in [
            ("0", 0),
            ("0s", 0),
            ("10s", 10),
            ("5m", 300),
            ("1.5h", 5_400),
            ("2h 30m", 9_000),
            ("2h30m", 9_000),
            ("7d", 604_800),
            ("1w", 604_800),
        ] {
            assert_eq!(parse(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        assert_eq!(parse("100ms"), Ok(Duration::from_millis(100)));
        for (text, error) in [
            ("1M", ParseDurationError::CapitalM),
            ("2h 1M", ParseDurationError::CapitalM),
            ("1 month", ParseDurationError::Calendar),
            ("1mo", ParseDurationError::Calendar),
            ("1y", ParseDurationError::Calendar),
            ("P1M", ParseDurationError::Calendar),
            ("-5s", ParseDurationError::Negative),
            ("soon", ParseDurationError::Invalid),
            ("10", ParseDurationError::Invalid),
            ("", ParseDurationError::Invalid),
        ] {
            assert_eq!(parse(text), Err(error), "{text}");
        }
    }

    #[test]
    fn what_is_formatted_can_be_parsed() {
        for (millis, text) in [
            (0, "0s"),
            (50, "50ms"),
            (1_500, "1s 500ms"),
            (90_000, "1m 30s"),
            (5_400_000, "1h 30m"),
            (86_400_000, "1d"),
            (90_000_000, "1d 1h"),
            (31_622_400_000, "366d"),
        ] {
            let duration = Duration::from_millis(millis);
            assert_eq!(format(duration), text);
            assert_eq!(parse(text), Ok(duration));
        }
        assert!(!format(Duration::MAX).is_empty());
    }
}
