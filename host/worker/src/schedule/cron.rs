//! Cron expressions: five fields as in Debian's cron, or six with a leading seconds field.

use croner::errors::CronError;
use croner::parser::{CronParser, Seconds, Year};
use croner::{Cron, YEAR_UPPER_LIMIT};
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use thiserror::Error;

/// The name of each field and a description of its valid values, for error messages.
const FIELDS: [(&str, &str); 6] = [
    ("second", "0 to 59"),
    ("minute", "0 to 59"),
    ("hour", "0 to 23"),
    ("day of the month", "1 to 31, L for the last or 15W for the weekday nearest to the 15th"),
    ("month", "1 to 12 or JAN to DEC"),
    ("weekday", "0 to 7 or SUN to SAT, FRI#2 for the second or FRIL for the last Friday of the month"),
];

/// The longest expression, in bytes. Listing every value of every field takes about 600.
const MAX_LEN: usize = 1_000;

/// A pattern of dates that matches at all does so within this many years. The rarest is 29 February on one weekday,
/// which has a gap of 40 years around most turns of a century.
const CYCLE_YEARS: i16 = 41;

/// The most occurrences at one change of the clocks: every minute of three hours, and the one after them. It keeps a
/// search short if an expression lists seconds too.
const MAX_AT_A_CHANGE: usize = 181;

/// A valid cron expression that fires at least once.
#[derive(Clone, Debug)]
pub struct CronExpression {
    cron: Box<Cron>,
    /// Whether neither the minute nor the hour begins with `*`.
    has_fixed_times: bool,
}

/// The error for a cron expression that is malformed or never fires.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum ExpressionError {
    /// An unknown alias that starts with `@`.
    #[error("`{0}` is not one of @yearly, @monthly, @weekly, @daily and @hourly")]
    UnknownAlias(String),
    /// Too few fields, or too many.
    #[error(
        "expected 5 fields (minute, hour, day of the month, month and weekday), or 6 with seconds first, but found {0}"
    )]
    Fields(usize),
    /// A field has an invalid value.
    #[error(
        "`{text}` is not a valid {field}: expected {expected}, a list (1,3), a range (1-5), or a step (*/2, 1-9/2)"
    )]
    Field {
        /// The text of the field.
        text: String,
        /// The name of the field.
        field: &'static str,
        /// A description of the valid values.
        expected: &'static str,
    },
    /// The expression is too long.
    #[error("it has more than {MAX_LEN} bytes")]
    TooLong,
    /// There is no such day, as with 30 February.
    #[error("it never fires, because no month has such a day")]
    Never,
}

impl CronExpression {
    /// Parses a cron expression.
    ///
    /// # Errors
    ///
    /// See [`ExpressionError`].
    pub fn parse(text: &str) -> Result<Self, ExpressionError> {
        if text.len() > MAX_LEN {
            return Err(ExpressionError::TooLong);
        }
        let cron = Box::new(parse(text).map_err(|_| explain(text))?);
        let has_fixed_times = match text.split_whitespace().collect::<Vec<_>>()[..] {
            [.., minute, hour, _, _, _] => !minute.starts_with('*') && !hour.starts_with('*'),
            _ => !text.trim().eq_ignore_ascii_case("@hourly"),
        };
        // croner searches until its last year, so starting one cycle before that keeps a search in vain short.
        let start = DateTime::constant(YEAR_UPPER_LIMIT as i16 - CYCLE_YEARS, 1, 1, 0, 0, 0, 0);
        match cron.find_next_occurrence(&start, true) {
            Ok(_) => Ok(Self { cron, has_fixed_times }),
            Err(_) => Err(ExpressionError::Never),
        }
    }

    /// Returns the first time after `after` at which the expression fires in a time zone.
    ///
    /// Daylight saving time can skip or repeat an hour. An expression with fixed times still fires once for each of
    /// them: right after a skipped hour, or the first time that a repeated hour occurs. Any other expression fires
    /// whenever the clock shows a matching time.
    pub(super) fn next_after(&self, after: Timestamp, zone: &TimeZone) -> Option<Timestamp> {
        if !self.has_fixed_times {
            return self.next_on_the_clock(after, zone);
        }
        if let Some(next) = self.next_at_the_same_change(after, zone) {
            return Some(next);
        }
        let mut civil = zone.to_datetime(after);
        loop {
            civil = self.cron.find_next_occurrence(&civil, false).ok()?;
            let instant = first_instant(civil, zone)?;
            if instant > after {
                return Some(instant);
            }
        }
    }

