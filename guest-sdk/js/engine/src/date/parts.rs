//! The parts of a date string that have been read, and what they mean together.

use super::tokens::Number;

/// The largest offset that is accepted, in minutes.
const MAX_OFFSET: i64 = i32::MAX as i64 / 60;

#[derive(Default)]
pub(super) struct Parts {
    /// Up to three numbers, whose order depends on their values and on the format.
    pub(super) date: Vec<i64>,
    pub(super) named_month: Option<i64>,
    pub(super) is_iso: bool,
    /// The hour, minute, second and millisecond, as far as they have been read.
    pub(super) time: Vec<i64>,
    /// The hours that `AM` or `PM` adds.
    pub(super) half_day: Option<i64>,
    pub(super) zone: Option<Zone>,
}

#[derive(Clone, Copy)]
pub(super) struct Zone {
    /// 1 or -1.
    pub(super) sign: i64,
    pub(super) hours: i64,
    /// `None` while the minutes may still follow.
    pub(super) minutes: Option<i64>,
}

impl Zone {
    pub(super) fn of_hours(hours: i64) -> Self {
        Self { sign: if hours < 0 { -1 } else { 1 }, hours: hours.abs(), minutes: Some(0) }
    }
}

/// The arguments of `Date.UTC`, which may lie outside their usual ranges.
pub(super) struct Fields {
    pub(super) values: [i64; 7],
    pub(super) is_local: bool,
}

impl Parts {
    pub(super) fn into_fields(self) -> Option<Fields> {
        let [year, month, day] = self.year_month_day()?;
        let [hour, minute, second, millisecond] = self.time_of_day()?;
        let offset = self.zone.map_or(0, |zone| zone.sign * (60 * zone.hours + zone.minutes.unwrap_or(0)));
        if offset.abs() > MAX_OFFSET {
            return None;
        }
        let values = [year, month - 1, day, hour, minute - offset, second, millisecond];
        Some(Fields { values, is_local: self.zone.is_none() })
    }

    fn year_month_day(&self) -> Option<[i64; 3]> {
        let first = *self.date.first()?;
        let second = self.date.get(1).copied().unwrap_or(1);
        let third = self.date.get(2).copied().unwrap_or(1);
        let starts_with_year = !is_day(first);
        let [year, month, day] = match self.named_month {
            Some(month) if starts_with_year => [first, month, second],
            Some(month) => [second, month, first],
            None if starts_with_year || self.is_iso => [first, second, third],
            None => [third, first, second],
        };
        if !(1..=12).contains(&month) || !is_day(day) {
            return None;
        }

        let century = match year {
            0..50 if !self.is_iso => 2000,
            50..100 if !self.is_iso => 1900,
            _ => 0,
        };
        Some([century + year, month, day])
    }

    fn time_of_day(&self) -> Option<[i64; 4]> {
        let mut time = [0; 4];
        time[..self.time.len()].copy_from_slice(&self.time);
        if let Some(half_day) = self.half_day {
            if time[0] > 12 {
                return None;
            }
            time[0] = time[0] % 12 + half_day;
        }
        let [hour, minute, second, millisecond] = time;
        let is_valid = hour < 24 && minute < 60 && second < 60 && millisecond < 1000;
        if is_valid || time == [24, 0, 0, 0] { Some(time) } else { None }
    }
}

fn is_day(number: i64) -> bool {
    (1..=31).contains(&number)
}

/// Converts the digits after a decimal point.
pub(super) fn milliseconds(fraction: Number) -> i64 {
    let digits = fraction.digits.min(9) as u32;
    fraction.value * 1000 / 10_i64.pow(digits)
}
