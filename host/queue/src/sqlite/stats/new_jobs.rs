//! Counts jobs as enqueued from their rows, whatever program inserted them. A trigger would slow down every insert.

use rusqlite::Result;

use crate::model::stats::activity::Tally;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;
use crate::{Activities, Timestamp};

/// Selects up to `?1` jobs that haven't been counted as enqueued, in the order of insertion.
///
/// `jobs__counted` also stores how many jobs had completed by a certain point, the watermark. The last column says
/// whether the job completed by that point, which happens if another program inserts a job that completed long ago.
const NEW: Sql = sql!(
    r#"
SELECT seq, type, created_at,
  status = 'completed' AND (completed_at, seq) <= (SELECT completed_at, completed_seq FROM "jobs__counted")
FROM "jobs" WHERE seq > (SELECT seq FROM "jobs__counted") ORDER BY seq LIMIT ?1"#
);

/// Records that all jobs up to the `seq` `?1` are counted as enqueued, and adds `?2` to the count of completed jobs.
const SET_COUNTED: Sql = sql!(r#"UPDATE "jobs__counted" SET seq = ?1, completed = completed + ?2"#);

/// Jobs that haven't been counted as enqueued yet.
pub(crate) struct NewJobs {
    pub(crate) tally: Tally,
    pub(crate) count: i64,
    /// How many of these jobs have a `completed_at` at or before the watermark, the point up to which completed jobs
    /// have been counted. The `completed` module only looks after the watermark, so `set_counted` adds these jobs to
    /// the count of completed jobs.
    pub(crate) completed: i64,
    last: Option<i64>,
}

pub(crate) fn read(db: &Session<'_>, limit: i64) -> Result<NewJobs> {
    let mut tally = Tally::default();
    let mut completed = 0;
    let oldest = db.now().before(Activities::KEPT);
    let rows = db.all(NEW, [limit], |row| {
        let job_type = String::from_utf8_lossy(row.get_ref(1)?.as_bytes()?);
        // Another program may have written any value to `created_at`.
        let created_at = Timestamp::from_millis(row.get(2)?).clamp(oldest, db.now());
        tally.count(created_at, &job_type, |activity| activity.enqueued += 1);
        completed += row.get::<_, Option<i64>>(3)?.unwrap_or_default();
        row.get::<_, i64>(0)
    })?;
    Ok(NewJobs { tally, count: rows.len() as i64, completed, last: rows.last().copied() })
}

impl NewJobs {
    /// Records that these jobs have been counted.
    pub(crate) fn set_counted(&self, db: &Session<'_>) -> Result<()> {
        if let Some(last) = self.last {
            db.execute(SET_COUNTED, [last, self.completed])?;
        }
        Ok(())
    }
}
