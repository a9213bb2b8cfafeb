//! Operations read few pages, even if the table has many rows that can't run (I8). The server logs the plan of each
//! statement, with the number of pages that it read.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_harness::postgres::{Server, encode};
use jobq_queue::postgres::{PostgresStore, PostgresUrl};
use jobq_queue::prelude::*;
use jobq_queue::{
    ChangeCursor, Claimed, DropSteps, Due, Edit, Filter, Id, LogCursor, NewJob, NewSchedule, Next, OnDuplicate,
    OpenMode, Order, PauseScope, Recipient, Retention, Signal, Status, WaitCondition, WriteContext,
};

use super::external::connect;
use super::locks::child_of;
use super::options_at;
use crate::store::deployments::{acme, deployment};
use crate::store::put_schedule::new_schedule;
use crate::store::type_patterns::{pattern, quota};
use crate::store::{DAY, EXPIRED, HOUR, claim, failure, job, job_type, keyed, receipt};

/// Server options that log the plan of every statement.
const EXPLAIN: &str = "-c session_preload_libraries=auto_explain -c auto_explain.log_min_duration=0 \
                       -c auto_explain.log_analyze=on -c auto_explain.log_timing=off -c auto_explain.log_buffers=on";

/// The number of rows of each kind that a claim of the type `work` must not read.
const ROWS: usize = 20_000;

const FILL: &str = "
INSERT INTO queue.jobs (type, priority, scheduled_at) SELECT 'work', n % 3, now() + interval '1 day' FROM generate_series(1, ROWS) n;
INSERT INTO queue.jobs (type, group_key, deferred, scheduled_at) SELECT 'work', n, true, now() + interval '1 day' FROM generate_series(1, ROWS) n;
INSERT INTO queue.jobs (type, group_key, scheduled_at) SELECT 'unclaimed', n, now() + interval '1 day' FROM generate_series(1, ROWS / 100) n;
INSERT INTO queue.jobs (type) SELECT 'other' FROM generate_series(1, ROWS);
INSERT INTO queue.jobs (type, unique_key, blocked) SELECT 'chained', n, true FROM generate_series(1, ROWS) n;
INSERT INTO queue.jobs__after (seq, parent) SELECT seq, seq - 1 FROM queue.jobs WHERE type = 'chained';
INSERT INTO queue.jobs__signals (seq, name) SELECT seq, 'go' FROM queue.jobs WHERE type = 'chained';
TRUNCATE queue.jobs__changed_parents;
INSERT INTO queue.jobs (type, status, completed_at) SELECT 'work', 'completed', now() - n * interval '1 s' FROM generate_series(1, 2 * ROWS) n;
INSERT INTO queue.jobs (type, status, completed_at) SELECT 'work', 'dead', now() - n * interval '1 s' FROM generate_series(1, ROWS / 2) n;
INSERT INTO queue.jobs (type, status, completed_at) SELECT 'work', 'cancelled', now() - n * interval '1 s' FROM generate_series(1, ROWS / 2) n;
INSERT INTO queue.jobs__deployments SELECT 'idle.' || n, 1, sha256(''), now(), '', 'js', sha256(n::text::bytea), '{}', '', '', '' FROM generate_series(1, ROWS) n;
INSERT INTO queue.jobs__versions (type, digest, activated_at) SELECT type, digest, now() FROM queue.jobs__deployments;
INSERT INTO queue.jobs__usage SELECT date_trunc('day', now(), 'UTC'), type, 1, 1, 1 FROM queue.jobs__deployments";

/// The number of pages that a statement may read. A scan of the table reads thousands.
const MAX_PAGES: u64 = 150;

/// The limit for a statement that may read a whole index, or the catalog.
const MAX_INDEX_PAGES: u64 = 1_000;

#[test]
async fn no_statement_reads_the_rows_that_cannot_run() {
    let server = Server::start();
    let mut options = options_at(server.url());
    let admin = connect(server.url(), "jobq").await;
    // Autovacuum could run at any time, and would change the plans and page counts that this test checks.
    admin.batch_execute("ALTER SYSTEM SET autovacuum = off").await.unwrap();
    admin.batch_execute("SELECT pg_reload_conf()").await.unwrap();
    // So could the store's own upkeep, which counts the new rows. It is skipped while another session has this lock.
    let lock = format!("SELECT pg_advisory_lock(1785684595, hashtext('{}.jobs'))", options.schema);
    admin.batch_execute(&lock).await.unwrap();
    let url = format!("{}?options={}", server.url(), encode(EXPLAIN));
    options.url = PostgresUrl::parse(&url).unwrap();
    let store = PostgresStore::open(options.clone(), OpenMode::Create).unwrap();
    // Run the statements on an empty table first, because they keep those plans after the table has grown.
    run_every_operation(&store).await;
    let fill = FILL.replace("queue.", &format!("{}.", options.schema)).replace("ROWS", &ROWS.to_string());
    admin.batch_execute(&fill).await.unwrap();
    let start = server.log().len();
    run_every_operation(&store).await;
    let read = pages_read(&server.log()[start..]);
    assert!(read.len() > 60, "only {} statements were seen", read.len());
    assert_few(read.into_iter().filter(|(text, _)| !may_read_index(text)), MAX_PAGES);

    // After `ANALYZE`, the statements that read a whole index must not also read the table.
    admin.batch_execute("CHECKPOINT").await.unwrap();
    admin.batch_execute(&format!("VACUUM ANALYZE {}.jobs", options.schema)).await.unwrap();
    let start = server.log().len();
    run_every_operation(&store).await;
    assert_few(pages_read(&server.log()[start..]).into_iter(), MAX_INDEX_PAGES);
}

