//! Decides what the end of an attempt means for its job. An outcome goes in, and exactly one store call comes out.

use std::str::Utf8Error;
use std::time::Duration;

use jobq_queue::{AttemptFailure, Next, Outcome, Tries};
use jobq_sandbox::{Continuation, GuestOutcome};

use crate::JobTypeOptions;

/// How long a job waits after the host ran out of resources for it. Jitter of up to 100% keeps such jobs from returning
/// together.
const SHORTAGE_DELAY: Duration = Duration::from_secs(5);

/// The store call that ends an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AttemptEnd {
    /// `Executor::complete` with this result.
    Complete(String),
    /// `Executor::complete_without_result`, for this reason.
    Withhold(String),
    /// `Executor::fail`.
    Fail(AttemptFailure),
    /// `Executor::snooze` for this long.
    Snooze(Duration),
    /// `Executor::continue_later`, for this reason.
    Continue(Continuation),
    /// `Executor::requeue`.
    Requeue,
}

impl AttemptEnd {
    /// Returns the outcome to record in the attempts table.
    pub const fn outcome(&self) -> Outcome {
        match self {
            Self::Complete(_) | Self::Withhold(_) => Outcome::Completed,
            Self::Fail(failure) => failure.outcome,
            Self::Snooze(_) => Outcome::Snoozed,
            Self::Continue(_) => Outcome::Continued,
            Self::Requeue => Outcome::Requeued,
        }
    }

    /// Returns what to try instead of a completion that the database has refused for `reason`. The cause can be the
    /// result or a follow-up job, so the job first completes without its result.
    pub(crate) fn refused(&self, reason: &str) -> Self {
        if let Self::Complete(_) = self {
            return Self::Withhold(format!("the result is withheld, because the database refuses it: {reason}"));
        }
        let error =
            format!("the handler has returned, but its completion and follow-up jobs cannot be stored: {reason}");
        Self::Fail(AttemptFailure { outcome: Outcome::Failed, error, next: Next::Dead })
    }

    /// Returns the job's result if the attempt completed.
    pub fn result(&self) -> Option<&str> {
        if let Self::Complete(result) = self { Some(result) } else { None }
    }

    /// Returns the error if the attempt failed, or why its result is withheld.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Fail(AttemptFailure { error, .. }) | Self::Withhold(error) => Some(error),
            _ => None,
        }
    }
}

/// Decides how an attempt ends. `chance` sets the jitter of delays, and must be uniformly random between 0 and 1.
///
/// A handler that has [diverged](GuestOutcome::Diverged) is taken to have left a history that it wrote itself.
pub fn decide(outcome: GuestOutcome, tries: Tries<'_>, type_options: &JobTypeOptions, chance: f64) -> AttemptEnd {
    let fail = |outcome: Outcome, error: String, requested: Option<Duration>| {
        let next = type_options.policy.after_failure(outcome, tries, requested, chance);
        AttemptEnd::Fail(AttemptFailure { outcome, error, next })
    };
    match outcome {
        GuestOutcome::Completed(result) => AttemptEnd::Complete(result),
        GuestOutcome::Withheld(reason) => AttemptEnd::Withhold(reason),
        GuestOutcome::Failed { message, after } => fail(Outcome::Failed, message, type_options.retry_after(after)),
        GuestOutcome::Fatal(error) => {
            AttemptEnd::Fail(AttemptFailure { outcome: Outcome::Failed, error, next: Next::Dead })
        }
        GuestOutcome::Snoozed(delay) => AttemptEnd::Snooze(delay),
        GuestOutcome::Continued(reason) => AttemptEnd::Continue(reason),
        GuestOutcome::Diverged(error) => fail(Outcome::Failed, error, None),
        GuestOutcome::Trapped(error) => fail(Outcome::Trapped, error, None),
        GuestOutcome::TimedOut(error) => fail(Outcome::TimedOut, error, None),
        GuestOutcome::OutOfFuel(error) => fail(Outcome::OutOfFuel, error, None),
        GuestOutcome::OutOfMemory(error) => fail(Outcome::OutOfMemory, error, None),
        GuestOutcome::HostShortage(_) => AttemptEnd::Snooze(SHORTAGE_DELAY.mul_f64(1.0 + chance.clamp(0.0, 1.0))),
        GuestOutcome::Stopped => AttemptEnd::Requeue,
    }
}

