//! Upgrades of the queue that jobq 0.1.0 saved, and daemons of different versions on one queue.

use std::fs;

use jobq_harness::{postgres, repository};
use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore, schema};
use jobq_queue::prelude::*;
use jobq_queue::{Id, OpenMode, Outcome, Store};
use tokio_postgres::Client;

use super::external::connect;
use super::plans::run_every_operation;
use super::{options, url};
use crate::store::job;
use crate::store::rules::check_attempt_from_before_the_upgrade;
use crate::{pushed_plugins, schema_outline};

/// Describes every object in the schema `$1`, with one row for each.
const DEFINITIONS: &str = "
WITH class AS (SELECT * FROM pg_class WHERE relnamespace = $1::text::regnamespace)
SELECT format('relation %s %s %s %s', relname, relkind, reloptions, relacl) FROM class
UNION ALL
SELECT format('column %s %s %s', relname, row_number() OVER (PARTITION BY attrelid ORDER BY attnum), (attname,
    format_type(atttypid, atttypmod), attcollation::regcollation, attnotnull, attidentity, pg_get_expr(adbin, adrelid), attacl))
FROM class JOIN pg_attribute ON attrelid = class.oid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped
UNION ALL
SELECT format('constraint %s %s %s', relname, conname, pg_get_constraintdef(pg_constraint.oid, true))
FROM class JOIN pg_constraint ON conrelid = class.oid WHERE contype <> 'n'
UNION ALL
SELECT format('sequence %s %s', relname, (seqtypid, seqstart, seqincrement, seqmin, seqmax, seqcache, seqcycle))
FROM class JOIN pg_sequence ON seqrelid = class.oid
UNION ALL
SELECT pg_get_indexdef(oid, 0, true) FROM class WHERE relkind = 'i'
UNION ALL
SELECT format('%s %s', pg_get_triggerdef(pg_trigger.oid, true), tgenabled) FROM class JOIN pg_trigger ON tgrelid = class.oid
UNION ALL
SELECT format('%s %s', pg_get_functiondef(oid), proacl) FROM pg_proc WHERE pronamespace = $1::text::regnamespace";

/// Lists the tables in the schema `$1`, each followed by its columns, indexes and triggers.
const OUTLINE: &str = "
WITH class AS (SELECT * FROM pg_class WHERE relnamespace = $1::text::regnamespace AND relkind = 'r')
SELECT line FROM (
  SELECT relname, 0, 0, relname::text FROM class
  UNION ALL
  SELECT relname, 1, attnum, format('  %s %s%s', attname, format_type(atttypid, NULL), CASE WHEN attnotnull THEN ' NOT NULL' END)
  FROM class JOIN pg_attribute ON attrelid = class.oid WHERE attnum > 0 AND NOT attisdropped
  UNION ALL
  SELECT relname, 2, 0, format('  index %s', indexrelid::regclass) FROM class JOIN pg_index ON indrelid = class.oid
  UNION ALL
  SELECT relname, 3, 0, format('  trigger %s', tgname) FROM class JOIN pg_trigger ON tgrelid = class.oid
) AS outline (relname, kind, position, line) ORDER BY relname, kind, position, line";

/// Changes that a later version may make to the tables while older daemons are running.
const LATER: &str = "
ALTER TABLE queue.jobs ADD COLUMN later text, ADD COLUMN later_default bigint NOT NULL DEFAULT 7;
ALTER TABLE queue.jobs__attempts ADD COLUMN later text;
ALTER TABLE queue.jobs__types ADD COLUMN later text;
ALTER TABLE queue.jobs__daemons ADD COLUMN later text;
CREATE TABLE queue.jobs__later (seq bigint PRIMARY KEY);
CREATE INDEX jobs_later ON queue.jobs (later) WHERE later IS NOT NULL;
UPDATE queue.jobq_queues SET version = version + 1, compatible_with = version - OLDER";

