//! Every operation that takes a pattern matches the same job types, and none of another customer.

use std::collections::BTreeSet;

use jobq_queue::{
    Cascade, Due, Filter, Key, NewJob, NewSchedule, Order, PatternQuota, ReleaseRefusal, ScheduleRefusal, Status, Tags,
    TypePattern, WriteContext,
};

use super::deployments::{Single, deployment};
use super::filter::found;
use super::put_schedule::new_schedule;
use super::{HOUR, Queue, job};

/// Job types that are easily confused, in byte order.
const TYPES: [&str; 17] = [
    "ACME.x",
    "a_c.x",
    "abc.x",
    "acm.x",
    "acme",
    "acme-x",
    "acme.",
    "acme.-",
    "acme.Z",
    "acme._",
    "acme.eu.x",
    "acme.z",
    "acme.zz",
    "acme2.x",
    "acme_x",
    "acmex",
    "x.acme.x",
];

/// Patterns, each with the types that it matches.
const MATCHES: [(&str, &[&str]); 7] = [
    ("acme.*", &["acme.", "acme.-", "acme.Z", "acme._", "acme.eu.x", "acme.z", "acme.zz"]),
    ("acme.eu.*", &["acme.eu.x"]),
    ("a_c.*", &["a_c.x"]),
    ("acme", &["acme"]),
    ("acme.z", &["acme.z"]),
    ("none.*", &[]),
    ("*", &TYPES),
];

pub(crate) fn pattern(text: &str) -> TypePattern {
    TypePattern::parse(text).unwrap()
}

pub(crate) fn quota(text: &str, max: u64) -> PatternQuota {
    PatternQuota { pattern: pattern(text), max }
}

pub(crate) async fn check_deployments(queue: &Queue) {
    for name in TYPES.iter().rev() {
        queue.deploy(name, 1).await;
    }
    for (text, expected) in MATCHES {
        let deployed = queue.store.deployed_types(pattern(text)).await.unwrap();
        let names: Vec<&str> = deployed.iter().map(|version| version.job_type.as_str()).collect();
        assert_eq!(names, expected, "{text}");

        let new = deployment("new", 1);
        let deploy = async |max| Single { quota: quota(text, max), ..new.clone() }.store(&*queue.store).await;
        let count = expected.len() as u64;
        assert_eq!(deploy(count).await, Err(ReleaseRefusal::OverQuota(new.job_type.clone())), "{text}");
        assert!(deploy(count + 1).await.is_ok(), "{text}");
        queue.store.undeploy(WriteContext::local(), new.job_type, new.spec.digest).await.unwrap();
    }
}

pub(crate) async fn check_schedules(queue: &Queue) {
    for (number, name) in TYPES.iter().enumerate() {
        queue
            .store
            .put_schedule(WriteContext::local(), new_schedule(&number.to_string(), name))
            .await
            .unwrap()
            .unwrap();
    }
    for (text, expected) in MATCHES {
        let new = |max| NewSchedule { quota: Some(quota(text, max)), ..new_schedule("new", "new") };
        let count = expected.len() as u64;
        assert_eq!(
            queue.store.put_schedule(WriteContext::local(), new(count)).await.unwrap(),
            Err(ScheduleRefusal::OverQuota),
            "{text}"
        );
        assert_eq!(queue.store.put_schedule(WriteContext::local(), new(count + 1)).await.unwrap(), Ok(true), "{text}");
        queue.store.delete_schedule("new", None).await.unwrap().unwrap();
    }
}

/// The clock of `queue` must stand still, so that all attempts end on one day.
pub(crate) async fn check_statistics(queue: &Queue) {
    for name in TYPES {
        queue.in_state_of_type(name, Status::Failed).await;
    }
    for (text, expected) in MATCHES {
        assert_eq!(queue.store.count_waiting(pattern(text), 99).await.unwrap(), expected.len() as u64, "{text}");
        let waiting = queue.store.types_with_waiting_jobs(pattern(text)).await.unwrap();
        assert_eq!(Vec::from_iter(waiting), expected, "{text}");

        let usage = queue.store.usage(queue.store.now(), pattern(text)).await.unwrap();
        let names: Vec<&str> = usage.iter().map(|usage| usage.job_type.as_str()).collect();
        assert_eq!(names, expected, "{text}");
    }
}

#[test]
async fn a_pattern_selects_deployments() {
    check_deployments(&Queue::fresh()).await;
}

#[test]
async fn a_pattern_selects_the_schedules_of_a_quota() {
    check_schedules(&Queue::fresh()).await;
}

#[test]
async fn a_pattern_selects_waiting_jobs_and_usage() {
    let (queue, _clock) = Queue::with_clock();
    check_statistics(&queue).await;
}

/// Checks that `filter`, with each pattern as its type, finds the jobs of the matching types among its own.
async fn check_filter(queue: &Queue, filter: Filter) {
    let all = queue.store.list(filter.clone()).await.unwrap().jobs;
    assert!(all.len() >= TYPES.len(), "{filter:?}");
    for (text, types) in MATCHES.into_iter().chain([("%.*", &[][..]), ("acme.%", &[]), ("a*.x", &[])]) {
        let matching = all.iter().filter(|job| types.contains(&job.job_type.as_str()));
        let expected: BTreeSet<_> = matching.map(|job| job.id.clone()).collect();
        let filter = Filter { job_type: Some(text.into()), ..filter.clone() };
        assert_eq!(found(queue, filter.clone()).await, expected, "{filter:?}");
    }
}

#[test]
async fn a_pattern_selects_jobs_in_every_state_and_order() {
    let queue = Queue::fresh();
    for name in TYPES {
        for status in [Status::Completed, Status::Running, Status::Failed] {
            queue.in_state_of_type(name, status).await;
        }
        queue.add(NewJob { due: Due::In(HOUR), ..job(name) }).await;
    }
    check_filter(&queue, Filter::default()).await;
    for (status, order) in [
        (Status::Running, Order::Created),
        (Status::Completed, Order::Created),
        (Status::Completed, Order::Ended),
        (Status::Failed, Order::Created),
        (Status::Pending, Order::Scheduled),
    ] {
        check_filter(&queue, Filter { states: vec![status], order, ..Filter::default() }).await;
    }
}

#[test]
async fn a_pattern_narrows_a_search_by_an_index() {
    let queue = Queue::fresh();
    queue.store.index_tags(vec!["order".into()]).await.unwrap();
    let mut tags = Tags::default();
    tags.set("order", "42").unwrap();
    for name in TYPES {
        queue.add(NewJob { tags: tags.clone(), key: Key::parse("k").ok(), ..job(name) }).await;
        queue.add(job(name)).await;
    }
    check_filter(&queue, Filter { tags, ..Filter::default() }).await;
    check_filter(&queue, Filter { key: Some("k".into()), ..Filter::default() }).await;
}

#[test]
async fn a_bulk_change_by_pattern_leaves_other_types_alone() {
    let queue = Queue::fresh();
    queue.store.enqueue(WriteContext::local(), TYPES.map(job).into()).await.unwrap();
    let (text, expected) = MATCHES[0];
    let selected = queue.store.select(Filter { job_type: Some(text.into()), ..Filter::default() }).await.unwrap();
    queue
        .store
        .cancel_many(WriteContext::local(), selected.jobs, vec![Status::Pending], Cascade::Awaited)
        .await
        .unwrap();
    for job in queue.all().await {
        assert_eq!(job.status == Status::Cancelled, expected.contains(&job.job_type.as_str()), "{}", job.job_type);
    }
}
