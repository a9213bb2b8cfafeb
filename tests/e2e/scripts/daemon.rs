//! A daemon reloads scripts, as it does any other plugin.

use std::fs;
use std::io::Write;
use std::time::{Duration, SystemTime};

use jobq_harness::eventually;
use jobq_queue::Digest;
use serde_json::json;

use super::support::{DEFAULTS, compile_engine, project, returning};
use crate::project::{TestProject, shared_cache};

#[test]
fn the_first_handler_takes_four_lines() {
    compile_engine();
    let project = TestProject::new("");
    assert_eq!(project.jobq(&["init", "shop"]).code, 0);
    let source = "export const handle = async ({ name }: { name: string }) => `Hello, ${name}!`\n";
    fs::write(project.path("shop/plugins/hello.ts"), source).unwrap();
    let in_shop = |args: &[&str]| {
        let mut command = project.command(args);
        command.current_dir(project.path("shop"));
        command.env("JOBQ_PLUGINS__CACHE_DIR", shared_cache().dir);
        command
    };
    let daemon = project.start(in_shop(&["run"]));
    let output = in_shop(&["enqueue", "hello", r#"{"name": "Ana"}"#, "--wait=1m"]).output().unwrap();
    assert!(output.status.success() && String::from_utf8_lossy(&output.stdout).contains("Hello, Ana!"), "{output:?}");
    assert!(!daemon.log().contains("preparing the JavaScript engine"), "{}", daemon.log());
}

#[gate_test]
fn a_saved_script_serves_and_its_attempts_record_its_digest() {
    let project = project("");
    let _daemon = project.daemon();
    for word in ["one", "two"] {
        let source = returning(&format!("'{word}'"));
        project.script("a.ts", &source).await_result("a", word);
        let job = project.await_status(&project.enqueue("a", "{}", &[]), "completed");
        assert_eq!(job["attempts_log"][0]["digest"], Digest::of(source.as_bytes()).to_string(), "{job}");
    }
}

#[gate_test]
fn a_script_with_a_mistake_never_replaces_the_working_version() {
    let project = project("");
    project.script("a.ts", &returning("'working'"));
    let mut daemon = project.daemon();
    assert_eq!(project.job_result("a"), "working");

    let handler = returning("'broken'");
    for (source, problem, place) in [
        (format!("{handler}const = 1\n"), "a.ts:2", "a.ts:2"),
        (format!("\n\nimport 'left-pad'\n{handler}"), "left-pad", "a.ts:3"),
        (format!("{handler}\n\nthrow new Error('too early')\n"), "too early", "a.ts:4"),
        ("export const other = 1\n".to_owned(), "`handle`", "a.ts"),
        (String::new(), "the file is empty", ""),
    ] {
        project.script("a.ts", &source);
        let reason = eventually(problem, || {
            let row = project.await_plugin("a", "broken");
            row["reason"].as_str().filter(|reason| reason.contains(problem)).map(str::to_owned)
        });
        assert!(reason.contains(place), "{reason}");
        assert_eq!(project.job_result("a"), "working");
    }
    daemon.await_line("the previous version keeps serving");
}

#[gate_test]
fn a_script_is_not_loaded_until_its_writer_closes_it() {
    let project = project("");
    project.script("a.js", &returning("'old'"));
    let _daemon = project.daemon();
    assert_eq!(project.job_result("a"), "old");

    let mut file = fs::File::create(project.path("plugins/a.js")).unwrap();
    file.write_all(format!("let word = 'half'\n{}", returning("word")).as_bytes()).unwrap();
    // Simulate a file server whose clock is behind.
    file.set_modified(SystemTime::now() - Duration::from_hours(1)).unwrap();
    // By the time that a later file serves, the daemon would have loaded the first half too.
    assert_eq!(project.script("later.js", &returning("1")).job_result("later"), 1);
    assert_eq!(project.job_result("a"), "old");

    file.write_all(b"word = 'whole'\n").unwrap();
    drop(file);
    project.await_result("a", "whole");
}

#[gate_test]
fn a_script_that_needs_a_variable_serves_once_the_settings_have_it() {
    let project = project("");
    project.script("a.js", &returning("'old'"));
    let _daemon = project.daemon();
    assert_eq!(project.job_result("a"), "old");

    let check = "if (!process.env.URL) throw new Error('URL is not set')\n";
    project.script("a.js", &format!("{check}{}", returning("process.env.URL")));
    project.await_plugin("a", "broken");
    project.configure(&format!("{DEFAULTS}[jobs.a]\nenv = {{ URL = \"new\" }}\n"));
    project.await_result("a", "new");
}

#[gate_test]
fn new_variables_apply_at_once_even_if_the_script_no_longer_loads() {
    let project = project("[jobs.a]\n");
    let check = "if (process.env.NODE_ENV === 'broken') throw new Error('wrong NODE_ENV')\n";
    project.script("a.js", &format!("{check}const seen = [process.env.NODE_ENV ?? null]\n{}", returning("seen")));
    let _daemon = project.daemon();
    assert_eq!(project.job_result("a"), json!([null]));

    project.configure(&format!("{DEFAULTS}[jobs.a]\nenv = {{ NODE_ENV = \"test\" }}\n"));
    eventually("the variable", || (project.job_result("a") == json!(["test"])).then_some(()));

    project.configure(&format!("{DEFAULTS}[jobs.a]\nenv = {{ NODE_ENV = \"broken\" }}\n"));
    project.await_plugin("a", "broken");
    eventually("an attempt with the new variable", || {
        project.jobq(&["enqueue", "a", "{}", "--wait=1m"]).stderr.contains("wrong NODE_ENV").then_some(())
    });
}
