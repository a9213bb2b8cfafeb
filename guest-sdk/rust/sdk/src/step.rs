//! Steps: parts of a job whose results outlive the attempt.

use std::time::Duration;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::host::Host;
use crate::json::{FromJson, ToJson};
use crate::reason::Reason;
use crate::step_failed::StepFailed;
use crate::step_options::StepOptions;
use crate::wait::Wait;

/// What the host answers when a step begins.
pub(crate) enum StepState {
    /// The step has to run.
    Open,
    /// The step has finished with this JSON text.
    Finished(Vec<u8>),
    /// The step has failed, and won't be tried again.
    Failed(Reason),
    /// The next try isn't due yet.
    Backoff,
}

/// When a step whose try has failed is tried again.
#[derive(Clone, Copy)]
pub(crate) enum Retry {
    Backoff,
    After(Duration),
    Snooze(Duration),
    Never,
}

/// Tries `work` until the step has an outcome, and returns that outcome as it is stored.
pub(crate) fn run<T: FromJson + ToJson>(
    ctx: &Context,
    name: &str,
    options: StepOptions,
    mut work: impl FnMut() -> Result<T>,
) -> Result<T> {
    let host = ctx.host();
    let parent = ctx.current_step();
    loop {
        match host.begin_step(name, parent.as_deref(), options.is_once) {
            StepState::Finished(stored) => return Ok(parse(name, &stored).unwrap_or_else(|error| host.diverge(&error))),
            StepState::Failed(stored) => return Err(step_failed(name, stored)),
            StepState::Backoff => {}
            StepState::Open => match ctx.inside_step(name, &mut work) {
                Ok(value) => {
                    let stored = finish(host, name, &value);
                    return Ok(parse(name, &stored).unwrap_or_else(|error| host.abort(&error)));
                }
                Err(error) => {
                    if let Some(stored) = fail(host, name, options, error) {
                        return Err(step_failed(name, stored));
                    }
                }
            },
        }
        host.wait_for_first(&[Wait::backoff(name)]);
    }
}

/// Stores the value of a step, and returns its JSON text.
fn finish(host: &Host, name: &str, value: &impl ToJson) -> Vec<u8> {
    let json = match value.to_json() {
        Ok(json) => json,
        Err(error) => host.abort(&format!("failed to serialize the value of step `{name}` as JSON: {error}")),
    };
    // An empty result is the JSON text `null`.
    let stored = if json.is_empty() { b"null".to_vec() } else { json.into_bytes() };
    host.finish_step(name, &stored);
    stored
}

/// Stores that a try has failed. Returns the stored failure if it is final.
fn fail(host: &Host, name: &str, options: StepOptions, error: Error) -> Option<Reason> {
    if !matches!(error, Error::Snooze(_)) {
        host.warn(&format!("a try of step `{name}` failed: {error}"));
    }
    let (reason, retry) = match error {
        Error::Retry(reason) => (reason, Retry::Backoff),
        Error::RetryAfter(reason, delay) => (reason, Retry::After(delay)),
        Error::Fatal(reason) => (reason, Retry::Never),
        Error::Snooze(delay) => (Reason::from(error.to_string()), Retry::Snooze(delay)),
        Error::StepFailed(StepFailed { message, status, .. }) => (Reason { message, status }, Retry::Never),
    };
    host.fail_step(name, reason, retry, options.max_tries())
}

fn step_failed(name: &str, Reason { message, status }: Reason) -> Error {
    Error::StepFailed(StepFailed { step: name.to_owned(), message, status })
}

