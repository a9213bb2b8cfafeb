//! Decides whether a step is replayed or has to run, and enforces a job's limits on the number and size of its steps.

use std::collections::BTreeMap;

use jobq_queue::policy::race;
use jobq_queue::{Lease, NextTry, StepRecord, StoredStep};
use jobq_sandbox::{RecordedStep, Replay, StepError, StepFailure, StepLimits, StepState, Wait};

/// The steps of a job, as its running attempt knows them. Only that attempt may change them.
#[derive(Debug, Default)]
pub(crate) struct StepCache {
    steps: BTreeMap<String, Known>,
    /// The position of the next new step.
    next: u32,
    /// The combined size of all values, in bytes.
    total: usize,
    /// Whether a step or a wait has ended in this attempt.
    has_progressed: bool,
}

#[derive(Debug, Default)]
struct Known {
    position: u32,
    /// How many tries have begun.
    begun: u32,
    /// How many tries have failed.
    failures: u32,
    /// The outcome that an earlier attempt stored, until this attempt asks for it.
    outcome: Option<StepState>,
    /// The place of that outcome in the job's history.
    turn: Option<u32>,
}

/// What happens when a guest begins a step.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// An earlier attempt has stored this outcome.
    Replay(StepState),
    /// The step has to run, and the store must record that it has begun before the guest continues.
    Write {
        /// The step's position among the steps of its job.
        position: u32,
        /// How many tries came before this one.
        earlier_tries: u32,
    },
}

impl StepCache {
    /// Builds the cache from the steps that earlier attempts have stored.
    pub(crate) fn load(stored: Vec<StoredStep>) -> Self {
        let mut cache = Self::default();
        for step in stored {
            let record = step.record.clone();
            cache.add(record, outcome(step));
        }
        cache
    }

    /// Builds a cache that knows the job's limits, but has no outcomes to replay.
    pub(crate) fn without_outcomes(records: &[StepRecord]) -> Self {
        let mut cache = Self::default();
        for record in records {
            cache.add(record.clone(), None);
        }
        cache
    }

    fn add(&mut self, record: StepRecord, outcome: Option<StepState>) {
        let StepRecord { name, position, begun, failures, turn, size, .. } = record;
        self.next = self.next.max(position.saturating_add(1));
        self.total += size.unwrap_or(0) as usize;
        self.steps.insert(name, Known { position, begun, failures, outcome, turn });
    }

    /// Returns the index and the value of the wait that an earlier attempt saw end first, or `None` if the store has
    /// to decide.
    pub(crate) fn replay_wait(&mut self, waits: &[Wait]) -> Option<(usize, Vec<u8>)> {
        let stored = |(index, wait): (usize, &Wait)| {
            let step = self.steps.get(&wait.name)?;
            if matches!(step.outcome, Some(StepState::Finished(_))) { Some((step.turn, index)) } else { None }
        };
        let (_, index) = waits.iter().enumerate().filter_map(stored).min()?;
        let StepState::Finished(value) = self.steps.get_mut(&waits[index].name)?.outcome.take()? else { return None };
        Some((index, value))
    }