    /// If the clocks have just gone forward, several times can be due at once, as with `0 2,3 * * *`. They follow each
    /// other by a millisecond, because its instant identifies an occurrence. Returns the one after `after`, if any.
    fn next_at_the_same_change(&self, after: Timestamp, zone: &TimeZone) -> Option<Timestamp> {
        let change = Timestamp::from_second(after.as_second()).ok()?;
        let just_before = change.checked_sub(SignedDuration::from_secs(1)).ok()?;
        if zone.to_offset(change) <= zone.to_offset(just_before) {
            return None;
        }
        let next = |civil: &DateTime| self.cron.find_next_occurrence(civil, false).ok();
        let shown = zone.to_datetime(change);
        let due = std::iter::successors(next(&zone.to_datetime(just_before)), next).take_while(|time| *time <= shown);
        let mut instants = due.take(MAX_AT_A_CHANGE).zip(change.as_millisecond()..).map(|(_, instant)| instant);
        Timestamp::from_millisecond(instants.find(|instant| *instant > after.as_millisecond())?).ok()
    }

    /// Returns the first instant after `after` at which the zone's clocks show a matching time, or `None` if they skip
    /// every such time for a whole cycle.
    ///
    /// croner's own search in a time zone tries each skipped second of each year until 5000, which takes seconds. This
    /// one goes from one change of the clocks to the next, and never searches the same dates twice.
    fn next_on_the_clock(&self, after: Timestamp, zone: &TimeZone) -> Option<Timestamp> {
        let mut start = after;
        let mut searched_from = zone.to_datetime(after);
        let mut found = self.cron.find_next_occurrence(&searched_from, false).ok()?;
        let last_year = searched_from.year() + CYCLE_YEARS;
        while found.year() <= last_year {
            let instant = zone.to_offset(start).to_timestamp(found).ok()?;
            match zone.following(start).next() {
                Some(change) if change.timestamp() <= instant => start = change.timestamp(),
                _ => return Some(instant),
            }
            let shown = zone.to_datetime(start);
            if shown <= searched_from || shown > found {
                searched_from = shown;
                found = self.cron.find_next_occurrence(&shown, true).ok()?;
            }
        }
        None
    }
}

/// Parses an expression, accepting `0/5` for `0-59/5` as Quartz and Kubernetes do.
///
/// As in Debian's cron, a date normally has to match either the day of the month or the weekday. If one of those two
/// fields begins with `*`, the date has to match both. For example, `*/2` with `MON` fires only on Mondays that fall on
/// an odd day of the month.
fn parse(text: &str) -> Result<Cron, CronError> {
    let fields: Vec<&str> = text.split_whitespace().collect();
    let both_days = matches!(fields[..], [.., day, _, weekday] if day.starts_with('*') || weekday.starts_with('*'));
    let parser = CronParser::builder().seconds(Seconds::Optional).year(Year::Disallowed).sloppy_ranges(true);
    parser.dom_and_dow(both_days).build().parse(text)
}

/// Returns the first instant at which the zone's clocks show `civil`. If they skip that time, returns the instant of
/// the jump.
fn first_instant(civil: DateTime, zone: &TimeZone) -> Option<Timestamp> {
    match zone.to_ambiguous_timestamp(civil).offset() {
        AmbiguousOffset::Unambiguous { offset } | AmbiguousOffset::Fold { before: offset, .. } => {
            offset.to_timestamp(civil).ok()
        }
        AmbiguousOffset::Gap { after, .. } => {
            let just_before = after.to_timestamp(civil).ok()?;
            zone.following(just_before).next().map(|transition| transition.timestamp())
        }
    }
}

