//! Plugins that are kept in the queue.

use rusqlite::{Result, Row, params};

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Digest, JobType, PushedPlugin};

const PUSH: &str = r#"
INSERT OR REPLACE INTO "jobs__plugin_files" (name, digest, pushed_at, pushed_by, content) VALUES (?1, ?2, ?3, ?4, ?5)"#;

const REMOVE: &str = r#"DELETE FROM "jobs__plugin_files" WHERE name = ?1"#;

const ALL: &str = r#"SELECT name, digest, pushed_at, pushed_by FROM "jobs__plugin_files" ORDER BY name"#;

const CONTENT: &str = r#"SELECT content FROM "jobs__plugin_files" WHERE name = ?1"#;

pub(crate) fn push(db: &Session<'_>, (name, digest, content): &(JobType, Digest, Vec<u8>)) -> Result<()> {
    db.execute(PUSH, params![name.as_str(), digest.0, db.now().as_millis(), &*db.author(), content]).map(drop)
}

pub(crate) fn remove(db: &Session<'_>, name: &JobType) -> Result<bool> {
    Ok(db.execute(REMOVE, [name.as_str()])? > 0)
}

pub(crate) fn all(db: &Session<'_>) -> Result<Vec<PushedPlugin>> {
    // A name that another process has written and no file can have is left out.
    Ok(db.all(ALL, [], read)?.into_iter().flatten().collect())
}

fn read(found: &Row<'_>) -> Result<Option<PushedPlugin>> {
    let (digest, pushed_at, pushed_by) = (Digest(found.get(1)?), row::instant(found, 2)?, row::text(found, 3)?);
    Ok(JobType::parse(&row::text(found, 0)?).ok().map(|name| PushedPlugin { name, digest, pushed_at, pushed_by }))
}

pub(crate) fn content(db: &Session<'_>, name: &JobType) -> Result<Option<Vec<u8>>> {
    db.first(CONTENT, [name.as_str()], |found| found.get(0))
}
