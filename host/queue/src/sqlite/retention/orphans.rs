//! Attempts, log lines, steps, signals and tags whose job is gone. The delete trigger removes them with the job, but
//! SQLite does not run it for a row that another process's `INSERT OR REPLACE` replaces.
//!
//! [`find`] scans the tables a slice at a time, on a reader; [`delete`] writes.

use rusqlite::{Result, params};

use crate::JobRef;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

/// Generates two statements for each table:
///
/// - The first lists up to `?2` distinct values of `seq` above `?1` in the table, and whether each job still exists.
/// - The second deletes the table's rows whose `seq` is `?1`, provided that the job is gone.
macro_rules! tables {
    ($($table:literal),+) => {
        [$((
            sql!(
                r#"WITH RECURSIVE known(seq) AS (
                    SELECT (SELECT min(seq) FROM ""#, $table, r#"" WHERE seq > ?1)
                    UNION ALL
                    SELECT (SELECT min(seq) FROM ""#, $table, r#"" WHERE seq > known.seq) FROM known
                    WHERE known.seq IS NOT NULL LIMIT ?2)
                SELECT seq, EXISTS (SELECT 1 FROM "jobs" WHERE "jobs".seq = known.seq) FROM known WHERE seq IS NOT NULL"#
            ),
            sql!(r#"DELETE FROM ""#, $table, r#"" WHERE seq = ?1 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = ?1)"#),
        )),+]
    };
}

const TABLES: [(Sql, Sql); 5] = tables!("jobs__attempts", "jobs__logs", "jobs__steps", "jobs__signals", "jobs__tagged");

/// How many jobs one call of `find` checks in each table. Checking this many takes a few milliseconds.
const SLICE: usize = 2_000;

/// The last `seq` that was checked in each of `TABLES`. When the scan reaches the end of a table, it starts over.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OrphanCursor([i64; TABLES.len()]);

impl Default for OrphanCursor {
    fn default() -> Self {
        Self([i64::MIN; TABLES.len()])
    }
}

/// Finds jobs that no longer exist but still have rows in one of `TABLES`. Checks the next `SLICE` values of `seq` in
/// each table, and also returns the cursor for the next call.
pub(crate) fn find(db: &Session<'_>, mut cursor: OrphanCursor) -> Result<(Vec<JobRef>, OrphanCursor)> {
    let mut orphans = Vec::new();
    for ((scan, _), after) in TABLES.into_iter().zip(&mut cursor.0) {
        *after = scan_slice(db, scan, *after, &mut orphans)?;
    }
    orphans.sort_unstable();
    orphans.dedup();
    Ok((orphans, cursor))
}

pub(crate) fn delete(db: &Session<'_>, orphans: &[JobRef]) -> Result<()> {
    for job in orphans {
        for (_, delete) in TABLES {
            db.execute(delete, [job.seq()])?;
        }
    }
    Ok(())
}

fn scan_slice(db: &Session<'_>, sql: Sql, after: i64, orphans: &mut Vec<JobRef>) -> Result<i64> {
    let known: Vec<(i64, bool)> =
        db.all(sql, params![after, i64::try_from(SLICE).unwrap_or(i64::MAX)], |row| Ok((row.get(0)?, row.get(1)?)))?;
    orphans.extend(known.iter().filter(|(_, exists)| !exists).map(|(seq, _)| JobRef::from_seq(*seq)));
    match known.last() {
        Some((seq, _)) if known.len() == SLICE => Ok(*seq),
        // The scan has reached the end of the table, so the next one starts over.
        _ => Ok(i64::MIN),
    }
}
