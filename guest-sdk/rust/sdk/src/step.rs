//! Steps: parts of a job whose results outlive the attempt.

use std::cell::RefCell;

use crate::error::{Error, Result};
use crate::failure::{Failure, Failures};
use crate::host::Host;
use crate::json::{FromJson, ToJson};

/// What earlier attempts have left of a step.
pub(crate) enum Started {
    /// The step has to run. `interrupted` earlier attempts began it and didn't finish it.
    Open { interrupted: u32 },
    /// An earlier attempt stored this JSON text.
    Finished(Vec<u8>),
    /// The step failed, and the handler went on to the step or wait `caught_by`.
    Failed { failure: Failure, caught_by: String },
}

/// Why the host refused a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StepError {
    TooLarge(u64),
    TooMany(u32),
    Duplicate,
    LeaseLost,
    Invalid(String),
}

/// Whether a step that was interrupted runs again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Repeat {
    Allowed,
    Refused,
}

/// Returns the step's stored value or failure. If there is none, runs `work` and stores its outcome first.
pub(crate) fn run<T: FromJson + ToJson>(
    host: &Host,
    current: &RefCell<Option<String>>,
    failures: &Failures,
    name: &str,
    repeat: Repeat,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    failures.reach(name);
    let earlier_failures = failures.count();
    let outcome = match host.start_step(name).map_err(|error| error.into_answer(name))? {
        Started::Finished(stored) => return parse(name, &stored),
        Started::Failed { failure, caught_by } => return Err(failures.replay(name, failure, caught_by)),
        Started::Open { interrupted: 1.. } if repeat == Repeat::Refused => Err(interrupted(name)),
        Started::Open { .. } => {
            let outer = current.replace(Some(name.to_owned()));
            let value = work();
            current.replace(outer);
            value.and_then(|value| store(host, name, &value))
        }
    };
    match outcome {
        Ok(stored) => parse(name, &stored),
        Err(error) => {
            let failure = failures.add(name, &error, earlier_failures);
            host.fail_step(name, failure).map_err(|refusal| refusal.into_answer(name))?;
            Err(error)
        }
    }
}

/// Stores the value of a step, and returns its JSON text.
fn store(host: &Host, name: &str, value: &impl ToJson) -> Result<Vec<u8>> {
    let json = value
        .to_json()
        .map_err(|error| Error::Fatal(format!("failed to serialize the value of step `{name}` as JSON: {error}")))?;
    // An empty result is the JSON text `null`.
    let stored = if json.is_empty() { b"null".to_vec() } else { json.into_bytes() };
    host.finish_step(name, &stored).map_err(|error| error.into_answer(name))?;
    Ok(stored)
}

pub(crate) fn forget(host: &Host, name: &str) -> Result<()> {
    host.forget_step(name).map_err(|error| error.into_answer(name))
}

fn parse<T: FromJson>(name: &str, stored: &[u8]) -> Result<T> {
    let read = match std::str::from_utf8(stored) {
        Ok(text) => T::from_json(text),
        Err(error) => Err(format!(": {error}")),
    };
    read.map_err(|wrong| {
        Error::Fatal(format!(
            "the stored value of step `{name}` isn't what this handler expects{wrong}; \
             if an earlier version of the handler stored it, `jobq retry ID --from {name}` runs the step again"
        ))
    })
}

fn interrupted(name: &str) -> Error {
    Error::Fatal(format!(
        "step `{name}` was interrupted in an earlier attempt, may have had its effects, and must not be repeated; \
         if it had none, `jobq retry ID --from {name}` runs it again"
    ))
}

