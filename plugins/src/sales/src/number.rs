//! Parses amounts and quantities. An error is the rest of a sentence that starts with the value.

use rust_decimal::Decimal;

use crate::amount::Amount;
use crate::options::Options;

pub(crate) fn amount(text: &str, options: &Options) -> Result<Amount, &'static str> {
    let symbol = options.currency_symbol.as_deref().unwrap_or_default();
    // The symbol may be on either side of the sign, as in `$-5` and `-$5`.
    let (sign, unsigned) = split_sign(strip_symbol(text, symbol));
    let value = parse_unsigned(strip_symbol(unsigned, symbol), options)?;
    Amount::new(sign * value).ok_or("is too large")
}

pub(crate) fn quantity(text: &str, options: &Options) -> Result<i32, &'static str> {
    let (sign, unsigned) = split_sign(text);
    let value = sign * parse_unsigned(unsigned, options)?;
    if !value.is_integer() {
        return Err("is not a whole number");
    }
    i32::try_from(value).map_err(|_| "is too large")
}

fn strip_symbol<'a>(text: &'a str, symbol: &str) -> &'a str {
    text.strip_prefix(symbol).or(text.strip_suffix(symbol)).unwrap_or(text).trim()
}

fn split_sign(text: &str) -> (Decimal, &str) {
    match text.strip_prefix(['-', '−']) {
        Some(rest) => (Decimal::NEGATIVE_ONE, rest),
        None => (Decimal::ONE, text.strip_prefix('+').unwrap_or(text)),
    }
}

fn parse_unsigned(text: &str, options: &Options) -> Result<Decimal, &'static str> {
    const INVALID: &str =
        "is not a number; correct it, or set `decimal_separator`, `thousands_separator` or `currency_symbol`";

    let (whole, fraction) = text.split_once(options.decimal_char()).unwrap_or((text, "0"));
    let whole = ungroup(whole, options.thousands_separator)?;
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits(&whole) || !is_digits(fraction) {
        return Err(INVALID);
    }

    // Much of the world writes a thousand as `1.000`, so the default separator isn't trusted with such a number.
    let has_defaults = options.decimal_separator.is_none() && options.thousands_separator.is_none();
    if has_defaults && fraction.len() == 3 {
        return Err(r#"is ambiguous; set `decimal_separator` to ".", or to "," with the `thousands_separator` ".""#);
    }
    Decimal::from_str_exact(&format!("{whole}.{fraction}")).map_err(|_| "has more than 28 digits; round it")
}

/// Removes the thousands separators from the part of a number before its fraction.
fn ungroup(whole: &str, separator: Option<char>) -> Result<String, &'static str> {
    let groups: Vec<&str> = match separator {
        None => vec![whole],
        // Spreadsheets write one of several no-break spaces.
        Some(' ') => whole.split(char::is_whitespace).collect(),
        Some(separator) => whole.split(separator).collect(),
    };
    if let [first, rest @ ..] = &groups[..]
        && !rest.is_empty()
    {
        let is_valid_start = (1..=3).contains(&first.len()) && !first.starts_with('0');
        if !is_valid_start || rest.iter().any(|group| group.len() != 3) {
            return Err("is not a number in groups of three digits; correct it, \
                        or set `decimal_separator`, `thousands_separator` or `currency_symbol`");
        }
    }
    Ok(groups.concat())
}
