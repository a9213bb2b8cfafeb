//! Runs a script in a real pool, on a queue with a manual clock.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jobq_queue::prelude::*;
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{
    Claim, Delivery, Durability, Id, JobType, ManualClock, NewJob, OpenMode, Outcome, Payload, QueueOptions, Recipient,
    Signal, Status, Timestamp, Turns, Want, WorkerName, WriteContext,
};
use jobq_sandbox::{FollowUp, WaitFor, WaitOutcome};
use jobq_worker::{JobError, NativeHandlers, NativeJob, Pool, Setup, WorkerOptions};
use parking_lot::Mutex;
use tokio::sync::broadcast;
use tokio_util::sync::CancellationToken;

use crate::script::{Attempt, Call, SHORT_MS, Script, Step, Thrown, Wait, WaitKind};

const SHORT: Duration = Duration::from_millis(SHORT_MS);

/// Fills in the answers. Leaves out the attempts that the host wouldn't start, and the events that it refuses.
pub(crate) async fn record(script: Script) -> Script {
    let clock = ManualClock::new(Timestamp::now());
    let directory = tempfile::tempdir().unwrap();
    let defaults = QueueOptions::new(directory.path().join("queue.db"));
    let options = QueueOptions { durability: Durability::Normal, clock: Some(clock.clone()), ..defaults };
    let store = Arc::new(SqliteStore::open(options, OpenMode::Create).unwrap());
    let job = NewJob::new(JobType::parse("script").unwrap(), Payload::parse("null".into(), 4).unwrap());
    let id = job.id.clone();
    store.enqueue(WriteContext::local(), vec![job]).await.unwrap();

    let mut attempts = Vec::new();
    let mut children = Vec::new();
    for mut attempt in script.attempts {
        attempt.signals = send(&store, &id, attempt.signals).await;
        attempt.cancels &= !children.is_empty();
        if attempt.cancels {
            for child in std::mem::take(&mut children) {
                store.cancel(WriteContext::local(), &child).await.unwrap();
            }
        }
        clock.set(clock.now().after(2 * SHORT));
        if !is_due(&store).await {
            break;
        }

        let seen = run(&store, &attempt).await;
        children.extend(seen.committed.iter().map(|id| Id::parse(id).unwrap()));
        attempt.answers = seen.answers;
        attempt.end = end(&store, &id).await;
        attempt.crash_in.take_if(|_| attempt.end != "crashed");
        attempts.push(attempt);
    }
    Script { name: script.name, attempts }
}

/// Returns the signals that are delivered.
async fn send(store: &SqliteStore, id: &Id, names: Vec<String>) -> Vec<String> {
    let mut delivered = Vec::new();
    for name in names {
        let signal = Signal::new(name.clone(), format!("\"{name}\"")).unwrap();
        let sent = store.signal(WriteContext::local(), Recipient::Id(id.clone()), signal).await.unwrap();
        if sent.unwrap().1 == Delivery::Delivered {
            delivered.push(name);
        }
    }
    delivered
}

async fn is_due(store: &SqliteStore) -> bool {
    let claim = Claim {
        wants: vec![Want { job_type: JobType::parse("script").unwrap(), slots: 1, ahead: 0 }],
        slots: 1,
        turns: Turns::default(),
        lease: SHORT,
        rules: Arc::default(),
        worker: WorkerName::new("probe"),
        changes: 0,
    };
    let Some(job) = store.claim(claim).await.unwrap().jobs.pop() else { return false };
    store.unclaim(vec![job.lease]).await.unwrap();
    true
}

/// Runs one attempt. The clock stands still, so no other becomes due.
async fn run(store: &Arc<SqliteStore>, attempt: &Attempt) -> Seen {
    let handler = Arc::new(Handler { attempt: attempt.clone(), seen: Mutex::default() });
    let handlers = NativeHandlers::new().on("script", {
        let handler = Arc::clone(&handler);
        move |job: NativeJob| {
            let handler = Arc::clone(&handler);
            async move {
                handler.perform(&job, &handler.attempt.calls).await;
                Ok(String::new())
            }
        }
    });
    let options = WorkerOptions::default();
    let pool = Pool::start(Setup { store: store.clone(), handlers: Arc::new(handlers), options, tracer: None });
    let (sender, mut ended) = broadcast::channel(1);
    pool.report_attempts_to(sender);
    ended.recv().await.unwrap();
    pool.stop(CancellationToken::new()).await;
    std::mem::take(&mut handler.seen.lock())
}

