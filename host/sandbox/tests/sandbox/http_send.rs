//! The interface `http`: what is sent, what comes back, and how each error looks.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use jobq_harness::ReservedPort;
use jobq_sandbox::{GuestOutcome, HttpGrant, PrivateHost, Secret};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc::unbounded_channel;

use super::network::{Reachable, resolves};
use super::server::{Server, head_of, header, ok};
use super::support::Run;

/// A guest that sends these requests one after the other.
pub(super) fn sending(requests: Value, grants: &[&str]) -> Run {
    let mut run = Run::guest("http_send", &json!({ "requests": requests }).to_string());
    run.grants.http = grants.iter().map(|grant| HttpGrant::parse(grant).expect("a grant")).collect();
    run
}

pub(super) async fn responses(run: &Run) -> Vec<Value> {
    let report = run.alone().await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("a list")
}

/// The response to one request.
pub(super) async fn response(request: Value, grants: &[&str]) -> Value {
    responses(&sending(json!([request]), grants)).await.remove(0)
}

fn assert_failed(response: &Value, error: &str, text: &str) {
    assert_eq!(response["error"], error, "{response}");
    assert!(response["text"].as_str().is_some_and(|own| own.contains(text)), "{text}: {response}");
}

#[test]
async fn a_whole_request_gets_its_response() {
    let server = Server::serving(|head, body| {
        let head = format!("{head}{}", String::from_utf8_lossy(body));
        let fields = "x-Twice: one\r\nx-twice: two\r\nset-cookie: a\r\nset-cookie: b\r\n";
        format!("HTTP/1.1 418 Teapot\r\n{fields}content-length: {}\r\n\r\n{head}", head.len()).into_bytes()
    })
    .await;
    let url = format!("{}/a b?q=ü#fragment", server.http());
    let request = json!({"url": url, "method": "PATCH", "headers": [["X-Own", " 1 "], ["x-own", "2"]], "body": "text"});
    let response = response(request, &[&server.http()]).await;
    assert_eq!(response["status"], 418);
    assert_eq!(response["url"], format!("{}/a%20b?q=%C3%BC", server.http()));
    let head = response["body"].as_str().expect("text");
    assert!(head.starts_with("PATCH /a%20b?q=%C3%BC HTTP/1.1\r\n") && head.ends_with("\r\n\r\ntext"), "{head}");
    assert!(head.contains("x-own: 1\r\n") && head.contains("x-own: 2\r\n"), "{head}");
    for (name, value) in
        [("host", &*server.address.to_string()), ("content-length", "4"), ("accept-encoding", "gzip, br")]
    {
        assert_eq!(header(head, name), Some(value), "{head}");
    }
    let headers = response["headers"].as_array().expect("a list");
    for pair in [["x-twice", "one"], ["x-twice", "two"], ["set-cookie", "a"], ["set-cookie", "b"]] {
        assert!(headers.contains(&json!(pair)), "{headers:?}");
    }
}

#[test]
async fn a_length_is_sent_where_servers_want_one() {
    let server = Server::serving(|head, _| ok(header(head, "content-length").unwrap_or("none")).into_bytes()).await;
    let request = |method: &str| json!({"url": server.http(), "method": method});
    let run = sending(json!([request("GET"), request("POST"), request("PUT"), request("DELETE")]), &[&server.http()]);
    let lengths: Vec<_> = responses(&run).await.iter().map(|response| response["body"].clone()).collect();
    assert_eq!(lengths, ["none", "0", "0", "none"]);
}

