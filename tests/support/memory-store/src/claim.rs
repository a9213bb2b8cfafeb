//! Leases due jobs, subject to pauses and limits.

use std::collections::BTreeSet;
use std::ops::Bound;

use jobq_queue::policy::limits::Gate;
use jobq_queue::policy::round_robin::RoundRobin;
use jobq_queue::{AttemptRules, Claim, Claimed, Claims, Exhausted, JobType, Lease, Status, Timestamp, Turns, Want};

use crate::gates::GroupsOfType;
use crate::indexes::ClaimPosition;
use crate::table::Table;

impl Table {
    /// Leases due jobs, ordered by priority, then the turns of tenants, then due time, then insertion.
    pub fn claim(&mut self, claim: &Claim, now: Timestamp) -> Claims {
        self.follow_clock(now);
        self.resolve_dependencies(now);
        let mut types: Vec<TypeClaim> = Vec::with_capacity(claim.wants.len());
        let mut reply = Claims::default();
        let mut turns = self.restricted_turns(claim, now);
        for want in claim.wants.iter().filter(|want| want.is_open(claim.slots)) {
            if self.paused_until(want.job_type.as_str(), now).is_none()
                && let Some((name, turn)) = turns.of(want.job_type.as_str())
                && let Gate::Closed(until) = self.tenant_gate(name, turn.quota, now)
            {
                reply.exhausted.push(closed_until(&want.job_type, until, now, until.is_some()));
                continue;
            }
            let is_repeated = types.iter().any(|found| found.want.job_type == want.job_type);
            if !is_repeated && let Some(found) = self.open(want, claim.slots, Some(claim.changes), now, &mut reply) {
                types.push(found);
            }
        }

        let mut free = claim.slots;
        while let Some((found, position)) = next(&mut types, &turns, free) {
            if let Some(claimed) = self.lease(position, &found.want, claim, now) {
                reply.jobs.push(claimed);
            }
            self.count_start(position.job, now);
            if let Some((name, turn)) = turns.of(found.want.job_type.as_str()) {
                self.count_tenant_start(name, turn.quota, now);
            }
            turns.take(found.want.job_type.as_str());
            found.take(position, &mut free);
            if found.want.slots > 0 || found.want.ahead > 0 {
                found.advance(self, now);
            }
        }

        for found in types {
            if let Some(exhausted) = self.exhausted(&found, now) {
                reply.exhausted.push(exhausted);
            }
            self.round_robin_positions.insert(found.want.job_type, found.round_robin.end());
        }
        reply
    }

    /// Returns whether a claim for `job_type` would lease a job now.
    pub fn has_claimable(&self, job_type: &JobType, now: Timestamp) -> bool {
        let want = Want { job_type: job_type.clone(), slots: 1, ahead: 0 };
        let mut ignored = Claims::default();
        self.open(&want, 1, None, now, &mut ignored).is_some_and(|found| found.first().is_some())
    }

    /// Starts reading the waiting jobs of a type.
    ///
    /// Returns `None` if the type is paused, throttled or has nothing to claim. `reply` then gets the time at which to
    /// try again, if that is known.
    fn open(
        &self,
        want: &Want,
        free: usize,
        changes: Option<u64>,
        now: Timestamp,
        reply: &mut Claims,
    ) -> Option<TypeClaim> {
        if let Some(until) = self.paused_until(want.job_type.as_str(), now) {
            reply.exhausted.push(closed_until(&want.job_type, until, now, false));
            return None;
        }
        let has_waiting = self.indexes.waiting.get(want.job_type.as_str()).is_some_and(|waiting| !waiting.is_empty());
        let Some(limits) = self.limits.get(want.job_type.as_str()) else {
            if has_waiting {
                return Some(TypeClaim::open(self, want.clone(), changes, now));
            }
            reply.exhausted.push(closed_until(&want.job_type, None, now, false));
            return None;
        };
        reply.limited.push(want.job_type.clone());
        let usage = self.usage(want.job_type.as_str(), None);
        let want = Want { slots: want.slots.min(limits.total.capacity(usage, now)), ahead: 0, ..want.clone() };
        if want.is_open(free) {
            return Some(TypeClaim::open(self, want, changes, now));
        }
        if let Gate::Closed(until) = limits.total.gate(usage, now) {
            let is_throttled = until.is_some() && self.has_due(&want.job_type, now);
            reply.exhausted.push(closed_until(&want.job_type, until, now, is_throttled));
        }
        None
    }

    /// Reports that a type has nothing more to claim, and when that will change. Returns `None` if the type may still
    /// have a claimable job.
    fn exhausted(&self, found: &TypeClaim, now: Timestamp) -> Option<Exhausted> {
        let job_type = &found.want.job_type;
        if let Some(limits) = self.limits.get(job_type.as_str())
            && let Gate::Closed(until) = limits.total.gate(self.usage(job_type.as_str(), None), now)
        {
            let is_throttled = until.is_some() && self.has_due(job_type, now);
            return Some(closed_until(job_type, until, now, is_throttled));
        }
        let Gate::Closed(next_of_groups) = found.round_robin.gate() else { return None };
        if !found.is_exhausted {
            return None;
        }
        let next = found.next_due.into_iter().chain(next_of_groups).min();
        Some(closed_until(job_type, next, now, found.round_robin.is_throttled()))
    }

    fn has_due(&self, job_type: &JobType, now: Timestamp) -> bool {
        let mut waiting = self.indexes.waiting.get(job_type.as_str()).into_iter().flatten();
        waiting.any(|position| position.scheduled_at <= now)
    }

