//! Reads the queue's tables to find out whether the database is damaged.

use rusqlite::{Connection, OptionalExtension, Result};

use crate::TableName;

/// The application's tables are left out, because checking them can need its own functions and collations. Checking
/// `sqlite_schema` also checks the list of free pages.
const FIRST_FINDING: &str = "
    SELECT integrity_check
    FROM (SELECT 'sqlite_schema' AS name
          UNION ALL
          SELECT name FROM sqlite_schema
          WHERE type = 'table' AND (name = ?1 COLLATE nocase OR lower(name) GLOB lower(?1) || '__*')) AS checked,
         pragma_integrity_check(checked.name)
    WHERE integrity_check <> 'ok'";

/// Returns the first sign of damage to the queue `table`, if there is one.
pub(crate) fn find_damage(connection: &Connection, table: &TableName) -> Result<Option<String>> {
    connection.query_row(FIRST_FINDING, [table.as_str()], |row| row.get(0)).optional()
}
