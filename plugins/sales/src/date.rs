//! Dates and timestamps. The totals need only their month.

use std::fmt;

use jiff::fmt::strtime::BrokenDownTime;

use crate::candidates::{Candidates, Format, Unreadable};

/// The formats that are inferred. With dots, no locale puts the month first.
#[rustfmt::skip]
const KNOWN: [&str; 30] = [
    "%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d", "%Y%m%d",
    "%d/%m/%Y", "%m/%d/%Y", "%d-%m-%Y", "%m-%d-%Y", "%d.%m.%Y",
    "%d/%m/%y", "%m/%d/%y", "%y/%m/%d", "%d-%m-%y", "%m-%d-%y", "%y-%m-%d", "%d.%m.%y",
    "%d. %m. %Y", "%Y. %m. %d", "%d/%b/%Y", "%d %b %y", "%d%b%Y", "%A, %d %B %Y",
    "%d-%b-%Y", "%d-%b-%y", "%d %b %Y", "%d %B %Y", "%b %d %Y", "%b %d, %Y", "%B %d, %Y", "%A, %B %d, %Y",
];

/// A month of a calendar year, displayed as `2026-01`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Month {
    year: i16,
    month: i8,
}

/// A `strftime` format, such as `%d/%m/%Y`. A time of day may follow the date without being part of the format.
#[derive(Clone, Debug, serde::Deserialize)]
#[serde(try_from = "String")]
pub struct DateFormat(String);

impl TryFrom<String> for DateFormat {
    type Error = String;

    fn try_from(format: String) -> Result<DateFormat, String> {
        let has_any = |letters: &str| {
            format
                .split('%')
                .skip(1)
                .any(|rest| rest.trim_start_matches(['-', '_']).starts_with(|letter| letters.contains(letter)))
        };
        if has_any("YyFD") && has_any("mbBhjFD") {
            Ok(DateFormat(format))
        } else {
            Err(format!(r#"{format:?} is not a strftime format with a year and a month, such as "%d/%m/%Y""#))
        }
    }
}

impl Format for DateFormat {
    type Value = Month;

    fn parse(&self, text: &str) -> Option<Month> {
        let (mut parsed, length) = BrokenDownTime::parse_prefix(&self.0, text).ok()?;
        if parsed.month().is_some() && parsed.day().is_none() {
            parsed.set_day(Some(1)).ok()?;
        }
        let (date, rest) = (parsed.to_date().ok()?, text.get(length..)?);
        // Hungarian and Croatian dates end with a dot.
        let rest = rest.strip_prefix('.').filter(|_| self.0.contains('.')).unwrap_or(rest);
        // `%Y` also matches fewer than four digits.
        let is_valid = date.year() >= 1000 && (rest.is_empty() || is_time(rest));
        is_valid.then_some(Month { year: date.year(), month: date.month() })
    }

    /// Otherwise, the invalid `31/02/26` would turn the days of all other rows into years.
    fn is_unlikely(&self) -> bool {
        self.0.starts_with("%y")
    }
}

/// Whether `text` is what follows the date in a timestamp, such as `T10:30:00.5+01:00` or ` 9:05 PM PST`.
fn is_time(text: &str) -> bool {
    let Some(time) = text.strip_prefix(['T', ' ', ',']).map(str::trim_start) else { return false };
    let time = time.strip_prefix("at ").unwrap_or(time);
    let is_suffix = |c: char| c.is_ascii_alphanumeric() || c.is_whitespace() || ":.,+-".contains(c);
    BrokenDownTime::parse_prefix("%H:%M", time).is_ok() && time.chars().all(is_suffix)
}

impl Candidates<DateFormat> {
    pub(crate) fn dates(chosen: Option<DateFormat>) -> Self {
        Candidates::new(chosen, KNOWN.map(|format| DateFormat(format.into())))
    }

    /// The month of a date as it is written, without converting time zones.
    pub(crate) fn month(&self, text: &str) -> Result<Month, String> {
        self.parse(text).map_err(|error| match error {
            Unreadable::Invalid(Some(DateFormat(format))) => {
                format!("is not a valid date in the format {format:?}; correct it or set `date_format`")
            }
            Unreadable::Invalid(None) => {
                r#"is not a valid date in a known format; correct it or set `date_format`, such as "%d/%m/%Y""#.into()
            }
            Unreadable::Ambiguous(DateFormat(one), DateFormat(other)) => {
                format!("is ambiguous; set `date_format` to {one:?} or {other:?}")
            }
        })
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

#[cfg(test)]
mod tests {
    use super::*;

    fn month(text: &str) -> Result<String, String> {
        Candidates::dates(None).month(text).map(|month| month.to_string())
    }

    #[test]
    fn reads_dates_and_timestamps() {
        for text in [
            "2026-01-31",
            "2026-1-5",
            "2026/01/05",
            "20260105",
            "2026-01-31T23:30:00.123-08:00",
            "2026-01-05 10:30:00 +0100",
            "2026-01-05 10:30:00 UTC",
            "31/01/2026",
            "1/31/2026 9:05 PM",
            "1/31/26, 9:05\u{202f}PM",
            "01/01/2026",
            "05.01.2026",
            "05.01.26 10:30",
            "5. 1. 2026",
            "5.1.2026.",
            "2026. 01. 05. 10:30",
            "05/Jan/2026",
            "05JAN2026",
            "05 Jan 26",
            "Jan 5, 2026 at 9:05\u{202f}AM",
            "Monday, 5 January 2026",
            "5-Jan-26",
            "5 January 2026",
            "Jan 5, 2026",
            "Monday, January 5, 2026",
        ] {
            assert_eq!(month(text), Ok("2026-01".into()), "{text}");
        }
    }

    #[test]
    fn refuses_what_is_not_a_date() {
        for text in [
            "",
            "2026-02-29",
            "2026-13-01",
            "2026-01",
            "2026-01-05x",
            "2026-01-051",
            "2026-01-05 25:00",
            "2026-01-05 to 2026-02-05",
            "31/01/202",
            "46027",
            "46027.5",
            "########",
            "２026-01-05",
        ] {
            assert!(month(text).is_err_and(|error| error.starts_with("is not a valid date")), "{text}");
        }
    }

    #[test]
    fn refuses_to_guess() {
        assert_eq!(month("03/04/2026"), Err(r#"is ambiguous; set `date_format` to "%d/%m/%Y" or "%m/%d/%Y""#.into()));
        assert_eq!(month("13/04/26"), Err(r#"is ambiguous; set `date_format` to "%d/%m/%y" or "%y/%m/%d""#.into()));
    }
}
