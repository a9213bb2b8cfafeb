//! Filters: what a list and a selection find by key, tag, error, digest and time.

use std::collections::BTreeSet;
use std::time::Duration;

use jobq_queue::{
    AttemptFailure, Dependency, Digest, DigestPrefix, Filter, Group, Id, JobTime, Moment, NewJob, Next, Order, Payload,
    Receipt, Search, Status, Tags, Timestamp, Waiting, WriteContext,
};

use super::{DAY, HOUR, Queue, due_in, failure, job, keyed, receipt};

fn tags(pairs: &[(&str, &str)]) -> Tags {
    let mut tags = Tags::default();
    pairs.iter().for_each(|(name, value)| tags.set(name, value).unwrap());
    tags
}

fn tagged(pairs: &[(&str, &str)]) -> NewJob {
    NewJob { tags: tags(pairs), ..job("work") }
}

/// Returns the jobs that a paged list finds, after checking that a bulk selection and the count agree with it.
pub(super) async fn found(queue: &Queue, filter: Filter) -> BTreeSet<Id> {
    let mut listed = Vec::new();
    let mut page = Filter { limit: 2, ..filter.clone() };
    loop {
        let next = queue.store.list(page.clone()).await.unwrap();
        listed.extend(next.jobs);
        page.after = next.next;
        if page.after.is_none() {
            break;
        }
    }
    let selected = queue.store.select(filter.clone()).await.unwrap();
    let references: BTreeSet<_> = listed.iter().map(|job| job.reference).collect();
    assert_eq!(references.len(), listed.len(), "{filter:?}");
    assert_eq!(selected.jobs.into_iter().collect::<BTreeSet<_>>(), references, "{filter:?}");
    assert_eq!(queue.store.matching(filter, 100).await.unwrap(), listed.len());
    listed.into_iter().map(|job| job.id).collect()
}

async fn finds(queue: &Queue, filter: Filter, expected: &[&Id]) {
    let expected: BTreeSet<Id> = expected.iter().copied().cloned().collect();
    assert_eq!(found(queue, filter.clone()).await, expected, "{filter:?}");
}

#[test]
async fn jobs_are_found_by_all_of_the_given_tags() {
    let queue = Queue::fresh();
    queue.other_jobs().await;
    let one = queue.add(tagged(&[("customer", "42"), ("a.b-c", "\"x\" \\ é")])).await;
    let two = queue.add(tagged(&[("customer", "42")])).await;
    let three = queue.add(tagged(&[("customer", "43")])).await;
    assert_eq!(queue.job(&one).await.tags, tags(&[("customer", "42"), ("a.b-c", "\"x\" \\ é")]));
    for indexed in [vec![], vec!["customer".to_owned()], vec!["a.b-c".to_owned(), "customer".to_owned()], vec![]] {
        queue.store.index_tags(indexed).await.unwrap();
        let by = |pairs: &[(&str, &str)]| Filter { tags: tags(pairs), ..Filter::default() };
        finds(&queue, by(&[("customer", "42")]), &[&one, &two]).await;
        finds(&queue, by(&[("customer", "42"), ("a.b-c", "\"x\" \\ é")]), &[&one]).await;
        finds(&queue, by(&[("customer", "43"), ("a.b-c", "\"x\" \\ é")]), &[]).await;
        finds(&queue, by(&[("b", "1")]), &[]).await;
        let pending = Filter { states: vec![Status::Pending], ..by(&[("customer", "43")]) };
        finds(&queue, Filter { job_type: Some("work".into()), ..pending.clone() }, &[&three]).await;
        finds(&queue, Filter { job_type: Some("mail".into()), ..pending.clone() }, &[]).await;
        finds(&queue, Filter { states: vec![Status::Failed], ..pending }, &[]).await;
    }
}

#[test]
async fn a_list_by_an_indexed_tag_keeps_its_order() {
    let queue = Queue::fresh();
    queue.store.index_tags(vec!["customer".into()]).await.unwrap();
    let mut expected = Vec::new();
    for hours in [3, 1, 2] {
        let due = jobq_queue::Due::In(HOUR * hours);
        expected.push((hours, queue.add(NewJob { due, ..tagged(&[("customer", "42")]) }).await));
    }
    queue.add(job("work")).await;
    expected.sort();
    let filter = Filter { tags: tags(&[("customer", "42")]), order: Order::Scheduled, limit: 1, ..Filter::default() };
    let first = queue.store.list(filter.clone()).await.unwrap();
    let rest = queue.store.list(Filter { after: first.next, limit: 9, ..filter }).await.unwrap();
    let listed: Vec<Id> = first.jobs.into_iter().chain(rest.jobs).map(|job| job.id).collect();
    assert_eq!(listed, expected.into_iter().map(|(_, id)| id).collect::<Vec<_>>());
    assert_eq!(rest.next, None);
}

