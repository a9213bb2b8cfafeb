//! The payload fields that describe a file.

use serde::{Deserialize, Deserializer};

use crate::{DateFormat, DecimalSeparator, Encoding};

/// How to read a file. Whatever is `None` is inferred from the file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// The character between fields.
    pub delimiter: Option<Delimiter>,
    /// The character encoding.
    pub encoding: Option<Encoding>,
    /// The names of the columns in the header.
    pub columns: ColumnNames,
    /// The format of the dates.
    pub date_format: Option<DateFormat>,
    /// The decimal separator of amounts and quantities.
    pub decimal_separator: Option<DecimalSeparator>,
}

/// A tab, a space, or ASCII punctuation other than the double quote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Delimiter(pub(crate) u8);

impl TryFrom<String> for Delimiter {
    type Error = String;

    fn try_from(text: String) -> Result<Delimiter, String> {
        match *text.as_bytes() {
            [byte] if byte != b'"' && (byte.is_ascii_punctuation() || b"\t ".contains(&byte)) => Ok(Delimiter(byte)),
            _ => Err(format!(r#"{text:?} is not a delimiter; use one character, such as ";" or "\t""#)),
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
    /// Not in the payload: used if the header has the default name.
    #[default]
    IfPresent,
    /// `null` in the payload.
    Unused,
    Named(String),
}

impl<'de> Deserialize<'de> for OptionalColumn {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<OptionalColumn, D::Error> {
        Ok(Option::deserialize(deserializer)?.map_or(OptionalColumn::Unused, OptionalColumn::Named))
    }
}
