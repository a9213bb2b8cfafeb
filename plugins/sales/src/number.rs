//! Numbers as spreadsheets format them: with signs, currencies and thousands separators.

use rust_decimal::Decimal;

use crate::candidates::{Candidates, Format, Unreadable};

const CURRENCY_SYMBOLS: &str = "$€£¥￥₹₩₽₺₪₫₴₦₱฿";

/// A list, because other letters change the value of a number, as in `5k` or `100 DR`.
const CURRENCY_NAMES: &str = "AED ARS AUD BGN BRL CAD CHF CLP CNY COP CZK DKK EGP EUR GBP HKD HUF IDR ILS INR ISK JPY KES \
    KRW KWD MXN MYR NGN NOK NZD PEN PHP PKR PLN RON RSD RUB SAR SEK SGD THB TRY TWD UAH USD VND ZAR \
    A$ AU$ C$ CA$ HK$ MX$ NT$ NZ$ R$ S$ US$ Fr. Ft Kč R RM Rp Rs Rs. SFr. kr kr. lei zł 円 元";

/// The character before the fraction. The other one may separate thousands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
pub enum DecimalSeparator {
    /// `1,234.50`
    #[serde(rename = ".")]
    Point,
    /// `1.234,50`
    #[serde(rename = ",")]
    Comma,
}

impl Format for DecimalSeparator {
    type Value = Decimal;

    fn parse(&self, digits: &str) -> Option<Decimal> {
        let (decimal, thousands) = if *self == DecimalSeparator::Point { ('.', ',') } else { (',', '.') };
        let (whole, fraction) = digits.split_once(decimal).unwrap_or((digits, ""));
        let grouping = whole.chars().find(|&c| c == thousands || c.is_whitespace() || c == '\'' || c == '’');
        if digits.ends_with(decimal) || grouping.is_some_and(|separator| !is_grouped(whole, separator)) {
            return None;
        }
        let mut ungrouped = whole.chars().filter(|c| Some(*c) != grouping).chain(fraction.chars());
        let mantissa = ungrouped
            .try_fold(0_i128, |value, c| (value < 1 << 96).then_some(value * 10 + i128::from(c.to_digit(10)?)))?;
        Decimal::try_from_i128_with_scale(mantissa, fraction.len().try_into().ok()?).ok()
    }
}

/// Whether the groups of digits have valid lengths, as in `1,234,567` or the Indian `12,34,567`.
fn is_grouped(whole: &str, separator: char) -> bool {
    let lengths: Vec<usize> = whole.split(separator).map(str::len).collect();
    let [first, middle @ .., 3] = &lengths[..] else { return false };
    let fits = |size| (1..=size).contains(first) && middle.iter().all(|length| *length == size);
    !whole.starts_with('0') && (fits(3) || fits(2))
}

/// A number, split into the parts that don't depend on the decimal separator.
pub(crate) struct Number<'a> {
    is_negative: bool,
    /// With their separators.
    pub(crate) digits: &'a str,
    pub(crate) currency: Option<&'a str>,
}

impl<'a> Number<'a> {
    /// Returns `None` if anything but one sign and one currency surrounds the digits.
    pub(crate) fn split(text: &'a str) -> Option<Number<'a>> {
        let is_digit = |c: char| c.is_ascii_digit();
        if text.starts_with(is_digit) && text.ends_with(is_digit) {
            return Some(Number { is_negative: false, digits: text, currency: None });
        }
        let is_sign = |c: char| "+-−()".contains(c);
        let is_padding = |c: char| is_sign(c) || c.is_whitespace();
        let Some(mut start) = text.find(is_digit) else {
            // The accounting format shows zero as `$ -`.
            let currency = text.trim_matches(is_padding);
            let is_zero = is_currency(currency) && text.matches(is_sign).eq(["-"]);
            return is_zero.then_some(Number { is_negative: false, digits: "0", currency: Some(currency) });
        };
        // The separator of `.50` belongs to the digits, but that of `Fr.50` doesn't.
        if text[..start].strip_suffix(['.', ',']).is_some_and(|before| !before.ends_with(char::is_alphabetic)) {
            start -= 1;
        }
        let end = text.rfind(is_digit)? + 1;
        let (before, after) = (&text[..start], &text[end..]);
        let signs = |affix: &str| affix.matches(is_sign).collect::<String>();
        let is_negative = match (&*signs(before), &*signs(after)) {
            ("" | "+", "") | ("", "+") => false,
            ("-" | "−", "") | ("", "-" | "−") | ("(", ")") => true,
            _ => return None,
        };
        let currency = match (before.trim_matches(is_padding), after.trim_matches(is_padding)) {
            ("", "") => None,
            (name, "") | ("", name) if is_currency(name) => Some(name),
            _ => return None,
        };
        Some(Number { is_negative, digits: &text[start..end], currency })
    }
}

fn is_currency(text: &str) -> bool {
    text.parse().is_ok_and(|symbol: char| CURRENCY_SYMBOLS.contains(symbol))
        || CURRENCY_NAMES.split(' ').any(|name| name == text)
}

impl Candidates<DecimalSeparator> {
    pub(crate) fn numbers(chosen: Option<DecimalSeparator>) -> Self {
        Candidates::new(chosen, [DecimalSeparator::Point, DecimalSeparator::Comma])
    }

