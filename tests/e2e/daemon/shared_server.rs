//! jobq is a good guest on a PostgreSQL server that it shares with an application.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use jobq_harness::{eventually, postgres};

use crate::project::{CommandOutput, Server, TestProject};
use crate::server::client::Served;

/// Counts what a session has that a new one wouldn't: settings, prepared statements, locks and subscriptions.
const SESSION_STATE: &str =
    "SELECT (SELECT count(*) FROM pg_settings WHERE source = 'session' AND name <> 'application_name')
    + (SELECT count(*) FROM pg_prepared_statements) + (SELECT count(*) FROM pg_listening_channels())
    + (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory')";

fn psql(url: &str, sql: &str) -> String {
    let output = CommandOutput::from(postgres::psql().args([url, "-qAt", "-c", sql]).output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

fn project_at(url: &str, schema: &str, settings: &str) -> TestProject {
    let project = TestProject::at(Some(Server { url: url.to_owned(), schema: schema.to_owned() }), settings);
    project.plugin("echo", "echo");
    project
}

#[test]
fn a_pooler_is_detected_and_its_sessions_stay_as_they_were() {
    let server = postgres::Server::start();
    let url = server.pool();
    let file = TestProject::at(None, "");
    file.enqueue("echo", "1", &["--force"]);
    let file = file.path("jobq.db").display().to_string();

    let project = project_at(&url, "pooled", "[jobs.echo]\nmax_running = 1");
    for command in [&["check"][..], &["move", "--from", &file], &["check"], &["run", "--drain"], &["cleanup"]] {
        project.assert_exit(command, 0, "");
        // The pooler uses its sessions in turn, and has at most three.
        for _ in 0..3 {
            assert_eq!(psql(&url, SESSION_STATE), "0\n", "after {command:?}");
        }
    }
    assert!(project.jobq(&["status"]).stdout.contains("completed: 1"));
}

#[test]
fn the_password_file_is_read_again_for_each_connection() {
    let server = postgres::Server::start();
    let admin = server.url();
    psql(admin, "CREATE ROLE guest SUPERUSER LOGIN PASSWORD 'first'");
    fs::write(server.data_file("pg_hba.conf"), "local all guest scram-sha-256\nlocal all all trust\n").unwrap();
    psql(admin, "SELECT pg_reload_conf()");
    let url = admin.replace("//jobq@", "//guest@");
    let project = project_at(admin, "rotated", "");
    let passfile = project.path("pgpass");
    let store = |password: &str| {
        fs::write(&passfile, format!("*:*:*:guest:{password}\n")).unwrap();
        fs::set_permissions(&passfile, fs::Permissions::from_mode(0o600)).unwrap();
    };
    store("first");
    let variables = [("JOBQ_QUEUE__DATABASE", url.as_str()), ("PGPASSFILE", passfile.to_str().unwrap())];
    let mut daemon = project.daemon_with(&variables);
    project.await_plugin("echo", "serving");

    psql(admin, "ALTER ROLE guest PASSWORD 'second'");
    psql(admin, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'guest'");
    daemon.await_line("password authentication failed");
    let id = project.enqueue("echo", "1", &[]);
    store("second");
    project.await_status(&id, "completed");
    daemon.await_line("reconnected");
    assert_eq!(project.reload().code, 0, "a new password needs no restart");
}

/// Forwards connections from a socket in `project` to the server. Returns its URL, and a count of the bytes in both
/// directions.
fn counting_proxy(project: &TestProject) -> (String, Arc<AtomicUsize>) {
    let server = postgres::socket_directory(postgres::url()).unwrap().join(".s.PGSQL.5432");
    let listener = UnixListener::bind(project.path(".s.PGSQL.5432")).unwrap();
    let bytes = Arc::<AtomicUsize>::default();
    let counter = bytes.clone();
    let forward = move |from: &UnixStream, to: &UnixStream| {
        let mut from = from.try_clone().unwrap();
        let mut to = to.try_clone().unwrap();
        let counter = counter.clone();
        thread::spawn(move || {
            let mut buffer = vec![0; 1 << 16];
            while let Ok(length @ 1..) = from.read(&mut buffer)
                && to.write_all(&buffer[..length]).is_ok()
            {
                counter.fetch_add(length, Ordering::SeqCst);
            }
            _ = to.shutdown(std::net::Shutdown::Both);
        });
    };
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = UnixStream::connect(&server).unwrap();
            forward(&client, &server);
            forward(&server, &client);
        }
    });
    (format!("postgres://jobq@{}/postgres", postgres::encode(&project.path("").to_string_lossy())), bytes)
}

/// Runs jobs on a daemon with `count` types and schedules, and yields the bytes that it exchanges with the server during
/// each. Each type has a limit, a start deadline and a job for later. As many other types are deployed.
fn traffic_per_job(count: usize) -> impl Iterator<Item = usize> {
    let table = |number| {
        format!(
            "[jobs.t{number}]\nplugin = 'echo.wasm'\nmax_running = 9\nstart_within = '1d'\n\
             [schedules.s{number}]\ntype = 't{number}'\ncron = '0 0 1 1 *'\n"
        )
    };
    let project = TestProject::new(&(0..count).map(table).collect::<String>());
    project.plugin("echo", "echo");
    let later: String = (0..count).map(|number| format!("{{\"type\": \"t{number}\", \"in\": \"9d\"}}\n")).collect();
    assert_eq!(project.jobq_with_input(&["enqueue", "--bulk", "-"], later.as_bytes()).code, 0);
    project.execute(&format!(
        "INSERT INTO jobs__deployments
         SELECT 'acme.t' || number, 1, sha256(''), now(), 'test', 'js', sha256(''), '{{}}', '', '', ''
         FROM generate_series(1, {count}) AS number"
    ));
    let (url, bytes) = counting_proxy(&project);
    let daemon = project.daemon_with(&[("JOBQ_QUEUE__DATABASE", &url), ("JOBQ_SERVER__LISTEN", "127.0.0.1:0")]);
    let served = Served::by(project, daemon);

    // The jobs are a second apart, because that is how often the daemon's background tasks may read the queue.
    std::iter::repeat_with(move || {
        let before = bytes.load(Ordering::SeqCst);
        let added = served.post("/v1/jobs/bulk", r#"[{"type": "t0", "in": "1s"}]"#).json();
        // `jobq show` would take seconds to read these settings, and the daemon's periodic work would count meanwhile.
        let id = added["jobs"][0]["id"].as_str().unwrap();
        let completed = format!("SELECT count(*) FROM jobs WHERE id = '{id}' AND status = 'completed'");
        eventually("the job to complete", || (served.project.count(&completed) == 1).then_some(()));
        bytes.load(Ordering::SeqCst) - before
    })
}

#[slow_test]
fn the_traffic_of_a_job_does_not_grow_with_the_types_and_schedules() {
    // Only the cheapest job counts. The others overlap with the daemon's start or its periodic work, for longer on a
    // busy machine.
    let few = traffic_per_job(10).take(15).min().unwrap();
    let mut many = traffic_per_job(1000).inspect(|bytes| eprintln!("{bytes} bytes with 1,000 types, {few} with 10"));
    eventually("a job that is about as cheap", || many.next().filter(|bytes| *bytes < few * 3 / 2));
}
