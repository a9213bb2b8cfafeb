//! How the tools treat `handler = "external"`, with a shell script in place of the worker. `tests/suites/toolchains` tests them
//! with the real packages.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use jobq_harness::eventually;

use crate::project::{Daemon, TestProject};

const SETTINGS: &str = "[grants.database]
secrets = { DATABASE_URL = { env = 'LOCAL_DATABASE' } }
tcp = ['db.example.com:5432']
[jobs.report]
handler = 'external'
memory = '256MiB'
grants = ['database']
env = { GREETING = 'hello' }
";

/// Prints what it was given, and runs until its stdin closes.
const WORKER: &str = r#"#!/bin/sh
code=$(cat jobs/report.js)
echo "started $code with $JOBQ_URL: $*" >&2
[ "$code" != broken ] || exit 2
[ "$code" != crashing ] || [ -e crashed ] || { touch crashed; exit 1; }
[ "$code" != spawning ] || { sleep 1000 & echo "spawned $!" >&2; }
cat
echo "stopped $code" >&2
"#;

fn application(settings: &str) -> TestProject {
    let project = TestProject::new(settings);
    fs::create_dir_all(project.path("jobs")).unwrap();
    fs::create_dir_all(project.path("node_modules/.bin")).unwrap();
    fs::write(project.path("package.json"), "{}").unwrap();
    fs::write(project.path("jobs/report.js"), "one").unwrap();
    fs::write(project.path(".env"), "LOCAL_DATABASE=pa$$word 1\nJOBQ_URL=https://127.0.0.1:1\n").unwrap();
    let worker = project.path("node_modules/.bin/jobq-sdk");
    fs::write(&worker, WORKER).unwrap();
    fs::set_permissions(&worker, fs::Permissions::from_mode(0o755)).unwrap();
    project
}

fn start(project: &TestProject, command: &str) -> Daemon {
    let mut command = project.command(&[command]);
    command.env("JOBQ_SERVER__LISTEN", "127.0.0.1:0");
    project.start(command)
}

#[test]
fn dev_gives_the_worker_its_own_daemon_and_restarts_it_when_its_variables_change() {
    let project = application(SETTINGS);
    let mut dev = start(&project, "dev");
    let running = dev.await_line("jobq is running");
    let (_, url) = running.split_once("dashboard at ").unwrap();
    let started = dev.await_any_line("started one");
    assert!(started.starts_with(&format!("started one with {url}: worker")), "{started}");
    for (flag, file) in [("--config", "jobq.toml"), ("--env-file", ".env")] {
        assert!(started.contains(&format!("{flag} {}", project.path(file).display())), "{started}");
    }
    dev.await_any_line("other commands act on https://127.0.0.1:1");
    assert!(started.ends_with(" -- report"), "{started}");

    project.configure(&SETTINGS.replace("hello", "hola"));
    let await_starts = |dev: &Daemon, count| {
        eventually("another worker", || (dev.log().matches("started one").count() == count).then_some(()));
    };
    await_starts(&dev, 2);
    fs::write(project.path(".env"), "LOCAL_DATABASE=another one").unwrap();
    await_starts(&dev, 3);
    dev.signal("TERM");
    assert!(dev.await_end().success());
    eventually("all workers to stop", || (dev.log().matches("stopped one").count() == 3).then_some(()));
}

#[test]
fn dev_restarts_the_worker_after_a_change_or_a_crash() {
    let project = application(SETTINGS);
    let mut dev = start(&project, "dev");
    dev.await_line("started one");
    fs::write(project.path("rates.json"), "{}").unwrap();
    dev.await_line("rates.json changed");
    dev.await_line("started one");

    fs::write(project.path("jobs/report.js"), "broken").unwrap();
    dev.await_line("the Node worker starts again after the next change");

    fs::write(project.path("jobs/report.js"), "crashing").unwrap();
    dev.await_line("the Node worker has ended with exit status: 1");
    eventually("a second start", || (dev.log().matches("started crashing").count() == 2).then_some(()));
    assert_eq!(dev.log().matches("started broken").count(), 1, "{}", dev.log());
}