async fn end(store: &SqliteStore, id: &Id) -> &'static str {
    let job = store.find(id).await.unwrap().unwrap();
    let last = store.attempts(id).await.unwrap().pop().unwrap();
    match last.outcome {
        Outcome::Completed => "completed",
        Outcome::Snoozed => "suspended",
        Outcome::Trapped => "crashed",
        _ if last.error.is_some_and(|error| error.contains("left its history")) => "stuck",
        _ if job.status == Status::Dead => "dead",
        other => panic!("a script can't end as {other:?}"),
    }
}

struct Handler {
    attempt: Attempt,
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    answers: Vec<String>,
    /// The jobs that a wait for jobs covers.
    awaited: Vec<String>,
    /// Those of them that a step has returned.
    committed: Vec<String>,
}

impl Handler {
    fn perform<'a>(&'a self, job: &'a NativeJob, calls: &'a [Call]) -> BoxFuture<'a, ()> {
        async move {
            for call in calls {
                self.call(job, call).await;
            }
        }
        .boxed()
    }

    async fn call(&self, job: &NativeJob, call: &Call) {
        match call {
            Call::Step(step) => self.step(job, step).await,
            Call::Steps { count, size } => {
                for number in 0..*count {
                    let work = || async { Ok::<_, JobError>("x".repeat(size - 2)) };
                    job.step(&number.to_string(), work).await.unwrap();
                }
            }
            Call::Wait { waits } => self.wait(job, waits).await,
            Call::Enqueue => {
                let id = enqueue(job).await;
                self.seen.lock().awaited.push(id);
            }
            Call::Patched { name } => self.answer(format!("{name} {}", job.patched(name).await)),
            Call::Retire { name } => job.retire_patch(name).await,
        }
    }

    async fn step(&self, job: &NativeJob, step: &Step) {
        let name = &step.name;
        let work = || self.work(job, step);
        let outcome = if step.once { job.step_once(name, work).await } else { job.step(name, work).await };
        let Ok(ids) = outcome else { return self.answer(format!("{name} failed")) };
        self.answer(format!("{name} ok"));
        let mut seen = self.seen.lock();
        seen.awaited.extend(ids.clone());
        seen.committed.extend(ids);
    }

    async fn work(&self, job: &NativeJob, step: &Step) -> Result<Vec<String>, JobError> {
        self.answer(format!("ran {}", step.name));
        self.perform(job, &step.calls).await;
        let mut ids = Vec::new();
        for _ in 0..step.children {
            ids.push(enqueue(job).await);
        }
        match step.throws {
            Some(Thrown::RetryAfter) => Err(JobError::RetryAfter(SHORT, "later".to_owned())),
            Some(Thrown::Snooze) => Err(JobError::Snooze(SHORT)),
            Some(Thrown::Fatal) => Err(JobError::Fatal("never".to_owned())),
            None if self.attempt.crash_in.as_ref() == Some(&step.name) => std::panic::resume_unwind(Box::new("crash")),
            None => Ok(ids),
        }
    }

    async fn wait(&self, job: &NativeJob, waits: &[Wait]) {
        let convert = |Wait { kind, name, ms }: &Wait| {
            let time = ms.map(Duration::from_millis);
            let condition = match kind {
                WaitKind::Sleep => WaitFor::Sleep(time.unwrap()),
                WaitKind::Signal => WaitFor::Signal { timeout: time },
                WaitKind::Jobs => WaitFor::Jobs(self.seen.lock().awaited.clone()),
            };
            jobq_sandbox::Wait { name: name.clone(), condition }
        };
        let first = job.wait_for_first(&waits.iter().map(convert).collect::<Vec<_>>()).await;
        let outcome = match first.outcome {
            WaitOutcome::Elapsed => "over".to_owned(),
            WaitOutcome::Signal(json) => format!("got {}", json.trim_matches('"')),
            WaitOutcome::TimedOut => "timed out".to_owned(),
            WaitOutcome::Jobs(jobs) => {
                let statuses: Vec<_> = jobs.iter().map(|job| format!("{:?}", job.status).to_lowercase()).collect();
                format!("ended {}", statuses.join(","))
            }
        };
        self.answer(format!("{} {outcome}", waits[first.index].name));
    }

    fn answer(&self, answer: String) {
        self.seen.lock().answers.push(answer);
    }
}

async fn enqueue(job: &NativeJob) -> String {
    let child = FollowUp {
        job_type: "child".to_owned(),
        payload: "null".to_owned(),
        priority: None,
        delay_ms: None,
        max_attempts: None,
        unique_key: None,
        options: "{}".to_owned(),
    };
    job.enqueue(child).await.unwrap()
}
