//! Host implementations of jobq's own interfaces, which are defined in `wit/`.

mod http;
mod workflow;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::attempt::outcome::EarlyReturn;
use crate::attempt::state::Host;
use crate::bindings::jobq::handler::context::Host as Context;
use crate::bindings::jobq::handler::log::{Host as Log, Level};
use crate::bindings::jobq::handler::queue::{EnqueueError, Host as Queue, NewJob};
use crate::bindings::jobq::handler::reuse::{Host as Reuse, Reason};
use crate::bindings::jobq::handler::types::JobError;
use crate::reuse::discard::Discard;
use crate::services::follow_ups::{FollowUp, FollowUpError, Owner};
use crate::services::steps::StepLimits;

impl Log for Host {
    fn write(&mut self, level: Level, message: String) -> wasmtime::Result<()> {
        let level = match level {
            Level::Debug => "debug",
            Level::Info => "info",
            Level::Warn => "warn",
            Level::Error => "error",
        };
        self.attempt.output.log(level, message);
        Ok(())
    }
}

impl Context for Host {
    fn remaining_ms(&mut self) -> wasmtime::Result<u64> {
        Ok(millis(self.attempt.output.handle().remaining(self.attempt.deadline)))
    }

    fn is_cancelled(&mut self) -> wasmtime::Result<bool> {
        Ok(self.attempt.output.handle().is_cancelled())
    }

    fn progress(&mut self, percent: u8, message: String) -> wasmtime::Result<()> {
        self.attempt.output.progress(percent, message);
        Ok(())
    }

    fn enqueued_at_ms(&mut self) -> wasmtime::Result<u64> {
        Ok(unix_millis(self.attempt.times.enqueued_at))
    }

    fn scheduled_at_ms(&mut self) -> wasmtime::Result<u64> {
        Ok(unix_millis(self.attempt.times.scheduled_at))
    }

    fn started_at_ms(&mut self) -> wasmtime::Result<u64> {
        Ok(unix_millis(self.attempt.times.started_at))
    }

    fn timeout_ms(&mut self) -> wasmtime::Result<u64> {
        Ok(millis(self.attempt.limits.timeout))
    }

    fn memory_limit(&mut self) -> wasmtime::Result<u64> {
        Ok(self.attempt.limits.memory as u64)
    }

    fn fuel_limit(&mut self) -> wasmtime::Result<Option<u64>> {
        Ok(self.attempt.limits.fuel)
    }

    fn withhold_result(&mut self, reason: String) -> wasmtime::Result<()> {
        let (reason, _) = self.attempt.output.secrets().redact_truncated(reason, StepLimits::MESSAGE);
        self.attempt.withheld = Some(reason);
        Ok(())
    }

    fn returned(&mut self, _result: String) -> wasmtime::Result<()> {
        self.attempt.returned = Some(Ok(()));
        Ok(())
    }
}

fn unix_millis(time: SystemTime) -> u64 {
    millis(time.duration_since(UNIX_EPOCH).unwrap_or_default())
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}

impl Reuse for Host {
    fn is_enabled(&mut self) -> wasmtime::Result<bool> {
        Ok(self.attempt.is_reusable)
    }

    fn retire(&mut self, reason: Reason) -> wasmtime::Result<()> {
        self.attempt.retirement = Some(match reason {
            Reason::Connection => Discard::Connection,
            Reason::ExitHook => Discard::ExitHook,
            Reason::LateError => Discard::LateError,
            Reason::OpenFile => Discard::OpenFile,
            Reason::OpenWait => Discard::OpenWait,
            Reason::RunningTask => Discard::RunningTask,
        });
        Ok(())
    }
}

impl Queue for Host {
    async fn enqueue(&mut self, job: NewJob) -> wasmtime::Result<Result<String, EnqueueError>> {
        self.follow_up(job, "{}".to_owned(), Owner::Innermost).await
    }

    async fn enqueue_in(
        &mut self,
        step: Option<String>,
        job: NewJob,
        options: String,
    ) -> wasmtime::Result<Result<String, EnqueueError>> {
        self.follow_up(job, options, step.map_or(Owner::Attempt, Owner::Step)).await
    }
}

impl Host {
    async fn follow_up(
        &mut self,
        job: NewJob,
        options: String,
        owner: Owner,
    ) -> wasmtime::Result<Result<String, EnqueueError>> {
        let NewJob { job_type, payload, priority, delay_ms, max_attempts, unique_key } = job;
        let job = FollowUp { job_type, payload, priority, delay_ms, max_attempts, unique_key, options };
        match self.attempt.follow_ups.enqueue(job, owner).await {
            Ok(id) => Ok(Ok(id)),
            Err(FollowUpError::Invalid(reason)) => Ok(Err(EnqueueError::Invalid(reason))),
            Err(FollowUpError::Denied(reason)) => {
                self.attempt.denials.deny_follow_up(&reason);
                Ok(Err(EnqueueError::Denied(reason)))
            }
            Err(FollowUpError::TooMany(reason)) => Err(EarlyReturn(JobError::Fatal(reason)).into()),
        }
    }
}
