//! Values of columns, as parameters and as the types of the queue. Whatever another process stored is read as the
//! nearest valid value.

use std::borrow::Cow;
use std::error::Error as StdError;
use std::time::Duration;

use tokio_postgres::Row;
use tokio_postgres::types::private::BytesMut;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, accepts, to_sql_checked};

use super::error::{Error, Result};
use crate::{Digest, Id, JobRef, Lease, Status, Tags, Timestamp, TraceParent};

/// Milliseconds from 1970 to 2000, where PostgreSQL begins to count.
const EPOCH: i64 = 946_684_800_000;

impl ToSql for Timestamp {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn StdError + Sync + Send>> {
        // The largest numbers mean infinity.
        self.as_millis().saturating_sub(EPOCH).saturating_mul(1_000).to_sql(ty, out)
    }

    accepts!(TIMESTAMPTZ);
    to_sql_checked!();
}

impl<'a> FromSql<'a> for Timestamp {
    fn from_sql(ty: &Type, raw: &'a [u8]) -> Result<Self, Box<dyn StdError + Sync + Send>> {
        Ok(Self::from_millis(i64::from_sql(ty, raw)?.div_euclid(1_000).saturating_add(EPOCH)))
    }

    accepts!(TIMESTAMPTZ);
}

/// Text that may have any character. PostgreSQL refuses NUL, so NUL is stored as U+FDD0 `0`, and U+FDD0, which no text should
/// have, as U+FDD0 `1`. [`text`] undoes that.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AnyText<'a>(pub(crate) &'a str);

const MARK: char = '\u{fdd0}';

impl ToSql for AnyText<'_> {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn StdError + Sync + Send>> {
        escape(self.0).to_sql(ty, out)
    }

    accepts!(TEXT);
    to_sql_checked!();
}

pub(crate) fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains(['\0', MARK]) {
        return text.into();
    }
    text.replace(MARK, "\u{fdd0}1").replace('\0', "\u{fdd0}0").into()
}

fn unescape(text: &str) -> String {
    if !text.contains(MARK) {
        return text.to_owned();
    }
    text.replace("\u{fdd0}0", "\0").replace("\u{fdd0}1", "\u{fdd0}")
}

pub(crate) fn reference(row: &Row, column: usize) -> Result<JobRef> {
    Ok(JobRef::from_seq(row.try_get(column)?))
}

/// The fence of a worker's write, as its first three parameters.
pub(crate) fn fence(lease: &Lease) -> (i64, i64, &str) {
    (lease.job.seq(), lease.token, lease.worker.as_str())
}

pub(crate) fn text(row: &Row, column: usize) -> Result<String> {
    Ok(unescape(row.try_get(column)?))
}

pub(crate) fn optional_text(row: &Row, column: usize) -> Result<Option<String>> {
    Ok(row.try_get::<_, Option<&str>>(column)?.map(unescape))
}

pub(crate) fn id(row: &Row, column: usize) -> Result<Id> {
    Ok(Id::stored(row.try_get(column)?))
}

pub(crate) fn status(row: &Row, column: usize) -> Result<Status> {
    word(row, column, Status::parse)
}

/// One of a fixed list of words.
pub(crate) fn word<T>(row: &Row, column: usize, parse: fn(&str) -> Option<T>) -> Result<T> {
    let word = row.try_get(column)?;
    parse(word).ok_or_else(|| Error::Refused(format!("a row has the unknown word `{word}`")))
}

/// A count, clamped to 32 bits.
pub(crate) fn u32(row: &Row, column: usize) -> Result<u32> {
    Ok(clamp(row.try_get(column)?))
}

pub(crate) fn optional_u32(row: &Row, column: usize) -> Result<Option<u32>> {
    Ok(row.try_get::<_, Option<i64>>(column)?.map(clamp))
}

/// A number; negative ones read as 0.
pub(crate) fn u64(row: &Row, column: usize) -> Result<u64> {
    Ok(unsigned(row.try_get(column)?))
}

pub(crate) fn optional_u64(row: &Row, column: usize) -> Result<Option<u64>> {
    Ok(row.try_get::<_, Option<i64>>(column)?.map(unsigned))
}

fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

fn clamp(number: i64) -> u32 {
    u32::try_from(number.max(0)).unwrap_or(u32::MAX)
}

pub(crate) fn instant(row: &Row, column: usize) -> Result<Timestamp> {
    Ok(row.try_get(column)?)
}

pub(crate) fn optional_instant(row: &Row, column: usize) -> Result<Option<Timestamp>> {
    Ok(row.try_get(column)?)
}

pub(crate) fn optional_duration(row: &Row, column: usize) -> Result<Option<Duration>> {
    Ok(optional_u64(row, column)?.map(Duration::from_millis))
}

/// Tags, read as text (`tags::text`).
pub(crate) fn tags(row: &Row, column: usize) -> Result<Tags> {
    Ok(optional_text(row, column)?.map(|tags| Tags::stored(&tags)).unwrap_or_default())
}

/// What isn't valid is no trace.
pub(crate) fn trace_parent(row: &Row, column: usize) -> Result<Option<TraceParent>> {
    Ok(row.try_get::<_, Option<&str>>(column)?.and_then(|text| TraceParent::parse(text).ok()))
}

/// A SHA-256.
pub(crate) fn digest(row: &Row, column: usize) -> Result<Option<Digest>> {
    let bytes: Option<&[u8]> = row.try_get(column)?;
    Ok(bytes.and_then(|bytes| bytes.try_into().ok()).map(Digest))
}

/// A duration in milliseconds, as the table stores it.
pub(crate) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// A number for a column or a `LIMIT`.
pub(crate) fn number(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_comes_back() {
        for text in ["", "plain", "\0", "a\0b\u{fdd0}0\0", "\u{fdd0}1", "\u{fdd0}\0"] {
            let stored = escape(text);
            assert!(!stored.contains('\0'));
            assert_eq!(unescape(&stored), text);
        }
    }
}