#[test]
async fn a_malformed_request_is_never_sent() {
    let server = Server::responding(ok("")).await;
    let url = server.http();
    let address = server.address.to_string();
    let with = |name: &str, value: &str| json!({"url": url, "headers": [[name, value]]});
    let twice = |name: &str, value: &str| json!({"url": url, "headers": [[name, value], [name, value]]});
    let long = format!("{url}/{}", "x".repeat(100_000));
    for (request, text) in [
        (json!({"url": &url[7..]}), "no scheme"),
        (json!({"url": url.replace("http", "ftp")}), "must be https or http"),
        (json!({"url": "http:///hunter2"}), "no host"),
        (json!({"url": format!("http://user:hunter2@{address}")}), "contains a user"),
        (json!({"url": "http://127.1/hunter2"}), "four decimal numbers"),
        (json!({"url": format!("{url}/hunter2\r\nx: y")}), "control character"),
        (json!({"url": long}), "bytes; at most 65536"),
        (json!({"url": url, "method": "GET /hunter2"}), "the method must be a word"),
        (json!({"url": url, "method": ""}), "the method must be a word"),
        (json!({"url": url, "method": "CONNECT"}), "CONNECT"),
        (with("x-key", "hunter2\r\nx: y"), "`x-key` contains a line break"),
        (with("x-key", "hunter2\n"), "`x-key` contains a line break"),
        (with("x-key", "\0"), "`x-key` contains a line break"),
        (with("x key", "1"), "`x key` is not a header name"),
        (with("", "1"), "`` is not a header name"),
        (with("x-a\r\nx-b", "1"), r"`x-a\r\nx-b` is not a header name"),
        (twice("Host", &address), "`host` is set twice"),
        (twice("Content-Length", "0"), "`content-length` is set twice"),
        (with("host", "elsewhere"), "`host` does not match"),
        (with("content-length", "5"), "`content-length` does not match"),
        (with("Transfer-Encoding", "chunked"), "`transfer-encoding` can't be set"),
        (with("Connection", "close"), "`connection` can't be set"),
        (with("Upgrade", "h2c"), "`upgrade` can't be set"),
        (with("Proxy-Authorization", "hunter2"), "`proxy-authorization` can't be set"),
        (with("x", &"y".repeat(70_000)), "64 KiB and 200 lines"),
        (json!({"url": url, "headers": vec![["x", "1"]; 201]}), "64 KiB and 200 lines"),
    ] {
        let response = response(request.clone(), &[&url]).await;
        let name = request.to_string();
        assert_failed(&response, "invalid", text);
        assert!(!response.to_string().contains("hunter2"), "{}: {response}", &name[..name.len().min(200)]);
    }
    assert_eq!(server.connections(), 0);
    let request =
        json!({"url": url, "headers": [["host", address.to_uppercase()], ["Content-Length", "2"]], "body": "ab"});
    assert_eq!(response(request, &[&url]).await["status"], 200, "correct ones are accepted");
}

#[test]
async fn a_denial_names_the_line_to_add() {
    let server = Server::responding(ok("")).await;
    let url = format!("{}/path?key=hunter2", server.http());
    let run = sending(json!([{"url": url}]), &["https://api.example.com"]);
    let response = responses(&run).await.remove(0);
    let line =
        format!("`http = [\"https://api.example.com\", \"{}\"]` under `[jobs.tested]` in jobq.toml", server.http());
    assert_failed(&response, "denied", &line);
    assert!(!response.to_string().contains("hunter2"), "{response}");
    let lines = run.handle.take_lines();
    assert!(lines.len() == 1 && lines[0].message.contains(&line), "{lines:?}");
    assert_eq!(server.connections(), 0);
}

#[test]
async fn a_request_body_has_a_limit() {
    let server = Server::serving(|_, body| ok(&body.len().to_string()).into_bytes()).await;
    let sized = |bytes: usize| json!({"url": server.http(), "method": "PUT", "body_bytes": bytes});
    let all = responses(&sending(json!([sized(16 << 20), sized((16 << 20) + 1)]), &[&server.http()])).await;
    assert_eq!(all[0]["body"], "16777216", "{all:?}");
    assert_eq!(all[1], json!({"error": "too-large", "text": "16777216"}));
    let mut run = sending(json!([sized(20 << 20)]), &[&server.http()]);
    run.limits.max_response = 20 << 20;
    assert_eq!(responses(&run).await[0]["body"], "20971520", "`max_response` raises it too");
}

#[test]
async fn a_response_body_has_a_limit() {
    let long = "x".repeat(100_000);
    let chunked =
        format!("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n{:x}\r\n{long}\r\n0\r\n\r\n", long.len());
    for raw_response in [ok(&long), chunked, format!("HTTP/1.0 200 OK\r\n\r\n{long}")] {
        let server = Server::responding(raw_response).await;
        let mut run = sending(json!([{"url": server.http()}]), &[&server.http()]);
        run.limits.max_response = 100_000;
        assert_eq!(responses(&run).await[0]["bytes"], 100_000);
        run.limits.max_response = 99_999;
        assert_eq!(responses(&run).await[0], json!({"error": "too-large", "text": "99999"}));
        let lines = run.handle.take_lines();
        assert!(lines.len() == 1 && lines[0].message.contains("`max_response`"), "{lines:?}");
    }
}

