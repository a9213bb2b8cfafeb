//! Claim: pending, failed → running.
//!
//! This is the planner, which decides what to lease on both databases. [`ClaimBackend`] has the statements that differ.
//! `docs/design/queue.md` follows an example through the stages of [`claim`].

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::time::Duration;

use super::backend::{ClaimBackend, ClaimPosition, Pick, Scan, Survey};
use super::gates::{Admission, Limited};
use super::groups::{self, GroupScan};
use super::tenant_limits::TenantLimits;
use super::{deferred, rates};
use crate::ops::lifecycle::{children, resumed};
use crate::ops::set_aside;
use crate::policy::limits::Gate;
use crate::policy::round_robin::RoundRobin;
use crate::sql::{Result, Tx};
use crate::{Claim, Claimed, Claims, Exhausted, JobRef, JobType, Timestamp, Turns, Want};

/// A claim returns early after failing to lease this many jobs, so that its transaction stays short.
const MAX_MISSES: usize = 100;

/// Leases the due jobs that `claim` asks for, as far as pauses and limits allow.
pub(crate) async fn claim(mut db: impl ClaimBackend, claim: &Claim) -> Result<Claims> {
    // 1. Survey the queue, and release the children of parents that have finished.
    let mut survey = take_survey(&mut db, claim).await?;
    let mut children = children::Update::default();
    if survey.has_changed_parents {
        let mut owner = db.last_parent_owner();
        children = children::update(db.tx(), &mut owner).await?;
        db.set_last_parent_owner(owner);
        survey = take_survey(&mut db, claim).await?;
    }

    // 2. Admit the types that are neither paused nor throttled.
    let mut plan = Plan::admit(&db, claim, survey).await?;
    for of_type in &mut plan.types {
        of_type.has_locked = children.has_locked;
    }

    // 3. Make the deferred jobs of those types claimable again, if they have become due.
    let has_promoted = plan.promote(&db).await?;
    if has_promoted {
        survey = take_survey(&mut db, claim).await?;
        plan.reread_next_deferred(&db).await?;
    }

    // 4. Read the first due jobs of each type.
    let changes = if has_promoted || children.has_changed { None } else { Some(claim.changes) };
    read_first_jobs(&db, &mut plan.types, claim.slots, survey, changes).await?;

    // 5. Lease jobs in claim order and by turns, and count the leased jobs against the rate limits.
    let mut jobs = plan.lease(&db, claim, claim.slots).await?;
    while let Some(free_slots) = plan.rescan_past_locked(&db, claim, &jobs).await? {
        jobs.extend(plan.lease(&db, claim, free_slots).await?);
    }
    for of_type in &mut plan.types {
        deferred::defer(db.tx(), of_type.jobs_to_defer()).await?;
        of_type.record_starts(db.tx(), &jobs).await?;
    }
    plan.tenants.record_starts(db.tx(), &jobs).await?;
    resumed::add_to(db.tx(), &mut jobs).await?;

    // 6. Report which types have nothing more to claim, and until when.
    let has_locked = children.has_locked || plan.types.iter().any(|of_type| of_type.has_locked);
    if has_locked && jobs.is_empty() && !children.has_changed {
        db.note_stalled();
    }
    let mut claims = plan.report(&db, jobs, survey).await?;
    if children.has_more {
        // Some children remain to be updated, and they may be of any type. No type is reported as exhausted, so that
        // the worker claims again.
        claims.exhausted.clear();
    }
    Ok(claims)
}

/// Runs a read-only version of [`claim`], so that an idle daemon can poll SQLite without taking the write lock. Returns
/// `None` if the claim has to write something, such as a lease. Otherwise, returns the claim's result.
pub(crate) async fn precheck(mut db: impl ClaimBackend, claim: &Claim) -> Result<Option<Claims>> {
    let survey = db.survey(claim).await?;
    if survey.has_changed_parents || survey.is_clock_set_back {
        return Ok(None);
    }

    let mut plan = Plan::admit(&db, claim, survey).await?;
    if plan.tenants.has_unstored_usage() {
        return Ok(None);
    }
    for of_type in &mut plan.types {
        if of_type.has_job_to_promote(db.tx().now()) {
            return Ok(None);
        }
        read_first_jobs(&db, std::slice::from_mut(of_type), claim.slots, survey, Some(claim.changes)).await?;
        if of_type.first().is_some() || of_type.jobs_to_defer().count() > deferred::TOLERATED {
            return Ok(None);
        }
    }
    plan.report(&db, Vec::new(), survey).await.map(Some)
}