impl StepError {
    pub(crate) fn into_answer(self, name: &str) -> Error {
        Error::Fatal(match self {
            // The host ignores the outcome of an attempt that has lost its lease, so only the message matters.
            StepError::LeaseLost => {
                return Error::Retry(format!("this attempt no longer owns its job; step `{name}` was not stored"));
            }
            StepError::TooLarge(limit) => format!("step `{name}` would store more than {limit} bytes"),
            StepError::TooMany(limit) => format!("step `{name}` exceeds the limit: a job has at most {limit} steps"),
            StepError::Duplicate => {
                format!("step `{name}` was used twice in this attempt; give each its own name, in a loop with step_n")
            }
            StepError::Invalid(why) => format!("step `{name}` was refused: {why}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;
    use crate::testing::Fake;
    use crate::{Context, JobOptions, RawJson, fatal, retry};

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

    #[test]
    fn a_step_whose_failure_ends_the_attempt_runs_again() {
        let fake = Fake::new();
        let runs = Cell::new(0);
        let handler = |ctx: &Context| {
            ctx.step("fetch", || {
                runs.set(runs.get() + 1);
                if runs.get() == 1 { Err(retry("down")) } else { Ok("up".to_owned()) }
            })
        };
        assert_eq!(run(&fake, handler), Err(retry("down")));
        assert_eq!(fake.steps(), []);
        assert_eq!(run(&fake, handler), Ok(r#""up""#.into()));
    }

    #[test]
    fn the_first_attempt_sees_the_value_as_it_was_stored() {
        // JSON has no NaN: it is stored as null.
        let handler = |ctx: &Context| ctx.step::<Option<f64>>("ratio", || Ok(Some(f64::NAN)));
        let fake = Fake::new();
        assert_eq!(run(&fake, handler), Ok(String::new()));
        assert_eq!(fake.steps(), [("ratio".into(), "null".into())]);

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
        assert_eq!(run(&fake, handler), Err(Error::Fatal(message.into())));
        assert_eq!(effects.get(), 1);
    }

    #[test]
    fn a_step_once_that_forgets_itself_runs_again() {
        let fake = Fake::new();
        let runs = Cell::new(0);
        let handler = |ctx: &Context| {
            ctx.step_once("transfer", || {
                runs.set(runs.get() + 1);
                if runs.get() > 1 {
                    return Ok(runs.get());
                }
                ctx.forget_step("transfer")?;
                Err(retry("not sent"))
            })
        };
        assert_eq!(run(&fake, handler), Err(retry("not sent")));
        assert_eq!(run(&fake, handler), Ok("2".into()));
        assert_eq!(run(&fake, handler), Ok("2".into()));
    }

    #[test]
    fn a_forgotten_step_runs_again_in_the_same_attempt() {
        let handler = |ctx: &Context| {
            let first: u32 = ctx.step("token", || Ok(1))?;
            ctx.forget_step("token")?;
            Ok(first + ctx.step("token", || Ok(20))?)
        };
        assert_eq!(run(&Fake::new(), handler), Ok("21".into()));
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
    fn what_the_host_refuses_is_fatal_and_names_the_step() {
        let step = |name: String, bytes: usize| {
            run(&Fake::new(), |ctx: &Context| ctx.step(&name, || Ok("x".repeat(bytes))).map(drop))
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
    fn a_stored_value_of_another_type_is_fatal() {
        let fake = Fake::new().step("order", "seventeen");
        let message = "the stored value of step `order` isn't what this handler expects: \
                       invalid type: string \"seventeen\", expected u32 at line 1 column 11; \
                       if an earlier version of the handler stored it, `jobq retry ID --from order` runs the step again";
        assert_eq!(run(&fake, |ctx: &Context| ctx.step::<u32>("order", || Ok(1))), Err(Error::Fatal(message.into())));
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
    fn a_sleep_with_the_name_of_another_step_is_fatal() {
        let handler = |ctx: &Context| {
            ctx.sleep("wait", Duration::ZERO);
            Ok(())
        };
        assert_eq!(run(&Fake::new(), handler), Ok(String::new()));
        let answer = run(&Fake::new().step("wait", "text"), handler);
        assert!(matches!(answer, Err(Error::Fatal(message)) if message.contains("isn't a sleep")));
    }

    #[test]
    fn a_job_exists_only_if_its_step_finishes_or_its_attempt_completes() {
        let handler = |ctx: &Context| {
            let enqueue = |job_type| ctx.enqueue(job_type, (), JobOptions::new());
            enqueue("of_attempt")?;
            _ = ctx.step("doomed", || -> Result<()> {
                ctx.step("inner", || Ok(enqueue("of_inner")?))?;
                enqueue("of_doomed")?;
                Err(retry("down"))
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
