//! Upgrades of the queue that jobq 0.1.0 saved.

use std::fs;

use jobq_harness::repository;
use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenError, OpenMode, SqliteStore, TableName, schema};
use jobq_queue::{Id, Outcome};

use super::File;
use crate::store::job;
use crate::store::rules::check_attempt_from_before_the_upgrade;
use crate::{pushed_plugins, schema_outline};

/// Lists the tables, each followed by its columns, indexes and triggers.
const OUTLINE: &str = r#"
SELECT line FROM (
  SELECT tbl_name, 0 AS kind, 0 AS position, name AS line FROM sqlite_schema WHERE type = 'table'
  UNION ALL
  SELECT tbl_name, 1, cid, format('  %s %s%s', info.name, info.type, iif(info."notnull", ' NOT NULL', ''))
  FROM sqlite_schema AS object, pragma_table_info(object.name) AS info WHERE object.type = 'table'
  UNION ALL
  SELECT tbl_name, 2, 0, format('  %s %s', type, name) FROM sqlite_schema WHERE type <> 'table' AND sql IS NOT NULL
) WHERE tbl_name NOT GLOB 'sqlite_*' ORDER BY tbl_name, kind, position, line"#;

fn queue_of_0_1_0() -> File {
    let file = File::new();
    fs::copy(repository().join("tests/upgrade/0.1.0/sqlite.db"), file.path()).unwrap();
    // The file is a backup, so it isn't in WAL mode as a queue in use would be. It also has the report of a killed
    // daemon, which must not look recent whatever this machine's clock says.
    execute(&file, "PRAGMA journal_mode = wal; UPDATE jobs__daemons SET seen_at = 0");
    file
}

fn refused(file: &File) -> OpenError {
    SqliteStore::open(file.options(), OpenMode::Create).map(drop).unwrap_err()
}

fn execute(file: &File, sql: &str) {
    file.external().execute_batch(sql).unwrap();
}

fn number(file: &File, query: &str) -> i64 {
    file.external().query_row(query, [], |row| row.get(0)).unwrap()
}

fn texts(file: &File, query: &str) -> Vec<String> {
    let connection = file.external();
    let mut statement = connection.prepare(query).unwrap();
    statement.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
}

/// Returns the SQL of each table, index and trigger, without comments and indentation.
fn definitions(file: &File) -> Vec<String> {
    let mut definitions = texts(file, "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name");
    for definition in &mut definitions {
        let lines = definition.lines().map(|line| line.split("--").next().unwrap().trim());
        let code: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
        *definition = code.join("\n");
    }
    definitions
}

#[test]
async fn a_new_queue_has_the_schema_of_an_upgraded_one() {
    let upgraded = queue_of_0_1_0();
    upgraded.store().close().await;
    let expected = definitions(&upgraded);
    assert!(expected.len() > 50, "{expected:#?}");

    let created = File::new();
    created.store().close().await;
    let scripted = File::new();
    execute(&scripted, &schema(&TableName::default()));
    for file in [created, scripted] {
        let found = definitions(&file);
        for (found, expected) in found.iter().zip(&expected) {
            assert_eq!(found, expected);
        }
        assert_eq!(found.len(), expected.len());
        let version = "SELECT version FROM jobq_queues";
        assert_eq!(number(&file, version), number(&upgraded, version));
    }
}

#[test]
fn the_outline_of_the_schema_is_current() {
    let file = File::new();
    execute(&file, &schema(&TableName::default()));
    schema_outline::check("sqlite", &texts(&file, OUTLINE));
}

#[test]
fn a_queue_from_before_0_1_0_is_refused_and_left_unchanged() {
    let file = queue_of_0_1_0();
    execute(&file, "UPDATE jobq_queues SET version = 22");
    let before = fs::read(file.path()).unwrap();

    let error = refused(&file);
    assert!(matches!(error, OpenError::TooOld { version: 22, .. }), "{error}");
    assert!(error.to_string().contains("open it once with jobq 0.1.0"), "{error}");
    assert!(fs::read(file.path()).unwrap() == before);
}

