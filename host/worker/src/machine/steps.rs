//! Decides whether a step is replayed or has to run, and enforces a job's limits on the number and size of its steps.

use std::collections::BTreeMap;

use jobq_queue::{Digest, StepTotals, StoredStep};
use jobq_sandbox::{CaughtFailure, StartedStep, StepError, StepFailure, StepLimits, Wait};

/// The steps of a job, as its running attempt knows them. Only that attempt may change them.
#[derive(Debug, Default)]
pub(crate) struct StepCache {
    steps: BTreeMap<String, Known>,
    /// The number of the job's steps that aren't in `steps`.
    omitted: usize,
    /// The position of the next new step.
    next: u32,
    /// The combined size of all values, in bytes.
    total: usize,
}

#[derive(Debug)]
struct Known {
    position: u32,
    /// How many earlier attempts began the step.
    begun: u32,
    value: Value,
    /// The place in the job's history of the outcome that an earlier attempt stored.
    turn: Option<u32>,
    is_reached: bool,
}

#[derive(Debug)]
enum Value {
    None,
    /// An earlier attempt stored the value, and this attempt hasn't asked for it yet.
    Stored(Vec<u8>),
    /// The value is in the store, and the cache keeps only its length in bytes.
    Known(usize),
    /// An earlier attempt has moved past this failure.
    Failed(CaughtFailure),
}

impl Value {
    const fn len(&self) -> usize {
        match self {
            Self::Stored(value) => value.len(),
            Self::Known(len) => *len,
            Self::None | Self::Failed(_) => 0,
        }
    }
}

/// Converts a failure from the store's form to the handler's.
pub(crate) fn caught_failure(stored: jobq_queue::CaughtFailure) -> CaughtFailure {
    let jobq_queue::CaughtFailure { error, details, caught_by } = stored;
    CaughtFailure { failure: StepFailure { message: error, details }, caught_by }
}

/// What happens when a guest begins a step.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Begin {
    /// An earlier attempt has finished the step.
    Replay(Vec<u8>),
    /// An earlier attempt has moved past the step's failure.
    ReplayFailure(CaughtFailure),
    /// The step has to run, and the store must record that it has begun before the guest continues.
    Write {
        /// The step's position among the steps of its job.
        position: u32,
        /// What the guest receives once the write has succeeded.
        started: StartedStep,
    },
}

/// Which stored step values an attempt may reuse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StepReuse {
    /// Values that any version of the handler stored.
    #[default]
    AnyVersion,
    /// Only values that the same plugin file stored.
    SameVersion,
}

impl StepCache {
    /// Builds the cache from the steps that earlier attempts have stored.
    ///
    /// Also returns the names of the steps to delete, which under [`StepReuse::SameVersion`] are those that another
    /// version finished. An unfinished step is always kept, because its effects may have happened.
    pub(crate) fn load(stored: Vec<StoredStep>, digest: Option<Digest>, reuse: StepReuse) -> (Self, Vec<String>) {
        let mut cache = Self::default();
        let mut dropped = Vec::new();
        for StoredStep { name, position, begun, digest: of, value, failure, turn, .. } in stored {
            cache.next = cache.next.max(position.saturating_add(1));
            if reuse == StepReuse::SameVersion && (value.is_some() || failure.is_some()) && of != digest {
                dropped.push(name);
                continue;
            }
            let value = match (value, failure) {
                (Some(value), _) => Value::Stored(value),
                (None, Some(failure)) => Value::Failed(caught_failure(failure)),
                (None, None) => Value::None,
            };
            cache.total += value.len();
            cache.steps.insert(name, Known { position, begun, value, turn, is_reached: false });
        }
        (cache, dropped)
    }

    /// Builds a cache that holds only `some` of the steps, for a request that concerns no others.
    pub(crate) fn partial(some: Vec<StoredStep>, totals: StepTotals) -> Self {
        let (mut cache, _) = Self::load(some, None, StepReuse::AnyVersion);
        cache.omitted = (totals.count as usize).saturating_sub(cache.steps.len());
        cache.next = totals.next_position;
        cache.total = totals.size as usize;
        cache
    }

