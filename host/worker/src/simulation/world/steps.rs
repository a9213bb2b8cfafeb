//! Simulates guests with steps. Each step has a side effect, which happens between the writes that begin and finish it.
//!
//! This module checks that a recorded value never changes, that no stale lease records a value, and that no attempt
//! repeats the effect of a finished step. It also checks that `interrupted` counts every earlier attempt whose effect
//! may have happened.

use jobq_queue::{StepBegin, StepFinish, StepWrite, StoredStep};
use jobq_sandbox::StepState;

use super::*;
use crate::machine::steps::{Next, StepCache};

/// A guest's call to the store about its current step.
pub(super) struct StepCall {
    lease: Lease,
    attempt: u32,
    step: usize,
    what: StepOperation,
}

#[derive(Clone, Copy)]
enum StepOperation {
    Load,
    Begin { position: u32 },
    Finish,
}

pub(super) enum StepReply {
    Loaded(Option<Vec<StoredStep>>),
    Written(StepWrite),
}

/// What really happened to a step, whatever the table says.
#[derive(Default)]
pub(super) struct ActualStep {
    /// The fencing tokens of the attempts that performed the step's effect.
    effects: BTreeSet<i64>,
    /// The fencing token of the attempt that recorded the step. The token is also the step's value.
    recorded: Option<i64>,
}

