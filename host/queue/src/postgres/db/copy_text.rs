//! Rows in the text format of `COPY`.

use std::io::Write;

use tokio_postgres::types::Type;

use super::value::escape;
use crate::sqlite::files::export::Value;

/// How a column's values must be converted on their way from SQLite to PostgreSQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnKind {
    Plain,
    Boolean,
    /// A timestamp, which SQLite stores as milliseconds since 1970.
    Time,
    /// Text that may contain NUL, and is stored escaped.
    AnyText,
}

/// The names of the text columns, in any table, that may contain NUL. PostgreSQL refuses NUL, so their values are
/// stored escaped.
const ANY_TEXT: [&str; 11] = [
    "caught_by",
    "detail",
    "details",
    "error",
    "first_error",
    "message",
    "name",
    "parent_step",
    "progress_message",
    "reason",
    "result",
];

impl ColumnKind {
    pub(crate) fn of(name: &str, column: &Type) -> Self {
        match *column {
            Type::BOOL => Self::Boolean,
            Type::TIMESTAMPTZ => Self::Time,
            _ if ANY_TEXT.contains(&name) => Self::AnyText,
            _ => Self::Plain,
        }
    }
}

/// Appends a row. A value that doesn't fit its column is written as it is, and the server refuses it.
pub(crate) fn append(row: &[Value], kinds: &[ColumnKind], text: &mut Vec<u8>) {
    for (column, (value, kind)) in row.iter().zip(kinds).enumerate() {
        if column > 0 {
            text.push(b'\t');
        }
        // Writing to a vector cannot fail.
        _ = match (value, kind) {
            (Value::Null, _) => write!(text, "\\N"),
            (Value::Integer(number), ColumnKind::Boolean) => write!(text, "{}", *number != 0),
            (Value::Integer(millis), ColumnKind::Time) => match jiff::Timestamp::from_millisecond(*millis) {
                Ok(time) => write!(text, "{time}"),
                Err(_) => write!(text, "{millis}"),
            },
            (Value::Integer(number), _) => write!(text, "{number}"),
            (Value::Bytes(bytes), _) => write!(text, "\\\\x{}", hex::encode(bytes)),
            (Value::Text(value), _) => {
                let value = if *kind == ColumnKind::AnyText { escape(value) } else { value.into() };
                let value = value.replace('\\', "\\\\");
                write!(text, "{}", value.replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r"))
            }
        };
    }
    text.push(b'\n');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_keeps_its_meaning() {
        let row = [
            Value::Null,
            Value::Integer(1),
            Value::Integer(1_700_000_000_123),
            Value::Integer(-5),
            Value::Bytes(vec![0, 255]),
            Value::Text("a\tb\\n\n\r\0".to_owned()),
        ];
        let kinds = [
            ColumnKind::Time,
            ColumnKind::Boolean,
            ColumnKind::Time,
            ColumnKind::Plain,
            ColumnKind::Plain,
            ColumnKind::AnyText,
        ];
        let mut text = Vec::new();
        append(&row, &kinds, &mut text);
        let expected = "\\N\ttrue\t2023-11-14T22:13:20.123Z\t-5\t\\\\x00ff\ta\\tb\\\\n\\n\\r\u{fdd0}0\n";
        assert_eq!(String::from_utf8(text).unwrap(), expected);
    }
}
