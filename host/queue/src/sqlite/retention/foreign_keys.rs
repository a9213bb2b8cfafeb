//! Finds the application's tables whose foreign keys forbid deleting a job.
//!
//! They are checked before each deletion, because a deferred foreign key would fail the commit, and with it every other
//! command in the batch.

use rusqlite::{OptionalExtension, Result};

use crate::JobRef;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const ARE_ENFORCED: Sql = sql!("PRAGMA foreign_keys");

/// Lists the foreign keys that can forbid deleting a row of the table named `?1`, with one row per column of a key. A
/// row holds the referring table, the key's number, the referring column and the column that it refers to. The rows of
/// each key are adjacent.
const FOREIGN_KEYS: Sql = sql!(
    r#"
SELECT child.name, fk.id, fk."from", coalesce(fk."to", 'seq')
FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS fk
WHERE child.type = 'table' AND fk."table" = ?1 COLLATE NOCASE AND fk.on_delete IN ('NO ACTION', 'RESTRICT')"#
);

/// The foreign keys that can keep a job from being deleted.
pub(crate) struct Referrers(Vec<Referrer>);

struct Referrer {
    table: String,
    key: i64,
    /// Each referencing column, with the column of the jobs table that it refers to.
    columns: Vec<(String, String)>,
}

impl Referrers {
    pub(crate) fn find(db: &Session<'_>) -> Result<Self> {
        let mut found: Vec<Referrer> = Vec::new();
        let are_enforced: bool = db.first(ARE_ENFORCED, [], |row| row.get(0))?.unwrap_or_default();
        if !are_enforced {
            return Ok(Self(found));
        }
        let read = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?, (row.get(2)?, row.get(3)?)));
        for (table, key, columns) in db.all(FOREIGN_KEYS, [db.table().as_str()], read)? {
            match found.last_mut().filter(|last| last.table == table && last.key == key) {
                Some(last) => last.columns.push(columns),
                None => found.push(Referrer { table, key, columns: vec![columns] }),
            }
        }
        Ok(Self(found))
    }

    /// Returns the name of the first table that has a row which refers to `job`.
    pub(crate) fn refer_to(&self, db: &Session<'_>, job: JobRef) -> Result<Option<&str>> {
        for referrer in &self.0 {
            let mut query = db.connection().prepare_cached(&referrer.query(db.table().as_str()))?;
            if query.query_row([job.seq()], |_| Ok(())).optional()?.is_some() {
                return Ok(Some(&referrer.table));
            }
        }
        Ok(None)
    }
}

impl Referrer {
    fn query(&self, jobs: &str) -> String {
        let same = |(from, to): &(String, String)| format!("child.{} = job.{}", quoted(from), quoted(to));
        let on: Vec<String> = self.columns.iter().map(same).collect();
        let jobs = quoted(jobs);
        let child = quoted(&self.table);
        format!("SELECT 1 FROM {jobs} AS job JOIN {child} AS child ON {} WHERE job.seq = ?1 LIMIT 1", on.join(" AND "))
    }
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
