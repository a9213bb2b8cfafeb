//! Claim: pending, failed → running.
//!
//! This is the planner, which decides what to lease on both databases. [`ClaimBackend`] has the statements that differ.
//! `docs/design/queue.md` follows an example through the stages of [`claim`].

use std::collections::{HashMap, VecDeque};

use super::backend::{ClaimBackend, ClaimPosition, Pick, Scan, Survey};
use super::gates::Admission;
use super::tenant_limits::TenantLimits;
use super::type_claim::{self, TypeClaim};
use super::{deferred, rates};
use crate::ops::lifecycle::children;
use crate::ops::set_aside;
use crate::sql::Result;
use crate::{Claim, Claimed, Claims, Exhausted, JobType, Timestamp, Turns};

/// A claim returns early after failing to lease this many jobs, so that its transaction stays short.
const MAX_MISSES: usize = 100;

/// Leases the due jobs that `claim` asks for, as far as pauses and limits allow.
pub(crate) async fn claim(mut db: impl ClaimBackend, claim: &Claim) -> Result<Claims> {
    // 1. Survey the queue, and release the children of parents that have finished.
    let mut survey = take_survey(&mut db, claim).await?;
    let mut children = children::Update::default();
    if survey.has_changed_parents {
        children = children::update(db.tx()).await?;
        survey = take_survey(&mut db, claim).await?;
    }

    // 2. Admit the types that are neither paused nor throttled.
    let mut plan = Plan::admit(&db, claim, survey).await?;
    for of_type in &mut plan.types {
        of_type.has_locked = children.has_locked;
    }

    // 3. Make the deferred jobs of those types claimable again, if they have become due.
    if plan.promote(&db).await? {
        survey = take_survey(&mut db, claim).await?;
        plan.reread_next_deferred(&db).await?;
    }

    // 4. Read the first due jobs of each type.
    type_claim::read_first_jobs(&db, &mut plan.types, claim.slots, survey).await?;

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
        type_claim::read_first_jobs(&db, std::slice::from_mut(of_type), claim.slots, survey).await?;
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
            exhausted.push(type_claim::report_throttled(db, &job_type, until, survey).await?);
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
