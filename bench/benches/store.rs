//! The cost of the store operations that every job needs: enqueue, claim, complete, and storing log lines.
//!
//! Each is measured for a batch in one transaction, as under load, with durability `normal`: this measures the work, not the
//! disk.

use std::sync::Arc;
use std::time::{Duration, Instant};

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use jobq::queue::sqlite::{Durability, OpenMode, QueueOptions, SqliteStore};
use jobq::queue::{
    Claim, Claimed, JobType, LogLine, LogSource, NewJob, Payload, Progress, Receipt, Timestamp, Want, WorkerName,
};
use jobq_queue::prelude::*;
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

/// Jobs per transaction.
const BATCH: usize = 64;

/// Log lines per attempt.
const LINES: usize = 10;

fn store(criterion: &mut Criterion) {
    let bench = Bench::new();
    let mut group = criterion.benchmark_group("store");
    group.throughput(Throughput::Elements(BATCH as u64));
    group.bench_function("enqueue", |b| b.iter_custom(|rounds| bench.rounds(rounds, Operation::Enqueue)));
    group.bench_function("claim", |b| b.iter_custom(|rounds| bench.rounds(rounds, Operation::Claim)));
    group.bench_function("complete", |b| b.iter_custom(|rounds| bench.rounds(rounds, Operation::Complete)));
    group.bench_function("log 10 lines", |b| b.iter_custom(|rounds| bench.rounds(rounds, Operation::Log)));
    group.finish();
}

/// The operation whose time is measured.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Enqueue,
    Claim,
    Log,
    Complete,
}

struct Bench {
    store: Arc<SqliteStore>,
    runtime: Runtime,
    job_type: JobType,
    payload: Payload,
    _dir: TempDir,
}

impl Bench {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let options = QueueOptions { durability: Durability::Normal, ..QueueOptions::new(dir.path().join("jobq.db")) };
        Self {
            store: Arc::new(SqliteStore::open(options, OpenMode::Create).expect("a queue")),
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime"),
            job_type: JobType::parse("noop").expect("a type"),
            payload: Payload::parse(format!("\"{}\"", "x".repeat(98)), 1000).expect("a payload"),
            _dir: dir,
        }
    }

    /// Runs `rounds` batches from enqueue to completed, and returns the time spent in one operation.
    fn rounds(&self, rounds: u64, counted: Operation) -> Duration {
        let mut time = Duration::ZERO;
        self.runtime.block_on(async {
            for _ in 0..rounds {
                let mut clock = Clock { counted, time: &mut time };
                clock.on(Operation::Enqueue, self.enqueue()).await;
                let jobs = clock.on(Operation::Claim, self.claim()).await;
                if counted == Operation::Log {
                    clock.on(Operation::Log, self.log(&jobs)).await;
                }
                clock.on(Operation::Complete, self.complete(jobs)).await;
            }
        });
        time
    }

    async fn enqueue(&self) {
        let job = || NewJob::new(self.job_type.clone(), self.payload.clone());
        self.store.enqueue((0..BATCH).map(|_| job()).collect()).await.expect("enqueued");
    }

    async fn claim(&self) -> Vec<Claimed> {
        let wants = vec![Want { job_type: self.job_type.clone(), slots: BATCH, ahead: 0 }];
        let claim = Claim { wants, slots: BATCH, lease: Duration::from_secs(600), worker: WorkerName::new("bench") };
        let jobs = self.store.claim(claim).await.expect("claimed").jobs;
        assert_eq!(jobs.len(), BATCH);
        jobs
    }

    async fn log(&self, jobs: &[Claimed]) {
        let line = LogLine {
            attempt: 0,
            lease: 0,
            time: Timestamp::now(),
            source: LogSource::Log,
            level: Some("info"),
            message: "x".repeat(80),
        };
        let output =
            |job: &Claimed| Progress { lease: job.lease.clone(), lines: vec![line.clone(); LINES], progress: None };
        self.store.save_progress(jobs.iter().map(output).collect()).await.expect("recorded");
    }

    async fn complete(&self, jobs: Vec<Claimed>) {
        let mut ends = JoinSet::new();
        for job in jobs {
            let store = self.store.clone();
            ends.spawn(async move {
                let receipt = Receipt::of(&job, Duration::ZERO);
                store.complete(receipt, String::new(), Vec::new()).await.expect("completed");
            });
        }
        ends.join_all().await;
    }
}

struct Clock<'a> {
    counted: Operation,
    time: &'a mut Duration,
}

impl Clock<'_> {
    async fn on<T>(&mut self, operation: Operation, work: impl Future<Output = T>) -> T {
        let started = Instant::now();
        let done = work.await;
        if operation == self.counted {
            *self.time += started.elapsed();
        }
        done
    }
}

criterion_group!(benches, store);
criterion_main!(benches);