/// Surveys the queue, and corrects the rate limits if the clock has been set back.
async fn take_survey(db: &mut impl ClaimBackend, claim: &Claim) -> Result<Survey> {
    let survey = db.survey(claim).await?;
    if survey.is_clock_set_back {
        rates::follow_clock(db.tx()).await?;
    }
    Ok(survey)
}

/// The state of the types that a claim asks for.
struct Plan<B: ClaimBackend> {
    /// The admitted types, which may lease jobs.
    types: Vec<TypeClaim<B>>,
    /// The types that are paused or throttled.
    exhausted: Vec<Exhausted>,
    /// The types that have limits and aren't paused. The worker is told about them, because their jobs are never
    /// prefetched.
    limited: Vec<JobType>,
    /// The types for which the latest batch leased fewer jobs than were picked.
    missed: Vec<JobType>,
    tenants: TenantLimits,
    /// Whose turn is next, and how many more jobs each tenant may get.
    turns: Turns,
}

impl<B: ClaimBackend> Plan<B> {
    async fn admit(db: &B, claim: &Claim, survey: Survey) -> Result<Self> {
        let admission = Admission::read(db.tx(), claim, survey).await?;

        let mut exhausted = admission.closed;
        for (job_type, until) in admission.throttled {
            exhausted.push(report_throttled(db, &job_type, until, survey).await?);
        }

        let mut types = Vec::with_capacity(admission.open.len());
        for (want, limited) in admission.open {
            let next_deferred = db.next_deferred(&want.job_type).await?;
            types.push(TypeClaim::new(want, limited, next_deferred));
        }
        let Admission { limited, tenants, .. } = admission;
        let turns = tenants.restrict(claim.turns.clone(), db.tx().now());
        Ok(Self { types, exhausted, limited, missed: Vec::new(), tenants, turns })
    }

    /// Makes the deferred jobs that have become due claimable again. Returns whether there were any.
    async fn promote(&mut self, db: &B) -> Result<bool> {
        let types = self.types.len();
        let mut has_promoted = false;
        for of_type in &mut self.types {
            if !of_type.has_job_to_promote(db.tx().now()) {
                continue;
            }
            if deferred::promote(db.tx(), &of_type.want.job_type, types).await? {
                has_promoted = true;
            } else {
                of_type.has_locked = true;
                of_type.next_deferred = None;
            }
        }
        Ok(has_promoted)
    }

    /// Looks up the earliest deferred job again, for each type whose due jobs have just been promoted.
    async fn reread_next_deferred(&mut self, db: &B) -> Result<()> {
        for of_type in &mut self.types {
            if of_type.has_job_to_promote(db.tx().now()) {
                of_type.next_deferred = db.next_deferred(&of_type.want.job_type).await?;
            }
        }
        Ok(())
    }

    /// Repeatedly leases the job that [comes next](next_job), until no type has both a due job and room for it.
    async fn lease(&mut self, db: &B, claim: &Claim, mut free_slots: usize) -> Result<Vec<Claimed>> {
        let mut jobs = Vec::new();
        let mut picks = Vec::new();
        let mut misses = 0;

        while misses < MAX_MISSES
            && let Some((of_type, position)) = next_job(&mut self.types, &self.turns, free_slots)
        {
            let leased = if of_type.scan.due.front() != Some(&position) {
                // Jobs with a group are never batched, because each lease decides which group's job comes next.
                of_type.lease_grouped(db, claim, &mut free_slots).await?
            } else if B::BATCHES_LEASES {
                of_type.pick_ungrouped(&mut free_slots);
                self.turns.take(of_type.want.job_type.as_str());
                picks.push(Pick { job_type: of_type.want.job_type.clone(), position, index: jobs.len() + picks.len() });
                continue;
            } else {
                of_type.lease_ungrouped(db, claim, &mut free_slots).await?
            };
            match leased {
                Some(job) => {
                    self.turns.take(job.job_type.as_str());
                    jobs.push(job);
                }
                None => misses += 1,
            }
        }

        if !picks.is_empty() {
            self.lease_picks(db, claim, &picks, &mut jobs).await?;
        }
        Ok(jobs)
    }

