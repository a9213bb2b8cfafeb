//! Several daemons on one queue.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::{
    ChangeCursor, Claim, Claimed, Enqueued, Id, OpenMode, Outcome, Status, Store, Tick, Ticked, TypeLimits, WorkerName,
    WriteContext,
};

use super::external::connect;
use super::{options, url};
use crate::store::deployments::check_concurrent_deployments;
use crate::store::limits::max_running;
use crate::store::put_schedule::check_concurrent_schedules;
use crate::store::{EXPIRED, VOID_LEASE, claim, job, job_type, keyed, receipt, schedules};

/// Opens the same queue `count` times concurrently.
pub(super) fn open(options: &PostgresOptions, count: usize) -> Vec<Arc<dyn Store>> {
    let open = |_| {
        let options = options.clone();
        thread::spawn(move || PostgresStore::open(options, OpenMode::Create).unwrap())
    };
    let opened: Vec<_> = (0..count).map(open).collect();
    opened.into_iter().map(|store| Arc::new(store.join().unwrap()) as Arc<dyn Store>).collect()
}

fn claim_by(worker: usize, slots: usize) -> Claim {
    Claim { worker: WorkerName::new(format!("worker-{worker}")), ..claim("work", slots) }
}

#[test]
async fn twenty_daemons_may_start_at_once_on_an_empty_database() {
    let stores = open(&options(), 20);
    let added = stores[0].enqueue(WriteContext::local(), vec![job("work")]).await.unwrap().remove(0);
    for store in stores {
        assert!(store.find(added.id()).await.unwrap().is_some());
        store.close().await;
    }
}

#[test(flavor = "multi_thread")]
async fn each_job_runs_once_whoever_claims_it() {
    let stores = open(&options(), 4);
    let jobs: Vec<_> = (0..300).map(|_| job("work")).collect();
    let ids: BTreeSet<Id> = jobs.iter().map(|job| job.id.clone()).collect();
    stores[0].enqueue(WriteContext::local(), jobs).await.unwrap();
    let work = |(number, store): (usize, Arc<dyn Store>)| {
        tokio::spawn(async move {
            let mut done = Vec::new();
            loop {
                let claimed = store.claim(claim_by(number, 7)).await.unwrap().jobs;
                if claimed.is_empty() && !store.counts().await.unwrap().contains_key(&Status::Pending) {
                    return done;
                }
                for claimed in claimed {
                    store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
                    done.push(claimed.id);
                }
            }
        })
    };
    let mut done = Vec::new();
    for worker in stores.iter().cloned().enumerate().map(work).collect::<Vec<_>>() {
        done.extend(worker.await.unwrap());
    }
    assert_eq!((done.len(), done.into_iter().collect::<BTreeSet<_>>()), (300, ids.clone()));
    for id in ids {
        let attempts = stores[1].attempts(&id).await.unwrap();
        assert_eq!(attempts.iter().map(|attempt| attempt.outcome).collect::<Vec<_>>(), [Outcome::Completed]);
    }
}

#[test(flavor = "multi_thread")]
async fn a_limit_holds_for_all_daemons_together() {
    let stores = open(&options(), 4);
    let limits = TypeLimits { total: max_running(3), ..TypeLimits::default() };
    stores[0].set_limits(WriteContext::local(), vec![(job_type("work"), limits)]).await.unwrap();
    stores[0].enqueue(WriteContext::local(), (0..100).map(|_| job("work")).collect()).await.unwrap();
    let work = |(number, store): (usize, Arc<dyn Store>)| {
        tokio::spawn(async move {
            while store.counts().await.unwrap().contains_key(&Status::Pending) {
                for claimed in store.claim(claim_by(number, 2)).await.unwrap().jobs {
                    let running = store.counts().await.unwrap()[&Status::Running];
                    assert!(running <= 3, "{running} run");
                    store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
                }
            }
        })
    };
    for worker in stores.iter().cloned().enumerate().map(work).collect::<Vec<_>>() {
        worker.await.unwrap();
    }
}

#[test(flavor = "multi_thread")]
async fn one_job_holds_a_key_whoever_adds_it() {
    let stores = open(&options(), 4);
    for _ in 0..10 {
        let add = |store: Arc<dyn Store>| {
            tokio::spawn(async move { store.enqueue(WriteContext::local(), vec![keyed("k")]).await.unwrap().remove(0) })
        };
        let mut results = Vec::new();
        for added in stores.iter().cloned().map(add).collect::<Vec<_>>() {
            results.push(added.await.unwrap());
        }
        let added: Vec<&Id> =
            results.iter().filter(|result| matches!(result, Enqueued::Added(_))).map(Enqueued::id).collect();
        assert_eq!(added.len(), 1, "{results:?}");
        assert!(results.iter().all(|result| result.id() == added[0]), "{results:?}");
        stores[0].cancel(WriteContext::local(), added[0]).await.unwrap();
    }
}