fn assert_few(read: impl Iterator<Item = (String, u64)>, limit: u64) {
    // Reading the catalogue costs more on a connection that hasn't cached it, however many jobs there are.
    let of_queue = read.filter(|(text, _)| !text.contains("FROM pg_class"));
    let too_many: Vec<_> = of_queue.filter(|(_, pages)| *pages > limit).collect();
    assert!(too_many.is_empty(), "{too_many:#?}");
}

/// Returns whether a statement may read a whole index, because it counts jobs or lists them in insertion order.
fn may_read_index(text: &str) -> bool {
    ["count(*)", "sum(", "NULL AS at"].iter().any(|part| text.contains(part))
}

pub(super) async fn run_every_operation(store: &PostgresStore) {
    store.claim(claim("work", 99)).await.unwrap();
    let jobs = (0..8).map(|_| job("work")).chain([keyed("k")]).collect();
    let added = store.enqueue(WriteContext::local(), jobs).await.unwrap();
    store.enqueue(WriteContext::local(), vec![keyed("k"), NewJob { due: Due::In(HOUR), ..job("work") }]).await.unwrap();
    let claimed = store.claim(claim("work", 7)).await.unwrap().jobs;
    store.renew(claimed.iter().map(|job| job.lease.clone()).collect()).await.unwrap();
    store.complete(receipt(&claimed[0]), "done".into(), vec![]).await.unwrap();
    store.complete(receipt(&claimed[1]), "done".into(), vec![job("work")]).await.unwrap();
    store.fail(WriteContext::local(), receipt(&claimed[2]), failure(Next::Retry(Duration::ZERO))).await.unwrap();
    store.fail(WriteContext::local(), receipt(&claimed[3]), failure(Next::Dead)).await.unwrap();
    wait_for_a_child_and_a_signal(store, &claimed[4]).await;
    store.snooze(WriteContext::local(), receipt(&claimed[4]), DAY).await.unwrap();
    store.requeue(receipt(&claimed[5])).await.unwrap();
    store.unclaim(vec![claimed[6].lease.clone()]).await.unwrap();
    store.retry(WriteContext::local(), &claimed[3].id, DropSteps::All).await.unwrap();
    store.edit(WriteContext::local(), &claimed[3].id, Edit { priority: Some(5), ..Edit::default() }).await.unwrap();
    store.waits(&claimed[4].id).await.unwrap();
    store.cancel(WriteContext::local(), &claimed[4].id).await.unwrap();
    replace_holders_in_every_state(store).await;
    deploy_and_schedule_a_type(store).await;
    store.rescue(EXPIRED, 9).await.unwrap();
    store.expire([(job_type("late"), HOUR)].into(), 9).await.unwrap();
    store.prune(Retention { completed: Some(HOUR), ..Retention::default() }.into(), 9).await.unwrap();
    store.pause(WriteContext::local(), PauseScope::Type(job_type("work")), None, None).await.unwrap();
    store.types().await.unwrap();
    store.resume(WriteContext::local(), PauseScope::Type(job_type("work"))).await.unwrap();
    store.wait_for_change(ChangeCursor::default(), HOUR, HOUR).await.unwrap();

    let id = added[0].id();
    store.history(id).await.unwrap();
    store.logs(id, LogCursor::default()).await.unwrap();
    store.steps(id).await.unwrap();
    store.manual_changes(id).await.unwrap();
    store.relatives(id).await.unwrap();
    store.resolve(id).await.unwrap();
    store.holder(&job_type("work"), "k", None).await.unwrap();
    store.obstacle(id).await.unwrap();
    store.outlook().await.unwrap();
    store.overview().await.unwrap();
    store.due_within(HOUR).await.unwrap();
    store.waiting_types().await.unwrap();
    store.types_with_waiting_jobs(pattern("*")).await.unwrap();
    store.count_waiting(pattern("work"), 99).await.unwrap();
    store.usage(store.now(), pattern("acme.*")).await.unwrap();
    store.health().await.unwrap();
    store.storage().await.unwrap();
    for states in [vec![], vec![Status::Pending], vec![Status::Running], vec![Status::Dead, Status::Completed]] {
        let filter = Filter { states, limit: 50, ..Filter::default() };
        store.list(filter.clone()).await.unwrap();
        store.summaries(Filter { job_type: Some("work".into()), ..filter.clone() }).await.unwrap();
        store.list(Filter { order: Order::Ended, ..filter }).await.unwrap();
    }
}

