//! A request that loads code outlives its connection, and a repeat gets its outcome.

use std::fs;
use std::io::Read as _;
use std::net::Shutdown;
use std::process::{Child, Stdio};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::settings;
use crate::daemon::compile::{await_end_of, compilers, compiling, send, with_functions};
use crate::project::{CommandOutput, TestProject};
use crate::server::client::{Response, Served};

/// Enough functions for a test to find the compiler, and few enough to let it finish.
const FUNCTIONS: u32 = 500;

const PATH: &str = "/v1/types/acme.a";

/// Starts a daemon with an empty compilation cache.
fn start() -> Served {
    let project = TestProject::new(&settings(""));
    let daemon = project.daemon_with(&[("JOBQ_SERVER__LISTEN", "127.0.0.1:0"), ("JOBQ_PLUGINS__CACHE_DIR", "own")]);
    Served::by(project, daemon)
}

fn component(functions: u32) -> Value {
    json!({ "language": "wasm", "source_base64": STANDARD.encode(with_functions(functions)) })
}

fn external(timeout: &str) -> Value {
    json!({ "settings": { "handler": "external", "timeout": timeout } })
}

/// Freezes the daemon's next compiler, and returns its process id.
fn freeze_compiler(served: &Served) -> u32 {
    let compiler = compiling(served.daemon.pid());
    send("STOP", compiler);
    compiler
}

/// Deploys to `path`, and disconnects while the daemon is compiling. Returns the compiler, which is frozen.
fn abandon(served: &Served, path: &str, deployment: &Value) -> u32 {
    let mut stream = served.begin("acme", &format!("PUT {path}"), &deployment.to_string(), 0);
    let compiler = freeze_compiler(served);
    stream.shutdown(Shutdown::Write).unwrap();
    assert_eq!(stream.read(&mut [0]).unwrap(), 0, "the daemon closes its side without a response");
    compiler
}

fn spawn(served: &Served, laptop: &TestProject, args: &[&str]) -> Child {
    served.remote_command(laptop, args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Cuts a command's request, which starts with `start`, and waits until the command has repeated it.
fn cut_and_await_repeat(served: &Served, start: &str) {
    let before = served.proxy().count(start);
    served.proxy().cut();
    eventually("the request to be repeated", || (served.proxy().count(start) > before).then_some(()));
}

fn releases(served: &Served) -> i64 {
    served.project.count("SELECT count(*) FROM jobs__releases")
}

#[gate_test]
fn deploy_succeeds_behind_a_proxy_that_keeps_cutting_its_request() {
    let served = start();
    let laptop = TestProject::at(None, "");
    fs::write(laptop.path("plugins/acme.a.wasm"), with_functions(FUNCTIONS)).unwrap();
    let deploy = spawn(&served, &laptop, &["deploy", "-o", "json"]);
    let compiler = freeze_compiler(&served);
    // These are more requests than the token may have open.
    for _ in 0..4 {
        cut_and_await_repeat(&served, "POST /v1/releases");
    }
    assert_eq!(compilers(served.daemon.pid()), [compiler]);

    send("CONT", compiler);
    let output = CommandOutput::from(deploy.wait_with_output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    let released: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((&released["release"], &released["types"][0]["action"]), (&json!(1), &json!("add")));
}

#[test]
fn a_rollback_that_is_cut_and_repeated_undoes_one_release() {
    let served = start();
    for timeout in ["1s", "2s", "3s"] {
        served.deploy("acme.a", &external(timeout));
    }
    let application = served.project.sql();
    application.execute_batch("BEGIN IMMEDIATE").unwrap();
    let rollback = spawn(&served, &served.project, &["rollback"]);
    let request = "POST /v1/releases/3/rollback";
    eventually("the request", || (served.proxy().count(request) > 0).then_some(()));
    cut_and_await_repeat(&served, request);
    application.execute_batch("COMMIT").unwrap();

    let output = CommandOutput::from(rollback.wait_with_output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(served.read("acme", PATH)["settings"]["timeout"], "2s");
}

#[test]
fn a_repeat_without_a_key_gets_the_error_of_the_first_compilation() {
    let served = start();
    let deployment = component(FUNCTIONS);
    for path in [PATH, "/v1/types/acme.a?dry_run=true"] {
        let compiler = abandon(&served, path, &deployment);
        send("KILL", compiler);
        served.acme("PUT", path, &deployment).refusal(422, "invalid_code", &["SIGKILL"]);
    }
}

#[gate_test]
fn an_abandoned_deployment_is_stored() {
    let served = start();
    send("CONT", abandon(&served, PATH, &component(FUNCTIONS)));
    eventually("the release", || (releases(&served) == 1).then_some(()));
}

#[gate_test]
fn an_abandoned_deployment_does_not_undo_a_later_one_that_changed_nothing() {
    let served = start();
    served.deploy("acme.a", &external("1s"));
    let abandoned = component(FUNCTIONS);
    let compiler = abandon(&served, PATH, &abandoned);
    assert_eq!(served.deploy("acme.a", &external("1s"))["changes"], json!([]));

    send("CONT", compiler);
    // A pattern's code is loaded in turn, so this ends after the abandoned request has loaded its own.
    served.deploy("acme.b", &abandoned);
    assert_eq!(served.read("acme", PATH)["version"], 1);
    assert_eq!(served.deploy("acme.a", &abandoned)["version"], 2);
}

#[test]
fn an_abandoned_deployment_ends_with_its_token_or_its_daemon() {
    let served = start();
    let compiler = abandon(&served, PATH, &component(FUNCTIONS));
    served.reload(&settings("").replace("types = ['acme.*']", "types = []"));
    await_end_of(compiler);

    served.reload(&settings(""));
    let compiler = abandon(&served, PATH, &component(FUNCTIONS));
    served.daemon.stop();
    await_end_of(compiler);
}

#[test]
fn a_repeat_with_the_same_key_gets_the_same_response_and_changes_nothing() {
    let served = start();
    let send = |key: &str, request: &str, if_match: &str, body: &Value| -> Response {
        let (method, path) = request.split_once(' ').unwrap();
        let headers = [
            ("Authorization", "Bearer acme"),
            ("Content-Type", "application/json"),
            ("Idempotency-Key", key),
            ("If-Match", if_match),
        ];
        served.send(method, path, &headers, &body.to_string())
    };
    let first = served.deploy("acme.a", &external("1s"));
    let requests = [
        (format!("PUT {PATH}"), first["digest"].as_str().unwrap(), external("2s")),
        (format!("POST {PATH}/restore"), "*", json!({ "version": 1 })),
        ("POST /v1/releases".to_owned(), "*", json!({ "types": { "acme.a": external("3s") } })),
        ("POST /v1/releases/latest/rollback".to_owned(), "*", json!({})),
    ];
    for (earlier_releases, (request, if_match, body)) in (1..).zip(&requests) {
        let response = send(request, request, if_match, body);
        assert!(response.status < 300, "{response:?}");
        let repeated = send(request, request, if_match, body);
        assert_eq!((repeated.status, repeated.body), (response.status, response.body));
        assert_eq!(releases(&served), earlier_releases + 1);
    }

    let (request, if_match, _) = &requests[0];
    send(request, request, if_match, &external("4s")).problem(409, "key_conflict");
}
