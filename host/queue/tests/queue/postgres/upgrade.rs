//! Upgrades of the queues that released versions have saved, and daemons of different versions on one queue.

use std::assert_matches;
use std::fs;

use jobq_harness::{postgres, repository};
use jobq_queue::postgres::{OpenError, PostgresOptions, PostgresStore, schema};
use jobq_queue::prelude::*;
use jobq_queue::{OpenMode, Store, WriteContext};
use tokio_postgres::Client;

use super::external::connect;
use super::plans::run_every_operation;
use super::{options, url};
use crate::migration::FORMATS;
use crate::store::job;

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

/// Loads the saved queue of a format into the schema of `options`.
pub(super) fn restore(format: &str, options: &PostgresOptions) {
    let dump = fs::read_to_string(repository().join(format!("tests/support/upgrade/{format}/postgres.sql"))).unwrap();
    let name = options.schema.as_str();
    let dump = dump.replace(&format!("release_{}", format.replace(['.', '-'], "_")), name);
    // The dump has the report of a killed daemon, which must not look recent whatever this machine's clock says.
    let script = format!("{dump} UPDATE {name}.jobs__daemons SET seen_at = 'epoch'");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, script).unwrap();
    let output = postgres::psql().args([url(), "--set=ON_ERROR_STOP=1", "--file"]).arg(file.path()).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Returns the saved queue of a format, and a connection that has the queue's schema as its search path.
pub(crate) async fn saved_queue(format: &str) -> (PostgresOptions, Client) {
    let options = options();
    restore(format, &options);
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

/// Returns the sorted definitions of the queue's objects, without the name of its schema and the comments in functions.
async fn definitions(options: &PostgresOptions) -> Vec<String> {
    let name = options.schema.as_str();
    let mut definitions = Vec::new();
    for row in connect(url(), "jobq").await.query(DEFINITIONS, &[&name]).await.unwrap() {
        let definition = row.get::<_, &str>(0).replace(&format!("\"{name}\"."), "").replace(&format!("{name}."), "");
        let code: Vec<&str> = definition.lines().filter(|line| !line.trim_start().starts_with("--")).collect();
        definitions.push(code.join("\n"));
    }
    definitions.sort();
    definitions
}

#[test]
async fn a_new_queue_has_the_schema_of_an_upgraded_one() {
    let created = options();
    open(&created).unwrap();
    let expected = definitions(&created).await;
    assert!(expected.len() > 300, "{expected:#?}");

    let admin = connect(url(), "jobq").await;
    let scripted = options();
    admin.batch_execute(&schema(&scripted)).await.unwrap();
    let mut queues = vec![("scripted", scripted)];
    for format in &FORMATS[1..] {
        let opened = options();
        restore(format, &opened);
        open(&opened).unwrap();
        let scripted = options();
        restore(format, &scripted);
        admin.batch_execute(&schema(&scripted)).await.unwrap();
        queues.extend([(*format, opened), (*format, scripted)]);
    }
    for (format, options) in queues {
        let found = definitions(&options).await;
        for (found, expected) in found.iter().zip(&expected) {
            assert_eq!(found, expected, "{format}");
        }
        assert_eq!(found.len(), expected.len(), "{format}");
        let differing = format!(
            "SELECT count(*) FROM (TABLE {}.jobq_queues EXCEPT TABLE {}.jobq_queues) AS row",
            created.schema, options.schema
        );
        assert_eq!(number(&admin, &differing).await, 0);
    }
}

#[test]
async fn the_printed_sql_refuses_a_version_that_was_never_released() {
    let (options, admin) = saved_queue("0.3.0").await;
    admin.batch_execute("UPDATE jobq_queues SET version = 17").await.unwrap();
    let error = admin.batch_execute(&schema(&options)).await.unwrap_err();
    assert!(error.as_db_error().unwrap().message().contains("version 17, which no release"), "{error:?}");
}

#[test]
async fn the_daemons_role_gets_the_new_tables_and_the_applications_role_does_not() {
    let (options, admin) = saved_queue("schema-16").await;
    let name = &options.schema;
    let roles = format!(
        "CREATE ROLE daemon_{name}; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {name} TO daemon_{name};
         CREATE ROLE app_{name}; GRANT SELECT ON jobs, jobs__attempts, jobs__steps TO app_{name}"
    );
    admin.batch_execute(&roles).await.unwrap();
    open(&options).unwrap();

    let tables = "SELECT count(*) FROM pg_class WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r'";
    let allowed = |role, privilege| format!("{tables} AND has_table_privilege('{role}_{name}', oid, '{privilege}')");
    assert_eq!(number(&admin, &allowed("daemon", "DELETE")).await, number(&admin, tables).await);
    assert_eq!(number(&admin, &allowed("app", "SELECT")).await, 3);
}

#[test]
async fn an_upgrade_whose_session_is_killed_can_be_repeated() {
    let (options, admin) = saved_queue("schema-16").await;
    let before = definitions(&options).await;
    // Only the last migration updates a schedule with this time, so the others have run when the session ends.
    let trap = "
        CREATE FUNCTION crash() RETURNS trigger LANGUAGE plpgsql
          AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()); PERFORM pg_sleep(60); RETURN new; END';
        UPDATE jobs__schedules SET next_at = 'infinity';
        CREATE TRIGGER crash BEFORE UPDATE OF next_at ON jobs__schedules FOR EACH ROW EXECUTE FUNCTION crash()";
    admin.batch_execute(trap).await.unwrap();
    open(&options).map(drop).unwrap_err();

    admin.batch_execute("DROP FUNCTION crash CASCADE").await.unwrap();
    assert_eq!(definitions(&options).await, before);
    open(&options).unwrap().enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
}

