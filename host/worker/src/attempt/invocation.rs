//! Calls a handler: builds its arguments and services, and returns a [`Receipt`] with the details of the attempt.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use jobq_queue::{Claimed, NewJob, Receipt};
use jobq_sandbox::{AttemptHandle, AttemptReport, Call, GuestOutcome, Limits, Reuse, Services};

use super::database_waits::DatabaseWaits;
use super::end::unreadable_payload;
use super::log;
use super::outbox::Outbox;
use super::steps::JobSteps;
use crate::state::PoolState;
use crate::{Handler, JobTypeOptions, JobTypes};

/// The error after a panic in the engine or a host function. It omits the panic's message, which could quote a secret.
const HOST_PANIC: &str = "the host panicked while running this job: see the daemon's log, and please report this bug";

/// One call of a handler, with the steps and follow-up jobs that the handler creates.
pub(super) struct Invocation<'a> {
    job: &'a Claimed,
    handler: &'a dyn Handler,
    type_options: &'a JobTypeOptions,
    steps: Arc<JobSteps>,
    outbox: Arc<Outbox>,
}

impl<'a> Invocation<'a> {
    pub(super) fn new(
        pool: &Arc<PoolState>,
        job_types: &Arc<JobTypes>,
        job: &'a Claimed,
        handler: &'a dyn Handler,
        type_options: &'a Arc<JobTypeOptions>,
        handle: &Arc<AttemptHandle>,
    ) -> Self {
        let waits = DatabaseWaits::new(handle.clone(), type_options.timeout(job.timeout), type_options.max_timeout);
        let digest = handler.digest();
        let is_plugin = digest.is_some();
        let outbox = Arc::new(Outbox::new(pool.clone(), job_types.clone(), job, is_plugin, waits.clone()));
        let steps = Arc::new(JobSteps::new(pool.clone(), outbox.clone(), job, digest, type_options.clone(), waits));
        Self { job, handler, type_options, steps, outbox }
    }

    /// Runs the handler. A panic in the host ends only this attempt, as a trap.
    pub(super) async fn run(&self, handle: &Arc<AttemptHandle>) -> (GuestOutcome, Receipt) {
        let call = match &self.job.payload {
            Ok(payload) => self.call(payload.clone()),
            Err(error) => return (unreadable_payload(error), Receipt::of(self.job, Duration::ZERO)),
        };
        let timeout = self.type_options.timeout(self.job.timeout);
        let limits = Limits { timeout, ..self.type_options.limits.clone() };
        let services = Services { follow_ups: self.outbox.clone(), steps: self.steps.clone() };

        let started = Instant::now();
        let running = self.handler.run(call, &limits, &self.type_options.grants, handle.clone(), services);
        // `AssertUnwindSafe` is sound here, because unwinding drops the guest's wasmtime `Store`, so nothing uses the
        // guest's state after a panic.
        let report = AssertUnwindSafe(running).catch_unwind().await.unwrap_or_else(|_| {
            let outcome = GuestOutcome::Trapped(HOST_PANIC.to_owned());
            AttemptReport { outcome, duration: started.elapsed(), fuel: None, peak_memory: 0, warm: false }
        });

        let mut receipt = Receipt::of(self.job, report.duration);
        receipt.fuel = report.fuel;
        if report.peak_memory > 0 {
            receipt.peak_memory = Some(report.peak_memory);
        }
        receipt.warm = report.warm;
        receipt.digest = self.handler.digest();
        receipt.lines = log::take_lines(handle).await;
        (report.outcome, receipt)
    }

    /// Returns the follow-up jobs that are to be committed together with the job's completion. They are returned
    /// whatever the `outcome`, but are only enqueued if the caller goes on to complete the job.
    ///
    /// If `outcome` is `Completed`, this also updates `receipt`. It sets whether the job's steps are to be deleted, and
    /// adds a log line about follow-up jobs whose step never finished.
    pub(super) async fn finish(&self, outcome: &GuestOutcome, receipt: &mut Receipt) -> Vec<NewJob> {
        let (follow_ups, dropped) = self.outbox.jobs().take();
        if matches!(outcome, GuestOutcome::Completed(_)) {
            log::note_dropped_follow_ups(receipt, dropped.len());
            receipt.drops_steps = !self.type_options.keep_steps && self.steps.has_any().await;
        }
        follow_ups
    }

    fn call(&self, payload: String) -> Call {
        let job = self.job;
        let version = self.handler.digest().map(|digest| digest.0);
        let reuse = if self.type_options.reuse { Some(Reuse { version, group: job.group.clone() }) } else { None };
        Call {
            id: job.id.to_string(),
            job_type: job.job_type.to_string(),
            payload,
            attempt: job.attempt,
            max_attempts: self.type_options.policy.limit(job.max_attempts, job.attempt),
            enqueued_at: job.created_at.into(),
            scheduled_at: job.scheduled_at.into(),
            trace_parent: job.trace_parent.as_ref().map(ToString::to_string),
            command: Arc::clone(&self.type_options.command),
            reuse,
        }
    }
}
