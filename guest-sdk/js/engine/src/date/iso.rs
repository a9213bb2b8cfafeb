//! The format of ECMAScript, `YYYY-MM-DDTHH:mm:ss.sssZ`, in which the later parts are optional.

use std::ops::RangeInclusive;

use super::parts::{Parts, Zone, milliseconds};
use super::tokens::{Token, Tokens, Word};

/// Reads as much of a date as has the ISO format. Returns whether that is a whole date.
pub(super) fn read_date(tokens: &mut Tokens<'_>, parts: &mut Parts) -> bool {
    let Some(year) = year(tokens) else { return false };
    parts.date.push(year);
    for range in [1..=12, 1..=31] {
        if !tokens.skip('-') {
            break;
        }
        let Some(number) = fixed(tokens, 2, range) else { return false };
        parts.date.push(number);
    }
    true
}

/// Reads the `T` and everything after it. Returns `None` if that is malformed.
pub(super) fn read_time(tokens: &mut Tokens<'_>, parts: &mut Parts) -> Option<()> {
    tokens.next();
    let hour = fixed(tokens, 2, 0..=24)?;
    parts.time.push(hour);
    parts.time.push(after_colon(tokens)?);
    if tokens.peek() == Token::Symbol(':') {
        parts.time.push(after_colon(tokens)?);
        if tokens.skip('.') {
            let fraction = tokens.number()?;
            if hour == 24 && fraction.value > 0 {
                return None;
            }
            parts.time.push(milliseconds(fraction));
        }
    }

    parts.zone = match tokens.next() {
        Token::End => return Some(()),
        Token::Word(Word::Z) => Some(Zone::of_hours(0)),
        Token::Symbol('+') => Some(offset(tokens, 1)?),
        Token::Symbol('-') => Some(offset(tokens, -1)?),
        _ => return None,
    };
    if tokens.peek() == Token::End { Some(()) } else { None }
}

fn year(tokens: &mut Tokens<'_>) -> Option<i64> {
    if tokens.skip('+') {
        return fixed(tokens, 6, 0..=999_999);
    }
    if tokens.skip('-') {
        return match fixed(tokens, 6, 0..=999_999)? {
            0 => None,
            year => Some(-year),
        };
    }
    fixed(tokens, 4, 0..=9999)
}

/// Reads `HH:mm` or `HHmm`.
fn offset(tokens: &mut Tokens<'_>, sign: i64) -> Option<Zone> {
    let [hours, minutes] = match fixed(tokens, 4, 0..=2359) {
        Some(both) => [both / 100, both % 100],
        None => [fixed(tokens, 2, 0..=23)?, after_colon(tokens)?],
    };
    if minutes < 60 { Some(Zone { sign, hours, minutes: Some(minutes) }) } else { None }
}

/// Reads a colon, and minutes or seconds.
fn after_colon(tokens: &mut Tokens<'_>) -> Option<i64> {
    if tokens.skip(':') { fixed(tokens, 2, 0..=59) } else { None }
}

/// Takes the next token if it is a number in `range` with exactly this many digits.
fn fixed(tokens: &mut Tokens<'_>, digits: usize, range: RangeInclusive<i64>) -> Option<i64> {
    let Token::Number(number) = tokens.peek() else { return None };
    if number.digits != digits || !range.contains(&number.value) {
        return None;
    }
    tokens.next();
    Some(number.value)
}
