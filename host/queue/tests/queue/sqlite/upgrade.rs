//! Upgrades of the queue that jobq 0.3.0 saved.

use std::fs;

use jobq_harness::repository;
use jobq_queue::WriteContext;
use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenError, OpenMode, SqliteStore, TableName, schema};

use super::File;
use crate::store::job;

pub(crate) fn queue_of_0_3_0() -> File {
    let file = File::new();
    fs::copy(repository().join("tests/support/upgrade/0.3.0/sqlite.db"), file.path()).unwrap();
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

/// Returns the SQL of each table, index and trigger, without comments and without the spaces outside of strings.
fn definitions(file: &File) -> Vec<String> {
    let definitions = texts(file, "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name");
    definitions.iter().map(|sql| without_layout(sql)).collect()
}

fn without_layout(sql: &str) -> String {
    let mut code = String::new();
    let mut is_in_string = false;
    for character in sql.lines().flat_map(|line| line.split("--").next().unwrap().chars()) {
        if character == '\'' {
            is_in_string = !is_in_string;
        }
        if is_in_string || !character.is_whitespace() {
            code.push(character);
        }
    }
    code
}

#[test]
async fn a_new_queue_has_the_schema_of_an_upgraded_one() {
    let upgraded = queue_of_0_3_0();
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
fn a_queue_from_before_0_3_0_is_refused_and_left_unchanged() {
    for journal_mode in ["delete", "wal"] {
        let file = queue_of_0_3_0();
        execute(&file, &format!("UPDATE jobq_queues SET version = 30; PRAGMA journal_mode = {journal_mode}"));
        let before = fs::read(file.path()).unwrap();

        for mode in [OpenMode::Create, OpenMode::Existing, OpenMode::ReadOnly] {
            let error = SqliteStore::open(file.options(), mode).map(drop).unwrap_err();
            assert!(matches!(error, OpenError::TooOld { version: 30, .. }), "{error}");
            assert!(error.to_string().contains("upgrade it with `jobq migrate` of jobq 0.3.0 first"), "{error}");
            assert!(fs::read(file.path()).unwrap() == before, "{journal_mode}, {mode:?}");
        }
        assert_eq!(texts(&file, "PRAGMA journal_mode"), [journal_mode]);
    }
}

#[test]
async fn the_application_keeps_its_rows_triggers_and_indexes() {
    let file = queue_of_0_3_0();
    execute(
        &file,
        "CREATE TABLE invoices (job INTEGER REFERENCES jobs (seq) ON DELETE CASCADE);
         INSERT INTO invoices VALUES (2);
         CREATE INDEX by_creation ON jobs (created_at);
         CREATE TABLE audit (job INTEGER);
         CREATE TRIGGER audit AFTER INSERT ON jobs BEGIN INSERT INTO audit VALUES (new.seq); END;
         DELETE FROM jobs WHERE seq = 12",
    );

    file.store().enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    assert_eq!(number(&file, "SELECT job FROM audit"), 13, "the trigger fires, and no `seq` is reused");
    assert_eq!(number(&file, "SELECT count(*) FROM invoices"), 1);
    execute(&file, "PRAGMA foreign_keys = on; DROP INDEX by_creation; DELETE FROM jobs WHERE seq = 2");
    assert_eq!(number(&file, "SELECT count(*) FROM invoices"), 0);
}

#[test]
async fn a_view_that_jobq_cannot_resolve_stops_no_migration() {
    for file in [queue_of_0_3_0(), File::new()] {
        execute(&file, "CREATE VIEW report AS SELECT * FROM table_of_an_extension");
        file.store().daemons().await.unwrap();
        assert_eq!(number(&file, "SELECT count(*) FROM sqlite_schema WHERE name = 'report'"), 1);
    }
}

#[test]
fn the_upgrade_waits_until_older_daemons_have_stopped() {
    let file = queue_of_0_3_0();
    execute(&file, "UPDATE jobs__daemons SET worker = 'old', seen_at = unixepoch() * 1000");
    let error = refused(&file).to_string();
    assert!(error.contains("while an older daemon is running: old\nhint: stop it first"), "{error}");
    assert_eq!(number(&file, "SELECT version FROM jobq_queues"), 31);

    execute(&file, "DELETE FROM jobs__daemons");
    drop(file.store());
    assert!(number(&file, "SELECT version FROM jobq_queues") > 31);
}

/// The changelog promises this. If a migration must rewrite a table, say so there, and in the upgrade guide.
#[test]
fn the_upgrade_rewrites_no_table() {
    let file = queue_of_0_3_0();
    let keeps_the_log = file.external();
    let many = "INSERT INTO jobs (type) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000)
                SELECT 'work' FROM n";
    keeps_the_log.execute(many, []).unwrap();
    keeps_the_log.execute_batch("PRAGMA journal_mode = WAL; PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
    let _store = file.store();
    let pages_written: i64 = keeps_the_log.query_row("PRAGMA wal_checkpoint", [], |row| row.get(1)).unwrap();
    assert!((1..50).contains(&pages_written), "{pages_written}");
}
