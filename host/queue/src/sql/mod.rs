//! The interface through which an operation runs SQL on either database.
//!
//! An operation is an `async fn` that takes a [`Tx`]. Its statements are written once, in the notation that
//! [`dialect`] describes, and its rows are read by column name.

pub(crate) mod dialect;
mod error;
mod row;
mod statement;
mod tx;
mod value;

pub(crate) use self::error::{Error, Result};
pub(crate) use self::row::Row;
pub(crate) use self::statement::{Sql, sql};
pub(crate) use self::tx::{LocalFuture, OnRow, Tx};
#[cfg(feature = "postgres")]
pub(crate) use self::value::Param;
pub(crate) use self::value::{AnyText, Blob, Params, Value, column};
