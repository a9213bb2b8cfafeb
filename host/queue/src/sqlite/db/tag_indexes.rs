//! Optional indexes on individual tags.
//!
//! They are rows in a table, which triggers keep current. An index on an expression would need a JSON function in the
//! schema, and creating it would lock the application out of its file until every job had been read.

use rusqlite::{Result, params};

use crate::JobRef;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

/// How many jobs one transaction adds to an index or removes from it. That takes some tens of milliseconds.
const BATCH: i64 = 5_000;

const NAMES: Sql = sql!(r#"SELECT name FROM "jobs__indexed_tags""#);

const ADD: Sql =
    sql!(r#"INSERT INTO "jobs__indexed_tags" SELECT ?1, ifnull(max(seq), 0) FROM "jobs" RETURNING unindexed"#);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__indexed_tags" WHERE name = ?1"#);

const IS_COMPLETE: Sql = sql!(r#"SELECT 1 FROM "jobs__indexed_tags" WHERE name = ?1 AND unindexed = 0"#);

const FIND: Sql = sql!(r#"SELECT seq FROM "jobs__tagged" WHERE name = ?1 AND value = ?2 ORDER BY seq DESC LIMIT ?3"#);

const INCOMPLETE: Sql = sql!(r#"SELECT name, unindexed FROM "jobs__indexed_tags" WHERE unindexed > 0 LIMIT 1"#);

/// Returns the job that precedes the `?2` newest ones up to `?1`.
const BEFORE_BATCH: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE seq <= ?1 ORDER BY seq DESC LIMIT 1 OFFSET ?2"#);

const FILL: Sql = sql!(
    r#"
    INSERT INTO "jobs__tagged" SELECT seq, key, value FROM "jobs", json_each(tags)
    WHERE seq > ?2 AND seq <= ?3 AND key = ?1 ON CONFLICT DO NOTHING"#
);

const SET_UNINDEXED: Sql = sql!(r#"UPDATE "jobs__indexed_tags" SET unindexed = ?2 WHERE name = ?1"#);

/// Finds a tag that still has values although its index has been removed. It seeks each name once.
const ABANDONED: Sql = sql!(
    r#"
    WITH RECURSIVE stored(tag) AS (
        SELECT min(name) FROM "jobs__tagged"
        UNION ALL
        SELECT (SELECT min(name) FROM "jobs__tagged" WHERE name > tag) FROM stored WHERE tag IS NOT NULL)
    SELECT tag FROM stored WHERE tag IS NOT NULL AND tag NOT IN (SELECT name FROM "jobs__indexed_tags") LIMIT 1"#
);

const CLEAR: Sql = sql!(
    r#"DELETE FROM "jobs__tagged" WHERE name = ?1 AND seq IN (SELECT seq FROM "jobs__tagged" WHERE name = ?1 LIMIT ?2)"#
);

fn indexed(db: &Session<'_>) -> Result<Vec<String>> {
    db.all(NAMES, [], |row| row.get(0))
}

/// Returns `Some` if exactly these tags have an index, so that there is nothing to write.
pub(crate) fn precheck(db: &Session<'_>, tags: &[String]) -> Result<Option<()>> {
    let indexed = indexed(db)?;
    let are_same = indexed.len() == tags.len() && tags.iter().all(|tag| indexed.contains(tag));
    if are_same { Ok(Some(())) } else { Ok(None) }
}

/// Adds the missing indexes, and removes those of other tags. It fills one batch of each new index, and leaves the
/// rest to [`advance`].
pub(crate) fn set(db: &Session<'_>, tags: &[String]) -> Result<()> {
    let indexed = indexed(db)?;
    for tag in indexed.iter().filter(|tag| !tags.contains(tag)) {
        db.execute(REMOVE, [tag])?;
    }
    for tag in tags.iter().filter(|tag| !indexed.contains(tag)) {
        if let Some(newest) = db.first(ADD, [tag], |row| row.get(0))?
            && fill(db, tag, newest)?
        {
            tracing::info!(
                "indexing the tag `{tag}` in the background; until that is done, a filter by it scans the jobs"
            );
        }
    }
    Ok(())
}

/// Checks, without the write lock, whether [`advance`] can be skipped. `Some(false)` stands in for its result.
pub(crate) fn precheck_advance(db: &Session<'_>) -> Result<Option<bool>> {
    let has_work = db.first(INCOMPLETE, [], |_| Ok(()))?.is_some() || db.first(ABANDONED, [], |_| Ok(()))?.is_some();
    if has_work { Ok(None) } else { Ok(Some(false)) }
}

/// Fills a new index, or empties a removed one, by one batch. Returns whether there may be more to do.
pub(crate) fn advance(db: &Session<'_>) -> Result<bool> {
    if let Some((tag, newest)) = db.first(INCOMPLETE, [], |row| <(String, i64)>::try_from(row))? {
        if !fill(db, &tag, newest)? {
            tracing::info!("the tag `{tag}` is indexed");
        }
        return Ok(true);
    }
    let Some(tag) = db.first(ABANDONED, [], |row| row.get::<_, String>(0))? else { return Ok(false) };
    db.execute(CLEAR, params![tag, BATCH])?;
    Ok(true)
}

/// Indexes the batch of jobs that ends with `newest`. Returns whether there are older ones.
fn fill(db: &Session<'_>, tag: &str, newest: i64) -> Result<bool> {
    let unindexed = db.first(BEFORE_BATCH, [newest, BATCH], |row| row.get(0))?.unwrap_or(0_i64);
    db.execute(FILL, params![tag, unindexed, newest])?;
    db.execute(SET_UNINDEXED, params![tag, unindexed])?;
    Ok(unindexed > 0)
}

/// Returns up to `limit` jobs whose `tag` has this value, newest first, or `None` if the tag has no complete index.
pub(crate) fn find(db: &Session<'_>, tag: &str, value: &str, limit: usize) -> Result<Option<Vec<JobRef>>> {
    if db.first(IS_COMPLETE, [tag], |_| Ok(()))?.is_none() {
        return Ok(None);
    }
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    db.all(FIND, params![tag, value, limit], |row| row.get(0).map(JobRef::from_seq)).map(Some)
}
