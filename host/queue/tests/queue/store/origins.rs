//! Where jobs come from, and who ran their attempts.

use jobq_queue::{Filter, Id, JobLink, NewJob, OnDuplicate, ScheduleSpec, Status, StepFinish, WriteContext};

use super::schedules::spec;
use super::steps::begin;
use super::{Queue, job, keyed, receipt};

fn ids(links: Vec<JobLink>) -> Vec<Id> {
    links.into_iter().map(|link| link.id).collect()
}

#[test]
async fn follow_ups_link_to_the_job_that_added_them() {
    let queue = Queue::fresh();
    let parent = queue.running().await;
    let holder = queue.add(keyed("taken")).await;
    let early = job("mail");
    let late = job("mail");
    let expected = [early.id.clone(), late.id.clone()];
    begin(&queue, &parent, "a", 0).await;
    let lease = parent.lease.clone();
    let name = "a".to_owned();
    let step =
        StepFinish { lease, name, value: Vec::new(), file_changes: None, follow_ups: vec![early], holders: Vec::new() };
    queue.store.finish_step(WriteContext::local(), step).await.unwrap();
    let replacement = NewJob { on_duplicate: OnDuplicate::Replace { max_wait: None }, ..keyed("taken") };
    queue.store.complete(receipt(&parent), "1".into(), vec![late, replacement]).await.unwrap();

    assert_eq!(ids(queue.store.relatives(&parent.id).await.unwrap().follow_ups), expected);
    assert_eq!(queue.job(&holder).await.enqueued_by, None, "the holder of a key isn't a follow-up");
    queue.store.delete_many(WriteContext::local(), vec![parent.lease.job], vec![Status::Completed]).await.unwrap();
    let filter = Filter { enqueued_by: Some(parent.id.clone()), ..Filter::default() };
    let listed = queue.store.summaries(filter).await.unwrap().jobs;
    assert_eq!(listed.iter().map(|job| &job.id).rev().collect::<Vec<_>>(), expected.each_ref());
    assert_eq!(listed[0].enqueued_by, Some(parent.id));
}

#[test]
async fn the_latest_jobs_of_a_schedule_have_its_tag_and_type() {
    let queue = Queue::fresh();
    let mut added = Vec::new();
    for (name, job_type) in [("a", "work"), ("a", "work"), ("a", "work"), ("b", "work"), ("a", "other")] {
        let mut job = job(job_type);
        job.tags.set(ScheduleSpec::TAG, name).unwrap();
        added.push(queue.add(job).await);
    }
    assert_eq!(ids(queue.store.scheduled_by(&spec("a"), 2).await.unwrap()), [added[2].clone(), added[1].clone()]);
}

#[test]
async fn every_attempt_names_its_worker() {
    let queue = Queue::fresh();
    for status in [Status::Completed, Status::Dead, Status::Cancelled] {
        let attempts = queue.store.attempts(&queue.in_state(status).await.id).await.unwrap();
        assert_eq!(attempts[0].worker.as_deref(), Some("tester"), "{status}");
    }
}
