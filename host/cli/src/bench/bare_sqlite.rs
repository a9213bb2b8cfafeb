//! How many jobs per second SQLite alone can handle. This baseline uses none of jobq's code or schema, so a
//! regression in jobq doesn't change it.
//!
//! One thread inserts, claims and completes jobs in a minimal queue table, and records an attempt for each. Each of the
//! three phases takes one transaction for a batch of jobs.

use std::path::Path;
use std::time::Instant;

use jobq_queue::sqlite::rusqlite::{Connection, Result, TransactionBehavior, params};
use jobq_queue::{Durability, Timestamp};

use super::statistics::rate;

/// Jobs per transaction.
const BATCH: usize = 256;

const SCHEMA: &str = "
CREATE TABLE jobs (
  seq INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT NOT NULL UNIQUE, type TEXT NOT NULL,
  payload TEXT NOT NULL CHECK (json_valid(payload)), status TEXT NOT NULL DEFAULT 'pending',
  priority INTEGER NOT NULL DEFAULT 0, attempts INTEGER NOT NULL DEFAULT 0, unique_key TEXT,
  created_at INTEGER NOT NULL, scheduled_at INTEGER NOT NULL, started_at INTEGER, completed_at INTEGER,
  lease INTEGER NOT NULL DEFAULT 0, lease_until INTEGER, worker TEXT, result TEXT, error TEXT
) STRICT;
CREATE INDEX waiting ON jobs (type, priority DESC, scheduled_at, seq) WHERE status IN ('pending', 'failed');
CREATE INDEX running ON jobs (lease_until) WHERE status = 'running';
CREATE INDEX finished ON jobs (completed_at) WHERE completed_at IS NOT NULL;
CREATE UNIQUE INDEX keys ON jobs (unique_key) WHERE unique_key IS NOT NULL AND completed_at IS NULL;
CREATE TABLE attempts (
  seq INTEGER, lease INTEGER, outcome TEXT NOT NULL, started_at INTEGER NOT NULL, digest BLOB, PRIMARY KEY (seq, lease)
) STRICT, WITHOUT ROWID";

const INSERT: &str = "INSERT INTO jobs (id, type, payload, created_at, scheduled_at) VALUES (?1, 'noop', ?2, ?3, ?3)";

const CLAIM: &str = "
UPDATE jobs SET status = 'running', lease = lease + 1, lease_until = ?1 + 15000, started_at = ?1, worker = 'bench'
WHERE seq IN (SELECT seq FROM jobs
              WHERE status IN ('pending', 'failed') AND type = 'noop' AND priority = 0 AND scheduled_at <= ?1
              ORDER BY scheduled_at, seq LIMIT ?2)
RETURNING seq, lease, id, payload";

const COMPLETE: &str = "
UPDATE jobs SET status = 'completed', attempts = attempts + 1, result = 'null', completed_at = ?3, lease_until = NULL
WHERE seq = ?1 AND lease = ?2 AND status = 'running'";

const RECORD_ATTEMPT: &str = "INSERT INTO attempts VALUES (?1, ?2, 'completed', ?3, zeroblob(32))";

/// Measures how fast `jobs` jobs can be inserted, claimed and completed, in a temporary database below `workspace`.
pub(super) async fn jobs_per_second(
    workspace: &Path,
    durability: Durability,
    payload: String,
    jobs: usize,
) -> anyhow::Result<f64> {
    let dir = tempfile::tempdir_in(workspace)?;
    let measure = move || -> Result<f64> {
        let mut db = Connection::open(dir.path().join("bare.db"))?;
        db.pragma_update(None, "journal_mode", "wal")?;
        db.pragma_update(None, "synchronous", super::pool::durability_name(durability))?;
        db.pragma_update(None, "fullfsync", true)?;
        db.execute_batch(SCHEMA)?;
        db.set_transaction_behavior(TransactionBehavior::Immediate);

        let started = Instant::now();
        let mut done = 0;
        for first in (0..jobs).step_by(BATCH) {
            done += run_batch(&mut db, first..jobs.min(first + BATCH), &payload)?;
        }
        Ok(rate(done as u64, started.elapsed()))
    };
    Ok(tokio::task::spawn_blocking(measure).await??)
}

/// Inserts, claims and completes one job for each of `numbers`, which become their ids. Returns how many completed.
fn run_batch(db: &mut Connection, numbers: std::ops::Range<usize>, payload: &str) -> Result<usize> {
    let now = Timestamp::now().as_millis();

    let tx = db.transaction()?;
    let mut insert = tx.prepare_cached(INSERT)?;
    for number in numbers {
        // These ids resemble jobq's UUIDv7s: they have the same length, and they ascend.
        insert.execute(params![format!("{number:036}"), payload, now])?;
    }
    drop(insert);
    tx.commit()?;

    let tx = db.transaction()?;
    let claimed: Vec<(i64, i64, String, String)> =
        tx.prepare_cached(CLAIM)?.query_map([now, BATCH as i64], |row| row.try_into())?.collect::<Result<_>>()?;
    tx.commit()?;

    let tx = db.transaction()?;
    let mut complete = tx.prepare_cached(COMPLETE)?;
    let mut record = tx.prepare_cached(RECORD_ATTEMPT)?;
    let mut completed = 0;
    for (seq, lease, ..) in claimed {
        completed += complete.execute([seq, lease, now])?;
        record.execute([seq, lease, now])?;
    }
    drop(complete);
    drop(record);
    tx.commit()?;
    Ok(completed)
}
