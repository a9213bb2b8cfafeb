//! The store: calls on their way to it, its failures, and its replies.

use super::steps::{StepCall, StepReply};
use super::*;

/// A call of a daemon to the store.
pub(super) enum Call {
    Claim(u64, Claim),
    Renew(Vec<Lease>),
    StaleLease(Vec<Lease>),
    /// Rescues the jobs of dead daemons and, with `true`, jobs whose leases have expired.
    Rescue(bool),
    End(Box<Claimed>, AttemptEnd),
    Unclaim(Vec<Lease>),
    Step(Box<StepCall>),
}

/// The response to a call. `None` or `false` means that the call failed or its response was lost.
pub(super) enum Reply {
    Claim(u64, Instant, Option<Claims>),
    Renew(Instant, Vec<Lease>, Option<Vec<StaleLease>>),
    StaleLease(Option<Vec<StaleLease>>),
    /// How many jobs were rescued, and whether any job runs now.
    Rescue(Option<(usize, bool)>),
    End(Box<Claimed>, AttemptEnd, bool),
    Unclaim(Vec<Lease>, bool),
    Step(Instant, Box<StepCall>, Option<StepReply>),
}

/// What happens to a call.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Succeeds,
    /// The transaction commits, but the daemon sees an error.
    LosesReply,
    Fails,
}

impl Fate {
    /// Returns what the daemon receives of a transaction's `result`.
    fn deliver<T>(self, result: Option<T>) -> Option<T> {
        if self == Self::Succeeds { result } else { None }
    }
}