#[test]
async fn the_application_keeps_its_rows_triggers_and_indexes() {
    let (options, admin) = saved_queue("0.3.0").await;
    let application = "
        CREATE TABLE invoices (job bigint REFERENCES jobs (seq) ON DELETE CASCADE);
        INSERT INTO invoices VALUES (2);
        CREATE INDEX by_creation ON jobs (created_at);
        CREATE TABLE audit (job bigint);
        CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT
          AS 'BEGIN INSERT INTO audit VALUES (new.seq); RETURN new; END';
        CREATE TRIGGER audit AFTER INSERT ON jobs FOR EACH ROW EXECUTE FUNCTION audit();
        DELETE FROM jobs WHERE seq = 12";
    admin.batch_execute(application).await.unwrap();

    open(&options).unwrap().enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    assert_eq!(number(&admin, "SELECT job FROM audit").await, 13, "the trigger fires, and no `seq` is reused");
    assert_eq!(number(&admin, "SELECT count(*) FROM invoices").await, 1);
    admin.batch_execute("DROP INDEX by_creation; DELETE FROM jobs WHERE seq = 2").await.unwrap();
    assert_eq!(number(&admin, "SELECT count(*) FROM invoices").await, 0);
}

#[test]
async fn the_upgrade_waits_until_older_daemons_have_stopped() {
    let (options, admin) = saved_queue("0.3.0").await;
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
        assert_eq!(number(&admin, "SELECT version FROM jobq_queues").await, 19);
    }

    admin.batch_execute("DELETE FROM jobs__daemons").await.unwrap();
    open(&options).unwrap();
    let compatible_with = number(&admin, "SELECT compatible_with FROM jobq_queues").await;
    assert!(compatible_with > 19, "a daemon of 0.3.0 must not start again");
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
    restore("0.3.0", &options);
    let reads = || PostgresStore::open(options.clone(), OpenMode::ReadOnly).map(drop);
    assert_matches!(reads(), Err(OpenError::Older { .. }));
    admin.batch_execute(&sql).await.unwrap();
    reads().unwrap();
    admin.batch_execute(&sql).await.unwrap();
    admin.batch_execute(&format!("DELETE FROM {}.jobs", options.schema)).await.unwrap();
    let store = PostgresStore::open(options, OpenMode::Existing).unwrap();
    run_every_operation(&store).await;
}

/// Opens a transaction that locks the queue's tables as `pg_dump` does.
async fn reader(options: &PostgresOptions) -> Client {
    let reader = connect(url(), "jobq").await;
    let schema = &options.schema;
    let lock = format!(
        "SET application_name = 'nightly dump';
         BEGIN; LOCK TABLE {schema}.jobs, {schema}.jobs__after, {schema}.jobs__changed_parents IN ACCESS SHARE MODE"
    );
    reader.batch_execute(&lock).await.unwrap();
    reader
}

#[test]
async fn the_application_keeps_writing_while_the_upgrade_waits_for_a_reader() {
    let (options, admin) = saved_queue("0.3.0").await;
    let reader = reader(&options).await;
    let upgrade = tokio::task::spawn_blocking(move || open(&options).map(drop));
    let waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'jobs__changed_parents'::regclass";
    while number(&admin, waiting).await == 0 {
        assert!(!upgrade.is_finished());
    }

    let dependent = "
        WITH new AS (INSERT INTO jobs (type) VALUES ('work'), ('work') RETURNING seq)
        INSERT INTO jobs__after (seq, parent) SELECT max(seq), min(seq) FROM new";
    admin.batch_execute(dependent).await.unwrap();
    reader.batch_execute("COMMIT").await.unwrap();
    upgrade.await.unwrap().unwrap();
}

#[test]
async fn an_upgrade_that_gives_up_names_what_blocks_it() {
    let (options, admin) = saved_queue("0.3.0").await;
    let reader = reader(&options).await;
    let process = number(&reader, "SELECT pg_backend_pid()::bigint").await;
    let error = admin.batch_execute(&format!("SET lock_timeout = 1; {}", schema(&options))).await.unwrap_err();
    let message = error.as_db_error().unwrap().message();
    assert!(message.contains(&format!("process {process} ")) && message.contains("'nightly dump'"), "{message}");
}

/// The changelog promises this. If a migration must rewrite a table, say so there, and in the upgrade guide.
#[test]
async fn the_upgrade_rewrites_no_table() {
    let (options, admin) = saved_queue("0.4.0").await;
    let versions = "
        SELECT (SELECT sum(xmin::text::bigint) FROM jobs)::bigint + sum(relfilenode::bigint)::bigint FROM pg_class
        WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r' AND relname <> 'jobs__aliases'";
    let before = number(&admin, versions).await;
    open(&options).unwrap();
    assert_eq!(number(&admin, versions).await, before);
}

#[test]
async fn a_trigger_that_stops_an_upgrade_is_named() {
    let (options, admin) = saved_queue("0.4.0").await;
    let trigger = "
        CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM missing; END';
        CREATE TRIGGER audit AFTER UPDATE ON jobs EXECUTE FUNCTION audit()";
    admin.batch_execute(trigger).await.unwrap();
    let error = PostgresStore::open(options, OpenMode::Existing).map(drop).unwrap_err().to_string();
    assert!(error.contains("\"missing\" does not exist") && error.contains("audit()"), "{error}");
}
