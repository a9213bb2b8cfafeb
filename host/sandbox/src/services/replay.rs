//! Checks that an attempt retraces the steps and waits that earlier attempts have recorded (I28).
//!
//! This module knows only names. The host can't see whether the handler's variables have the same values as before.

use std::collections::BTreeMap;

use super::steps::{Begin, RecordedStep, StepError, StepFailure, Wait, WaitFor};

/// The maximum number of missed steps that an error names.
const NAMED: usize = 3;

/// The prefix of a patch's marker, which every replay must reach.
const PATCH: &str = "patch:";

/// The prefix of the marker of a patch that was already retired. It only keeps older code from taking the old branch.
const RETIRED: &str = "retired:";

/// Whether a job takes the new branch of a change to its workflow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Patch {
    /// The job takes the new branch, because an earlier attempt has recorded this marker.
    Recorded(String),
    /// The job takes the new branch, because no attempt has passed this point. The caller must record this marker.
    New(String),
    /// The job takes the old branch, because an earlier attempt passed this point.
    Missed,
}

/// A handler's question about a change to its workflow.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    /// Identifies the change.
    pub id: &'a str,
    /// The running step that asks.
    pub parent: Option<&'a str>,
    /// Whether the handler no longer has the old branch. Later attempts then needn't ask.
    pub is_retired: bool,
}

impl Change<'_> {
    /// Returns the name of the step that records that a job has taken the new branch while both existed.
    pub fn marker(&self) -> String {
        format!("{PATCH}{}", self.id)
    }
}

/// What happens to a step that the handler has reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The step is replayed or run.
    Proceed,
    /// The step must not run again, and may have lost a race. It gets this final failure.
    GiveUp(StepFailure),
}

/// The recorded steps of a job, and which of them an attempt has reached.
#[derive(Debug, Default)]
pub struct Replay {
    recorded: Vec<RecordedStep>,
    /// The index in `recorded` of each name.
    indexes: BTreeMap<String, usize>,
    /// The indexes of the steps that haven't been reached, grouped by the step that contains them.
    unreached: BTreeMap<Option<String>, Vec<usize>>,
}

impl Replay {
    /// Starts a replay of `recorded`, which must be in the order in which the steps first began.
    pub fn new(recorded: Vec<RecordedStep>) -> Self {
        let mut replay = Self::default();
        for (index, step) in recorded.iter().enumerate() {
            replay.indexes.insert(step.name.clone(), index);
            if !(step.is_patch && step.name.starts_with(RETIRED)) {
                replay.unreached.entry(step.parent.clone()).or_default().push(index);
            }
        }
        replay.recorded = recorded;
        replay
    }

    /// Returns the names of the settled steps and waits, in the order in which they ended.
    pub fn history(&self) -> Vec<String> {
        let mut settled: Vec<&RecordedStep> = self.recorded.iter().filter(|step| step.is_settled).collect();
        settled.sort_by_key(|step| step.turn);
        settled.into_iter().map(|step| step.name.clone()).collect()
    }

    /// Returns whether the step or wait `name` has an outcome to replay.
    pub fn is_settled(&self, name: &str) -> bool {
        self.find(name).is_some_and(|step| step.is_settled)
    }

    /// Notes that the handler has reached a step, a wait or a marker. Ignores a name that hasn't been recorded.
    pub fn reach(&mut self, name: &str) {
        let Some(&index) = self.indexes.get(name) else { return };
        let Some(siblings) = self.unreached.get_mut(&self.recorded[index].parent) else { return };
        if let Ok(place) = siblings.binary_search(&index) {
            siblings.remove(place);
        }
    }

    /// Marks a step as reached, and checks that it may be replayed or run.
    ///
    /// # Errors
    ///
    /// Fails if the step would run although the handler has missed a recorded one, or although it was interrupted and
    /// must run only once.
    pub fn begin(&mut self, step: Begin<'_>) -> Result<Verdict, StepError> {
        let name = step.name;
        let recorded = self.find(name).cloned().unwrap_or_default();
        if recorded.is_wait {
            return Err(StepError::Diverged(format!("`{name}` is a step, but was a wait")));
        }
        self.reach(name);
        if recorded.is_settled {
            return Ok(Verdict::Proceed);
        }
        self.check_caught_up(step.parent, &format!("came to step `{name}`"))?;
        if !(step.is_once && recorded.was_interrupted) {
            Ok(Verdict::Proceed)
        } else if recorded.is_left_behind {
            Ok(Verdict::GiveUp(StepFailure::interrupted("it was interrupted, and must not be repeated")))
        } else {
            Err(StepError::Interrupted)
        }
    }

