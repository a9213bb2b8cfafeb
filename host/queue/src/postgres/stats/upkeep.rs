//! Maintains the counts that would be slow to compute from the jobs, and deletes obsolete rows.

use super::{activity, completed};
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::postgres::runtime::commit;
use crate::sql::{Sql, sql};

/// Tries to take the advisory lock that lets only one daemon at a time do this work, and returns whether it succeeded.
/// The lock is held until the transaction ends.
const TRY_LOCK: Sql = sql!("SELECT pg_try_advisory_xact_lock(1785684595, hashtext('{schema}.{jobs}'))");

pub(crate) async fn run(db: &Session) -> Result<()> {
    let is_first = db.first(TRY_LOCK, &[], |found| Ok(found.try_get::<_, bool>(0)?)).await?;
    if is_first == Some(true) {
        activity::fold(db).await?;
        completed::count(db).await?;
        commit::prune(db).await?;
    }
    Ok(())
}
