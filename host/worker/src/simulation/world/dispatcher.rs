//! The loop of a dispatcher: carries out what its state machine decides.

use super::*;

impl World<'_> {
    /// Lets the dispatcher act if an event has reached it.
    pub(super) fn act(&mut self, daemon: usize) {
        let now = self.instant();
        let mut has_acted = false;
        while let Some(process) = &mut self.daemons[daemon]
            && process.must_act
        {
            process.must_act = false;
            has_acted = true;
            let mut actions = std::mem::take(&mut process.actions);
            process.dispatch.act(now, &mut actions);
            for action in actions.drain(..) {
                self.perform(daemon, action);
            }
            let Some(process) = &mut self.daemons[daemon] else { return };
            process.actions = actions;
        }
        if has_acted {
            self.arm(daemon);
        }
    }

    /// Schedules the next wake-up of the dispatcher.
    fn arm(&mut self, daemon: usize) {
        let now = self.instant();
        let base = self.base;
        let Some(process) = &mut self.daemons[daemon] else { return };
        let Some(wake_at) = process.dispatch.wake_at(now) else { return };
        let wake_at = (wake_at.max(now) - base) + Duration::from_micros(1);
        if process.next_wake.is_none_or(|next| wake_at < next) {
            process.next_wake = Some(wake_at);
            self.schedule_in(daemon, wake_at - self.now, ProcessEvent::Wake);
        }
    }

    fn perform(&mut self, daemon: usize, action: Action) {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        match action {
            Action::Claim(number, claim) => self.call(daemon, Call::Claim(number, claim)),
            Action::StartLongPoll(number, claim) => process.long_poll = Some((number, claim)),
            Action::Withdraw(number) => {
                if process.long_poll.take().is_some() {
                    process.take(Event::Withdrawn(number), now);
                }
            }
            Action::Start(job) => {
                process.open += 1;
                process.busy_since = self.now;
                process.unpolled.insert(key(&job.lease), kind_of(&job));
                // One task in a hundred starts late, as it would on an overloaded runtime.
                let is_delayed = self.rng.u8(0..100) == 0;
                let delay = self.micros(if is_delayed { 1..2_500_000 } else { 1..300 });
                self.schedule_in(daemon, delay, ProcessEvent::FirstPoll(Box::new(job)));
            }
            Action::Unclaim(leases) => {
                process.open += 1;
                self.call(daemon, Call::Unclaim(leases));
            }
        }
    }

    pub(super) fn claimed(&mut self, daemon: usize, number: u64, asked: Instant, claims: Option<Claims>) {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        let mut earlier = Vec::new();
        for job in claims.iter().flat_map(|claims| &claims.jobs) {
            if let Some(guest) = process.leases.add(&job.lease, asked, LEASE) {
                earlier.push(guest);
            }
            process.promises.insert(key(&job.lease), asked + LEASE);
        }
        process.take(Event::Claimed(number, claims), now);
        self.end_idle_pause(daemon);
        for key in earlier {
            self.stop_soon(daemon, key, Duration::ZERO);
        }
    }
}
