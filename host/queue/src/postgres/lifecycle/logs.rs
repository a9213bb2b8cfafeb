//! The output of attempts: log lines, standard output, standard error.

use crate::postgres::db::error::Result;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::{JobRef, Lease, LogLine, Timestamp};

const INSERT: &str = r#"
INSERT INTO "jobs__logs" (seq, line, lease, attempt, time, source, level, message)
SELECT $1, (SELECT coalesce(max(line) + 1, 0) FROM "jobs__logs" WHERE seq = $1) + number - 1, $2, $3, time, source, level, message
FROM unnest($4::timestamptz[], $5::text[], $6::text[], $7::text[]) WITH ORDINALITY AS new (time, source, level, message, number)"#;

/// Lines are in the order of their leases, so the oldest attempts have the first ones.
const TRIM: &str = r#"
DELETE FROM "jobs__logs"
WHERE seq = $1 AND line < coalesce(
  (SELECT line FROM "jobs__logs"
   WHERE seq = $1 AND lease >= (SELECT min(lease) FROM "jobs__attempts" WHERE seq = $1)
   ORDER BY line LIMIT 1),
  9223372036854775807)"#;

pub(crate) async fn append(db: &Session, lease: &Lease, attempt: u32, lines: &[LogLine]) -> Result<()> {
    if lines.is_empty() {
        return Ok(());
    }
    let times: Vec<Timestamp> = lines.iter().map(|line| line.time).collect();
    let sources: Vec<&str> = lines.iter().map(|line| line.source.as_str()).collect();
    let levels: Vec<Option<&str>> = lines.iter().map(|line| line.level).collect();
    let messages: Vec<AnyText<'_>> = lines.iter().map(|line| AnyText(&line.message)).collect();
    let (seq, attempt) = (lease.job.seq(), i64::from(attempt));
    db.execute(INSERT, &[&seq, &lease.token, &attempt, &times, &sources, &levels, &messages]).await.map(drop)
}

/// Deletes the lines of attempts that the ledger no longer has.
pub(crate) async fn trim(db: &Session, job: JobRef) -> Result<()> {
    db.execute(TRIM, &[&job.seq()]).await.map(drop)
}
