//! The table as a contract with programs that use only SQL.

use std::collections::BTreeSet;
use std::io::Write;
use std::process::{Command, Stdio};

use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenMode, QueueOptions, SqliteStore, TableName};
use jobq_queue::{Filter, Id, JobRef, Status, Timestamp, WriteContext};
use rusqlite::params;

use super::File;
use crate::store::{claim, is_since, line, next_in, receipt};

/// Runs SQL as another process would: with the system's `sqlite3`, or through a separate connection.
fn external_process(file: &File, sql: &str) {
    let mut tool = Command::new("sqlite3");
    tool.args(["-bail", "-cmd", ".timeout 5000"]).arg(file.path()).stdin(Stdio::piped()).stdout(Stdio::null());
    let Ok(mut tool) = tool.spawn() else { return file.external().execute_batch(sql).unwrap() };
    tool.stdin.take().unwrap().write_all(sql.as_bytes()).unwrap();
    assert!(tool.wait().unwrap().success(), "{sql}");
}

#[test]
async fn an_insert_of_type_and_payload_is_a_complete_enqueue() {
    let file = File::new();
    let store = file.store();
    let start = Timestamp::now().before(std::time::Duration::from_millis(1));
    external_process(&file, "BEGIN; INSERT INTO jobs (type, payload) VALUES ('work', '{\"a\": 1}'); COMMIT;");
    while Timestamp::now() <= start.after(std::time::Duration::from_millis(2)) {
        tokio::task::yield_now().await;
    }
    let claimed = store.claim(claim("work", 9)).await.unwrap().jobs.remove(0);
    assert_eq!((claimed.payload.as_deref(), claimed.attempt), (Ok("{\"a\": 1}"), 1));
    let stored = store.find(&claimed.id).await.unwrap().unwrap();
    assert!(is_since(stored.scheduled_at, start) && is_since(stored.created_at, start), "{stored:?}");
    assert_eq!((stored.max_attempts, stored.timeout, stored.key, stored.priority), (None, None, None, 0));
    let id = uuid::Uuid::parse_str(stored.id.as_str()).unwrap();
    assert_eq!((id.get_version_num(), id.get_variant()), (7, uuid::Variant::RFC4122));
    assert_eq!(id.hyphenated().to_string(), stored.id.as_str());
}

#[test]
fn external_processes_may_write_every_documented_column() {
    let file = File::new();
    drop(file.store());
    external_process(
        &file,
        "INSERT INTO jobs (id, type, payload, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at,
           completed_at, result, error, created_at, unique_key, lease, lease_until, worker)
         VALUES ('mine', 'work', '[]', 'dead', -1, 2, 3, 4, 1700000000000, 5, 6, 'r', 'e', 7, 'k', 8, NULL, 'w');
         UPDATE jobs SET scheduled_at = scheduled_at + 1, priority = 5 WHERE id = 'mine';
         DELETE FROM jobs WHERE id = 'mine';",
    );
}

#[test]
fn invalid_values_are_refused() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    let bad = [
        ("scheduled_at", "'2026-11-29T12:00:00Z'"),
        ("scheduled_at", "datetime('now')"),
        ("scheduled_at", "1700000000"),
        ("scheduled_at", "9223372036854775807 + 1"),
        ("scheduled_at", "x'00'"),
        ("scheduled_at", "NULL"),
        ("created_at", "'now'"),
        ("priority", "32768"),
        ("priority", "-32769"),
        ("priority", "'high'"),
        ("priority", "1.5"),
        ("attempts", "-1"),
        ("attempts", "9223372036854775807"),
        ("attempts", "9223372036854775807 + 1"),
        ("max_attempts", "0"),
        ("max_attempts", "-9223372036854775808"),
        ("max_attempts", "9223372036854775807"),
        ("timeout_ms", "0"),
        ("timeout_ms", "-1"),
        ("timeout_ms", "'10s'"),
        ("lease", "9223372036854775807 + 1"),
        ("lease", "'x'"),
        ("payload", "'{'"),
        ("payload", "''"),
        ("payload", "NULL"),
        ("payload", "'\"' || char(0) || '\"'"),
        ("payload", "x'7b7d'"),
        ("status", "'PENDING'"),
        ("status", "'done'"),
        ("status", "NULL"),
        ("type", "NULL"),
        ("seq", "9223372036854775807"),
    ];
    for (column, value) in bad {
        let columns = if column == "type" { "type".to_owned() } else { format!("type, {column}") };
        let values = if column == "type" { value.to_owned() } else { format!("'work', {value}") };
        let refused = external.execute(&format!("INSERT INTO jobs ({columns}) VALUES ({values})"), []);
        assert!(refused.is_err(), "{column} = {value} was taken");
    }
}

