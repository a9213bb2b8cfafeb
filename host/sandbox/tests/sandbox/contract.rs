//! Handlers built against earlier versions of the contract. They are never rebuilt.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::time::Duration;

use jobq_sandbox::{FollowUp, GuestOutcome, HttpGrant, Metering};

use super::support::{Run, load};

/// The file formats of each guest.
const FORMS: [&str; 2] = ["module.wasm", "component.wasm"];

/// The versions of the contract.
const VERSIONS: [&str; 2] = ["0.1.0", "0.1.1"];

/// The guest of this version.
fn guest(version: &str, form: &str, payload: &str) -> Run {
    let path = jobq_harness::repository().join("tests/support/contract").join(version).join(form);
    let wasm = std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    Run::of(load(&wasm, Metering::Fuel).expect("it loads"), payload)
}

#[test]
async fn every_return_value_still_has_its_meaning() {
    let failed = |message: &str, after| GuestOutcome::Failed { message: message.into(), after };
    for (payload, expected) in [
        ("\"done\"", GuestOutcome::Completed("done".into())),
        ("\"retry\"", failed("again", None)),
        ("\"retry-after\"", failed("later", Some(Duration::from_millis(1500)))),
        ("\"fatal\"", GuestOutcome::Fatal("never".into())),
        ("\"snooze\"", GuestOutcome::Snoozed(Duration::from_millis(2500))),
    ] {
        for (version, form) in VERSIONS.into_iter().flat_map(|version| FORMS.map(|form| (version, form))) {
            assert_eq!(guest(version, form, payload).alone().await.outcome, expected, "{version} {form}");
        }
    }
}

#[test]
async fn every_import_of_0_1_0_still_works() {
    for (version, form) in VERSIONS.into_iter().flat_map(|version| FORMS.map(|form| (version, form))) {
        uses_every_import(guest(version, form, "\"imports\"")).await;
    }
}

