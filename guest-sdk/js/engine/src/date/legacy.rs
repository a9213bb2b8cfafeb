//! All other formats, such as `Mar 5 2024 10:00 PM EST`. A number's role depends on what surrounds it.
//!
//! Each function returns `None` if the text isn't a date.

use super::parts::{Parts, Zone, milliseconds};
use super::tokens::{Number, Token, Tokens, Word};

/// Reads the remaining tokens. `parts` has the numbers that were read as an ISO date.
pub(super) fn read(tokens: &mut Tokens<'_>, parts: &mut Parts) -> Option<()> {
    // Unknown words and stray signs are ignored only before the first number, as in a weekday.
    let mut has_number = !parts.date.is_empty();
    loop {
        match tokens.next() {
            Token::End => return Some(()),
            Token::Number(number) => {
                has_number = true;
                read_number(tokens, parts, number.value)?;
            }
            Token::Word(word) => read_word(tokens, parts, word, has_number)?,
            Token::Symbol(sign @ ('+' | '-')) if allows_offset(parts) => {
                has_number = true;
                parts.zone = Some(read_offset(tokens, sign)?);
            }
            Token::Symbol('+' | '-' | ')') if has_number => return None,
            Token::Symbol(_) | Token::Space | Token::Ignored => {}
        }
    }
}

fn read_number(tokens: &mut Tokens<'_>, parts: &mut Parts, number: i64) -> Option<()> {
    if tokens.skip(':') {
        return read_before_colon(tokens, parts, number);
    }

    let has_point = tokens.skip('.');
    if has_point && continues_time(parts, number) {
        parts.time.push(number);
        finish_time(parts, milliseconds(tokens.number()?));
    } else if let Some(zone) = &mut parts.zone
        && zone.minutes.is_none()
        && number < 60
    {
        zone.minutes = Some(number);
    } else if continues_time(parts, number) {
        finish_time(parts, number);
        if !matches!(tokens.peek(), Token::End | Token::Space | Token::Word(Word::Z) | Token::Symbol('+' | '-')) {
            return None;
        }
    } else if parts.date.len() < 3 {
        parts.date.push(number);
        tokens.skip('-');
    } else {
        return None;
    }
    Some(())
}

fn read_before_colon(tokens: &mut Tokens<'_>, parts: &mut Parts, number: i64) -> Option<()> {
    let omits_minutes = tokens.skip(':');
    if omits_minutes && parts.time.is_empty() {
        parts.time.extend([number, 0]);
    } else if !omits_minutes && parts.time.len() < 4 {
        parts.time.push(number);
        tokens.skip('.');
    } else {
        return None;
    }
    Some(())
}

fn continues_time(parts: &Parts, number: i64) -> bool {
    match parts.time.len() {
        1 | 2 => number < 60,
        3 => number < 1000,
        _ => false,
    }
}

/// Adds the time's last number, so that later numbers belong to the date.
fn finish_time(parts: &mut Parts, number: i64) {
    parts.time.push(number);
    parts.time.resize(4, 0);
}

fn read_word(tokens: &mut Tokens<'_>, parts: &mut Parts, word: Word, has_number: bool) -> Option<()> {
    match word {
        Word::HalfDay(hours) if !parts.time.is_empty() => parts.half_day = Some(hours),
        Word::Month(month) => {
            parts.named_month = Some(month);
            tokens.skip('-');
        }
        Word::Zone(hours) if has_number => parts.zone = Some(Zone::of_hours(hours)),
        Word::Z if has_number => parts.zone = Some(Zone::of_hours(0)),
        _ if has_number || matches!(tokens.peek(), Token::Number(_)) => return None,
        _ => {}
    }
    Some(())
}

/// An offset may follow a time, or a name of UTC.
fn allows_offset(parts: &Parts) -> bool {
    !parts.time.is_empty() || parts.zone.is_some_and(|zone| zone.hours == 0 && zone.minutes == Some(0))
}

fn read_offset(tokens: &mut Tokens<'_>, sign: char) -> Option<Zone> {
    let sign = if sign == '-' { -1 } else { 1 };
    let Number { value, digits } = tokens.number().unwrap_or(Number { value: 0, digits: 0 });
    if tokens.peek() == Token::Symbol(':') {
        return Some(Zone { sign, hours: value, minutes: None });
    }
    match digits {
        1 | 2 => Some(Zone { sign, hours: value, minutes: Some(0) }),
        3 | 4 => Some(Zone { sign, hours: value / 100, minutes: Some(value % 100) }),
        _ => None,
    }
}