    /// Leases the picked jobs in one batch. `jobs` holds the jobs that were leased one by one, and the batch is merged
    /// into it in the order of the picks.
    async fn lease_picks(&mut self, db: &B, claim: &Claim, picks: &[Pick], jobs: &mut Vec<Claimed>) -> Result<()> {
        let mut batch: HashMap<JobType, VecDeque<Claimed>> = HashMap::new();
        for job in db.lease_batch(claim, picks).await? {
            batch.entry(job.job_type.clone()).or_default().push_back(job);
        }

        let mut misses = 0;
        for pick in picks {
            if let Some(job) = batch.get_mut(&pick.job_type).and_then(VecDeque::pop_front) {
                jobs.insert(pick.index - misses, job);
            } else {
                self.missed.push(pick.job_type.clone());
                misses += 1;
            }
        }
        Ok(())
    }

    /// Prepares to fill the slots that were meant for locked jobs, which would otherwise hold up the jobs behind them
    /// (I22). `leased` has the jobs that the claim has leased so far. Returns how many slots are still free, or `None`
    /// if no job was missed.
    async fn rescan_past_locked(&mut self, db: &B, claim: &Claim, leased: &[Claimed]) -> Result<Option<usize>> {
        let missed = std::mem::take(&mut self.missed);
        if missed.is_empty() {
            return Ok(None);
        }
        let free_slots = self.count_again(claim, leased, db.tx().now());

        let mut scans = Vec::new();
        for of_type in &mut self.types {
            if let Some(groups) = &mut of_type.groups {
                groups.advance(db.tx(), of_type.want.limit(free_slots)).await?;
            }
            if !missed.contains(&of_type.want.job_type) {
                continue;
            }
            if of_type.scan.skips_locked {
                // The claim had locked this job itself, so it was set aside or cancelled. The next claim continues.
                of_type.scan.is_complete = false;
            } else {
                of_type.has_locked = true;
                of_type.scan = Scan { skips_locked: true, ..Scan::default() };
                scans.push((&of_type.want, &mut of_type.scan));
            }
        }
        db.start_scans(scans.into_iter(), free_slots).await?;
        Ok(Some(free_slots))
    }

    /// Counts only the `leased` jobs against each type's `want` and the turns, and returns how many slots are free.
    fn count_again(&mut self, claim: &Claim, leased: &[Claimed], now: Timestamp) -> usize {
        let mut free_slots = claim.slots;
        self.turns = self.tenants.restrict(claim.turns.clone(), now);
        for of_type in &mut self.types {
            of_type.want = of_type.admitted.clone();
        }
        for job in leased {
            self.turns.take(job.job_type.as_str());
            if let Some(of_type) = self.types.iter_mut().find(|of_type| of_type.want.job_type == job.job_type) {
                of_type.want.take_one(&mut free_slots);
            }
        }
        free_slots
    }

    /// Builds the result, and saves each type's round-robin position for the next claim.
    async fn report(self, db: &B, jobs: Vec<Claimed>, survey: Survey) -> Result<Claims> {
        let Self { types, mut exhausted, limited, .. } = self;
        for of_type in types {
            if let Some(entry) = of_type.exhausted(db, survey).await? {
                exhausted.push(entry);
            }
            if let Some(groups) = of_type.groups {
                db.set_round_robin_position(of_type.want.job_type, groups.round_robin.end());
            }
        }
        let refusal = set_aside::newly_refused(db.tx()).await?;
        Ok(Claims { jobs, exhausted, limited, refusal })
    }
}

/// Returns the job to lease next, with its type: of the jobs with the highest priority, the first in claim order of the
/// owner whose turn it is. Only the types that have room for another job are considered.
fn next_job<'t, B: ClaimBackend>(
    types: &'t mut [TypeClaim<B>],
    turns: &Turns,
    free_slots: usize,
) -> Option<(&'t mut TypeClaim<B>, ClaimPosition)> {
    let candidates = types.iter_mut().filter(|of_type| of_type.want.is_open(free_slots)).filter_map(|of_type| {
        let position = of_type.first()?;
        let place = turns.place(of_type.want.job_type.as_str(), position.priority())?;
        Some((of_type, position, place))
    });
    let (of_type, position, _) = candidates.min_by_key(|&(_, position, place)| (place, position))?;
    Some((of_type, position))
}