impl World<'_> {
    pub(super) fn call(&mut self, daemon: usize, call: Call) {
        let asked = self.instant();
        let delay = self.micros(10..4_000);
        self.schedule_in(daemon, delay, ProcessEvent::Call(asked, Box::new(call)));
    }

    /// Executes a call as one transaction, unless the store fails. Dispatchers hear of it only if it adds work.
    pub(super) fn execute(&mut self, daemon: usize, asked: Instant, call: Call) -> Check {
        if self.locked_until > self.now {
            self.schedule(
                self.locked_until,
                WorldEvent::Of(daemon, self.lives[daemon], ProcessEvent::Call(asked, Box::new(call))),
            );
            return Ok(());
        }
        let fails = self.failing_until > self.now;
        let is_lost = self.losing_until > self.now && self.rng.bool();
        let fate = if fails {
            Fate::Fails
        } else if is_lost {
            Fate::LosesReply
        } else {
            Fate::Succeeds
        };
        let (store_reply, adds_work) = self.transact(asked, call, fate)?;
        if adds_work {
            self.notify_all();
        }
        let delay = self.micros(10..4_000);
        self.schedule_in(daemon, delay, ProcessEvent::Reply(Box::new(store_reply)));
        Ok(())
    }

    /// Executes a call unless it fails. Returns the response, and whether the call added work for the dispatchers.
    fn transact(&mut self, asked: Instant, call: Call, fate: Fate) -> Result<(Reply, bool), String> {
        let runs = fate != Fate::Fails;
        let has_reply = fate == Fate::Succeeds;
        let now = self.timestamp();
        Ok(match call {
            Call::Claim(number, claim) => {
                let claims = if runs { Some(self.table.claim(&claim, now)) } else { None };
                if let Some(claims) = &claims {
                    self.check_claim(&claim, claims)?;
                    if !claims.jobs.is_empty() {
                        self.wake_heartbeats();
                    }
                }
                if !has_reply {
                    self.orphans.extend(claims.iter().flat_map(|claims| &claims.jobs).map(|job| job.id.clone()));
                }
                (Reply::Claim(number, asked, fate.deliver(claims)), false)
            }
            Call::Renew(leases) => {
                let stale = if runs { Some(self.table.renew(&leases, now)) } else { None };
                (Reply::Renew(asked, leases, fate.deliver(stale)), false)
            }
            Call::StaleLease(leases) => {
                let stale = Some(self.table.stale(&leases));
                (Reply::StaleLease(fate.deliver(stale)), false)
            }
            Call::Rescue(rescues_expired) => {
                let rescued = if runs { self.rescue(rescues_expired, asked)? } else { Vec::new() };
                let store_reply = (rescued.len(), self.table.running().next().is_some());
                (Reply::Rescue(fate.deliver(Some(store_reply))), !rescued.is_empty())
            }
            Call::End(job, end) => {
                if runs {
                    self.end(&job, &end, now);
                }
                // A completion adds no work, unless it makes room under a limit for a throttled job.
                let makes_work = !matches!(end, AttemptEnd::Complete(_)) || TYPES[kind_of(&job)].gate != Gate::None;
                (Reply::End(job, end, has_reply), runs && makes_work)
            }
            Call::Step(call) => {
                let reply = if runs { Some(self.step_transaction(&call, now)?) } else { None };
                (Reply::Step(asked, call, fate.deliver(reply)), false)
            }
            Call::Unclaim(leases) => {
                if runs {
                    self.table.unclaim(&leases);
                }
                (Reply::Unclaim(leases, has_reply), runs)
            }
        })
    }

    fn end(&mut self, job: &Claimed, end: &AttemptEnd, now: Timestamp) -> AttemptWrite {
        let drops_steps = TYPES[kind_of(job)].steps > 0;
        let receipt = Receipt { drops_steps, ..Receipt::of(job, Duration::ZERO) };
        match end {
            AttemptEnd::Complete(result) => {
                self.table.complete(receipt, result.clone(), Vec::new(), now).expect("no follow-up is refused")
            }
            AttemptEnd::Withhold(_) => unreachable!("no simulated type has secrets"),
            AttemptEnd::Fail(failure) => self.table.fail(receipt, failure.clone(), now),
            AttemptEnd::Snooze(delay) => self.table.snooze(receipt, *delay, now),
            AttemptEnd::Continue(_) => self.table.continue_later(receipt, now),
            AttemptEnd::Requeue => self.table.requeue(receipt, now),
        }
    }

    /// Ends the attempts of dead workers, using their records of which guests started. With `rescues_expired`, also
    /// ends the attempts whose leases have expired.
    fn rescue(&mut self, rescues_expired: bool, asked: Instant) -> Result<Vec<Rescued>, String> {
        let now = self.timestamp();
        let proved = self.dead_workers.iter().filter(|(_, dead)| dead.notes.is_some());
        let dead: Vec<WorkerName> = proved.map(|(name, _)| name.clone()).collect();
        let dead_workers = &self.dead_workers;
        let living: BTreeMap<&WorkerName, &BTreeSet<Key>> =
            self.daemons.iter().flatten().map(|process| (&process.name, &process.notes)).collect();
        let has_started = |lease: &Lease| {
            let of_dead = dead_workers.get(&lease.worker).and_then(|dead| dead.notes.as_ref());
            let notes = of_dead.or_else(|| living.get(&lease.worker).copied());
            notes.is_none_or(|notes| notes.contains(&key(lease)))
        };
        let gone =
            LostAttempts { dead: &dead, crashes: &[], expired_by: rescues_expired.then_some(now), limit: usize::MAX };
        let rescued = self.table.rescue(gone, has_started, || 0.5, now);
        for job in &rescued {
            let Some(row) = self.table.find(&job.id) else { continue };
            let had_started = self.started.contains(&(row.reference, row.lease));
            if had_started != (job.status != Status::Pending) {
                return Err(format!(
                    "I15: {} was rescued as {}; had its guest started: {had_started}",
                    job.id, job.status
                ));
            }
            self.check_rescued(job, asked)?;
        }
        self.dead_workers.retain(|_, dead| dead.notes.is_none());
        Ok(rescued)
    }

    pub(super) fn on_reply(&mut self, daemon: usize, store_reply: Reply) -> Check {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        match store_reply {
            Reply::Claim(number, asked, claims) => self.claimed(daemon, number, asked, claims),
            Reply::Renew(asked, leases, stale) => self.renewed(daemon, asked, &leases, stale),
            Reply::StaleLease(stale) => self.checked(daemon, stale),
            Reply::Rescue(store_reply) => self.rescued(daemon, store_reply),
            Reply::End(job, _, true) => {
                process.open -= 1;
                process.leases.remove(&job.lease);
            }
            Reply::End(job, end, false) => {
                let again = ProcessEvent::Call(now, Box::new(Call::End(job, end)));
                self.schedule_in(daemon, Duration::from_millis(50), again);
            }
            Reply::Step(asked, call, reply) => self.on_step_reply(daemon, asked, call, reply)?,
            Reply::Unclaim(leases, true) => {
                process.open -= 1;
                leases.iter().for_each(|lease| process.leases.remove(lease));
            }
            Reply::Unclaim(leases, false) => {
                let again = ProcessEvent::Call(now, Box::new(Call::Unclaim(leases)));
                self.schedule_in(daemon, Duration::from_millis(100), again);
            }
        }
        self.act(daemon);
        self.stop_if_ended(daemon)
    }
}
