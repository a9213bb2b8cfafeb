//! WASI 0.3 components have the same outcomes, grants and limits as 0.2 components, and their I/O is concurrent.

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use jobq_sandbox::{
    DirGrant, GuestOutcome, HttpGrant, Kind, MemorySteps, Metering, Plugin, Source, TcpGrant, Template,
};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Barrier, mpsc};

use super::http_tls::{AUTHORITY, acceptor};
use super::server::{Server, head_of, ok, until_closed};
use super::support::{MIB, Run, file, guest, kept, load};
use super::tcp::{echo, results, secure};

const HANDLER: &str = "jobq:handler/async-handler@";
const SERVICE: &str = "wasi:http/handler@";
const HOUR_MS: u64 = 3_600_000;

/// The guest `wasi3` has all three exports. These are copies that jobq can only call as a service or a command.
static AS_SERVICE: LazyLock<Plugin> = LazyLock::new(|| without(&[HANDLER]));
static AS_COMMAND: LazyLock<Plugin> = LazyLock::new(|| without(&[HANDLER, SERVICE]));

/// Loads the guest after moving `exports` to an unknown namespace.
fn without(exports: &[&str]) -> Plugin {
    let mut wasm = file("wasi3");
    for at in 0..wasm.len() {
        if exports.iter().any(|export| wasm[at..].starts_with(export.as_bytes())) {
            wasm[at] = b'x';
        }
    }
    load(&wasm, Metering::Time).expect("a component")
}

fn performing(operations: Value) -> Run {
    Run::guest("wasi3", &operations.to_string())
}

fn in_dir(dir: &Path, write: bool, mut run: Run) -> Run {
    run.grants.dirs = vec![DirGrant { host: dir.to_owned(), guest: "/data".into(), write }];
    run
}

fn calling(server: &Server, mut run: Run) -> Run {
    run.grants.http = vec![HttpGrant::parse(&server.http()).unwrap()];
    run
}

fn connecting(grant: &str, mut run: Run) -> Run {
    run.grants.tcp = vec![TcpGrant::parse(grant).unwrap()];
    run
}

fn on_file(action: &str, path: &str) -> Value {
    json!({"op": "file", "do": action, "path": path, "text": "hello", "to": "/data/other"})
}

fn get(server: &Server) -> Value {
    json!({"op": "http", "to": server.address.to_string()})
}

fn talk(server: &Server, times: usize) -> Value {
    json!({"op": "tcp", "name": "localhost", "port": server.address.port(), "text": "12345678", "times": times})
}

fn peer(server: &Server) -> String {
    format!("localhost:{}", server.address.port())
}

fn log(run: &Run) -> String {
    run.handle.take_lines().into_iter().map(|line| line.message + "\n").collect()
}