/// Invalid values, each as the column, the value, and part of the expected error message.
const NONSENSE: [(&str, &str, &str); 35] = [
    ("type", "''", "type must have 1 to 64"),
    ("type", "'a b'", "type must have 1 to 64"),
    ("type", "'send/mail'", "type must have 1 to 64"),
    ("type", "printf('%065d', 0)", "type must have 1 to 64"),
    ("id", "''", "id must have 1 to 255 bytes"),
    ("id", "'a' || char(0) || 'b'", "id must have 1 to 255 bytes without NUL"),
    ("id", "printf('%0256d', 0)", "id must have 1 to 255 bytes"),
    ("id", "replace(printf('%0128d', 0), '0', 'ä')", "id must have 1 to 255 bytes"),
    ("payload", "'{'", "malformed JSON"),
    ("payload", "'\"' || char(0) || '\"'", "payload must be JSON text without NUL"),
    ("priority", "40000", "priority must be an integer from -32768 to 32767"),
    ("max_attempts", "0", "max_attempts must be at least 1"),
    ("timeout_ms", "-5", "timeout_ms must be at least 1"),
    ("attempts", "-1", "attempts must not be negative"),
    ("scheduled_at", "1764547200", "less looks like seconds"),
    ("scheduled_at", "1764547200000000", "more like microseconds"),
    ("scheduled_at", "1764547200000000000", "scheduled_at must be milliseconds since 1970"),
    ("unique_key", "''", "unique_key must have 1 to 1024 bytes"),
    ("unique_key", "'k' || char(0)", "unique_key must have 1 to 1024 bytes without NUL"),
    ("unique_key", "printf('%01025d', 0)", "unique_key must have 1 to 1024 bytes"),
    ("tags", "'customer=42'", "tags must be a JSON object of strings, such as {\"customer\": \"42\"}"),
    ("tags", "'[\"a\"]'", "tags must be a JSON object"),
    ("tags", "'{\"a\": 1}'", "tags must be a JSON object of strings"),
    ("tags", "'{\"a\": \"b\", \"c\": null}'", "tags must be a JSON object of strings"),
    ("tags", "'{\"a\\\\\": {\"b\": \"c\"}}'", "tags must be a JSON object of strings"),
    ("tags", "'{\"a\\\"\":[]}'", "tags must be a JSON object of strings"),
    ("start_by", "1764547200", "start_by must be milliseconds"),
    ("start_by", "1764547200000000", "start_by must be milliseconds"),
    ("unique_until", "1764547200", "unique_until must be milliseconds"),
    ("unique_until", "0", "unique_until must be milliseconds"),
    ("status", "'done'", "status must be pending"),
    ("status", "'completed'", "completed, dead or cancelled with it"),
    ("status", "'dead'", "completed, dead or cancelled with it"),
    ("status", "'cancelled'", "completed, dead or cancelled with it"),
    ("completed_at", "1764547200000", "pending, running or failed without completed_at"),
];

