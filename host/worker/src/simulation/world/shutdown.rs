//! The shutdown of a daemon.

use super::*;

impl World<'_> {
    pub(super) fn stop(&mut self, daemon: usize, grace: Duration, down: Duration) {
        let now = self.instant();
        let since = self.now;
        let Some(process) = &mut self.daemons[daemon] else { return };
        if process.stopping.is_some() || process.frozen_until.is_some_and(|until| until > since) {
            return;
        }
        let machine = Shutdown::begin(grace, now);
        process.stopping = Some(Stopping { machine, since, grace, down, has_closed: false });
        process.take(Event::Stop, now);
        self.act(daemon);
        self.schedule_in(daemon, grace, ProcessEvent::StopTick);
    }

    pub(super) fn stop_event(&mut self, daemon: usize, event: StopEvent) -> Check {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        let Some(stopping) = &mut process.stopping else { return Ok(()) };
        match stopping.machine.on(event, now) {
            StopAction::Wait => Ok(()),
            StopAction::StopGuests => {
                stopping.has_closed = true;
                let wake_at = stopping.machine.wake_at().unwrap_or(now);
                let guests = process.leases.close();
                for key in guests {
                    self.stop_soon(daemon, key, Duration::ZERO);
                }
                self.schedule_in(daemon, wake_at - now, ProcessEvent::StopTick);
                Ok(())
            }
            StopAction::Leave => self.leave(daemon),
        }
    }

    pub(super) fn stop_if_ended(&mut self, daemon: usize) -> Check {
        let Some(process) = &self.daemons[daemon] else { return Ok(()) };
        if process.stopping.is_some() && process.open == 0 && process.dispatch.is_shut_down() {
            return self.stop_event(daemon, StopEvent::AllEnded);
        }
        Ok(())
    }

    /// The process ends after a shutdown.
    fn leave(&mut self, daemon: usize) -> Check {
        let Some(process) = self.daemons[daemon].take() else { return Ok(()) };
        let Some(stopping) = process.stopping else { return Ok(()) };
        self.lives[daemon] += 1;
        self.schedule(self.now + stopping.down, WorldEvent::Restart(daemon));
        let took = self.now - stopping.since;
        let was_frozen = process.frozen_until.is_some_and(|until| until > stopping.since);
        if took > stopping.grace + Duration::from_secs(1) && !was_frozen {
            return Err(format!("I13: a stop with a grace of {:?} took {took:?}", stopping.grace));
        }
        let left = self.running_of(&process.name).count();
        let had_fault = self.fault_until + RECOVERY > stopping.since || was_frozen;
        // An attempt whose task was delayed past the end of the shutdown never ran, so it couldn't unclaim its job.
        if left > process.unpolled.len() && !had_fault {
            return Err(format!("I13: {} left {} jobs running", process.name, left));
        }
        if left > 0 {
            self.dead_workers.insert(process.name, DeadWorker { notes: Some(process.notes), died_at: self.now });
        }
        Ok(())
    }
}
