//! The payload.

use sales::{ColumnNames, DecimalSeparator, Delimiter, Encoding, Granted, Options};

#[derive(Debug, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Payload {
    /// The file, relative to [`sales::ROOT`].
    pub(crate) path: Granted,
    title: Option<String>,
    /// The file name of the report. Default: `JOB_ID.html`.
    file: Option<String>,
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
    pub(crate) fn parse(json: &str) -> Result<Payload, String> {
        serde_json::from_str(json).map_err(|error| format!("bad payload: {error}"))
    }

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

    pub(crate) fn title(&self) -> String {
        self.title.clone().unwrap_or_else(|| format!("Sales in {}", self.path.as_str()))
    }

    /// Returns the validated name of the report. It is the same in every attempt, so a retry replaces the same file.
    pub(crate) fn file_name(&self, job_id: Option<&str>) -> Result<String, String> {
        let file = match &self.file {
            Some(file) => file.clone(),
            None => format!("{}.html", job_id.unwrap_or("report")),
        };
        let is_plain = file.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        if !is_plain || file.starts_with('.') || !file.ends_with(".html") || file.len() > 100 {
            return Err(format!("{file:?} is not a valid report name; use one such as \"november-2026.html\""));
        }
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn title_and_name_come_by_default() {
        let payload = Payload::parse(r#"{"path": "/data/2026/sales.csv"}"#).unwrap();
        assert_eq!(payload.title(), "Sales in 2026/sales.csv");
        assert_eq!(payload.file_name(Some("0193-7")), Ok("0193-7.html".into()));
        assert_eq!(payload.file_name(None), Ok("report.html".into()));
    }

    #[test]
    fn an_unknown_field_is_refused() {
        let error = Payload::parse(r#"{"path": "x", "titel": "November"}"#).unwrap_err();
        assert!(error.starts_with("bad payload: unknown field `titel`, expected one of `path`, `title`"), "{error}");
    }

    #[test]
    fn a_bad_payload_says_why() {
        for (json, message) in [
            ("", "bad payload: EOF while parsing a value at line 1 column 0"),
            ("{}", "bad payload: missing field `path` at line 1 column 2"),
            (r#"{"path": "../x"}"#, r#"bad payload: "../x" is outside /data at line 1 column 16"#),
        ] {
            assert_eq!(Payload::parse(json).unwrap_err(), message);
        }
    }

    #[test]
    fn a_report_is_a_plain_file_of_its_directory() {
        for file in ["../x.html", "a/b.html", ".x.html", "x.htm", "", "x\0.html", "é.html"] {
            let payload = Payload::parse(&serde_json::json!({"path": "x", "file": file}).to_string()).unwrap();
            let message = payload.file_name(None).unwrap_err();
            assert_eq!(message, format!("{file:?} is not a valid report name; use one such as \"november-2026.html\""));
        }
    }
}
