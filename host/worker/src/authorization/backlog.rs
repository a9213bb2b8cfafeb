//! Which of a guest's follow-ups `follow_ups.max_pending` applies to.

use std::collections::BTreeSet;

use jobq_queue::{NewJob, TypePattern};

use super::caller::Caller;
use super::facts::Facts;
use crate::JobTypes;

/// Returns how many jobs of the type of `job` may be waiting, or `None` if that doesn't matter. Counting them is slow,
/// so use this to find out whether [`Facts::pending`] is needed.
pub fn backlog_limit(caller: &Caller, job: &NewJob, facts: &Facts, job_types: &JobTypes) -> Option<u64> {
    let Caller::Guest(guest) = caller else { return None };
    // `max_pending` exists to stop follow-ups from multiplying forever, so it is skipped where they can't. They can
    // only multiply if the running job's type is on a cycle of `enqueue` grants, or reachable from one. Even then, the
    // attempt's first follow-up of the running job's own type is harmless, because it just takes that job's place.
    let is_successor = job.job_type == guest.job_type && facts.earlier.added_of(&job.job_type) == 0;
    let is_bounded = is_successor || !job_types.is_recursive(guest.job_type.as_str());
    // `max_pending` always applies to a follow-up that may be committed when a step finishes. A job completes only
    // once, but it can keep snoozing and finishing new steps, and so enqueue without end.
    if is_bounded && !facts.is_in_step {
        return None;
    }
    Some(job_types.resolve(guest.job_type.as_str()).options.follow_ups.max_pending)
}

impl JobTypes {
    /// Returns whether `job_type` is on a cycle of `enqueue` grants, or reachable from one.
    ///
    /// Only such types can multiply without bound. Any other chain of follow-ups ends after a fixed number of
    /// generations.
    fn is_recursive(&self, job_type: &str) -> bool {
        // Which types a wildcard stands for isn't known here, so assume that each of them can be on a cycle.
        if self.resolve(job_type).ceiling().is_some() {
            return true;
        }
        let of_ceilings = self.ceilings().flat_map(|ceiling| &ceiling.options.grants.enqueue);
        let of_types = self.tables().flat_map(|(_, options)| &options.grants.enqueue);
        let open: BTreeSet<&str> =
            of_ceilings.chain(of_types.filter(|name| name.ends_with('*'))).map(String::as_str).collect();
        let is_open =
            |name: &&str| open.contains(name) || TypePattern::wildcards_of(name).any(|it| open.contains(it.as_str()));
        let on_cycles: Vec<&str> = self.tables().map(|(name, _)| name.as_str()).filter(is_open).collect();

        // Start with all types, and repeatedly drop those that no remaining type may enqueue. The types that are left
        // are on a cycle or reachable from one.
        let mut types: BTreeSet<&str> = self.tables().map(|(name, _)| name.as_str()).collect();
        loop {
            let remaining = self.tables().filter(|(name, _)| types.contains(name.as_str()));
            let enqueued = remaining.flat_map(|(_, options)| &options.grants.enqueue);
            let enqueued: BTreeSet<&str> = enqueued.map(String::as_str).chain(on_cycles.iter().copied()).collect();
            if enqueued == types {
                return types.contains(job_type);
            }
            types = enqueued;
        }
    }
}

#[cfg(test)]
mod tests {
    use jobq_queue::JobType;

    use super::*;
    use crate::JobTypeOptions;

    #[test]
    fn types_on_and_below_a_cycle_are_recursive() {
        let mut types = JobTypes::default();
        for (from, to) in [("entry", "ping"), ("ping", "pong"), ("pong", "ping leaf"), ("a", "b"), ("b", "c")] {
            let mut options = JobTypeOptions::default();
            options.grants.enqueue = to.split(' ').map(str::to_owned).collect();
            types.set_table(JobType::parse(from).unwrap(), options);
        }
        let recursive = ["entry", "ping", "pong", "leaf", "a", "b", "c"].map(|name| types.is_recursive(name));
        assert_eq!(recursive, [false, true, true, true, false, false, false]);
    }
}
