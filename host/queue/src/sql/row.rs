//! Reads columns by name. Out-of-range values written by other programs are clamped.

use std::time::Duration;

use super::error::{Error, Result};
use super::value::Value;
use crate::{
    CancelledBy, Crashes, DependencyState, Digest, Id, JobRef, LogSource, Outcome, Priority, Status, Tags, Timestamp,
    WaitKind,
};

pub(crate) trait Row {
    fn value(&self, column: &str) -> Result<Value<'_>>;

    /// Reads a column that was written as [`AnyText`](super::AnyText).
    fn any_text(&self, column: &str) -> Result<Option<String>> {
        convert(self.value(column)?, column)
    }
}

impl dyn Row + '_ {
    pub(crate) fn get<T: FromValue>(&self, column: &str) -> Result<T> {
        convert(self.value(column)?, column)
    }
}

fn convert<T: FromValue>(value: Value<'_>, column: &str) -> Result<T> {
    T::from_value(&value).ok_or_else(|| Error::InvalidColumn(column.to_owned()))
}

pub(crate) trait FromValue: Sized {
    fn from_value(value: &Value<'_>) -> Option<Self>;
}

macro_rules! from_value {
    ($($type:ty),+ => $variant:ident($inner:ident) => $value:expr) => {$(
        impl FromValue for $type {
            fn from_value(value: &Value<'_>) -> Option<Self> {
                let Value::$variant($inner) = *value else { return None };
                $value
            }
        }
    )+};
}

from_value!(i64 => Integer(number) => Some(number));
from_value!(bool => Integer(number) => Some(number != 0));
from_value!(u32, u64, usize => Integer(number) => Some(Self::try_from(number.max(0)).unwrap_or(Self::MAX)));
from_value!(Priority => Integer(number) => Self::try_from(number).ok());
from_value!(JobRef => Integer(seq) => Some(Self::from_seq(seq)));
from_value!(Timestamp => Integer(millis) => Some(Self::from_millis(millis)));
from_value!(Duration => Integer(millis) => Some(Self::from_millis(millis.max(0).unsigned_abs())));
from_value!(Crashes => Integer(number) => u32::from_value(&Value::Integer(number)).map(Self));
from_value!(String => Text(bytes) => Some(Self::from_utf8_lossy(bytes).into_owned()));
from_value!(Id, Tags => Text(bytes) => Some(Self::stored(&String::from_utf8_lossy(bytes))));
from_value!(Status, CancelledBy, DependencyState, Outcome, LogSource, WaitKind => Text(word) => Self::parse(str::from_utf8(word).ok()?));
from_value!(Result<String, std::str::Utf8Error> => Text(bytes) => Some(str::from_utf8(bytes).map(str::to_owned)));
from_value!(Vec<u8> => Blob(bytes) => Some(bytes.to_vec()));
from_value!(Digest => Blob(bytes) => bytes.try_into().ok().map(Self));

impl<T: FromValue> FromValue for Option<T> {
    fn from_value(value: &Value<'_>) -> Option<Self> {
        if matches!(value, Value::Null) { Some(None) } else { T::from_value(value).map(Some) }
    }
}
