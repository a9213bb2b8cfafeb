//! What holds for the upgrade from each released format.

use std::sync::Arc;

use jobq_harness::Backend;
use jobq_queue::{
    Backoff, Filter, LogCursor, OpenMode, Outcome, OutcomePolicy, RetryPolicy, Status, TypeRules, WriteContext,
};

use super::{FORMATS, OldQueue, Row};
use crate::store::{DAY, EXPIRED, HOUR, job};

/// The tables that a migration drops. `jobs__plugin_files` becomes deployments, and `jobs__spent` was bookkeeping.
const DROPPED: [&str; 2] = ["jobs__plugin_files", "jobs__spent"];

fn formats() -> &'static [&'static str] {
    if Backend::current() == Backend::Sqlite { &FORMATS } else { &FORMATS[1..] }
}

/// Returns whether the upgrade is meant to change a column of the saved rows.
fn is_converted(format: &str, table: &str, column: &str) -> bool {
    match (format, table, column) {
        (_, "jobq_queues", "version" | "compatible_with") => true,
        // A job that waited for its parents used to be due in the year 5138, and states used to be numbers.
        ("schema-16", "jobs", "scheduled_at") | ("schema-16", "jobs__after", "state") => true,
        _ => false,
    }
}

#[test]
async fn every_row_survives_the_upgrade() {
    for format in formats() {
        let queue = OldQueue::restore(format).await;
        let before = queue.tables().await;
        queue.upgrade().unwrap().close().await;
        let after = queue.tables().await;

        for table in ["jobs", "jobs__attempts", "jobs__logs"] {
            assert!(!before[table].is_empty(), "{format} has no rows in {table}, so this would prove nothing");
        }
        for (table, old_rows) in before.iter().filter(|(table, _)| !DROPPED.contains(&table.as_str())) {
            let is_kept = |old: &Row, new: &Row| {
                let is_same = |column: &String| new.get(column).is_none_or(|value| *value == old[column]);
                old.keys().all(|column| is_same(column) || is_converted(format, table, column))
            };
            for old in old_rows {
                assert!(
                    after[table].iter().any(|new| is_kept(old, new)),
                    "{format}, {table}: {old:?}\n{:?}",
                    after[table]
                );
            }
            if *table != "jobs__deployments" {
                assert_eq!(after[table].len(), old_rows.len(), "{format}, {table}");
            }
        }
    }
}

#[test]
async fn the_store_reads_everything_that_was_saved() {
    for format in formats() {
        let queue = OldQueue::restore(format).await;
        let before = queue.tables().await;
        let saved = |table: &str| before.get(table).map_or(0, Vec::len);
        let store = queue.upgrade().unwrap();

        let jobs = store.list(Filter { limit: 100, ..Filter::default() }).await.unwrap().jobs;
        let mut attempts = 0;
        let mut lines = 0;
        let mut steps = 0;
        for job in &jobs {
            attempts += store.attempts(&job.id).await.unwrap().len();
            lines += store.logs(&job.id, LogCursor::default()).await.unwrap().lines.len();
            steps += store.steps(&job.id).await.unwrap().len();
        }
        assert_eq!(
            [jobs.len(), attempts, lines, steps],
            ["jobs", "jobs__attempts", "jobs__logs", "jobs__steps"].map(saved)
        );
        assert_eq!(store.schedules().await.unwrap().all.len(), saved("jobs__schedules"), "{format}");

        let deployed = store.deployed_types(jobq_queue::TypePattern::any()).await.unwrap();
        assert_eq!(deployed.len(), saved("jobs__deployments") + saved("jobs__plugin_files"), "{format}");
        for version in deployed {
            let code = store.deployed_code(version.job_type.clone(), version.digest).await.unwrap().unwrap();
            let deployment = store.deployments(version.job_type).await.unwrap().remove(0);
            assert_eq!(jobq_queue::Digest::of(&code), deployment.spec.code_digest, "{format}");
        }
        store.activity(HOUR).await.unwrap();
    }
}

#[test]
async fn an_attempt_that_stored_no_rules_keeps_the_first_that_it_is_given() {
    let queue = OldQueue::restore("0.1.0").await;
    let store = queue.upgrade().unwrap();
    let after_a_day = OutcomePolicy { max_attempts: None, backoff: Some(Backoff { base: DAY, max: DAY, jitter: 0.0 }) };
    let retry = RetryPolicy { by_outcome: [(Outcome::Lost, after_a_day)].into(), ..RetryPolicy::default() };
    for rules in [TypeRules { retry, ..TypeRules::default() }, TypeRules::default()] {
        store.adopt_attempts(HOUR, Arc::new(move |_| rules.clone())).await.unwrap();
    }

    let start = store.now();
    let rescued = store.rescue(EXPIRED, 9).await.unwrap().remove(0);
    let job = store.find(&rescued.id).await.unwrap().unwrap();
    assert!(job.status == Status::Failed && job.scheduled_at >= start.after(DAY), "{job:?}");
}

#[test]
async fn an_upgrade_that_fails_in_its_last_migration_changes_nothing_and_can_be_repeated() {
    let (obstacle, removal) = if Backend::current() == Backend::Sqlite {
        ("CREATE TABLE jobs__tagged (mine)", "DROP TABLE jobs__tagged")
    } else {
        (
            r#"ALTER TABLE jobs__schedules ADD CONSTRAINT "next_at must be between 2001 and 5138, or be NULL" CHECK (true)"#,
            r#"ALTER TABLE jobs__schedules DROP CONSTRAINT "next_at must be between 2001 and 5138, or be NULL""#,
        )
    };
    for format in formats() {
        let queue = OldQueue::restore(format).await;
        queue.execute(obstacle).await;
        let before = queue.tables().await;
        let error = queue.upgrade().map(drop).unwrap_err();
        assert!(error.contains("already exists"), "{format}: {error}");
        assert_eq!(queue.tables().await, before, "{format}");

        queue.execute(removal).await;
        queue.upgrade().unwrap().enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    }
}

#[test]
async fn a_version_that_was_never_released_is_refused_and_left_unchanged() {
    let queue = OldQueue::restore("0.3.0").await;
    queue.execute("UPDATE jobq_queues SET version = 17").await;
    let before = queue.tables().await;
    for mode in [OpenMode::Create, OpenMode::Existing, OpenMode::ReadOnly] {
        let error = queue.open(mode).map(drop).unwrap_err();
        assert!(error.contains("schema version 17, which no release of jobq has written"), "{error}");
    }
    assert_eq!(queue.tables().await, before);
}