#[test]
async fn a_timeout_ends_the_whole_exchange() {
    let drip: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\n";
    let mut silent = Server::stalling(b"").await;
    let mut slow = Server::doing(move |mut stream, closed_tx| async move {
        head_of(&mut stream).await;
        _ = stream.write_all(drip).await;
        while stream.write_all(b"x").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        _ = closed_tx.send(());
    })
    .await;
    for server in [&mut silent, &mut slow] {
        let request = json!({"url": server.http(), "timeout_ms": 300});
        assert_eq!(response(request, &[&server.http()]).await["error"], "timed-out");
        server.connection_is_closed().await;
    }
    let mut loops = Server::doing(|mut stream, closed_tx| async move {
        loop {
            let head = head_of(&mut stream).await;
            tokio::time::sleep(Duration::from_millis(150)).await;
            let moved = b"HTTP/1.1 302 Found\r\nlocation: /again\r\ncontent-length: 0\r\n\r\n";
            if head.is_empty() || stream.write_all(moved).await.is_err() {
                break;
            }
        }
        _ = closed_tx.send(());
    })
    .await;
    let request = json!({"url": loops.http(), "timeout_ms": 400});
    assert_eq!(response(request, &[&loops.http()]).await["error"], "timed-out", "redirects count");
    loops.connection_is_closed().await;
}

#[test]
async fn an_attempt_that_times_out_stops_reading() {
    let mut server = Server::stalling(b"HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf").await;
    let run = sending(json!([{"url": server.http()}]), &[&server.http()]).timeout(Duration::from_millis(300));
    let (report, lines) = run.beside_a_neighbour().await;
    assert!(matches!(report.outcome, GuestOutcome::TimedOut(_)), "{report:?}");
    let wanted = format!("requests still open at the time limit: {}", server.http());
    assert_eq!(lines.iter().map(|line| &line.message).collect::<Vec<_>>(), [&wanted]);
    server.connection_is_closed().await;
}

#[test]
async fn a_broken_response_is_an_error_that_names_the_origin() {
    let headers = (0..10_000).map(|n| format!("x-{n}: 1\r\n")).collect::<String>();
    for (raw_response, text) in [
        ("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf".to_owned(), "closed the connection before"),
        (
            "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n".to_owned(),
            "closed the connection before",
        ),
        ("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n4\r\nha".to_owned(), "closed the connection before"),
        ("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nno number\r\n".to_owned(), "sent a malformed response"),
        (
            "HTTP/1.1 200 OK\r\ncontent-length: 4\r\ncontent-length: 5\r\n\r\nhalf".to_owned(),
            "sent a malformed response",
        ),
        ("HTTP/1.1 200 OK\r\ncontent-length: -1\r\n\r\n".to_owned(), "sent a malformed response"),
        ("SSH-2.0-OpenSSH_9.6\r\n\r\n".to_owned(), "sent a malformed response"),
        (String::new(), "closed the connection before"),
        (format!("HTTP/1.1 200 OK\r\n{headers}\r\n"), "are too large"),
        (format!("HTTP/1.1 200 OK\r\nx: {}\r\n\r\n", "y".repeat(1 << 20)), "are too large"),
    ] {
        let server = Server::responding(raw_response.clone()).await;
        let response = response(json!({"url": format!("{}/hunter2", server.http())}), &[&server.http()]).await;
        assert_failed(&response, "broken", text);
        assert_failed(&response, "broken", &server.http());
        assert!(!response.to_string().contains("hunter2"), "{response}");
    }
}

#[test]
async fn without_a_connection_the_error_reports_why() {
    let port = ReservedPort::any();
    let _reachable = Reachable::at(port.address());
    let closed = format!("http://{}", port.address());
    let text = format!("cannot connect to {closed}: connection refused");
    assert_failed(&response(json!({"url": closed}), &[&closed]).await, "connect", &text);
    let unknown = response(json!({"url": "http://nowhere.test"}), &["http://*.test"]).await;
    assert_failed(&unknown, "connect", "cannot resolve nowhere.test");
    resolves("empty.test", &[&[]]);
    let empty = response(json!({"url": "http://empty.test"}), &["http://empty.test"]).await;
    assert_failed(&empty, "connect", "cannot resolve empty.test: it has no address");
}

