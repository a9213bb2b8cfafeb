//! The invariants, checked after each claim and rescue, at intervals, and at the end of a history.

use super::*;
use jobq_queue::AttemptRules;

/// How long a slot may stay free while a due job could use it.
const MAX_IDLE_SLOT: Duration = Duration::from_millis(160);

/// How long the jobs of a dead daemon may wait until another daemon rescues them.
const MAX_RESCUE_DELAY: Duration = Duration::from_secs(1);

/// How long the jobs of a dead daemon may wait for a rescue if nothing proves that the daemon is dead. Its leases have
/// to expire first, and the rescuing daemon may wait for the length of one more lease.
const MAX_EXPIRY_DELAY: Duration = LEASE.saturating_mul(2);

impl World<'_> {
    /// Checks that a claim took only due jobs (I2), respected the limits (I16), and took no more than it asked for.
    pub(super) fn check_claim(&mut self, claim: &Claim, claims: &Claims) -> Check {
        self.check_limits(claims)?;
        for want in &claim.wants {
            let taken = claims.jobs.iter().filter(|job| job.job_type == want.job_type).count();
            if taken > want.slots + want.ahead {
                return Err(format!("claim: {taken} jobs of `{}` for {want:?}", want.job_type));
            }
        }
        let now = self.timestamp();
        match claims.jobs.iter().find(|job| self.table.find(&job.id).is_none_or(|row| row.scheduled_at > now)) {
            Some(job) => Err(format!("I2: job {} was claimed before its time", job.id)),
            None => Ok(()),
        }
    }

    /// Checks that a claim took no job of a paused type, and exceeded no concurrency or rate limit (I16).
    fn check_limits(&mut self, claims: &Claims) -> Check {
        let now = self.timestamp();
        if let Some(job) = claims.jobs.iter().find(|job| self.paused_until[kind_of(job)] > now) {
            return Err(format!("I16: {} was claimed while `{}` is paused", job.id, job.job_type));
        }
        for job in &claims.jobs {
            let kind = kind_of(job);
            let group = self.table.find(&job.id).and_then(|row| row.group.clone());
            let (quota, group) = match TYPES[kind].gate {
                Gate::Total => (TYPES[kind].limits().total, None),
                Gate::PerGroup if group.is_some() => (TYPES[kind].limits().per_group, group),
                Gate::PerGroup | Gate::None => continue,
            };
            let is_like = |row: &&jobq_queue::Job| {
                row.job_type == job.job_type.as_str() && (group.is_none() || row.group == group)
            };
            let running = self.table.running().filter(is_like).count();
            if quota.max_running.is_some_and(|max| running > max.get() as usize) {
                return Err(format!("I16: {running} jobs of `{}` run, group {group:?}", job.job_type));
            }
            let Some(rate) = quota.rate else { continue };
            let log = self.claimed_at.entry((kind, group)).or_default();
            log.push(now.as_millis());
            for (at, since) in log.iter().rev().enumerate() {
                let pace = (now.as_millis() - since) * i64::from(rate.starts.get()) / 1_000;
                if at as i64 + 1 > i64::from(rate.burst.get()) + pace {
                    return Err(format!("I16: {} starts of `{}` since {since}: {log:?}", at + 1, job.job_type));
                }
            }
        }
        Ok(())
    }

    /// Checks that `job` wasn't rescued from a daemon that is alive and was able to renew its leases (I3).
    pub(super) fn check_rescued(&self, job: &Rescued, asked: Instant) -> Check {
        let owner = self.daemons.iter().flatten().find(|process| Some(process.name.as_str()) == job.worker.as_deref());
        let Some(owner) = owner else { return Ok(()) };
        let could_renew = owner.frozen_until.is_none_or(|until| until + LEASE < self.now)
            && self.stalled_until < self.now
            && self.clock_set_at.is_none_or(|set_at| asked > set_at)
            && self.clock_swung_at.is_none_or(|swung_at| asked > swung_at + LEASE)
            && !self.orphans.contains(&job.id);
        if could_renew {
            return Err(format!(
                "I3: {} was rescued as {} although {} renews its leases",
                job.id, job.status, owner.name
            ));
        }
        Ok(())
    }

    pub(super) fn check(&mut self) -> Check {
        self.schedule(self.now + Duration::from_millis(40), WorldEvent::Check);
        if self.fault_until + RECOVERY > self.now {
            self.reset_busy_since();
            return Ok(());
        }
        self.check_dead_workers()?;
        if self.table.unfinished() == self.table.running().count() {
            self.reset_busy_since();
            return Ok(());
        }
        let now = self.now;
        let timestamp = self.timestamp();
        let due = self.kinds.each_ref().map(|job_type| self.table.has_claimable(job_type, timestamp));
        for process in self.daemons.iter_mut().flatten() {
            let taken = process.guests.len() + process.unpolled.len();
            let can_start = |kind: usize| {
                let limit = process.capacity.types.get(TYPES[kind].name).copied().unwrap_or(0);
                let has_slot = taken + process.reserve_against(kind) < process.capacity.slots;
                due[kind] && has_slot && process.taken_by(kind) < limit
            };
            let is_able =
                process.stopping.is_none() && process.frozen_until.is_none_or(|until| until + MAX_IDLE_SLOT < now);
            let is_free = (0..TYPES.len()).any(can_start);
            if !is_able || !is_free {
                process.busy_since = now;
            } else if now - process.busy_since > MAX_IDLE_SLOT {
                let kind = (0..TYPES.len()).find(|kind| can_start(*kind)).unwrap_or(0);
                return Err(format!(
                    "I14: {} has had a free slot for {:?} while `{}` jobs were due: {:?}",
                    process.name,
                    now - process.busy_since,
                    TYPES[kind].name,
                    process.dispatch
                ));
            }
        }
        Ok(())
    }

    /// Checks that the jobs of dead daemons are rescued in time, provided that another daemon is running.
    fn check_dead_workers(&self) -> Check {
        let able_since = |process: &Daemon| process.frozen_until.unwrap_or_default().max(process.started_at);
        let running = self.daemons.iter().flatten().filter(|process| process.stopping.is_none());
        let Some(able_since) = running.map(able_since).min() else { return Ok(()) };
        let now = self.timestamp();
        // A lease with a plausible expiry in the future can't be rescued yet, because its worker might be alive.
        let may_hold = |job: &jobq_queue::Job| {
            job.lease_until > Some(now) && job.lease_until <= Some(now.after(LEASE * AttemptRules::MAX_LEASE_FACTOR))
        };
        for (name, dead) in &self.dead_workers {
            let waited = self.now.saturating_sub(dead.died_at.max(able_since));
            let is_late = match dead.notes {
                Some(_) => waited > MAX_RESCUE_DELAY && self.running_of(name).next().is_some(),
                None => waited > MAX_EXPIRY_DELAY && self.running_of(name).any(|job| !may_hold(job)),
            };
            if is_late {
                return Err(format!("rescue: {name} died and its jobs were not rescued for {waited:?}"));
            }
        }
        Ok(())
    }

    /// The jobs that are leased by a worker.
    pub(super) fn running_of(&self, worker: &WorkerName) -> impl Iterator<Item = &jobq_queue::Job> {
        self.table.running().filter(|job| job.worker.as_deref() == Some(worker.as_str()))
    }

    pub(super) fn reset_busy_since(&mut self) {
        for process in self.daemons.iter_mut().flatten() {
            process.busy_since = self.now;
        }
    }

    pub(super) fn is_settled(&self) -> bool {
        self.table.unfinished() == 0 && self.daemons.iter().flatten().all(|process| process.guests.is_empty())
    }

    pub(super) fn dispatchers(&self) -> Vec<&Dispatch> {
        self.daemons.iter().flatten().map(|process| &process.dispatch).collect()
    }

    pub(super) fn unfinished(&self) -> String {
        format!("{} of {} jobs", self.table.unfinished(), self.ids.len())
    }

    /// Checks I1, I4, I6 and I15 after every job has ended.
    pub(super) fn final_check(&self) -> Check {
        if self.table.jobs().count() != self.ids.len() {
            return Err(format!(
                "I1: {} jobs were enqueued, {} are in the table",
                self.ids.len(),
                self.table.jobs().count()
            ));
        }
        self.table.jobs().try_for_each(|job| self.check_steps_deleted(job))?;
        self.table.jobs().try_for_each(|job| self.check_ledger(job))
    }

    fn check_ledger(&self, job: &jobq_queue::Job) -> Check {
        let ledger = self.table.attempts(&job.id);
        let counted = ledger.iter().filter(|entry| entry.outcome.is_failure() || entry.outcome == Outcome::Completed);
        if counted.count() != job.attempts as usize {
            return Err(format!("I4: {} has {} attempts, and its ledger says {ledger:?}", job.id, job.attempts));
        }
        let has_started = |entry: &&AttemptRecord| self.started.contains(&(job.reference, entry.lease));
        if let Some(entry) = ledger.iter().find(|entry| entry.outcome != Outcome::Cancelled && !has_started(entry)) {
            return Err(format!("I15: {} never started, and its ledger says {entry:?}", job.id));
        }
        let is_fatal = ledger.last().is_some_and(|entry| (87..89).contains(&self.chance((job.reference, entry.lease))));
        if job.status == Status::Dead && !is_fatal && Some(job.attempts) < job.max_attempts {
            return Err(format!("I6: {} is dead after {} of {:?} attempts", job.id, job.attempts, job.max_attempts));
        }
        Ok(())
    }
}
