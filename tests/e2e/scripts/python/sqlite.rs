//! `sqlite3` never uses a file that another program may have open, because WASI has no locks.

use std::fs;

use rusqlite::Connection;
use serde_json::json;

use super::support::{DATA, handler, project};
use crate::project::TestProject;

/// Creates `data/app.db` with one row, as an application would.
fn application_database(project: &TestProject) -> Connection {
    let database = Connection::open(project.path("data/app.db")).unwrap();
    database.execute_batch("CREATE TABLE t (x); INSERT INTO t VALUES (1)").unwrap();
    database
}

fn count(database: &Connection) -> i64 {
    database.query_row("SELECT count(*) FROM t", [], |row| row.get(0)).unwrap()
}

#[test]
fn every_way_to_a_granted_file_is_refused() {
    let project = project(DATA);
    let database = application_database(&project);
    let insert = "execute('insert into t values (2)').connection.commit()";
    for statement in [
        format!("sqlite3.connect('/data/app.db').{insert}"),
        format!("sqlite3.connect('file:/data/app.db?mode=rw', uri=True).{insert}"),
        format!("os.chdir('/data'); sqlite3.dbapi2.connect(pathlib.Path('app.db')).{insert}"),
        format!("sqlite3.Connection('/data/app.db').{insert}"),
        format!("sqlite3.connect(':memory:').execute(\"attach '/data/app.db' as app\").{insert}"),
        format!("os.symlink('../data/app.db', '/tmp/link'); sqlite3.connect('/tmp/link').{insert}"),
    ] {
        let attempt = project.python(&handler(&format!(" import os, pathlib, sqlite3; {statement}")));
        let explanation = attempt.error("failed") + &attempt.log().join("\n");
        assert!(explanation.contains("file:/data/app.db?nolock=1"), "{statement}: {explanation}");
    }
    assert_eq!(count(&database), 1);
}

#[test]
fn a_granted_tmp_is_not_private() {
    for guest in ["/tmp", "/tmp/shared"] {
        let project = project(&format!("dirs = [{{ host = \"data\", guest = \"{guest}\", write = true }}]"));
        let attempt = project.python(&handler(&format!(" import sqlite3; sqlite3.connect('{guest}/a.db')")));
        assert!(attempt.error("failed").contains("can't be locked"));
    }
}

#[test]
fn a_database_in_wal_mode_is_named() {
    let project = project(DATA);
    application_database(&project).execute_batch("PRAGMA journal_mode = WAL").unwrap();
    let attempt = project.python(&handler(" import sqlite3; sqlite3.connect('file:/data/app.db?nolock=1', uri=True)"));
    assert!(attempt.error("failed").contains("is in WAL mode"));
}

#[test]
fn an_interrupted_attempt_leaves_no_lock_and_is_rolled_back() {
    let project = project(DATA);
    let database = application_database(&project);
    let connect = " import os, sqlite3\n db = sqlite3.connect('file:/data/app.db?nolock=1', uri=True)\n";
    // The cache is too small for the transaction, so SQLite writes to the database before it commits.
    let interrupted = " db.execute('pragma cache_size = 1')\n db.executemany('insert into t values (?)', [['x' * 999]] * 999)\n os.abort()";
    project.python(&handler(&format!("{connect}{interrupted}"))).error("trapped");
    assert!(project.path("data/app.db-journal").exists());

    let committed =
        " with db: db.execute('insert into t values (2)')\n return db.execute('select x from t').fetchall()";
    assert_eq!(project.python(&handler(&format!("{connect}{committed}"))).result(), json!([[1], [2]]));
    assert_eq!(count(&database), 2);
    assert_eq!(fs::read_dir(project.path("data")).unwrap().count(), 1);
}

#[test]
fn random_values_differ_between_attempts() {
    let project = project("");
    let source = handler(
        " import sqlite3; return sqlite3.Connection('').execute('select random(), hex(randomblob(8))').fetchone()",
    );
    let first = project.python(&source).result();
    let second = project.python(&source).result();
    assert!(first[0] != second[0] && first[1] != second[1], "{first} {second}");
}

#[test]
fn a_time_is_shifted_only_if_it_is_in_the_other_zone() {
    let statements = r#"
        import sqlite3
        arguments = ["'2026-07-01T12:00Z', 'utc'", "'2026-07-01 12:00', 'localtime', 'localtime'", "'2026-03-29 02:30', 'utc'", "'2026-10-25 02:30', 'utc'"]
        return sqlite3.connect(":memory:").execute("select " + ", ".join(f"time({each})" for each in arguments)).fetchone()
    "#;
    let attempt = project("env = { TZ = \"Europe/Berlin\" }").python(&handler(statements));
    assert_eq!(attempt.result(), json!(["12:00:00", "14:00:00", "00:30:00", "01:30:00"]));
}

#[test]
fn connections_share_a_database_in_tmp() {
    let statements = r#"
        import sqlite3
        first = sqlite3.connect("/tmp/a.db")
        second = sqlite3.connect("/tmp/a.db")
        first.executescript("create table t (x); insert into t values (7)")
        return second.execute("select x from t").fetchall()
    "#;
    assert_eq!(project("").python(&handler(statements)).result(), json!([[7]]));
}

#[test]
fn jobs_take_turns_with_a_database() {
    let project = project(DATA);
    let database = application_database(&project);
    let statements = r#"
        import sqlite3, time
        db = sqlite3.connect("file:/data/app.db?nolock=1", uri=True, isolation_level=None)
        db.execute("begin immediate")
        [[x]] = db.execute("select x from t")
        time.sleep(0.1)
        db.execute("update t set x = ?", [x + 1])
        db.execute("commit")
    "#;
    project.script("a.py", &handler(statements));
    project.enqueue_copies("a", "{}", 4);
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    assert_eq!(database.query_row("SELECT x FROM t", [], |row| row.get(0)), Ok(5));
}

#[test]
fn a_timeout_names_the_database_that_another_attempt_has_open() {
    let project = project(&format!("{DATA}\ntimeout = '3s'"));
    application_database(&project);
    let file = fs::File::open(project.path("data/app.db")).unwrap();
    file.lock().unwrap();
    let attempt = project.python(&handler(" import sqlite3; sqlite3.connect('file:/data/app.db?nolock=1', uri=True)"));
    assert!(attempt.error("timed_out").contains("waiting for /data/app.db"), "{attempt:?}");
}
