//! Passes the signals that a job hasn't read to the next job with its unique key.

use crate::JobRef;
use crate::policy::key::inherited_signals;
use crate::sql::{AnyText, Result, Row, Sql, Tx, column, sql};

const RECEIVED: Sql = sql!(r#"SELECT name FROM "jobs__signals" WHERE seq = $1"#);

/// Lists the signals of the job `$1` that no wait has returned to its handler.
const UNREAD: Sql = sql!(
    r#"
    SELECT name FROM "jobs__signals" AS signal WHERE seq = $1 AND NOT EXISTS (
        SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = signal.name AND waits_for = 'signal' AND finished_at IS NOT NULL)"#
);

const MOVE: Sql = sql!(r#"UPDATE "jobs__signals" SET seq = $2 WHERE seq = $1 AND name = ANY ($3)"#);

/// Moves the signals that the finished `holder` hasn't read to `next`, which has just taken over its key. The caller
/// must have locked both, and must not have deleted the holder's steps, which show what it has read.
pub(super) async fn pass(tx: &dyn Tx, holder: JobRef, next: JobRef) -> Result<()> {
    let unread = tx.all(UNREAD, &[&holder], name_of).await?;
    if unread.is_empty() {
        return Ok(());
    }
    let received = tx.all(RECEIVED, &[&next], name_of).await?;
    let names = inherited_signals(unread, &received);
    tx.execute(MOVE, &[&holder, &next, &column(&names, |name| AnyText(name))]).await.map(drop)
}

fn name_of(row: &dyn Row) -> Result<String> {
    Ok(row.any_text("name")?.unwrap_or_default())
}
