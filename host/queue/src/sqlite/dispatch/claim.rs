//! Runs the [claim planner](planner) on SQLite. The claim is the only writer, so it needs no locks.

use rusqlite::{Row, params};

use super::scan::{self, ScanState};
use crate::ops::dispatch::backend::{ClaimBackend, Scan, Survey};
use crate::ops::dispatch::claim as planner;
use crate::ops::dispatch::claimed::{self, claimed_columns};
use crate::ops::set_aside::not_set_aside;
use crate::policy::round_robin::Cursor;
use crate::sql::{Error, Result, Sql, Tx, sql};
use crate::sqlite::db::session::Session;
use crate::sqlite::db::tx::block_on;
use crate::{Claim, Claimed, Claims, JobRef, JobType, Timestamp, Want};

const SURVEY: Sql = sql!(
    r#"
SELECT EXISTS (SELECT 1 FROM "jobs__types"),
    EXISTS (SELECT 1 FROM "jobs" INDEXED BY "jobs__grouped"
            WHERE status IN ('pending', 'failed') AND deferred = 0 AND blocked = 0 AND group_key IS NOT NULL),
    EXISTS (SELECT 1 FROM "jobs__changed_parents"),
    EXISTS (SELECT 1 FROM "jobs__holds" INDEXED BY "jobs__hold_end" WHERE held_until > ?1),
    EXISTS (SELECT 1 FROM "jobs__rates" WHERE updated_at > ?1)"#
);

const NEXT_DEFERRED: Sql = sql!(
    r#"
SELECT scheduled_at FROM "jobs" AS job INDEXED BY "jobs__deferred"
WHERE status IN ('pending', 'failed') AND deferred = 1 AND blocked = 0 AND type = ?1"#,
    not_set_aside!(sqlite),
    r#"ORDER BY scheduled_at LIMIT 1"#
);

/// Reads a job before [`LEASE`] updates it. `RETURNING` would cost more, because SQLite buffers it in a temporary
/// table.
const READ: Sql = sql!(
    "SELECT max(lease + 1, $now) AS token, started_at IS NOT NULL AS has_started, ",
    claimed_columns!(),
    r#" FROM "jobs" AS job WHERE seq = $1 AND lease < 9223372036854775807"#
);

/// Leases a job, and shrinks its `padding` column by as many bytes as a first claim adds to the row.
///
/// SQLite overwrites a row of unchanged size in place, whereas any other update rewrites the whole payload. A wrong
/// estimate therefore only makes the update slower. The sizes come from
/// <https://www.sqlite.org/fileformat2.html#record_format>: each of the three timestamps takes 6 bytes, and a string of
/// more than 57 bytes takes an extra byte in the row's header. Both the worker's name and the padding can be that long.
const LEASE: Sql = sql!(
    r#"
UPDATE "jobs"
SET status = 'running', lease = ?2, lease_until = ?3, worker = ?4, started_at = ?5,
    progress_percent = NULL, progress_message = NULL,
    padding = substr(padding, 1 + (3 * 6 + (octet_length(?4) + (octet_length(?4) > 57)))
        - (octet_length(padding) > 57 AND octet_length(padding) - (3 * 6 + (octet_length(?4) + (octet_length(?4) > 57))) < 57))
WHERE seq = ?1 AND status IN ('pending', 'failed')"#
);

/// See [`planner::claim`].
pub(crate) fn claim(db: &Session<'_>, claim: &Claim) -> rusqlite::Result<Claims> {
    block_on(planner::claim(SqliteClaim { db, has_groups: false }, claim))
}

/// See [`planner::precheck`].
pub(crate) fn precheck(db: &Session<'_>, claim: &Claim) -> rusqlite::Result<Option<Claims>> {
    block_on(planner::precheck(SqliteClaim { db, has_groups: false }, claim))
}

struct SqliteClaim<'a, 'c> {
    db: &'a Session<'c>,
    /// Whether the latest survey found a claimable job with a group, of any type.
    has_groups: bool,
}

impl ClaimBackend for SqliteClaim<'_, '_> {
    type ScanState = ScanState;

    const BATCHES_LEASES: bool = false;

    fn tx(&self) -> &dyn Tx {
        self.db
    }

    async fn survey(&mut self, _claim: &Claim) -> Result<Survey> {
        let read = |row: &Row<'_>| {
            let survey = Survey {
                has_type_states: row.get(0)?,
                has_changed_parents: row.get(2)?,
                has_group_holds: row.get(3)?,
                is_clock_set_back: row.get(4)?,
            };
            Ok((survey, row.get(1)?))
        };
        let (survey, has_groups) = self.db.first(SURVEY, [self.db.now().as_millis()], read)?.unwrap_or_default();
        self.has_groups = has_groups;
        Ok(survey)
    }

    fn may_have_groups(&self, _job_type: &JobType) -> bool {
        self.has_groups
    }

    async fn next_deferred(&self, job_type: &JobType) -> Result<Option<Timestamp>> {
        Ok(self.db.first(NEXT_DEFERRED, [job_type.as_str()], |row| row.get(0).map(Timestamp::from_millis))?)
    }

    async fn start_scans<'a>(
        &self,
        scans: impl Iterator<Item = (&'a Want, &'a mut Scan<ScanState>)>,
        free_slots: usize,
    ) -> Result<()> {
        for (want, scan) in scans {
            scan::fill(self.db, want, scan, free_slots)?;
        }
        Ok(())
    }

    async fn continue_scan(&self, want: &Want, scan: &mut Scan<ScanState>, free_slots: usize) -> Result<()> {
        Ok(scan::fill(self.db, want, scan, free_slots)?)
    }

    async fn lease_one(&self, claim: &Claim, job_type: &JobType, job: JobRef) -> Result<Option<Claimed>> {
        let now = self.db.now();
        let found = self.tx().first(READ, &[&job], |row| claimed::read(row, job_type, &claim.worker, now)).await?;
        let Some(leased) = found else {
            claimed::cancel_unleasable(self.db, &[job]).await?;
            return Ok(None);
        };

        let until = now.after(claim.lease).as_millis();
        let params = params![job.seq(), leased.lease.token, until, claim.worker.as_str(), now.as_millis()];
        if self.db.execute(LEASE, params)? == 0 {
            return Err(Error::skipped_by_trigger());
        }
        Ok(Some(leased))
    }

    fn round_robin_position(&self, job_type: &JobType) -> Cursor {
        self.db.round_robin_position(job_type)
    }

    fn set_round_robin_position(&self, job_type: JobType, cursor: Cursor) {
        self.db.set_round_robin_position(job_type, cursor);
    }
}