/// Migrates the queue as the next schema version might. This version of jobq still works on the result if `older` is 0,
/// but not if it is -1.
async fn migrate(admin: &Client, options: &PostgresOptions, older: i64) {
    let sql = LATER.replace("queue.", &format!("{}.", options.schema)).replace("OLDER", &older.to_string());
    admin.batch_execute(&sql).await.unwrap();
}

/// Loads the queue that jobq 0.1.0 saved into the schema of `options`.
pub(super) fn restore_0_1_0(options: &PostgresOptions) {
    let dump = fs::read_to_string(repository().join("tests/upgrade/0.1.0/postgres.sql")).unwrap();
    let name = options.schema.as_str();
    // The dump has the report of a killed daemon, which must not look recent whatever this machine's clock says.
    let script = format!("{} UPDATE {name}.jobs__daemons SET seen_at = 'epoch'", dump.replace("release_0_1_0", name));
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, script).unwrap();
    let output = postgres::psql().args([url(), "--set=ON_ERROR_STOP=1", "--file"]).arg(file.path()).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Returns a queue of jobq 0.1.0, and a connection that has the queue's schema as its search path.
async fn queue_of_0_1_0() -> (PostgresOptions, Client) {
    let options = options();
    restore_0_1_0(&options);
    let admin = connect(url(), "jobq").await;
    admin.batch_execute(&format!("SET search_path = {}", options.schema)).await.unwrap();
    (options, admin)
}

fn open(options: &PostgresOptions) -> Result<PostgresStore, OpenError> {
    PostgresStore::open(options.clone(), OpenMode::Create)
}

async fn number(admin: &Client, query: &str) -> i64 {
    admin.query_one(query, &[]).await.unwrap().get(0)
}

/// Runs a query on the catalog, and returns its rows without the name of the queue's schema.
async fn describe(options: &PostgresOptions, query: &str) -> Vec<String> {
    let name = options.schema.as_str();
    let rows = connect(url(), "jobq").await.query(query, &[&name]).await.unwrap();
    let unqualified = |text: &str| text.replace(&format!("\"{name}\"."), "").replace(&format!("{name}."), "");
    rows.iter().map(|row| unqualified(row.get(0))).collect()
}

/// Returns the sorted definitions of the queue's objects, without the comments in their functions.
async fn definitions(options: &PostgresOptions) -> Vec<String> {
    let mut definitions = describe(options, DEFINITIONS).await;
    for definition in &mut definitions {
        let code: Vec<&str> = definition.lines().filter(|line| !line.trim_start().starts_with("--")).collect();
        *definition = code.join("\n");
    }
    definitions.sort();
    definitions
}

#[test]
async fn a_new_queue_has_the_schema_of_an_upgraded_one() {
    let (upgraded, admin) = queue_of_0_1_0().await;
    open(&upgraded).unwrap();
    let expected = definitions(&upgraded).await;
    assert!(expected.len() > 300, "{expected:#?}");

    let created = options();
    open(&created).unwrap();
    let scripted = options();
    admin.batch_execute(&schema(&scripted)).await.unwrap();
    for options in [created, scripted] {
        let found = definitions(&options).await;
        for (found, expected) in found.iter().zip(&expected) {
            assert_eq!(found, expected);
        }
        assert_eq!(found.len(), expected.len());
        let differing =
            format!("SELECT count(*) FROM (TABLE jobq_queues EXCEPT TABLE {}.jobq_queues) AS row", options.schema);
        assert_eq!(number(&admin, &differing).await, 0);
    }
}

#[test]
async fn the_outline_of_the_schema_is_current() {
    let options = options();
    open(&options).unwrap();
    schema_outline::check("postgres", &describe(&options, OUTLINE).await);
}

