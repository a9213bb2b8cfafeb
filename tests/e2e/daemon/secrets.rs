//! Secrets in a daemon: only the guest gets them. No file, log or command output contains one.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::json;

use crate::project::TestProject;

const IN_VARIABLE: &str = "from-the-variable-hunter2";
const IN_FILE: &str = "from-the-file-hunter2";

fn project() -> TestProject {
    let project = TestProject::new(
        "[defaults]\nmax_attempts = 1\n[jobs.env]\nsecrets = { A = { env = \"THE_SECRET\" }, B = { file = \"b\" } }\n\
         [jobs.answers]\nsecrets = { B = { file = \"b\" } }\n[jobs.panic]\nsecrets = { B = { file = \"b\" } }\n",
    );
    write(&project, IN_FILE);
    project.plugin("env", "env").plugin("answers", "answers").plugin("panic", "panic");
    project
}

fn write(project: &TestProject, value: &str) {
    fs::write(project.path("b"), format!("{value}\n")).unwrap();
    fs::set_permissions(project.path("b"), fs::Permissions::from_mode(0o600)).unwrap();
}

#[gate_test]
fn no_stored_or_printed_text_contains_a_secret() {
    let project = project();
    let daemon = project.daemon_with(&[
        ("THE_SECRET", IN_VARIABLE),
        ("JOBQ_LOG", "debug,wasmtime_wasi=trace,wasmtime_wasi_http=trace"),
    ]);
    let seen = project.jobq(&["enqueue", "env", "{}", "--wait=5m"]);
    assert!(seen.stdout.is_empty() && seen.stderr.contains("it contains the secret A"), "{seen:?}");
    let panicked = project.jobq(&["enqueue", "panic", "{\"message\":\"m\"}", "--wait=5m"]);
    assert_eq!(panicked.code, 100, "{panicked:?}");
    let mut shown = vec![daemon.log(), seen.stdout + &seen.stderr];
    for id in [seen.stderr.lines().next().unwrap(), panicked.stderr.lines().next().unwrap()] {
        for command in [&["show", id][..], &["show", id, "-o", "json"], &["logs", id]] {
            let output = project.jobq(command);
            shown.push(output.stdout + &output.stderr);
        }
    }
    for command in [&["list"][..], &["plugin", "list"], &["status"], &["check"]] {
        let output = project.jobq(command);
        shown.push(output.stdout + &output.stderr);
    }
    shown.iter().for_each(|text| assert!(!text.contains("hunter2"), "{text}"));
    let of_queue = fs::read_dir(project.path(".")).unwrap().map(|entry| entry.unwrap().path());
    let of_queue: Vec<_> = of_queue.filter(|path| path.to_string_lossy().contains("jobq.db")).collect();
    assert!(of_queue.len() >= 2, "the database and its log: {of_queue:?}");
    for path in of_queue {
        let bytes = fs::read(&path).unwrap();
        assert!(!bytes.windows(7).any(|part| part == b"hunter2"), "{}", path.display());
    }
    daemon.stop();
}

#[test]
fn a_secret_file_is_read_again_when_it_is_saved() {
    let project = project();
    let mut daemon = project.daemon_with(&[("THE_SECRET", IN_VARIABLE)]);
    let is_withheld = |message: &str| {
        let payload = json!({"do": "ok", "message": message}).to_string();
        project.jobq(&["enqueue", "answers", &payload, "--wait=5m"]).stderr.contains("it contains the secret B")
    };
    assert!(is_withheld(IN_FILE) && !is_withheld("another-value"));
    write(&project, "another-value");
    daemon.await_line("settings reloaded");
    assert!(is_withheld("another-value"));
    fs::remove_file(project.path("b")).unwrap();
    daemon.await_line("type `answers` keeps its previous settings");
    assert!(daemon.log().contains("the secret `B` of `answers` cannot be read"), "{}", daemon.log());
    assert!(is_withheld("another-value"), "what was read before still holds");
    daemon.stop();
}

#[test]
fn only_commands_that_run_guests_need_secrets() {
    let project = project();
    for command in [&["run", "--drain"][..], &["check"]] {
        let output = project.jobq(command);
        assert_eq!(output.code, 2, "{output:?}");
        let text = output.stdout + &output.stderr;
        assert!(text.contains("the secret `A` of `env` is not set") && text.contains("THE_SECRET"), "{text}");
        assert_eq!(text.contains("types that can be served: answers, env, panic"), command == ["check"], "{text}");
    }
    let id = project.enqueue("env", "{}", &[]);
    assert_eq!(project.jobq(&["list"]).code, 0);
    assert_eq!(project.show(&id)["status"], "pending");

    let env = project.path("plugins/env.wasm").display().to_string();
    let output = project.jobq(&["plugin", "inspect", &env, "-o", "json"]);
    let inspected: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    let imports = inspected["imports"].as_array().unwrap();
    let named = |import: &&serde_json::Value| {
        import["interface"].as_str().is_some_and(|name| name.starts_with("wasi:cli/environment"))
    };
    let environment = imports.iter().find(named).unwrap();
    assert_eq!(environment["access"]["is"], "granted", "{environment}");
    assert_eq!(project.jobq(&["plugin", "run", &env, "{}"]).code, 2, "it runs guests");
}
