//! The SQL that creates a queue named `jobs` as earlier versions of jobq did.

use crate::repository;

/// The oldest SQLite schema that can be upgraded.
pub const SQLITE: &str = include_str!("../../schemas/sqlite_16.sql");

/// Returns the script for a version of the PostgreSQL schema.
///
/// # Panics
/// If the migrations can't be read.
pub fn postgres(schema: &str, version: usize) -> String {
    let directory = repository().join("host/queue/src/postgres/migrations");
    let mut files: Vec<_> = directory.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    let sql: String = files[..version].iter().map(|file| std::fs::read_to_string(file).unwrap()).collect();
    let tables = sql.replace("\"jobs", &format!("{schema}.\"jobs")).replace("{jobs}", "jobs");
    format!(
        "{tables}
         CREATE TABLE {schema}.jobq_queues (table_name text PRIMARY KEY, version bigint NOT NULL);
         INSERT INTO {schema}.jobq_queues VALUES ('jobs', {version});"
    )
}
