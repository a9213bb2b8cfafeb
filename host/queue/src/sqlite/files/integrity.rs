//! Reads the whole database to find out whether it is damaged.

use rusqlite::{Connection, Result};

use crate::TableName;

/// Lists every inconsistency. The default limit of 100 could be used up by those that aren't damage.
const INTEGRITY_CHECK: &str = "PRAGMA integrity_check(2147483647)";

/// Returns the first sign of damage in the database that holds the queue `table`, if there is one.
pub(crate) fn find_damage(connection: &Connection, table: &TableName) -> Result<Option<String>> {
    let mut statement = connection.prepare(INTEGRITY_CHECK)?;
    for finding in statement.query_map([], |row| row.get::<_, String>(0))? {
        let finding = finding?;
        if is_damage(&finding, table.as_str()) {
            return Ok(Some(finding));
        }
    }
    Ok(None)
}

/// Returns whether a line of the integrity check shows damage.
///
/// In an application's table, a value that violates its column's type or `NOT NULL` may be older than that constraint.
/// The queue's tables have always been strict, so SQLite can't have written such a value to them.
fn is_damage(finding: &str, queue: &str) -> bool {
    let Some((_, column)) = finding.split_once(" value in ") else { return finding != "ok" };
    column.strip_prefix(queue).is_some_and(|rest| rest.starts_with('.') || rest.starts_with("__"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_value_is_damage_only_in_the_tables_of_the_queue() {
        for finding in ["non-TEXT value in jobs__schedules.name", "NULL value in jobs.id", "Page 7: never used"] {
            assert!(is_damage(finding, "jobs"), "{finding}");
        }
        for finding in ["ok", "NULL value in orders.total", "NULL value in jobs_archive.id"] {
            assert!(!is_damage(finding, "jobs"), "{finding}");
        }
    }
}