#[test]
fn invalid_values_are_refused_with_a_message_in_inserts_and_updates_of_every_queue() {
    for table in ["jobs", "mails"] {
        let file = File::new();
        let options = QueueOptions { table: TableName::parse(table).unwrap(), ..file.options() };
        drop(SqliteStore::open(options, OpenMode::Create).unwrap());
        let external = file.external();
        external.execute(&format!("INSERT INTO {table} (type) VALUES ('kept')"), []).unwrap();
        for (column, value, message) in NONSENSE {
            let insert = match column {
                "type" => format!("INSERT INTO {table} (type) VALUES ({value})"),
                _ => format!("INSERT INTO {table} (type, {column}) VALUES ('work', {value})"),
            };
            for sql in [insert, format!("UPDATE {table} SET {column} = {value}")] {
                let refused = external.execute(&sql, []).unwrap_err().to_string();
                assert!(refused.contains(message), "{sql}: {refused}");
            }
        }
    }
}

#[test]
fn every_documented_value_is_accepted() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    for (column, value) in [
        ("id", "printf('%0255d', 0)"),
        ("id", "'ä order/17'"),
        ("payload", "'[1, \"a\"]'"),
        ("priority", "-32768"),
        ("priority", "32767"),
        ("max_attempts", "1"),
        ("timeout_ms", "1"),
        ("scheduled_at", "1000000000000"),
        ("scheduled_at", "99999999999999"),
        ("unique_key", "printf('%01024d', 0)"),
        ("start_by", "1764547200000"),
        ("unique_until", "1764547200000"),
        ("tags", "'{}'"),
        ("tags", r#"'{"a": "b", "": "", "port": ":8080", "ip": "::1"}'"#),
        ("tags", r#"'{"a": "\\\":1, \\", "b": "{\"c\":true}"}'"#),
    ] {
        let sql = format!("INSERT INTO jobs (type, {column}) VALUES ('A-z_0.9', {value})");
        external.execute(&sql, []).unwrap_or_else(|error| panic!("{sql}: {error}"));
    }
    external.execute("DELETE FROM jobs", []).unwrap();
}

/// The names in backticks of every row that begins with `start`, in the section "Who writes what".
fn documented(start: &str) -> BTreeSet<String> {
    let text = std::fs::read_to_string(jobq_harness::repository().join("docs/reference/sql.md")).unwrap();
    let section = text.split("### Who writes what").nth(1).unwrap().split("\n#").next().unwrap();
    let rows = section.lines().filter(|line| line.starts_with(start));
    let cells = rows.filter_map(|row| row.trim_start_matches("| ").split(" | ").next());
    let names = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2));
    names.filter(|name| *name != "jobs").map(str::to_owned).collect()
}

#[test]
fn the_documents_list_every_column_once_as_theirs_or_ours() {
    let file = File::new();
    drop(file.store());
    let theirs = documented("| `");
    let ours = documented("| the other columns of `jobs`");
    let external = file.external();
    let mut columns = external.prepare("SELECT name FROM pragma_table_info('jobs')").unwrap();
    let columns: BTreeSet<String> = columns.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    let theirs: BTreeSet<String> =
        theirs.into_iter().filter(|name| !name.starts_with("jobs__") && name != "jobq_queues").collect();
    assert_eq!(theirs.len(), 13, "{theirs:?}");
    assert!(theirs.is_disjoint(&ours), "{theirs:?} {ours:?}");
    assert_eq!(theirs.union(&ours).cloned().collect::<BTreeSet<_>>(), columns);
}

#[test]
async fn extreme_values_do_not_break_claims() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    let extreme = [
        ("scheduled_at", 99_999_999_999_999),
        ("scheduled_at", 1_000_000_000_000),
        ("timeout_ms", i64::MAX),
        ("max_attempts", i64::from(u32::MAX)),
        ("attempts", i64::from(u32::MAX)),
        ("created_at", i64::MIN),
        ("started_at", i64::MAX),
        ("lease", i64::MIN),
        ("lease", i64::MAX - 1),
        ("priority", i64::from(i16::MIN)),
        ("priority", i64::from(i16::MAX)),
    ];
    for (column, value) in extreme {
        external.execute("INSERT INTO jobs (type, scheduled_at) VALUES ('work', 1700000000000)", []).unwrap();
        let update = format!("UPDATE jobs SET {column} = ?1 WHERE seq = last_insert_rowid()");
        external.execute(&update, [value]).unwrap();
    }
    let claims = store.claim(claim("work", 99)).await.unwrap();
    assert_eq!(claims.jobs.len(), extreme.len() - 1);
    assert!(next_in(&claims, "work").unwrap().is_some());
    for claimed in claims.jobs {
        store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
        let stored = store.find(&claimed.id).await.unwrap().unwrap();
        assert_eq!(stored.status, Status::Completed);
        let _ = format!("{} {:?}", stored.created_at, stored.started_at);
    }
}