#[slow_test]
async fn handlers_of_0_1_0_in_other_languages_still_run() {
    let failed = |message: &str, after| GuestOutcome::Failed { message: message.into(), after };
    for file in ["c.wasm", "zig.wasm", "javascript.wasm"] {
        let plugin = guest("0.1.0", file, "").plugin;
        for (payload, expected) in [
            (r#"{"n": 2}"#, GuestOutcome::Completed(r#"{"doubled":4}"#.into())),
            (r#"{"n": 2, "service": "down"}"#, failed("the service is down", None)),
            (r#"{"n": 2, "service": "busy"}"#, failed("the service is busy", Some(Duration::from_secs(30)))),
            (r#"{"n": 2, "service": "closed"}"#, GuestOutcome::Snoozed(Duration::from_secs(60))),
            (r#"{"n": -1}"#, GuestOutcome::Fatal("`n` is -1, which is not in 0 to 1000000".into())),
        ] {
            let run = Run::of(plugin.clone(), payload);
            let report = run.alone().await;
            // JavaScript appends a stack trace to the message of a retryable error.
            let outcome = match report.outcome {
                GuestOutcome::Failed { message, after } => {
                    GuestOutcome::Failed { message: message.lines().next().unwrap_or_default().into(), after }
                }
                other => other,
            };
            assert_eq!(outcome, expected, "{file} {payload}");
        }
        let run = Run::of(plugin, r#"{"n": 3}"#);
        run.alone().await;
        let lines = run.handle.take_lines();
        assert_eq!(lines[0].message, "doubling 3, attempt 1 of 3", "{file}");
    }
}

#[test]
async fn the_times_and_limits_of_0_1_1_still_arrive() {
    for form in FORMS {
        let mut run = guest("0.1.1", form, "\"context\"").timeout(Duration::from_secs(77)).memory(64 << 20);
        run.limits.fuel = Some(5_000_000_000);
        let reported = "enqueued=1700000000123 scheduled=1700000000456 started=true \
                    timeout=77000 memory=67108864 fuel=Some(5000000000)";
        assert_eq!(run.alone().await.outcome, GuestOutcome::Completed(reported.into()), "{form}");
    }
}

#[test]
async fn a_request_of_0_1_1_is_still_sent() {
    for form in FORMS {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let _reachable = super::network::Reachable::at(listener.local_addr().expect("an address"));
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let server = std::thread::spawn(move || serve_one(&listener));
        let mut run = guest("0.1.1", form, &format!("\"{url}/a?b=c\""));
        run.grants.http = vec![HttpGrant::parse(&url).expect("a grant")];
        let reported = format!(r#"200 ["a=1", "b=2"] hello {url}/a?b=c"#);
        assert_eq!(run.alone().await.outcome, GuestOutcome::Completed(reported), "{form}");
        let request = server.join().expect("the server got a request");
        assert!(request.starts_with("POST /a?b=c HTTP/1.1\r\n"), "{request}");
        assert!(request.contains("x-first: 1\r\n") && request.contains("x-first: 2\r\n"), "{request}");
        assert!(request.ends_with("\r\n\r\nthe body"), "{request}");
    }
}

/// Responds to one request, and returns the request.
fn serve_one(listener: &TcpListener) -> String {
    let (mut stream, _) = listener.accept().expect("a connection");
    let mut reader = BufReader::new(stream.try_clone().expect("a second handle"));
    let mut request = String::new();
    while !request.ends_with("\r\n\r\n") {
        assert!(reader.read_line(&mut request).expect("the head") > 0, "it ends early: {request}");
    }
    let mut body = [0; 8];
    reader.read_exact(&mut body).expect("the body");
    request.push_str(&String::from_utf8_lossy(&body));
    let response = "HTTP/1.1 200 OK\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 5\r\n\r\nhello";
    stream.write_all(response.as_bytes()).expect("it reads the response");
    request
}

#[test]
async fn a_request_of_0_1_1_that_is_not_granted_is_still_denied() {
    for form in FORMS {
        let run = guest("0.1.1", form, "\"https://ungranted.test\"");
        assert_eq!(run.alone().await.outcome, GuestOutcome::Completed("denied".into()), "{form}");
    }
}

#[test]
async fn a_guest_that_imports_removed_functions_can_still_call_enqueue_in() {
    let operations = r#"[{"op": "enqueue", "type": "next", "payload": 1, "owner": {"step": null}}]"#;
    let run = guest("0.1.1", "steps.wasm", operations);
    assert_eq!(run.alone().await.outcome, GuestOutcome::Completed(r#"["follow-up 1"]"#.into()));
}

#[test]
async fn calling_a_removed_function_traps_with_its_replacement() {
    let plugin = guest("0.1.1", "steps.wasm", "").plugin;
    for (operation, cause) in [
        (
            r#"{"op": "enqueue", "type": "next", "payload": 1}"#,
            "`enqueue-with` of `jobq:handler/queue`, which `enqueue-in`",
        ),
        (r#"{"op": "begin", "name": "a"}"#, "`begin` of `jobq:handler/steps`, which `jobq:handler/workflow`"),
    ] {
        let outcome = Run::of(plugin.clone(), &format!("[{operation}]")).alone().await.outcome;
        let GuestOutcome::Trapped(message) = outcome else { panic!("{operation}: {outcome:?}") };
        assert!(message.contains(&format!("it called {cause} has replaced; rebuild it")), "{message}");
    }
}

async fn uses_every_import(mut run: Run) {
    run.grants.enqueue.insert("next".into());
    let reported =
        "0193a5b0-7d6e-7c3f-8a51-000000000001 tested \"imports\" 1/3 remaining=true cancelled=false enqueued denied";
    assert_eq!(run.alone().await.outcome, GuestOutcome::Completed(reported.into()));
    let lines: Vec<_> = run.handle.take_lines().into_iter().map(|line| (line.level, line.message)).collect();
    let expected = ["debug", "info", "warn", "error"].map(|level| (Some(level), level.to_owned()));
    assert!(lines.starts_with(&expected), "{lines:?}");
    assert_eq!(run.handle.take_progress(), Some((42, "under way".into())));
    let next = FollowUp {
        job_type: "next".into(),
        payload: "{}".into(),
        priority: Some(-3),
        delay_ms: Some(1000),
        max_attempts: Some(7),
        unique_key: Some("key".into()),
        options: "{}".into(),
    };
    assert_eq!(*run.follow_ups.0.lock().expect("not poisoned"), [next]);
}