#[test]
async fn a_queue_from_before_0_1_0_is_refused_and_left_unchanged() {
    let (options, admin) = queue_of_0_1_0().await;
    let downgrade = "UPDATE jobq_queues SET version = 10; ALTER TABLE jobq_queues DROP COLUMN compatible_with";
    admin.batch_execute(downgrade).await.unwrap();
    let before = definitions(&options).await;

    let error = open(&options).map(drop).unwrap_err();
    assert!(matches!(error, OpenError::TooOld { version: 10, .. }), "{error}");
    assert!(error.to_string().contains("open it once with jobq 0.1.0"), "{error}");

    let error = connect(url(), "jobq").await.batch_execute(&schema(&options)).await.unwrap_err();
    assert!(error.as_db_error().unwrap().message().contains("older than jobq 0.1.0"), "{error:?}");

    assert_eq!(number(&admin, "SELECT version FROM jobq_queues").await, 10);
    assert_eq!(definitions(&options).await, before);
}

#[test]
async fn the_application_keeps_its_rows_triggers_and_indexes() {
    let (options, admin) = queue_of_0_1_0().await;
    let application = "
        CREATE TABLE invoices (job bigint REFERENCES jobs (seq) ON DELETE CASCADE);
        INSERT INTO invoices VALUES (2);
        CREATE INDEX by_creation ON jobs (created_at);
        CREATE TABLE audit (job bigint);
        CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT
          AS 'BEGIN INSERT INTO audit VALUES (new.seq); RETURN new; END';
        CREATE TRIGGER audit AFTER INSERT ON jobs FOR EACH ROW EXECUTE FUNCTION audit();
        DELETE FROM jobs WHERE seq = 11";
    admin.batch_execute(application).await.unwrap();

    open(&options).unwrap().enqueue(vec![job("work")]).await.unwrap();
    assert_eq!(number(&admin, "SELECT job FROM audit").await, 12, "the trigger fires, and no `seq` is reused");
    assert_eq!(number(&admin, "SELECT count(*) FROM invoices").await, 1);
    admin.batch_execute("DROP INDEX by_creation; DELETE FROM jobs WHERE seq = 2").await.unwrap();
    assert_eq!(number(&admin, "SELECT count(*) FROM invoices").await, 0);
}

#[test]
async fn attempts_that_were_given_back_become_requeued() {
    let give_back = "UPDATE jobs__attempts SET outcome = 'given_back' WHERE seq = 3";
    let (options, admin) = queue_of_0_1_0().await;
    admin.batch_execute(give_back).await.unwrap();
    let id = Id::stored(admin.query_one("SELECT id FROM jobs WHERE seq = 3", &[]).await.unwrap().get(0));

    let store = open(&options).unwrap();
    assert_eq!(store.attempts(&id).await.unwrap()[0].outcome, Outcome::Requeued);
    assert_eq!(number(&admin, "SELECT seq FROM jobs__attempts WHERE outcome = 'requeued'").await, 3);

    // A 0.1.0 daemon that the upgrade didn't notice can still write the outcome's old name.
    admin.batch_execute(give_back).await.unwrap();
    assert_eq!(store.attempts(&id).await.unwrap()[0].outcome, Outcome::Requeued);
}

#[test]
async fn a_version_on_trial_that_has_completed_a_job_has_passed() {
    let (options, admin) = queue_of_0_1_0().await;
    let on_trial = "DELETE FROM jobs__versions;
         INSERT INTO jobs__versions (type, digest, activated_at, state, since, good)
         VALUES ('proven', sha256(''), now(), 'trial', now(), 1), ('unproven', sha256(''), now(), 'trial', now(), 0)";
    admin.batch_execute(on_trial).await.unwrap();
    let versions = open(&options).unwrap().versions().await.unwrap();
    let states: Vec<_> = versions.iter().map(|version| version.state.as_str()).collect();
    assert_eq!(states, ["good", "trial"]);
}