#[test]
async fn a_handler_a_service_and_a_command_have_their_usual_outcomes() {
    let fatal = |message: &str| GuestOutcome::Fatal(message.into());
    let exited = GuestOutcome::Failed { message: "the program exited with status 1: no".into(), after: None };
    for (plugin, kind, failure) in [
        (guest("wasi3", Metering::Time), Kind::Handler, fatal("no")),
        (AS_SERVICE.clone(), Kind::Http, fatal("the handler responded with 400 Bad Request: no")),
        (AS_COMMAND.clone(), Kind::Program, exited),
    ] {
        assert_eq!((plugin.kind(), plugin.is_async(), plugin.warning()), (kind, true, None));
        assert_eq!(results(&Run::of(plugin.clone(), r#"[{"op": "sleep", "ms": 1}]"#)).await, ["ok"]);
        assert_eq!(Run::of(plugin, r#"[{"op": "fatal", "text": "no"}]"#).alone().await.outcome, failure);
    }
}

#[test]
async fn a_command_has_its_exit_status() {
    let mut run = Run::of(AS_COMMAND.clone(), r#"[{"op": "exit", "code": 7}]"#);
    Arc::make_mut(&mut run.call.command).fatal_exit_codes = [7].into();
    assert_eq!(run.alone().await.outcome, GuestOutcome::Fatal("the program exited with status 7".into()));
}

#[test]
async fn concurrent_streams_of_both_versions_fill_the_stdout_file() {
    let dir = tempfile::tempdir().unwrap();
    let text = "x".repeat(100_000);
    let print = json!({"op": "print", "text": text, "times": 20});
    let operations = json!([{"op": "join", "ops": [print, print, {"op": "println", "text": text}, print]}]);
    let mut run = in_dir(dir.path(), true, Run::of(AS_COMMAND.clone(), &operations.to_string()));
    Arc::make_mut(&mut run.call.command).stdout = Some(Template::parse("/data/out").unwrap());

    assert_matches!(run.alone().await.outcome, GuestOutcome::Completed(_));
    let written = fs::read_to_string(dir.path().join("out")).unwrap();
    assert_eq!(written.matches('x').count(), 61 * text.len());
    assert!(written.ends_with(r#"["ok|ok|ok|ok"]"#));
}

#[test]
async fn ended_streams_give_their_handles_back() {
    let mut run = performing(json!([{"op": "print", "text": "a\n", "times": 500}]));
    run.limits.max_handles = 64;
    assert_eq!(results(&run).await, ["ok"]);
    assert_eq!(kept(&run.handle.take_lines(), Source::Stdout), (500, 500));
}

#[gate_test]
async fn an_attempt_lasts_until_its_tasks_end() {
    let late = json!([{"op": "spawn", "ops": [{"op": "sleep", "ms": 20}, {"op": "log", "text": "late"}]}]);
    for plugin in [guest("wasi3", Metering::Time), AS_SERVICE.clone(), AS_COMMAND.clone()] {
        let run = Run::of(plugin, &late.to_string());
        assert_eq!(results(&run).await, ["ok"]);
        assert_eq!(log(&run), "late\n");
    }
}

#[test]
async fn a_task_that_outlasts_the_time_limit_undoes_a_result_but_not_an_error() {
    let endless = json!({"op": "spawn", "ops": [{"op": "sleep", "ms": HOUR_MS}]});
    let run = |operations| performing(operations).timeout(Duration::from_secs(2));
    let returned = run(json!([endless])).alone().await.outcome;
    assert_matches!(returned, GuestOutcome::TimedOut(error) if error.contains("still running at the time limit"));
    let failed = run(json!([endless, {"op": "fatal", "text": "no"}])).alone().await.outcome;
    assert_eq!(failed, GuestOutcome::Fatal("no".into()));
}

#[test]
async fn requests_overlap() {
    let everyone = Arc::new(Barrier::new(50));
    let server = Server::doing(move |mut stream, _| {
        let everyone = Arc::clone(&everyone);
        async move {
            head_of(&mut stream).await;
            everyone.wait().await;
            _ = stream.write_all(ok("hi").as_bytes()).await;
        }
    })
    .await;
    let run = calling(&server, performing(json!([{"op": "join", "ops": vec![get(&server); 50]}])));
    assert_eq!(results(&run).await, [["200 hi"; 50].join("|")]);
}

#[test]
async fn requests_share_a_connection() {
    let server = Server::serving(|_, _| ok("hi").into_bytes()).await;
    assert_eq!(results(&calling(&server, performing(json!(vec![get(&server); 3])))).await, ["200 hi"; 3]);
    assert_eq!(server.connections(), 1);
}

#[test]
async fn a_request_needs_its_grant_and_obeys_max_response() {
    let server = Server::responding(ok("too long")).await;
    let denied = performing(json!([get(&server)]));
    assert_eq!(results(&denied).await, ["error: HttpRequestDenied"]);
    assert!(log(&denied).contains(&format!("http = [\"{}\"]", server.http())));
    assert_eq!(server.connections(), 0);

    let mut limited = calling(&server, denied);
    limited.limits.max_response = 4;
    assert_eq!(results(&limited).await, ["error: HttpResponseBodySize(Some(4))"]);
}

#[test]
async fn a_cancelled_request_closes_its_connection() {
    let (arrived, arrival) = mpsc::unbounded_channel();
    let stalling = Server::doing(move |mut stream, _| {
        let arrived = arrived.clone();
        async move {
            head_of(&mut stream).await;
            _ = arrived.send(());
            until_closed(&mut stream).await;
            _ = arrived.send(());
        }
    })
    .await;
    // Responds once when the stalling request arrives, and once when it ends.
    let arrival = Arc::new(tokio::sync::Mutex::new(arrival));
    let observing = Server::doing(move |mut stream, _| {
        let arrival = Arc::clone(&arrival);
        async move {
            while !head_of(&mut stream).await.is_empty() {
                arrival.lock().await.recv().await;
                _ = stream.write_all(ok("seen").as_bytes()).await;
            }
        }
    })
    .await;

    let race = json!({"op": "race", "ops": [get(&stalling), get(&observing)]});
    let mut run = calling(&stalling, performing(json!([race, get(&observing)])));
    run.grants.http.push(HttpGrant::parse(&observing.http()).unwrap());
    assert_eq!(results(&run).await, ["200 seen"; 2]);
}

#[gate_test]
async fn a_piped_upload_is_finished_after_an_early_response() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("file"), vec![b'x'; 20 * MIB]).unwrap();
    let (counted, mut count) = mpsc::unbounded_channel();
    let server = Server::doing(move |mut stream, _| {
        let counted = counted.clone();
        async move {
            head_of(&mut stream).await;
            _ = stream.write_all(ok("").as_bytes()).await;
            let mut body = Vec::new();
            while !body.ends_with(b"\r\n0\r\n\r\n") && stream.read_buf(&mut body).await.is_ok_and(|len| len > 0) {}
            _ = counted.send(body.iter().filter(|byte| **byte == b'x').count());
        }
    })
    .await;

    for hurry in [false, true] {
        let upload = json!([{"op": "http", "to": server.address.to_string(), "upload": "/data/file", "hurry": hurry}]);
        assert_eq!(results(&calling(&server, in_dir(dir.path(), false, performing(upload)))).await, ["200 "]);
        assert_eq!(count.recv().await, Some(20 * MIB));
    }
}

#[test]
async fn a_body_that_is_partly_read_is_forwarded_whole() {
    let source = Server::responding(ok("!the rest")).await;
    let target = Server::doing(|mut stream, _| async move {
        head_of(&mut stream).await;
        let chunks = head_of(&mut stream).await;
        _ = stream.write_all(ok(&chunks).as_bytes()).await;
    })
    .await;
    let forward = json!([{"op": "http", "to": target.address.to_string(), "forward": get(&source)}]);
    let mut run = calling(&source, performing(forward));
    run.grants.http.push(HttpGrant::parse(&target.http()).unwrap());
    assert_eq!(results(&run).await, ["200 8\r\nthe rest\r\n0\r\n\r\n"]);
}

#[test]
async fn a_request_without_contents_is_not_chunked() {
    let server = Server::serving(|head, _| ok(&head.contains("chunked").to_string()).into_bytes()).await;
    let delete = json!([{"op": "http", "to": server.address.to_string(), "method": "DELETE"}]);
    assert_eq!(results(&calling(&server, performing(delete))).await, ["200 false"]);
}

#[test]
async fn an_upload_that_the_server_refuses_is_reported_after_the_response() {
    let server = Server::stalling(b"HTTP/1.1 413 Too Large\r\ncontent-length: 0\r\n\r\n").await;
    let upload = json!([{"op": "http", "to": server.address.to_string(), "upload": "/dev/zero"}]);
    assert_eq!(results(&calling(&server, performing(upload))).await, ["error: ConnectionTerminated after 413"]);
}

#[test]
async fn files_work_in_a_writable_grant_and_in_tmp() {
    let dir = tempfile::tempdir().unwrap();
    let (operations, expected): (Vec<_>, Vec<_>) = [
        (on_file("write", "/data/a"), "ok"),
        (on_file("extend", "/data/a"), "hellohello"),
        (on_file("stat", "/data/a"), "DescriptorType::RegularFile 10"),
        (on_file("mkdir", "/data/dir"), "ok"),
        (on_file("rename", "/data/a"), "ok"),
        (on_file("list", "/data"), "dir\nother"),
        (on_file("remove", "/data/other"), "ok"),
        (on_file("read", "/data/other"), "error: NoEntry"),
        (on_file("read", "/data/dir"), "error: IsDirectory"),
        (on_file("write", "/tmp/b"), "ok"),
        (on_file("copy", "/tmp/b"), "ok"),
    ]
    .into_iter()
    .unzip();
    assert_eq!(results(&in_dir(dir.path(), true, performing(json!(operations)))).await, expected);
    assert_eq!(fs::read_to_string(dir.path().join("other")).unwrap(), "hello");
}

#[test]
async fn cancelled_calls_leave_no_file_open() {
    let write = on_file("write", "/tmp/a");
    let mut run = performing(json!([{"op": "cancel", "run": write, "times": 200}, write]));
    run.limits.max_handles = 64;
    assert_eq!(results(&run).await, ["ok"; 2]);
}

#[test]
async fn a_long_directory_is_listed_whole() {
    let dir = tempfile::tempdir().unwrap();
    let names: Vec<_> = (1000..1700).map(|number| number.to_string()).collect();
    for name in &names {
        fs::write(dir.path().join(name), "").unwrap();
    }
    let run = in_dir(dir.path(), false, performing(json!([on_file("list", "/data")])));
    assert_eq!(results(&run).await, [names.join("\n")]);
}

#[test]
async fn files_outside_the_grants_are_denied_and_logged() {
    let dir = tempfile::tempdir().unwrap();
    let operations = json!([on_file("write", "/data/a"), on_file("read", "/data/../a"), on_file("write", "/etc/a")]);
    let run = in_dir(dir.path(), false, performing(operations));
    assert_eq!(results(&run).await, ["error: NotPermitted", "error: NotPermitted", "error: Access"]);
    let log = log(&run);
    assert!(log.contains("write = true") && log.contains("/etc/a"), "{log}");
}

#[gate_test]
async fn a_pipe_inside_the_host_costs_fuel() {
    let copy = json!([{"op": "file", "do": "copy", "path": "/dev/zero", "to": "/dev/null"}]);
    let mut run = Run::of(guest("wasi3", Metering::Fuel), &copy.to_string());
    run.limits.fuel = Some(10_000_000);
    let report = run.alone().await;
    assert!(matches!(report.outcome, GuestOutcome::OutOfFuel(_)), "{report:?}");
    assert_eq!(report.fuel, Some(10_000_000));
}

/// The echo server stops reading unless the guest reads too, so both directions have to wait at once.
#[gate_test]
async fn a_connection_sends_and_receives_at_once() {
    let plain = Server::doing(|stream, _| async { _ = echo(stream).await }).await;
    let encrypted = secure(acceptor(&AUTHORITY, "localhost", false, &[])).await;
    for (server, grant) in [(&plain, peer(&plain)), (&encrypted, format!("{}/tls", peer(&encrypted)))] {
        let run = connecting(&grant, performing(json!([talk(server, 2 * MIB)])));
        assert_eq!(results(&run).await, [("hello".len() + 16 * MIB).to_string()]);
    }
}

#[test]
async fn a_write_that_waits_is_woken_although_a_read_waits_too() {
    let server = Server::doing(|mut stream, _| async move {
        _ = stream.write_all(b"hello").await;
        until_closed(&mut stream).await;
    })
    .await;
    let run = connecting(&peer(&server), performing(json!([talk(&server, 2 * MIB)])));
    assert_eq!(results(&run).await, ["5"]);
}

#[test]
async fn a_read_that_waits_survives_an_upgrade_to_tls() {
    let server = secure(acceptor(&AUTHORITY, "localhost", false, &[])).await;
    let mut conversation = talk(&server, 1);
    conversation["upgrade"] = json!(true);
    assert_eq!(results(&connecting(&peer(&server), performing(json!([conversation])))).await, ["13"]);
}

#[test]
async fn a_timer_can_cancel_a_read_and_a_write() {
    let deaf = Server::doing(|stream, _| async move {
        let _open = stream;
        std::future::pending().await
    })
    .await;
    let race = json!([{"op": "race", "ops": [talk(&deaf, 2 * MIB), {"op": "sleep", "ms": 500}]}]);
    assert_eq!(results(&connecting(&peer(&deaf), performing(race))).await, ["ok"]);
}

#[test]
async fn sockets_need_their_grant_and_obey_max_transfer() {
    let server = Server::doing(|stream, _| async { _ = echo(stream).await }).await;
    let operations =
        json!([talk(&server, 1), {"op": "lookup", "name": "ungranted.test"}, {"op": "listen"}, {"op": "udp"}]);
    let denied = connecting("localhost:1", performing(operations));
    assert_eq!(results(&denied).await, ["error: AccessDenied"; 4]);
    assert_eq!(log(&denied).matches("denied").count(), 4);
    assert_eq!(server.connections(), 0);

    let mut limited = connecting(&peer(&server), performing(json!([talk(&server, 1000)])));
    limited.limits.max_transfer = 100;
    assert_eq!(results(&limited).await, [r#"error: Other(Some("more than `max_transfer` allows"))"#]);
}

#[test]
async fn a_waiting_write_fails_once_reads_exceed_max_transfer() {
    // The server never reads, so the guest's 16 MB fill the socket's buffers.
    let server = Server::doing(|mut stream, _| async move {
        _ = tokio::io::copy(&mut tokio::io::repeat(7), &mut stream).await;
    })
    .await;
    let mut run = connecting(&peer(&server), performing(json!([talk(&server, 2_000_000)])));
    run.limits.max_transfer = 20_000_000;
    run.limits.memory = 256 << 20;
    assert_eq!(results(&run).await, [r#"error: Other(Some("more than `max_transfer` allows"))"#]);
}

#[test]
async fn joined_steps_are_replayed_after_an_interruption() {
    let slow = Server::stalling(b"").await;
    let fast = Server::responding(ok("fast")).await;
    let steps = |first: &Server| {
        let step = |name: &str, server| json!({"op": "step", "name": name, "run": get(server)});
        performing(json!([{"op": "join", "ops": [step("a", first), step("b", &fast)]}]))
    };

    let mut interrupted = calling(&slow, steps(&slow));
    interrupted.grants.http.push(HttpGrant::parse(&fast.http()).unwrap());
    let stopping = async {
        while !interrupted.steps.steps().iter().any(|step| step.value.is_some()) {
            tokio::task::yield_now().await;
        }
        interrupted.handle.stop();
    };
    assert_eq!(tokio::join!(interrupted.alone(), stopping).0.outcome, GuestOutcome::Stopped);

    let recovered = Server::responding(ok("slow")).await;
    let mut retry = calling(&recovered, steps(&recovered));
    retry.steps = Arc::new(MemorySteps::new(interrupted.steps.steps()));
    assert_eq!(results(&retry).await, ["200 slow|200 fast"]);
}
