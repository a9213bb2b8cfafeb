//! The errors of failed steps: how they are stored, how a later attempt rebuilds them, and which one ends an attempt.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use crate::error::Error;
use crate::host::{Host, milliseconds};
use crate::step::StepError;

/// A failure as the host stores it.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) message: String,
    /// A JSON array: the variant of the error, its delay in milliseconds, and the names of the nested steps behind it.
    pub(crate) details: String,
}

/// The steps that have failed in one attempt.
#[derive(Default)]
pub(crate) struct Failures {
    steps: RefCell<Vec<FailedStep>>,
    /// [`Host::retry_step`], once a step has failed. A direct call would make handlers without steps import it too.
    retry: Cell<Option<RetryStep>>,
}

type RetryStep = fn(&Host, &str) -> Result<(), StepError>;

struct FailedStep {
    name: String,
    message: String,
    /// The steps inside this one that failed with the same error.
    nested: Vec<String>,
    /// The step or wait with which an earlier attempt went on, until this attempt has reached it too.
    unreached: Option<String>,
}

impl Failures {
    pub(crate) fn count(&self) -> usize {
        self.steps.borrow().len()
    }

    /// Records that a step has just failed, and returns what to store. `earlier` is the count when the step began.
    pub(crate) fn add(&self, name: &str, error: &Error, earlier: usize) -> Failure {
        let message = error.to_string();
        let nested = behind(&self.steps.borrow()[earlier..], &message).map(FailedStep::names).unwrap_or_default();
        let (kind, delay) = match error {
            Error::Retry(_) => ("retry", Duration::ZERO),
            Error::RetryAfter(_, delay) => ("retry_after", *delay),
            Error::Fatal(_) => ("fatal", Duration::ZERO),
            Error::Snooze(delay) => ("snooze", *delay),
        };
        let details = serde_json::json!([kind, milliseconds(delay), nested]).to_string();
        self.push(FailedStep { name: name.to_owned(), message: message.clone(), nested, unreached: None });
        Failure { message, details }
    }

    /// Records that a step has failed in an earlier attempt, and returns its error.
    pub(crate) fn replay(&self, name: &str, Failure { message, details }: Failure, caught_by: String) -> Error {
        // The host may have dropped the details, or redacted a part of them.
        let (kind, delay_ms, nested): (String, u64, Vec<String>) = serde_json::from_str(&details).unwrap_or_default();
        let delay = Duration::from_millis(delay_ms);
        let error = match kind.as_str() {
            "retry_after" => Error::RetryAfter(message, delay),
            "fatal" => Error::Fatal(message),
            "snooze" => Error::Snooze(delay),
            _ => Error::Retry(message),
        };
        self.push(FailedStep { name: name.to_owned(), message: error.to_string(), nested, unreached: Some(caught_by) });
        error
    }

    /// Records that the handler has reached the step or wait `name`.
    pub(crate) fn reach(&self, name: &str) {
        for step in self.steps.borrow_mut().iter_mut() {
            step.unreached.take_if(|caught_by| caught_by == name);
        }
    }

    /// Returns what to end the attempt with, given the handler's error. If that is the failure of a step, the step runs
    /// again in the next attempt.
    pub(crate) fn end_attempt(&self, host: &Host, error: Error) -> Error {
        let Some(retry) = self.retry.get() else { return error };
        let steps = self.steps.borrow();
        let Some(step) = behind(&steps, &error.to_string()) else { return error };
        let names = step.names();
        for name in &names {
            let latest = steps.iter().rfind(|step| step.name == *name);
            if let Some(FailedStep { unreached: Some(caught_by), .. }) = latest {
                return not_caught_again(name, caught_by, &error);
            }
        }
        for name in names {
            if let Err(refusal) = retry(host, &name) {
                return refusal.into_answer(&name);
            }
        }
        error
    }

    fn push(&self, step: FailedStep) {
        self.retry.set(Some(Host::retry_step));
        self.steps.borrow_mut().push(step);
    }
}

impl FailedStep {
    /// The steps that have to run again in order to retry this one.
    fn names(&self) -> Vec<String> {
        let mut names = self.nested.clone();
        names.push(self.name.clone());
        names
    }
}

/// Finds the step whose failure has this message, or else the longest part of its end. Of equal failures, only the last
/// is meant, because the handler has moved past the others.
fn behind<'a>(steps: &'a [FailedStep], message: &str) -> Option<&'a FailedStep> {
    let is_cause = |step: &&FailedStep| {
        message.strip_suffix(&step.message).is_some_and(|context| context.is_empty() || context.ends_with(": "))
    };
    steps.iter().filter(is_cause).max_by_key(|step| step.message.len())
}

