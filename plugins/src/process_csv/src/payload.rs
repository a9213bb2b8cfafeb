//! The payload.

use sales::{By, ColumnNames, DecimalSeparator, Delimiter, Encoding, Granted, Options};

#[derive(Debug, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Payload {
    /// The file, relative to [`sales::ROOT`] or starting with it.
    pub(crate) path: Granted,
    pub(crate) format: Format,
    // The fields of `Options`. With `flatten`, serde's errors wouldn't name the invalid field or the valid ones.
    delimiter: Option<Delimiter>,
    encoding: Option<Encoding>,
    #[serde(default)]
    columns: ColumnNames,
    date_format: Option<String>,
    decimal_separator: Option<DecimalSeparator>,
    thousands_separator: Option<char>,
    currency_symbol: Option<String>,
    require_final_newline: Option<bool>,
    allow_quoted_newlines: Option<bool>,
}

impl Payload {
    pub(crate) fn options(&self) -> Options {
        Options {
            delimiter: self.delimiter,
            encoding: self.encoding,
            columns: self.columns.clone(),
            date_format: self.date_format.clone(),
            decimal_separator: self.decimal_separator,
            thousands_separator: self.thousands_separator,
            currency_symbol: self.currency_symbol.clone(),
            require_final_newline: self.require_final_newline,
            allow_quoted_newlines: self.allow_quoted_newlines,
        }
    }
}

/// How the result groups the rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Format {
    /// By month, and within each month by category.
    Monthly,
    /// By category only.
    Category,
}

impl Format {
    pub(crate) fn by(self) -> By {
        match self {
            Format::Monthly => By::Month,
            Format::Category => By::Category,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_both_formats() {
        for (json, path, format) in [
            (r#"{"path": "sales.csv", "format": "monthly"}"#, "sales.csv", Format::Monthly),
            (r#"{"path": "/data/2026/sales.csv", "format": "category"}"#, "2026/sales.csv", Format::Category),
        ] {
            let payload: Payload = serde_json::from_str(json).unwrap();
            assert_eq!((payload.path.as_str(), payload.format), (path, format));
        }
    }
}
