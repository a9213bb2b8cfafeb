//! A pool embedded in an application, with native functions instead of plugins.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenMode, QueueOptions as Database, SqliteStore};
use jobq_queue::{
    DropSteps, Filter, Id, Job, JobType, LogCursor, NewJob, Outcome, Payload, Quota, Recipient, RetryPolicy, Signal,
    Status, TypeLimits, WriteContext,
};
use jobq_sandbox::{FollowUp, Limits};
use jobq_worker::{JobError, JobTypeOptions, JobTypes, NativeHandlers, NativeJob, Pool, Setup, WorkerOptions};
use tokio_util::sync::CancellationToken;

struct App {
    _dir: tempfile::TempDir,
    store: Arc<SqliteStore>,
    pool: Pool,
}

impl App {
    fn new() -> Self {
        Self::with_limits(TypeLimits::default())
    }

    /// Gives every type these `queue_limits`.
    fn with_limits(queue_limits: TypeLimits) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = Arc::new(SqliteStore::open(Database::new(dir.path().join("q.db")), OpenMode::Create).unwrap());
        let type_options = |timeout| {
            let limits = Limits { timeout, ..Limits::default() };
            JobTypeOptions {
                limits,
                queue_limits,
                policy: RetryPolicy { max_attempts: 1, ..RetryPolicy::default() },
                ..JobTypeOptions::default()
            }
        };
        let mut job_types = JobTypes::new(type_options(Duration::from_secs(3600)));
        job_types.set_table(JobType::parse("forever").unwrap(), type_options(Duration::from_millis(50)));
        let options = WorkerOptions { job_types, shutdown_grace: Duration::ZERO, ..WorkerOptions::default() };
        let handlers = NativeHandlers::new()
            .on("echo", |job: NativeJob| async move { Ok(job.call.payload.clone()) })
            .on("overlapping", overlapping)
            .on("question", |_| async { Ok("x".parse::<u32>()?.to_string()) })
            .on("panic", |_| async { panic!("no paper in the tray") })
            .on("forever", |_| std::future::pending())
            .on("endless", endless)
            .on("polite", cooperative)
            .on("fatal", |_| async { Err(JobError::Fatal("no such account".into())) })
            .on("parent", parent)
            .on("saga", saga)
            .on("two_steps", two_steps)
            .on("waits", waits)
            .on("shares", shares)
            .on("pay_once", |job: NativeJob| async move {
                job.step_once("pay", || async {
                    if job.call.attempt == 1 { panic!("no change") } else { Ok::<_, JobError>(()) }
                })
                .await?;
                Ok(String::new())
            });
        let pool = Pool::start(Setup { store: store.clone(), handlers: Arc::new(handlers), options, tracer: None });
        Self { _dir: dir, store, pool }
    }

    async fn enqueue(&self, job_type: &str) -> Id {
        let payload = Payload::parse("[1]".into(), 10).unwrap();
        let job = NewJob::new(JobType::parse(job_type).unwrap(), payload);
        let id = job.id.clone();
        self.store.enqueue(WriteContext::local(), vec![job]).await.unwrap();
        self.pool.waker().wake();
        id
    }

    async fn until(&self, id: &Id, wanted: impl Fn(&Job) -> bool) -> Job {
        loop {
            let job = self.store.find(id).await.unwrap().unwrap();
            if wanted(&job) {
                return job;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Enqueues a job and waits for its end.
    async fn run(&self, job_type: &str) -> (Job, Outcome) {
        let id = self.enqueue(job_type).await;
        let job = self.until(&id, |job| job.status.is_terminal()).await;
        let outcome = self.store.attempts(&id).await.unwrap()[0].outcome;
        (job, outcome)
    }
}

/// A long poll must not outlive its pool: the jobs it takes would never run.
#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_pool_claims_no_job_that_is_enqueued_later() {
    for round in 0..20 {
        let App { _dir, store, pool } = App::new();
        // The delay varies, so that the pool stops both before and after it has started its long poll.
        tokio::time::sleep(Duration::from_millis(round % 4)).await;
        pool.stop(CancellationToken::new()).await;
        let job = NewJob::new(JobType::parse("echo").unwrap(), Payload::parse("1".into(), 10).unwrap());
        let id = job.id.clone();
        store.enqueue(WriteContext::local(), vec![job]).await.unwrap();
        assert_eq!(store.find(&id).await.unwrap().unwrap().status, Status::Pending, "round {round}");
    }
}

#[tokio::test]
async fn a_type_without_a_table_runs_under_the_default_limits() {
    let total = Quota { max_running: NonZeroU32::new(1), rate: None };
    let limits = TypeLimits { total, ..TypeLimits::default() };
    let app = App::with_limits(limits);
    app.run("echo").await;
    assert_eq!(app.store.types().await.unwrap().by_type["echo"].limits, limits);
}

async fn endless(job: NativeJob) -> Result<String, JobError> {
    job.progress(1, "begun");
    std::future::pending().await
}

async fn cooperative(job: NativeJob) -> Result<String, JobError> {
    job.progress(1, "begun");
    while !job.is_cancelled() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    job.log(format!("less than 6 s: {}", job.remaining() < Duration::from_secs(6)));
    Ok(String::new())
}

async fn parent(job: NativeJob) -> Result<String, JobError> {
    job.log("one child");
    enqueue_echo(&job, "[2]").await
}

async fn enqueue_echo(job: &NativeJob, payload: &str) -> Result<String, JobError> {
    let child = FollowUp {
        job_type: "echo".into(),
        payload: payload.into(),
        priority: None,
        delay_ms: None,
        max_attempts: None,
        unique_key: None,
        options: "{}".into(),
    };
    job.enqueue(child).await.map_err(|error| JobError::Fatal(format!("{error:?}")))
}

async fn overlapping(job: NativeJob) -> Result<String, JobError> {
    let (first, second) = tokio::join!(
        biased;
        job.step("first", std::future::pending::<Result<(), JobError>>),
        job.step("second", || enqueue_echo(&job, "[4]")),
    );
    first.and(second)
}

#[tokio::test]
async fn overlapping_steps_are_refused() {
    let (job, _) = App::new().run("overlapping").await;
    assert!(job.error.as_deref().unwrap().starts_with("`second` overlaps with `first`"), "{job:?}");
}

static SHIPMENTS: AtomicU32 = AtomicU32::new(0);

async fn saga(job: NativeJob) -> Result<String, JobError> {
    let ship = async || match SHIPMENTS.fetch_add(1, Ordering::SeqCst) {
        0 => Err(JobError::Snooze(Duration::ZERO)),
        1 => Err(JobError::Retry("no courier".into())),
        _ => Ok("shipped".to_owned()),
    };
    let shipped = job.step("ship", ship).await;
    if shipped.is_err() {
        job.step("refund", || enqueue_echo(&job, "[5]")).await?;
    }
    shipped
}

#[tokio::test]
async fn a_refunded_order_is_not_shipped_by_a_retry() {
    let app = App::new();
    let (job, _) = app.run("saga").await;
    app.store.retry(WriteContext::local(), &job.id, DropSteps::None).await.unwrap();
    app.pool.waker().wake();
    let job = app.until(&job.id, |job| job.status.is_terminal()).await;
    assert_eq!((job.error.as_deref(), SHIPMENTS.load(Ordering::SeqCst)), (Some("step `ship` failed: no courier"), 2));
    let refunds = app.store.list(Filter { job_type: Some("echo".into()), ..Filter::default() }).await.unwrap().jobs;
    assert_eq!(refunds.len(), 1);
}

#[tokio::test]
async fn a_pool_gives_up_when_a_task_panics_or_the_store_stops() {
    let panicked = App::new();
    let closed = App::new();
    panicked.pool.health().spawn(async { panic!("on purpose") });
    panicked.pool.gone().await;
    closed.store.close().await;
    closed.pool.gone().await;
}

#[tokio::test]
async fn a_function_handles_its_type() {
    let app = App::new();
    let (job, outcome) = app.run("echo").await;
    assert_eq!((job.status, job.result.as_deref(), outcome), (Status::Completed, Some("[1]"), Outcome::Completed));
    let (job, outcome) = app.run("fatal").await;
    assert_eq!((job.status, job.error.as_deref(), outcome), (Status::Dead, Some("no such account"), Outcome::Failed));
    let (job, _) = app.run("question").await;
    assert_eq!(job.error.as_deref(), Some("invalid digit found in string"), "`?` is a failure with its text");
}

#[tokio::test]
async fn a_panic_or_a_timeout_ends_the_attempt_but_not_the_pool() {
    let app = App::new();
    let (job, outcome) = app.run("panic").await;
    assert_eq!(outcome, Outcome::Trapped);
    assert!(job.error.unwrap().contains("no paper in the tray"));
    let (job, outcome) = app.run("forever").await;
    assert_eq!(outcome, Outcome::TimedOut);
    assert!(job.error.unwrap().contains("50ms"));
    assert_eq!(app.run("echo").await.1, Outcome::Completed);
}

#[tokio::test]
async fn follow_ups_and_log_lines_are_stored() {
    let app = App::new();
    let (job, _) = app.run("parent").await;
    let child = Id::parse(&job.result.unwrap()).unwrap();
    let child = app.until(&child, |job| job.status.is_terminal()).await;
    assert_eq!(child.result.as_deref(), Some("[2]"));
    assert_eq!(app.store.logs(&job.id, LogCursor::default()).await.unwrap().lines[0].message, "one child");
}

#[tokio::test]
async fn a_stop_does_not_repeat_a_job_that_has_only_one_attempt() {
    let app = App::new();
    let id = app.enqueue("endless").await;
    app.until(&id, |job| job.progress.is_some()).await;
    let App { store, pool, .. } = app;
    pool.stop(CancellationToken::new()).await;
    let job = store.find(&id).await.unwrap().unwrap();
    assert_eq!((job.status, job.attempts), (Status::Dead, 1));
    assert_eq!(store.attempts(&id).await.unwrap()[0].outcome, Outcome::Lost);
}

#[tokio::test]
async fn what_a_handler_logs_after_a_cancel_is_kept() {
    let app = App::new();
    let id = app.enqueue("polite").await;
    app.until(&id, |job| job.progress.is_some()).await;
    app.store.cancel(WriteContext::local(), &id).await.unwrap();
    let lines = loop {
        match app.store.logs(&id, LogCursor::default()).await.unwrap().lines {
            lines if lines.is_empty() => tokio::time::sleep(Duration::from_millis(5)).await,
            lines => break lines,
        }
    };
    assert_eq!(lines[0].message, "less than 6 s: true");
    let job = app.store.find(&id).await.unwrap().unwrap();
    assert_eq!((job.status, job.result), (Status::Cancelled, None));
}

static EFFECTS: AtomicU32 = AtomicU32::new(0);

async fn two_steps(job: NativeJob) -> Result<String, JobError> {
    let effect = || async { Ok::<u32, JobError>(EFFECTS.fetch_add(1, Ordering::SeqCst) + 1) };
    let count = job.step("count", effect).await?;
    job.sleep("nap", Duration::from_millis(200)).await;
    Ok(format!("{count} {}", job.step_key("count") == format!("{}:count", job.call.id)))
}

#[tokio::test]
async fn a_step_runs_once_and_a_sleep_takes_no_attempt() {
    let app = App::new();
    let id = app.enqueue("two_steps").await;
    let job = app.until(&id, |job| job.status == Status::Completed).await;
    assert_eq!((job.result.as_deref(), EFFECTS.load(Ordering::SeqCst)), (Some("1 true"), 1));
    let outcomes: Vec<_> = app.store.attempts(&id).await.unwrap().iter().map(|attempt| attempt.outcome).collect();
    assert_eq!(outcomes, [Outcome::Snoozed, Outcome::Completed]);
}

#[tokio::test]
async fn step_once_does_not_repeat_an_interrupted_step() {
    let app = App::new();
    let id = app.enqueue("pay_once").await;
    app.until(&id, |job| job.status == Status::Dead).await;
    app.store.retry(WriteContext::local(), &id, DropSteps::None).await.unwrap();
    app.pool.waker().wake();
    let job = app.until(&id, |job| job.status == Status::Dead && job.attempts == 2).await;
    assert!(job.error.as_deref().unwrap().contains("step `pay` was interrupted"), "{job:?}");
}

async fn waits(job: NativeJob) -> Result<String, JobError> {
    let payload = job.wait_for_signal::<u32>("go", None).await?.unwrap().to_string();
    let job_type = "echo".to_owned();
    let options = "{}".to_owned();
    let child =
        FollowUp { job_type, payload, priority: None, delay_ms: None, max_attempts: None, unique_key: None, options };
    let id = job.step("spawn", || async { Ok::<_, JobError>(job.enqueue(child).await.unwrap()) }).await?;
    Ok(job.wait_for_jobs("join", &[id]).await.remove(0).result.unwrap().to_string())
}

/// Waits for a child that keeps its unique key after it has completed, and whose result is the id of its creator.
async fn shares(job: NativeJob) -> Result<String, JobError> {
    let child = FollowUp {
        job_type: "echo".into(),
        payload: format!("{:?}", job.call.id),
        priority: None,
        delay_ms: None,
        max_attempts: None,
        unique_key: Some("k".into()),
        options: r#"{"unique_for": "1h"}"#.into(),
    };
    let id = job.step("spawn", || async { Ok::<_, JobError>(job.enqueue(child.clone()).await.unwrap()) }).await?;
    Ok(job.wait_for_jobs("join", &[id]).await.remove(0).result.unwrap().to_string())
}

#[tokio::test]
async fn two_parents_share_a_child_by_its_key() {
    let app = App::new();
    let (first, _) = app.run("shares").await;
    let (second, _) = app.run("shares").await;
    assert_eq!(second.result, Some(format!("\"{}\"", first.id)), "{second:?}");
}

#[tokio::test]
async fn a_function_waits_for_a_signal_and_for_its_child() {
    let app = App::new();
    let id = app.enqueue("waits").await;
    app.until(&id, |job| job.status == Status::Pending && job.started_at.is_some()).await;
    app.store
        .signal(WriteContext::local(), Recipient::Id(id.clone()), Signal::new("go".into(), "42".into()).unwrap())
        .await
        .unwrap();
    app.pool.waker().wake();
    let job = app.until(&id, |job| job.status.is_terminal()).await;
    assert_eq!((job.result.as_deref(), job.attempts), (Some("42"), 1));
}
