//! Prints job counts, retries dead jobs and deletes old ones.
//!
//! `cargo run --example monitor`

use std::time::Duration;

use jobq::queue::prelude::*;
use jobq::queue::sqlite::{OpenMode, QueueOptions, SqliteStore};
use jobq::queue::{
    AttemptFailure, Claim, DropSteps, Filter, JobType, NewJob, Next, Order, Outcome, Payload, Receipt, Retention,
    Status, Want, WorkerName, WriteContext, summary,
};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let dir = tempfile::tempdir()?;
    let store = SqliteStore::open(QueueOptions::new(dir.path().join("jobs.db")), OpenMode::Create)?;
    let job_type = JobType::parse("send_email")?;
    let mut jobs = Vec::new();
    for number in 0..12 {
        jobs.push(NewJob::new(job_type.clone(), Payload::parse(number.to_string(), 100)?));
    }
    store.enqueue(WriteContext::local(), jobs).await?;

    // Act as a worker, without a pool: claim jobs, then complete or fail each one under its lease.
    let wants = vec![Want { job_type, slots: 5, ahead: 0 }];
    let lease = Duration::from_secs(15);
    let claim = Claim {
        wants,
        slots: 5,
        turns: Default::default(),
        lease,
        rules: Default::default(),
        worker: WorkerName::new("manual"),
        changes: 0,
    };
    for job in store.claim(claim).await?.jobs {
        let receipt = Receipt::of(&job, Duration::from_millis(3));
        if job.payload.as_deref() == Ok("3") {
            let failure =
                AttemptFailure { outcome: Outcome::Failed, error: "no such mailbox".into(), next: Next::Dead };
            store.fail(WriteContext::local(), receipt, failure).await?;
        } else {
            store.complete(receipt, "{}".into(), Vec::new()).await?;
        }
    }
    println!("{}", summary(&store.counts().await?));

    // List the dead jobs and retry them.
    let dead = Filter { states: vec![Status::Dead], order: Order::Ended, limit: 50, ..Filter::default() };
    for job in store.summaries(dead).await?.jobs {
        println!("{} died: {}", job.id, job.error.as_deref().unwrap_or_default());
        store.retry(WriteContext::local(), &job.id, DropSteps::None).await?;
    }
    println!("{}", summary(&store.counts().await?));

    // Delete finished jobs. A retention of zero deletes all of them immediately.
    let age = Some(Duration::ZERO);
    let pruned = store.prune(Retention { completed: age, cancelled: age, dead: age }.into(), 500).await?;
    println!("deleted {} old jobs", pruned.deleted);
    store.close().await;
    Ok(())
}
