//! Recognises a plain job table, which `jobq import` can turn into a queue.

use rusqlite::{Connection, Result};

use crate::TableName;

/// The columns that a table needs in order to be imported. Its times are RFC 3339 text.
const COLUMNS: [&str; 13] = [
    "id",
    "type",
    "payload",
    "status",
    "priority",
    "attempts",
    "max_attempts",
    "scheduled_at",
    "started_at",
    "completed_at",
    "result",
    "error",
    "created_at",
];

/// Returns whether `table` has all the columns that an import needs. A table with a `seq` column is rejected, because
/// that column suggests that the table is already a jobq queue.
pub(super) fn is_importable(connection: &Connection, table: &TableName) -> Result<bool> {
    let mut statement = connection.prepare("SELECT lower(name) FROM pragma_table_info(?1)")?;
    let columns: Vec<String> = statement.query_map([table.as_str()], |row| row.get(0))?.collect::<Result<_>>()?;
    let has = |wanted: &str| columns.iter().any(|column| column == wanted);
    Ok(COLUMNS.into_iter().all(has) && !has("seq"))
}
