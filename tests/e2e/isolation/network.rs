//! Network grants in a daemon: its own address, secret headers and proxies.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use serde_json::{Value, json};

use super::arena::Arena;
use crate::project::TestProject;
use crate::server::client::Served;

fn result(project: &TestProject, job_type: &str, payload: &Value) -> String {
    let id = project.enqueue(job_type, &payload.to_string(), &[]);
    format!(
        "{}{}",
        project.await_status(&id, "completed")["result"].as_str().unwrap(),
        project.jobq(&["logs", &id]).stdout
    )
}

#[gate_test]
fn the_daemons_own_address_is_refused_while_it_has_no_tokens() {
    let Served { project, mut daemon, address } = Served::with("", &["http", "http_send", "tcp"]);
    let peers =
        ["127.0.0.1", "localhost", "0.0.0.0", "[::ffff:127.0.0.1]"].map(|host| format!("{host}:{}", address.port()));
    let origins = peers.clone().map(|peer| format!("http://{peer}"));
    let grants =
        format!("[jobs.http]\nhttp = {origins:?}\n[jobs.http_send]\nhttp = {origins:?}\n[jobs.tcp]\ntcp = {peers:?}\n");
    let token = format!("[server.tokens.app]\nsha256 = '{}'\nroles = ['read']", "0".repeat(64));
    // In the last round, the pool still has a connection from the previous round.
    for tokens in ["", &token, ""] {
        project.configure(&format!("{grants}{tokens}"));
        assert_eq!(project.reload().code, 0);
        let requests = origins.iter().map(|origin| json!({ "url": format!("{origin}/livez") }));
        let requests =
            requests.flat_map(|request| [("http_send", json!({ "requests": [request] })), ("http", request)]);
        let connections = peers[..2].iter().map(|peer| ("tcp", json!([{ "op": "connect", "to": peer }])));
        for (job_type, payload) in requests.chain(connections) {
            let result = result(&project, job_type, &payload);
            assert_eq!(result.contains("the daemon's own address"), tokens.is_empty(), "{payload}: {result}");
            assert!(!tokens.is_empty() || !result.contains("\"status\""), "{payload}: {result}");
        }
    }
    daemon.await_line("the last token was removed");
}

#[test]
fn check_warns_about_grants_that_jobq_cannot_honour() {
    let check = |settings: &str| {
        let project = TestProject::new(settings);
        let output = project.command(&["check", "--settings-only"]).env_remove("JOBQ_SERVER__LISTEN").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(check("[jobs.a]\ntcp = ['localhost:7440']").contains("the daemon's own address"));
    let any = "[jobs.a]\nhttp = ['https://*:8443']\n";
    assert!(!check(any).contains("proxy"));
    assert!(check(&format!("{any}[http]\nproxy = 'http://proxy:3128'")).contains("must block private addresses"));
}

#[test]
fn secret_headers_reach_the_origin_but_not_the_guest() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    let headers = "{ Authorization = { env = 'API_AUTH' }, X-Key = { file = 'key' } }";
    let grant = format!("http = [{{ origin = '{origin}', headers = {headers} }}]");
    let project = TestProject::new(&format!("[jobs.http]\n{grant}\n[jobs.env]\n{grant}"));
    project.plugin("http", "http").plugin("env", "env");
    fs::write(project.path("key"), "first\n").unwrap();
    let mut daemon = project.daemon_with(&[("API_AUTH", "Bearer hunter2"), ("JOBQ_LOG", "debug")]);
    let head = || {
        project.enqueue("http", &json!({ "url": origin }).to_string(), &[]);
        let lines = BufReader::new(listener.accept().unwrap().0).lines().map(Result::unwrap);
        lines.take_while(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
    };
    let first = head();
    assert!(first.contains("authorization: Bearer hunter2") && first.contains("x-key: first"), "{first}");
    fs::write(project.path("key"), "rotated\n").unwrap();
    daemon.signal("HUP");
    daemon.await_line("settings reloaded");
    assert!(head().contains("x-key: rotated"));
    let environment = result(&project, "env", &json!({}));
    assert!(!environment.contains("Authorization") && !(environment + &daemon.log()).contains("hunter2"));
}

#[gate_test]
fn padded_chunks_of_a_response_are_not_kept_in_memory() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let arena = Arena::start(&format!("http = ['{url}']"));
    arena.install(&fs::read(jobq_harness::guest("http_send")).unwrap());
    arena.enqueue([("hostile".to_owned(), json!({ "requests": [{ "url": url }] }))], "1h");
    let mut stream = listener.accept().unwrap().0;
    BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
    let before = arena.peak_mib();
    stream.write_all(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n").unwrap();
    let chunk = format!("1{}\r\nx\r\n", " ".repeat(4_000));
    (0..8_000).for_each(|_| stream.write_all(chunk.as_bytes()).unwrap());
    stream.write_all(b"0\r\n\r\n").unwrap();
    assert!(arena.outcomes()[0].starts_with("completed"));
    assert!(arena.peak_mib() < before + 16, "from {before} to {} MiB", arena.peak_mib());
}