    /// Marks `waits` as reached, and checks that the handler may wait for the first of them.
    ///
    /// # Errors
    ///
    /// Fails if none of them has an outcome to replay, and the handler has missed a recorded step.
    pub fn wait(&mut self, waits: &[Wait]) -> Result<(), StepError> {
        let mut has_outcome = false;
        for Wait { name, condition } in waits {
            self.reach(name);
            let Some(recorded) = self.find(name) else { continue };
            if !recorded.is_wait && !recorded.is_settled && *condition != WaitFor::Backoff {
                return Err(StepError::Diverged(format!("`{name}` is a wait, but was a step")));
            }
            has_outcome |= recorded.is_settled;
        }
        match waits.first() {
            Some(first) if !has_outcome => self.check_caught_up(None, &format!("came to the wait `{}`", first.name)),
            _ => Ok(()),
        }
    }

    /// Checks that the step `name` may store its value.
    ///
    /// # Errors
    ///
    /// Fails if its work has missed a step that an earlier try began inside it.
    pub fn finish(&self, name: &str) -> Result<(), StepError> {
        self.check_caught_up(Some(name), &format!("finished step `{name}`"))
    }

    /// Checks that the job may complete.
    ///
    /// # Errors
    ///
    /// Fails if the handler has missed a recorded step.
    pub fn complete(&self) -> Result<(), StepError> {
        self.check_caught_up(None, "returned")
    }

    /// Decides whether the job takes the new branch of a change.
    pub fn patch(&mut self, change: Change<'_>) -> Patch {
        let marker = change.marker();
        let retired = format!("{RETIRED}{}", change.id);
        if self.find(&marker).is_some() {
            self.reach(&marker);
            Patch::Recorded(marker)
        } else if self.find(&retired).is_some_and(|step| step.is_patch) {
            Patch::Recorded(retired)
        } else if self.missed(change.parent).is_empty() {
            Patch::New(if change.is_retired { retired } else { marker })
        } else {
            Patch::Missed
        }
    }

    pub(super) fn find(&self, name: &str) -> Option<&RecordedStep> {
        self.indexes.get(name).map(|&index| &self.recorded[index])
    }

    /// Returns the indexes of the steps directly inside `parent` that haven't been reached.
    fn missed(&self, parent: Option<&str>) -> &[usize] {
        self.unreached.get(&parent.map(str::to_owned)).map_or(&[], Vec::as_slice)
    }

    fn check_caught_up(&self, parent: Option<&str>, action: &str) -> Result<(), StepError> {
        let missed = self.missed(parent);
        let Some(&first) = missed.first() else { return Ok(()) };
        let marker = &self.recorded[first];
        if marker.is_patch {
            let id = marker.name.strip_prefix(PATCH).unwrap_or(&marker.name).to_owned();
            return Err(StepError::MissedPatch { action: action.to_owned(), id });
        }
        let quoted: Vec<String> =
            missed.iter().take(NAMED).map(|&index| format!("`{}`", self.recorded[index].name)).collect();
        let mut names = quoted.join(", ");
        if missed.len() > NAMED {
            names += &format!(" and {} more", missed.len() - NAMED);
        }
        Err(StepError::Missed { action: action.to_owned(), names, first: self.recorded[first].name.clone() })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const fn step(name: &str) -> Begin<'_> {
        Begin { name, parent: None, is_once: false }
    }

    fn settled(name: &str) -> RecordedStep {
        RecordedStep { name: name.to_owned(), is_settled: true, ..RecordedStep::default() }
    }

    fn marker(id: &str) -> RecordedStep {
        RecordedStep { is_patch: true, ..settled(&change(id).marker()) }
    }

