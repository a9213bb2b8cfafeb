//! What limits and groups cost, as ratios to the same jobs without them.
//!
//! `cargo bench --bench limits`. The ratios count: they hardly depend on the machine.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq::queue::{
    self, Claim, Claimed, Durability, Group, JobType, NewJob, OpenMode, Payload, QueueOptions, Quota, Receipt, Store,
    TypeLimits, Want, WorkerName,
};
use tempfile::TempDir;

/// Jobs in each claim.
const BATCH: usize = 16;

/// Measured claims of each kind. The median is reported.
const ROUNDS: usize = 200;

/// Jobs that are claimed and completed for a throughput.
const JOBS: usize = 10_000;

/// How often each throughput is measured.
const PASSES: usize = 3;

fn main() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        types_with_limits().await;
        full_groups().await;
        throughput().await;
        small_tenants().await;
    });
}

/// A claim of one job for a daemon that serves this many types, with and without limits.
async fn types_with_limits() {
    println!("a claim by a daemon that serves one type with jobs, and others without");
    let mut floor = None;
    for (others, limited) in [(0, 0), (10, 0), (10, 10), (1_000, 0), (1_000, 1_000)] {
        let queue = Queue::new();
        let names: Vec<JobType> = (0..others).map(|number| job_type(&format!("t{number}"))).collect();
        let limits = names.iter().take(limited).map(|name| (name.clone(), limit(5))).collect();
        queue.store.set_limits(limits).await.expect("limits");
        let wants = names.iter().chain([&job_type("work")]).map(|name| want(name.clone(), 1)).collect::<Vec<_>>();
        queue.add(ROUNDS, |_| None).await;
        let mut times = Vec::new();
        for _ in 0..ROUNDS {
            let started = Instant::now();
            assert_eq!(queue.claim(wants.clone(), 1).await.len(), 1);
            times.push(started.elapsed());
        }
        report(&format!("{others} other types, {limited} with limits"), median(times), &mut floor);
    }
}

/// A claim of one job beside groups at their limit.
async fn full_groups() {
    println!("a claim of one job, per_group = {{ max_running = 1 }}");
    let mut floor = None;
    for full in [0, 10, 9_990] {
        let queue = Queue::new();
        queue.store.set_limits(vec![(job_type("work"), per_group(1))]).await.expect("limits");
        queue.add(full, |number| Some(format!("full{number}"))).await;
        assert_eq!(queue.claim(vec![want(job_type("work"), full)], full).await.len(), full);
        queue.add(full, |number| Some(format!("full{number}"))).await;
        let mut claims = 0_usize;
        let mut times = Vec::new();
        for _ in 0..ROUNDS / 10 {
            queue.add(10, |number| Some(format!("open{number}"))).await;
            let mut left = 10;
            while left > 0 {
                let started = Instant::now();
                let jobs = queue.claim(vec![want(job_type("work"), 1)], 1).await;
                times.push(started.elapsed());
                claims += 1;
                left -= jobs.len();
                queue.complete(jobs).await;
            }
        }
        report(
            &format!("{full} full groups, {:.1} claims a job", claims as f64 / ROUNDS as f64),
            median(times),
            &mut floor,
        );
    }
}

/// Claims and completes jobs of one type. The cases take turns, and what counts is CPU time, so that other programs matter little.
async fn throughput() {
    println!("CPU time to claim and complete a job, per_group = {{ max_running = {BATCH} }}");
    let cases = [0, 1, 100, 10_000];
    let mut times = [Duration::ZERO; 4];
    for _ in 0..PASSES {
        for (groups, time) in cases.into_iter().zip(&mut times) {
            let queue = Queue::new();
            if groups > 0 {
                queue.store.set_limits(vec![(job_type("work"), per_group(BATCH as u32))]).await.expect("limits");
            }
            queue.add(JOBS, |number| (groups > 0).then(|| (number % groups).to_string())).await;
            let started = cpu_time();
            let mut left = JOBS;
            while left > 0 {
                let jobs = queue.claim(vec![want(job_type("work"), BATCH)], BATCH).await;
                left -= jobs.len();
                queue.complete(jobs).await;
            }
            *time += cpu_time() - started;
        }
    }
    let mut floor = None;
    for (groups, time) in cases.into_iter().zip(times) {
        report(&format!("{groups} groups"), time / (PASSES * JOBS) as u32, &mut floor);
    }
}

