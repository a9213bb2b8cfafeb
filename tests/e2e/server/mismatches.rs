//! A response that doesn't fit the OpenAPI document fails its test, however the test has sent the request.

use std::io::{BufReader, Write as _};
use std::net::TcpListener;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;

use super::client::Served;
use super::wire::Message;

const SESSION: &str = r#"{"token": null, "roles": [], "types": null, "now": "2027-01-01T00:00:00.000Z"}"#;
const JSON: &str = "200 OK\r\nContent-Type: application/json";
const UNAVAILABLE: &str = "503 Unavailable\r\nContent-Type: application/problem+json";

fn problem(code: &str) -> String {
    format!(r#"{{"type": "about:blank", "title": "", "status": 503, "code": "{code}", "detail": "", "hint": null}}"#)
}

/// Sends the next request of `served` to a server that responds with `head` and `body`, instead of to the daemon.
fn replace_response(served: &mut Served, head: &str, body: &str) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    served.address = listener.local_addr().unwrap();
    let response = format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        Message::read(&mut BufReader::new(&stream)).unwrap();
        stream.write_all(response.as_bytes()).unwrap();
    });
}

#[track_caller]
fn assert_fails<T>(expected: &str, test: impl FnOnce() -> T) {
    let panic = catch_unwind(AssertUnwindSafe(test)).err().unwrap_or_else(|| panic!("it passed: {expected}"));
    let message = panic.downcast::<String>().unwrap();
    assert!(message.contains("doesn't fit /openapi.json") && message.contains(expected), "{message}");
}

#[test]
fn every_part_of_a_response_is_checked() {
    let mut served = Served::with("", &[]);
    let retry_after = format!("{UNAVAILABLE}\r\nRetry-After: 1");
    for (head, body) in [(JSON, SESSION), (retry_after.as_str(), problem("unavailable").as_str())] {
        replace_response(&mut served, head, body);
        served.send("GET", "/v1/session", &[], "");
    }

    for (head, body, expected) in [
        (JSON.replace("200", "201"), SESSION.to_owned(), "the status"),
        (JSON.replace("application/json", "text/plain"), SESSION.to_owned(), "the content type"),
        (format!("{JSON}\r\nETag: \"1\""), SESSION.to_owned(), "the header etag"),
        (JSON.to_owned(), SESSION.replace("[]", "[1]"), "/roles/0"),
        (JSON.to_owned(), SESSION.replace(r#""roles": [], "#, ""), "roles"),
        (JSON.to_owned(), SESSION.replace('}', r#", "extra": 1}"#), "extra"),
        (JSON.to_owned(), SESSION.replace('T', " at "), "/now"),
        (retry_after.clone(), problem("invented"), "the table of errors"),
        (retry_after.replace(": 1", ": soon"), problem("unavailable"), "the header retry-after"),
        (UNAVAILABLE.to_owned(), problem("unavailable"), "Retry-After is missing"),
    ] {
        replace_response(&mut served, &head, &body);
        assert_fails(expected, || served.send("GET", "/v1/session", &[], ""));
    }
}

#[test]
fn streams_raw_sockets_and_commands_are_checked_too() {
    let mut served = Served::with("", &[]);
    replace_response(&mut served, JSON, SESSION);
    assert_fails("the content type", || served.follow("/v1/events", &[]));

    replace_response(&mut served, JSON, SESSION);
    assert_fails("POST /v1/jobs", || served.post_oversized("/v1/jobs", "", 0));

    replace_response(&mut served, JSON, r#"{"deployments": [], "extra": 1}"#);
    assert_eq!(served.remote(&served.project, &["deployment", "list"]).code, 0);
    assert_fails("extra", || drop(served));
}

#[test]
fn a_path_that_is_not_text_is_refused_like_any_other_mistake() {
    Served::with("", &[]).send("GET", "/v1/jobs/%FF", &[], "").problem(400, "bad_request");
}
