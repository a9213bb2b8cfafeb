//! Plugins that are stored in the queue.

use crate::sql::{Blob, Result, Row, Sql, Tx, sql};
use crate::{Digest, JobType, PushedPlugin};

const PUSH: Sql = sql!(
    r#"
    INSERT INTO "jobs__plugin_files" (name, digest, pushed_at, pushed_by, content) VALUES ($1, $2, $now, $3, $4)
    ON CONFLICT (name) DO UPDATE SET digest = $2, pushed_at = $now, pushed_by = $3, content = $4"#
);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__plugin_files" WHERE name = $1"#);

const ALL: Sql = sql!(r#"SELECT name, digest, pushed_at, pushed_by FROM "jobs__plugin_files" ORDER BY name"#);

const CONTENT: Sql = sql!(r#"SELECT content FROM "jobs__plugin_files" WHERE name = $1"#);

pub(crate) async fn push(tx: &dyn Tx, name: &JobType, digest: Digest, content: &[u8]) -> Result<()> {
    tx.execute(PUSH, &[name, &digest, &tx.author(), &Blob(content)]).await.map(drop)
}

pub(crate) async fn remove(tx: &dyn Tx, name: &JobType) -> Result<bool> {
    Ok(tx.execute(REMOVE, &[name]).await? > 0)
}

/// Lists the pushed plugins, except for rows to which another program has given an invalid name or digest.
pub(crate) async fn all(tx: &dyn Tx) -> Result<Vec<PushedPlugin>> {
    let read = |row: &dyn Row| {
        let pushed_at = row.get("pushed_at")?;
        let pushed_by = row.get("pushed_by")?;
        let Ok(name) = JobType::parse(&row.get::<String>("name")?) else { return Ok(None) };
        let Ok(digest) = row.get("digest") else { return Ok(None) };
        Ok(Some(PushedPlugin { name, digest, pushed_at, pushed_by }))
    };
    Ok(tx.all(ALL, &[], read).await?.into_iter().flatten().collect())
}

pub(crate) async fn content(tx: &dyn Tx, name: &JobType) -> Result<Option<Vec<u8>>> {
    tx.first(CONTENT, &[name], |row| row.get("content")).await
}
