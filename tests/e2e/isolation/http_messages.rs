//! `wasi:http` requests that ordinary libraries don't build.

use std::io::Read;
use std::net::TcpListener;
use std::thread;

use serde_json::json;

use super::arena::Arena;
use super::guest::handler;

/// Builds header fields in which an 8,000-byte name has 150 empty values. They take 1.2 MB when sent.
const REPEATED_NAME: &str = "(func $repeated (result i32) (local $a i32)
    (call $fields.set (local.tee $a (call $fields.constructor)) [0x100000] [8000] [0x900000] [150] [0])
    (if (i32.load8_u [0]) (then unreachable))
    [a])";

/// Sends the request in `$a`, and traps if it is refused.
const SEND: &str = "(call $outgoing-handler.handle [a] [0] [0] [0])
    (if (i32.load8_u [0]) (then unreachable))
    (local.set $a [*8])";

const AWAIT_RESPONSE: &str = "(call $pollable.block (call $future-incoming-response.subscribe [a]))";

/// Runs `body` with a POST request to `listener` in `$a`, and returns the outcome.
fn run(listener: &TcpListener, headers: &str, body: &str) -> String {
    let address = listener.local_addr().unwrap();
    let arena = Arena::start(&format!("http = ['http://{address}']"));
    let setup = format!(
        "(local.set $a (call $outgoing-request.constructor {headers}))
         (call $outgoing-request.set-method [a] [2] [0] [0])
         (call $outgoing-request.set-scheme [a] [1] [0] [0] [0])
         (call $outgoing-request.set-path-with-query [a] [1] ['/'])
         (call $outgoing-request.set-authority [a] [1] ['{address}'])"
    );
    arena.install(&handler(REPEATED_NAME, &format!("{setup} {body}")));
    arena.enqueue([("hostile".to_owned(), json!({}))], "10s");
    arena.outcomes().remove(0)
}

/// Runs `body`, and returns the first `max` bytes that the server receives before it closes the connection.
fn received(headers: &str, body: &str, max: u64) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let server = listener.try_clone().unwrap();
    let mut text = String::new();
    let server = thread::spawn(move || server.accept()?.0.take(max).read_to_string(&mut text).map(|_| text));
    assert_eq!(run(&listener, headers, body).trim_end(), "completed:");
    server.join().unwrap().unwrap()
}

#[gate_test]
fn a_repeated_header_name_counts_each_time() {
    let outcome = run(&TcpListener::bind("127.0.0.1:0").unwrap(), "(call $repeated)", SEND);
    assert!(outcome.starts_with("trapped:") && outcome.contains("64 KiB and 200 lines"), "{outcome}");
}

#[gate_test]
fn a_repeated_trailer_name_counts_each_time() {
    let announced =
        "(call $fields.append (local.tee $b (call $fields.constructor)) ['trailer'] [0x100000] [8000] [0]) [b]";
    let body = format!(
        "(call $outgoing-request.body [a] [0]) (local.set $b [*4])
         {SEND} (call $outgoing-body.finish [b] [1] (call $repeated) [0]) {AWAIT_RESPONSE}"
    );
    let request = received(announced, &body, 1 << 20);
    assert!(request.len() < 10_000 && !request.contains("\r\n0\r\n"), "{} bytes", request.len());
}

#[gate_test]
fn a_query_without_a_path_is_sent() {
    let body = format!("(call $outgoing-request.set-path-with-query [a] [1] ['?x=1']) {SEND} {AWAIT_RESPONSE}");
    assert_eq!(received("(call $fields.constructor)", &body, 11), "POST /?x=1 ");
}
