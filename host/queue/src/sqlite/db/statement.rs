//! Runs a shared statement on SQLite.

use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{CachedStatement, Connection, ffi};

use crate::sql::dialect::Dialect;
use crate::sql::{self, OnRow, Params, Row, Sql, Value};
use crate::{TableName, Timestamp};

pub(super) struct Statement<'c> {
    prepared: CachedStatement<'c>,
    columns: Vec<String>,
    params: usize,
    uses_now: bool,
}

impl<'c> Statement<'c> {
    /// Returns `None` for a statement that only PostgreSQL runs.
    pub(super) fn prepare(connection: &'c Connection, table: &TableName, sql: Sql) -> rusqlite::Result<Option<Self>> {
        #[cfg(debug_assertions)]
        crate::statements::record_execution(Dialect::Sqlite, sql.0);
        let translated = Dialect::Sqlite.translate(sql.0);
        if translated.text.is_empty() {
            return Ok(None);
        }
        let prepared = connection.prepare_cached(&table.put_into(&translated.text))?;
        let columns = prepared.column_names().map(str::to_owned).collect();
        Ok(Some(Self { prepared, columns, params: translated.params, uses_now: translated.uses_now }))
    }

    /// Runs once for each element of its list parameters, or just once if it has none.
    pub(super) fn run(
        &mut self,
        params: Params<'_>,
        now: Timestamp,
        mut on_row: Option<OnRow<'_>>,
    ) -> sql::Result<usize> {
        let params = &params[..self.params.min(params.len())];
        if self.uses_now {
            self.bind(self.params + 1, &Value::Integer(now.as_millis()))?;
        }
        let mut count = 0;
        for run in 0..params.iter().find_map(|param| param.list_len()).unwrap_or(1) {
            (1..).zip(params).try_for_each(|(index, param)| self.bind(index, &param.element(run)))?;
            let Some(on_row) = &mut on_row else {
                count += self.prepared.raw_execute()?;
                continue;
            };
            let mut rows = self.prepared.raw_query();
            while let Some(row) = rows.next()? {
                on_row(&NamedRow { row, columns: &self.columns })?;
                count += 1;
            }
        }
        Ok(count)
    }

    fn bind(&mut self, index: usize, value: &Value<'_>) -> rusqlite::Result<()> {
        let value = match *value {
            Value::Null | Value::List(_) => ValueRef::Null,
            Value::Integer(number) => ValueRef::Integer(number),
            Value::Text(text) => ValueRef::Text(text),
            Value::AnyText(text) => ValueRef::Text(text.as_bytes()),
            Value::Blob(bytes) => ValueRef::Blob(bytes),
        };
        self.prepared.raw_bind_parameter(index, ToSqlOutput::Borrowed(value))
    }
}

struct NamedRow<'a> {
    row: &'a rusqlite::Row<'a>,
    /// Asking SQLite for the names on each lookup would be several times slower.
    columns: &'a [String],
}

impl Row for NamedRow<'_> {
    fn value(&self, column: &str) -> sql::Result<Value<'_>> {
        let index = self.columns.iter().position(|name| name == column);
        Ok(match self.row.get_ref(index.ok_or_else(|| rusqlite::Error::InvalidColumnName(column.to_owned()))?)? {
            // The tables are STRICT and have no column of floats.
            ValueRef::Null | ValueRef::Real(_) => Value::Null,
            ValueRef::Integer(number) => Value::Integer(number),
            ValueRef::Text(text) => Value::Text(text),
            ValueRef::Blob(bytes) => Value::Blob(bytes),
        })
    }
}

impl From<rusqlite::Error> for sql::Error {
    fn from(error: rusqlite::Error) -> Self {
        Self::Database(Box::new(error))
    }
}

impl From<sql::Error> for rusqlite::Error {
    fn from(error: sql::Error) -> Self {
        match error {
            sql::Error::Refused(reason) => Self::SqliteFailure(ffi::Error::new(ffi::SQLITE_CONSTRAINT), Some(reason)),
            sql::Error::Database(error) => error.downcast().map_or_else(Self::ToSqlConversionFailure, |error| *error),
        }
    }
}
