//! The state of one job type during a [claim](super::claim).
//!
//! A type's due jobs come from two sources. A [`Scan`] reads those without a group in claim order, and a [`GroupScan`]
//! serves those with a group round-robin. The type's next job is whichever of the two candidates comes first.

use std::collections::BTreeMap;
use std::time::Duration;

use super::backend::{ClaimBackend, ClaimPosition, Scan, Survey};
use super::gates::Limited;
use super::groups::{self, GroupScan};
use crate::ops::set_aside;
use crate::policy::limits::Gate;
use crate::sql::{Result, Tx};
use crate::{Claim, Claimed, Exhausted, JobRef, JobType, Timestamp, Want};

/// How long a worker waits before it claims again, if locked rows may hide due jobs. Nothing announces that a lock has
/// been released.
pub(crate) const LOCKED_DELAY: Duration = Duration::from_millis(250);

pub(super) struct TypeClaim<B: ClaimBackend> {
    /// How many more jobs the type may take, after its limits have been applied.
    pub(super) want: Want,
    /// The value of `want` before any job was taken.
    pub(super) admitted: Want,
    limited: Option<Limited>,
    /// When the type's earliest deferred job is due.
    pub(super) next_deferred: Option<Timestamp>,
    pub(super) scan: Scan<B::ScanState>,
    /// `None` if the type is known to have no claimable job with a group.
    pub(super) groups: Option<GroupScan>,
    /// Whether rows that another transaction has locked may hide due jobs of this type.
    pub(super) has_locked: bool,
}

/// Starts the scans of `types`, so that each type knows its [first](TypeClaim::first) job.
pub(super) async fn read_first_jobs<B: ClaimBackend>(
    db: &B,
    types: &mut [TypeClaim<B>],
    free_slots: usize,
    survey: Survey,
) -> Result<()> {
    let mut holds = BTreeMap::new();
    if survey.has_group_holds {
        holds = groups::ungrouped_holds(db.tx(), types.iter().map(|of_type| &of_type.want.job_type).collect()).await?;
    }
    let mut scans = Vec::with_capacity(types.len());
    for of_type in &mut *types {
        match holds.get(of_type.want.job_type.as_str()) {
            Some(&until) => of_type.scan = Scan { is_complete: true, next_due: Some(until), ..Scan::default() },
            None => scans.push((&of_type.want, &mut of_type.scan)),
        }
    }
    db.start_scans(scans.into_iter(), free_slots).await?;

    for of_type in types {
        let job_type = &of_type.want.job_type;
        if db.may_have_groups(job_type) {
            let quota = of_type.limited.map(|limited| limited.limits.per_group).unwrap_or_default();
            let cursor = db.round_robin_position(job_type);
            let mut groups = GroupScan::new(job_type.clone(), quota, survey, cursor, db.tx().now());
            groups.advance(db.tx(), of_type.want.limit(free_slots)).await?;
            of_type.groups = Some(groups);
        }
    }
    Ok(())
}

/// Reports a type that has reached its own limits. `until` is when its rate limit allows another start, or `None` if a
/// running job has to end first.
pub(super) async fn report_throttled(
    db: &impl ClaimBackend,
    job_type: &JobType,
    until: Option<Timestamp>,
    survey: Survey,
) -> Result<Exhausted> {
    let waits_for_rate = until.is_some() && has_due_job(db, job_type, survey).await?;
    Ok(Exhausted::until(job_type, until, db.tx().now(), waits_for_rate))
}

/// Returns whether a claim would find a job of this type if the type had no limits.
async fn has_due_job(db: &impl ClaimBackend, job_type: &JobType, survey: Survey) -> Result<bool> {
    let want = Want { job_type: job_type.clone(), slots: 1, ahead: 0 };
    let mut probe = TypeClaim::new(want, None, db.next_deferred(job_type).await?);
    if probe.has_job_to_promote(db.tx().now()) {
        return Ok(true);
    }
    read_first_jobs(db, std::slice::from_mut(&mut probe), 1, survey).await?;
    Ok(probe.first().is_some())
}

impl<B: ClaimBackend> TypeClaim<B> {
    pub(super) fn new(want: Want, limited: Option<Limited>, next_deferred: Option<Timestamp>) -> Self {
        let admitted = want.clone();
        Self { want, admitted, limited, next_deferred, scan: Scan::default(), groups: None, has_locked: false }
    }

    pub(super) fn has_job_to_promote(&self, now: Timestamp) -> bool {
        self.next_deferred.is_some_and(|due| due <= now)
    }

    /// Returns the job that this type would lease next.
    pub(super) fn first(&self) -> Option<ClaimPosition> {
        let ungrouped = self.scan.due.front().copied();
        let grouped = self.groups.as_ref().and_then(|groups| groups.round_robin.first());
        ungrouped.into_iter().chain(grouped.map(ClaimPosition::of)).min()
    }

