//! Steps that wait for a signal, for other jobs, or for the first of several things.

use std::fmt;
use std::time::Duration;

use crate::context::Context;
use crate::error::{Error, Result, fatal};
use crate::json::FromJson;

/// Why [`Context::wait_for_signal`](crate::Context::wait_for_signal) or
/// [`Context::wait_for_first`](crate::Context::wait_for_first) returned no value.
///
/// `?` converts it to a [fatal](Error::Fatal) error, because a retry would see the same outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SignalError {
    /// The signal with this name didn't arrive in time.
    Timeout(String),
    /// The value of the signal has the wrong type.
    Failed(Error),
}

/// A job that [`Context::wait_for_jobs`](crate::Context::wait_for_jobs) waited for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FinishedJob<T> {
    /// The id of the job.
    pub id: String,
    /// How the job ended.
    pub status: FinalStatus,
    /// The result, or `None` if the job didn't complete or its result is empty or `null`.
    pub result: Option<T>,
    /// Why the job is dead or cancelled, if that is known.
    pub error: Option<String>,
}

/// How a job ended. It is displayed in lower case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FinalStatus {
    /// The job succeeded.
    Completed,
    /// The job failed and won't be retried.
    Dead,
    /// The job was cancelled.
    Cancelled,
}

/// One of the waits of [`Context::wait_for_first`](crate::Context::wait_for_first). Its time counts from the first
/// attempt that passes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    pub(crate) name: String,
    pub(crate) condition: Condition,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Sleep(Duration),
    Signal { timeout: Option<Duration> },
    Jobs(Vec<String>),
    Backoff,
}

/// How a wait ended. Values and results are JSON text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Elapsed,
    Signal(String),
    TimedOut,
    Jobs(Vec<FinishedJob<String>>),
}

/// The wait that was over first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstWait {
    index: usize,
    name: String,
    outcome: Outcome,
}

impl Wait {
    /// A sleep, as in [`Context::sleep`](crate::Context::sleep).
    pub fn sleep(name: impl Into<String>, time: Duration) -> Wait {
        Wait { name: name.into(), condition: Condition::Sleep(time) }
    }

    /// A wait for a signal, as in [`Context::wait_for_signal`](crate::Context::wait_for_signal).
    pub fn signal(name: impl Into<String>, timeout: Option<Duration>) -> Wait {
        Wait { name: name.into(), condition: Condition::Signal { timeout } }
    }

    /// A wait for all of these jobs, as in [`Context::wait_for_jobs`](crate::Context::wait_for_jobs).
    pub fn jobs(name: impl Into<String>, ids: impl IntoIterator<Item = impl AsRef<str>>) -> Wait {
        let ids = ids.into_iter().map(|id| id.as_ref().to_owned()).collect();
        Wait { name: name.into(), condition: Condition::Jobs(ids) }
    }

    /// A wait until the next try of a step is due.
    pub(crate) fn backoff(step: &str) -> Wait {
        Wait { name: step.into(), condition: Condition::Backoff }
    }
}

impl FirstWait {
    /// The position of the wait in the list.
    pub fn index(&self) -> usize {
        self.index
    }

    /// The name of the wait.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The value of the signal, parsed from JSON.
    ///
    /// # Errors
    /// Returns a fatal error if this isn't a wait for a signal, or if the value isn't a `T`.
    pub fn signal<T: FromJson>(&self) -> Result<T> {
        match &self.outcome {
            Outcome::Signal(json) => parse(json, format_args!("the value of signal `{}`", self.name)),
            _ => Err(fatal(format!("`{}` isn't a wait for a signal", self.name))),
        }
    }

    /// The finished jobs in the order of their ids, with their results parsed from JSON.
    ///
    /// # Errors
    /// Returns a fatal error if this isn't a wait for jobs, or if a result isn't a `T`.
    pub fn jobs<T: FromJson>(&self) -> Result<Vec<FinishedJob<T>>> {
        match &self.outcome {
            Outcome::Jobs(jobs) => jobs.iter().cloned().map(parse_result).collect(),
            _ => Err(fatal(format!("`{}` isn't a wait for jobs", self.name))),
        }
    }

    /// Turns a signal that has timed out into an error.
    pub(crate) fn in_time(self) -> std::result::Result<FirstWait, SignalError> {
        if self.outcome == Outcome::TimedOut { Err(SignalError::Timeout(self.name)) } else { Ok(self) }
    }
}

/// Returns the first of `waits` that is over. Until there is one, the host ends the attempt.
pub(crate) fn first(ctx: &Context, waits: &[Wait]) -> FirstWait {
    if let Some(step) = ctx.current_step()
        && let Some(Wait { name, .. }) = waits.first()
    {
        ctx.host().abort(&format!("the wait `{name}` is inside step `{step}`; move it out of the step"));
    }
    let (index, outcome) = ctx.host().wait_for_first(waits);
    FirstWait { index, name: waits[index].name.clone(), outcome }
}