#[test]
async fn of_a_thousand_addresses_only_the_permitted_ones_are_tried() {
    let server = Server::responding(ok("reached")).await;
    let port = server.address.port();
    let thousand: Vec<IpAddr> =
        (0..=999_u16).rev().map(|n| Ipv4Addr::new(127, 0, (n >> 8) as u8, n as u8 | 1).into()).collect();
    resolves("thousand.test", &[&thousand]);
    let name = format!("http://thousand.test:{port}");
    let address = server.http();
    let denied = response(json!({"url": name}), &[&name]).await;
    assert_failed(
        &denied,
        "denied",
        "a loopback address; to trust the name, it needs \"thousand.test\" in `private_hosts`",
    );
    assert_eq!(response(json!({"url": name}), &[&name, &address]).await["body"], "reached");
}

#[test]
async fn a_private_host_is_reached_at_any_address_but_only_with_a_grant_of_its_name() {
    let server = Server::responding(ok("reached")).await;
    let port = server.address.port();
    for name in ["wiki.corp.test", "other.corp.test"] {
        resolves(name, &[&[Ipv4Addr::LOCALHOST.into()]]);
    }
    for (granted, host, is_reached) in [
        ("wiki.corp.test", "wiki.corp.test", true),
        ("*.corp.test", "wiki.corp.test", true),
        ("*.corp.test", "other.corp.test", false),
        ("wiki.corp.test", "127.0.0.1", false),
        ("other.corp.test", "wiki.corp.test", false),
        ("*", "wiki.corp.test", false),
    ] {
        let mut run =
            sending(json!([{ "url": format!("http://{host}:{port}") }]), &[&format!("http://{granted}:{port}")]);
        run.grants.private_hosts = vec![PrivateHost::parse("Wiki.corp.test").unwrap()];
        assert_eq!(responses(&run).await[0]["body"] == "reached", is_reached, "{host} with {granted}");
    }
}

#[test]
async fn a_name_is_resolved_once_for_a_connection() {
    let granted = IpAddr::from(Ipv4Addr::LOCALHOST);
    let other = IpAddr::from(Ipv4Addr::new(127, 0, 0, 9));
    resolves("rebinding.test", &[&[granted], &[other]]);
    let server = Server::serving(|head, _| {
        let closes = if head.contains("/close") { "connection: close\r\n" } else { "" };
        format!("HTTP/1.1 200 OK\r\n{closes}content-length: 0\r\n\r\n").into_bytes()
    })
    .await;
    let name = format!("http://rebinding.test:{}", server.address.port());
    let at = |path: &str| json!({"url": format!("{name}{path}")});
    let run = sending(json!([at("/"), at("/close"), at("/")]), &[&name, &server.http()]);
    let all = responses(&run).await;
    assert_eq!((&all[0]["status"], &all[1]["status"]), (&json!(200), &json!(200)), "the connection stays");
    assert_failed(&all[2], "denied", "127.0.0.9, a loopback address");
}

#[test]
async fn gzip_and_brotli_are_decoded_unless_the_guest_says_otherwise() {
    let brotli = "0b068068656c6c6f2c2062726f746c6903";
    for (encoding, body, text) in [
        ("gzip", gzip(b"hello, gzip"), "hello, gzip"),
        ("GZIP", [gzip(b"hello, "), gzip(b"gzip")].concat(), "hello, gzip"),
        ("br", unhex(brotli), "hello, brotli"),
        ("identity", b"plain".to_vec(), "plain"),
    ] {
        let sent = body.clone();
        let server = Server::serving(move |_, _| encoded(encoding, &sent)).await;
        let own = json!({"url": server.http(), "headers": [["Accept-Encoding", "gzip"]]});
        let all = responses(&sending(json!([{"url": server.http()}, own]), &[&server.http()])).await;
        assert_eq!(all[0]["body"], text);
        let names = |response: &Value| response["headers"].to_string();
        if encoding != "identity" {
            assert!(
                !names(&all[0]).contains("content-encoding") && !names(&all[0]).contains("content-length"),
                "{all:?}"
            );
        }
        assert!(names(&all[1]).contains(encoding), "{all:?}");
        assert_eq!(all[1]["bytes"], body.len(), "it is as it was sent");
    }
}

