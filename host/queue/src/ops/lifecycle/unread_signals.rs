//! Passes the signals that a job hasn't read to the next job with its unique key.

use crate::JobRef;
use crate::policy::key::{inherited_signals, inherits_signals};
use crate::sql::{AnyText, Result, Row, Sql, Tx, column, sql};

/// Lists the signals of the job `$1` that no wait has returned to its handler.
const UNREAD: Sql = sql!(
    r#"
    SELECT name FROM "jobs__signals" AS signal WHERE seq = $1 AND NOT EXISTS (
        SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = signal.name AND waits_for = 'signal' AND finished_at IS NOT NULL)"#
);

const PAIR: Sql = sql!(
    r#"
    SELECT holder.payload AS old, next.payload AS new, coalesce(next.enqueued_by = holder.id, false) AS is_follow_up
    FROM "jobs" AS holder CROSS JOIN "jobs" AS next WHERE holder.seq = $1 AND next.seq = $2"#
);

const NAMES: Sql = sql!(r#"SELECT name FROM "jobs__signals" WHERE seq = $1"#);

const MOVE: Sql = sql!(r#"UPDATE "jobs__signals" SET seq = $2 WHERE seq = $1 AND name = ANY ($3)"#);

/// Moves the signals that the finished `holder` hasn't read to `next`, which has just taken over its key, if they apply
/// to it. The caller must have locked both, and must not have deleted the holder's steps, which show what it has read.
pub(super) async fn pass(tx: &dyn Tx, holder: JobRef, next: JobRef) -> Result<()> {
    let unread = tx.all(UNREAD, &[&holder], name).await?;
    if unread.is_empty() {
        return Ok(());
    }
    let inherits = |row: &dyn Row| {
        Ok(inherits_signals(&row.get::<String>("old")?, &row.get::<String>("new")?, row.get("is_follow_up")?))
    };
    if tx.first(PAIR, &[&holder, &next], inherits).await? != Some(true) {
        return Ok(());
    }
    let inherited = inherited_signals(unread, &names(tx, next).await?);
    tx.execute(MOVE, &[&holder, &next, &column(&inherited, |name| AnyText(name))]).await.map(drop)
}

/// Returns the names of all signals of `job`.
pub(super) async fn names(tx: &dyn Tx, job: JobRef) -> Result<Vec<String>> {
    tx.all(NAMES, &[&job], name).await
}

pub(super) fn name(row: &dyn Row) -> Result<String> {
    Ok(row.any_text("name")?.unwrap_or_default())
}
