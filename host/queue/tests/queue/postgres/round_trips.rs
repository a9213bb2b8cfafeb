//! An operation on many jobs doesn't hold up the writer for a round trip per job.

use jobq_queue::{Cascade, Dependency, Group, Id, JobRef, NewJob, OnDuplicate, Status, WriteContext};
use tokio_postgres::Client;

use super::locks::{child_of, close_gate, open, open_gate, run_another_job, until_at_gate, with_application};
use super::proxy::Proxy;
use super::{options_at, url};
use crate::store::{DAY, Queue, job, keyed, receipt};

/// A queue whose statements are counted.
struct Counted {
    proxy: Proxy,
    queue: Queue,
    application: Client,
}

impl Counted {
    async fn open() -> Self {
        let proxy = Proxy::start(url());
        let (queue, application) = open(options_at(&proxy.url())).await;
        Self { proxy, queue, application }
    }

    async fn count<T>(&self, work: impl Future<Output = T>) -> usize {
        let before = self.proxy.statements();
        work.await;
        self.proxy.statements() - before
    }
}

/// How many statements the store's periodic upkeep may add to a count.
const UPKEEP: usize = 40;

fn replacing(key: &str) -> NewJob {
    NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed(key) }
}

/// Stores holders of keys in every state, and returns `count` jobs of each kind that enqueueing treats differently.
async fn every_kind(counted: &Counted, count: usize) -> Vec<NewJob> {
    let holders = format!(
        "INSERT INTO jobs (type, unique_key, status, enqueued_by, started_at, completed_at, unique_until)
         SELECT 'work', name || number, status, 'creator', started_at, completed_at, now() + interval '1 day'
         FROM generate_series(1, {count}) AS number, (VALUES ('pending', 'pending', NULL, NULL),
             ('failed', 'failed', now(), NULL), ('started', 'pending', now(), NULL),
             ('completed', 'completed', now(), now())) AS holder (name, status, started_at, completed_at)"
    );
    counted.application.batch_execute(&holders).await.unwrap();

    let mut previous: Id = counted.queue.add(job("parent")).await;
    let mut jobs = Vec::new();
    for number in 1..=count {
        let kinds = [
            job("work"),
            NewJob { unique_for: Some(DAY), group: Group::parse("a").ok(), ..keyed(&format!("new{number}")) },
            keyed(&format!("new{number}")),
            replacing("same"),
            keyed(&format!("completed{number}")),
            replacing(&format!("pending{number}")),
            replacing(&format!("failed{number}")),
            replacing(&format!("started{number}")),
        ];
        let after = vec![Dependency { parent: previous, any_end: number % 2 == 0 }];
        previous = kinds[0].id.clone();
        for kind in kinds {
            let has_parent = kind.key.as_ref().is_none_or(|key| key.as_str() != "same");
            jobs.push(if has_parent { NewJob { after: after.clone(), ..kind } } else { kind });
        }
    }
    jobs
}

#[test]
async fn an_enqueue_takes_as_many_statements_for_a_thousand_jobs_as_for_a_few() {
    let mut statements = Vec::new();
    for count in [2, 125] {
        let counted = Counted::open().await;
        let jobs = every_kind(&counted, count).await;
        statements.push(
            counted.count(async { counted.queue.store.enqueue(WriteContext::local(), jobs).await.unwrap() }).await,
        );
    }
    assert!(statements[0] > 0 && statements[1] <= statements[0] + UPKEEP, "{statements:?}");
}

#[test]
async fn follow_ups_take_as_many_statements_for_a_thousand_jobs_as_for_a_few() {
    let mut statements = Vec::new();
    for count in [2, 125] {
        let counted = Counted::open().await;
        let running = counted.queue.running().await;
        let jobs = every_kind(&counted, count).await;
        let complete = counted.queue.store.complete(receipt(&running), "1".into(), jobs);
        statements.push(counted.count(async { complete.await.unwrap() }).await);
    }
    assert!(statements[0] > 0 && statements[1] <= statements[0] + UPKEEP, "{statements:?}");
}

#[test]
async fn a_claim_checks_a_thousand_unfinished_parents_together() {
    let counted = Counted::open().await;
    let mut chain = vec![job("work")];
    for link in 0..1000 {
        chain.push(child_of(&chain[link].id));
    }
    counted.queue.store.enqueue(WriteContext::local(), chain).await.unwrap();
    let statements = counted.count(async { assert_eq!(counted.queue.claim(9).await.len(), 1) }).await;
    assert!(statements <= 15 + UPKEEP, "{statements}");
}

#[test]
async fn a_claim_releases_the_children_of_a_limited_number_of_parents() {
    let counted = Counted::open().await;
    let families =
        "INSERT INTO jobs (type, status, completed_at) SELECT 'old', 'completed', now() FROM generate_series(1, 200);
        INSERT INTO jobs (type) SELECT 'work' FROM generate_series(1, 200);
        INSERT INTO jobs__after SELECT seq + 200, seq FROM generate_series(1, 200) AS seq";
    counted.application.batch_execute(families).await.unwrap();
    let mut released = 0;
    while released < 200 {
        let claim = async { released += counted.queue.claim(200).await.len() };
        let statements = counted.count(claim).await;
        assert!(statements < 500, "{statements}");
    }
}

#[test]
async fn a_bulk_change_does_not_delay_the_writer() {
    let (queue, application) = with_application().await;
    queue.store.enqueue(WriteContext::local(), (0..20).map(|_| job("work")).collect()).await.unwrap();
    close_gate(&application, "jobs__changes", "true").await;
    let cancel = queue.store.cancel_many(
        WriteContext::local(),
        (1..=20).map(JobRef::from_seq).collect(),
        vec![Status::Pending],
        Cascade::Awaited,
    );
    let meanwhile = async {
        until_at_gate(&application).await;
        run_another_job(&queue).await;
        open_gate(&application).await;
    };
    assert_eq!(tokio::join!(cancel, meanwhile).0.unwrap().moved, 20);
}