impl World<'_> {
    /// Goes on with the steps of a guest, until it has to wait for the store.
    pub(super) fn advance_steps(&mut self, daemon: usize, key: Key) -> Check {
        loop {
            let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
            let Some(guest) = process.guests.get_mut(&key) else { return Ok(()) };
            if guest.steps.are_done(guest.kind) {
                return Ok(());
            }
            let step = guest.steps.at;
            let has_steps = guest.job.has_steps;
            if guest.steps.cache.is_none() && has_steps {
                self.call_step(daemon, key, StepOperation::Load);
                return Ok(());
            }
            let cache = guest.steps.cache.get_or_insert_default();
            match cache.begin(&name(step)).map_err(|error| format!("steps: {error:?}"))? {
                Next::Replay(StepState::Finished(value)) => {
                    guest.steps.at += 1;
                    let recorded = self.truth(key, step).recorded;
                    if recorded.map(bytes) != Some(value) {
                        return Err(format!("steps: step {step} of {key:?} replays another value than {recorded:?}"));
                    }
                }
                Next::Replay(state) => return Err(format!("steps: no step is {state:?}")),
                Next::Write { position, earlier_tries } => {
                    guest.steps.interrupted = earlier_tries;
                    self.call_step(daemon, key, StepOperation::Begin { position });
                    return Ok(());
                }
            }
        }
    }

    fn call_step(&mut self, daemon: usize, key: Key, what: StepOperation) {
        let Some(process) = &self.daemons[daemon] else { return };
        let Some(guest) = process.guests.get(&key) else { return };
        let lease = guest.job.lease.clone();
        let attempt = guest.job.attempt;
        let step = guest.steps.at;
        self.call(daemon, Call::Step(Box::new(StepCall { lease, attempt, step, what })));
    }

    /// Executes a call as one transaction.
    pub(super) fn step_transaction(&mut self, call: &StepCall, now: Timestamp) -> Result<StepReply, String> {
        let StepCall { lease, attempt, step, what } = call;
        let name = name(*step);
        Ok(match what {
            StepOperation::Load => StepReply::Loaded(self.table.load_steps(lease)),
            StepOperation::Begin { position } => {
                let lease = lease.clone();
                let attempt = *attempt;
                let position = *position;
                let begin = StepBegin { lease, attempt, digest: None, name, parent: None, position };
                StepReply::Written(self.table.begin_step(begin, now))
            }
            StepOperation::Finish => {
                let value = bytes(lease.token);
                let finish = StepFinish {
                    lease: lease.clone(),
                    name,
                    value,
                    file_changes: None,
                    follow_ups: Vec::new(),
                    holders: Vec::new(),
                };
                let written = self.table.finish_step(finish, now).unwrap();
                if written == StepWrite::Done {
                    self.check_recorded(lease, *step)?;
                }
                StepReply::Written(written)
            }
        })
    }

    fn check_recorded(&mut self, lease: &Lease, step: usize) -> Check {
        let is_held = self.table.stale(std::slice::from_ref(lease)).is_empty();
        let stored = self.table.load_steps(lease).unwrap_or_default();
        let value = stored.into_iter().find(|stored| stored.record.name == name(step)).and_then(|stored| stored.value);
        let recorded = *self.truth(key(lease), step).recorded.get_or_insert(lease.token);
        if !is_held {
            return Err(format!("steps: the stale lease {lease:?} recorded step {step}"));
        }
        if value != Some(bytes(recorded)) {
            return Err(format!("steps: step {step} of {lease:?} was recorded by {recorded} and is {value:?} now"));
        }
        Ok(())
    }

    /// Handles the store's reply about a step, which is `None` if the call failed or the reply was lost.
    pub(super) fn on_step_reply(
        &mut self,
        daemon: usize,
        asked: Instant,
        call: Box<StepCall>,
        reply: Option<StepReply>,
    ) -> Check {
        let key = key(&call.lease);
        let Some(process) = &mut self.daemons[daemon] else { return Ok(()) };
        let Some(guest) = process.guests.get_mut(&key) else { return Ok(()) };
        match (reply, call.what) {
            (None, _) => {
                let again = ProcessEvent::Call(self.instant(), Box::new(Call::Step(call)));
                self.schedule_in(daemon, Duration::from_millis(50), again);
                Ok(())
            }
            (Some(StepReply::Loaded(Some(stored))), _) => {
                guest.steps.cache = Some(StepCache::load(stored));
                self.advance_steps(daemon, key)
            }
            (Some(StepReply::Loaded(None) | StepReply::Written(StepWrite::LeaseLost)), _) => {
                self.guest_ends(daemon, key, Some(End::Failed { message: "lease lost".into(), after: None }))
            }
            (Some(StepReply::Written(StepWrite::NotBegun | StepWrite::NotDue)), _) => {
                Err(format!("steps: {key:?} finishes what is gone"))
            }
            (Some(StepReply::Written(StepWrite::Done)), StepOperation::Finish) => {
                let cache = guest.steps.cache.get_or_insert_default();
                cache.finished(8);
                guest.steps.at += 1;
                process.leases.renewed(std::slice::from_ref(&call.lease), asked);
                process.promises.insert(key, asked + LEASE);
                self.advance_steps(daemon, key)
            }
            (Some(StepReply::Written(StepWrite::Done)), StepOperation::Begin { position }) => {
                guest.steps.cache.get_or_insert_default().begun(&name(call.step), position);
                let delay = self.micros(1..50_000);
                self.schedule_in(daemon, delay, ProcessEvent::Effect(key));
                Ok(())
            }
            (Some(StepReply::Written(StepWrite::Done)), StepOperation::Load) => Ok(()),
        }
    }

    /// Performs the effect of a guest's current step, and checks that the step may run.
    pub(super) fn effect(&mut self, daemon: usize, key: Key) -> Check {
        let Some(process) = &self.daemons[daemon] else { return Ok(()) };
        let Some(guest) = process.guests.get(&key) else { return Ok(()) };
        let step = guest.steps.at;
        let interrupted = guest.steps.interrupted;
        let token = key.1;
        let truth = self.truth(key, step);
        if let Some(by) = truth.recorded.filter(|by| *by <= token) {
            return Err(format!("steps: step {step} of {key:?} was finished by {by}, and its effect happens again"));
        }
        let earlier = truth.effects.range(..token).count();
        truth.effects.insert(token);
        if earlier > interrupted as usize {
            return Err(format!(
                "steps: step {step} of {key:?} had {earlier} effects and says interrupted {interrupted}"
            ));
        }
        self.call_step(daemon, key, StepOperation::Finish);
        Ok(())
    }

    fn truth(&mut self, (job, _): Key, step: usize) -> &mut ActualStep {
        self.steps.entry((job, step)).or_default()
    }

    /// Checks that a completed job has no steps left.
    pub(super) fn check_steps_deleted(&self, job: &jobq_queue::Job) -> Check {
        let left = self.table.steps(&job.id).len();
        if left > 0 && job.status == Status::Completed {
            return Err(format!("steps: {} is completed and has {left} steps", job.id));
        }
        Ok(())
    }
}

fn name(step: usize) -> String {
    format!("step-{step}")
}

fn bytes(token: i64) -> Vec<u8> {
    token.to_le_bytes().to_vec()
}
