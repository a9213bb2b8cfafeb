//! Guests: how long they run and how they end.

use super::*;

/// The timeout of a guest that hangs.
const TIMEOUT: Duration = Duration::from_secs(2);

/// How long two attempts of one job may overlap under the same daemon, which stops the earlier attempt at once.
const MAX_OVERLAP_HERE: Duration = Duration::from_millis(20);

/// How long two attempts of one job may overlap under different daemons. The earlier attempt's daemon only finds out at
/// its next heartbeat.
const MAX_OVERLAP_ELSEWHERE: Duration = Duration::from_millis(600);

/// The percentage of guests that complete their job.
const COMPLETES: u32 = 75;

impl World<'_> {
    pub(super) fn start_attempt(&mut self, daemon: usize, job: Claimed) -> Check {
        let now = self.instant();
        let key = key(&job.lease);
        let kind = kind_of(&job);
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        process.unpolled.remove(&key);
        match process.leases.start(&job.lease, &key, now) {
            Start::Go => {}
            Start::Lost => {
                process.open -= 1;
                process.leases.remove(&job.lease);
                process.take(Event::NotStarted(job.job_type), now);
                return Ok(());
            }
            Start::TooLate => {
                process.take(Event::NotStarted(job.job_type), now);
                self.call(daemon, Call::Unclaim(vec![job.lease]));
                return Ok(());
            }
        }
        self.check_start(daemon, &job)?;
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        process.notes.insert(key);
        self.started.insert(key);
        let steps = GuestSteps::default();
        process.guests.insert(key, Guest { job, kind, started: now, end_by: None, steps });
        self.supersede(daemon, key);
        self.check_slots(daemon, kind)?;
        let duration = match self.chance(key) {
            97.. => TIMEOUT,
            _ => self.micros(TYPES[kind].micros.clone()),
        };
        self.schedule_in(daemon, duration, ProcessEvent::GuestEnds(key));
        self.advance_steps(daemon, key)
    }

    /// Checks that a starting guest has a valid lease (I3), and that its daemon hasn't stopped its guests (I13).
    fn check_start(&self, daemon: usize, job: &Claimed) -> Check {
        let Some(process) = &self.daemons[daemon] else { return Ok(()) };
        if process.promises.get(&key(&job.lease)).is_none_or(|until| *until <= self.instant()) {
            return Err(format!("I3: the guest of {} starts on a lease that has run out", job.id));
        }
        if process.stopping.as_ref().is_some_and(|stopping| stopping.has_closed) {
            return Err("I13: a guest starts after all guests were stopped".into());
        }
        Ok(())
    }

    /// Sets a deadline for any earlier attempt of the job that is still running, which happens after a cancel and a
    /// retry.
    fn supersede(&mut self, daemon: usize, (job, token): Key) {
        let now = self.now;
        for (other, process) in self.daemons.iter_mut().enumerate() {
            let max = if other == daemon { MAX_OVERLAP_HERE } else { MAX_OVERLAP_ELSEWHERE };
            for (_, guest) in process.iter_mut().flat_map(|process| process.guests.range_mut((job, 0)..(job, token))) {
                guest.end_by = Some(guest.end_by.unwrap_or(Duration::MAX).min(now + max));
            }
        }
    }

    /// Checks that a daemon runs no more guests than it has slots, and that the type `kind` stays within its limit.
    fn check_slots(&self, daemon: usize, kind: usize) -> Check {
        let Some(process) = &self.daemons[daemon] else { return Ok(()) };
        // Compare with the most slots that the daemon can have had, because guests from before a resize may still run.
        let running = process.guests.len();
        let slots = process.capacity.slots.max(self.script.slots[daemon]).max(6);
        if running > slots {
            return Err(format!("slots: {running} guests run in {slots} slots"));
        }
        let running = process.running_of(kind);
        let limit = TYPES[kind].limit.unwrap_or(usize::MAX);
        if running > limit {
            return Err(format!("slots: {running} guests of `{}` run, {limit} may", TYPES[kind].name));
        }
        Ok(())
    }

    /// Returns whether a guest is going to complete, but has to finish its steps first.
    pub(super) fn waits_for_steps(&self, daemon: usize, key: Key) -> bool {
        let guest = self.daemons[daemon].as_ref().and_then(|process| process.guests.get(&key));
        guest.is_some_and(|guest| self.chance(key) < COMPLETES && !guest.steps.are_done(guest.kind))
    }

    /// Returns a number from 0 to 99 that decides how an attempt ends. It depends only on the seed and the attempt.
    pub(super) fn chance(&self, (job, token): Key) -> u32 {
        let mix = (job.seq() as u64) << 20 | token as u64;
        Rng::with_seed(self.script.seed ^ mix.wrapping_mul(0x9e37_79b9_7f4a_7c15)).u32(0..100)
    }

    pub(super) fn guest_ends(&mut self, daemon: usize, key: Key, end: Option<End>) -> Check {
        let now = self.instant();
        let chance = self.chance(key);
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        let Some(Guest { job, started, end_by, .. }) = process.guests.remove(&key) else { return Ok(()) };
        let blocked_until = self.stalled_until.max(process.frozen_until.unwrap_or_default()) + MAX_OVERLAP_ELSEWHERE;
        if let Some(end_by) = end_by
            && self.now > end_by
            && self.now > blocked_until
        {
            let late = self.now - end_by;
            return Err(format!("overlap: an attempt of {} went on beside the next one, {late:?} too long", job.id));
        }
        let end = end.unwrap_or_else(|| match chance {
            0..COMPLETES => End::Completed(String::new()),
            COMPLETES..87 => End::Failed { message: String::new(), after: None },
            87..89 => End::Fatal(String::new()),
            89..93 => End::Snoozed(Duration::from_millis(100)),
            93..97 => End::Trapped(String::new()),
            _ => End::TimedOut(String::new()),
        });
        process.take(Event::Ended { job_type: job.job_type.clone(), took: now - started }, now);
        let tries =
            Tries { attempt: job.attempt, forgiven: 0, max_attempts: job.max_attempts, earlier: &[], warm: false };
        let verdict = decide(end, tries, &self.type_options, 0.5);
        self.call(daemon, Call::End(Box::new(job), verdict));
        Ok(())
    }

    pub(super) fn stop_guest(&mut self, daemon: usize, key: Key) -> Check {
        self.guest_ends(daemon, key, Some(End::Stopped))
    }

    pub(super) fn stop_soon(&mut self, daemon: usize, key: Key, after: Duration) {
        let delay = after + self.micros(1..10_000);
        self.schedule_in(daemon, delay, ProcessEvent::StopGuest(key));
    }
}
