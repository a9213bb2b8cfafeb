//! Dates and timestamps. The totals need only their month.

use std::fmt;

use jiff::fmt::strtime::BrokenDownTime;

/// A month of a calendar year, displayed as `2026-01`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Month {
    year: i16,
    month: i8,
}

impl Month {
    /// Parses a date in a `strftime` format. A time of day may follow, and is ignored along with its time zone.
    pub(crate) fn parse(text: &str, format: &str) -> Option<Month> {
        let (mut parsed, length) = BrokenDownTime::parse_prefix(format, text).ok()?;
        let rest = text.get(length..)?;
        let time = rest.trim_start_matches(['T', ',', ' ']);
        let has_time = time.len() < rest.len() && BrokenDownTime::parse_prefix("%H:%M", time).is_ok();
        if !rest.is_empty() && !has_time {
            return None;
        }

        // A format such as `%b %Y` has no day.
        if parsed.month().is_some() && parsed.day().is_none() {
            parsed.set_day(Some(1)).ok()?;
        }
        let date = parsed.to_date().ok()?;
        // `%Y` also matches fewer than four digits, and would read `13-04-26` as a day in the year 13.
        if date.year() < 1000 {
            return None;
        }
        Some(Month { year: date.year(), month: date.month() })
    }
}

impl fmt::Display for Month {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04}-{:02}", self.year, self.month)
    }
}

impl serde::Serialize for Month {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
