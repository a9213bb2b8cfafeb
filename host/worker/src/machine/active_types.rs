//! Decides which deployed types are active: loaded, and named in claims.
//!
//! The cost of a claim grows with the types that it names, so only a bounded number of those with due jobs is active.
//! If more have due jobs, they take turns, and each pattern gets its turns independently of how many types it has.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use jobq_queue::{JobType, TypePattern};

/// The most types that are active at once.
pub(crate) const MAX_ACTIVE: usize = 128;

/// The most types of one pattern that are active at once.
const MAX_PER_PATTERN: usize = 32;

/// How long a type with due jobs stays active while others are waiting.
pub(crate) const TURN: Duration = Duration::from_secs(1);

/// How long a type without due jobs stays active, unless its place is needed.
const LINGER: Duration = Duration::from_secs(5);

/// The active types, and those that wait for a turn.
#[derive(Debug, Default)]
pub(crate) struct ActiveTypes {
    active: BTreeMap<JobType, Turn>,
    waiting_since: BTreeMap<JobType, Instant>,
    /// The waiting types that have had a whole turn since the last call of `note_progress`.
    passed_over: BTreeSet<JobType>,
}

#[derive(Debug)]
struct Turn {
    pattern: TypePattern,
    /// When the type's load ended, whether or not it succeeded. `None` while it is loading.
    loaded_at: Option<Instant>,
    last_due: Instant,
}

/// What the pool has to do.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    pub(crate) deactivate: Vec<JobType>,
    /// The types to load. Report each with [`ActiveTypes::loaded`].
    pub(crate) activate: Vec<JobType>,
}

impl ActiveTypes {
    /// Decides what changes, given the types that have `due` jobs, each with its pattern.
    pub(crate) fn plan(&mut self, due: &BTreeMap<JobType, TypePattern>, now: Instant) -> Changes {
        let mut changes = Changes { deactivate: self.remove_idle(due, now), activate: Vec::new() };
        let mut replaceable = self.replaceable(due, now);
        for (job_type, pattern) in self.next_in_line(due, now) {
            if self.active.len() >= MAX_ACTIVE && replaceable.is_empty() {
                break;
            }
            let is_pattern_full =
                self.active.values().filter(|turn| turn.pattern == *pattern).count() >= MAX_PER_PATTERN;
            if is_pattern_full || self.active.len() >= MAX_ACTIVE {
                let frees_place = |(_, other): &(JobType, TypePattern)| !is_pattern_full || other == pattern;
                let Some(index) = replaceable.iter().position(frees_place) else { continue };
                let (replaced, _) = replaceable.remove(index);
                self.active.remove(&replaced);
                self.passed_over.insert(replaced.clone());
                changes.deactivate.push(replaced);
            }
            self.waiting_since.remove(job_type);
            self.active.insert(job_type.clone(), Turn { pattern: pattern.clone(), loaded_at: None, last_due: now });
            changes.activate.push(job_type.clone());
        }
        changes
    }

    /// Records that the load of a type has ended.
    pub(crate) fn loaded(&mut self, job_type: &JobType, now: Instant) {
        if let Some(turn) = self.active.get_mut(job_type) {
            turn.loaded_at = Some(now);
        }
    }

    /// Ends the turn of a type. The next plan activates it again if it has due jobs.
    pub(crate) fn remove(&mut self, job_type: &JobType) {
        self.active.remove(job_type);
    }

    /// Records that an attempt has ended, so that a type which has had its turn may be able to run more.
    pub(crate) fn note_progress(&mut self) {
        self.passed_over.clear();
    }

    /// Returns whether no type is loading, and every waiting type has had a turn in which nothing ran.
    pub(crate) fn is_settled(&self) -> bool {
        let has_had_turn = |job_type| self.passed_over.contains(job_type);
        let mut loading = self.active.iter().filter(|(_, turn)| turn.loaded_at.is_none()).map(|(job_type, _)| job_type);
        loading.all(has_had_turn) && self.waiting_since.keys().all(has_had_turn)
    }

    /// Returns when to plan again even if nothing happens.
    pub(crate) fn wake_at(&self, now: Instant) -> Option<Instant> {
        if self.active.is_empty() { None } else { Some(now + TURN) }
    }

    fn remove_idle(&mut self, due: &BTreeMap<JobType, TypePattern>, now: Instant) -> Vec<JobType> {
        let mut idle = Vec::new();
        for (job_type, turn) in &mut self.active {
            if due.contains_key(job_type) {
                turn.last_due = now;
            } else if now - turn.last_due >= LINGER {
                idle.push(job_type.clone());
            }
        }
        for job_type in &idle {
            self.active.remove(job_type);
        }
        idle
    }