#[test]
async fn the_upgrade_waits_until_older_daemons_have_stopped() {
    let (options, admin) = queue_of_0_1_0().await;
    let has_a_session = "SELECT pg_advisory_lock_shared(1785684598, session_key::int) FROM jobs__daemons";
    let is_reconnecting = "SELECT pg_advisory_unlock_all(); UPDATE jobs__daemons SET seen_at = now()";
    let is_behind_a_pooler = "UPDATE jobs__daemons SET session_key = NULL";
    admin
        .batch_execute(&format!("UPDATE jobs__daemons SET worker = 'old', session_key = {}", fastrand::i32(0..)))
        .await
        .unwrap();
    for daemon in [has_a_session, is_reconnecting, is_behind_a_pooler] {
        admin.batch_execute(daemon).await.unwrap();
        let error = open(&options).map(drop).unwrap_err().to_string();
        assert!(error.contains("while an older daemon is running: old\nhint: stop it first"), "{daemon}: {error}");
        assert_eq!(number(&admin, "SELECT version FROM jobq_queues").await, 11);
    }

    admin.batch_execute("DELETE FROM jobs__daemons").await.unwrap();
    open(&options).unwrap();
    let compatible_with = number(&admin, "SELECT compatible_with FROM jobq_queues").await;
    assert!(compatible_with > 11, "a daemon of 0.1.0 must not start again");
}

#[test]
async fn daemons_work_on_while_a_newer_one_migrates_the_tables() {
    let options = options();
    let admin = connect(url(), "jobq").await;
    let running = PostgresStore::open(options.clone(), OpenMode::Create).unwrap();
    run_every_operation(&running).await;
    migrate(&admin, &options, 0).await;
    run_every_operation(&running).await;
    // A daemon may also restart before its host has been upgraded.
    let restarted = PostgresStore::open(options, OpenMode::Create).unwrap();
    run_every_operation(&restarted).await;
}

#[test]
async fn tables_that_a_newer_version_has_changed_permanently_are_refused() {
    let options = options();
    let admin = connect(url(), "jobq").await;
    PostgresStore::open(options.clone(), OpenMode::Create).unwrap().close().await;
    migrate(&admin, &options, -1).await;
    let refused = PostgresStore::open(options, OpenMode::Create).map(drop).unwrap_err();
    let OpenError::Newer { version, compatible_with, known, .. } = refused else { panic!("{refused}") };
    assert_eq!((version, compatible_with), (known + 1, known + 1));
}

#[test]
async fn the_printed_sql_brings_an_older_queue_up_to_date() {
    let options = options();
    let admin = connect(url(), "jobq").await;
    let sql = schema(&options);
    restore_0_1_0(&options);
    let reads = || PostgresStore::open(options.clone(), OpenMode::ReadOnly).map(drop);
    assert!(matches!(reads(), Err(OpenError::Older { .. })));
    admin.batch_execute(&sql).await.unwrap();
    reads().unwrap();
    admin.batch_execute(&sql).await.unwrap();
    admin.batch_execute(&format!("DELETE FROM {}.jobs", options.schema)).await.unwrap();
    let store = PostgresStore::open(options, OpenMode::Existing).unwrap();
    run_every_operation(&store).await;
}

#[test]
async fn a_running_attempt_gets_the_rules_of_the_first_daemon_that_has_its_type() {
    for has_type in [true, false] {
        let (options, admin) = queue_of_0_1_0().await;
        admin.batch_execute("UPDATE jobs SET lease_until = 'epoch' WHERE status = 'running'").await.unwrap();
        check_attempt_from_before_the_upgrade(&open(&options).unwrap(), has_type).await;
    }
}

#[test]
async fn pushed_plugins_become_deployments() {
    let (options, admin) = queue_of_0_1_0().await;
    let insert = pushed_plugins::insert(|hex| format!("decode('{hex}', 'hex')"), |time| format!("'{time}'"));
    admin.batch_execute(&insert).await.unwrap();
    pushed_plugins::check_deployed(&open(&options).unwrap()).await;
}
