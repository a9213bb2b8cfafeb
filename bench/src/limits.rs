//! `bench/run limits`: what limits and groups cost, as ratios to the same jobs without them.

use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use jobq::bench::{WorkspaceArgs, median, pool};
use jobq_queue::{
    Claim, Claimed, Durability, Group, JobType, NewJob, Payload, Quota, Receipt, Store, TypeLimits, Want, WorkerName,
};
use tempfile::TempDir;
use tokio::task::JoinSet;

use crate::process_usage::ProcessUsage;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Times claims with many limited types, with many throttled groups, and with jobs spread over groups.
Each time is followed by its ratio to the first case, which hardly depends on the machine. The report
is always text.";

/// Jobs in each claim.
const BATCH: usize = 16;

/// Measured claims of each kind. The median is reported.
const ROUNDS: usize = 200;

/// The number of jobs in each measurement of CPU time.
const JOBS: usize = 10_000;

/// How often the CPU time of each case is measured.
const PASSES: usize = 3;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<()> {
    args.workspace.run(async |workspace| {
        types_with_limits(&workspace).await?;
        throttled_groups(&workspace).await?;
        cpu_per_job(&workspace).await?;
        small_tenants(&workspace).await
    })
}

/// Times a claim of one job by a daemon that also serves many idle types, with and without limits.
async fn types_with_limits(workspace: &Path) -> anyhow::Result<()> {
    println!("a claim by a daemon that serves one type with jobs, and others without");
    let mut baseline = None;
    for (others, limited) in [(0, 0), (10, 0), (10, 10), (1_000, 0), (1_000, 1_000)] {
        let queue = Queue::new(workspace)?;
        let mut wants = Vec::new();
        let mut limits = Vec::new();
        for number in 0..others {
            let job_type = JobType::parse(&format!("t{number}"))?;
            if number < limited {
                limits.push((job_type.clone(), TypeLimits { total: max_running(5), ..TypeLimits::default() }));
            }
            wants.push(Want { job_type, slots: 1, ahead: 0 });
        }
        wants.push(queue.want(1));
        queue.store.set_limits(limits).await?;
        queue.add(ROUNDS, |_| None).await?;

        let mut times = Vec::new();
        for _ in 0..ROUNDS {
            let started = Instant::now();
            let jobs = queue.claim_among(wants.clone(), 1).await?;
            times.push(started.elapsed().as_secs_f64());
            ensure!(jobs.len() == 1, "a claim found no job");
        }
        print_case(&format!("{others} other types, {limited} with limits"), median(times), &mut baseline);
    }
    Ok(())
}

/// Times a claim of one job beside groups that are at their limit.
async fn throttled_groups(workspace: &Path) -> anyhow::Result<()> {
    println!("a claim of one job, per_group = {{ max_running = 1 }}");
    let mut baseline = None;
    for throttled in [0, 10, 9_990] {
        let queue = Queue::new(workspace)?;
        queue.limit_groups(1).await?;

        // Each throttled group gets one running job and one waiting job.
        let throttled_group = |number| Some(format!("full{number}"));
        queue.add(throttled, throttled_group).await?;
        ensure!(queue.claim(throttled).await?.len() == throttled, "some groups have no running job");
        queue.add(throttled, throttled_group).await?;

        let mut times = Vec::new();
        for _ in 0..ROUNDS / 10 {
            queue.add(10, |number| Some(format!("open{number}"))).await?;
            let mut left = 10;
            while left > 0 {
                let started = Instant::now();
                let jobs = queue.claim(1).await?;
                times.push(started.elapsed().as_secs_f64());
                left -= jobs.len();
                queue.complete(jobs).await?;
            }
        }
        let claims_per_job = times.len() as f64 / ROUNDS as f64;
        let case = format!("{throttled} throttled groups, {claims_per_job:.1} claims a job");
        print_case(&case, median(times), &mut baseline);
    }
    Ok(())
}

