//! Counts completed jobs incrementally. There may be millions, and `count(*)` would read an index entry for each.
//!
//! Jobs complete in the order of the index `jobs__done`. `jobs__counted` holds the count up to a position in that
//! index, the watermark, so a reader counts only the jobs after it. `upkeep::run` advances the watermark. A trigger
//! records deletions in separate rows, to avoid lock contention. If another process moves a job out of `completed`, or
//! a transaction stays open for long, the count is wrong until the next recount, at most an hour later.

use std::time::Duration;

use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::postgres::db::value::count_in;
use crate::sql::{Sql, sql};

/// Returns the number of completed jobs. `jobs__counted` stores the count up to a certain `(completed_at, seq)`, called
/// the watermark. The statement adds the jobs that completed after the watermark.
const COMPLETED: Sql = sql!(
    r#"
SELECT (SELECT coalesce(sum(completed), 0)::bigint FROM "jobs__counted") + (
  SELECT count(*) FROM "jobs" WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = 'completed'
    AND (completed_at, seq) > ((SELECT completed_at FROM "jobs__counted" WHERE completed_at IS NOT NULL),
                               (SELECT seq FROM "jobs__counted" WHERE completed_at IS NOT NULL)))"#
);

/// Advances the watermark to the last job that completed before `$1`, and merges the rows of `jobs__counted` into one.
const ADVANCE_WATERMARK: Sql = sql!(
    r#"
WITH next AS MATERIALIZED (
  SELECT completed_at, seq FROM "jobs" WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = 'completed'
    AND (completed_at, seq) > ((SELECT completed_at FROM "jobs__counted" WHERE completed_at IS NOT NULL),
                               (SELECT seq FROM "jobs__counted" WHERE completed_at IS NOT NULL))
    AND completed_at < $1),
last AS (SELECT completed_at, seq FROM next ORDER BY completed_at DESC, seq DESC LIMIT 1),
old AS (DELETE FROM "jobs__counted" RETURNING completed, completed_at, seq, recounted_at)
INSERT INTO "jobs__counted" (completed, completed_at, seq, recounted_at)
SELECT (SELECT sum(completed) FROM old) + (SELECT count(*) FROM next),
  coalesce((SELECT completed_at FROM last), old.completed_at), coalesce((SELECT seq FROM last), old.seq), old.recounted_at
FROM old WHERE old.completed_at IS NOT NULL"#
);

/// Replaces the stored count with an exact count of the jobs up to the watermark, if the last recount was before `$1`.
/// `$2` is the current time, which is stored as the time of this recount.
const RECOUNT: Sql = sql!(
    r#"
WITH due AS (
  DELETE FROM "jobs__counted" WHERE EXISTS (SELECT 1 FROM "jobs__counted" WHERE recounted_at < $1)
  RETURNING completed_at, seq)
INSERT INTO "jobs__counted" (completed, completed_at, seq, recounted_at)
SELECT (SELECT count(*) FROM "jobs" AS job WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = 'completed'
          AND (job.completed_at, job.seq) <= (due.completed_at, due.seq)),
  due.completed_at, due.seq, $2
FROM due WHERE due.completed_at IS NOT NULL"#
);

/// How far the watermark stays behind the clock. A transaction that is still open may complete jobs with a slightly
/// earlier timestamp, and those jobs must not land before the watermark.
const MARGIN: Duration = Duration::from_secs(10);

/// How often the stored count is replaced with an exact one.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(3600);

pub(crate) async fn completed(db: &Session) -> Result<u64> {
    Ok(db.first(COMPLETED, &[], |found| count_in(found, 0)).await?.unwrap_or_default())
}

/// Adds recently completed jobs to the stored count, and recounts all jobs if that is due. Only one daemon may call
/// this at a time.
pub(crate) async fn count(db: &Session) -> Result<()> {
    db.execute(ADVANCE_WATERMARK, &[&db.now().before(MARGIN)]).await?;
    db.execute(RECOUNT, &[&db.now().before(RECOUNT_INTERVAL), &db.now()]).await.map(drop)
}