#[test(flavor = "multi_thread")]
async fn a_slot_of_a_schedule_has_one_job_whoever_moves_it_on() {
    let stores = open(&options(), 4);
    stores[0].set_schedules(vec![schedules::spec("a")], vec![]).await.unwrap();
    let schedule = stores[0].schedules().await.unwrap().all.remove(0);
    let tick = Tick { schedule, next_at: Some(schedules::slot(1)), last_at: None, jobs: vec![job("work")] };
    let try_to = |store: Arc<dyn Store>| {
        let mut tick = tick.clone();
        tick.jobs = vec![job("work")];
        tokio::spawn(async move { store.tick(tick).await.unwrap() })
    };
    let mut done = 0;
    for ticked in stores.iter().cloned().map(try_to).collect::<Vec<_>>() {
        done += usize::from(matches!(ticked.await.unwrap(), Ticked::Done(_)));
    }
    assert_eq!((done, stores[1].counts().await.unwrap()[&Status::Pending]), (1, 1));
}

#[test]
async fn a_daemon_hears_of_the_jobs_that_another_one_adds() {
    const NEVER: Duration = Duration::from_secs(3600);
    let stores = open(&options(), 2);
    let seen = stores[1].wait_for_change(ChangeCursor::default(), NEVER, NEVER).await.unwrap();
    stores[0].enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    stores[1].wait_for_change(seen, NEVER, NEVER).await.unwrap();
}

#[test]
async fn a_store_that_closes_sends_its_pending_notification() {
    const NEVER: Duration = Duration::from_secs(3600);
    let stores = open(&options(), 2);
    let mut seen = stores[1].wait_for_change(ChangeCursor::default(), NEVER, NEVER).await.unwrap();
    stores[0].enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    seen = stores[1].wait_for_change(seen, NEVER, NEVER).await.unwrap();
    stores[0].enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    stores[0].close().await;
    let change = tokio::time::timeout(Duration::from_secs(20), stores[1].wait_for_change(seen, NEVER, NEVER));
    change.await.expect("no change was reported").unwrap();
}

#[test]
async fn changes_are_reported_until_an_application_has_committed_its_insert() {
    const POLL: Duration = Duration::from_millis(1);
    let options = options();
    let store = open(&options, 1).remove(0);
    let application = connect(url(), "jobq").await;
    let change_after = async |seen| {
        let change = tokio::time::timeout(Duration::from_secs(60), store.wait_for_change(seen, POLL, POLL));
        change.await.expect("no change was reported").unwrap()
    };
    let insert = format!("BEGIN; INSERT INTO {}.jobs (type) VALUES ('work')", options.schema);
    application.batch_execute(&insert).await.unwrap();
    let mut seen = ChangeCursor::default();
    // The uncommitted insert advances the sequence, which counts as a change. Wait for more changes than that alone
    // would cause.
    for _ in 0..10 {
        seen = change_after(seen).await;
    }
    application.batch_execute("COMMIT").await.unwrap();
    change_after(seen).await;
}

#[test]
async fn a_lease_of_another_daemon_is_stale_once_it_was_rescued() {
    let stores = open(&options(), 2);
    stores[0].enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    let claim = Claim { lease: VOID_LEASE, ..claim_by(0, 1) };
    let lost: Claimed = stores[0].claim(claim).await.unwrap().jobs.remove(0);
    let rescued = stores[1].rescue(EXPIRED, 9).await.unwrap();
    assert_eq!(rescued.len(), 1);
    let again = stores[1].claim(claim_by(1, 1)).await.unwrap().jobs.remove(0);
    assert_eq!((&again.id, again.attempt), (&lost.id, 2));
    assert_eq!(stores[0].renew(vec![lost.lease.clone()]).await.unwrap().len(), 1);
    assert_eq!(stores[1].renew(vec![again.lease]).await.unwrap(), []);
}

#[test]
async fn the_deployments_and_schedules_of_several_daemons_take_turns() {
    let stores = open(&options(), 4);
    check_concurrent_deployments(&stores).await;
    check_concurrent_schedules(&stores).await;
}
