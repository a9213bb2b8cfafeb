//! Decides which steps a manual retry runs again.
//!
//! A manual retry gives a failed step new tries, unless the handler has acted on the failure: an order that has been
//! refunded must not be shipped after all. An operator can override that by naming a step to start from.
//!
//! Every `steps` argument in this module must be sorted by position.

use std::collections::{HashMap, HashSet};

use crate::{DropSteps, Retried, StepRecord, WaitKind};

/// Returns the names of the steps whose outcomes a manual retry discards, so that the next attempt tries them again.
///
/// For a wait that found a job dead or cancelled, this lets the handler see the jobs that were repaired since.
pub fn reopened(steps: &[StepRecord]) -> HashSet<&str> {
    let mut reopened = HashSet::new();
    // The steps whose outcomes stay, and everything inside them. A parent begins before its children.
    let mut kept = HashSet::new();
    for step in steps {
        let is_inside_kept = step.parent.as_deref().is_some_and(|parent| kept.contains(parent));
        if !is_inside_kept && step.has_failed() && !step.is_caught {
            reopened.insert(step.name.as_str());
        } else if is_inside_kept || step.is_settled() {
            kept.insert(step.name.as_str());
        }
    }
    reopened
}

/// Returns the first of the job's `signals` that its handler has received, in a wait that isn't `dropped`.
pub fn first_replayed_signal(steps: &[StepRecord], signals: &[String], dropped: &DropSteps) -> Option<String> {
    let is_kept = |step: &&StepRecord| match dropped {
        DropSteps::None => true,
        DropSteps::From(first) => step.name != *first,
        DropSteps::All => false,
    };
    let is_received =
        |step: &&StepRecord| step.wait == Some(WaitKind::Signal) && step.is_settled() && signals.contains(&step.name);
    steps.iter().take_while(is_kept).find(is_received).map(|step| step.name.clone())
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
    let reopened = reopened(steps);
    let by_name: HashMap<&str, &StepRecord> = steps.iter().map(|step| (step.name.as_str(), step)).collect();
    let replayed: Vec<&StepRecord> =
        steps.iter().filter(|step| step.is_settled() && !reopened.contains(step.name.as_str())).collect();
    let mut start = step;
    loop {
        let ancestors = ancestors(&by_name, start);
        let mut earlier = replayed.iter().take_while(|other| other.position < start.position);
        match earlier.find(|other| may_hide(other, start, &ancestors)) {
            Some(hiding) => start = hiding,
            None => return start,
        }
    }
}

/// Returns the positions of the steps that enclose `step`.
fn ancestors<'a>(by_name: &HashMap<&str, &'a StepRecord>, step: &'a StepRecord) -> HashSet<u32> {
    // A parent begins before its child. Requiring that also rules out a cycle.
    let parent = |child: &&StepRecord| {
        by_name.get(child.parent.as_deref()?).copied().filter(|parent| parent.position < child.position)
    };
    std::iter::successors(parent(&step), parent).map(|outer| outer.position).collect()
}

/// Returns whether a replay of `earlier` may skip `step`, which is inside the steps at the positions `ancestors`.
///
/// Handlers don't report races, so this can also return `true` if the two only ran concurrently.
fn may_hide(earlier: &StepRecord, step: &StepRecord, ancestors: &HashSet<u32>) -> bool {
    // A marker from jobq 0.3.0 doesn't name its parent, so it may be inside any step that it overlaps.
    let knows_parent = step.parent.as_deref() != Some("");
    // Any other overlap of two steps is allowed, so that the operator doesn't have to repeat a concurrent one.
    if knows_parent && !earlier.is_wait() && !step.is_wait() {
        return ancestors.contains(&earlier.position);
    }
    match (earlier.turn, step.turn) {
        (Some(earlier_turn), Some(turn)) => earlier_turn > turn,
        _ => earlier.finished_at.is_some_and(|finished_at| finished_at > step.begun_at),
    }
}