#[test]
async fn the_application_keeps_its_rows_triggers_and_indexes() {
    let file = queue_of_0_1_0();
    execute(
        &file,
        "CREATE TABLE invoices (job INTEGER REFERENCES jobs (seq) ON DELETE CASCADE);
         INSERT INTO invoices VALUES (2);
         CREATE INDEX by_creation ON jobs (created_at);
         CREATE TABLE audit (job INTEGER);
         CREATE TRIGGER audit AFTER INSERT ON jobs BEGIN INSERT INTO audit VALUES (new.seq); END;
         DELETE FROM jobs WHERE seq = 11",
    );

    file.store().enqueue(vec![job("work")]).await.unwrap();
    assert_eq!(number(&file, "SELECT job FROM audit"), 12, "the trigger fires, and no `seq` is reused");
    assert_eq!(number(&file, "SELECT count(*) FROM invoices"), 1);
    execute(&file, "PRAGMA foreign_keys = on; DROP INDEX by_creation; DELETE FROM jobs WHERE seq = 2");
    assert_eq!(number(&file, "SELECT count(*) FROM invoices"), 0);
}

#[test]
async fn a_view_that_jobq_cannot_resolve_stops_no_migration() {
    for file in [queue_of_0_1_0(), File::new()] {
        execute(&file, "CREATE VIEW report AS SELECT * FROM table_of_an_extension");
        file.store().daemons().await.unwrap();
        assert_eq!(number(&file, "SELECT count(*) FROM sqlite_schema WHERE name = 'report'"), 1);
    }
}

#[test]
async fn attempts_that_were_given_back_become_requeued() {
    let give_back = "UPDATE jobs__attempts SET outcome = 'given_back' WHERE seq = 3";
    let file = queue_of_0_1_0();
    execute(&file, give_back);
    let id = Id::stored(&texts(&file, "SELECT id FROM jobs WHERE seq = 3")[0]);

    let store = file.store();
    assert_eq!(store.attempts(&id).await.unwrap()[0].outcome, Outcome::Requeued);
    assert_eq!(texts(&file, "SELECT outcome FROM jobs__attempts WHERE seq = 3"), ["requeued"]);

    // A 0.1.0 daemon that the upgrade didn't notice can still write the outcome's old name.
    execute(&file, give_back);
    assert_eq!(store.attempts(&id).await.unwrap()[0].outcome, Outcome::Requeued);
}

#[test]
async fn a_version_on_trial_that_has_completed_a_job_has_passed() {
    let file = queue_of_0_1_0();
    execute(
        &file,
        "DELETE FROM jobs__versions;
         INSERT INTO jobs__versions (type, digest, activated_at, state, since, good)
         VALUES ('proven', zeroblob(32), 0, 'trial', 0, 1), ('unproven', zeroblob(32), 0, 'trial', 0, 0)",
    );
    let versions = file.store().versions().await.unwrap();
    let states: Vec<_> = versions.iter().map(|version| version.state.as_str()).collect();
    assert_eq!(states, ["good", "trial"]);
}

#[test]
fn the_upgrade_waits_until_older_daemons_have_stopped() {
    let file = queue_of_0_1_0();
    execute(&file, "UPDATE jobs__daemons SET worker = 'old', seen_at = unixepoch() * 1000");
    let error = refused(&file).to_string();
    assert!(error.contains("while an older daemon is running: old\nhint: stop it first"), "{error}");
    assert_eq!(number(&file, "SELECT version FROM jobq_queues"), 23);

    execute(&file, "DELETE FROM jobs__daemons");
    drop(file.store());
    assert!(number(&file, "SELECT version FROM jobq_queues") > 23);
}

#[test]
async fn a_running_attempt_gets_the_rules_of_the_first_daemon_that_has_its_type() {
    for has_type in [true, false] {
        let file = queue_of_0_1_0();
        execute(&file, "UPDATE jobs SET lease_until = 0 WHERE status = 'running'");
        check_attempt_from_before_the_upgrade(&*file.store(), has_type).await;
    }
}

#[test]
async fn pushed_plugins_become_deployments() {
    let file = queue_of_0_1_0();
    execute(&file, &pushed_plugins::insert(|hex| format!("x'{hex}'"), |time| time.as_millis().to_string()));
    pushed_plugins::check_deployed(&*file.store()).await;
}