/// Parses a stored value. A mismatch must end the attempt, because a handler would take an error to mean that the step
/// failed.
fn parse<T: FromJson>(name: &str, stored: &[u8]) -> std::result::Result<T, String> {
    let parsed = match std::str::from_utf8(stored) {
        Ok(text) => T::from_json(text),
        Err(error) => Err(format!(": {error}")),
    };
    parsed.map_err(|wrong| {
        format!(
            "the stored value of step `{name}` isn't what this handler expects{wrong}; \
             if an earlier version of the handler stored it, `jobq retry ID --from {name}` runs the step again"
        )
    })
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::time::UNIX_EPOCH;

    use super::*;
    use crate::testing::Fake;
    use crate::{JobOptions, RawJson, fatal, retry, retry_after, snooze};

    /// How the fake ends a run whose step has to wait for its next try.
    const BACKING_OFF: Result<String> = Err(Error::Snooze(Duration::from_secs(1)));

    /// Runs a handler that takes no payload.
    fn run<T: ToJson>(fake: &Fake, handler: impl Fn(&Context) -> Result<T>) -> Result<String> {
        fake.run(|(): (), ctx: &Context| handler(ctx), "null")
    }

    #[test]
    fn a_finished_step_is_not_repeated() {
        let fake = Fake::new();
        let runs = Cell::new(0);
        let handler = |ctx: &Context| {
            let value: u32 = ctx.step("count", || {
                runs.set(runs.get() + 1);
                Ok(runs.get())
            })?;
            if fake.steps().is_empty() || runs.get() > 1 { Err(fatal("not stored")) } else { Ok(value) }
        };
        assert_eq!(run(&fake, handler), Ok("1".into()));
        assert_eq!(run(&fake, handler), Ok("1".into()));
        assert_eq!(fake.steps(), [("count".into(), "1".into())]);
    }

    fn failed(step: &str, message: &str) -> Result<String> {
        Err(step_failed(step, message.into()))
    }

    /// The work of a step that fails the first `times` times. Returns how often it has run.
    fn flaky(runs: &Cell<u32>, times: u32, error: Error) -> Result<u32> {
        runs.set(runs.get() + 1);
        if runs.get() <= times { Err(error) } else { Ok(runs.get()) }
    }

    #[test]
    fn a_step_is_retried_without_the_handler_seeing_its_failure() {
        let fake = Fake::new();
        let runs = Cell::new(0);
        let handler = |ctx: &Context| Ok(ctx.step("fetch", || flaky(&runs, 2, retry("down"))).ok());
        assert_eq!(run(&fake, handler), BACKING_OFF);
        assert_eq!(run(&fake, handler), BACKING_OFF);
        assert_eq!(run(&fake, handler), Ok("3".into()));
        assert_eq!(fake.logs(), ["warn: a try of step `fetch` failed: down"; 2]);
    }

    #[test]
    fn a_step_has_as_many_tries_as_the_job_has_attempts_unless_it_has_its_own() {
        let new = StepOptions::new();
        for (options, tries) in [(new, 3), (new.tries(5), 5), (new.once(), 1), (new.once().tries(2), 2)] {
            let fake = Fake::new();
            let runs = Cell::new(0);
            let handler = |ctx: &Context| ctx.step_with("fetch", options, || flaky(&runs, 9, retry("down")));
            for _ in 1..tries {
                assert_eq!(run(&fake, handler), BACKING_OFF);
            }
            assert_eq!(run(&fake, handler), failed("fetch", "down"));
            assert_eq!(run(&fake, handler), failed("fetch", "down"));
            assert_eq!(runs.get(), tries);
        }
    }

    #[test]
    fn retry_after_uses_a_try_and_snooze_uses_none() {
        let hour = Duration::from_secs(3_600);
        for (error, answer) in [(retry_after("busy", hour), failed("poll", "busy")), (snooze(hour), Err(snooze(hour)))]
        {
            let fake = Fake::new().max_attempts(2);
            let handler = |ctx: &Context| ctx.step::<()>("poll", || Err(error.clone()));
            assert_eq!(run(&fake, handler), Err(snooze(hour)));
            assert_eq!(run(&fake, handler), answer);
        }
    }

    #[test]
    fn a_try_that_is_due_at_once_runs_in_the_same_attempt() {
        let runs = Cell::new(0);
        let handler = |ctx: &Context| ctx.step("fetch", || flaky(&runs, 1, retry_after("busy", Duration::ZERO)));
        assert_eq!(run(&Fake::new(), handler), Ok("2".into()));
    }

    #[test]
    fn the_next_try_replays_the_steps_inside_it() {
        let inner_runs = Cell::new(0);
        let outer_runs = Cell::new(0);
        let handler = |ctx: &Context| {
            ctx.step("outer", || {
                ctx.step("inner", || flaky(&inner_runs, 0, retry("down")))?;
                flaky(&outer_runs, 1, retry_after("busy", Duration::ZERO))
            })
        };
        let fake = Fake::new();
        assert!(matches!(run(&fake, handler), Err(Error::Snooze(_))));
        assert_eq!(run(&fake, handler), Ok("2".into()));
        assert_eq!(inner_runs.get(), 1);
    }

    #[test]
    fn a_failed_step_is_final_for_the_step_around_it_unless_it_is_wrapped() {
        let inner = |ctx: &Context| ctx.step::<()>("card", || Err(fatal("declined")));
        let passes = |ctx: &Context| ctx.step("pay", || inner(ctx));
        assert_eq!(run(&Fake::new(), passes), failed("pay", "declined"));

        let wraps = |ctx: &Context| {
            ctx.step("pay", || match inner(ctx) {
                Err(Error::StepFailed(failed)) => Err(anyhow::Error::from(failed).context("no payment").into()),
                outcome => outcome,
            })
        };
        assert_eq!(run(&Fake::new(), wraps), BACKING_OFF);
    }

    #[test]
    fn the_first_attempt_sees_the_failure_as_it_was_stored() {
        let handler = |ctx: &Context| ctx.step::<()>("long", || Err(fatal("x".repeat(2_000))));
        assert_eq!(run(&Fake::new(), handler), failed("long", &"x".repeat(1_024)));
    }

    #[test]
    fn a_refunded_order_is_not_shipped_by_a_retry() {
        let shipments = Cell::new(0);
        let saga = |ctx: &Context| {
            ctx.step("charge", || Ok(()))?;
            let shipped = ctx.step("ship", || flaky(&shipments, 1, fatal("no stock")));
            if shipped.is_err() {
                ctx.step("refund", || Ok(()))?;
            }
            shipped
        };
        let fake = Fake::new();
        assert_eq!(run(&fake, saga), failed("ship", "no stock"));
        assert_eq!(fake.steps()[1].0, "refund");
        fake.retry_job();
        assert_eq!(run(&fake, saga), failed("ship", "no stock"));
        assert_eq!(shipments.get(), 1);
    }

    #[test]
    fn a_retry_reopens_the_step_that_killed_the_job() {
        let runs = Cell::new(0);
        let handler = |ctx: &Context| ctx.step("order", || ctx.step("ship", || flaky(&runs, 1, fatal("no stock"))));
        let fake = Fake::new();
        assert_eq!(run(&fake, handler), failed("order", "no stock"));
        fake.retry_job();
        assert_eq!(run(&fake, handler), Ok("2".into()));
    }

    #[test]
    fn a_replay_that_leaves_its_history_fails_before_a_new_step() {
        let old = |ctx: &Context| {
            ctx.step("charge", || Ok(()))?;
            Ok(ctx.wait_for_signal::<u32>("approval", None)?)
        };
        let renamed = |ctx: &Context| Ok(ctx.step("pay", || -> Result<()> { panic!("it ran") }).is_ok());
        let shortened = |ctx: &Context| ctx.step("charge", || Ok(()));
        let fake = Fake::new();
        assert!(matches!(run(&fake, old), Err(Error::Snooze(_))));
        assert!(matches!(run(&fake, renamed), Err(Error::Retry(reason)) if reason.contains("`charge`")));
        assert!(matches!(run(&fake, shortened), Err(Error::Retry(reason)) if reason.contains("`approval`")));
        fake.send_signal("approval", 7);
        assert_eq!(run(&fake, old), Ok("7".into()));
    }

    #[test]
    fn only_jobs_that_have_not_passed_a_patch_take_it() {
        let handler = |ctx: &Context| {
            let name = if ctx.patched("rename") { "pay" } else { "charge" };
            ctx.step(name, || Ok(()))?;
            Ok((name, ctx.patched("rename")))
        };
        let in_flight = Fake::new().step("charge", ());
        let new = Fake::new();
        for _ in 0..2 {
            assert_eq!(run(&in_flight, handler), Ok(r#"["charge",false]"#.into()));
            assert_eq!(run(&new, handler), Ok(r#"["pay",true]"#.into()));
        }
        let unguarded = |ctx: &Context| ctx.step("pay", || Ok(()));
        assert!(matches!(run(&new, unguarded), Err(Error::Retry(reason)) if reason.contains("`retire_patch`")));
    }

    #[test]
    fn the_first_attempt_sees_the_value_as_it_was_stored() {
        // JSON has no NaN: it is stored as null.
        let handler = |ctx: &Context| ctx.step::<Option<f64>>("ratio", || Ok(Some(f64::NAN)));
        let fake = Fake::new();
        assert_eq!(run(&fake, handler), Ok(String::new()));
        assert_eq!(fake.steps(), [("ratio".into(), "null".into())]);

        let fake = Fake::new();
        let raw = |ctx: &Context| ctx.step("raw", || Ok(RawJson("[1.50 ]".into())));
        assert_eq!(run(&fake, raw), Ok("[1.50 ]".into()));
        assert_eq!(run(&fake, raw), Ok("[1.50 ]".into()));
    }

    #[test]
    fn a_crash_between_effect_and_record_repeats_the_step() {
        let fake = Fake::new().crash_in("charge");
        let effects = Cell::new(0);
        let handler = |ctx: &Context| {
            ctx.step("order", || Ok(17))?;
            ctx.step("charge", || {
                effects.set(effects.get() + 1);
                Ok(())
            })
        };
        let crash = "the attempt crashed before step `charge` was recorded, as the test asked for";
        assert_eq!(run(&fake, handler), Err(Error::Retry(crash.into())));
        assert_eq!(fake.steps(), [("order".into(), "17".into())]);
        assert_eq!(run(&fake, handler), Ok(String::new()));
        assert_eq!(effects.get(), 2);
    }

    #[test]
    fn a_step_once_is_not_repeated_after_an_interruption() {
        let fake = Fake::new().crash_in("transfer");
        let effects = Cell::new(0);
        let handler = |ctx: &Context| {
            ctx.step_once("transfer", || {
                effects.set(effects.get() + 1);
                Ok(effects.get())
            })
        };
        assert!(run(&fake, handler).is_err());
        let message = "step `transfer` was interrupted in an earlier attempt, may have had its effects, and must not be \
                       repeated; if it had none, `jobq retry ID --from transfer` runs it again";
        assert_eq!(run(&fake, handler), Err(fatal(message)));
        assert_eq!(effects.get(), 1);
    }

    #[test]
    fn a_name_twice_in_one_attempt_is_fatal() {
        let handler = |ctx: &Context| {
            ctx.step("page", || Ok(1))?;
            ctx.step("page", || Ok(2))
        };
        let message = "step `page` was used twice in this attempt; give each its own name, in a loop with step_n";
        assert_eq!(run(&Fake::new(), handler), Err(Error::Fatal(message.into())));

        let fake = Fake::new();
        let pages = |ctx: &Context| (1..=3).map(|n| ctx.step_n("page", n, || Ok(n * n))).sum::<Result<u32>>();
        assert_eq!(run(&fake, pages), Ok("14".into()));
        assert_eq!(fake.steps()[2], ("page:3".into(), "9".into()));
    }

    #[test]
    fn what_the_host_refuses_is_fatal_and_cannot_be_caught() {
        let step = |name: String, bytes: usize| {
            run(&Fake::new(), |ctx: &Context| Ok(ctx.step(&name, || Ok("x".repeat(bytes))).is_ok()))
        };
        let fatal = |message: &str| Err(Error::Fatal(message.into()));
        assert_eq!(step("big".into(), 512 << 10), fatal("step `big` would store more than 524288 bytes"));
        assert_eq!(step(String::new(), 1), fatal("step `` was refused: the name of the step is empty"));
        let long = "n".repeat(129);
        let message = format!("step `{long}` was refused: the name of the step has 129 bytes, more than 128");
        assert_eq!(step(long, 1), fatal(&message));

        let many = |ctx: &Context| (0..=1_000).try_for_each(|n| ctx.step_n("n", n, || Ok(n)).map(drop));
        let message = "step `n:1000` exceeds the limit: a job has at most 1000 steps";
        assert_eq!(run(&Fake::new(), many), fatal(message));
    }

    #[test]
    fn an_attempt_without_its_lease_ends() {
        let handler = |ctx: &Context| ctx.step("charge", || -> Result<()> { panic!("it ran") });
        let message = "this attempt no longer owns its job; step `charge` was not stored";
        assert_eq!(run(&Fake::new().lease_lost(), handler), Err(Error::Retry(message.into())));
    }

    #[test]
    fn a_stored_value_of_another_type_does_not_fit_the_history() {
        let fake = Fake::new().step("order", "seventeen");
        let message = "the stored value of step `order` isn't what this handler expects: \
                       invalid type: string \"seventeen\", expected u32 at line 1 column 11; \
                       if an earlier version of the handler stored it, `jobq retry ID --from order` runs the step again";
        assert_eq!(
            run(&fake, |ctx: &Context| Ok(ctx.step::<u32>("order", || Ok(1)).ok())),
            Err(Error::Retry(message.into()))
        );
    }

    #[test]
    fn a_sleep_counts_from_its_first_attempt() {
        let begin = UNIX_EPOCH + Duration::from_secs(1_000_000);
        let handler = |ctx: &Context| {
            ctx.sleep("wait", Duration::from_secs(60));
            Ok(())
        };
        let fake = Fake::new().started_at(begin);
        assert_eq!(run(&fake, handler), Err(Error::Snooze(Duration::from_secs(60))));
        let fake = fake.started_at(begin + Duration::from_millis(20_500));
        assert_eq!(run(&fake, handler), Err(Error::Snooze(Duration::from_millis(39_500))));
        assert_eq!(run(&fake, handler), Ok(String::new()));
        assert_eq!(fake.steps(), [("wait".into(), "1000060000".into())]);
    }

    #[test]
    fn a_sleep_cannot_be_swallowed() {
        let month = Duration::from_secs(30 * 86_400);
        let handler = |ctx: &Context| {
            _ = catch_unwind(AssertUnwindSafe(|| ctx.sleep("grace", month)));
            log::info!("deleting");
            ctx.step("delete", || Ok(ctx.enqueue("delete", (), JobOptions::new())?))
        };
        let fake = Fake::new();
        assert_eq!(run(&fake, handler), Err(Error::Snooze(month)));
        assert_eq!((fake.steps().len(), fake.follow_ups(), fake.logs()), (0, vec![], vec![]));
        assert!(run(&fake, handler).is_ok());
        assert_eq!((fake.steps().len(), fake.follow_ups().len()), (2, 1));
    }

    #[test]
    fn a_sleep_with_the_name_of_another_step_leaves_the_history() {
        let handler = |ctx: &Context| {
            ctx.sleep("wait", Duration::ZERO);
            Ok(())
        };
        assert_eq!(run(&Fake::new(), handler), Ok(String::new()));
        let answer = run(&Fake::new().step("wait", "text"), handler);
        assert!(matches!(answer, Err(Error::Retry(message)) if message.contains("left its history")));
    }

    #[test]
    fn a_job_exists_only_if_its_step_finishes_or_its_attempt_completes() {
        let handler = |ctx: &Context| {
            let enqueue = |job_type| ctx.enqueue(job_type, (), JobOptions::new());
            enqueue("of_attempt")?;
            _ = ctx.step("doomed", || -> Result<()> {
                ctx.step("inner", || Ok(enqueue("of_inner")?))?;
                enqueue("of_doomed")?;
                Err(fatal("down"))
            });
            ctx.sleep("nap", Duration::from_secs(1));
            Ok(())
        };
        let fake = Fake::new();
        let job_types = || fake.follow_ups().into_iter().map(|job| job.job_type).collect::<Vec<_>>();
        assert!(run(&fake, handler).is_err());
        assert_eq!(job_types(), ["of_inner"]);
        assert!(run(&fake, handler).is_ok());
        assert_eq!(job_types(), ["of_inner", "of_attempt"]);
    }

    #[test]
    fn enqueueing_too_many_jobs_is_fatal_at_once() {
        let handler = |count: u32, ctx: &Context| {
            for n in 0..count {
                _ = ctx.enqueue("child", n, JobOptions::new());
            }
            Ok(())
        };
        let fake = Fake::new();
        assert!(matches!(fake.run(handler, "10001"), Err(Error::Fatal(message)) if message.contains("at most 10000")));
        assert!(fake.run(handler, "10000").is_ok());
    }

    #[test]
    fn a_step_key_names_job_and_step() {
        let fake = Fake::new().job_id("order-17");
        assert_eq!(fake.context().step_key("charge"), "order-17:charge");
    }
}