/// Measures claiming and completing jobs that are spread over groups. The cases alternate and only CPU time counts, so
/// that other programs hardly affect the result.
async fn cpu_per_job(workspace: &Path) -> anyhow::Result<()> {
    println!("CPU time to claim and complete a job, per_group = {{ max_running = {BATCH} }}");
    let cases = [0, 1, 100, 10_000];
    let mut times = [Duration::ZERO; 4];
    for _ in 0..PASSES {
        for (groups, time) in cases.into_iter().zip(&mut times) {
            let queue = Queue::new(workspace)?;
            if groups == 0 {
                queue.add(JOBS, |_| None).await?;
            } else {
                queue.limit_groups(BATCH as u32).await?;
                queue.add(JOBS, |number| Some((number % groups).to_string())).await?;
            }

            let before = ProcessUsage::of(std::process::id())?;
            let mut left = JOBS;
            while left > 0 {
                let jobs = queue.claim(BATCH).await?;
                left -= jobs.len();
                queue.complete(jobs).await?;
            }
            let used = ProcessUsage::of(std::process::id())?.since(&before);
            *time += used.values().map(|threads| threads.cpu).sum::<Duration>();
        }
    }

    let mut baseline = None;
    for (groups, time) in cases.into_iter().zip(times) {
        print_case(&format!("{groups} groups"), time.as_secs_f64() / (PASSES * JOBS) as f64, &mut baseline);
    }
    Ok(())
}

/// Counts the jobs that run until twenty small tenants are done, with and without a big tenant that enqueued first.
async fn small_tenants(workspace: &Path) -> anyhow::Result<()> {
    println!("jobs that run until 20 tenants with 10 jobs each are done");
    for big in [0, 100_000] {
        let queue = Queue::new(workspace)?;
        let mut small_left = 200;
        queue.add(big, |_| Some("big".to_owned())).await?;
        queue.add(small_left, |number| Some(format!("small{}", number % 20))).await?;

        let mut ran = 0;
        while small_left > 0 {
            for claimed in queue.claim(1).await? {
                ran += 1;
                let job = queue.store.find(&claimed.id).await?.context("a claimed job has disappeared")?;
                if job.group.as_deref() != Some("big") {
                    small_left -= 1;
                }
                queue.complete(vec![claimed]).await?;
            }
        }
        println!("  {big:>7} jobs of a big tenant before them: {ran}");
    }
    Ok(())
}

/// A temporary queue whose jobs all have one type.
struct Queue {
    store: Arc<dyn Store>,
    job_type: JobType,
    _dir: TempDir,
}

impl Queue {
    fn new(workspace: &Path) -> anyhow::Result<Self> {
        let dir = pool::queue_dir(workspace)?;
        let store = pool::open(dir.path(), Durability::Normal)?;
        Ok(Self { store, job_type: JobType::parse("work")?, _dir: dir })
    }

    async fn limit_groups(&self, running: u32) -> anyhow::Result<()> {
        let limits = TypeLimits { per_group: max_running(running), ..TypeLimits::default() };
        self.store.set_limits(vec![(self.job_type.clone(), limits)]).await?;
        Ok(())
    }

    /// Enqueues `count` jobs. `group` maps a job's number to its group.
    async fn add(&self, count: usize, group: impl Fn(usize) -> Option<String>) -> anyhow::Result<()> {
        let payload = Payload::parse("{}".to_owned(), 10)?;
        let mut jobs = Vec::new();
        for number in 0..count {
            let group = group(number).map(|name| Group::parse(&name)).transpose()?;
            jobs.push(NewJob { group, ..NewJob::new(self.job_type.clone(), payload.clone()) });
        }
        self.store.enqueue(jobs).await?;
        Ok(())
    }

    fn want(&self, slots: usize) -> Want {
        Want { job_type: self.job_type.clone(), slots, ahead: 0 }
    }

    async fn claim(&self, slots: usize) -> anyhow::Result<Vec<Claimed>> {
        self.claim_among(vec![self.want(slots)], slots).await
    }

    async fn claim_among(&self, wants: Vec<Want>, slots: usize) -> anyhow::Result<Vec<Claimed>> {
        let claim = Claim {
            wants,
            slots,
            lease: Duration::from_secs(3_600),
            rules: Default::default(),
            worker: WorkerName::new("bench"),
        };
        Ok(self.store.claim(claim).await?.jobs)
    }

    /// Completes the jobs concurrently, so that the store can commit them together.
    async fn complete(&self, jobs: Vec<Claimed>) -> anyhow::Result<()> {
        let mut calls = JoinSet::new();
        for job in jobs {
            let store = self.store.clone();
            calls.spawn(async move { store.complete(Receipt::of(&job, Duration::ZERO), String::new(), vec![]).await });
        }
        while let Some(call) = calls.join_next().await {
            call??;
        }
        Ok(())
    }
}

fn max_running(running: u32) -> Quota {
    Quota { max_running: NonZeroU32::new(running), rate: None }
}

/// Prints a time and its ratio to `baseline`, which the first call sets.
fn print_case(case: &str, seconds: f64, baseline: &mut Option<f64>) {
    let baseline = *baseline.get_or_insert(seconds);
    println!("  {case:<44} {:>12.1?} {:>7.2}", Duration::from_secs_f64(seconds), seconds / baseline);
}
