//! Deletes jobs. A trigger deletes what belongs to them.

use super::db::error::Result;
use super::db::session::Session;
use crate::model::retention::PruneCursor;
use crate::ops::retention::deletion::Deletion;
use crate::ops::retention::old;
use crate::sql::{Sql, Tx, sql};
use crate::{JobRef, Pruned, RetentionByType};

/// Locks those of the jobs `$1` that had finished by `$2`, and so haven't been retried since they were found. Several
/// daemons may prune at once, so each skips the rows that another has locked.
const LOCK: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE seq = ANY($1) AND completed_at <= $2 FOR UPDATE SKIP LOCKED"#);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs" WHERE seq = ANY($1)"#);

/// Deletes up to `limit` old jobs, starting at `cursor`, and returns the cursor for the next call. Some old jobs can't
/// be deleted, and without a cursor every call would begin by trying them again.
pub(super) async fn prune(
    db: &Session,
    retention: &RetentionByType,
    limit: usize,
    mut cursor: PruneCursor,
) -> Result<(Pruned, PruneCursor)> {
    let mut deletion = Deletion::default();
    let more = loop {
        let capacity = limit - deletion.deleted.len();
        let mut found = old::next(db, retention, &mut cursor, capacity.saturating_add(1)).await?;
        let is_done = found.is_empty();
        let more = found.len() > capacity;
        found.truncate(capacity);
        cursor.last = found.last().map(|candidate| candidate.position).or(cursor.last);
        let finished_by = cursor.last.map(|(completed_at, _)| completed_at);
        let locked = <dyn Tx>::all(db, LOCK, &[&old::rows(&found), &finished_by], |row| row.get("seq")).await?;
        let unneeded = deletion.prunable(db, &locked).await?;
        delete(db, &unneeded, &mut deletion).await?;
        if is_done || more {
            break more;
        }
    };
    let pruned = Pruned { deleted: deletion.deleted.len(), more, obstacles: deletion.obstacles };
    Ok((pruned, if more { cursor } else { PruneCursor::default() }))
}

/// Deletes jobs, except those that the application's foreign keys or triggers protect. One such job makes the whole
/// statement fail, so a list that fails is halved and tried again until the job is found.
pub(super) async fn delete(db: &Session, jobs: &[JobRef], deletion: &mut Deletion) -> Result<()> {
    let mut parts = vec![jobs];
    while let Some(part) = parts.pop()
        && !part.is_empty()
    {
        db.connection().batch("SAVEPOINT deletion").await?;
        let error = match delete_all(db, part).await {
            Ok(rows) => {
                deletion.record(db, part, rows).await?;
                continue;
            }
            Err(error) if error.is_about_the_rows() => error,
            Err(error) => return Err(error),
        };
        db.connection().batch("ROLLBACK TO deletion; RELEASE deletion").await?;
        match (part.split_at(part.len() / 2), error.referring_table()) {
            (([], _), Some(table)) => deletion.referenced_by(table),
            (([], _), None) => _ = deletion.obstacles.insert(error.to_string()),
            ((first, second), _) => parts.extend([second, first]),
        }
    }
    Ok(())
}

/// Deletes the jobs and releases the caller's savepoint. Returns how many rows were deleted.
async fn delete_all(db: &Session, jobs: &[JobRef]) -> Result<usize> {
    let rows = <dyn Tx>::execute(db, DELETE, &[&jobs]).await?;
    // Check deferred constraints now, because they would otherwise fail the whole commit.
    db.connection().batch("SET CONSTRAINTS ALL IMMEDIATE; RELEASE deletion").await.map(|()| rows)
}
