//! Daemons on several hosts, which share one queue but each have their own directory.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use jobq_harness::{eventually, postgres};

use crate::project::{CommandOutput, Daemon, JOBQ, Server, TestProject};

/// A daemon on another host has another directory for its files.
const ELSEWHERE: [(&str, &str); 1] = [("JOBQ_PLUGINS__CACHE_DIR", ".jobq/cache")];

/// Two hosts with the same plugin.
fn hosts(settings: &str) -> [TestProject; 2] {
    let first = TestProject::new(settings);
    let second = TestProject::at(first.server.clone(), settings);
    first.plugin("sleep", "sleep");
    second.plugin("sleep", "sleep");
    [first, second]
}

#[test]
fn the_jobs_of_a_killed_host_run_on_the_other() {
    let [first, second] = hosts("[worker]\nlease = \"5s\"\n");
    let killed = first.daemon();
    first.await_plugin("sleep", "serving");
    let id = first.enqueue("sleep", r#"{"ms": 4000}"#, &[]);
    first.await_status(&id, "running");
    let daemon = second.daemon_with(&ELSEWHERE);
    killed.kill();
    let daemons = || {
        let status: serde_json::Value = serde_json::from_str(&second.jobq(&["status", "-o", "json"]).stdout).unwrap();
        status["daemons"].as_array().unwrap().len()
    };
    eventually("the killed daemon to be missed", || (daemons() == 1).then_some(()));
    let job = second.await_status(&id, "completed");
    assert_eq!(
        (job["attempts"].as_i64(), job["worker"].as_str().unwrap().contains(&daemon.pid().to_string())),
        (Some(2), true)
    );
    daemon.stop();
}

/// Locks `table` as `CREATE INDEX` does, until well after the leases of the first host have expired. That host's
/// heartbeat is blocked by the output of a job of `guest`. The second host is idle, so it has nothing to write.
fn leases_outlast_a_lock_on(table: &str, guest: &str, payload: &str) {
    let [busy, idle] = hosts("[worker]\nlease = \"5s\"\n");
    busy.plugin(guest, guest);
    let first = busy.daemon();
    let quiet = busy.enqueue("sleep", r#"{"ms": 20000}"#, &[]);
    let noisy = busy.enqueue(guest, payload, &[]);
    busy.await_status(&quiet, "running");
    busy.await_status(&noisy, "running");
    let second = idle.daemon_with(&ELSEWHERE);
    idle.await_plugin("sleep", "serving");

    let Server { url, schema } = busy.server.as_ref().unwrap();
    let lock = format!(
        "BEGIN; LOCK TABLE {schema}.{table} IN SHARE MODE;
         SELECT pg_sleep_until(max(lease_until) + interval '5s') FROM {schema}.jobs; COMMIT"
    );
    let locked = CommandOutput::from(postgres::psql().args([url, "-c", &lock]).output().unwrap());
    assert_eq!(locked.code, 0, "{locked:?}");

    for id in [quiet, noisy] {
        let job = busy.await_status(&id, "completed");
        assert_eq!(job["attempts"], 1, "{}", job["attempts_log"]);
    }
    first.stop();
    second.stop();
}

#[slow_test]
fn leases_outlast_a_lock_on_the_jobs() {
    leases_outlast_a_lock_on("jobs", "polite", r#"{"steps": 100, "ms": 200}"#);
}

#[slow_test]
fn leases_outlast_a_lock_on_the_commits() {
    leases_outlast_a_lock_on("jobs__commits", "polite", r#"{"steps": 100, "ms": 200}"#);
}

#[slow_test]
fn leases_outlast_a_lock_on_the_logs() {
    let operations = [r#"{"op": "sleep", "ms": 200}, {"op": "log"}"#; 100].join(", ");
    leases_outlast_a_lock_on("jobs__logs", "steps", &format!("[{operations}]"));
}

#[test]
fn a_daemon_that_is_started_again_runs_the_jobs_of_the_killed_one_at_once() {
    let project = TestProject::new("[worker]\nlease = \"1h\"\n[defaults]\nbackoff = { base = \"0s\", max = \"0s\" }\n");
    project.plugin("sleep", "sleep");
    let killed = project.daemon();
    let id = project.enqueue("sleep", r#"{"ms": 2000}"#, &[]);
    project.await_status(&id, "running");
    killed.kill();
    let daemon = project.daemon();
    let job = project.await_status(&id, "completed");
    let lost = &job["attempts_log"][0]["error"];
    assert!(lost.as_str().unwrap().contains("died"), "{job}");
    daemon.stop();
}

#[slow_test]
fn both_hosts_run_jobs_and_show_the_same() {
    let [first, second] = hosts("[worker]\nconcurrency = 2\n");
    let one = first.daemon();
    let two = second.daemon();
    let ids: Vec<String> = (0..40).map(|_| first.enqueue("sleep", r#"{"ms": 50}"#, &[])).collect();
    ids.iter().for_each(|id| drop(second.await_status(id, "completed")));
    assert_eq!(first.count("SELECT count(DISTINCT worker) FROM jobs"), 2);
    for project in [&first, &second] {
        let status = project.jobq(&["status", "-o", "json"]);
        let status: serde_json::Value = serde_json::from_str(&status.stdout).unwrap();
        assert_eq!(status["daemons"].as_array().unwrap().len(), 2, "{status}");
    }
    one.stop();
    two.stop();
}

#[test]
fn a_role_that_may_not_create_tables_is_told_how_they_are_created() {
    let project = TestProject::new("");
    let Server { url, schema } = project.server.as_ref().unwrap();
    let psql = |user: &str, sql: &str| {
        let url = url.replace("jobq@", &format!("{user}@"));
        CommandOutput::from(postgres::psql().args([&url, "-qAt", "-v", "ON_ERROR_STOP=1", "-c", sql]).output().unwrap())
    };
    let role = format!("daemon_{schema}");
    assert_eq!(psql("jobq", &format!("CREATE ROLE {role} LOGIN")).code, 0);
    let enqueue = || {
        let mut command = project.command(&["enqueue", "work", "1", "--force"]);
        CommandOutput::from(
            command.env("JOBQ_QUEUE__DATABASE", url.replace("jobq@", &format!("{role}@"))).output().unwrap(),
        )
    };
    let check = || {
        let mut command = project.command(&["check"]);
        CommandOutput::from(
            command.env("JOBQ_QUEUE__DATABASE", url.replace("jobq@", &format!("{role}@"))).output().unwrap(),
        )
    };
    assert!(check().stdout.contains("GRANT CREATE ON DATABASE postgres TO daemon_"), "{:?}", check());
    let refused = enqueue();
    assert!(refused.stderr.contains("have the database owner run the SQL that `jobq schema` prints"), "{refused:?}");
    let created = psql("jobq", &project.jobq(&["schema"]).stdout);
    assert_eq!(created.code, 0, "{created:?}");
    assert!(
        check().stdout.contains(&format!("GRANT USAGE ON SCHEMA {schema} TO {role}; GRANT SELECT")),
        "{:?}",
        check()
    );
    let grant = format!(
        "GRANT USAGE ON SCHEMA {schema} TO {role}; GRANT ALL ON ALL TABLES IN SCHEMA {schema} TO {role};
         GRANT ALL ON ALL SEQUENCES IN SCHEMA {schema} TO {role}"
    );
    assert_eq!(psql("jobq", &grant).code, 0);
    assert_eq!(check().code, 0, "{:?}", check());
    let added = enqueue();
    assert_eq!(added.code, 0, "{added:?}");
}

#[test]
fn a_queue_moves_from_sqlite_by_command() {
    let file = TestProject::at(None, "");
    file.plugin("echo", "echo");
    let daemon = file.daemon();
    let done = file.enqueue("echo", "[1]", &[]);
    file.await_status(&done, "completed");
    let waiting = file.enqueue("echo", "[2]", &["--in=1s"]);
    let target = TestProject::new("");
    target.plugin("echo", "echo");
    let from = file.path("jobq.db").display().to_string();
    let moved = || target.jobq(&["move", "--from", &from]);
    let refused = moved();
    assert_eq!((refused.code, refused.stderr.contains("1 daemon is running")), (4, true), "{refused:?}");
    daemon.stop();
    let output = moved();
    assert_eq!((output.code, output.stdout.starts_with("moved to postgres://")), (0, true), "{output:?}");
    assert_eq!(moved().code, 4);
    for command in [&["run", "--drain"][..], &["enqueue", "echo", "[3]"], &["list"]] {
        file.assert_exit(command, 4, "this queue has moved to postgres://");
    }
    let checked = file.jobq(&["check"]);
    assert!(checked.code == 5 && checked.stdout.contains("this queue has moved to postgres://"), "{checked:?}");
    let inserted = file.sql().execute("INSERT INTO jobs (type) VALUES ('echo')", []).unwrap_err();
    assert!(inserted.to_string().contains("this queue has moved to postgres://"), "{inserted}");
    assert_eq!(file.jobq(&["backup", "archive.db"]).code, 0);
    let daemon = target.daemon();
    eventually("the other job to run", || (target.show(&waiting)["result"] == "[2]").then_some(()));
    assert_eq!(target.show(&done)["result"], "[1]");
    daemon.stop();
}

#[test]
fn waits_and_signals_move_with_the_queue() {
    let settings = "[jobs.steps]\nenqueue = ['stuck']\n[jobs.stuck]\nhandler = 'external'";
    let file = TestProject::at(None, settings);
    let target = TestProject::new(settings);
    let ops = r#"[{"op": "spawn", "name": "s", "type": "stuck", "payloads": [1]}, {"op": "join", "name": "all"},
                  {"op": "signal", "name": "early"}]"#;
    file.plugin("steps", "steps");
    target.plugin("steps", "steps");
    let parent = file.enqueue("steps", ops, &[]);
    let waiter = file.enqueue("steps", r#"[{"op": "signal", "name": "go", "timeout_ms": 3600000}]"#, &[]);
    file.assert_exit(&["signal", &parent, "early", "[1]"], 0, "sent");
    file.assert_exit(&["run", "--drain"], 0, "drained");
    target.assert_exit(&["move", "--from", &file.path("jobq.db").display().to_string()], 0, "");
    file.execute("DELETE FROM jobs__moved");
    for (id, key) in [(&parent, "wait"), (&parent, "signals"), (&waiter, "wait")] {
        assert_eq!(target.show(id)[key], file.show(id)[key]);
    }
    let _daemon = target.daemon();
    target.jobq(&["cancel", "--type", "stuck"]);
    target.jobq(&["signal", &waiter, "go", "2"]);
    assert_eq!([&target.await_operations(&parent)[2], &target.await_operations(&waiter)[0]], ["[1]", "2"]);
}

#[slow_test]
fn the_demo_leaves_a_queue_to_inspect_in_a_schema_of_its_own() {
    let project = TestProject::new("");
    let url = project.server.as_ref().unwrap().url.clone();
    let output = project.jobq(&["demo", "--database", &url]);
    assert_eq!((output.code, output.stdout.matches("as expected").count()), (0, 20), "{output:?}");
    let dir = output.stderr.lines().find_map(|line| line.strip_prefix("Created the demo in ")).unwrap();
    let status = Command::new(env!("CARGO_BIN_EXE_jobq")).arg("status").current_dir(dir).output().unwrap();
    assert!(CommandOutput::from(status).stdout.starts_with("pending: 0, running: 0, completed: 14"), "{output:?}");
    fs::remove_dir_all(dir).unwrap();
}

#[test]
fn hosts_may_share_the_sessions_of_pgbouncer() {
    let server = postgres::Server::start();
    let url = server.pool();
    let first = TestProject::at(Some(Server { url, schema: "pooled".to_owned() }), "");
    let second = TestProject::at(first.server.clone(), "");
    first.plugin("echo", "echo");
    second.plugin("echo", "echo");
    let daemons = [first.daemon(), second.daemon()];
    let ids: Vec<String> =
        (0..20).map(|number| first.enqueue("echo", &number.to_string(), &["--key", &number.to_string()])).collect();
    for (number, id) in ids.iter().enumerate() {
        let job = second.await_status(id, "completed");
        assert_eq!((&job["result"], &job["attempts"]), (&number.to_string().into(), &1.into()));
    }
    let begun = Instant::now();
    let output = first.jobq(&["enqueue", "echo", "1", "--wait=5m"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, "1\n"), "{output:?}");
    assert!(begun.elapsed() < Duration::from_secs(240), "it looked at the job only at the end");
    daemons.into_iter().for_each(Daemon::stop);
    assert!(!server.log().contains("prepared statement"), "{}", server.log());
}

#[test]
fn a_daemon_waits_for_a_server_that_starts_later() {
    let server = postgres::Server::start();
    server.command("crash");
    let project = TestProject::at(Some(Server { url: server.url().to_owned(), schema: "late".to_owned() }), "");
    let mut daemon = project.spawn();
    daemon.await_line("retrying until it is reachable");
    server.command("start");
    daemon.await_line("jobq is running");
    daemon.stop();
}

#[slow_test]
fn an_outage_of_the_server_is_logged_when_it_begins_and_when_it_ends() {
    let server = postgres::Server::start();
    let project = TestProject::at(Some(Server { url: server.url().to_owned(), schema: "away".to_owned() }), "");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon_with(&[("JOBQ_LOG", "info,jobq::worker=debug")]);
    project.await_plugin("echo", "serving");
    server.command("crash");
    daemon.await_line("lost the connection to PostgreSQL, reconnecting");
    daemon.await_any_line("the database can't be reached");
    server.command("start");
    daemon.await_line("reconnected to PostgreSQL after");
    project.await_status(&project.enqueue("echo", "1", &[]), "completed");
    let log = daemon.log();
    let count = |text| log.lines().filter(|line| !line.contains("DEBUG") && line.contains(text)).count();
    assert_eq!((count("lost the connection"), count("cannot")), (1, 0), "{log}");
    daemon.stop();
}

#[test]
fn a_daemon_that_stops_during_an_outage_reports_what_runs_again() {
    let server = postgres::Server::start();
    let location = Server { url: server.url().to_owned(), schema: "away".to_owned() };
    let project = TestProject::at(Some(location), "[worker]\nshutdown_grace = \"3s\"\n");
    project.plugin("sleep", "sleep");
    let mut daemon = project.daemon();
    let id = project.enqueue("sleep", r#"{"ms": 2000}"#, &[]);
    project.await_status(&id, "running");
    server.command("crash");
    daemon.signal("TERM");
    daemon.await_end();
    assert!(daemon.log().contains("outcomes that could not be stored: 1;"), "{}", daemon.log());
}

#[test]
fn every_command_that_writes_notifies_the_daemons_before_it_exits() {
    const ROUNDS: usize = 20;
    let project = TestProject::new("[jobs.mail]\nhandler = 'external'");
    let Server { url, schema } = project.server.as_ref().unwrap();
    project.enqueue("mail", "{}", &[]);
    let mut psql = project.prepare(postgres::psql());
    psql.args([url, "-c", &format!("LISTEN \"{schema}.jobs\"")]);
    for command in ["pause", "resume"].repeat(ROUNDS) {
        psql.args(["-c", &format!("\\! '{JOBQ}' {command} mail")]);
    }
    let output = CommandOutput::from(psql.args(["-c", "SELECT 1"]).output().unwrap());
    // The payload identifies the sender.
    let senders: BTreeSet<&str> =
        output.stdout.lines().filter_map(|line| line.split_once("with payload")?.1.split('"').nth(1)).collect();
    assert_eq!(senders.len(), 2 * ROUNDS, "{}{}", output.stdout, output.stderr);
}