async fn deploy_and_schedule_a_type(store: &PostgresStore) {
    let mut new = deployment("acme.mail", 1);
    new.quota = quota("acme.*", 9);
    let digest = new.spec.digest;
    let deployed = new.job_type.clone();
    let code = new.spec.code_digest;
    new.store(store).await.unwrap();
    store.releases(acme(), u64::MAX).await.unwrap();
    store.versions_with_code(acme(), code).await.unwrap();
    store.deployments(deployed.clone()).await.unwrap();
    store.deployed_types(pattern("acme.*")).await.unwrap();
    store.deployed_code(deployed.clone(), digest).await.unwrap();
    assert!(store.undeploy(WriteContext::local(), deployed, digest).await.unwrap());

    let schedule = NewSchedule { quota: Some(quota("acme.*", 9)), ..new_schedule("acme.nightly", "acme.mail") };
    store.put_schedule(WriteContext::local(), schedule).await.unwrap().unwrap();
    store.delete_schedule("acme.nightly", None).await.unwrap().unwrap();
}

async fn replace_holders_in_every_state(store: &PostgresStore) {
    let parent = job("parent");
    let keys = [(); 3].map(|()| Id::generate());
    let with_key = |key: &Id| NewJob { job_type: job_type("debounced"), ..keyed(key.as_str()) };
    let holders = keys.iter().map(|key| NewJob { enqueued_by: Some(parent.id.clone()), ..with_key(key) });
    store.enqueue(WriteContext::local(), holders.chain([parent.clone()]).collect()).await.unwrap();
    let claimed = store.claim(claim("debounced", 2)).await.unwrap().jobs;
    store.fail(WriteContext::local(), receipt(&claimed[0]), failure(Next::Retry(DAY))).await.unwrap();

    let on_duplicate = OnDuplicate::Replace { max_wait: None };
    let replacing = |key| NewJob { on_duplicate, after: child_of(&parent.id).after, ..with_key(key) };
    // One at a time, because each dependency takes a third of `MAX_PAGES`.
    for key in &keys {
        store.enqueue(WriteContext::local(), vec![replacing(key)]).await.unwrap();
    }
    store.claim(claim("debounced", 9)).await.unwrap();
}

async fn wait_for_a_child_and_a_signal(store: &PostgresStore, parent: &Claimed) {
    let child = NewJob { enqueued_by: Some(parent.id.clone()), ..job("child") };
    let jobs = ("children", WaitCondition::Jobs(vec![child.id.clone()]));
    store.enqueue(WriteContext::local(), vec![child]).await.unwrap();
    store
        .signal(WriteContext::local(), Recipient::Id(parent.id.clone()), Signal::new("go".into(), "1".into()).unwrap())
        .await
        .unwrap();
    let signal = |name| (name, WaitCondition::Signal { timeout: None });
    for waits in [vec![signal("go")], vec![jobs.clone(), signal("stop")], vec![jobs]] {
        store.wait(WriteContext::local(), crate::store::signals::first_of(parent, waits)).await.unwrap();
    }
}

/// Returns, for each statement in the log, the most pages that one execution read.
fn pages_read(log: &str) -> BTreeMap<String, u64> {
    let mut read = BTreeMap::new();
    for plan in log.split("LOG:  duration: ").skip(1).filter(|plan| plan.contains("Query Text:")) {
        let plan = plan.split("\n20").next().unwrap_or(plan);
        let (_, plan) = plan.split_once("Query Text: ").unwrap_or_default();
        let (text, rest) = plan.split_once("(cost=").unwrap_or((plan, ""));
        // The first `Buffers:` line has the totals for the whole statement.
        let buffers = rest.lines().find(|line| line.trim_start().starts_with("Buffers:")).unwrap_or_default();
        let pages = ["hit=", "read="].into_iter().filter_map(|word| {
            let number = buffers.split(word).nth(1)?;
            number.split(|c: char| !c.is_ascii_digit()).next()?.parse::<u64>().ok()
        });
        let limit: &mut u64 = read.entry(text.to_owned()).or_default();
        *limit = pages.sum::<u64>().max(*limit);
    }
    read
}