#[test]
async fn a_bomb_ends_at_the_limit_of_responses() {
    let brotli = "cbffff3ff82700e2b14020f7fe8fffff7ff04f00c4611180eefd1fffffffe09f0088c30200ddfb3ffeffffc13f0110870500baf77ffc\
                  ffff837f02200e0b0074effff8ffff07ff04401c1600e8defff1ffff0ffe0980382c00d0bdffe3ffff1ffc1300715800a07bff37";
    for (encoding, body) in [("gzip", gzip(&vec![0; 64 << 20])), ("br", unhex(brotli))] {
        let server = Server::serving(move |_, _| encoded(encoding, &body)).await;
        let run = sending(json!([{"url": server.http()}]), &[&server.http()]);
        assert_eq!(responses(&run).await[0], json!({"error": "too-large", "text": "16777216"}));
        let lines = run.handle.take_lines();
        assert!(lines.len() == 1 && lines[0].message.contains("`max_response`"), "{lines:?}");
    }
}

#[test]
async fn an_encoding_that_does_not_fit_is_broken() {
    let whole = gzip(&[7; 10_000]);
    for (encoding, body) in
        [("gzip", whole[..whole.len() / 2].to_vec()), ("gzip", b"no gzip".to_vec()), ("br", b"no brotli".to_vec())]
    {
        let server = Server::serving(move |_, _| encoded(encoding, &body)).await;
        let response = response(json!({"url": server.http()}), &[&server.http()]).await;
        assert_failed(&response, "broken", "despite its content-encoding header");
    }
    let server = Server::serving(|_, _| encoded("gzip", b"")).await;
    let head = response(json!({"url": server.http(), "method": "HEAD"}), &[&server.http()]).await;
    assert_eq!((&head["status"], &head["bytes"]), (&json!(200), &json!(0)), "an empty body is fine");
}

#[test]
async fn a_secret_is_sent_and_not_recorded() {
    let server = Server::serving(|head, _| ok(header(head, "authorization").unwrap_or_default()).into_bytes()).await;
    let request = json!({"url": server.http(), "headers": [["authorization", "hunter2-0123456789"]]});
    let mut run = sending(json!([request]), &[&server.http()]);
    run.grants.secrets = [("API_KEY".to_owned(), Secret::new("hunter2-0123456789"))].into_iter().collect();
    assert_eq!(run.alone().await.outcome, GuestOutcome::with_secret_in_result("API_KEY"));
}

#[test]
async fn an_early_response_does_not_wait_for_the_body() {
    let server = Server::doing(|mut stream, _| async move {
        head_of(&mut stream).await;
        _ = stream.write_all(b"HTTP/1.1 413 Too Large\r\ncontent-length: 2\r\n\r\nno").await;
        // The server keeps the connection open, and never reads the body.
        std::future::pending::<()>().await;
    })
    .await;
    let request = json!({"url": server.http(), "method": "POST", "body_bytes": 8 << 20});
    let all = responses(&sending(json!([request, request]), &[&server.http()])).await;
    assert!(all.iter().all(|response| response["status"] == 413), "{all:?}");
    assert_eq!(server.connections(), 2, "its connection is not used again");
}

#[test]
async fn an_upload_continues_after_an_early_success() {
    const LEN: usize = 8 << 20;
    for connection in ["keep-alive", "close"] {
        let (sizes, mut received) = unbounded_channel();
        let server = Server::doing(move |mut stream, _| {
            let sizes = sizes.clone();
            async move {
                head_of(&mut stream).await;
                let response = format!("HTTP/1.1 200 OK\r\nconnection: {connection}\r\ncontent-length: 2\r\n\r\nok");
                stream.write_all(response.as_bytes()).await.unwrap();
                _ = sizes.send(tokio::io::copy(&mut stream.take(LEN as u64), &mut tokio::io::sink()).await.ok());
            }
        })
        .await;
        let request = json!({"url": server.http(), "method": "POST", "body_bytes": LEN});
        assert_eq!(response(request, &[&server.http()]).await["status"], 200, "{connection}");
        assert_eq!(received.recv().await.flatten(), Some(LEN as u64), "{connection}");
    }
}

fn encoded(encoding: &str, body: &[u8]) -> Vec<u8> {
    let head = format!("HTTP/1.1 200 OK\r\ncontent-encoding: {encoding}\r\ncontent-length: {}\r\n\r\n", body.len());
    [head.as_bytes(), body].concat()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    io::Write::write_all(&mut encoder, bytes).expect("a vector takes everything");
    encoder.finish().expect("a vector takes everything")
}

fn unhex(digits: &str) -> Vec<u8> {
    hex::decode(digits).expect("hexadecimal digits")
}
