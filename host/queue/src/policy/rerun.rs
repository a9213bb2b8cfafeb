//! Decides whether a manual retry can start at a given step.
//!
//! A replay skips a stored step, and with it every step and wait inside it. If a retry deleted only an inner step, the
//! job would complete without running it again.

use crate::{Retried, StepRecord};

/// Returns why a job can't be retried from the step `name`, or `None` if it can. `steps` must be sorted by position.
pub fn refusal(steps: &[StepRecord], name: &str) -> Option<Retried> {
    let Some(index) = steps.iter().position(|step| step.name == name) else {
        return Some(Retried::NoStep(steps.iter().map(|step| step.name.clone()).collect()));
    };
    let outer = steps[..index].iter().find(|earlier| may_hide(earlier, &steps[index]))?;
    Some(Retried::NestedStep(outer.name.clone()))
}

/// Returns whether a replay of `earlier` may skip `step`.
///
/// Handlers don't report which step is inside which, so a step that merely ran at the same time can count too.
fn may_hide(earlier: &StepRecord, step: &StepRecord) -> bool {
    if earlier.wait.is_some() || !earlier.is_replayed() || step.finished_at.is_none() {
        return false;
    }
    // A nested step never has a turn, but every wait has one.
    if step.turn.is_some() && step.wait.is_none() {
        return false;
    }
    match (earlier.turn, step.turn) {
        (Some(earlier_turn), Some(turn)) => earlier_turn > turn,
        _ => earlier.finished_at.is_some_and(|finished_at| finished_at > step.begun_at),
    }
}
