//! Worker files let a daemon notice at once that another on its host was killed, and tell which of its jobs had
//! started.
//!
//! A dropped store releases its locks like a killed process.

use std::fs;
use std::sync::Arc;

use jobq_queue::postgres::PostgresOptions;
use jobq_queue::{Claim, Claimed, NewJob, Rescued, Status, Store, WorkerName, WriteContext};

use super::{options, sharing};
use crate::store::{EXPIRED, claim, job};

/// Registers a worker and lets it claim `jobs` jobs, with leases of an hour.
async fn working(store: &dyn Store, name: &str, jobs: usize) -> Vec<Claimed> {
    let worker = WorkerName::new(name);
    store.register(&worker).await.unwrap();
    store
        .enqueue(WriteContext::local(), (0..jobs).map(|_| NewJob { max_attempts: Some(2), ..job("work") }).collect())
        .await
        .unwrap();
    let claimed = store.claim(Claim { worker, ..claim("work", jobs.max(1)) }).await.unwrap().jobs;
    assert_eq!(claimed.len(), jobs);
    claimed
}

async fn rescue(store: &dyn Store, limit: usize) -> Vec<Rescued> {
    store.rescue(EXPIRED, limit).await.unwrap()
}

/// Returns the number of worker files that the queue has.
fn files(options: &PostgresOptions) -> usize {
    let prefix = format!("{}-jobs-", options.schema);
    let names = fs::read_dir(options.worker_files.as_ref().unwrap()).unwrap().map(|entry| entry.unwrap().file_name());
    names.filter(|name| name.to_str().unwrap().starts_with(&prefix)).count()
}

fn two(options: &PostgresOptions) -> (Arc<dyn Store>, Arc<dyn Store>) {
    let mut stores = sharing::open(options, 2).into_iter();
    (stores.next().unwrap(), stores.next().unwrap())
}

#[test]
async fn the_jobs_of_a_killed_worker_are_rescued_before_their_leases_expire() {
    let options = options();
    let (dying, living) = two(&options);
    let jobs = working(&*dying, "dying", 3).await;
    let others = working(&*living, "living", 1).await;
    dying.started(&jobs[0].lease);
    dying.started(&jobs[2].lease);
    assert_eq!(rescue(&*living, 9).await, [], "both live");
    assert_eq!(living.find(&jobs[1].id).await.unwrap().unwrap().status, Status::Pending, "it was claimed ahead");
    drop(dying);
    let ends: Vec<Status> = rescue(&*living, 9).await.into_iter().map(|job| job.status).collect();
    assert_eq!(ends, [Status::Failed, Status::Pending, Status::Failed]);
    let lost = living.find(&jobs[0].id).await.unwrap().unwrap();
    assert_eq!((lost.attempts, lost.error.as_deref()), (1, Some("lost: worker `dying` died")));
    let waited = living.find(&jobs[1].id).await.unwrap().unwrap();
    assert_eq!((waited.attempts, waited.error), (0, None));
    assert_eq!(living.attempts(&jobs[1].id).await.unwrap(), []);
    living.started(&others[0].lease);
    assert_eq!(living.find(&others[0].id).await.unwrap().unwrap().status, Status::Running);
    assert_eq!((files(&options), rescue(&*living, 9).await), (1, vec![]));
}

#[test]
async fn a_killed_worker_with_many_jobs_is_rescued_in_batches() {
    let options = options();
    let (dying, living) = two(&options);
    working(&*dying, "dying", 5).await;
    drop(dying);
    for (taken, left) in [(2, 1), (2, 1), (1, 0)] {
        assert_eq!(rescue(&*living, 2).await.len(), taken);
        assert_eq!(files(&options), left, "it goes with its last job");
    }
}

#[test]
async fn a_worker_that_retires_leaves_a_file_only_if_it_holds_a_job() {
    let options = options();
    let (leaving, living) = two(&options);
    for (jobs, left) in [(0, 0), (1, 1)] {
        working(&*leaving, "leaving", jobs).await;
        leaving.retire(&WorkerName::new("leaving")).await.unwrap();
        assert_eq!(files(&options), left);
    }
    assert_eq!(rescue(&*living, 9).await, [], "its process has not ended");
    leaving.close().await;
    assert_eq!(rescue(&*living, 9).await.len(), 1);
    assert_eq!(files(&options), 0);
}