    const fn change(id: &str) -> Change<'_> {
        Change { id, parent: None, is_retired: false }
    }

    fn open(name: &str) -> RecordedStep {
        RecordedStep { name: name.to_owned(), ..RecordedStep::default() }
    }

    fn inside(parent: &str, step: RecordedStep) -> RecordedStep {
        RecordedStep { parent: Some(parent.to_owned()), ..step }
    }

    fn signal(name: &str) -> Wait {
        Wait { name: name.to_owned(), condition: WaitFor::Signal { timeout: None } }
    }

    fn first_missed<T: std::fmt::Debug>(result: Result<T, StepError>) -> String {
        let Err(StepError::Missed { first, .. }) = result else { panic!("{result:?}") };
        first
    }

    #[test]
    fn only_a_replay_may_skip_a_recorded_step() {
        let mut replay = Replay::new(vec![settled("a"), settled("b"), open("c")]);
        replay.begin(step("b")).unwrap();
        assert_eq!(first_missed(replay.begin(step("new"))), "a");
        assert_eq!(first_missed(replay.begin(step("c"))), "a");
        assert_eq!(first_missed(replay.wait(&[signal("go")])), "a");
        assert_eq!(first_missed(replay.complete()), "a");
        replay.reach("a");
        replay.begin(step("new")).unwrap();
        replay.complete().unwrap();
    }

    #[test]
    fn the_loser_of_a_race_has_to_be_reached() {
        let wait = |step| RecordedStep { is_wait: true, ..step };
        let mut replay = Replay::new(vec![wait(open("approve")), wait(settled("reject"))]);
        replay.wait(&[signal("reject")]).unwrap();
        assert_eq!(first_missed(replay.complete()), "approve");
        replay.wait(&[signal("approve"), signal("reject")]).unwrap();
        replay.complete().unwrap();
    }

    #[test]
    fn nested_steps_have_to_be_reached_only_by_their_parent() {
        let mut replay = Replay::new(vec![open("outer"), inside("outer", settled("a"))]);
        replay.begin(step("outer")).unwrap();
        replay.begin(step("beside")).unwrap();
        assert_eq!(first_missed(replay.begin(Begin { parent: Some("outer"), ..step("b") })), "a");
        assert_eq!(first_missed(replay.finish("outer")), "a");
        replay.finish("beside").unwrap();
    }

    #[test]
    fn a_step_and_a_wait_cannot_trade_names() {
        let mut replay = Replay::new(vec![RecordedStep { is_wait: true, ..settled("wait") }, open("step")]);
        assert_matches!(replay.begin(step("wait")), Err(StepError::Diverged(_)));
        assert_matches!(replay.wait(&[signal("step")]), Err(StepError::Diverged(_)));
    }

    #[test]
    fn a_patch_applies_unless_an_earlier_attempt_went_past_it() {
        let mut replay = Replay::new(vec![marker("old"), settled("a")]);
        assert_matches!(replay.patch(change("old")), Patch::Recorded(_));
        assert_eq!(replay.patch(change("new")), Patch::Missed);
        replay.reach("a");
        assert_matches!(replay.patch(change("new")), Patch::New(_));
        replay.complete().unwrap();
    }

    #[test]
    fn code_without_a_patch_cannot_continue_a_job_that_took_it() {
        let mut replay = Replay::new(vec![marker("price"), settled("quote")]);
        replay.reach("quote");
        assert_matches!(replay.begin(step("charge")), Err(StepError::MissedPatch { .. }));
        assert_matches!(replay.complete(), Err(StepError::MissedPatch { .. }));
        replay.patch(Change { is_retired: true, ..change("price") });
        replay.complete().unwrap();
    }

    #[test]
    fn a_retired_patch_need_not_be_asked_about_but_still_applies() {
        let retired = Change { is_retired: true, ..change("price") };
        let Patch::New(name) = Replay::default().patch(retired) else { panic!() };
        let recorded = vec![RecordedStep { is_patch: true, ..settled(&name) }, settled("quote")];
        assert_eq!(Replay::new(recorded.clone()).patch(change("price")), Patch::Recorded(name));

        let mut without_call = Replay::new(recorded);
        without_call.reach("quote");
        without_call.complete().unwrap();
    }
}
