//! The interfaces `log`, `context`, `queue` and `steps` of the handler contract, the environment and the output.

use rquickjs::{Ctx, Error};

use super::throw;
use crate::bindings::jobq::handler::steps::StepError;

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use rquickjs::convert::List;
    use rquickjs::{Ctx, IntoJs, Null, Object, Result, TypedArray, Value};
    use wasip2::cli::{stderr, stdout};

    use super::{step_error, throw};
    use crate::bindings::jobq::handler::log::Level;
    use crate::bindings::jobq::handler::queue::{EnqueueError, NewJob};
    use crate::bindings::jobq::handler::steps::{
        Condition, Failure, FinalStatus, FinishedJob, Polled, StepOutcome, StepState, Wait, WaitOutcome,
    };
    use crate::bindings::jobq::handler::{context, log, queue, steps};
    use crate::native::io::bytes_of;

    #[rquickjs::function]
    pub fn write(level: String, message: rquickjs::String<'_>) -> Result<()> {
        let level = match level.as_str() {
            "debug" => Level::Debug,
            "warn" => Level::Warn,
            "error" => Level::Error,
            _ => Level::Info,
        };
        log::write(level, &message.to_string_lossy()?);
        Ok(())
    }

    /// Writes to stdout if `fd` is 1, and otherwise to stderr.
    #[rquickjs::function]
    pub fn write_output(fd: u8, bytes: TypedArray<'_, u8>) {
        let stream = if fd == 1 { stdout::get_stdout() } else { stderr::get_stderr() };
        // WASI accepts at most 4 KiB at a time. Like the log, these streams never fail.
        for chunk in bytes_of(&bytes).chunks(4096) {
            _ = stream.blocking_write_and_flush(chunk);
        }
    }

    #[rquickjs::function]
    pub fn get_environment() -> Vec<List<(String, String)>> {
        wasip2::cli::environment::get_environment().into_iter().map(List).collect()
    }

    #[rquickjs::function]
    pub fn remaining_ms() -> f64 {
        context::remaining_ms() as f64
    }

    #[rquickjs::function]
    pub fn is_cancelled() -> bool {
        context::is_cancelled()
    }

    #[rquickjs::function]
    pub fn progress(percent: u8, message: rquickjs::String<'_>) -> Result<()> {
        context::progress(percent, &message.to_string_lossy()?);
        Ok(())
    }

    #[rquickjs::function]
    pub fn enqueued_at_ms() -> f64 {
        context::enqueued_at_ms() as f64
    }

    #[rquickjs::function]
    pub fn scheduled_at_ms() -> f64 {
        context::scheduled_at_ms() as f64
    }

    #[rquickjs::function]
    pub fn started_at_ms() -> f64 {
        context::started_at_ms() as f64
    }

    #[rquickjs::function]
    pub fn timeout_ms() -> f64 {
        context::timeout_ms() as f64
    }

    #[rquickjs::function]
    pub fn memory_limit() -> f64 {
        context::memory_limit() as f64
    }

    #[rquickjs::function]
    pub fn fuel_limit() -> Option<f64> {
        context::fuel_limit().map(|fuel| fuel as f64)
    }

    #[rquickjs::function]
    pub fn enqueue_in(ctx: Ctx<'_>, step: Option<String>, job: Object<'_>, options: String) -> Result<String> {
        let job = NewJob {
            job_type: job.get("jobType")?,
            payload: job.get("payload")?,
            priority: job.get("priority")?,
            delay_ms: job.get("delayMs")?,
            max_attempts: job.get("maxAttempts")?,
            unique_key: job.get("uniqueKey")?,
        };
        queue::enqueue_in(step.as_deref(), &job, &options).map_err(|error| match error {
            EnqueueError::Invalid(reason) => throw(&ctx, "invalid", reason),
            EnqueueError::Denied(reason) => throw(&ctx, "denied", reason),
        })
    }

    /// Returns `{ value }`, `{ failure }` or `{ interrupted }`.
    #[rquickjs::function]
    pub fn start(ctx: Ctx<'_>, name: String) -> Result<Object<'_>> {
        let object = Object::new(ctx.clone())?;
        match steps::start(&name).map_err(|error| step_error(&ctx, error))? {
            StepState::Open(interrupted) => object.set("interrupted", interrupted)?,
            StepState::Finished(bytes) => object.set("value", TypedArray::new(ctx, bytes)?)?,
            StepState::Failed(caught) => {
                let failure = Object::new(ctx)?;
                failure.set("message", caught.failure.message)?;
                failure.set("details", caught.failure.details)?;
                failure.set("caughtBy", caught.caught_by)?;
                object.set("failure", failure)?;
            }
        }
        Ok(object)
    }

    /// `outcome` is `{ value }` or `{ message, details }`.
    #[rquickjs::function]
    pub fn end<'js>(ctx: Ctx<'js>, name: String, outcome: Object<'js>, ordered: bool) -> Result<()> {
        let outcome = match outcome.get::<_, Option<TypedArray<'js, u8>>>("value")? {
            Some(value) => StepOutcome::Finished(bytes_of(&value).to_vec()),
            None => StepOutcome::Failed(Failure { message: outcome.get("message")?, details: outcome.get("details")? }),
        };
        steps::end(&name, &outcome, ordered).map_err(|error| step_error(&ctx, error))
    }

    #[rquickjs::function]
    pub fn retry(ctx: Ctx<'_>, name: String) -> Result<()> {
        steps::retry(&name).map_err(|error| step_error(&ctx, error))
    }

    #[rquickjs::function]
    pub fn history(ctx: Ctx<'_>) -> Result<Vec<String>> {
        steps::history().map_err(|error| step_error(&ctx, error))
    }

    #[rquickjs::function]
    pub fn forget(ctx: Ctx<'_>, name: String) -> Result<()> {
        steps::forget(&name).map_err(|error| step_error(&ctx, error))
    }

    /// Takes waits as the worker protocol describes them, and returns `{ index, outcome }` or `{ pollInMs }`.
    #[rquickjs::function]
    pub fn first<'js>(ctx: Ctx<'js>, waits: Vec<Object<'js>>, suspends: bool) -> Result<Object<'js>> {
        let waits: Vec<Wait> = waits.iter().map(wait).collect::<Result<_>>()?;
        let polled = if suspends { steps::wait_for_first(&waits).map(Polled::Over) } else { steps::poll_waits(&waits) };
        let object = Object::new(ctx.clone())?;
        match polled.map_err(|error| step_error(&ctx, error))? {
            Polled::Pending(delay) => object.set("pollInMs", delay as f64)?,
            Polled::Over(first) => {
                let outcome = Object::new(ctx.clone())?;
                match first.outcome {
                    WaitOutcome::Signal(json) => outcome.set("value", json)?,
                    WaitOutcome::Elapsed | WaitOutcome::TimedOut => outcome.set("value", Null)?,
                    WaitOutcome::Jobs(jobs) => outcome.set("jobs", finished_jobs(&ctx, jobs)?)?,
                }
                object.set("index", first.index)?;
                object.set("outcome", outcome)?;
            }
        }
        Ok(object)
    }

    fn wait(object: &Object<'_>) -> Result<Wait> {
        let condition = match (object.get("for_ms")?, object.get("ids")?) {
            (Some(duration), _) => Condition::Sleep(duration),
            (None, Some(ids)) => Condition::Jobs(ids),
            (None, None) => Condition::Signal(object.get("timeout_ms")?),
        };
        Ok(Wait { name: object.get("name")?, condition })
    }

    fn finished_jobs<'js>(ctx: &Ctx<'js>, jobs: Vec<FinishedJob>) -> Result<Vec<Object<'js>>> {
        let mut objects = Vec::with_capacity(jobs.len());
        for job in jobs {
            let status = match job.status {
                FinalStatus::Completed => "completed",
                FinalStatus::Dead => "dead",
                FinalStatus::Cancelled => "cancelled",
            };
            let object = Object::new(ctx.clone())?;
            object.set("id", job.id)?;
            object.set("status", status)?;
            object.set("result", or_null(ctx, job.result)?)?;
            object.set("error", or_null(ctx, job.error)?)?;
            objects.push(object);
        }
        Ok(objects)
    }

    fn or_null<'js>(ctx: &Ctx<'js>, value: Option<impl IntoJs<'js>>) -> Result<Value<'js>> {
        value.map_or_else(|| Null.into_js(ctx), |value| value.into_js(ctx))
    }
}

fn step_error(ctx: &Ctx<'_>, error: StepError) -> Error {
    match error {
        StepError::TooLarge(bytes) => throw(ctx, "too-large", bytes as f64),
        StepError::TooMany(steps) => throw(ctx, "too-many", steps),
        StepError::Duplicate => throw(ctx, "duplicate", ()),
        StepError::LeaseLost => throw(ctx, "lease-lost", ()),
        StepError::Invalid(reason) => throw(ctx, "invalid", reason),
    }
}
