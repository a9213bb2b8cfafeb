//! Reads all rows of a queue, for another backend to take over.

use rusqlite::types::ValueRef;
use rusqlite::{Connection, Statement};

use super::moved;
use crate::OpenMode;
use crate::sqlite::TableName;
use crate::sqlite::db::open;
use crate::sqlite::open_error::OpenError;
use crate::sqlite::options::QueueOptions;

type Result<T> = std::result::Result<T, OpenError>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Null,
    Integer(i64),
    Text(String),
    Bytes(Vec<u8>),
}

/// An open queue. Nobody else can write to it until this value is dropped.
pub(crate) struct Export {
    connection: Connection,
    table: TableName,
}

impl Export {
    /// Opens an existing queue and migrates its tables. Then takes the write lock, so that no other connection can
    /// change the file. This function blocks.
    ///
    /// A queue that is marked as moved can only be moved to the same `destination`, in case that move has failed.
    pub(crate) fn begin(options: &QueueOptions, destination: &str) -> Result<Self> {
        let connection = open::writer_even_if_moved(options, OpenMode::Existing)?;
        connection.execute_batch("BEGIN IMMEDIATE")?;
        let table = options.table.clone();
        match moved::destination(&connection, &table)? {
            Some(other) if other != destination => Err(OpenError::Moved { table, destination: other }),
            _ => Ok(Self { connection, table }),
        }
    }

    /// Marks the queue as moved to `destination`, and releases the lock.
    pub(crate) fn finish(self, destination: &str) -> Result<()> {
        moved::mark(&self.connection, &self.table, destination)?;
        Ok(self.connection.execute_batch("COMMIT")?)
    }

    /// Returns the number of rows in `table`. Name the table as if the queue were called `jobs`.
    pub(crate) fn count(&self, table: &str) -> Result<i64> {
        let count = self.table.put_into(&format!(r#"SELECT count(*) FROM "{table}""#));
        Ok(self.connection.query_row(&count, [], |row| row.get(0))?)
    }

    pub(crate) fn columns(&self, table: &str) -> Result<Vec<String>> {
        let sql = self.table.put_into(&format!(r#"SELECT * FROM "{table}" LIMIT 0"#));
        #[allow(clippy::useless_conversion, reason = "older versions of rusqlite return a `Vec`")]
        Ok(self.connection.prepare(&sql)?.column_names().into_iter().map(str::to_owned).collect())
    }

    /// Prepares to read these columns of all rows.
    pub(crate) fn select(&self, table: &str, columns: &[String]) -> Result<Selection<'_>> {
        let columns = columns.iter().map(|column| expression(table, column)).collect::<Vec<_>>().join(", ");
        Ok(Selection(self.connection.prepare(&self.table.put_into(&format!(r#"SELECT {columns} FROM "{table}""#)))?))
    }
}

/// Returns the SQL that reads a column. The `rules` of a job are only padding unless it is running.
fn expression(table: &str, column: &str) -> String {
    if table == "jobs" && column == "rules" {
        return "CASE WHEN status = 'running' THEN rtrim(rules) END".to_owned();
    }
    format!("\"{column}\"")
}

pub(crate) struct Selection<'a>(Statement<'a>);

impl Selection<'_> {
    pub(crate) fn rows(&mut self) -> Result<Rows<'_>> {
        let columns = self.0.column_count();
        Ok(Rows { rows: self.0.query([])?, columns })
    }
}

pub(crate) struct Rows<'a> {
    rows: rusqlite::Rows<'a>,
    columns: usize,
}

impl Rows<'_> {
    pub(crate) fn next(&mut self) -> Result<Option<Vec<Value>>> {
        let Some(row) = self.rows.next()? else { return Ok(None) };
        let value = |column| {
            Ok(match row.get_ref(column)? {
                ValueRef::Null => Value::Null,
                ValueRef::Integer(number) => Value::Integer(number),
                ValueRef::Real(number) => Value::Text(number.to_string()),
                ValueRef::Text(text) => Value::Text(String::from_utf8_lossy(text).into_owned()),
                ValueRef::Blob(bytes) => Value::Bytes(bytes.to_owned()),
            })
        };
        (0..self.columns).map(value).collect::<Result<_>>().map(Some)
    }
}