/// Explains why `text` didn't parse, by parsing each of its fields alone.
fn explain(text: &str) -> ExpressionError {
    let fields: Vec<&str> = text.split_whitespace().collect();
    if text.contains('@') {
        return ExpressionError::UnknownAlias(text.trim().to_owned());
    }
    let is_wrong = |at: usize| {
        let mut alone = vec!["*"; fields.len()];
        alone[at] = fields[at];
        parse(&alone.join(" ")).is_err()
    };
    match (fields.len(), (0..fields.len()).find(|at| is_wrong(*at))) {
        (5 | 6, Some(at)) => {
            let (field, expected) = FIELDS[FIELDS.len() - fields.len() + at];
            ExpressionError::Field { text: fields[at].to_owned(), field, expected }
        }
        (count, _) => ExpressionError::Fields(count),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::time_zones;

    #[test]
    fn expressions_of_five_and_six_fields_and_nicknames_are_accepted() {
        for good in [
            "30 2 * * *",
            " */5  9-17 * * MON-FRI ",
            "0 0 L * *",
            "0 9 15W * *",
            "0 9 * * FRI#2",
            "*/10 * * * * *",
            "@daily",
            "@HOURLY",
            "0 0 29 2 *",
            "0 0 1 * +MON",
            "0 0 29 2 +SUN",
        ] {
            assert!(CronExpression::parse(good).is_ok(), "{good}");
        }
    }

    #[test]
    fn steps_mean_what_they_do_in_other_crons() {
        // 2026-06-01 is a Monday.
        for (expression, expected) in [
            ("0/5 * * * *", ["06-01T00:05", "06-01T00:10"]),
            ("50/5 * * * *", ["06-01T00:50", "06-01T00:55"]),
            ("0 0 */2 * MON", ["06-15T00:00", "06-29T00:00"]),
            ("0 0 0 2,3,4 * */2", ["06-02T00:00", "06-04T00:00"]),
            ("0 0 1-31/10 * MON", ["06-08T00:00", "06-11T00:00"]),
        ] {
            let cron = CronExpression::parse(expression).unwrap();
            let mut time = "2026-06-01T00:00Z".parse().unwrap();
            for expected in expected {
                time = cron.next_after(time, &TimeZone::UTC).unwrap();
                assert_eq!(time.to_string(), format!("2026-{expected}:00Z"), "{expression}");
            }
        }
    }

    #[test]
    fn the_search_on_the_clock_agrees_with_croners_around_changes_of_the_clocks() {
        let zone = time_zones().get("Europe/Madrid").unwrap();
        for text in ["*/20 * * * *", "30 */2 * * *", "59 */23 L 2 +SUN#5", "*/50 0-4/2 * 3,10 SUNL", "0 */2 1 * *"] {
            let expression = CronExpression::parse(text).unwrap();
            for change in ["2027-03-28T01:00:00Z", "2027-10-31T01:00:00Z"] {
                for minutes in (-150..150).step_by(25) {
                    let after = change.parse::<Timestamp>().unwrap() + SignedDuration::from_mins(minutes);
                    let expected = expression.cron.find_next_occurrence(&after.to_zoned_datetime(zone.clone()), false);
                    let found = expression.next_on_the_clock(after, &zone);
                    assert_eq!(found, Some(expected.unwrap().timestamp()), "{text} after {after}");
                }
            }
        }
    }

    #[test]
    fn an_error_names_the_field() {
        for (bad, error) in [
            ("", "but found 0"),
            ("* * * *", "but found 4"),
            ("0 0 0 1 1 * 2030", "but found 7"),
            ("61 * * * *", "`61` is not a valid minute: expected 0 to 59"),
            ("* 24 * * *", "`24` is not a valid hour"),
            ("* * 0 * *", "`0` is not a valid day of the month"),
            ("* * * FOO *", "`FOO` is not a valid month"),
            ("* * * * 8", "`8` is not a valid weekday"),
            ("60 * * * * *", "`60` is not a valid second"),
            ("*/0 * * * *", "`*/0` is not a valid minute"),
            (&format!("{}1 * * * *", "1,".repeat(500)), "more than 1000 bytes"),
            ("@reboot", "`@reboot` is not one of @yearly"),
            ("\0 🦀 * * *", "is not a valid minute"),
        ] {
            let message = CronExpression::parse(bad).unwrap_err().to_string();
            assert!(message.contains(error), "{bad:?}: {message}");
        }
    }

    #[test]
    fn a_day_that_no_month_has_is_refused() {
        for never in ["0 0 30 2 *", "0 0 31 2,4,6,9,11 *"] {
            assert_eq!(CronExpression::parse(never).unwrap_err(), ExpressionError::Never, "{never}");
        }
    }
}