    fn lease(&mut self, position: ClaimPosition, want: &Want, claim: &Claim, now: Timestamp) -> Option<Claimed> {
        self.change(position.job, |row| {
            let of_type = claim.rules.get(&want.job_type).cloned().unwrap_or_default();
            row.rules = AttemptRules { lease: claim.lease, of_type };
            let resumed = row.resumed();
            let job = &mut row.job;
            let has_started = job.started_at.is_some();
            job.status = Status::Running;
            job.lease = now.as_millis().max(job.lease + 1);
            job.lease_until = Some(now.after(claim.lease));
            job.worker = Some(claim.worker.as_str().to_owned());
            job.started_at = Some(now);
            job.progress = None;
            Claimed {
                lease: Lease { job: position.job, token: job.lease, worker: claim.worker.clone() },
                lease_length: claim.lease,
                id: job.id.clone(),
                job_type: want.job_type.clone(),
                group: job.group.clone(),
                payload: Ok(job.payload.clone()),
                attempt: job.attempts.saturating_add(1),
                max_attempts: job.max_attempts,
                timeout: job.timeout,
                created_at: job.created_at,
                scheduled_at: job.scheduled_at,
                claimed_at: now,
                has_steps: row.has_steps,
                resumed,
                has_started,
                start_by: job.start_by,
                trace_parent: job.trace_parent.clone(),
                crashes: job.crashes,
            }
        })
    }
}

fn closed_until(job_type: &JobType, until: Option<Timestamp>, now: Timestamp, is_throttled: bool) -> Exhausted {
    Exhausted { job_type: job_type.clone(), next_in: until.map(|until| until.since(now)), is_throttled }
}

/// The progress of a claim through the waiting jobs of one type. Jobs with and without a group are read separately.
struct TypeClaim {
    /// The type, and how many more of its jobs the claim may take.
    want: Want,
    /// How far the search for jobs without a group has advanced through the index.
    at: ClaimPosition,
    /// The next due job without a group, which the claim hasn't taken yet.
    first: Option<ClaimPosition>,
    /// The earliest due time among the jobs without a group that were skipped because they aren't due yet.
    next_due: Option<Timestamp>,
    /// Whether every due job without a group has been taken.
    is_exhausted: bool,
    /// Chooses the next job among those that have a group.
    round_robin: RoundRobin,
}

impl TypeClaim {
    fn open(table: &Table, want: Want, changes: Option<u64>, now: Timestamp) -> Self {
        let last = table.round_robin_positions.get(&want.job_type).copied().unwrap_or_default();
        let round_robin = RoundRobin::new(groups(table, &want.job_type).quota, last, changes, now);
        let mut found =
            Self { want, at: ClaimPosition::FIRST, first: None, next_due: None, is_exhausted: false, round_robin };
        if let Some(until) = table.ungrouped_hold(found.want.job_type.as_str(), now) {
            found.next_due = Some(until);
            found.is_exhausted = true;
        }
        found.advance(table, now);
        found
    }

    fn first(&self) -> Option<ClaimPosition> {
        self.first.into_iter().chain(self.round_robin.first().map(ClaimPosition::of_head)).min()
    }

    fn take(&mut self, position: ClaimPosition, free: &mut usize) {
        self.want.take_one(free);
        if self.first == Some(position) {
            self.first = None;
        } else {
            self.round_robin.take();
        }
    }

    /// Finds the next due job with a group, and the next one without.
    fn advance(&mut self, table: &Table, now: Timestamp) {
        groups(table, &self.want.job_type).advance(&mut self.round_robin, self.want.slots + self.want.ahead);
        if self.first.is_none() && !self.is_exhausted {
            self.advance_ungrouped(table, table.indexes.waiting.get(self.want.job_type.as_str()), now);
        }
    }

    fn advance_ungrouped(&mut self, table: &Table, waiting: Option<&BTreeSet<ClaimPosition>>, now: Timestamp) {
        let is_grouped =
            |position: &ClaimPosition| table.rows.get(&position.job).is_some_and(|row| row.job.group.is_some());
        loop {
            let rest = (Bound::Excluded(self.at), Bound::Unbounded);
            let Some(position) = waiting.and_then(|waiting| waiting.range(rest).next()).copied() else {
                self.is_exhausted = true;
                return;
            };
            self.at = position;
            if is_grouped(&position) {
                continue;
            }
            if position.scheduled_at <= now {
                self.first = Some(position);
                return;
            }
            self.next_due = Some(self.next_due.map_or(position.scheduled_at, |known| known.min(position.scheduled_at)));
            // The remaining jobs of this priority are due even later, so skip to the next priority.
            self.at = position.end_of_priority();
        }
    }
}

fn groups<'t>(table: &'t Table, job_type: &'t JobType) -> GroupsOfType<'t> {
    let limits = table.limits.get(job_type.as_str()).copied().unwrap_or_default();
    GroupsOfType { table, job_type, quota: limits.per_group }
}

/// Returns the next job to lease, and its type. Only types that may take a job with `free` slots left are considered.
fn next<'t>(types: &'t mut [TypeClaim], turns: &Turns, free: usize) -> Option<(&'t mut TypeClaim, ClaimPosition)> {
    let mut candidates = Vec::new();
    for found in types.iter_mut().filter(|found| found.want.is_open(free)) {
        if let Some(position) = found.first()
            && let Some(place) = turns.place(found.want.job_type.as_str(), position.priority())
        {
            candidates.push(((place, position), found));
        }
    }
    let ((_, position), found) = candidates.into_iter().min_by_key(|(rank, _)| *rank)?;
    Some((found, position))
}
