//! Finds the steps that may have lost a race, so that they can't kill their job by hanging.
//!
//! A history doesn't say which steps the handler has raced and which it still needs. Such a step is therefore failed
//! instead of being dropped. A handler that needs it gets the failure, and one that doesn't goes on.

use std::iter::successors;

use crate::StepRecord;

/// Returns the steps to give up on if the attempt with the fencing token `lease` times out. There are none if anything
/// else was running, because the timeout would then have to repeat that.
pub fn hanging_losers(steps: &[StepRecord], lease: i64) -> Vec<&StepRecord> {
    let running: Vec<&StepRecord> = steps.iter().filter(|step| step.is_open() && step.lease == lease).collect();
    let losers: Vec<&StepRecord> = running.iter().copied().filter(|step| winner(steps, step).is_some()).collect();
    let is_nested = |one: &StepRecord, other: &StepRecord| contains(steps, one, other) || contains(steps, other, one);
    if running.iter().all(|step| losers.iter().any(|loser| is_nested(step, loser))) { losers } else { Vec::new() }
}

/// Returns whether another step or wait has ended since `step` first began, and the handler has then begun a new one.
pub fn is_left_behind(steps: &[StepRecord], step: &StepRecord) -> bool {
    let Some(turn) = winner(steps, step) else { return false };
    siblings(steps, step).any(|later| later.begun_after >= Some(turn))
}

/// Returns the turn of the first step or wait that has ended beside the unsettled `step`.
fn winner(steps: &[StepRecord], step: &StepRecord) -> Option<u32> {
    if step.is_settled() {
        return None;
    }
    let begun_after = step.begun_after?;
    siblings(steps, step).filter_map(|other| other.turn).filter(|turn| *turn > begun_after).min()
}

fn siblings<'a>(steps: &'a [StepRecord], step: &'a StepRecord) -> impl Iterator<Item = &'a StepRecord> {
    steps.iter().filter(|other| other.parent == step.parent && other.name != step.name && !other.is_patch())
}

/// Returns whether `inner` is `outer`, or is somewhere inside it.
fn contains(steps: &[StepRecord], outer: &StepRecord, inner: &StepRecord) -> bool {
    let parent = |step: &&StepRecord| steps.iter().find(|other| Some(&other.name) == step.parent.as_ref());
    successors(Some(inner), parent).take(steps.len()).any(|step| step.name == outer.name)
}