#[test]
fn what_a_worker_has_started_ends_with_it() {
    let project = application(SETTINGS);
    fs::write(project.path("jobs/report.js"), "spawning").unwrap();
    let mut dev = start(&project, "dev");
    let line = dev.await_line("spawned ");
    let stat = format!("/proc/{}/stat", line.trim().trim_start_matches("spawned "));
    fs::write(project.path("jobs/report.js"), "one").unwrap();
    let is_gone = || fs::read_to_string(&stat).ok().is_none_or(|stat| stat.contains(") Z"));
    eventually("the child to end", || is_gone().then_some(()));
}

#[test]
fn the_worker_of_a_killed_dev_stops() {
    let project = application(SETTINGS);
    let mut dev = start(&project, "dev");
    dev.await_line("started one");
    dev.signal("KILL");
    eventually("the worker to stop", || dev.log().contains("stopped one").then_some(()));
}

#[test]
fn dev_explains_why_it_starts_no_worker() {
    let project = application(SETTINGS);
    fs::remove_file(project.path("node_modules/.bin/jobq-sdk")).unwrap();
    start(&project, "dev").await_line("external handlers need the package jobq-sdk");
}

#[test]
fn a_bad_env_file_is_refused_without_showing_it() {
    let project = application(SETTINGS);
    fs::write(project.path(".env"), "A=1\nJOBQ_QUEUE__DATABASE='two hunters\n").unwrap();
    let output = project.jobq(&["dev"]);
    assert!(output.code == 2 && output.stderr.contains("line 2"), "{output:?}");
    assert!(!output.stderr.contains("hunters"), "{output:?}");
}

#[test]
fn run_needs_no_secret_of_an_external_type_and_starts_no_worker() {
    let project = application(SETTINGS);
    fs::remove_file(project.path(".env")).unwrap();
    let mut daemon = start(&project, "run");
    daemon.await_line("`report` (external workers)");
    assert_eq!(project.reload().code, 0);
    assert!(!daemon.log().contains("started ") && !daemon.log().contains("WARN"), "{}", daemon.log());
}

#[test]
fn check_says_that_the_grants_are_not_enforced() {
    let output = application(SETTINGS).jobq(&["check"]);
    assert_eq!(output.code, 0, "{output:?}");
    let note = "`report` is external, so these settings aren't enforced: `memory`.";
    assert!(format!("{}{}", output.stdout, output.stderr).contains(note), "{output:?}");
}

#[test]
fn no_warning_is_about_a_bundle_that_a_build_deletes() {
    let project = application(SETTINGS);
    project.plugin("echo", "echo");
    fs::write(project.path("plugins/report.js"), "// Bundled by jobq from jobs/report.js. Do not edit.\n").unwrap();
    let mut daemon = start(&project, "run");
    daemon.await_line("jobq is running");
    assert_eq!(project.jobq(&["plugin", "build"]).code, 0);
    fs::remove_file(project.path("plugins/echo.wasm")).unwrap();
    daemon.await_line("plugin `echo.wasm` was removed, so the jobs of `echo` will wait");
    let log = daemon.log();
    assert!(!log.contains("serves nothing") && !log.contains("`report.js` was removed"), "{log}");
}

#[test]
fn a_build_skips_the_handler_deletes_its_bundle_and_declares_its_type() {
    let project = application(&format!("{SETTINGS}[jobs.'acme.*']\n[jobs.'*']\n[jobs.typed]\nhandler = 'external'"));
    fs::write(project.path("jobs/typed.ts"), "").unwrap();
    project.plugin("echo", "echo");
    fs::write(project.path("plugins/report.js"), "// Bundled by jobq from jobs/report.js. Do not edit.\n").unwrap();
    let output = project.jobq(&["plugin", "build"]);
    assert!(output.code == 0 && output.stderr.contains("skipped report.js"), "{output:?}");
    assert!(!project.path("plugins/report.js").exists());

    let declarations = fs::read_to_string(project.path("jobs/jobq.d.ts")).unwrap();
    let members: Vec<&str> = declarations.lines().filter_map(|line| line.strip_prefix("    ")).collect();
    let expected = [
        r#""echo": (payload: any, ctx: any) => any;"#,
        r#""report": (payload: any, ctx: any) => any;"#,
        r#""typed": typeof import("./typed.js").handle;"#,
        "[type: `acme.${string}`]: (payload: any, ctx: any) => any;",
    ];
    assert_eq!(members, expected);

    fs::write(project.path("plugins/report.js"), "// Written by hand, and longer than the marker.\n").unwrap();
    assert_eq!(project.jobq(&["plugin", "build"]).code, 0);
    assert!(project.path("plugins/report.js").exists());
}
