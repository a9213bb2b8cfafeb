//! Marks a queue that has been moved to another database, so that its jobs don't run twice and new ones aren't lost.

use rusqlite::{Connection, OptionalExtension, Result};

use crate::TableName;

const IS_MARKED: &str = "SELECT 1 FROM sqlite_schema WHERE name = ?1 || '__moved' COLLATE NOCASE";

const DESTINATION: &str = r#"SELECT destination FROM "jobs__moved""#;

/// Returns where the queue has been moved, if it has.
pub(crate) fn destination(connection: &Connection, table: &TableName) -> Result<Option<String>> {
    if connection.query_row(IS_MARKED, [table.as_str()], |_| Ok(())).optional()?.is_none() {
        return Ok(None);
    }
    connection.query_row(&table.put_into(DESTINATION), [], |row| row.get(0)).optional()
}

/// Records the destination, and makes every program's attempts to add or run jobs fail with a message that names it.
/// Deleting the row undoes that.
#[cfg(feature = "postgres")]
pub(crate) fn mark(connection: &Connection, table: &TableName, destination: &str) -> Result<()> {
    let create =
        r#"CREATE TABLE IF NOT EXISTS "jobs__moved" (destination TEXT NOT NULL) STRICT; DELETE FROM "jobs__moved""#;
    connection.execute_batch(&table.put_into(create))?;
    connection.execute(&table.put_into(r#"INSERT INTO "jobs__moved" VALUES (?1)"#), [destination])?;

    // Before SQLite 3.47, the message must be a literal.
    let message = format!("this queue has moved to {destination}").replace('\'', "''");
    let refused = [
        ("jobs", r#"INSERT ON "jobs""#),
        ("status", r#"UPDATE OF status ON "jobs""#),
        ("signals", r#"INSERT ON "jobs__signals""#),
        ("schedules", r#"INSERT ON "jobs__schedules""#),
        ("timing", r#"UPDATE ON "jobs__schedules""#),
    ];
    for (name, event) in refused {
        let head = table.put_into(&format!(
            r#"DROP TRIGGER IF EXISTS "jobs__moved_{name}";
            CREATE TRIGGER "jobs__moved_{name}" BEFORE {event} WHEN EXISTS (SELECT 1 FROM "jobs__moved")"#
        ));
        connection.execute_batch(&format!("{head} BEGIN SELECT RAISE(ABORT, '{message}'); END"))?;
    }
    Ok(())
}
