//! Optional indexes on individual tags.

use rusqlite::{Result, params};

use crate::JobRef;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const NAMES: Sql = sql!("SELECT name FROM sqlite_schema WHERE type = 'index' AND name GLOB ?1 || '*'");

const EXISTS: Sql = sql!("SELECT 1 FROM sqlite_schema WHERE type = 'index' AND name = ?1");

/// Returns the prefix that the names of all tag indexes share.
fn prefix(db: &Session<'_>) -> String {
    format!("{}__tag_", db.table())
}

/// Fills in the queue's name and a tag's name. `Tags::set` refuses quotes in names, so no escaping is needed.
fn sql(db: &Session<'_>, template: &str, tag: &str) -> String {
    db.table().put_into(&template.replace("{tag}", tag))
}

/// Returns the names of the tags that have an index.
fn indexed(db: &Session<'_>) -> Result<Vec<String>> {
    let prefix = prefix(db);
    let names = db.all(NAMES, [&prefix], |row| row.get::<_, String>(0))?;
    Ok(names.iter().filter_map(|name| name.strip_prefix(&prefix)).map(str::to_owned).collect())
}

/// Returns `Some` if exactly these tags have an index, so that there is nothing to write.
pub(crate) fn precheck(db: &Session<'_>, tags: &[String]) -> Result<Option<()>> {
    let indexed = indexed(db)?;
    let are_same = indexed.len() == tags.len() && tags.iter().all(|tag| indexed.contains(tag));
    if are_same { Ok(Some(())) } else { Ok(None) }
}

/// Creates the missing indexes, and drops those of other tags. Creating an index reads every job.
pub(crate) fn set(db: &Session<'_>, tags: &[String]) -> Result<()> {
    let indexed = indexed(db)?;
    for tag in indexed.iter().filter(|tag| !tags.contains(tag)) {
        db.connection().execute_batch(&sql(db, r#"DROP INDEX "jobs__tag_{tag}""#, tag))?;
    }
    for tag in tags.iter().filter(|tag| !indexed.contains(tag)) {
        let create = r#"
            CREATE INDEX "jobs__tag_{tag}" ON "jobs" (json_extract(tags, '$."{tag}"'))
            WHERE json_extract(tags, '$."{tag}"') IS NOT NULL"#;
        db.connection().execute_batch(&sql(db, create, tag))?;
    }
    Ok(())
}

/// Returns up to `limit` jobs whose `tag` has this value, newest first, or `None` if the tag has no index.
pub(crate) fn find(db: &Session<'_>, tag: &str, value: &str, limit: usize) -> Result<Option<Vec<JobRef>>> {
    if db.first(EXISTS, [prefix(db) + tag], |_| Ok(()))?.is_none() {
        return Ok(None);
    }
    let select = r#"
        SELECT seq FROM "jobs" INDEXED BY "jobs__tag_{tag}"
        WHERE json_extract(tags, '$."{tag}"') IS NOT NULL AND json_extract(tags, '$."{tag}"') = ?1
        ORDER BY seq DESC LIMIT ?2"#;
    let mut select = db.connection().prepare_cached(&sql(db, select, tag))?;
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    select.query_map(params![value, limit], |row| row.get(0).map(JobRef::from_seq))?.collect::<Result<_>>().map(Some)
}
