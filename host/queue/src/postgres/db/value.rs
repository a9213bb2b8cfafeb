//! Converts values to and from PostgreSQL's binary format.

use std::borrow::Cow;
use std::error::Error;

use tokio_postgres::types::private::BytesMut;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, accepts, to_sql_checked};

use crate::Timestamp;
use crate::sql::{self, Row, Value};

type Result<T> = std::result::Result<T, Box<dyn Error + Sync + Send>>;

/// PostgreSQL counts time from the start of 2000. This is that moment in milliseconds since 1970.
const EPOCH: i64 = 946_684_800_000;

/// In PostgreSQL's binary format, a `jsonb` value is this byte followed by the JSON text.
const JSONB_VERSION: u8 = 1;

impl ToSql for Timestamp {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull> {
        // A time that is out of range saturates to `i64::MIN` or `i64::MAX`, which PostgreSQL reads as infinity.
        self.as_millis().saturating_sub(EPOCH).saturating_mul(1_000).to_sql(ty, out)
    }

    accepts!(TIMESTAMPTZ);
    to_sql_checked!();
}

impl FromSql<'_> for Timestamp {
    fn from_sql(ty: &Type, raw: &[u8]) -> Result<Self> {
        Ok(Self::from_millis(i64::from_sql(ty, raw)?.div_euclid(1_000).saturating_add(EPOCH)))
    }

    accepts!(TIMESTAMPTZ);
}

impl ToSql for Value<'_> {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull> {
        match (self, ty) {
            (Self::Null, _) => Ok(IsNull::Yes),
            (Self::Integer(number), &Type::BOOL) => (*number != 0).to_sql(ty, out),
            (Self::Integer(number), &Type::INT4) => i32::try_from(*number)?.to_sql(ty, out),
            (Self::Integer(millis), &Type::TIMESTAMPTZ) => Timestamp::from_millis(*millis).to_sql(ty, out),
            (Self::Integer(number), _) => number.to_sql_checked(ty, out),
            (Self::Text(bytes) | Self::Blob(bytes), _) => {
                if *ty == Type::JSONB {
                    out.extend_from_slice(&[JSONB_VERSION]);
                }
                bytes.to_sql(ty, out)
            }
            (Self::AnyText(text), _) => escape(text).to_sql_checked(ty, out),
            (Self::List(values), _) => values.to_sql_checked(ty, out),
        }
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

impl<'a> FromSql<'a> for Value<'a> {
    fn from_sql(ty: &Type, raw: &'a [u8]) -> Result<Self> {
        Ok(match *ty {
            Type::BOOL => Self::Integer(bool::from_sql(ty, raw)?.into()),
            Type::INT4 => Self::Integer(i32::from_sql(ty, raw)?.into()),
            Type::INT8 => Self::Integer(i64::from_sql(ty, raw)?),
            Type::TIMESTAMPTZ => Self::Integer(Timestamp::from_sql(ty, raw)?.as_millis()),
            Type::BYTEA => Self::Blob(raw),
            Type::JSONB => Self::Text(raw.strip_prefix(&[JSONB_VERSION]).ok_or("unknown version of jsonb")?),
            Type::TEXT | Type::JSON => Self::Text(raw),
            _ => return Err(format!("unexpected type `{ty}`").into()),
        })
    }

    fn from_sql_null(_: &Type) -> Result<Self> {
        Ok(Self::Null)
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

impl Row for tokio_postgres::Row {
    fn value(&self, column: &str) -> sql::Result<Value<'_>> {
        self.try_get(column).map_err(|error| sql::Error::Refused(format!("cannot read `{column}`: {error}")))
    }

    fn any_text(&self, column: &str) -> sql::Result<Option<String>> {
        Ok(<dyn Row>::get::<Option<String>>(self, column)?.map(unescape))
    }
}

/// Reads a `bigint` column. A negative number reads as 0.
pub(crate) fn count_in(row: &tokio_postgres::Row, column: usize) -> super::error::Result<u64> {
    Ok(u64::try_from(row.try_get::<_, i64>(column)?).unwrap_or(0))
}

/// PostgreSQL refuses NUL in text, so it is escaped with this Unicode noncharacter. NUL is stored as `MARK` followed by
/// `0`, and `MARK` itself as `MARK` followed by `1`.
const MARK: char = '\u{fdd0}';

pub(super) fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains(['\0', MARK]) {
        return text.into();
    }
    text.replace(MARK, "\u{fdd0}1").replace('\0', "\u{fdd0}0").into()
}

fn unescape(text: String) -> String {
    if text.contains(MARK) { text.replace("\u{fdd0}0", "\0").replace("\u{fdd0}1", "\u{fdd0}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_comes_back() {
        for text in ["", "plain", "\0", "a\0b\u{fdd0}0\0", "\u{fdd0}1", "\u{fdd0}\0"] {
            let stored = escape(text);
            assert!(!stored.contains('\0'));
            assert_eq!(unescape(stored.into_owned()), text);
        }
    }
}
