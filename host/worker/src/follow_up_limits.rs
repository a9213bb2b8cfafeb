//! Limits on the follow-up jobs that a plugin enqueues.

use std::collections::BTreeSet;

use jobq_queue::{NewJob, Priority};
use jobq_sandbox::FollowUpError;

use crate::JobTypes;

impl JobTypes {
    /// Checks the priority and attempts of a follow-up that a job of the type `parent` enqueues.
    ///
    /// The settings of the follow-up's own type are always allowed.
    ///
    /// # Errors
    ///
    /// Returns [`FollowUpError::Denied`] if either exceeds the parent's [`FollowUpLimits`](crate::FollowUpLimits).
    pub fn check_follow_up(&self, parent: &str, job: &NewJob) -> Result<(), FollowUpError> {
        let limits = self.of(parent).follow_ups;
        let own = self.of(job.job_type.as_str());
        let max_priority: Priority = limits.max_priority.max(own.priority);
        let max_attempts = limits.max_attempts.max(own.policy.max_attempts);
        if job.priority > max_priority {
            return Err(exceeded(&format!("priority {}", job.priority), "max_priority", max_priority, parent));
        }
        if let Some(asked) = job.max_attempts
            && asked > max_attempts
        {
            return Err(exceeded(&format!("{asked} attempts"), "max_attempts", max_attempts, parent));
        }
        Ok(())
    }

    /// Checks that a job of the type `parent` may enqueue another job of `job_type`, of which `pending` jobs are
    /// already waiting.
    pub(crate) fn check_backlog(&self, parent: &str, job_type: &str, pending: u64) -> Result<(), FollowUpError> {
        let max = self.of(parent).follow_ups.max_pending;
        if pending >= max {
            return Err(exceeded(&format!("another waiting `{job_type}` job"), "max_pending", max, parent));
        }
        Ok(())
    }

    /// Returns whether `job_type` is on a cycle of `enqueue` grants, or reachable from one.
    ///
    /// Only such types can multiply without bound. Any other chain of follow-ups ends after a fixed number of
    /// generations.
    pub(crate) fn is_recursive(&self, job_type: &str) -> bool {
        // Start with all types, and repeatedly drop those that no remaining type may enqueue. The types that are left
        // are on a cycle or reachable from one.
        let mut types: BTreeSet<&str> = self.by_type.keys().map(|name| name.as_str()).collect();
        loop {
            let enqueued = types.iter().flat_map(|name| &self.of(name).grants.enqueue);
            let enqueued: BTreeSet<&str> = enqueued.map(String::as_str).collect();
            if enqueued == types {
                return types.contains(job_type);
            }
            types = enqueued;
        }
    }
}

fn exceeded(what: &str, key: &str, max: impl std::fmt::Display, parent: &str) -> FollowUpError {
    FollowUpError::Denied(format!(
        "{what} is more than `follow_ups.{key}` allows ({max}); raise it for `{parent}` in jobq.toml"
    ))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jobq_queue::JobType;

    use super::*;

    #[test]
    fn types_on_and_below_a_cycle_are_recursive() {
        let mut types = JobTypes::default();
        for (from, to) in
            [("entry", "ping"), ("ping", "pong"), ("pong", "ping"), ("pong", "leaf"), ("a", "b"), ("b", "c")]
        {
            let options = types.by_type.entry(JobType::parse(from).unwrap()).or_default();
            Arc::make_mut(options).grants.enqueue.insert(to.to_owned());
        }
        let recursive = ["entry", "ping", "pong", "leaf", "a", "b", "c"].map(|name| types.is_recursive(name));
        assert_eq!(recursive, [false, true, true, true, false, false, false]);
    }
}
