//! The number of completed jobs, of which there may be millions: PostgreSQL would read an index entry for each.
//!
//! Jobs complete in the order of the index `jobs__done`. `jobs__counted` holds the count up to a watermark, which
//! upkeep advances, so a reader counts only the jobs after it. A trigger records deletions in separate rows to avoid
//! lock contention. If another process moves a job out of `completed`, or a transaction stays open for long, the count
//! is wrong until the next recount, at most an hour later.

use std::time::Duration;

use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::postgres::db::value::count_in;
use crate::sql::{Sql, sql};

/// Adds the completed jobs after the watermark to the stored count.
const COMPLETED: Sql = sql!(
    r#"
SELECT (SELECT coalesce(sum(completed), 0)::bigint FROM "jobs__counted") + (
  SELECT count(*) FROM "jobs" WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = 'completed'
    AND (completed_at, seq) > ((SELECT completed_at FROM "jobs__counted" WHERE completed_at IS NOT NULL),
                               (SELECT seq FROM "jobs__counted" WHERE completed_at IS NOT NULL)))"#
);

/// Advances the watermark to the last job that completed before `$1`, and adds the rows up.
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

/// Counts all jobs up to the watermark, if that was not done since `$1`.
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

/// The watermark stays this far behind the clock, so that the jobs of transactions that are under way come after it.
const MARGIN: Duration = Duration::from_secs(10);

/// How often the number is corrected.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(3600);

/// The number of completed jobs.
pub(crate) async fn completed(db: &Session) -> Result<u64> {
    Ok(db.first(COMPLETED, &[], |found| count_in(found, 0)).await?.unwrap_or_default())
}

/// Advances the watermark. Only one daemon may do so at a time.
pub(crate) async fn count(db: &Session) -> Result<()> {
    db.execute(ADVANCE_WATERMARK, &[&db.now().before(MARGIN)]).await?;
    db.execute(RECOUNT, &[&db.now().before(RECOUNT_INTERVAL), &db.now()]).await.map(drop)
}
