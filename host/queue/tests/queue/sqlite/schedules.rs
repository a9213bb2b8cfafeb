//! Schedules that other programs write by SQL.

use jobq_queue::prelude::*;
use jobq_queue::{Schedule, ScheduleSpec, Store};
use rusqlite::Connection;

use super::File;

async fn schedules(store: &impl Store) -> Vec<Schedule> {
    store.schedules().await.unwrap().all
}

fn next_at(external: &Connection) -> Option<i64> {
    external.query_row("SELECT next_at FROM jobs__schedules", [], |row| row.get(0)).unwrap()
}

#[test]
async fn a_row_needs_a_name_a_type_and_its_times() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    external.execute("INSERT INTO jobs__schedules (name, type, every_ms) VALUES ('a', 'work', 60000)", []).unwrap();
    let spec = ScheduleSpec {
        name: "a".into(),
        job_type: "work".into(),
        payload: "{}".into(),
        cron: None,
        every_ms: Some(60_000),
        zone: "UTC".into(),
        missed: "last".into(),
        overlap: "allow".into(),
        jitter_ms: 0,
    };
    let name = spec.name.clone();
    let row = Schedule {
        spec,
        is_from_settings: false,
        deployed_with: None,
        next_at: None,
        last_at: None,
        paused_at: None,
        error: None,
    };
    assert_eq!(schedules(&*store).await, [row]);
    store.set_schedules(vec![], vec![name]).await.unwrap();
    assert_eq!(schedules(&*store).await.len(), 1, "the settings leave it alone");
}

#[test]
fn the_table_refuses_invalid_values_and_reports_what_is_expected() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    for (columns, values, expected) in [
        ("cron", "NULL", "either cron or every_ms"),
        ("cron, every_ms", "'* * * * *', 1000", "either cron or every_ms"),
        ("every_ms", "0", "every_ms must be 1000 (a second)"),
        ("every_ms, payload", "1000, '{'", "malformed JSON"),
        ("every_ms, missed", "1000, 'never'", "missed must be last, all or skip"),
        ("every_ms, overlap", "1000, 'no'", "overlap must be allow or skip"),
        ("every_ms, jitter_ms", "1000, -1", "jitter_ms must be 0 to"),
        ("every_ms, next_at", "1000, 1700000000", "next_at must be milliseconds"),
    ] {
        let insert = format!("INSERT INTO jobs__schedules (name, type, {columns}) VALUES ('a', 'work', {values})");
        let error = external.execute(&insert, []).unwrap_err().to_string();
        assert!(error.contains(expected), "{insert}: {error}");
    }
    let insert = "INSERT INTO jobs__schedules (name, type, every_ms) VALUES (?1, ?2, 1000)";
    for (name, job_type, expected) in [("a b", "work", "name must have"), ("a", "", "type must have")] {
        let error = external.execute(insert, [name, job_type]).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn new_times_and_the_end_of_a_pause_count_from_now() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    let slot = 1_800_000_000_000_i64;
    let insert = "INSERT INTO jobs__schedules (name, type, cron, next_at) VALUES ('a', 'work', '* * * * *', ?1)";
    external.execute(insert, [slot]).unwrap();
    for (change, kept) in [
        ("payload = '[1]'", true),
        ("cron = '* * * * *'", true),
        ("cron = '0 * * * *'", false),
        ("zone = 'Europe/Madrid'", false),
        ("cron = NULL, every_ms = 1000", false),
        ("paused_at = 1", true),
        ("paused_at = NULL", false),
        ("every_ms = 2000, next_at = next_at + 1", true),
    ] {
        external.execute("UPDATE jobs__schedules SET next_at = ?1", [slot]).unwrap();
        external.execute(&format!("UPDATE jobs__schedules SET {change}"), []).unwrap();
        assert_eq!(next_at(&external).is_some(), kept, "{change}");
    }
}

#[test]
async fn the_settings_take_over_a_row_of_the_same_name() {
    let file = File::new();
    let store = file.store();
    let insert = "INSERT INTO jobs__schedules (name, type, every_ms) VALUES ('a', 'work', 60000), ('b', 'work', 60000)";
    file.external().execute(insert, []).unwrap();
    let spec = schedules(&*store).await[0].spec.clone();
    let changes = store.set_schedules(vec![spec], vec![]).await.unwrap();
    assert_eq!(changes.changed, ["a"]);
    let sources: Vec<bool> = schedules(&*store).await.iter().map(|schedule| schedule.is_from_settings).collect();
    assert_eq!(sources, [true, false]);
}
