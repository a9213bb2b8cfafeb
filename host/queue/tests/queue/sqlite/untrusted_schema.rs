//! Applications that set `PRAGMA trusted_schema = OFF`, as SQLite recommends.

use std::process::Command;

use jobq_queue::prelude::*;
use jobq_queue::sqlite::{TableName, schema};

use super::File;
use super::upgrade::saved_queue;

#[test]
fn the_schema_calls_no_json_function_that_an_older_sqlite_distrusts() {
    let schema = schema(&TableName::default());
    for line in schema.lines().filter(|line| !line.trim_start().starts_with("--")) {
        let code = line.replace("json_each(", "").replace("json_tree(", "");
        assert!(!["json_", "jsonb", "json(", "->"].iter().any(|call| code.contains(call)), "{line}");
    }
}

/// Debian 12's `sqlite3` is version 3.40, which distrusts the JSON functions.
#[test]
async fn the_systems_sqlite_reads_the_file_and_writes_only_valid_rows() {
    if Command::new("sqlite3").arg("-version").output().is_err() {
        jobq_harness::skip("sqlite3 isn't installed");
    }
    for file in [File::new(), saved_queue("schema-1"), saved_queue("0.4.0")] {
        file.store().index_tags(vec!["customer".to_owned()]).await.unwrap();
        let run = |sql: &str| {
            let sql = format!("PRAGMA busy_timeout = 60000; PRAGMA trusted_schema = OFF; {sql}");
            let output = Command::new("sqlite3").arg("-bail").arg(file.path()).arg(sql).output().unwrap();
            String::from_utf8(output.stderr).unwrap()
        };
        let valid = r#"
            CREATE TABLE orders (id); SELECT * FROM orders;
            INSERT INTO jobs (id, type, payload, tags) VALUES ('mine', 'work', '{"order": [1, 2]}', '{"customer": "42"}');
            INSERT INTO jobs__signals (seq, name, value) SELECT seq, 'go', ' "now" ' FROM jobs WHERE id = 'mine';
            INSERT INTO jobs__schedules (name, type, every_ms) VALUES ('mine', 'work', 1000);
            DELETE FROM jobs WHERE id = 'mine'"#;
        assert_eq!(run(valid), "");
        let error = run("INSERT INTO jobs (type, payload) VALUES ('work', '{''a'': 1}')");
        assert!(error.contains("malformed JSON"), "{error}");
        let error = run(r#"INSERT INTO jobs (type, tags) VALUES ('work', '{"a": 1}')"#);
        assert!(error.contains("tags must be a JSON object of strings"), "{error}");
    }
}
