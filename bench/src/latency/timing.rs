//! Wraps handlers to record how long after its enqueue each guest starts, going by the guest's first log line.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use jobq::bench::Workload;
use jobq_queue::{Digest, JobType, NewJob, Payload, PluginReport};
use jobq_sandbox::{AttemptHandle, AttemptReport, Call, Grants, Limits, Services};
use jobq_worker::{Handler, Handlers};
use parking_lot::Mutex;
use tokio::sync::watch;

/// A component that logs one word and returns (source: `tests/guests/wat/first_word.wat`).
const FIRST_WORD: &[u8] = include_bytes!("../../../tests/guests/first_word.wasm");

/// The job type of timed jobs.
const TYPE: &str = "first-word";

/// Returns the workload of timed jobs. Its guest logs a line as soon as it starts.
pub(super) fn timed_workload() -> anyhow::Result<Workload> {
    let payload = Payload::parse("0".to_owned(), 1)?;
    Ok(Workload { job_type: JobType::parse(TYPE)?, extension: "wasm", plugin: FIRST_WORD.to_vec(), payload })
}

/// A job whose payload is the time of its creation, by the wall clock that all processes share.
pub(super) fn timed_job() -> anyhow::Result<NewJob> {
    let workload = timed_workload()?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos().to_string();
    let payload = Payload::parse(now, 64)?;
    Ok(Workload { payload, ..workload }.job())
}

/// For each timed job, the time from its creation to its guest's first log line.
type Samples = Arc<Mutex<Vec<Duration>>>;

/// Handlers that take a sample for each job from [`timed_job`], and run other jobs unchanged.
pub(super) struct TimedHandlers {
    handlers: Arc<dyn Handlers>,
    samples: Samples,
}

impl TimedHandlers {
    pub(super) fn new(handlers: Arc<dyn Handlers>) -> Self {
        Self { handlers, samples: Arc::default() }
    }

    /// Returns how many jobs were timed since the last [`take_samples`](Self::take_samples).
    pub(super) fn sample_count(&self) -> usize {
        self.samples.lock().len()
    }

    pub(super) fn take_samples(&self) -> Vec<Duration> {
        std::mem::take(&mut self.samples.lock())
    }
}

impl Handlers for TimedHandlers {
    fn serving(&self) -> Vec<String> {
        self.handlers.serving()
    }

    fn current(&self, job_type: &str) -> Option<Arc<dyn Handler>> {
        let handler = self.handlers.current(job_type)?;
        if job_type != TYPE {
            return Some(handler);
        }
        Some(Arc::new(TimedHandler { handler, samples: self.samples.clone() }))
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.handlers.changes()
    }

    fn report(&self) -> Vec<PluginReport> {
        self.handlers.report()
    }
}

struct TimedHandler {
    handler: Arc<dyn Handler>,
    samples: Samples,
}

#[async_trait]
impl Handler for TimedHandler {
    async fn run(
        &self,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        match call.payload.parse().map(Duration::from_nanos) {
            Ok(created) => self.time(created, call, limits, grants, &handle, services).await,
            Err(_) => self.handler.run(call, limits, grants, handle, services).await,
        }
    }

    fn digest(&self) -> Option<Digest> {
        self.handler.digest()
    }
}

impl TimedHandler {
    /// Runs a job that was created at `created`. The guest gets its own handle, so that nothing else consumes its first
    /// log line. Its lines are forwarded when it ends.
    async fn time(
        &self,
        created: Duration,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: &AttemptHandle,
        services: Services,
    ) -> AttemptReport {
        let own = Arc::new(AttemptHandle::default());
        let report = self.handler.run(call, limits, grants, own.clone(), services).await;
        let lines = own.take_lines();
        if let Some(first) = lines.first() {
            let logged = first.time.duration_since(UNIX_EPOCH).unwrap_or_default();
            self.samples.lock().push(logged.saturating_sub(created));
        }
        for line in lines {
            handle.push(line);
        }
        report
    }
}
