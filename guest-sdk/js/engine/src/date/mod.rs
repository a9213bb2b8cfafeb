//! Parses the strings of `Date.parse` and `new Date` as Node does.
//!
//! ECMAScript defines only the ISO format, and QuickJS guesses differently for the others: it reads `2024-05-00` as a
//! day in the year 2000. These are the rules that V8 documents in `src/date/dateparser.h`.

mod iso;
mod legacy;
mod parts;
mod tokens;

use std::slice;

use rquickjs::{Ctx, qjs};

use self::parts::{Fields, Parts, Zone};
use self::tokens::{Token, Tokens, Word};
use crate::runtime;

type Parser = unsafe extern "C" fn(text: *const u8, len: usize, fields: &mut [f64; 7], is_local: &mut bool) -> bool;

// patches/quickjs/ adds this.
unsafe extern "C" {
    fn JS_SetDateParser(runtime: *mut qjs::JSRuntime, parser: Parser);
}

/// Replaces the parser of QuickJS.
pub(crate) fn install_parser(ctx: &Ctx<'_>) {
    // SAFETY: the runtime is valid.
    unsafe { JS_SetDateParser(runtime::raw(ctx), parse_for_quickjs) };
}

unsafe extern "C" fn parse_for_quickjs(
    text: *const u8,
    len: usize,
    fields: &mut [f64; 7],
    is_local: &mut bool,
) -> bool {
    // SAFETY: QuickJS passes a string and its length.
    let text = unsafe { slice::from_raw_parts(text, len) };
    let Some(parsed) = parse(&String::from_utf8_lossy(text)) else { return false };
    *fields = parsed.values.map(|value| value as f64);
    *is_local = parsed.is_local;
    true
}

fn parse(text: &str) -> Option<Fields> {
    let mut tokens = Tokens::new(text);
    let mut parts = Parts::default();
    let starts_with_iso_date = iso::read_date(&mut tokens, &mut parts);
    if starts_with_iso_date && tokens.peek() == Token::End {
        parts.is_iso = true;
        parts.zone = Some(Zone::of_hours(0));
    } else if starts_with_iso_date && tokens.peek() == Token::Word(Word::T) {
        parts.is_iso = true;
        iso::read_time(&mut tokens, &mut parts)?;
    } else {
        legacy::read(&mut tokens, &mut parts)?;
    }
    parts.into_fields()
}
