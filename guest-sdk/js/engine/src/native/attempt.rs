//! The interfaces `log`, `context` and `queue` of the handler contract, the environment and the output.

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use rquickjs::convert::List;
    use rquickjs::{Ctx, Object, Result, TypedArray};
    use wasip2::cli::{stderr, stdout};

    use crate::bindings::jobq::handler::log::Level;
    use crate::bindings::jobq::handler::queue::{EnqueueError, NewJob};
    use crate::bindings::jobq::handler::{context, log, queue};
    use crate::native::io::bytes_of;
    use crate::native::throw;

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
    pub fn withhold_result(reason: String) {
        context::withhold_result(&reason);
    }

    #[rquickjs::function]
    pub fn returned(result: String) {
        context::returned(&result);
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
}
