//! Decides which steps a manual retry runs again.
//!
//! A manual retry gives a failed step new tries, unless the handler has acted on the failure: an order that has been
//! refunded must not be shipped after all. An operator can override that by naming a step to start from.
//!
//! Every `steps` argument in this module must be sorted by position.

use crate::{Retried, StepRecord};

/// Returns whether a manual retry discards the outcome of `step`, so that the next attempt tries it again.
///
/// For a wait that found a job dead or cancelled, this lets the handler see the jobs that were repaired since.
pub fn is_reopened(steps: &[StepRecord], step: &StepRecord) -> bool {
    is_uncaught_failure(step) && ancestors(steps, step).all(|outer| !outer.is_settled() || is_uncaught_failure(outer))
}

/// Returns why a job can't be retried from the step `name`, or `None` if it can.
pub fn refusal(steps: &[StepRecord], name: &str) -> Option<Retried> {
    let Some(step) = steps.iter().find(|step| step.name == name) else {
        return Some(Retried::NoStep(steps.iter().map(|step| step.name.clone()).collect()));
    };
    let start = starting_point(steps, step);
    if start.name == name { None } else { Some(Retried::HiddenBy(start.name.clone())) }
}

/// Returns the step to retry from, so that `step` runs again: `step` itself, or an earlier one that may hide it.
/// [`refusal`] always accepts the result.
///
/// A replay skips a settled step, and with it every step inside it. It also ends a race before the loser runs. If a
/// retry deleted only a step in such a place, the job would complete without running it again.
pub fn starting_point<'a>(steps: &'a [StepRecord], step: &'a StepRecord) -> &'a StepRecord {
    let is_replayed = |step: &&StepRecord| step.is_settled() && !is_reopened(steps, step);
    let mut start = step;
    loop {
        let mut earlier = steps.iter().take_while(|other| other.position < start.position).filter(is_replayed);
        match earlier.find(|other| may_hide(steps, other, start)) {
            Some(hiding) => start = hiding,
            None => return start,
        }
    }
}

const fn is_uncaught_failure(step: &StepRecord) -> bool {
    step.has_failed() && !step.is_caught
}

/// Returns the steps that enclose `step`, the innermost first.
fn ancestors<'a>(steps: &'a [StepRecord], step: &'a StepRecord) -> impl Iterator<Item = &'a StepRecord> {
    // A parent begins before its child. Requiring that also rules out a cycle.
    let parent = |child: &&StepRecord| {
        let name = child.parent.as_ref()?;
        steps.iter().find(|other| other.name == *name && other.position < child.position)
    };
    std::iter::successors(parent(&step), parent)
}

/// Returns whether a replay of `earlier` may skip `step`.
///
/// Handlers don't report races, so this can also return `true` if the two only ran concurrently.
fn may_hide(steps: &[StepRecord], earlier: &StepRecord, step: &StepRecord) -> bool {
    // The marker of a patch doesn't name its parent, so it may be inside any step that it overlaps.
    let knows_parent = step.parent.as_deref() != Some("");
    // Any other overlap of two steps is allowed, so that the operator doesn't have to repeat a concurrent one.
    if knows_parent && !earlier.is_wait() && !step.is_wait() {
        return ancestors(steps, step).any(|outer| outer.name == earlier.name);
    }
    match (earlier.turn, step.turn) {
        (Some(earlier_turn), Some(turn)) => earlier_turn > turn,
        _ => earlier.finished_at.is_some_and(|finished_at| finished_at > step.begun_at),
    }
}
