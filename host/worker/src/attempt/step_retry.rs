//! Decides whether and when a step that has failed is tried again.

use jobq_queue::{Lease, Next, NextTry, Outcome, StepFail, Tries};
use jobq_sandbox::{StepFailure, StepRetry};

use crate::JobTypeOptions;

/// A try of a step that has ended without a value.
#[derive(Clone, Copy, Debug)]
pub struct FailedTry {
    /// When the handler wants the step to be tried again.
    pub retry: StepRetry,
    /// How many earlier tries have failed.
    pub earlier_failures: u32,
    /// How many tries may fail: the step's own limit, or else the job's. If `None`, the job type's limit applies.
    pub limit: Option<u32>,
}

impl FailedTry {
    /// Applies the type's retry policy to the step, as if it were a job. `chance` sets the jitter of the delay, and
    /// must be uniformly random between 0 and 1.
    pub fn next(self, type_options: &JobTypeOptions, chance: f64) -> NextTry {
        let asked = match self.retry {
            StepRetry::Never => return NextTry::Never,
            StepRetry::Snooze(delay) => return NextTry::Snooze(delay),
            StepRetry::After(delay) => type_options.retry_after(Some(delay)),
            StepRetry::Backoff => None,
        };
        let earlier = vec![Outcome::Failed; self.earlier_failures as usize];
        let tries =
            Tries { attempt: self.earlier_failures + 1, max_attempts: self.limit, earlier: &earlier, warm: false };
        match type_options.policy.after_failure(Outcome::Failed, tries, asked, chance) {
            Next::Retry(delay) => NextTry::After(delay),
            Next::Dead => NextTry::Never,
        }
    }

    /// Returns the request that stores this try of the step `name`.
    pub(crate) fn request(
        self,
        lease: &Lease,
        name: &str,
        failure: &StepFailure,
        type_options: &JobTypeOptions,
    ) -> StepFail {
        let asked = if let StepRetry::After(delay) = self.retry { Some(delay) } else { None };
        StepFail {
            lease: lease.clone(),
            name: name.to_owned(),
            error: failure.to_string(),
            details: serde_json::json!(failure).to_string(),
            next: self.next(type_options, fastrand::f64()),
            group_hold: type_options.group_hold(asked),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn next(retry: StepRetry, earlier_failures: u32, limit: Option<u32>) -> NextTry {
        FailedTry { retry, earlier_failures, limit }.next(&JobTypeOptions::default(), 0.5)
    }

    #[test]
    fn a_step_backs_off_until_it_has_used_its_tries() {
        assert_eq!(next(StepRetry::Backoff, 0, None), NextTry::After(Duration::from_secs(5)));
        assert_eq!(next(StepRetry::Backoff, 1, None), NextTry::After(Duration::from_secs(10)));
        assert_eq!(next(StepRetry::Backoff, 2, None), NextTry::Never);
        assert_eq!(next(StepRetry::Backoff, 0, Some(1)), NextTry::Never);
        assert_eq!(next(StepRetry::Never, 0, None), NextTry::Never);
    }

    #[test]
    fn a_delay_uses_a_try_and_a_snooze_does_not() {
        let delay = Duration::from_secs(7);
        assert_eq!(next(StepRetry::After(delay), 0, None), NextTry::After(delay));
        assert_eq!(next(StepRetry::After(delay), 0, Some(1)), NextTry::Never);
        assert_eq!(next(StepRetry::Snooze(delay), 0, Some(1)), NextTry::Snooze(delay));
    }
}
