//! The payload fields that describe a file.

use serde::{Deserialize, Deserializer};

/// How to read a file. `None` selects the default of a field.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// The character between fields. Default: a comma.
    pub delimiter: Option<Delimiter>,
    /// The encoding of a file that has no byte order mark. Default: UTF-8.
    pub encoding: Option<Encoding>,
    /// The names of the columns in the header.
    pub columns: ColumnNames,
    /// The `strftime` format of the dates, without the time of day. Default: `%Y-%m-%d`.
    pub date_format: Option<String>,
    /// The character before the fraction of a number. Default: a point.
    pub decimal_separator: Option<DecimalSeparator>,
    /// The character between groups of three digits. By default, digits must not be grouped.
    pub thousands_separator: Option<char>,
    /// The text that may precede or follow an amount, such as `$` or `EUR`. By default, amounts are plain numbers.
    pub currency_symbol: Option<String>,
    /// Whether a last line without a line break is refused as truncated. Default: true.
    pub require_final_newline: Option<bool>,
    /// Whether a quoted field may contain line breaks. Default: false, because two stray quotes would then join the
    /// rows between them into one.
    pub allow_quoted_newlines: Option<bool>,
}

impl Options {
    /// Refuses options that would change the value of a number by removing a part of it.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        if let Some(separator) = self.thousands_separator {
            if !",.'’ ".contains(separator) {
                return Err("`thousands_separator` must be a comma, a point, an apostrophe or a space");
            }
            if separator == self.decimal_char() {
                return Err("`thousands_separator` must differ from `decimal_separator`, which is a point by default");
            }
        }
        if let Some(symbol) = &self.currency_symbol
            && symbol.contains(|c: char| c.is_ascii_digit() || "+-−()".contains(c))
        {
            return Err("`currency_symbol` must not contain digits, signs or parentheses");
        }
        if matches!(self.currency_symbol.as_deref(), Some("." | ",")) {
            return Err("`currency_symbol` must not be a decimal separator");
        }
        Ok(())
    }

    pub(crate) fn decimal_char(&self) -> char {
        match self.decimal_separator {
            Some(DecimalSeparator::Point) | None => '.',
            Some(DecimalSeparator::Comma) => ',',
        }
    }
}

/// The character before the fraction of a number.
#[derive(Clone, Copy, Debug, Deserialize)]
pub enum DecimalSeparator {
    /// `1234.50`
    #[serde(rename = ".")]
    Point,
    /// `1234,50`
    #[serde(rename = ",")]
    Comma,
}

/// A tab, a space, or ASCII punctuation other than the double quote.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Delimiter(pub(crate) char);

impl TryFrom<String> for Delimiter {
    type Error = String;

    fn try_from(text: String) -> Result<Delimiter, String> {
        match text.parse::<char>() {
            Ok(c) if c != '"' && (c.is_ascii_punctuation() || c == '\t' || c == ' ') => Ok(Delimiter(c)),
            _ => Err(format!(r#"{text:?} is not a delimiter; use one character, such as ";" or "\t""#)),
        }
    }
}

/// An encoding of the WHATWG Encoding Standard, named by one of its labels.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Encoding(pub(crate) &'static encoding_rs::Encoding);

impl TryFrom<String> for Encoding {
    type Error = String;

    fn try_from(label: String) -> Result<Encoding, String> {
        match encoding_rs::Encoding::for_label_no_replacement(label.as_bytes()) {
            Some(encoding) => Ok(Encoding(encoding)),
            None => Err(format!(r#"{label:?} is not a known encoding, such as "windows-1252" or "utf-16le""#)),
        }
    }
}

/// The header names of the columns. Each defaults to the name of its field.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ColumnNames {
    pub(crate) date: Option<String>,
    pub(crate) category: Option<String>,
    pub(crate) amount: Option<String>,
    pub(crate) quantity: OptionalColumn,
    pub(crate) currency: OptionalColumn,
}

#[derive(Clone, Debug, Default)]
pub(crate) enum OptionalColumn {
    /// The payload doesn't mention the column, so it is used if the header has its default name.
    #[default]
    IfPresent,
    /// The payload sets the column to `null`.
    Unused,
    Named(String),
}

impl<'de> Deserialize<'de> for OptionalColumn {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<OptionalColumn, D::Error> {
        Ok(Option::deserialize(deserializer)?.map_or(OptionalColumn::Unused, OptionalColumn::Named))
    }
}
