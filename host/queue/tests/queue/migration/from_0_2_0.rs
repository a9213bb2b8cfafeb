//! What the migration from jobq 0.2.0 does to a queue's rows.

use jobq_queue::{Digest, LeaseState, StepRecord, Store, WaitKind};

use super::OldQueue;
use crate::store::{HOUR, job_type};

/// A deployed version: its code, its settings, and the state of its trial if it has had one.
type Version<'a> = (&'a str, Option<&'a str>, Option<&'a str>);

const GOOD: Option<&str> = Some("good");
const QUARANTINED: Option<&str> = Some("quarantined");
const NO_SETTINGS: Option<&str> = Some("{}");

/// A time in the past, in SQL that both databases accept.
const PAST: &str = "(SELECT created_at FROM jobs WHERE seq = 1)";

impl OldQueue {
    /// Stores the versions of a type as 0.2.0 did, oldest first.
    async fn deploy(&self, name: &str, versions: &[Version<'_>]) {
        for (number, (code, settings, state)) in (1..).zip(versions) {
            let digest = self.blob(&Digest::of(code.as_bytes()).0);
            let code = self.blob(code.as_bytes());
            let settings = settings.map_or("NULL".to_owned(), |json| format!("'{json}'"));
            let deployment = format!(
                "INSERT INTO jobs__deployments
                 VALUES ('{name}', {number}, {digest}, {PAST}, 'ana', 'js', {digest}, {settings}, 'KEY', {code}, {code})"
            );
            self.execute(&deployment).await;
            if let Some(state) = state {
                let trial = format!(
                    "INSERT INTO jobs__versions (type, digest, activated_at, state, since)
                     VALUES ('{name}', {digest}, {PAST}, '{state}', {PAST})"
                );
                self.execute(&trial).await;
            }
        }
    }
}

/// Returns the numbers of a type's versions, newest first.
async fn numbers(store: &dyn Store, name: &str) -> Vec<u64> {
    let deployments = store.deployments(job_type(name)).await.unwrap();
    deployments.iter().map(|deployment| deployment.version.number).collect()
}

/// Returns the reason for a type's pause, which must have no end, or `None` if the type isn't paused.
async fn pause_reason(store: &dyn Store, name: &str) -> Option<String> {
    let pause = store.types().await.unwrap().by_type.remove(name)?.pause?;
    assert_eq!(pause.until, None, "{name}");
    Some(pause.reason.unwrap())
}

#[test]
async fn a_newest_version_that_was_serving_stays_the_newest() {
    let queue = OldQueue::restore("0.2.0").await;
    let pauses = Some(r#"{"trial":{"then":"pause"}}"#);
    queue.deploy("fixed", &[("bad", NO_SETTINGS, QUARANTINED), ("fix", pauses, Some("trial"))]).await;
    queue.execute("UPDATE jobs__versions SET state = 'quarantined' WHERE type = 'work'").await;

    let store = queue.upgrade().unwrap();
    assert_eq!(numbers(&*store, "fixed").await, [2, 1]);
    assert_eq!(pause_reason(&*store, "fixed").await, None);
    assert_eq!(pause_reason(&*store, "work").await, None, "a file serves this type");
}

#[test]
async fn the_version_that_served_instead_of_a_quarantined_one_is_restored() {
    let queue = OldQueue::restore("0.2.0").await;
    let versions = [
        ("first", NO_SETTINGS, GOOD),
        ("serving", Some(r#"{"timeout":"1m","trial":{"then":"pause"}}"#), GOOD),
        ("bad", NO_SETTINGS, QUARANTINED),
        ("worse", Some(r#"{"trial":{"then":"rollback"}}"#), QUARANTINED),
    ];
    queue.deploy("mail", &versions).await;

    let store = queue.upgrade().unwrap();
    assert_eq!(numbers(&*store, "mail").await, [5, 4, 3, 2, 1]);
    let deployments = store.deployments(job_type("mail")).await.unwrap();
    assert_eq!(deployments[0].spec, deployments[3].spec);
    assert_eq!(deployments[0].code_len, "serving".len() as u64);
    assert_eq!(pause_reason(&*store, "mail").await, None);

    let marked = "SELECT deployed_by FROM jobs__deployments JOIN jobs__versions USING (type, digest)
                  WHERE type = 'mail' AND number = 5 AND activated_at = deployed_at";
    assert_eq!(queue.texts(marked).await, ["upgrade"]);
}

#[test]
async fn a_restored_version_displaces_the_oldest_of_ten() {
    let queue = OldQueue::restore("0.2.0").await;
    let mut versions = vec![("serving", None, None)];
    for code in ["2", "3", "4", "5", "6", "7", "8", "9", "10"] {
        versions.push((code, NO_SETTINGS, QUARANTINED));
    }
    queue.deploy("mail", &versions).await;

    let store = queue.upgrade().unwrap();
    assert_eq!(numbers(&*store, "mail").await, [11, 10, 9, 8, 7, 6, 5, 4, 3, 2]);
    let code = store.deployed_code(job_type("mail"), Digest::of(b"serving")).await.unwrap();
    assert_eq!(code.unwrap(), b"serving");
}

#[test]
async fn a_type_that_no_version_was_serving_is_paused() {
    let queue = OldQueue::restore("0.2.0").await;
    let pauses = Some(r#"{"trial":{"on":["trapped"],"then":"pause"}}"#);
    queue.deploy("cautious", &[("good", NO_SETTINGS, GOOD), ("bad", pauses, QUARANTINED)]).await;
    for name in ["broken", "limited", "paused", "timed"] {
        queue.deploy(name, &[("bad", NO_SETTINGS, QUARANTINED), ("worse", None, QUARANTINED)]).await;
    }
    let types = format!(
        "INSERT INTO jobs__types (type, paused_at, resume_at, reason, max_running)
         VALUES ('limited', NULL, NULL, NULL, 3), ('paused', {PAST}, NULL, 'by hand', NULL),
                ('timed', {PAST}, {PAST}, 'by hand', NULL)"
    );
    queue.execute(&types).await;

    let store = queue.upgrade().unwrap();
    for name in ["cautious", "broken", "limited", "timed"] {
        assert_eq!(numbers(&*store, name).await, [2, 1], "{name}");
        let reason = pause_reason(&*store, name).await.unwrap();
        assert!(reason.starts_with("version 2 was quarantined"), "{name}: {reason}");
    }
    assert_eq!(pause_reason(&*store, "paused").await.unwrap(), "by hand");
    assert_eq!(queue.texts("SELECT type FROM jobs__types WHERE max_running = 3").await, ["limited"]);
}

#[test]
async fn stored_settings_lose_only_their_trial() {
    let queue = OldQueue::restore("0.2.0").await;
    let unchanged = r#"{"env":{"trial":"yes"},"stdin":"\u0000,\"trial\":{}"}"#;
    let cases = [
        (None, "{}"),
        (Some(r#"{"trial":{}}"#), "{}"),
        (Some(r#"{"trial":{"off":true},"unknown_imports":"trap"}"#), r#"{"unknown_imports":"trap"}"#),
        (Some(r#"{"stdin":"\u0000","trial":{"on":["trapped"],"trip":3}}"#), r#"{"stdin":"\u0000"}"#),
        (Some(r#"{"fuel":5,"trial":{},"unknown_imports":"trap"}"#), r#"{"fuel":5,"unknown_imports":"trap"}"#),
        (Some(unchanged), unchanged),
    ];
    queue.deploy("mail", &cases.map(|(before, _)| ("code", before, None))).await;

    queue.upgrade().unwrap();
    let stored = queue.texts("SELECT settings FROM jobs__deployments WHERE type = 'mail' ORDER BY number").await;
    assert_eq!(stored, cases.map(|(_, after)| after));
}

#[test]
async fn only_the_incidents_of_dead_jobs_remain() {
    let queue = OldQueue::restore("0.2.0").await;
    let incidents = format!(
        "INSERT INTO jobs__incidents (kind, at, type, subject)
         VALUES ('quarantined', {PAST}, 'work', 'digest'), ('died', {PAST}, 'work', 'job')"
    );
    queue.execute(&incidents).await;
    queue.upgrade().unwrap();
    assert_eq!(queue.texts("SELECT subject FROM jobs__incidents").await, ["job"]);
}

#[test]
async fn rules_with_removed_keys_still_load() {
    let queue = OldQueue::restore("0.2.0").await;
    let rules = r#"{"provisional":true,"lease":3600000,"trial":{"pause":[5,["trapped"]]}}"#;
    queue.execute(&format!("UPDATE jobs SET rules = '{rules}' WHERE status = 'running'")).await;

    let store = queue.upgrade().unwrap();
    let lease = store.running_attempts().await.unwrap().remove(0).lease;
    let LeaseState::Held(held) = store.lease_states(vec![lease]).await.unwrap().remove(0) else {
        panic!("the lease has ended");
    };
    assert_eq!(held.rules.lease, HOUR);
}

#[test]
async fn an_index_or_a_view_on_a_removed_column_stops_the_migration_until_it_is_dropped() {
    for (kind, definition) in [("INDEX", "ON jobs (type) WHERE untrusted"), ("VIEW", "AS SELECT untrusted FROM jobs")] {
        let queue = OldQueue::restore("0.2.0").await;
        queue.execute(&format!("CREATE {kind} audit {definition}")).await;
        let error = queue.upgrade().map(drop).unwrap_err();
        assert!(error.contains("`untrusted`") && error.contains("audit\nhint: drop that"), "{error}");
        assert_eq!(queue.texts("SELECT id FROM jobs WHERE NOT untrusted AND seq = 1").await.len(), 1);

        queue.execute(&format!("DROP {kind} audit")).await;
        queue.upgrade().unwrap();
    }
}

#[test]
async fn steps_that_may_be_nested_and_timers_need_not_be_reached_and_a_rethrown_failure_stays() {
    let queue = OldQueue::restore("0.2.0").await;
    // Job 5 has failed in `card`, and then run `invoice` and begun two waits.
    let copy = |name: &str, position: u32, columns: &str, values: &str| {
        format!(
            "INSERT INTO jobs__steps (seq, name, position, begun, attempt, lease, {columns})
             SELECT 5, '{name}', {position}, 1, 1, lease, {values} FROM jobs__steps WHERE seq = 5 AND name = "
        )
    };
    queue.execute("UPDATE jobs__steps SET caught_by = NULL").await;
    queue
        .execute(&(copy("inner", 4, "begun_at, finished_at, value", "begun_at, finished_at, value") + "'invoice'"))
        .await;
    queue.execute(&(copy("timer:1", 5, "begun_at, waits_for", "begun_at, 'sleep'") + "'paid'")).await;
    let failure = copy("once", 6, "begun_at, finished_at, turn, error, failures", "begun_at, begun_at, 3, 'no', 1");
    queue.execute(&(failure + "'paid'")).await;
    let id = jobq_queue::Id::stored(&queue.texts("SELECT id FROM jobs WHERE seq = 5").await[0]);

    let steps = queue.upgrade().unwrap().steps(&id).await.unwrap();
    let names = |has: fn(&StepRecord) -> bool| -> Vec<&str> {
        steps.iter().filter(|step| has(step)).map(|step| step.name.as_str()).collect()
    };
    assert_eq!(names(|step| step.parent.is_some()), ["inner", "timer:1"]);
    assert_eq!(names(|step| step.has_failed() && step.is_caught), ["card"]);
    assert_eq!(names(|step| step.wait == Some(WaitKind::Backoff) && step.interrupted(None) == 1), ["once"]);
}

#[test]
async fn a_deployment_loses_the_setting_steps() {
    let queue = OldQueue::restore("0.2.0").await;
    queue.deploy("pinned", &[("code", Some(r#"{"steps":"same_version","timeout":"1m"}"#), None)]).await;
    drop(queue.upgrade().unwrap());
    let settings = queue.texts("SELECT settings FROM jobs__deployments WHERE type = 'pinned'").await;
    assert_eq!(settings, [r#"{"timeout":"1m"}"#]);
}
