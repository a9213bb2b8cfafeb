//! The target of a manual change, which stays locked until the transaction ends.

use crate::ops::query::job_row::timing;
use crate::policy::expiry::Timing;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{CancelledBy, Id, JobRef, Status, Timestamp};

const BY_ID: Sql = sql!(
    r#"
    SELECT seq, id, type, status, lease, attempts, started_at, cancelled_by, created_at, scheduled_at, start_by
    FROM "jobs" WHERE id = $1 {postgres: FOR NO KEY UPDATE}"#
);

const BY_SEQ: Sql = sql!(
    r#"
    SELECT seq, id, type, status, lease, attempts, started_at, cancelled_by, created_at, scheduled_at, start_by
    FROM "jobs" WHERE seq = $1 {postgres: FOR NO KEY UPDATE}"#
);

pub(crate) struct Target {
    pub(crate) job: JobRef,
    pub(crate) id: Id,
    pub(crate) job_type: String,
    pub(crate) status: Status,
    pub(crate) token: i64,
    pub(crate) attempts: u32,
    pub(crate) started_at: Option<Timestamp>,
    pub(crate) cancelled_by: Option<CancelledBy>,
    pub(crate) timing: Timing,
}

impl Target {
    pub(crate) async fn by_id(tx: &dyn Tx, id: &Id) -> Result<Option<Self>> {
        tx.first(BY_ID, &[id], Self::read).await
    }

    /// Returns `None` if the job has been deleted, or has left `states`, since a bulk operation selected it.
    pub(crate) async fn selected(tx: &dyn Tx, job: JobRef, states: &[Status]) -> Result<Option<Self>> {
        Ok(tx.first(BY_SEQ, &[&job], Self::read).await?.filter(|target| states.contains(&target.status)))
    }

    fn read(row: &dyn Row) -> Result<Self> {
        Ok(Self {
            job: row.get("seq")?,
            id: row.get("id")?,
            job_type: row.get("type")?,
            status: row.get("status")?,
            token: row.get("lease")?,
            attempts: row.get("attempts")?,
            started_at: row.get("started_at")?,
            cancelled_by: row.get("cancelled_by")?,
            timing: timing(row)?,
        })
    }
}
