//! The output of attempts: log lines, standard output and standard error.

use crate::sql::{AnyText, Result, Row, Sql, Tx, column, sql};
use crate::{Id, JobRef, Lease, LogLine};

const APPEND: Sql = sql!(
    r#"
    INSERT INTO "jobs__logs" (seq, lease, attempt, line, time, source, level, message)
    {sqlite: VALUES ($1, $2, $3, (SELECT coalesce(max(line) + 1, 0) FROM "jobs__logs" WHERE seq = $1), $4, $5, $6, $7)}
    {postgres: SELECT $1, $2, $3, (SELECT coalesce(max(line), -1) FROM "jobs__logs" WHERE seq = $1) + number,
                   time, source, level, message
               FROM unnest($4::timestamptz[], $5::text[], $6::text[], $7::text[])
               WITH ORDINALITY AS new (time, source, level, message, number)}"#
);

/// Deletes the lines of the job `$1` that come before the first line of its remaining attempts. That works because
/// lines are numbered in the order of their attempts. If those attempts have no lines, every line is deleted.
const TRIM: Sql = sql!(
    r#"
    DELETE FROM "jobs__logs" WHERE seq = $1 AND line < coalesce(
        (SELECT line FROM "jobs__logs" WHERE seq = $1 AND lease >= (SELECT min(lease) FROM "jobs__attempts" WHERE seq = $1)
         ORDER BY line LIMIT 1),
        9223372036854775807)"#
);

/// Lists the stored lines of the job with the id `$1`, skipping the first `$2`.
const OF_JOB: Sql = sql!(
    r#"
    SELECT attempt, lease, time, source, level, message FROM "jobs__logs"
    WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)
      AND line >= $2 + (SELECT min(line) FROM "jobs__logs" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1))
    ORDER BY line"#
);

pub(super) async fn append(tx: &dyn Tx, lease: &Lease, attempt: u32, lines: &[LogLine]) -> Result<()> {
    if lines.is_empty() {
        return Ok(());
    }
    let times = column(lines, |line| line.time);
    let sources = column(lines, |line| line.source);
    let levels = column(lines, |line| line.level);
    let messages = column(lines, |line| AnyText(&line.message));
    tx.execute(APPEND, &[&lease.job, &lease.token, &attempt, &times, &sources, &levels, &messages]).await.map(drop)
}

/// Deletes the lines of attempts that are no longer kept.
pub(super) async fn trim(tx: &dyn Tx, job: JobRef) -> Result<()> {
    tx.execute(TRIM, &[&job]).await.map(drop)
}

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id, skip: usize) -> Result<Vec<LogLine>> {
    // The statement adds `skip` to a line number. Capping `skip` keeps that sum from overflowing.
    tx.all(OF_JOB, &[id, &u32::try_from(skip).unwrap_or(u32::MAX)], read).await
}

fn read(row: &dyn Row) -> Result<LogLine> {
    let level: Option<String> = row.get("level")?;
    Ok(LogLine {
        attempt: row.get("attempt")?,
        lease: row.get("lease")?,
        time: row.get("time")?,
        source: row.get("source")?,
        level: ["debug", "info", "warn", "error"].into_iter().find(|known| Some(*known) == level.as_deref()),
        message: row.any_text("message")?.unwrap_or_default(),
    })
}