    /// Takes the first job without a group off the scan, and counts it against `want` and `free_slots`. The caller
    /// leases it later, in a batch.
    pub(super) fn pick_ungrouped(&mut self, free_slots: &mut usize) {
        self.scan.due.pop_front();
        self.want.take_one(free_slots);
    }

    /// Leases the type's first due job that has no group, or returns `None` if that job can't be leased. If the type
    /// has room for more jobs, this also refills `scan` when it has run out.
    pub(super) async fn lease_ungrouped(
        &mut self,
        db: &B,
        claim: &Claim,
        free_slots: &mut usize,
    ) -> Result<Option<Claimed>> {
        let Some(job) = self.scan.due.pop_front().map(ClaimPosition::job) else { return Ok(None) };
        let lease = db.lease_one(claim, &self.want.job_type, job);
        let leased = set_aside::one(db.tx(), "claim it", job, lease).await?.flatten();
        if leased.is_some() {
            self.want.take_one(free_slots);
        }
        if self.want.slots > 0 || self.want.ahead > 0 {
            db.continue_scan(&self.want, &mut self.scan, *free_slots).await?;
        }
        Ok(leased)
    }

    /// Leases the first due job of the group whose turn it is, or returns `None` if that job can't be leased. If the
    /// type has room for more jobs, this also advances the round-robin to the next job that may start.
    pub(super) async fn lease_grouped(
        &mut self,
        db: &B,
        claim: &Claim,
        free_slots: &mut usize,
    ) -> Result<Option<Claimed>> {
        let Some(groups) = &mut self.groups else { return Ok(None) };
        let Some(head) = groups.round_robin.first() else { return Ok(None) };
        let lease = db.lease_one(claim, &self.want.job_type, head.job);
        let leased = set_aside::one(db.tx(), "claim it", head.job, lease).await?;
        let is_locked = db.tx().is_remote() && matches!(leased, Some(None));
        let leased = leased.flatten();
        if is_locked {
            self.has_locked = true;
            groups.skip_locked(db.tx(), head).await?;
        } else if let Some((_, usage)) = groups.round_robin.take()
            && leased.is_some()
        {
            self.want.take_one(free_slots);
            groups.record_start(db.tx(), head.job, usage).await?;
        }
        if self.want.slots > 0 || self.want.ahead > 0 {
            groups.advance(db.tx(), self.want.limit(*free_slots)).await?;
        }
        Ok(leased)
    }

    /// Returns the jobs that the scans had to step over because they aren't due yet.
    pub(super) fn jobs_to_defer(&self) -> impl Iterator<Item = JobRef> {
        let grouped = self.groups.iter().flat_map(|groups| &groups.round_robin.not_due);
        self.scan.to_defer.iter().copied().chain(grouped.map(|head| head.job))
    }

    /// Counts this type's jobs among `leased` against the type's own limits.
    pub(super) async fn record_starts(&mut self, tx: &dyn Tx, leased: &[Claimed]) -> Result<()> {
        let Some(limited) = &mut self.limited else { return Ok(()) };
        for job in leased {
            if job.job_type == self.want.job_type {
                limited.start(tx.now());
            }
        }
        limited.store(tx, &self.want.job_type).await
    }

    /// Reports when the type will have another job to claim. Returns `None` if it may have one now.
    pub(super) async fn exhausted(&self, db: &B, survey: Survey) -> Result<Option<Exhausted>> {
        let job_type = &self.want.job_type;
        let now = db.tx().now();
        if let Some(limited) = &self.limited
            && let Gate::Closed(until) = limited.gate(now)
        {
            return report_throttled(db, job_type, until, survey).await.map(Some);
        }

        if !self.scan.is_complete || !self.scan.due.is_empty() {
            return Ok(None);
        }
        let round_robin = self.groups.as_ref().map(|groups| &groups.round_robin);
        let next_grouped = match round_robin.map(|round_robin| round_robin.gate()) {
            Some(Gate::Open) => return Ok(None),
            Some(Gate::Closed(until)) => until,
            None => None,
        };
        let next_unlocked = if self.has_locked { Some(now.after(LOCKED_DELAY)) } else { None };
        // `next` can be in the past, because a claim promotes only a limited number of the deferred jobs that are due.
        // The type isn't exhausted in that case.
        let next = [self.scan.next_due, next_grouped, self.next_deferred, next_unlocked].into_iter().flatten().min();
        if next.is_some_and(|next| next <= now) {
            return Ok(None);
        }

        let is_throttled = self.has_locked || round_robin.is_some_and(|round_robin| round_robin.is_throttled());
        Ok(Some(Exhausted::until(job_type, next, now, is_throttled)))
    }
}
