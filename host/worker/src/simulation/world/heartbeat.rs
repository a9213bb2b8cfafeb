//! The heartbeat of a daemon.

use jobq_queue::Outlook;

use super::*;

/// How long a guest may continue after its job was cancelled.
const GRACE_AFTER_CANCEL: Duration = Duration::from_secs(5);

impl World<'_> {
    pub(super) fn beat(&mut self, daemon: usize) {
        let wall = self.system_time();
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        process.next_beat = None;
        let beat = process.heartbeat.beat(wall, now);
        if beat.jump.is_some() {
            process.take(Event::Changed, now);
        }
        let leases = process.leases.all();
        if leases.is_empty() {
            if beat.renew {
                process.heartbeat.renewed(now);
            }
            self.after_check(daemon);
        } else {
            self.call(daemon, if beat.renew { Call::Renew(leases) } else { Call::StaleLease(leases) });
        }
    }

    /// The response to a renewal.
    pub(super) fn renewed(&mut self, daemon: usize, asked: Instant, leases: &[Lease], stale: Option<Vec<StaleLease>>) {
        let Some(process) = &mut self.daemons[daemon] else { return };
        if stale.is_some() {
            process.heartbeat.renewed(asked);
            process.leases.renewed(leases, asked);
            process.promises.extend(leases.iter().map(|lease| (key(lease), asked + LEASE)));
        }
        self.checked(daemon, stale);
    }

    /// The response to the query for stale leases.
    pub(super) fn checked(&mut self, daemon: usize, stale: Option<Vec<StaleLease>>) {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        match stale {
            None => process.heartbeat.failed(now),
            Some(stale) => self.stale(daemon, stale),
        }
        self.after_check(daemon);
    }

    /// The response to a rescue: how many jobs were rescued, and whether any job runs now.
    pub(super) fn rescued(&mut self, daemon: usize, reply: Option<(usize, bool)>) {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        match reply {
            None => process.heartbeat.failed(now),
            Some((rescued, has_running)) => {
                let is_idle = process.leases.all().is_empty() && !has_running;
                process.heartbeat.set_outlook(if is_idle { Outlook::Idle } else { Outlook::Running }, now);
                if rescued > 0 {
                    process.take(Event::Changed, now);
                }
            }
        }
        self.next_beat(daemon);
    }

    fn stale(&mut self, daemon: usize, stale: Vec<StaleLease>) {
        for StaleLease { lease, cancelled } in stale {
            let Some(process) = &mut self.daemons[daemon] else { return };
            if let Some(key) = process.leases.lost(&lease) {
                self.stop_soon(daemon, key, if cancelled { GRACE_AFTER_CANCEL } else { Duration::ZERO });
            }
        }
    }

    fn after_check(&mut self, daemon: usize) {
        let wall = self.system_time();
        let now = self.instant();
        let Some(process) = &self.daemons[daemon] else { return };
        if process.heartbeat.should_search(now) {
            self.call(daemon, Call::Rescue(process.heartbeat.may_rescue_expired(wall, now)));
        } else {
            self.next_beat(daemon);
        }
    }

    fn next_beat(&mut self, daemon: usize) {
        if let Some(process) = &mut self.daemons[daemon] {
            let pause = process.heartbeat.pause();
            process.next_beat = Some(self.now + pause);
            self.schedule_in(daemon, pause, ProcessEvent::Beat);
        }
    }

    /// A write to the queue brings the next heartbeat of an idle daemon forward.
    pub(super) fn end_idle_pause(&mut self, daemon: usize) {
        let Some(process) = &mut self.daemons[daemon] else { return };
        process.heartbeat.queue_changed();
        let pause = process.heartbeat.busy_pause();
        let is_later = process.next_beat.is_some_and(|next| next > self.now + pause);
        if process.heartbeat.is_idle() && is_later {
            process.next_beat = Some(self.now + pause);
            self.schedule_in(daemon, pause, ProcessEvent::Beat);
        }
    }
}
