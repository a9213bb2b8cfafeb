//! Decides whether a manual retry can start at a given step.
//!
//! A replay skips a stored step, and with it every step and wait inside it. A replayed timeout cancels the branch
//! that it raced with. If a retry deleted only a step in such a place, the job would complete without running it again.

use crate::{Retried, StepRecord};

/// Returns why a job can't be retried from the step `name`, or `None` if it can. `steps` must be sorted by position.
pub fn refusal(steps: &[StepRecord], name: &str) -> Option<Retried> {
    let Some(step) = steps.iter().find(|step| step.name == name) else {
        return Some(Retried::NoStep(steps.iter().map(|step| step.name.clone()).collect()));
    };
    let start = starting_point(steps, step);
    if start.name == name { None } else { Some(Retried::HiddenBy(start.name.clone())) }
}

/// Returns the step to retry from, so that `step` runs again: `step` itself, or an earlier one that may hide it.
/// [`refusal`] always accepts the result. `steps` must be sorted by position.
pub fn starting_point<'a>(steps: &'a [StepRecord], step: &'a StepRecord) -> &'a StepRecord {
    let mut start = step;
    while let Some(hiding) = steps.iter().find(|other| other.position < start.position && may_hide(other, start)) {
        start = hiding;
    }
    start
}

/// Returns whether a replay of `earlier` may skip `step`.
///
/// Handlers don't report nesting or races, so this can also return `true` if the two only ran concurrently.
fn may_hide(earlier: &StepRecord, step: &StepRecord) -> bool {
    if !earlier.is_replayed() {
        return false;
    }
    // A nested step ends before its outer step, and gets no turn. Any other step is allowed, so that the operator
    // doesn't have to repeat a concurrent one.
    let are_both_steps = earlier.wait.is_none() && step.wait.is_none();
    let may_be_nested = step.finished_at.is_some() && step.turn.is_none();
    if are_both_steps && !may_be_nested {
        return false;
    }
    match (earlier.turn, step.turn) {
        (Some(earlier_turn), Some(turn)) => earlier_turn > turn,
        _ => earlier.finished_at.is_some_and(|finished_at| finished_at > step.begun_at),
    }
}