#[test]
async fn a_job_with_the_highest_token_is_cancelled_and_the_next_claimed() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    let insert = "INSERT INTO jobs (id, type, lease, scheduled_at) VALUES (?1, 'work', ?2, 1700000000000)";
    external.execute(insert, params!["worn", i64::MAX]).unwrap();
    external.execute(insert, params!["fresh", 0]).unwrap();
    let claims = store.claim(claim("work", 9)).await.unwrap();
    assert_eq!(claims.jobs.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), ["fresh"]);
    let worn = store.find(&Id::parse("worn").unwrap()).await.unwrap().unwrap();
    assert_eq!((worn.status, worn.lease), (Status::Cancelled, i64::MAX));
    assert!(worn.error.unwrap().contains("token") && worn.completed_at.is_some());
}

#[test]
async fn invalid_utf_8_is_an_error_for_the_worker_and_replaced_for_readers() {
    let file = File::new();
    let store = file.store();
    let insert = "INSERT INTO jobs (type, payload, error, scheduled_at)
                  VALUES ('work', CAST(x'22ff22' AS TEXT), CAST(x'61ff' AS TEXT), 1700000000000)";
    file.external().execute(insert, []).unwrap();
    let claimed = store.claim(claim("work", 9)).await.unwrap().jobs.remove(0);
    assert!(claimed.payload.is_err());
    let stored = store.find(&claimed.id).await.unwrap().unwrap();
    assert_eq!((stored.payload.as_str(), stored.error.as_deref()), ("\"\u{fffd}\"", Some("a\u{fffd}")));
}

#[test]
async fn an_external_delete_removes_attempts_and_logs() {
    let file = File::new();
    let store = file.store();
    store.enqueue(WriteContext::local(), vec![crate::store::job("work"), crate::store::job("work")]).await.unwrap();
    for claimed in store.claim(claim("work", 2)).await.unwrap().jobs {
        let mut end = receipt(&claimed);
        end.lines.push(line("more"));
        store.complete(end, String::new(), vec![]).await.unwrap();
    }
    external_process(&file, "DELETE FROM jobs WHERE seq = 1;");
    let external = file.external();
    for (table, left) in [("jobs", 1), ("jobs__attempts", 1), ("jobs__logs", 2)] {
        let count = |sql: String| external.query_row(&sql, [], |row| row.get::<_, i64>(0)).unwrap();
        assert_eq!(count(format!("SELECT count(*) FROM {table}")), left, "{table}");
        assert_eq!(count(format!("SELECT count(*) FROM {table} WHERE seq = 1")), 0, "{table}");
    }
}

#[test]
async fn a_running_job_without_lease_until_is_rescued() {
    let file = File::new();
    let store = file.store();
    file.external().execute("INSERT INTO jobs (type, status) VALUES ('work', 'running')", []).unwrap();
    let rescued = store.rescue(crate::store::EXPIRED, 9).await.unwrap();
    assert_eq!(rescued.iter().map(|job| job.status).collect::<Vec<_>>(), [Status::Failed]);
}