    /// Returns the position of each of the steps `names`, which are about to begin together.
    pub(crate) fn positions<'a>(&self, names: impl Iterator<Item = &'a str>) -> Result<Vec<u32>, StepError> {
        let mut positions = Vec::new();
        let mut added = 0;
        for name in names {
            if let Some(known) = self.steps.get(name) {
                positions.push(known.position);
            } else {
                positions.push(self.next.saturating_add(added));
                added += 1;
            }
        }
        if self.steps.len() + added as usize > StepLimits::STEPS {
            return Err(StepError::TooMany);
        }
        Ok(positions)
    }

    /// Decides whether the step `name` is replayed or has to run.
    ///
    /// This doesn't check whether the attempt has used the name before. For handlers that run in this process, the
    /// sandbox's `StepGate` has already done that.
    pub(crate) fn begin(&mut self, name: &str) -> Result<Next, StepError> {
        let is_full = self.steps.len() >= StepLimits::STEPS;
        let step = match self.steps.get_mut(name) {
            Some(known) => known,
            None if is_full => return Err(StepError::TooMany),
            None => return Ok(Next::Write { position: self.next, earlier_tries: 0 }),
        };
        Ok(match step.outcome.take() {
            Some(outcome) => Next::Replay(outcome),
            None => Next::Write { position: step.position, earlier_tries: step.begun },
        })
    }

    /// Records that the store has written a wait or a marker.
    pub(crate) fn waiting(&mut self, name: &str, position: u32) {
        self.find_or_add(name, position);
    }

    /// Records that the store has written the beginning of a try.
    pub(crate) fn begun(&mut self, name: &str, position: u32) {
        self.find_or_add(name, position).begun += 1;
    }

    fn find_or_add(&mut self, name: &str, position: u32) -> &mut Known {
        self.next = self.next.max(position.saturating_add(1));
        self.steps.entry(name.to_owned()).or_insert(Known { position, ..Known::default() })
    }

    /// The number of bytes that are left for further values.
    pub(crate) fn room(&self) -> usize {
        StepLimits::TOTAL.saturating_sub(self.total)
    }

    /// Records that the store has written a value of `len` bytes.
    pub(crate) fn finished(&mut self, len: usize) {
        self.total += len;
        self.has_progressed = true;
    }

    pub(crate) const fn has_progressed(&self) -> bool {
        self.has_progressed
    }

    /// Returns how many tries of the step `name` have failed.
    pub(crate) fn failures(&self, name: &str) -> u32 {
        self.steps.get(name).map_or(0, |step| step.failures)
    }

    /// Records that the store has written the end of a try without a value.
    pub(crate) fn failed(&mut self, name: &str, next: NextTry) {
        self.has_progressed |= next == NextTry::Never;
        let Some(step) = self.steps.get_mut(name) else { return };
        if matches!(next, NextTry::Snooze(_)) {
            step.begun -= 1;
        } else {
            step.failures += 1;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }
}

/// Returns what a replay has to know about a job's steps. `running` is the fencing token of the attempt that replays
/// them.
pub(crate) fn recorded(steps: &[StepRecord], running: Option<i64>) -> Vec<RecordedStep> {
    let convert = |step: &StepRecord| {
        let was_interrupted = step.interrupted(running) > 0;
        RecordedStep {
            name: step.name.clone(),
            parent: step.parent.clone(),
            is_wait: step.is_wait(),
            is_patch: step.is_patch(),
            is_settled: step.is_settled(),
            turn: step.turn,
            was_interrupted,
            is_left_behind: was_interrupted && race::is_left_behind(steps, step),
            file_changes: None,
        }
    };
    steps.iter().map(convert).collect()
}

/// Returns how far the attempt with this `lease` has replayed `records`. Records that the attempt has written count as
/// reached.
pub(crate) fn replay(records: &[StepRecord], lease: &Lease, reached: &[String]) -> Replay {
    let mut replay = Replay::new(recorded(records, Some(lease.token)));
    let written = records.iter().filter(|step| step.lease == lease.token).map(|step| &step.name);
    for name in written.chain(reached) {
        replay.reach(name);
    }
    replay
}

/// Returns the value or the final failure of a step, or `None` if it isn't settled.
pub fn outcome(StoredStep { record, value, details, .. }: StoredStep) -> Option<StepState> {
    if let Some(value) = value {
        return Some(StepState::Finished(value));
    }
    if !record.is_settled() {
        return None;
    }
    // A step stays failed even if its details can't be read.
    let parsed = details.and_then(|details| serde_json::from_str(&details).ok());
    let from_text = || StepFailure { message: record.error.unwrap_or_default(), ..StepFailure::default() };
    Some(StepState::Failed(parsed.unwrap_or_else(from_text)))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_snoozed_try_is_not_counted() {
        let mut cache = StepCache::default();
        for next in [NextTry::After(Duration::ZERO), NextTry::Snooze(Duration::ZERO)] {
            cache.begun("a", 0);
            cache.failed("a", next);
        }
        assert_eq!(cache.failures("a"), 1);
        assert_eq!(cache.begin("a"), Ok(Next::Write { position: 0, earlier_tries: 1 }));
    }

    #[test]
    fn step_1_001_of_a_job_is_refused_and_a_known_one_is_not() {
        let mut cache = StepCache::default();
        for number in 0..StepLimits::STEPS {
            let Next::Write { position, .. } = cache.begin(&number.to_string()).unwrap() else { panic!() };
            cache.begun(&number.to_string(), position);
        }
        assert_eq!(cache.begin("one more"), Err(StepError::TooMany));
        assert!(cache.begin("7").is_ok());
    }
}
