//! Upgrades of older schemas.

use std::path::Path;

use jobq_harness::old_schema;
use jobq_queue::sqlite::{OpenError, OpenMode, QueueOptions, SqliteStore};
use rusqlite::Connection;

fn open(file: &Path) -> Result<SqliteStore, OpenError> {
    SqliteStore::open(QueueOptions::new(file.to_owned()), OpenMode::Create)
}

/// Returns the definition of each object, without comments and white space.
fn definitions(file: &Path) -> Vec<String> {
    let connection = Connection::open(file).unwrap();
    let mut objects = connection.prepare("SELECT sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY name").unwrap();
    let code = |sql: String| sql.lines().flat_map(|line| line.split("--").next().unwrap().split_whitespace()).collect();
    objects.query_map([], |row| row.get(0).map(code)).unwrap().map(Result::unwrap).collect()
}

#[test]
fn an_upgraded_queue_has_the_schema_of_a_new_one_except_for_its_payload_column() {
    let directory = tempfile::tempdir().unwrap();
    let [old, new] = ["old.db", "new.db"].map(|name| directory.path().join(name));
    Connection::open(&old).unwrap().execute_batch(old_schema::SQLITE).unwrap();
    drop((open(&old).unwrap(), open(&new).unwrap()));
    let payload =
        r#",payloadTEXTNOTNULLDEFAULT'{}'CONSTRAINT"payloadmustbeJSONtextwithoutNUL"CHECK(json_valid(payload)AND"#;
    let [upgraded, created] =
        [(&old, "instr(payload,char(0))=0)"), (&new, "printf('%s',payload)=payload)")].map(|(file, check)| {
            let without_payload = |sql: String| {
                if sql.starts_with(r#"CREATETABLE"jobs"("#) {
                    sql.replace(&format!("{payload}{check}"), "")
                } else {
                    sql
                }
            };
            definitions(file).into_iter().map(without_payload).collect::<Vec<_>>()
        });
    assert_eq!(upgraded.len(), created.len());
    upgraded.iter().zip(&created).for_each(|(upgraded, created)| assert_eq!(upgraded, created));
}

#[test]
fn a_queue_that_is_too_old_is_refused_and_left_untouched() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("queue.db");
    let script = format!("PRAGMA journal_mode = wal; {} UPDATE jobq_queues SET version = 15", old_schema::SQLITE);
    Connection::open(&file).unwrap().execute_batch(&script).unwrap();
    let before = std::fs::read(&file).unwrap();
    assert!(matches!(open(&file), Err(OpenError::TooOld { version: 15, .. })));
    assert!(std::fs::read(&file).unwrap() == before);
}