    /// Returns the active types that may lose their place: first those without due jobs, and then those whose turn is
    /// over.
    fn replaceable(&self, due: &BTreeMap<JobType, TypePattern>, now: Instant) -> Vec<(JobType, TypePattern)> {
        let mut found = Vec::new();
        for (job_type, turn) in &self.active {
            let is_due = due.contains_key(job_type);
            if let Some(loaded_at) = turn.loaded_at
                && (!is_due || now - loaded_at >= TURN)
            {
                found.push(((is_due, turn.last_due, loaded_at), job_type.clone(), turn.pattern.clone()));
            }
        }
        found.sort();
        found.into_iter().map(|(_, job_type, pattern)| (job_type, pattern)).collect()
    }

    /// Returns the due types that aren't active: the one of each pattern that has waited longest, then each pattern's
    /// second, and so on.
    fn next_in_line<'d>(
        &mut self,
        due: &'d BTreeMap<JobType, TypePattern>,
        now: Instant,
    ) -> Vec<(&'d JobType, &'d TypePattern)> {
        self.waiting_since.retain(|job_type, _| due.contains_key(job_type));
        self.passed_over.retain(|job_type| due.contains_key(job_type));
        let mut by_pattern: BTreeMap<&TypePattern, Vec<(Instant, &JobType)>> = BTreeMap::new();
        for (job_type, pattern) in due.iter().filter(|(job_type, _)| !self.active.contains_key(*job_type)) {
            let since = *self.waiting_since.entry(job_type.clone()).or_insert(now);
            by_pattern.entry(pattern).or_default().push((since, job_type));
        }

        let mut line = Vec::new();
        for (pattern, mut types) in by_pattern {
            types.sort();
            for (rank, (since, job_type)) in types.into_iter().take(MAX_PER_PATTERN).enumerate() {
                line.push(((rank, since), job_type, pattern));
            }
        }
        line.sort();
        line.into_iter().map(|(_, job_type, pattern)| (job_type, pattern)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns `count` types for each of the `prefixes`.
    fn types(prefixes: &[&str], count: usize) -> BTreeMap<JobType, TypePattern> {
        let mut types = BTreeMap::new();
        for prefix in prefixes {
            let pattern = TypePattern::parse(&format!("{prefix}.*")).unwrap();
            types.extend((0..count).map(|n| (JobType::parse(&format!("{prefix}.{n}")).unwrap(), pattern.clone())));
        }
        types
    }

    fn plan_and_load(machine: &mut ActiveTypes, due: &BTreeMap<JobType, TypePattern>, now: Instant) -> Changes {
        let changes = machine.plan(due, now);
        for job_type in &changes.activate {
            machine.loaded(job_type, now);
        }
        changes
    }

    #[test]
    fn an_idle_type_is_deactivated_after_a_while() {
        let mut machine = ActiveTypes::default();
        let start = Instant::now();
        let activated = plan_and_load(&mut machine, &types(&["a"], 1), start).activate;
        assert_eq!(machine.plan(&BTreeMap::new(), start + TURN), Changes::default());
        assert_eq!(machine.plan(&BTreeMap::new(), start + LINGER).deactivate, activated);
        assert_eq!(machine.wake_at(start), None);
    }

    #[test]
    fn types_whose_jobs_stay_due_all_get_a_turn() {
        let mut machine = ActiveTypes::default();
        let due = types(&["a", "b", "c", "d", "e"], 100);
        let mut now = Instant::now();
        let mut served = BTreeSet::new();
        for _ in 0..5 {
            assert!(!machine.is_settled() || served.is_empty() || served.len() == due.len());
            served.extend(plan_and_load(&mut machine, &due, now).activate);
            assert_eq!(machine.active.len(), MAX_ACTIVE);
            now += TURN;
        }
        assert_eq!(served.len(), due.len());
        assert!(machine.is_settled(), "a drain must end although the jobs never run");
    }

    #[test]
    fn a_pattern_with_many_types_does_not_keep_another_waiting() {
        let mut machine = ActiveTypes::default();
        let now = Instant::now();
        let mut due = types(&["hostile"], 1000);
        assert_eq!(machine.plan(&due, now).activate.len(), MAX_PER_PATTERN);
        due.extend(types(&["polite"], 1));
        assert_eq!(machine.plan(&due, now).activate, [JobType::parse("polite.0").unwrap()]);
        assert_eq!(machine.plan(&due, now + 10 * TURN), Changes::default(), "a type that is loading keeps its place");
    }
}
