//! Runs the [claim planner](planner) on SQLite. The claim is the only writer, so it needs no locks.

use std::cell::RefCell;
use std::collections::BTreeMap;

use rusqlite::{Row, params};

use super::scan::{self, ScanState};
use crate::ops::dispatch::backend::{ClaimBackend, Scan, Survey};
use crate::ops::dispatch::claim as planner;
use crate::ops::dispatch::claimed::{self, claimed_columns};
use crate::ops::lifecycle::rules_column;
use crate::ops::set_aside::not_set_aside;
use crate::policy::round_robin::Cursor;
use crate::sql::{Error, Result, Sql, Tx, sql};
use crate::sqlite::db::session::Session;
use crate::sqlite::db::tx::block_on;
use crate::{Claim, Claimed, Claims, JobRef, JobType, Timestamp, Want};

/// Checks five conditions at the start of a claim, so that it can skip work that isn't needed. `?1` is the current
/// time. The columns say whether:
///
/// 1. any type is paused or has limits;
/// 2. any waiting job that isn't deferred or blocked has a group;
/// 3. any parent has changed its status since its children were last updated;
/// 4. any group is held back because a handler was told to try again later;
/// 5. a rate limit was last used in the future, which means that the clock was set back.
const SURVEY: Sql = sql!(
    r#"
SELECT EXISTS (SELECT 1 FROM "jobs__types"),
    EXISTS (SELECT 1 FROM "jobs" INDEXED BY "jobs__grouped"
            WHERE status IN ('pending', 'failed') AND deferred = 0 AND blocked = 0 AND group_key IS NOT NULL),
    EXISTS (SELECT 1 FROM "jobs__changed_parents"),
    EXISTS (SELECT 1 FROM "jobs__holds" INDEXED BY "jobs__hold_end" WHERE held_until > ?1),
    EXISTS (SELECT 1 FROM "jobs__rates" WHERE updated_at > ?1)"#
);

/// Finds the earliest due time among the deferred jobs of type `?1` that aren't blocked or set aside.
const NEXT_DEFERRED: Sql = sql!(
    r#"
SELECT scheduled_at FROM "jobs" AS job INDEXED BY "jobs__deferred"
WHERE status IN ('pending', 'failed') AND deferred = 1 AND blocked = 0 AND type = ?1"#,
    not_set_aside!(sqlite),
    r#"ORDER BY scheduled_at LIMIT 1"#
);

/// Reads the job whose `seq` is `$1` just before it is leased, and computes the new lease's fencing token. Returns no
/// row if the token can't be raised any further.
///
/// A `RETURNING` clause on the update would cost more, because SQLite buffers its rows in a temporary table.
const READ: Sql = sql!(
    "SELECT max(lease + 1, $now) AS token, started_at IS NOT NULL AS has_started, ",
    claimed_columns!(),
    r#" FROM "jobs" AS job WHERE seq = $1 AND lease < 9223372036854775807"#
);

/// Leases the job whose `seq` is `?1` to the worker `?4`, with the fencing token `?2`, until `?3`. `?5` is the current
/// time, and `?6` the [padded](padded_rules) rules of the attempt.
const LEASE: Sql = sql!(
    r#"
UPDATE "jobs"
SET status = 'running', lease = ?2, lease_until = ?3, worker = ?4, started_at = ?5, rules = ?6,
    progress_percent = NULL, progress_message = NULL
WHERE seq = ?1 AND status IN ('pending', 'failed')"#
);

/// The number of spaces in the `rules` column of a new job.
const PADDING: usize = 128;

/// A string of more than this many bytes takes an extra byte in the row's header.
const MAX_SHORT_STRING: usize = 57;

/// Returns the text for the `rules` column, with as many spaces after it as keep the row at its size.
///
/// SQLite overwrites a row of unchanged size in place, whereas any other update rewrites the whole payload. The column
/// therefore shrinks by as many bytes as a first claim adds to the row. A wrong estimate, or rules that don't fit, only
/// make the update slower.
///
/// The sizes come from <https://www.sqlite.org/fileformat2.html#record_format>. The token and the two times take 6
/// bytes each.
fn padded_rules(claim: &Claim, job_type: &JobType) -> String {
    let worker = claim.worker.as_str().len();
    let added = 3 * 6 + worker + usize::from(worker > MAX_SHORT_STRING);
    let mut width = PADDING.saturating_sub(added);
    if width < MAX_SHORT_STRING {
        width += 1;
    }
    let mut rules = rules_column::of_claim(claim, job_type.as_str());
    rules.push_str(&" ".repeat(width.saturating_sub(rules.len())));
    rules
}

/// Leases the due jobs that `claim` asks for, as far as pauses and limits allow.
pub(crate) fn claim(db: &Session<'_>, claim: &Claim) -> rusqlite::Result<Claims> {
    block_on(planner::claim(SqliteClaim::new(db), claim))
}

/// Tries to answer the claim by only reading, which avoids taking the write lock. Returns `None` if the claim has to
/// write, for example because there is a job to lease.
pub(crate) fn precheck(db: &Session<'_>, claim: &Claim) -> rusqlite::Result<Option<Claims>> {
    block_on(planner::precheck(SqliteClaim::new(db), claim))
}

struct SqliteClaim<'a, 'c> {
    db: &'a Session<'c>,
    /// Whether any waiting job, of any type, had a group when `survey` last ran. Deferred and blocked jobs don't count.
    has_groups: bool,
    /// The [`padded_rules`] of each type that this claim has leased a job of.
    rules: RefCell<BTreeMap<JobType, String>>,
}

impl<'a, 'c> SqliteClaim<'a, 'c> {
    fn new(db: &'a Session<'c>) -> Self {
        Self { db, has_groups: false, rules: RefCell::default() }
    }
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
        let found = self.tx().first(READ, &[&job], |row| claimed::read(row, job_type, claim, now)).await?;
        let Some(leased) = found else {
            claimed::cancel_unleasable(self.db, &[job]).await?;
            return Ok(None);
        };

        let until = now.after(claim.lease).as_millis();
        let mut rules = self.rules.borrow_mut();
        let rules = rules.entry(job_type.clone()).or_insert_with(|| padded_rules(claim, job_type));
        let params =
            params![job.seq(), leased.lease.token, until, claim.worker.as_str(), now.as_millis(), rules.as_str()];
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

    fn last_parent_owner(&self) -> String {
        self.db.last_parent_owner().clone()
    }

    fn set_last_parent_owner(&self, owner: String) {
        *self.db.last_parent_owner() = owner;
    }
}
