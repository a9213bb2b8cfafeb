//! Dependencies that other programs add by SQL.

use jobq_queue::prelude::*;
use jobq_queue::{Id, Status};

use super::File;
use crate::store::awaited::{spawn, suspend};
use crate::store::{Queue, claim, job, receipt};

/// Makes the job with the id `?2` wait for the job with the id `?1`.
const WAIT: &str = "INSERT INTO jobs__after (seq, parent)
                    SELECT child.seq, parent.seq FROM jobs AS parent, jobs AS child WHERE parent.id = ?1 AND child.id = ?2";

fn add(external: &rusqlite::Connection, ids: &[&str]) {
    for id in ids {
        external.execute("INSERT INTO jobs (type, id) VALUES ('work', ?1)", [id]).unwrap();
    }
}

#[test]
async fn a_job_waits_for_the_parent_that_an_external_process_names() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    add(&external, &["parent", "child"]);
    external.execute(WAIT, ["parent", "child"]).unwrap();
    let claimed = store.claim(claim("work", 9)).await.unwrap().jobs;
    assert_eq!(claimed.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), ["parent"]);
    store.complete(receipt(&claimed[0]), "1".into(), vec![]).await.unwrap();
    let claimed = store.claim(claim("work", 9)).await.unwrap().jobs;
    assert_eq!(claimed.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), ["child"]);
}

#[test]
async fn a_parent_that_completes_together_with_other_jobs_releases_its_child() {
    for parent in ["a", "b", "c"] {
        let file = File::new();
        let store = file.store();
        let external = file.external();
        add(&external, &["a", "b", "c", "child"]);
        external.execute(WAIT, [parent, "child"]).unwrap();
        let claimed = store.claim(claim("work", 9)).await.unwrap().jobs;
        let complete = |number: usize| store.complete(receipt(&claimed[number]), "1".into(), vec![]);
        // Hold the write lock until all three calls have been made, so that the store commits them in one transaction.
        external.execute_batch("BEGIN IMMEDIATE").unwrap();
        let unlock = async { external.execute_batch("COMMIT").unwrap() };
        let (a, b, c, ()) = tokio::join!(complete(0), complete(1), complete(2), unlock);
        assert!([a, b, c].iter().all(Result::is_ok));
        let claimed = store.claim(claim("work", 9)).await.unwrap().jobs;
        assert_eq!(claimed.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), ["child"]);
    }
}

#[test]
async fn jobs_that_wait_for_one_another_are_cancelled() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    add(&external, &["a", "b", "c", "after c", "alone"]);
    for (parent, child) in [("a", "b"), ("b", "c"), ("c", "a"), ("c", "after c"), ("alone", "alone")] {
        external.execute(WAIT, [parent, child]).unwrap();
    }
    store.claim(claim("work", 9)).await.unwrap();
    let jobs = store.list(jobq_queue::Filter::default()).await.unwrap().jobs;
    assert!(jobs.iter().all(|job| job.status == Status::Cancelled && job.error.is_some()), "{jobs:#?}");
    assert!(jobs.iter().any(|job| job.error.as_deref().is_some_and(|error| error.contains("cycle"))));
}

#[test]
async fn a_wait_follows_an_alias_that_the_last_release_stored() {
    let file = File::new();
    let queue = Queue::of(file.store());
    let parent = queue.running().await;
    let child = spawn(&queue, &parent, vec![job("child")]).await.remove(0);
    file.external().execute("UPDATE jobs__steps SET aliases = json_object('alias', ?1)", [child.as_str()]).unwrap();
    suspend(&queue, &parent, &[Id::stored("alias")]).await;
    assert_eq!(queue.store.waits(&parent.id).await.unwrap().awaited[0].listed[0].job.id, child);
}
