//! The record of manual changes (`jobs__changes`): the latest ones of each job, and those that left no job, under row
//! 0.

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::{JobRef, ManualChange};

const ADD: &str = r#"INSERT INTO "jobs__changes" (seq, time, who, action, detail) VALUES ($1, $2, $3, $4, $5)"#;

const ADD_MANY: &str = r#"
INSERT INTO "jobs__changes" (seq, time, who, action, detail) SELECT 0, $1, $2, $3, * FROM unnest($4::text[])"#;

const TRIM: &str = r#"
DELETE FROM "jobs__changes"
WHERE seq = $1 AND number <= (SELECT number FROM "jobs__changes" WHERE seq = $1 ORDER BY number DESC LIMIT 1 OFFSET $2)"#;

/// Changes that left no job, such as deletions.
const KEPT_WITHOUT_JOB: usize = 10_000;

/// Records what somebody does to a job.
pub(crate) async fn add(db: &Session, job: JobRef, action: &str, detail: String) -> Result<()> {
    add_row(db, job.seq(), action, &detail).await?;
    db.execute(TRIM, &[&job.seq(), &row::number(ManualChange::KEPT)]).await.map(drop)
}

/// The same for a change that leaves no job.
pub(crate) async fn add_without_job(db: &Session, action: &str, detail: String) -> Result<()> {
    add_row(db, 0, action, &detail).await?;
    // To find the oldest, it reads all of them.
    if fastrand::u8(..) == 0 {
        db.execute(TRIM, &[&0_i64, &row::number(KEPT_WITHOUT_JOB)]).await?;
    }
    Ok(())
}

/// The same for several changes, with a detail for each.
pub(crate) async fn add_without_jobs(db: &Session, action: &str, details: &[String]) -> Result<()> {
    let Some((last, others)) = details.split_last() else { return Ok(()) };
    let others: Vec<AnyText<'_>> = others.iter().map(|detail| AnyText(detail)).collect();
    db.execute(ADD_MANY, &[&db.now(), &db.author(), &action, &others]).await?;
    add_without_job(db, action, last.clone()).await
}

async fn add_row(db: &Session, seq: i64, action: &str, detail: &str) -> Result<()> {
    db.execute(ADD, &[&seq, &db.now(), &db.author(), &action, &AnyText(detail)]).await.map(drop)
}
