//! The interface between the [claim planner](super::claim) and a database.

use std::collections::VecDeque;

use crate::policy::round_robin::{Cursor, Head};
use crate::sql::{Result, Tx};
use crate::{Claim, Claimed, JobRef, JobType, Timestamp, Want};

/// The statements of a claim that differ between the databases. A value lives for one claim.
///
/// On SQLite a statement is cheap and nobody else writes, so jobs are read as they are needed and leased one by one.
/// On PostgreSQL a statement costs a round trip and other daemons claim concurrently, so jobs are read and leased in
/// batches, and locked rows are skipped.
pub(crate) trait ClaimBackend {
    /// What the backend remembers between two reads of a [`Scan`].
    type ScanState: Default;

    /// Whether jobs without a group are leased together, by [`Self::lease_batch`], after all of them have been picked.
    const BATCHES_LEASES: bool;

    fn tx(&self) -> &dyn Tx;

    /// Checks for pauses, limits, changed parents and the other rare conditions in a [`Survey`]. The planner calls this
    /// again whenever it has made more jobs claimable.
    ///
    /// If any type or tenant in `claim` has limits or groups, this method must also take a lock that makes other claims
    /// for such types wait until the transaction ends. Otherwise, concurrent claims could together exceed a limit
    /// (I16).
    async fn survey(&mut self, claim: &Claim) -> Result<Survey>;

    /// Returns `false` if the latest survey has shown that the type has no claimable job with a group.
    fn may_have_groups(&self, job_type: &JobType) -> bool;

    /// Returns when the type's earliest [deferred](super::deferred) job is due. The answer may date from the latest
    /// survey.
    async fn next_deferred(&self, job_type: &JobType) -> Result<Option<Timestamp>>;

    /// Fills each empty scan with at least the first due job of its type, if there is one.
    async fn start_scans<'a>(
        &self,
        scans: impl Iterator<Item = (&'a Want, &'a mut Scan<Self::ScanState>)>,
        free_slots: usize,
    ) -> Result<()>
    where
        Self::ScanState: 'a;

    /// Reads more due jobs into `scan` if it has none left.
    ///
    /// The planner calls this only after [`Self::lease_one`], and never while it picks jobs for a batch. If a backend
    /// batches leases, its [`Self::start_scans`] must therefore read as many jobs as each type can take.
    async fn continue_scan(&self, _want: &Want, _scan: &mut Scan<Self::ScanState>, _free_slots: usize) -> Result<()> {
        Ok(())
    }

    /// Leases one job. Returns `None` if the job is locked or no longer waiting, or if it had to be
    /// [cancelled](super::claimed::cancel_unleasable).
    async fn lease_one(&self, claim: &Claim, job_type: &JobType, job: JobRef) -> Result<Option<Claimed>>;

    /// Leases the picked jobs, and returns them in claim order. If a picked job is locked, a later job of the same type
    /// and priority may take its place, or fewer jobs may be returned. It is called only if [`Self::BATCHES_LEASES`] is
    /// set.
    async fn lease_batch(&self, _claim: &Claim, _picks: &[Pick]) -> Result<Vec<Claimed>> {
        Ok(Vec::new())
    }

    /// Notes that locked rows have kept this claim from leasing or releasing any job. Its commit must then not count as
    /// a change to the queue, or it would cause the next claim at once.
    fn note_stalled(&self) {}

    /// Returns where the previous claim left the round-robin over the type's groups.
    fn round_robin_position(&self, job_type: &JobType) -> Cursor;

    /// Remembers the position for the next claim. It is kept in memory, and isn't part of the transaction.
    fn set_round_robin_position(&self, job_type: JobType, cursor: Cursor);

    /// Returns whose changed parent the previous claim handled last.
    fn last_parent_owner(&self) -> String;

    /// Remembers the owner for the next claim. It is kept in memory, and isn't part of the transaction.
    fn set_last_parent_owner(&self, owner: String);
}

/// The rare conditions that give a claim extra work. One short statement checks them all, so that the usual claim skips
/// the queries for each.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Survey {
    /// Whether any type is paused or has limits.
    pub(crate) has_type_states: bool,
    /// Whether any parent has changed and its children haven't been updated yet.
    pub(crate) has_changed_parents: bool,
    /// Whether any group is barred from starting jobs for a while, because one of its jobs failed and asked for a delay
    /// before the retry (see `hold_group_on_retry_after`). Such groups are listed in `jobs__holds`.
    pub(crate) has_group_holds: bool,
    /// Whether the clock has been set back since a rate limit was last used.
    pub(crate) is_clock_set_back: bool,
}

/// A waiting job's place in claim order (I7): highest priority first, then by due time, then by insertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClaimPosition {
    /// The priority is negated so that the derived order puts the highest first.
    pub(crate) inverse_priority: i64,
    pub(crate) scheduled_at: Timestamp,
    pub(crate) seq: i64,
}

impl ClaimPosition {
    pub(crate) fn of(head: Head) -> Self {
        Self { inverse_priority: -head.priority, scheduled_at: head.scheduled_at, seq: head.job.seq() }
    }

    pub(crate) fn priority(self) -> i64 {
        -self.inverse_priority
    }

    pub(crate) fn job(self) -> JobRef {
        JobRef::from_seq(self.seq)
    }
}

/// What a claim has read of one type's jobs that have no group.
#[derive(Default)]
pub(crate) struct Scan<S> {
    /// The due jobs that the claim hasn't taken yet, in claim order.
    pub(crate) due: VecDeque<ClaimPosition>,
    /// Whether the type has no due job beyond those that were read.
    pub(crate) is_complete: bool,
    /// Whether the scan leaves out the jobs that other transactions have locked. It then has to lock the jobs that it
    /// reads, so this is set only after a locked job has been met.
    pub(crate) skips_locked: bool,
    /// The earliest due time among the future jobs that the scan has met.
    pub(crate) next_due: Option<Timestamp>,
    /// The future jobs that the scan has met, if deferring them would speed up later scans.
    pub(crate) to_defer: Vec<JobRef>,
    pub(crate) state: S,
}

impl<S> Scan<S> {
    /// Records that the scan has met a job that isn't due until `scheduled_at`.
    pub(crate) fn note_future_job(&mut self, scheduled_at: Timestamp) {
        self.next_due = Some(self.next_due.map_or(scheduled_at, |known| known.min(scheduled_at)));
    }
}

/// A job that the planner has chosen for [`ClaimBackend::lease_batch`].
pub(crate) struct Pick {
    pub(crate) job_type: JobType,
    #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only PostgreSQL batches leases"))]
    pub(crate) position: ClaimPosition,
    /// The job's index among all the jobs that the claim returns.
    pub(super) index: usize,
}