/// Returns the outcome for a job whose payload isn't UTF-8. Only a direct write to the table can store such a payload.
pub(crate) fn unreadable_payload(error: &Utf8Error) -> GuestOutcome {
    let message = format!("the payload is not UTF-8 text, so no handler can read it: {error}");
    GuestOutcome::Failed { message, after: None }
}

/// Returns the outcome for a native handler or an external worker that has run for longer than `limit`.
pub(crate) fn timed_out(limit: Duration) -> GuestOutcome {
    let limit = jobq_duration::format(limit);
    GuestOutcome::TimedOut(format!("it reached its time limit of {limit}"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use jobq_sandbox::GuestOutcome as End;
    use proptest::prelude::*;

    use super::*;

    fn outcomes() -> impl Strategy<Value = End> {
        let ms = || (0..u64::MAX).prop_map(Duration::from_millis);
        prop_oneof![
            Just(End::Completed("{}".into())),
            proptest::option::of(ms()).prop_map(|after| End::Failed { message: "m".into(), after }),
            Just(End::Fatal("f".into())),
            ms().prop_map(End::Snoozed),
            Just(End::Trapped("t".into())),
            Just(End::TimedOut("t".into())),
            Just(End::OutOfFuel("t".into())),
            Just(End::OutOfMemory("t".into())),
            Just(End::HostShortage("h".into())),
            Just(End::Stopped),
        ]
    }

    fn tries(attempt: u32, max_attempts: Option<u32>) -> Tries<'static> {
        Tries { attempt, forgiven: 0, max_attempts, earlier: &[], warm: false }
    }

    proptest! {
        #[test]
        fn a_job_dies_only_of_used_up_attempts_or_fatal_or_dead_on(
            end in outcomes(), attempt in 1..20_u32, max in proptest::option::of(1..20_u32), fuel_is_final in any::<bool>(),
        ) {
            let mut type_options = JobTypeOptions::default();
            if fuel_is_final {
                type_options.policy.dead_on = BTreeSet::from([Outcome::OutOfFuel]);
            }
            let fatal = matches!(end, End::Fatal(_)) || (fuel_is_final && matches!(end, End::OutOfFuel(_)));
            let used_up = attempt >= max.unwrap_or(type_options.policy.max_attempts);
            if let AttemptEnd::Fail(failure) = decide(end, tries(attempt, max), &type_options, 0.5) {
                prop_assert_eq!(failure.next == Next::Dead, fatal || used_up);
            }
        }

        #[test]
        fn the_delay_that_a_handler_requests_is_passed_on_but_a_retry_waits_at_most_a_day(ms in prop_oneof![any::<u64>(), 0..86_400_000_u64], attempt in 1..3_u32) {
            let requested = Duration::from_millis(ms);
            let type_options = JobTypeOptions::default();
            let AttemptEnd::Snooze(delay) = decide(End::Snoozed(requested), tries(attempt, None), &type_options, 0.5) else { panic!() };
            prop_assert_eq!(delay, requested);
            let failed = End::Failed { message: String::new(), after: Some(requested) };
            let AttemptEnd::Fail(failure) = decide(failed, tries(attempt, Some(9)), &type_options, 0.5) else { panic!() };
            prop_assert_eq!(failure.next, Next::Retry(requested.min(Duration::from_secs(86_400))));
        }

        #[test]
        fn a_shortage_of_the_host_never_costs_an_attempt(attempt in 1..20_u32, chance in 0.0..=1.0) {
            let end = decide(End::HostShortage("no memory".into()), tries(attempt, Some(1)), &JobTypeOptions::default(), chance);
            let AttemptEnd::Snooze(delay) = end else { panic!() };
            prop_assert!((SHORTAGE_DELAY..=2 * SHORTAGE_DELAY).contains(&delay), "{:?}", delay);
        }
    }
}
