//! `jobq dev`, with a script in place of a compiler. `tests/suites/toolchains` tests it with the bundler.

use std::fs;
use std::path::Path;

use jobq_harness::{eventually, needs_linux};

use super::plugin_build::{add_component, has_plugin, project, save};
use crate::project::{Daemon, TestProject};

fn start(project: &TestProject, args: &[&str]) -> Daemon {
    let mut dev = project.start(project.command(args));
    dev.await_line("jobq is running");
    dev
}

#[gate_test]
fn scripts_need_no_node_and_each_attempt_is_printed() {
    crate::scripts::compile_engine();
    let project = TestProject::new("[defaults]\nmax_attempts = 2\nbackoff = { base = '1ms', max = '1ms' }\n");
    let script = "export function handle({ fails }: { fails?: boolean }, ctx) {
        console.log(`try ${ctx.attempt} of ${fails}`)
        if (fails) throw new Error('no luck')
        return 'lucky'
    }";
    fs::write(project.path("plugins/luck.ts"), script).unwrap();
    let mut command = project.command(&["dev"]);
    command.env("PATH", "");
    let mut dev = project.start(command);
    dev.await_line("jobq is running");

    let id = project.enqueue("luck", r#"{"fails": false}"#, &[]);
    dev.await_any_line("  result: \"lucky\"");
    dev.await_line(&format!("luck {id}: attempt 1 completed"));

    let id = project.enqueue("luck", r#"{"fails": true}"#, &[]);
    assert!(dev.await_line(&format!("luck {id}: attempt 2 failed")).ends_with("the job is dead"));
    dev.await_any_line("try 2 of true");
    // Once a later job is printed, so is everything about this one.
    let id = project.enqueue("luck", r#"{"fails": false}"#, &[]);
    dev.await_line(&format!("luck {id}: attempt 1 completed"));
    dev.await_any_line("  error: Error: no luck");
    assert_eq!(dev.log().matches("try 1 of true").count(), 1, "{}", dev.log());
    assert_eq!(dev.log().matches("no luck").count(), 2, "each failure is printed once:\n{}", dev.log());
    dev.stop();
}

#[test]
fn a_component_is_built_after_each_save_and_survives_a_failed_build() {
    let project = project();
    let mut dev = start(&project, &["dev"]);
    assert!(has_plugin(&project, "resize", "echo"), "the daemon waits for the first build");
    project.enqueue("resize", "7", &[]);
    dev.await_line("  result: 7");

    save(&project, "resize", "no-such-guest");
    dev.await_line("the build of `resize` failed");
    assert!(has_plugin(&project, "resize", "echo"));

    save(&project, "resize", "noop");
    dev.await_line("built plugins/resize.wasm");
    assert!(has_plugin(&project, "resize", "noop"));
    dev.stop();
}

#[test]
fn the_first_component_can_be_added_while_it_runs() {
    let project = TestProject::new("");
    let mut dev = start(&project, &["dev"]);
    add_component(&project, "resize", "echo");
    dev.await_line("built plugins/resize.wasm");
    dev.stop();
}

#[test]
fn a_save_during_a_build_is_noticed() {
    let project = project();
    let script = "cp \"$(cat source)\" resize.wasm; [ -e saved ] || touch saved";
    fs::write(project.path("jobs/resize/build.sh"), script).unwrap();
    project.start(project.command(&["dev", "resize"])).await_any_line("saved changed");
}

#[test]
fn a_copy_of_its_own_output_is_ignored() {
    let project = project();
    let script = "[ -e z ] || { touch z; echo 'watching the project in .' >copy.txt; }; exit 1";
    fs::write(project.path("jobs/resize/build.sh"), script).unwrap();
    assert_eq!(project.start(project.command(&["dev"])).await_any_line(" changed"), "jobs/resize/z changed");
}

#[test]
fn a_running_build_ends_with_it() {
    needs_linux("/proc");
    let project = project();
    fs::write(project.path("jobs/resize/build.sh"), "echo \"compiler $$\"; exec sleep 100000").unwrap();
    let mut dev = project.start(project.command(&["dev"]));
    let pid = dev.await_any_line("compiler ").replace("compiler ", "");
    // A process that has exited has no working directory, even before it is reaped.
    let is_running = || Path::new("/proc").join(&pid).join("cwd").exists();
    assert!(is_running());
    dev.stop();
    eventually("the compiler to exit", || (!is_running()).then_some(()));
}

#[test]
fn it_stops_if_it_cannot_bundle() {
    let project = TestProject::new("");
    fs::write(project.path("package.json"), "{}").unwrap();
    fs::create_dir(project.path("jobs")).unwrap();
    fs::write(project.path("jobs/a.js"), "").unwrap();
    let output = project.command(&["dev"]).env("PATH", "").output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(5) && stderr.contains("node is missing"), "{stderr}");
}

#[gate_test]
fn a_job_that_awaits_a_signal_is_called_suspended_everywhere() {
    let project = TestProject::new("");
    project.plugin("steps", "steps");
    let mut dev = start(&project, &["dev"]);
    let later = project.enqueue("steps", "[]", &["--in", "1h"]);
    let id = project.enqueue("steps", r#"[{"op": "signal", "name": "go"}]"#, &[]);
    assert!(dev.await_line(&format!("steps {id}: suspended after")).ends_with("it waits for the signal `go`"));

    for command in [&["list"][..], &["show", &id], &["wait", &id, "--timeout", "1ms"]] {
        let output = project.jobq(command);
        let text = output.stdout + &output.stderr;
        assert_eq!(text.matches("suspended").count(), 1, "{command:?}: {text}");
    }
    assert_eq!(project.show(&id)["waiting"], "suspended");
    assert_eq!(project.jobq(&["list", "--status", "suspended", "-q"]).stdout.trim(), id);
    project.assert_exit(&["list", "--status", "suspended,dead"], 2, "can't be combined");
    project.assert_exit(&["cancel", "--status", "suspended"], 0, "");
    assert_eq!(project.show(&id)["status"], "cancelled");
    assert_eq!(project.show(&later)["status"], "pending");
    dev.stop();
}
