//! The record of manual changes (`jobs__changes`): the latest ones of each job, and those that left no job, under row
//! 0.

use rusqlite::{Result, params};

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Id, JobRef, ManualChange};

const LAST: &str = r#"SELECT number FROM "jobs__changes" WHERE seq = ?1 ORDER BY number DESC LIMIT 1"#;

const ADD: &str = r#"
INSERT INTO "jobs__changes" (seq, number, time, who, action, detail) VALUES (?1, ?2, ?3, ?4, ?5, ?6)"#;

const TRIM: &str = r#"DELETE FROM "jobs__changes" WHERE seq = ?1 AND number <= ?2"#;

const OF_JOB: &str = r#"
SELECT time, who, action, detail FROM "jobs__changes" WHERE seq = (SELECT seq FROM "jobs" WHERE id = ?1)
ORDER BY number"#;

/// Changes that left no job, such as deletions.
const KEPT_WITHOUT_JOB: usize = 10_000;

/// Records what somebody does to a job.
pub(crate) fn add(db: &Session<'_>, job: JobRef, action: &str, detail: String) -> Result<()> {
    add_row(db, job.seq(), ManualChange::KEPT, action, detail)
}

/// The same for a change that leaves no job.
pub(crate) fn add_without_job(db: &Session<'_>, action: &str, detail: String) -> Result<()> {
    add_row(db, 0, KEPT_WITHOUT_JOB, action, detail)
}

fn add_row(db: &Session<'_>, seq: i64, kept: usize, action: &str, detail: String) -> Result<()> {
    let number = 1 + db.first(LAST, [seq], |row| row.get::<_, i64>(0))?.unwrap_or(0);
    db.execute(ADD, params![seq, number, db.now().as_millis(), &*db.author(), action, detail])?;
    let last_dropped = number.saturating_sub_unsigned(kept as u64);
    if last_dropped > 0 {
        db.execute(TRIM, [seq, last_dropped])?;
    }
    Ok(())
}

pub(crate) fn changes(db: &Session<'_>, id: &Id) -> Result<Vec<ManualChange>> {
    db.all(OF_JOB, [id.as_str()], |row| {
        Ok(ManualChange {
            time: row::instant(row, 0)?,
            who: row::text(row, 1)?,
            action: row::text(row, 2)?,
            detail: row::text(row, 3)?,
        })
    })
}
