//! Upgrades of the queues that released versions have saved.

use std::fs;

use jobq_harness::repository;
use jobq_queue::WriteContext;
use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenError, OpenMode, SqliteStore, TableName, schema};

use super::File;
use crate::migration::FORMATS;
use crate::store::job;

pub(crate) fn saved_queue(format: &str) -> File {
    let file = File::new();
    fs::copy(repository().join(format!("tests/support/upgrade/{format}/sqlite.db")), file.path()).unwrap();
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

pub(crate) fn texts(file: &File, query: &str) -> Vec<String> {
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

/// Sorts the columns of the jobs table in a list of definitions. Queues from before 0.1.0 have them in another order,
/// which only rebuilding the table could change.
fn with_sorted_columns(mut definitions: Vec<String>) -> Vec<String> {
    let jobs = definitions.iter_mut().find(|sql| sql.starts_with(r#"CREATETABLE"jobs"("#)).unwrap();
    let mut depth = 0;
    let mut quote = None;
    let is_separator = |character| {
        match character {
            _ if quote == Some(character) => quote = None,
            _ if quote.is_some() => {}
            '\'' | '"' => quote = Some(character),
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        character == ',' && depth == 1 && quote.is_none()
    };
    let mut columns: Vec<&str> = jobs.strip_suffix(")STRICT").unwrap().split(is_separator).collect();
    columns.sort_unstable();
    *jobs = columns.join("\n");
    definitions
}

#[test]
async fn a_new_queue_has_the_schema_of_an_upgraded_one() {
    let created = File::new();
    created.store().close().await;
    let expected = definitions(&created);
    assert!(expected.len() > 50, "{expected:#?}");
    let scripted = File::new();
    execute(&scripted, &schema(&TableName::default()));
    assert_eq!(definitions(&scripted), expected);

    let version = "SELECT version FROM jobq_queues";
    assert_eq!(number(&scripted, version), number(&created, version));
    for format in FORMATS {
        let upgraded = saved_queue(format);
        upgraded.store().close().await;
        let mut both = [definitions(&upgraded), expected.clone()];
        if format.starts_with("schema-") {
            both = both.map(with_sorted_columns);
        }
        for (found, expected) in both[0].iter().zip(&both[1]) {
            assert_eq!(found, expected, "{format}");
        }
        assert_eq!(both[0].len(), both[1].len(), "{format}");
        assert_eq!(number(&upgraded, version), number(&created, version));
        assert_eq!(texts(&upgraded, "PRAGMA integrity_check"), ["ok"], "{format}");
    }
}

#[test]
fn a_refused_queue_keeps_its_journal_mode() {
    let file = saved_queue("0.3.0");
    execute(&file, "UPDATE jobq_queues SET version = 17; PRAGMA journal_mode = delete");
    let before = fs::read(file.path()).unwrap();
    assert!(matches!(refused(&file), OpenError::Unreleased { version: 17, .. }));
    assert!(fs::read(file.path()).unwrap() == before);
}

#[test]
async fn the_application_keeps_its_rows_triggers_and_indexes() {
    for format in FORMATS {
        let file = saved_queue(format);
        execute(
            &file,
            "CREATE TABLE invoices (job INTEGER REFERENCES jobs (seq) ON DELETE CASCADE);
             INSERT INTO invoices VALUES (2);
             CREATE INDEX by_creation ON jobs (created_at);
             INSERT INTO jobs (seq, type) VALUES (99, 'work');
             DELETE FROM jobs WHERE seq = 99;
             CREATE TABLE audit (job INTEGER);
             CREATE TRIGGER audit AFTER INSERT ON jobs BEGIN INSERT INTO audit VALUES (new.seq); END",
        );

        file.store().enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
        assert_eq!(number(&file, "SELECT job FROM audit"), 100, "{format}: the trigger fires, and no `seq` is reused");
        assert_eq!(number(&file, "SELECT count(*) FROM invoices"), 1);
        execute(&file, "PRAGMA foreign_keys = on; DROP INDEX by_creation; DELETE FROM jobs WHERE seq = 2");
        assert_eq!(number(&file, "SELECT count(*) FROM invoices"), 0);
    }
}

#[test]
async fn objects_that_jobq_cannot_resolve_stop_no_migration() {
    for file in FORMATS.map(saved_queue).into_iter().chain([File::new()]) {
        file.add_unresolvable_objects();
        file.store().daemons().await.unwrap();
        assert_eq!(number(&file, "SELECT count(*) FROM sqlite_schema WHERE name IN ('report', 'users')"), 2);
    }
}

#[test]
async fn a_job_that_a_later_constraint_would_refuse_is_kept() {
    let file = saved_queue("schema-1");
    execute(&file, "INSERT INTO jobs (id, type, unique_key, status) VALUES ('odd', 'a b', '', 'dead')");
    let job = file.store().find(&jobq_queue::Id::stored("odd")).await.unwrap().unwrap();
    assert_eq!(job.job_type.as_str(), "a b");
    assert!(job.completed_at.is_some());
}

#[test]
fn the_upgrade_waits_until_older_daemons_have_stopped() {
    let file = saved_queue("0.3.0");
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
    let file = saved_queue("0.4.0");
    let keeps_the_log = file.external();
    let many = "INSERT INTO jobs (type) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000)
                SELECT 'work' FROM n";
    keeps_the_log.execute(many, []).unwrap();
    keeps_the_log.execute_batch("PRAGMA journal_mode = WAL; PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
    let _store = file.store();
    let pages_written: i64 = keeps_the_log.query_row("PRAGMA wal_checkpoint", [], |row| row.get(1)).unwrap();
    assert!((1..50).contains(&pages_written), "{pages_written}");
}
