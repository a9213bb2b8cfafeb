//! Which jobs a bulk operation takes.

use std::time::Duration;

use jobq_queue::{Filter, Moment, Retention, Selected, Status, Timestamp, WriteContext};

use super::{HOUR, Queue, job};

fn of(states: &[Status]) -> Filter {
    Filter { states: states.to_vec(), ..Filter::default() }
}

async fn ids(queue: &Queue, filter: Filter) -> Vec<String> {
    let selected = queue.store.select(filter).await.unwrap();
    assert_eq!(selected.first.len(), selected.jobs.len().min(10));
    selected.first.iter().map(ToString::to_string).collect()
}

#[test]
async fn a_selection_has_exactly_the_given_states_and_type() {
    let queue = Queue::fresh();
    queue.other_jobs().await;
    for status in Status::ALL {
        let claimed = queue.in_state(status).await;
        let one = Filter { job_type: Some("work".into()), ..of(&[status]) };
        let selected = queue.store.select(one).await.unwrap();
        assert_eq!(selected, Selected { jobs: vec![claimed.lease.job], first: vec![claimed.id.clone()] }, "{status}");
        assert_eq!(ids(&queue, of(&[status])).await.len(), 2, "{status}");
        queue.store.cancel(WriteContext::local(), &claimed.id).await.unwrap();
        queue.prune(Retention { cancelled: Some(Duration::ZERO), ..Retention::default() }, 9).await;
        queue.other_jobs_in(&[Status::Cancelled]).await;
    }
    let all = queue.store.select(Filter::default()).await.unwrap().jobs.len();
    assert_eq!(all, queue.all().await.len(), "in every state");
}

#[test]
async fn a_selection_takes_those_that_ended_or_are_due_first() {
    let queue = Queue::fresh();
    let mut references = Vec::new();
    for _ in 0..12 {
        let id = queue.add(job("work")).await;
        references.push(queue.job(&id).await.reference);
    }
    let all = queue.store.select(of(&[Status::Pending])).await.unwrap();
    assert_eq!((all.jobs.clone(), all.first.len()), (references.clone(), 10));
    let two = Filter { limit: 2, ..of(&[Status::Pending]) };
    assert_eq!(queue.store.select(two).await.unwrap().jobs, references[..2]);
    assert!(ids(&queue, Filter { limit: 0, ..of(&[Status::Pending]) }).await.is_empty());
}

#[test]
async fn age_counts_from_the_end_or_for_unfinished_jobs_from_enqueue() {
    for status in Status::ALL {
        let queue = Queue::fresh();
        let id = queue.in_state(status).await.id;
        let stored = queue.job(&id).await;
        let since = stored.completed_at.unwrap_or(stored.created_at);
        let young = Filter { until: Some(Moment::Ago(HOUR)), ..of(&[status]) };
        assert!(ids(&queue, young).await.is_empty(), "{status}");
        let any_age = Filter { until: Some(Moment::Ago(Duration::ZERO)), ..of(&[status]) };
        assert_eq!(ids(&queue, any_age).await.len(), 1, "{status}");
        let just_before = Filter { until: Some(Moment::At(since)), ..of(&[status]) };
        assert!(ids(&queue, just_before).await.is_empty(), "{status}");
        let after = Timestamp::from_millis(since.as_millis() + 1);
        assert_eq!(ids(&queue, Filter { until: Some(Moment::At(after)), ..of(&[status]) }).await.len(), 1, "{status}");
    }
}

#[test]
async fn prunable_matches_what_prune_deletes() {
    let all = Some(Duration::ZERO);
    for retention in [
        Retention { completed: all, cancelled: all, dead: all },
        Retention { dead: all, completed: Some(HOUR), ..Retention::default() },
        Retention::default(),
    ] {
        let queue = Queue::fresh();
        queue.other_jobs().await;
        let outcome = queue.store.prunable(retention.into()).await.unwrap();
        let before = queue.all().await.len();
        queue.prune(retention, usize::MAX).await;
        assert_eq!(before - queue.all().await.len(), outcome.jobs.len());
        for id in outcome.first {
            assert_eq!(queue.store.find(&id).await.unwrap(), None);
        }
    }
}
