//! The guests that jobq 0.4.0 built still replay their steps and reuse their instances in a daemon.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use jobq_harness::repository;

use crate::project::TestProject;

/// Returns a project that has the frozen guest `name` as `plugins/NAME.wasm`.
fn project(name: &str, settings: &str) -> TestProject {
    let project = TestProject::new(settings);
    let file = repository().join(format!("tests/support/contract/0.4.0/{name}.wasm"));
    project.plugin_bytes(name, &fs::read(file).unwrap());
    project
}

#[gate_test]
fn a_workflow_of_0_4_0_replays_its_steps() {
    let settings = "[jobs.workflow]\nplugin = 'sdk.wasm'\nenqueue = ['outcome']\n[jobs.outcome]\nplugin = 'sdk.wasm'";
    let project = project("sdk", settings);
    let _daemon = project.daemon();
    let id = project.enqueue("workflow", "null", &[]);
    project.await_wait(&id, "go");
    project.assert_exit(&["signal", &id, "go", "42"], 0, "");

    // The first value is the number of the attempt that ran the first step.
    let job = project.await_status(&id, "completed");
    assert_eq!(job["result"], r#"[1,true,"declined","child",42]"#);
    assert!(job["attempts_log"].as_array().unwrap().len() > 1, "{job}");
    assert_eq!(project.jobq(&["list", "-q", "--type", "outcome"]).stdout.lines().count(), 1);
}

#[gate_test]
fn an_instance_of_0_4_0_is_reused() {
    let project = project("sdk", "[worker]\nconcurrency = 1\n[jobs.count]\nplugin = 'sdk.wasm'\nreuse = true");
    let _daemon = project.daemon();
    for (count, is_warm) in [("1", false), ("2", true), ("3", true)] {
        let job = project.await_status(&project.enqueue("count", "null", &[]), "completed");
        assert!(job["result"] == count && job["attempts_log"][0]["warm"] == is_warm, "{job}");
    }
}

#[gate_test]
fn an_async_handler_of_0_4_0_sends_its_request_once() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let project = project("wasi3", &format!("[jobs.wasi3]\nhttp = ['{url}']"));
    // The server closes after one request, so a second one would fail the job.
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty);
        stream.write_all(b"HTTP/1.1 202 Accepted\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
    });

    let _daemon = project.daemon();
    let id = project.enqueue("wasi3", &format!("\"{url}/\""), &[]);
    project.await_wait(&id, "go");
    project.assert_exit(&["signal", &id, "go", "42"], 0, "");
    assert_eq!(project.await_status(&id, "completed")["result"], "[202,42]");
}