fn parse_result<T: FromJson>(FinishedJob { id, status, result, error }: FinishedJob<String>) -> Result<FinishedJob<T>> {
    let result = result.map(|json| parse(&json, format_args!("the result of job {id}"))).transpose()?;
    Ok(FinishedJob { id, status, result, error })
}

fn parse<T: FromJson>(json: &str, subject: fmt::Arguments<'_>) -> Result<T> {
    T::from_json(json).map_err(|wrong| fatal(format!("{subject} isn't what this handler expects{wrong}")))
}

impl fmt::Display for SignalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SignalError::Timeout(name) => write!(f, "timed out waiting for signal `{name}`"),
            SignalError::Failed(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for SignalError {}

impl fmt::Display for FinalStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            FinalStatus::Completed => "completed",
            FinalStatus::Dead => "dead",
            FinalStatus::Cancelled => "cancelled",
        })
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use anyhow::Context as _;

    use super::*;
    use crate::testing::Fake;
    use crate::{JobOptions, RawJson};

    const DAY: Duration = Duration::from_secs(86_400);

    fn approve((): (), ctx: &Context) -> Result<u32> {
        Ok(ctx.wait_for_signal("go", Some(DAY))?)
    }

    /// Enqueues four children and waits for those at these positions.
    fn join(positions: Vec<usize>, ctx: &Context) -> Result<Vec<String>> {
        let enqueue = |n| Ok(ctx.enqueue("child", n, JobOptions::new())?);
        let ids: Vec<String> = ctx.step("spawn", || (0..4).map(enqueue).collect())?;
        let jobs = ctx.wait_for_jobs::<u32>("join", positions.iter().map(|&position| &ids[position]))?;
        Ok(jobs.iter().map(|job| format!("{} {:?} {}", job.status, job.result, job.error.is_some())).collect())
    }

    #[track_caller]
    fn assert_fatal(answer: Result<String>, part: &str) {
        assert!(matches!(&answer, Err(Error::Fatal(message)) if message.contains(part)), "{answer:?}");
    }

    #[track_caller]
    fn assert_stuck(answer: Result<String>) {
        assert!(matches!(&answer, Err(Error::Retry(message)) if message.contains("left its history")), "{answer:?}");
    }

    #[test]
    fn a_job_waits_until_the_first_signal_arrives() {
        let fake = Fake::new();
        let started = fake.context().started_at();
        for _ in 0..2 {
            assert_eq!(fake.run(approve, "null"), Err(Error::Snooze(DAY)));
            assert_eq!(fake.waiting_for().as_deref(), Some("go"));
        }
        fake.send_signal("go", 1);
        fake.send_signal("go", 2);
        fake.time_out("go");
        for _ in 0..2 {
            assert_eq!((fake.run(approve, "null"), fake.waiting_for()), (Ok("1".into()), None));
        }
        assert_eq!(fake.steps(), [("go".into(), r#"{"signal":1}"#.into())]);
        assert_eq!(fake.context().started_at(), started);
    }

    #[test]
    fn an_unhandled_timeout_is_fatal_even_if_the_signal_arrives_later() {
        let fake = Fake::new();
        fake.time_out("go");
        assert_eq!(fake.run(approve, "null"), Err(fatal("timed out waiting for signal `go`")));
        fake.send_signal("go", 1);
        let wrapped = |(): (), ctx: &Context| Ok(ctx.wait_for_signal::<u32>("go", Some(DAY)).context("no approval")?);
        assert_eq!(fake.run(wrapped, "null"), Err(fatal("no approval: timed out waiting for signal `go`")));
    }

    #[test]
    #[should_panic(expected = "has no timeout")]
    fn a_wait_without_a_timeout_cannot_time_out() {
        let fake = Fake::new();
        fake.time_out("go");
        _ = fake.context().wait_for_signal::<()>("go", None);
    }

    #[test]
    fn other_failures_are_not_timeouts() {
        let fake = Fake::new();
        fake.send_signal("go", "text");
        assert_fatal(fake.run(approve, "null"), "the value of signal `go` isn't what this handler expects: invalid");
        assert_eq!(fake.context().wait_for_signal("go", None), Ok(RawJson(r#""text""#.into())));
        let twice = |(): (), ctx: &Context| {
            _ = ctx.wait_for_signal::<String>("go", None);
            _ = ctx.wait_for_signal::<String>("go", None);
            Ok(())
        };
        assert_fatal(fake.run(twice, "null"), "twice");
        assert_stuck(Fake::new().step("go", 1).run(approve, "null"));
        assert!(matches!(Fake::new().lease_lost().run(approve, "null"), Err(Error::Retry(_))));
    }

    #[test]
    fn a_wait_inside_a_step_is_fatal() {
        let handler = |(): (), ctx: &Context| Ok(ctx.step("outer", || approve((), ctx)).is_ok());
        assert_fatal(Fake::new().run(handler, "null"), "the wait `go` is inside step `outer`");
    }

    #[test]
    fn a_wait_cannot_be_swallowed() {
        let handler = |(): (), ctx: &Context| {
            _ = catch_unwind(AssertUnwindSafe(|| ctx.wait_for_signal::<()>("go", Some(DAY))));
            ctx.step("ship", || Ok(()))
        };
        let fake = Fake::new();
        assert_eq!((fake.run(handler, "null"), fake.steps()), (Err(Error::Snooze(DAY)), vec![]));
    }

    #[test]
    fn jobs_are_returned_in_the_order_of_their_ids_once_all_have_finished() {
        let fake = Fake::new();
        let order = "[3, 2, 1, 0, 0]";
        assert!(matches!(fake.run(join, order), Err(Error::Snooze(_))));
        let ids = fake.follow_up_ids();
        fake.complete_job(&ids[0], 7);
        fake.fail_job(&ids[1], "broken");
        fake.cancel_job(&ids[2]);
        assert!(matches!(fake.run(join, order), Err(Error::Snooze(_))));
        fake.complete_job(&ids[3], RawJson("null".into()));
        let jobs = r#"["completed None false","cancelled None false","dead None true","completed Some(7) false","#;
        assert_eq!(fake.run(join, order), Ok(format!(r#"{jobs}"completed Some(7) false"]"#)));
        assert_stuck(fake.run(join, "[0]"));
        assert_eq!(Fake::new().run(join, "[]"), Ok("[]".into()));
    }

    #[test]
    fn only_children_and_parents_can_be_awaited() {
        let wait = |id: String, ctx: &Context| Ok(ctx.wait_for_jobs::<u32>("join", [id])?[0].result);
        let uncommitted = |(): (), ctx: &Context| wait(ctx.enqueue("child", (), JobOptions::new())?, ctx);
        let fake = Fake::new();
        fake.complete_job("other", 7);
        assert_fatal(fake.run(uncommitted, "null"), "isn't committed yet");
        assert_fatal(fake.run(wait, r#""other""#), "job `other` is not a child");
        fake.add_parent("other");
        assert_eq!(fake.run(wait, r#""other""#), Ok("7".into()));
    }

    fn decide((): (), ctx: &Context) -> Result<String> {
        let waits = [Wait::sleep("deadline", DAY), Wait::signal("approve", None), Wait::signal("reject", None)];
        Ok(ctx.wait_for_first(&waits)?.name().to_owned())
    }

    #[test]
    fn a_race_keeps_its_winner() {
        let fake = Fake::new();
        assert_eq!(fake.run(decide, "null"), Err(Error::Snooze(DAY)));
        assert_eq!(fake.waiting_for().as_deref(), Some("approve"));
        fake.time_out("deadline");
        fake.send_signal("reject", ());
        assert_eq!(fake.run(decide, "null"), Ok(r#""reject""#.into()));
        fake.send_signal("approve", ());
        assert_eq!(fake.run(decide, "null"), Ok(r#""reject""#.into()));
    }

    #[test]
    fn a_sleep_wins_a_race_once_its_time_has_passed() {
        let fake = Fake::new();
        let started = fake.context().started_at();
        _ = fake.run(decide, "null");
        let fake = fake.started_at(started + DAY);
        assert_eq!(fake.run(decide, "null"), Ok(r#""deadline""#.into()));
        fake.send_signal("approve", ());
        assert_eq!(fake.run(decide, "null"), Ok(r#""deadline""#.into()));
    }

    #[test]
    fn the_loser_of_a_race_can_win_the_next() {
        let handler = |(): (), ctx: &Context| {
            let child = Wait::jobs("child", ["other"]);
            let first = ctx.wait_for_first(&[child.clone(), Wait::signal("go", None)])?;
            let second = ctx.wait_for_first(&[Wait::signal("stop", None), child])?;
            Ok((first.signal::<u32>()?, second.index(), second.jobs::<u32>()?[0].result))
        };
        let fake = Fake::new();
        fake.add_parent("other");
        fake.send_signal("go", 1);
        assert!(matches!(fake.run(handler, "null"), Err(Error::Snooze(_))));
        fake.complete_job("other", 7);
        for _ in 0..2 {
            assert_eq!(fake.run(handler, "null"), Ok("[1,1,7]".into()));
        }
    }

    #[test]
    fn a_timeout_is_not_mistaken_for_its_signal() {
        let ctx = Fake::new().context();
        let waits = [Wait::sleep("deadline", DAY), Wait::signal("approve", Some(Duration::ZERO))];
        assert_eq!(ctx.wait_for_first(&waits), Err(SignalError::Timeout("approve".into())));
    }

    #[test]
    fn a_result_of_another_type_is_fatal() {
        let fake = Fake::new();
        _ = fake.run(join, "[0]");
        let id = &fake.follow_up_ids()[0];
        fake.complete_job(id, "text");
        assert_fatal(fake.run(join, "[0]"), &format!("the result of job {id} isn't what this handler expects"));
    }
}
