//! Commits a transaction, and determines its outcome if the connection is lost during the commit.
//!
//! The server can look up an outcome by transaction id, but the id of a transaction that is lost in a crash or failover
//! gets reused. Each transaction therefore inserts a number of its own, its *mark*, into `jobs__commits`. That row
//! exists if and only if the transaction committed.

use std::time::{Duration, Instant};

use tokio::time::sleep;
use tokio_postgres::error::SqlState;

use crate::Timestamp;
use crate::postgres::db::connection::Connection;
use crate::postgres::db::error::{Error, Result};
use crate::postgres::db::link::Link;
use crate::postgres::db::session::Session;
use crate::sql::{Sql, sql};

/// Inserts the number `$1` into `jobs__commits`, so that the row's presence later shows whether this transaction
/// committed. Returns the server's id for the transaction. If the transaction has written nothing, it has no id, and
/// the statement inserts nothing and returns no row.
const LEAVE: Sql = sql!(
    r#"
INSERT INTO "jobs__commits" (mark) SELECT $1 WHERE pg_current_xact_id_if_assigned() IS NOT NULL
RETURNING pg_current_xact_id()::text"#
);

const PRUNE: Sql = sql!(r#"DELETE FROM "jobs__commits" WHERE mark < $1"#);

/// How long the rows of `jobs__commits` are kept. A daemon that lost its connection may look for its row until
/// [`TIMEOUT`] has passed, so this must be longer than that.
const KEPT: Duration = Duration::from_secs(3600);

/// How long a call waits for a server that was lost during a commit. Failing sooner would leave the outcome unknown.
const TIMEOUT: Duration = Duration::from_secs(600);

const PAUSE: Duration = Duration::from_millis(100);

/// Identifies a transaction by the server's id for it (`number`) and its row in `jobs__commits` (`mark`).
struct Mark {
    number: String,
    mark: i64,
}

/// Commits the transaction, and returns whether it wrote anything. If the connection is lost during the commit,
/// reconnects to find out whether the commit succeeded.
pub(crate) async fn commit(db: &Session, link: &mut Link) -> Result<bool> {
    let mark = mark_at(db.now()) + fastrand::i64(0..mark_at(Timestamp::from_millis(1)));
    let number = db.first(LEAVE, &[&mark], |found| Ok(found.try_get(0)?)).await?;
    let committed = db.connection().batch("COMMIT").await;
    let Some(number) = number else { return committed.map(|()| false) };
    match committed {
        Err(error) if error.is_connection_lost() => {
            link.drop_connection(&error);
            if was_committed(link, &Mark { number, mark }).await? { Ok(true) } else { Err(error) }
        }
        committed => committed.map(|()| true),
    }
}

/// Returns the lowest mark that a transaction can have at `time`. A mark is the time in milliseconds followed by 20
/// random bits, so old marks can be deleted by range.
fn mark_at(time: Timestamp) -> i64 {
    time.as_millis().saturating_mul(1 << 20)
}

/// Reconnects, waits until the transaction has ended on the server, and returns whether it committed.
async fn was_committed(link: &mut Link, mark: &Mark) -> Result<bool> {
    let lost = Instant::now();
    loop {
        let found = match link.connection().await {
            Ok(connection) => check_mark(&connection, mark).await,
            Err(error) => Err(error),
        };
        match found {
            Ok(Some(is_committed)) => return Ok(is_committed),
            Ok(None) => {}
            Err(error) if error.is_connection_lost() && lost.elapsed() < TIMEOUT => link.drop_connection(&error),
            Err(error) => return Err(error),
        }
        sleep(PAUSE).await;
    }
}

/// Returns whether the transaction has committed, or `None` if it is still in progress.
async fn check_mark(connection: &Connection, Mark { number, mark }: &Mark) -> Result<Option<bool>> {
    let is_under_way = match connection.text(&format!("SELECT pg_xact_status('{number}') = 'in progress'")).await {
        Ok(reply) => is_true(reply),
        // After a crash, the server may reject the id of a lost transaction as lying in the future.
        Err(Error::Database(error)) if error.code() == Some(&SqlState::INVALID_PARAMETER_VALUE) => false,
        Err(error) => return Err(error),
    };
    if is_under_way {
        return Ok(None);
    }
    let is_there = format!(r#"SELECT EXISTS (SELECT 1 FROM "jobs__commits" WHERE mark = {mark})"#);
    Ok(Some(is_true(connection.text(&is_there).await?)))
}

fn is_true(reply: Option<String>) -> bool {
    reply.as_deref() == Some("t")
}

/// Deletes the rows of `jobs__commits` that no daemon can still be looking for.
pub(crate) async fn prune(db: &Session) -> Result<()> {
    db.execute(PRUNE, &[&mark_at(db.now().before(KEPT))]).await.map(drop)
}