    /// Returns the names of the steps that have a turn and haven't been replayed, in the order of their turns.
    pub(crate) fn history(&self) -> Vec<String> {
        let mut steps = Vec::new();
        for (name, step) in &self.steps {
            if let Some(turn) = step.turn
                && matches!(step.value, Value::Stored(_) | Value::Failed(_))
            {
                steps.push((turn, name.clone()));
            }
        }
        steps.sort();
        steps.into_iter().map(|(_, name)| name).collect()
    }

    /// Returns the index and the value of the wait that an earlier attempt saw end first. Returns `None` if the store
    /// has to decide, which includes outcomes without a turn.
    pub(crate) fn replay_wait(&mut self, waits: &[Wait]) -> Option<(usize, Vec<u8>)> {
        let stored = |(index, wait): (usize, &Wait)| {
            let step = self.steps.get(&wait.name)?;
            if matches!(step.value, Value::Stored(_)) { Some((step.turn, index)) } else { None }
        };
        let (Some(_), index) = waits.iter().enumerate().filter_map(stored).min()? else { return None };
        match self.begin(&waits[index].name) {
            Ok(Begin::Replay(value)) => Some((index, value)),
            _ => None,
        }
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
        if self.omitted + self.steps.len() + added as usize > StepLimits::STEPS {
            return Err(StepError::TooMany(StepLimits::STEPS as u32));
        }
        Ok(positions)
    }

    /// Decides whether the step `name` is replayed or has to run.
    ///
    /// This doesn't check whether the attempt has used the name before. For handlers that run in this process, the
    /// sandbox's `StepGate` has already done that.
    pub(crate) fn begin(&mut self, name: &str) -> Result<Begin, StepError> {
        let is_full = self.steps.len() >= StepLimits::STEPS;
        let step = match self.steps.get_mut(name) {
            Some(known) => known,
            None if is_full => return Err(StepError::TooMany(StepLimits::STEPS as u32)),
            None => return Ok(Begin::Write { position: self.next, started: StartedStep::default() }),
        };
        match std::mem::replace(&mut step.value, Value::None) {
            Value::Stored(value) => {
                step.value = Value::Known(value.len());
                step.is_reached = true;
                Ok(Begin::Replay(value))
            }
            Value::Failed(failure) => {
                step.is_reached = true;
                Ok(Begin::ReplayFailure(failure))
            }
            value => {
                step.value = value;
                let started = StartedStep { interrupted: step.begun, ..StartedStep::default() };
                Ok(Begin::Write { position: step.position, started })
            }
        }
    }

    /// Records that the store has written the beginning of a step.
    pub(crate) fn begun(&mut self, name: &str, position: u32) {
        self.next = self.next.max(position.saturating_add(1));
        let new = Known { position, begun: 0, value: Value::None, turn: None, is_reached: true };
        self.steps.entry(name.to_owned()).or_insert(new).is_reached = true;
    }

    /// Checks whether the step `name` can be finished with a value of `len` bytes. Returns `true` if the value has to
    /// be stored, and `false` if the step already has a value. Fails if the job's values would exceed their combined
    /// limit.
    pub(crate) fn finish(&self, name: &str, len: usize) -> Result<bool, StepError> {
        if self.steps.get(name).is_some_and(|step| matches!(step.value, Value::Stored(_) | Value::Known(_))) {
            return Ok(false);
        }
        if self.total + len > StepLimits::TOTAL {
            return Err(StepError::TooLarge(StepLimits::TOTAL as u64));
        }
        Ok(true)
    }

    /// The number of bytes that are left for further values.
    pub(crate) fn room(&self) -> usize {
        StepLimits::TOTAL.saturating_sub(self.total)
    }

    /// Records that the store has written a step's value of `len` bytes.
    pub(crate) fn finished(&mut self, name: &str, len: usize) {
        if let Some(step) = self.steps.get_mut(name) {
            self.total = self.total - step.value.len() + len;
            step.value = Value::Known(len);
        }
    }

