//! Plugins that are kept in the queue.

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Digest, JobType, PushedPlugin};

const PUSH: &str = r#"
INSERT INTO "jobs__plugin_files" (name, digest, pushed_at, pushed_by, content) VALUES ($1, $2, $3, $4, $5)
ON CONFLICT (name) DO UPDATE SET
  digest = excluded.digest, pushed_at = excluded.pushed_at, pushed_by = excluded.pushed_by, content = excluded.content"#;

const REMOVE: &str = r#"DELETE FROM "jobs__plugin_files" WHERE name = $1"#;

const ALL: &str = r#"SELECT name, digest, pushed_at, pushed_by FROM "jobs__plugin_files" ORDER BY name"#;

const CONTENT: &str = r#"SELECT content FROM "jobs__plugin_files" WHERE name = $1"#;

pub(crate) async fn push(db: &Session, (name, digest, content): &(JobType, Digest, Vec<u8>)) -> Result<()> {
    let (name, digest) = (name.as_str(), &digest.0[..]);
    db.execute(PUSH, &[&name, &digest, &db.now(), &db.author(), content]).await.map(drop)
}

pub(crate) async fn remove(db: &Session, name: &JobType) -> Result<bool> {
    Ok(db.execute(REMOVE, &[&name.as_str()]).await? > 0)
}

pub(crate) async fn all(db: &Session) -> Result<Vec<PushedPlugin>> {
    // A name that another process has written and no file can have is left out.
    Ok(db.all(ALL, &[], read).await?.into_iter().flatten().collect())
}

fn read(found: &Row) -> Result<Option<PushedPlugin>> {
    let (name, digest): (&str, &[u8]) = (found.try_get(0)?, found.try_get(1)?);
    let (pushed_at, pushed_by) = (row::instant(found, 2)?, found.try_get(3)?);
    let known = JobType::parse(name).ok().zip(digest.try_into().ok());
    Ok(known.map(|(name, digest)| PushedPlugin { name, digest: Digest(digest), pushed_at, pushed_by }))
}

pub(crate) async fn content(db: &Session, name: &JobType) -> Result<Option<Vec<u8>>> {
    db.first(CONTENT, &[&name.as_str()], |found| Ok(found.try_get(0)?)).await
}