/// The step isn't retried, because that could repeat what the handler has done instead.
fn not_caught_again(name: &str, caught_by: &str, error: &Error) -> Error {
    Error::Fatal(format!(
        "step `{name}` failed in an earlier attempt and the handler went on to `{caught_by}`, but this time it didn't; \
         a replayed error keeps only its variant and message, so test those, or return the outcome from the step; \
         `jobq retry ID --from {name}` runs the step again: {error}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fake;
    use crate::{Context, Result, fatal, retry, retry_after, snooze};

    const DAY: Duration = Duration::from_secs(86_400);

    /// The work of a step that fails the first time. Returns how often it has run.
    fn fail_once(runs: &Cell<u32>, error: Error) -> Result<u32> {
        runs.set(runs.get() + 1);
        if runs.get() == 1 { Err(error) } else { Ok(runs.get()) }
    }

    #[test]
    fn a_caught_failure_is_replayed_after_a_sleep() {
        for error in [retry("down"), retry_after("busy", DAY), fatal("declined"), snooze(DAY)] {
            let runs = Cell::new(0);
            let handler = |(): (), ctx: &Context| {
                assert_eq!(ctx.step("card", || fail_once(&runs, error.clone())), Err(error.clone()));
                ctx.sleep("cool-off", DAY);
                Ok(runs.get())
            };
            let fake = Fake::new();
            assert_eq!(fake.run(handler, "null"), Err(snooze(DAY)));
            assert_eq!(fake.run(handler, "null"), Ok("1".into()));
        }
    }

    #[test]
    fn a_failing_step_after_a_catch_is_the_only_one_retried() {
        let cards = Cell::new(0);
        let invoices = Cell::new(0);
        let handler = |(): (), ctx: &Context| {
            ctx.step("card", || fail_once(&cards, retry("down")))
                .or_else(|_| ctx.step("invoice", || fail_once(&invoices, retry("down"))))
        };
        let fake = Fake::new();
        assert_eq!(fake.run(handler, "null"), Err(retry("down")));
        assert_eq!(fake.run(handler, "null"), Ok("2".into()));
        assert_eq!(cards.get(), 1);
    }

    #[test]
    fn a_failure_that_is_returned_after_a_sleep_is_retried_with_its_nested_steps() {
        let runs = Cell::new(0);
        let handler = |(): (), ctx: &Context| {
            ctx.step("pay", || ctx.step("card", || fail_once(&runs, retry("down")))).map_err(|error| {
                ctx.sleep("pause", DAY);
                retry(format!("failed to pay: {error}"))
            })
        };
        let fake = Fake::new();
        assert_eq!(fake.run(handler, "null"), Err(snooze(DAY)));
        assert_eq!(fake.run(handler, "null"), Err(retry("failed to pay: down")));
        assert_eq!(runs.get(), 1);
        assert_eq!(fake.run(handler, "null"), Ok("2".into()));
    }

    #[test]
    fn a_failure_stays_caught_if_the_attempt_fails_for_another_reason() {
        let runs = Cell::new(0);
        let handler = |(): (), ctx: &Context| -> Result<()> {
            _ = ctx.step("card", || fail_once(&runs, retry("down")));
            ctx.step("invoice", || Ok(()))?;
            Err(retry("shutdown"))
        };
        let fake = Fake::new();
        for _ in 0..2 {
            assert_eq!(fake.run(handler, "null"), Err(retry("shutdown")));
        }
        assert_eq!(runs.get(), 1);
    }

    #[test]
    fn a_failure_that_is_not_caught_again_is_fatal() {
        let runs = Cell::new(0);
        let handler = |catches: bool, ctx: &Context| {
            ctx.step("pay", || {
                let charged = ctx.step("card", || fail_once(&runs, retry("down")));
                if catches {
                    ctx.sleep("cool-off", DAY);
                }
                charged
            })
        };
        let fake = Fake::new();
        assert_eq!(fake.run(handler, "true"), Err(snooze(DAY)));
        for _ in 0..2 {
            let Err(Error::Fatal(message)) = fake.run(handler, "false") else { panic!("it isn't fatal") };
            assert!(message.contains("went on to `cool-off`") && message.contains("--from card"), "{message}");
        }
        assert_eq!(runs.get(), 1);
    }
}
