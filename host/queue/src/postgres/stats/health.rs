//! Server diagnostics for the operator: what is blocking vacuum, clock skew, and table sizes.

use std::time::Duration;

use tokio_postgres::Row;

use crate::Timestamp;
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::postgres::db::value::count_in;
use crate::sql::{Sql, sql};

/// Finds the oldest open or prepared transaction, which keeps vacuum from removing deleted rows. A role sees only its
/// own sessions, unless it may read all of `pg_stat_activity`.
const HOLDER: Sql = sql!(
    r#"
SELECT * FROM (
  (SELECT format('session %s of %s (%s)', pid, coalesce(usename, '?'), coalesce(nullif(application_name, ''), 'no name')),
     date_trunc('milliseconds', xact_start)
   FROM pg_stat_activity
   WHERE backend_xmin IS NOT NULL AND xact_start IS NOT NULL AND pid <> pg_backend_pid()
     AND (datname = current_database() OR datname IS NULL)
   ORDER BY xact_start LIMIT 1)
  UNION ALL
  (SELECT format('prepared transaction `%s`', gid), date_trunc('milliseconds', prepared)
   FROM pg_prepared_xacts WHERE database = current_database() ORDER BY prepared LIMIT 1)
) AS holder (who, since) ORDER BY since LIMIT 1"#
);

/// Reads PostgreSQL's estimates for the jobs table: the obsolete ("dead") rows that vacuum has yet to remove, and the
/// live rows.
const ROWS: Sql = sql!(r#"SELECT n_dead_tup, n_live_tup FROM pg_stat_user_tables WHERE relid = '"jobs"'::regclass"#);

const SIZE: Sql = sql!(
    r#"
SELECT coalesce(sum(pg_total_relation_size(oid)), 0)::bigint FROM pg_class
WHERE relnamespace = '"{schema}"'::regnamespace AND relkind = 'r'
  AND (relname = '{jobs}' OR starts_with(relname, '{jobs}__'))"#
);

/// A transaction that stays open for longer than this slows the queue down.
const LONG: Duration = Duration::from_secs(300);

/// Rows that vacuum has yet to remove slow down claims and lists. The operator is warned if there are more than this
/// many, and they outnumber the live rows.
const MANY_DEAD: u64 = 500_000;

/// The operator is warned if this host's clock and the server's differ by at least this much. Such a difference
/// confuses people who compare the daemon's log with the times of jobs.
const LARGE_OFFSET: Duration = Duration::from_secs(10);

/// Returns a warning about the first problem found: a transaction that has been open for long, too many rows waiting
/// for vacuum, or a large difference between the clocks.
pub(crate) async fn health(db: &Session) -> Result<Option<String>> {
    let offset = offset(Timestamp::now(), db.now());
    let holder = db.first(HOLDER, &[], |found| Ok((found.try_get(0)?, found.try_get(1)?))).await?;
    let dead = db.first(ROWS, &[], |found: &Row| Ok((count_in(found, 0)?, count_in(found, 1)?))).await?;
    let holder = holder.map(|(who, since)| Holder { who, age: db.now().since(since) });
    Ok(warning(&Facts { holder, rows: dead.unwrap_or_default(), offset }))
}

/// The measurements that decide whether to warn.
#[derive(Debug)]
struct Facts {
    holder: Option<Holder>,
    /// The jobs table's rows that vacuum has yet to remove, and its live rows.
    rows: (u64, u64),
    /// How much the clock of this host differs from the server's.
    offset: Duration,
}

/// The oldest open transaction in the database, which keeps vacuum from removing deleted rows.
#[derive(Debug)]
struct Holder {
    who: String,
    age: Duration,
}

fn warning(Facts { holder, rows: (dead, live), offset }: &Facts) -> Option<String> {
    if let Some(Holder { who, age }) = holder.as_ref().filter(|holder| holder.age >= LONG) {
        let minutes = age.as_secs() / 60;
        return Some(format!(
            "{who} has kept a transaction open for {minutes} minutes: until it ends, PostgreSQL cannot clean up \
             deleted rows, and \
             the queue gets slower"
        ));
    }
    if *dead > MANY_DEAD && dead > live {
        return Some(format!(
            "the table has {dead} deleted rows that autovacuum has not cleaned up, which slows the queue down; check \
             that autovacuum is enabled"
        ));
    }
    if *offset >= LARGE_OFFSET {
        return Some(format!(
            "the clocks of this host and the database differ by {} seconds; the queue uses the database's",
            offset.as_secs()
        ));
    }
    None
}

fn offset(here: Timestamp, there: Timestamp) -> Duration {
    here.since(there).max(there.since(here))
}

/// The size of the queue's tables in bytes.
pub(crate) async fn size(db: &Session) -> Result<u64> {
    Ok(db.first(SIZE, &[], |found| count_in(found, 0)).await?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_names_what_is_wrong() {
        let minutes = |minutes: u64| Duration::from_secs(60 * minutes);
        let facts = |age, rows, offset| Facts {
            holder: Some(Holder { who: "session 7 of ana (psql)".to_owned(), age }),
            rows,
            offset: Duration::from_secs(offset),
        };
        for (facts, expected) in [
            (facts(minutes(4), (600_000, 700_000), 9), None),
            (facts(minutes(20), (0, 0), 0), Some("session 7 of ana (psql) has kept a transaction open for 20 minutes")),
            (facts(minutes(0), (600_000, 5), 0), Some("600000 deleted rows")),
            (facts(minutes(0), (0, 0), 61), Some("differ by 61 seconds")),
        ] {
            let found = warning(&facts);
            assert_eq!(found.is_some(), expected.is_some(), "{found:?}");
            assert!(found.unwrap_or_default().contains(expected.unwrap_or_default()), "{facts:?}");
        }
    }
}