#[test]
async fn jobs_are_found_by_the_key_that_they_hold_or_held() {
    let queue = Queue::fresh();
    let ended = queue.add(keyed("k")).await;
    queue.store.cancel(WriteContext::local(), &ended).await.unwrap();
    let holds = queue.add(keyed("k")).await;
    queue.add(keyed("other")).await;
    queue.add(job("work")).await;
    let filter = Filter { key: Some("k".into()), ..Filter::default() };
    finds(&queue, filter.clone(), &[&ended, &holds]).await;
    finds(&queue, Filter { states: vec![Status::Pending, Status::Failed], ..filter.clone() }, &[&holds]).await;
    finds(&queue, Filter { states: vec![Status::Failed], ..filter }, &[]).await;
}

#[test]
async fn jobs_are_found_by_a_part_of_their_error_in_any_case() {
    let queue = Queue::fresh();
    queue.other_jobs_in(&[Status::Pending, Status::Completed]).await;
    let mut ids = Vec::new();
    for error in ["Connection refused: é", "timeout", "100%_x"] {
        let claimed = queue.running().await;
        let failure = AttemptFailure { error: error.into(), ..failure(Next::Dead) };
        queue.store.fail(WriteContext::local(), receipt(&claimed), failure).await.unwrap();
        ids.push(claimed.id);
    }
    let with = |text: &str| Filter { error: Some(text.into()), ..Filter::default() };
    finds(&queue, with("connection REFUSED"), &[&ids[0]]).await;
    finds(&queue, with("é"), &[&ids[0]]).await;
    finds(&queue, with("%_"), &[&ids[2]]).await;
    finds(&queue, with("t"), &[&ids[0], &ids[1]]).await;
    finds(&queue, with("nothing like it"), &[]).await;
}

#[test]
async fn jobs_are_found_by_the_version_of_any_of_their_attempts() {
    let queue = Queue::fresh();
    let twice = queue.running().await;
    let end = |claimed, byte| Receipt { digest: Some(Digest([byte; 32])), ..receipt(claimed) };
    queue.store.fail(WriteContext::local(), end(&twice, 0xab), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    let again = queue.claim(1).await.remove(0);
    queue.store.complete(end(&again, 0xcd), String::new(), vec![]).await.unwrap();
    let once = queue.running().await;
    queue.store.complete(end(&once, 0xcd), String::new(), vec![]).await.unwrap();
    queue.add(job("work")).await;
    let ran = |text: &str| Filter { digest: Some(DigestPrefix::parse(text).unwrap()), ..Filter::default() };
    finds(&queue, ran("ABABAB"), &[&twice.id]).await;
    finds(&queue, ran(&"cd".repeat(32)), &[&twice.id, &once.id]).await;
    finds(&queue, ran("bababa"), &[]).await;
}

#[test]
async fn jobs_are_found_by_each_of_their_times() {
    let queue = Queue::fresh();
    let ended = queue.in_state(Status::Dead).await.id;
    let waiting = queue.in_state(Status::Pending).await.id;
    let never_started = queue.add(job("mail")).await;
    let all = [&waiting, &ended, &never_started];
    let past = Some(Moment::Ago(HOUR));
    let future = Some(Moment::At(Timestamp::now().after(DAY)));
    for (by, having) in [
        (JobTime::Created, &all[..]),
        (JobTime::Latest, &all[..]),
        (JobTime::Started, &[&waiting, &ended]),
        (JobTime::Ended, &[&ended]),
    ] {
        let filter = Filter { by, ..Filter::default() };
        finds(&queue, filter.clone(), &all).await;
        for (since, until, expected) in [
            (past, None, having),
            (past, future, having),
            (None, future, having),
            (future, None, &[]),
            (None, past, &[]),
        ] {
            finds(&queue, Filter { since, until, ..filter.clone() }, expected).await;
        }
    }
    let by_end = Filter { order: Order::Ended, by: JobTime::Ended, since: past, ..Filter::default() };
    let listed = queue.store.list(by_end.clone()).await.unwrap().jobs;
    assert_eq!(listed.into_iter().map(|job| job.id).collect::<Vec<_>>(), std::slice::from_ref(&ended));
    assert_eq!(queue.store.list(Filter { since: future, ..by_end }).await.unwrap().jobs, []);
    let exact = queue.job(&ended).await.completed_at;
    let at = |since, until| Filter { states: vec![Status::Dead], since, until, ..Filter::default() };
    finds(&queue, at(exact.map(Moment::At), None), &[&ended]).await;
    finds(&queue, at(None, exact.map(Moment::At)), &[]).await;
}

#[test]
async fn jobs_are_found_by_the_beginning_of_their_id() {
    let queue = Queue::fresh();
    for id in ["order-1", "order-2", "orders", "invoice-1"] {
        queue.add(NewJob { id: Id::stored(id), ..job("work") }).await;
    }
    let found = queue.store.list(Filter { id: Some("order-".to_owned()), ..Filter::default() }).await.unwrap().jobs;
    assert_eq!(found.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), ["order-2", "order-1"]);
}

