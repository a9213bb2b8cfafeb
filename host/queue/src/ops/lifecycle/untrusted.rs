//! The mark on a job whose input is [untrusted](crate::NewJob::is_untrusted).
//!
//! The mark is never removed. A job that is edited or replaced keeps some of its input, such as its signals.

use crate::JobRef;
use crate::sql::{Result, Sql, Tx, sql};

const MARK: Sql = sql!(r#"UPDATE "jobs" SET untrusted = true WHERE seq = ANY ($1) AND NOT untrusted"#);

const IS_MARKED: Sql = sql!(r#"SELECT 1 FROM "jobs" WHERE seq = $1 AND untrusted"#);

/// Marks `jobs`, which the caller must have locked.
pub(super) async fn mark(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    tx.execute(MARK, &[&jobs]).await.map(drop)
}

pub(crate) async fn is_marked(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    tx.exists(IS_MARKED, &[&job]).await
}