/// How long a worker waits before it claims again, if locked rows may hide due jobs. Nothing announces that a lock has
/// been released.
pub(crate) const LOCKED_DELAY: Duration = Duration::from_millis(250);

/// The state of one job type during a claim.
///
/// A type's due jobs come from two sources. A [`Scan`] reads those without a group in claim order, and a [`GroupScan`]
/// serves those with a group round-robin. The type's next job is whichever of the two candidates comes first.
struct TypeClaim<B: ClaimBackend> {
    /// How many more jobs the type may take, after its limits have been applied.
    want: Want,
    /// The value of `want` before any job was taken.
    admitted: Want,
    limited: Option<Limited>,
    /// When the type's earliest deferred job is due.
    next_deferred: Option<Timestamp>,
    scan: Scan<B::ScanState>,
    /// `None` if the type is known to have no claimable job with a group.
    groups: Option<GroupScan>,
    /// Whether rows that another transaction has locked may hide due jobs of this type.
    has_locked: bool,
}

/// Starts the scans of `types`, so that each type knows its [first](TypeClaim::first) job. `changes` is as for
/// [`RoundRobin::new`].
async fn read_first_jobs<B: ClaimBackend>(
    db: &B,
    types: &mut [TypeClaim<B>],
    free_slots: usize,
    survey: Survey,
    changes: Option<u64>,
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
            let round_robin = RoundRobin::new(quota, db.round_robin_position(job_type), changes, db.tx().now());
            let mut groups = GroupScan::new(job_type.clone(), quota, survey, round_robin);
            groups.advance(db.tx(), of_type.want.limit(free_slots)).await?;
            of_type.groups = Some(groups);
        }
    }
    Ok(())
}

/// Reports a type that has reached its own limits. `until` is when its rate limit allows another start, or `None` if a
/// running job has to end first.
async fn report_throttled(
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
    read_first_jobs(db, std::slice::from_mut(&mut probe), 1, survey, None).await?;
    Ok(probe.first().is_some())
}

impl<B: ClaimBackend> TypeClaim<B> {
    fn new(want: Want, limited: Option<Limited>, next_deferred: Option<Timestamp>) -> Self {
        let admitted = want.clone();
        Self { want, admitted, limited, next_deferred, scan: Scan::default(), groups: None, has_locked: false }
    }

    fn has_job_to_promote(&self, now: Timestamp) -> bool {
        self.next_deferred.is_some_and(|due| due <= now)
    }

    /// Returns the job that this type would lease next.
    fn first(&self) -> Option<ClaimPosition> {
        let ungrouped = self.scan.due.front().copied();
        let grouped = self.groups.as_ref().and_then(|groups| groups.round_robin.first());
        ungrouped.into_iter().chain(grouped.map(ClaimPosition::of)).min()
    }

    /// Takes the first job without a group off the scan, and counts it against `want` and `free_slots`. The caller
    /// leases it later, in a batch.
    fn pick_ungrouped(&mut self, free_slots: &mut usize) {
        self.scan.due.pop_front();
        self.want.take_one(free_slots);
    }

    /// Leases the type's first due job that has no group, or returns `None` if that job can't be leased. If the type
    /// has room for more jobs, this also refills `scan` when it has run out.
    async fn lease_ungrouped(&mut self, db: &B, claim: &Claim, free_slots: &mut usize) -> Result<Option<Claimed>> {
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
    async fn lease_grouped(&mut self, db: &B, claim: &Claim, free_slots: &mut usize) -> Result<Option<Claimed>> {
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
    fn jobs_to_defer(&self) -> impl Iterator<Item = JobRef> {
        let grouped = self.groups.iter().flat_map(|groups| &groups.round_robin.not_due);
        self.scan.to_defer.iter().copied().chain(grouped.map(|head| head.job))
    }

    /// Counts this type's jobs among `leased` against the type's own limits.
    async fn record_starts(&mut self, tx: &dyn Tx, leased: &[Claimed]) -> Result<()> {
        let Some(limited) = &mut self.limited else { return Ok(()) };
        for job in leased {
            if job.job_type == self.want.job_type {
                limited.start(tx.now());
            }
        }
        limited.store(tx, &self.want.job_type).await
    }

    /// Reports when the type will have another job to claim. Returns `None` if it may have one now.
    async fn exhausted(&self, db: &B, survey: Survey) -> Result<Option<Exhausted>> {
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