#[test]
async fn a_search_covers_ids_payloads_tags_keys_groups_and_errors() {
    let queue = Queue::fresh();
    let dead = queue.in_state(Status::Dead).await.id;
    let with = |payload: &str| NewJob { payload: Payload::parse(payload.into(), 1 << 20).unwrap(), ..job("work") };
    let plain = queue.add(with(r#"{"to": "José@Example.com", "rate": "5%_off"}"#)).await;
    let escaped = queue.add(with(r#"{"to": "Jos\u00E9 \"Pepe\" \ud83e\udd80"}"#)).await;
    let php = queue.add(with(r#""x.org\/a""#)).await;
    let dotnet = queue.add(with(r#""\u003Cana\u002Btag""#)).await;
    let late = queue.add(with(&format!(r#"["{}", "needle"]"#, "x".repeat(100_000)))).await;
    let tagged = queue.add(tagged(&[("customer", "C-42"), ("region", "eu")])).await;
    let keyed = queue.add(keyed("Invoice/7")).await;
    let grouped = queue.add(NewJob { group: Some(Group::parse("Acme").unwrap()), ..job("work") }).await;
    let by = |text: &str| Filter { search: Some(Search::parse(text).unwrap()), ..Filter::default() };
    for (text, expected) in [
        ("josé", &[&plain, &escaped][..]),
        ("example.COM", &[&plain]),
        ("\"pepe\" 🦀", &[&escaped]),
        ("%_", &[&plain]),
        ("x.org/a", &[&php]),
        ("<ana+tag", &[&dotnet]),
        ("needle", &[&late]),
        ("customer=c-42", &[&tagged]),
        ("invoice/7", &[&keyed]),
        ("acme", &[&grouped]),
        ("NO LUCK", &[&dead]),
        (&keyed.as_str()[20..], &[&keyed]),
        ("\0", &[]),
    ] {
        finds(&queue, by(text), expected).await;
    }
    finds(&queue, Filter { states: vec![Status::Dead], ..by("josé") }, &[]).await;
}

#[test]
async fn a_search_continues_across_chunks() {
    let queue = Queue::fresh();
    let mut expected = Vec::new();
    for _ in 0..5 {
        expected.push(queue.add(tagged(&[("rare", "yes")])).await);
        queue.store.enqueue(WriteContext::local(), (0..299).map(|_| job("work")).collect()).await.unwrap();
    }
    let filter = Filter { search: Some(Search::parse("rare=").unwrap()), ..Filter::default() };
    finds(&queue, filter, &expected.iter().collect::<Vec<_>>()).await;
}

#[test]
async fn due_scheduled_and_blocked_jobs_are_told_apart() {
    let (queue, clock) = Queue::with_clock();
    queue.other_jobs_in(&[Status::Running, Status::Completed, Status::Dead]).await;
    let due = queue.add(job("work")).await;
    let scheduled = queue.add(due_in(HOUR)).await;
    let after = vec![Dependency { parent: due.clone(), any_end: false }];
    let blocked = queue.add(NewJob { after, ..due_in(HOUR) }).await;
    let by = |waiting| Filter { waiting: Some(waiting), ..Filter::default() };
    for (waiting, id) in [(Waiting::Due, &due), (Waiting::Scheduled, &scheduled), (Waiting::Blocked, &blocked)] {
        finds(&queue, by(waiting), &[id]).await;
        assert_eq!(queue.store.summaries(by(waiting)).await.unwrap().jobs[0].waiting(clock.now()), Some(waiting));
    }
    clock.set(clock.now().after(HOUR));
    finds(&queue, by(Waiting::Due), &[&due, &scheduled]).await;
}

#[test]
async fn a_filter_can_be_limited_to_given_jobs() {
    let queue = Queue::fresh();
    let one = queue.add(keyed("one")).await;
    let two = queue.add(keyed("two")).await;
    queue.add(keyed("three")).await;
    let among = vec![queue.job(&two).await.reference, queue.no_job().await, queue.job(&one).await.reference];
    let filter = Filter { among: Some(among), ..Filter::default() };
    finds(&queue, filter.clone(), &[&one, &two]).await;
    finds(&queue, Filter { key: Some("three".into()), states: vec![Status::Pending], ..filter }, &[]).await;
    finds(&queue, Filter { among: Some(Vec::new()), ..Filter::default() }, &[]).await;
}

#[test]
async fn the_dead_jobs_of_one_type_are_listed() {
    let queue = Queue::fresh();
    let dead = queue.in_state_of_type("rare", Status::Dead).await;
    queue.in_state(Status::Dead).await;
    let filter = Filter { states: vec![Status::Dead], job_type: Some("rare".into()), ..Filter::default() };
    let [listed] = queue.store.list(filter).await.unwrap().jobs.try_into().unwrap();
    assert_eq!(listed.id, dead.id);
}