    /// Records that the store has deleted a step.
    pub(crate) fn forgotten(&mut self, name: &str) {
        if let Some(step) = self.steps.remove(name) {
            self.total -= step.value.len();
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// The stored steps that this attempt has not begun, in the order in which they were first begun. Waits that never
    /// ended are left out, because a replay doesn't ask for the losers of a race.
    pub(crate) fn unreached(&self) -> Vec<&str> {
        let is_open_wait = |step: &Known| step.begun == 0 && matches!(step.value, Value::None);
        let mut steps: Vec<_> = self.steps.iter().filter(|(_, step)| !step.is_reached && !is_open_wait(step)).collect();
        steps.sort_by_key(|(_, step)| step.position);
        steps.into_iter().map(|(name, _)| name.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(name: &str, position: u32, value: Option<&[u8]>) -> StoredStep {
        let digest = Some(Digest([1; 32]));
        let value = value.map(<[u8]>::to_vec);
        StoredStep { name: name.to_owned(), position, begun: 2, digest, value, ..StoredStep::default() }
    }

    fn cache(stored: Vec<StoredStep>) -> StepCache {
        StepCache::load(stored, None, StepReuse::AnyVersion).0
    }

    fn written(position: u32, interrupted: u32) -> Begin {
        Begin::Write { position, started: StartedStep { interrupted, ..StartedStep::default() } }
    }

    #[test]
    fn a_finished_step_is_replayed_and_an_interrupted_one_reports_how_often() {
        let mut cache = cache(vec![stored("fetch", 0, Some(b"7")), stored("charge", 1, None)]);
        assert_eq!(cache.begin("fetch").unwrap(), Begin::Replay(b"7".to_vec()));
        assert_eq!(cache.begin("charge").unwrap(), written(1, 2));
        assert_eq!(cache.begin("mail").unwrap(), written(2, 0));
    }

    #[test]
    fn steps_that_were_not_begun_are_unreached_in_their_order() {
        let mut cache = cache(vec![stored("z", 0, Some(b"")), stored("b", 1, Some(b"")), stored("a", 2, None)]);
        cache.begin("b").unwrap();
        assert_eq!(cache.unreached(), ["z", "a"]);
        cache.begin("a").unwrap();
        cache.begun("a", 2);
        assert_eq!(cache.unreached(), ["z"]);
    }

    #[test]
    fn step_1_001_of_a_job_is_refused_and_a_known_one_is_not() {
        let mut cache = StepCache::default();
        for number in 0..StepLimits::STEPS {
            let Begin::Write { position, .. } = cache.begin(&number.to_string()).unwrap() else { panic!() };
            cache.begun(&number.to_string(), position);
        }
        assert_eq!(cache.begin("one more"), Err(StepError::TooMany(1_000)));
        assert!(cache.begin("7").is_ok());
        cache.forgotten("7");
        assert!(cache.begin("one more").is_ok());
    }

    #[test]
    fn the_values_of_a_job_are_limited_together() {
        let limit = StepLimits::TOTAL - 10;
        let mut cache = cache(vec![stored("large", 0, Some(&vec![0; limit]))]);
        cache.begun("a", 1);
        assert_eq!(cache.finish("a", 11), Err(StepError::TooLarge(StepLimits::TOTAL as u64)));
        assert_eq!(cache.finish("a", 10), Ok(true));
        cache.finished("a", 10);
        cache.begun("b", 2);
        assert_eq!(cache.finish("b", 1), Err(StepError::TooLarge(StepLimits::TOTAL as u64)));
        cache.forgotten("large");
        assert_eq!(cache.finish("b", limit), Ok(true));
        assert_eq!(cache.finish("a", 1), Ok(false), "the first value stays");
    }

    #[test]
    fn same_version_drops_what_another_version_finished_and_keeps_what_it_interrupted() {
        let all = || vec![stored("fetch", 0, Some(b"7")), stored("charge", 1, None)];
        let (mut cache, dropped) = StepCache::load(all(), Some(Digest([2; 32])), StepReuse::SameVersion);
        assert_eq!(dropped, ["fetch"]);
        assert_eq!(cache.begin("fetch").unwrap(), written(2, 0));
        assert_eq!(cache.begin("charge").unwrap(), written(1, 2));
        let (_, dropped) = StepCache::load(all(), Some(Digest([1; 32])), StepReuse::SameVersion);
        assert_eq!(dropped, [""; 0]);
    }
}
