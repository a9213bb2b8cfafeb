//! Runs a shared statement on SQLite.

use rusqlite::types::{Null, ValueRef};
use rusqlite::{CachedStatement, Connection, ffi};

use crate::sql::dialect::{Dialect, ROWS, Translated};
use crate::sql::{self, OnRow, Params, Row, Sql, Value};
use crate::{TableName, Timestamp};

/// How many rows one run of a multi-row `INSERT` adds. Inserting several at once is faster, because each run opens
/// every index of the table, which costs about as much as inserting a row.
const ROWS_AT_ONCE: usize = 16;

pub(super) struct Statement<'c> {
    /// The statement that handles one element of the list parameters per run.
    single: Prepared<'c>,
    /// The statement that handles [`ROWS_AT_ONCE`] elements per run, if the SQL has a `{rows: …}` fragment.
    repeated: Option<Prepared<'c>>,
}

impl<'c> Statement<'c> {
    /// Returns `None` for a statement that only PostgreSQL runs.
    pub(super) fn prepare(connection: &'c Connection, table: &TableName, sql: Sql) -> rusqlite::Result<Option<Self>> {
        #[cfg(debug_assertions)]
        crate::statements::record_execution(Dialect::Sqlite, sql.0);
        let Some(single) = Prepared::new(connection, table, sql, 1)? else { return Ok(None) };
        let repeated = if sql.0.contains(ROWS) { Prepared::new(connection, table, sql, ROWS_AT_ONCE)? } else { None };
        Ok(Some(Self { single, repeated }))
    }

    /// Runs the statement for each element of its list parameters, or once if it has no lists.
    pub(super) fn run(
        &mut self,
        params: Params<'_>,
        now: Timestamp,
        mut on_row: Option<OnRow<'_>>,
    ) -> sql::Result<usize> {
        let params = &params[..self.single.params.min(params.len())];
        let elements = params.iter().find_map(|param| param.list_len()).unwrap_or(1);
        let mut next = 0;
        let mut count = 0;
        while next < elements {
            let fits = self.repeated.as_mut().filter(|repeated| next + repeated.rows <= elements);
            let prepared = fits.unwrap_or(&mut self.single);
            prepared.bind_elements(params, next, now)?;
            count += prepared.run(&mut on_row)?;
            next += prepared.rows;
        }
        Ok(count)
    }
}

struct Prepared<'c> {
    statement: CachedStatement<'c>,
    columns: Vec<String>,
    /// How many elements of the list parameters one run handles.
    rows: usize,
    /// How many parameters the statement takes for each list element, not counting `$now`.
    params: usize,
    uses_now: bool,
}

impl<'c> Prepared<'c> {
    fn new(connection: &'c Connection, table: &TableName, sql: Sql, rows: usize) -> rusqlite::Result<Option<Self>> {
        let Translated { text, params, uses_now } = Dialect::Sqlite.translate_for_rows(sql.0, rows);
        if text.is_empty() {
            return Ok(None);
        }
        let statement = connection.prepare_cached(&table.put_into(&text))?;
        #[allow(clippy::useless_conversion, reason = "older versions of rusqlite return a `Vec`")]
        let columns = statement.column_names().into_iter().map(str::to_owned).collect();
        Ok(Some(Self { statement, columns, rows, params, uses_now }))
    }

    fn bind_elements(&mut self, params: Params<'_>, first: usize, now: Timestamp) -> rusqlite::Result<()> {
        for row in 0..self.rows {
            for (index, param) in (row * self.params + 1..).zip(params) {
                self.bind(index, &param.element(first + row))?;
            }
        }
        if self.uses_now {
            self.bind(self.rows * self.params + 1, &Value::Integer(now.as_millis()))?;
        }
        Ok(())
    }

    /// Binds plain Rust types, because only those work with every supported version of rusqlite.
    fn bind(&mut self, index: usize, value: &Value<'_>) -> rusqlite::Result<()> {
        match *value {
            Value::Null | Value::List(_) => self.statement.raw_bind_parameter(index, Null),
            Value::Integer(number) => self.statement.raw_bind_parameter(index, number),
            Value::Text(bytes) => self.statement.raw_bind_parameter(index, str::from_utf8(bytes)?),
            Value::AnyText(text) => self.statement.raw_bind_parameter(index, text),
            Value::Blob(bytes) => self.statement.raw_bind_parameter(index, bytes),
        }
    }

    /// Runs the statement, and returns how many rows it changed or returned.
    fn run(&mut self, on_row: &mut Option<OnRow<'_>>) -> sql::Result<usize> {
        let Some(on_row) = on_row else { return Ok(self.statement.raw_execute()?) };
        let mut rows = self.statement.raw_query();
        let mut count = 0;
        while let Some(row) = rows.next()? {
            on_row(&NamedRow { row, columns: &self.columns })?;
            count += 1;
        }
        Ok(count)
    }
}

struct NamedRow<'a> {
    row: &'a rusqlite::Row<'a>,
    /// The column names. They are cached because asking SQLite for them on each lookup would be several times slower.
    columns: &'a [String],
}

impl Row for NamedRow<'_> {
    fn value(&self, column: &str) -> sql::Result<Value<'_>> {
        let index = self.columns.iter().position(|name| name == column);
        Ok(match self.row.get_ref(index.ok_or_else(|| rusqlite::Error::InvalidColumnName(column.to_owned()))?)? {
            // `Real` doesn't occur, because the tables are STRICT and have no floating-point columns.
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
            sql::Error::InvalidColumn(_) => {
                Self::SqliteFailure(ffi::Error::new(ffi::SQLITE_MISMATCH), Some(error.to_string()))
            }
            sql::Error::Database(error) => error.downcast().map_or_else(Self::ToSqlConversionFailure, |error| *error),
        }
    }
}