/// The CPU time of all threads of this process.
fn cpu_time() -> Duration {
    let threads = std::fs::read_dir("/proc/self/task").expect("threads").flatten();
    let nanos = |text: String| text.split(' ').next().and_then(|nanos| nanos.parse::<u64>().ok());
    let times =
        threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("schedstat")).ok().and_then(nanos));
    Duration::from_nanos(times.sum())
}

/// How many jobs run before those of twenty small tenants are done, alone and beside a big one that came first.
async fn small_tenants() {
    println!("jobs that run until 20 tenants with 10 jobs each are done");
    for big in [0, 100_000] {
        let queue = Queue::new();
        queue.add(big, |_| Some("big".to_owned())).await;
        queue.add(200, |number| Some(format!("small{}", number % 20))).await;
        let mut ran = 0;
        let mut small = BTreeMap::new();
        while small.values().sum::<usize>() < 200 {
            for job in queue.claim(vec![want(job_type("work"), 1)], 1).await {
                ran += 1;
                let group =
                    queue.store.find(&job.id).await.expect("read").and_then(|job| job.group).unwrap_or_default();
                if group != "big" {
                    *small.entry(group).or_insert(0) += 1;
                }
                queue.complete(vec![job]).await;
            }
        }
        println!("  {big:>7} jobs of a big tenant before them: {ran}");
    }
}

/// A queue in a file of its own.
struct Queue {
    store: Arc<dyn Store>,
    _directory: TempDir,
}

impl Queue {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let options =
            QueueOptions { durability: Durability::Normal, ..QueueOptions::new(directory.path().join("jobq.db")) };
        Self { store: queue::open(options, OpenMode::Create).expect("a queue"), _directory: directory }
    }

    /// Adds jobs of the type `work`.
    async fn add(&self, count: usize, group: impl Fn(usize) -> Option<String>) {
        let payload = Payload::parse("{}".to_owned(), 10).expect("a payload");
        let job = |number| {
            let group = group(number).map(|group| Group::parse(&group).expect("a group"));
            NewJob { group, ..NewJob::new(job_type("work"), payload.clone()) }
        };
        self.store.enqueue((0..count).map(job).collect()).await.expect("enqueued");
    }

    async fn claim(&self, wants: Vec<Want>, slots: usize) -> Vec<Claimed> {
        let claim = Claim { wants, slots, lease: Duration::from_secs(3_600), worker: WorkerName::new("bench") };
        self.store.claim(claim).await.expect("claimed").jobs
    }

    async fn complete(&self, jobs: Vec<Claimed>) {
        let end = |job: Claimed| {
            let store = self.store.clone();
            tokio::spawn(async move { store.complete(Receipt::of(&job, Duration::ZERO), String::new(), vec![]).await })
        };
        for ended in jobs.into_iter().map(end).collect::<Vec<_>>() {
            ended.await.expect("a task").expect("completed");
        }
    }
}

fn job_type(name: &str) -> JobType {
    JobType::parse(name).expect("a type")
}

fn want(job_type: JobType, slots: usize) -> Want {
    Want { job_type, slots, ahead: 0 }
}

fn limit(running: u32) -> TypeLimits {
    TypeLimits { total: Quota { max_running: NonZeroU32::new(running), rate: None }, ..TypeLimits::default() }
}

fn per_group(running: u32) -> TypeLimits {
    TypeLimits { per_group: limit(running).total, ..TypeLimits::default() }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

/// Prints a time and its ratio to the first one.
fn report(what: &str, time: Duration, floor: &mut Option<Duration>) {
    let floor = floor.get_or_insert(time);
    println!("  {what:<44} {time:>12.1?} {:>7.2}", time.as_secs_f64() / floor.as_secs_f64());
}
