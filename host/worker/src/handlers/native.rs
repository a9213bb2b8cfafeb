//! Handlers that are functions in the embedding application, and run without a sandbox.
//!
//! Retries, leases, timeouts, logs, progress, follow-ups and steps work as they do for plugins. Memory and fuel aren't
//! limited, and a function that never awaits can't be stopped.

use std::collections::HashMap;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;

use async_trait::async_trait;
use jobq_queue::{Digest, PluginReport, PluginSource, PluginState, Timestamp};
use jobq_sandbox::{
    AttemptHandle, AttemptReport, Call, Grants, GuestOutcome, Limits, Owner, Services, Spent, StepGate,
};
use tokio::sync::{mpsc, watch};

use super::job_error::JobError;
use super::native_job::NativeJob;
use super::native_steps::{NativeSteps, OWNER};
use super::{Handler, Handlers};
use crate::attempt::end::timed_out;

type FunctionResult = Pin<Box<dyn Future<Output = Result<String, JobError>> + Send>>;
type Function = Arc<dyn Fn(NativeJob) -> FunctionResult + Send + Sync>;

/// A set of handler functions, keyed by job type.
#[derive(Clone, Default)]
pub struct NativeHandlers {
    functions: HashMap<String, Function>,
    /// The channel that announces changes to the set of handlers. Nothing is ever sent on it, because native handlers
    /// aren't reloaded.
    changes: Arc<watch::Sender<u64>>,
}

impl NativeHandlers {
    /// Creates an empty set of handlers.
    pub fn new() -> Self {
        Self::default()
    }

    /// Handles `job_type` with `function`, which returns the result of the job.
    #[must_use]
    pub fn on<F, A>(mut self, job_type: impl Into<String>, function: F) -> Self
    where
        F: Fn(NativeJob) -> A + Send + Sync + 'static,
        A: Future<Output = Result<String, JobError>> + Send + 'static,
    {
        self.functions.insert(job_type.into(), Arc::new(move |job| Box::pin(function(job))));
        self
    }
}

impl fmt::Debug for NativeHandlers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.functions.keys()).finish()
    }
}

impl Handlers for NativeHandlers {
    fn serving(&self) -> Vec<String> {
        self.functions.keys().cloned().collect()
    }

    fn current(&self, job_type: &str) -> Option<Arc<dyn Handler>> {
        let function = self.functions.get(job_type)?.clone();
        Some(Arc::new(Native { function }))
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    fn report(&self) -> Vec<PluginReport> {
        let report = |job_type: &String| PluginReport {
            job_type: job_type.clone(),
            source: PluginSource::Function,
            state: PluginState::Serving,
            digest: None,
            reason: None,
            since: Timestamp::now(),
            attempts: 0,
        };
        self.functions.keys().map(report).collect()
    }
}

struct Native {
    function: Function,
}

#[async_trait]
impl Handler for Native {
    async fn run(
        &self,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        let started = Instant::now();
        let deadline = started + limits.timeout;
        let (end, mut ended_early) = mpsc::channel(1);
        let timeout = limits.timeout;
        let clock = handle.clone();
        let spent = move || Spent::of_time(timeout.saturating_sub(clock.remaining(deadline)), timeout);
        let steps = Arc::new(NativeSteps::new(StepGate::new(services.steps, grants.secrets.clone()), end, spent));
        let follow_ups = services.follow_ups;
        let job = NativeJob { call, handle: handle.clone(), follow_ups, steps: steps.clone(), deadline };
        let handling = (self.function)(job);
        let attempt = async move {
            match handling.await {
                Ok(result) => steps.complete(result).await,
                Err(error) => error.into(),
            }
        };
        // The function runs in its own task, so that a panic ends only the attempt.
        let mut running = tokio::spawn(OWNER.scope(Owner::Attempt, attempt));
        let outcome = tokio::select! {
            biased;
            Some(outcome) = ended_early.recv() => outcome,
            ended = &mut running => ended.unwrap_or_else(|panic| GuestOutcome::Trapped(panic_message(panic))),
            () = handle.wait_for_timeout(deadline) => timed_out(limits.timeout),
            () = handle.wait_for_stop() => GuestOutcome::Stopped,
        };
        running.abort();
        AttemptReport::unmeasured(outcome, started.elapsed())
    }

    fn digest(&self) -> Option<Digest> {
        None
    }
}

fn panic_message(error: tokio::task::JoinError) -> String {
    let Ok(panic) = error.try_into_panic() else { return "the handler was aborted".into() };
    let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref::<&str>().copied());
    match text {
        Some(text) => format!("the handler panicked: {text}"),
        None => "the handler panicked".to_owned(),
    }
}