    /// The value of a number, and its currency if it has one.
    pub(crate) fn number<'a>(&self, text: &'a str) -> Result<(Decimal, Option<&'a str>), &'static str> {
        const INVALID: &str = "is not a number such as -1234.50 or 1.234,50 €";
        let number = Number::split(text).ok_or(if text.is_empty() { "is empty" } else { INVALID })?;
        let value = self.parse(number.digits).map_err(|error| match error {
            Unreadable::Invalid(None) => INVALID,
            Unreadable::Invalid(Some(DecimalSeparator::Point)) => {
                r#"is not a number with the `decimal_separator` ".", such as 1,234.50"#
            }
            Unreadable::Invalid(Some(DecimalSeparator::Comma)) => {
                r#"is not a number with the `decimal_separator` ",", such as 1.234,50"#
            }
            Unreadable::Ambiguous(..) => r#"is ambiguous; set `decimal_separator` to "." or ",""#,
        })?;
        Ok((if number.is_negative { -value } else { value }, number.currency))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(text: &str) -> Result<String, &'static str> {
        Candidates::numbers(None).number(text).map(|(value, _)| value.to_string())
    }

    #[test]
    fn reads_formatted_numbers() {
        for (expected, texts) in [
            (
                "1234.50",
                &["1234.50", "1234,50", "+1,234.50", "1.234,50 €", "1\u{202f}234,50\u{a0}€", "R$ 1.234,50"][..],
            ),
            ("1234.50", &["CHF 1'234.50", "Fr.1’234.50", "SFr. 1'234.50", "$1,234.50", "1 234,50 kr.", "1234.50USD"]),
            ("-12.50", &["-12.50", "−12,50", "12,50-", "(12.50)", "($12.50)", "$ (12.50)", "-£12.50", "€ -12,50"]),
            ("1234567", &["1,234,567", "1.234.567", "1 234 567", "₹12,34,567"]),
            ("0.125", &["0.125", "0,125", ".125", "$.125"]),
            ("1234.567", &["1234.567", "1234,567"]),
            ("0", &["0", "$ -", "- €"]),
        ] {
            for text in texts {
                assert_eq!(value(text), Ok(expected.into()), "{text}");
            }
        }
    }

    #[test]
    fn refuses_what_is_not_a_number() {
        let texts = "-|$|5.|--5|-5-|(5|(-5)|1-2|1e3|1.2E+11|NaN|#REF!|0x10|٣|1.2.3|1,23.45|1,2345.6|1 2|1_000|1,234 567|5k|\
                     5 MIO|100 DR|12%|50¢|$5€|$$5|99999999999999999999999999999999";
        for text in texts.split('|') {
            assert!(value(text).is_err_and(|error| error.starts_with("is not a number")), "{text}");
        }
    }

    #[test]
    fn refuses_to_guess() {
        for text in ["1,000", "1.000", "-123,456", "$1,000"] {
            assert_eq!(value(text), Err(r#"is ambiguous; set `decimal_separator` to "." or ",""#), "{text}");
        }
    }
}