#[test]
async fn invalid_values_in_the_columns_of_jobq_harm_only_their_own_job() {
    let file = File::new();
    let store = file.store();
    file.external()
        .execute_batch(
            "INSERT INTO jobs (id, type, status, lease, progress_percent, attempts, started_at)
             VALUES ('odd', 'work', 'running', -3, 300, 7, -1);
             INSERT INTO jobs (id, type) VALUES ('sound', 'work');",
        )
        .unwrap();
    let odd = store.find(&Id::parse("odd").unwrap()).await.unwrap().unwrap();
    assert_eq!(odd.progress, Some((100, String::new())));
    assert_eq!(store.list(Filter { limit: 9, ..Filter::default() }).await.unwrap().jobs.len(), 2);
    let rescued = store.rescue(crate::store::EXPIRED, 9).await.unwrap();
    assert_eq!(rescued.iter().map(|job| job.id.as_str()).collect::<Vec<_>>(), ["odd"]);
    let claimed = store.claim(claim("work", 9)).await.unwrap().jobs.remove(0);
    assert_eq!(claimed.id.as_str(), "sound");
    store.complete(receipt(&claimed), "done".into(), vec![]).await.unwrap();
}

#[test]
async fn a_list_finds_rare_jobs_among_many_newer_rows() {
    let file = File::new();
    let store = file.store();
    let external = file.external();
    for status in Status::ALL {
        let insert =
            "INSERT INTO jobs (type, status, completed_at) VALUES ('rare', ?1, ?2), ('rare', ?1, ?2), ('work', ?1, ?2)";
        external.execute(insert, params![status.as_str(), status.is_terminal().then_some(1)]).unwrap();
    }
    let many = "INSERT INTO jobs (type, status, completed_at)
                WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10100)
                SELECT 'many', 'completed', i FROM n";
    external.execute(many, []).unwrap();
    for status in Status::ALL {
        let filter = Filter { states: vec![status], job_type: Some("rare".into()), limit: 5, ..Filter::default() };
        let found = store.list(filter.clone()).await.unwrap().jobs;
        let mut places: Vec<JobRef> = found.iter().map(|job| job.reference).collect();
        assert!(found.iter().all(|job| job.status == status && job.job_type == "rare"), "{found:?}");
        assert!(places.len() == 2 && places.is_sorted_by(|newer, older| newer > older), "{places:?}");
        places.truncate(1);
        let newest = store.list(Filter { limit: 1, ..filter }).await.unwrap().jobs;
        assert_eq!(newest.iter().map(|job| job.reference).collect::<Vec<_>>(), places);
    }
    let filter = Filter { job_type: Some("rare".into()), limit: 99, ..Filter::default() };
    assert_eq!(store.list(filter).await.unwrap().jobs.len(), 12);
    assert_eq!(store.counts().await.unwrap()[&Status::Completed], 10_103);
}

#[test]
fn a_key_is_unique_for_external_processes() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    let insert = "INSERT INTO jobs (type, unique_key, status, completed_at) VALUES ('work', 'k', ?1, ?2)";
    external.execute(insert, params!["dead", 1]).unwrap();
    external.execute(insert, params!["running", None::<i64>]).unwrap();
    assert!(external.execute(insert, params!["pending", None::<i64>]).is_err());
}

#[test]
fn every_table_is_strict() {
    let file = File::new();
    drop(file.store());
    let external = file.external();
    let mut tables = external.prepare("SELECT name FROM pragma_table_list WHERE name LIKE 'job%' AND strict").unwrap();
    let mut names: Vec<String> = tables.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    names.sort();
    assert_eq!(
        names,
        [
            "jobq_queues",
            "jobs",
            "jobs__activity",
            "jobs__after",
            "jobs__aliases",
            "jobs__attempts",
            "jobs__changed_parents",
            "jobs__changes",
            "jobs__code",
            "jobs__counted",
            "jobs__daemons",
            "jobs__deployments",
            "jobs__holds",
            "jobs__hooks",
            "jobs__incidents",
            "jobs__indexed_tags",
            "jobs__lifetimes",
            "jobs__logs",
            "jobs__plugins",
            "jobs__rates",
            "jobs__releases",
            "jobs__requests",
            "jobs__schedules",
            "jobs__set_aside",
            "jobs__signals",
            "jobs__steps",
            "jobs__stuck",
            "jobs__tagged",
            "jobs__tenants",
            "jobs__types",
            "jobs__usage",
            "jobs__versions",
        ]
    );
}
