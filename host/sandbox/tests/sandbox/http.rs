//! Outgoing requests: where they may go, and what hostile servers and guests can do.

use std::assert_matches;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use jobq_harness::{ReservedPort, skip};
use jobq_sandbox::{GuestOutcome, HttpGrant, Source};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::mpsc::unbounded_channel;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;

use super::network::{Reachable, resolves};
use super::server::{ConnectionHandler, Server, head_of, ok, until_closed};
use super::support::Run;

/// A guest with this payload and these granted origins.
pub(super) fn requesting(payload: Value, grants: &[&str]) -> Run {
    let mut run = Run::guest("http", &payload.to_string());
    run.grants.http = grants.iter().map(|grant| HttpGrant::parse(grant).expect("a grant")).collect();
    run
}

async fn completed(run: &Run) -> Value {
    let report = run.alone().await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("JSON")
}

/// Runs a guest whose request must fail. Returns the error that it got, and the log of its attempt.
async fn refused(payload: Value, grants: &[&str]) -> (String, String) {
    let run = requesting(payload, grants);
    let response = completed(&run).await;
    let error = response["error"].as_str().unwrap_or_else(|| panic!("{response}")).to_owned();
    let lines = run.handle.take_lines();
    for line in &lines {
        let level = if line.message.starts_with("denied") { "denial" } else { "warn" };
        assert_eq!((line.source, line.level), (Source::Log, Some(level)), "{line:?}");
    }
    (error, lines.iter().map(|line| line.message.as_str()).collect::<Vec<_>>().join("\n"))
}

#[test]
async fn a_granted_request_gets_its_response() {
    let (heads, mut seen) = unbounded_channel();
    let server = Server::doing(move |mut stream, _| {
        let heads = heads.clone();
        async move {
            _ = heads.send(head_of(&mut stream).await);
            _ = stream.write_all(ok("hello").as_bytes()).await;
        }
    })
    .await;
    let url = format!("{}/a/path?and=query", server.http());
    let run = requesting(json!({"url": url, "method": "PUT", "headers": {"x-own": "1"}}), &[&server.http()]);
    let response = completed(&run).await;
    assert_eq!((&response["response"]["status"], &response["response"]["body"]), (&json!(200), &json!("hello")));
    let head = seen.recv().await.expect("a request");
    assert!(head.starts_with("PUT /a/path?and=query HTTP/1.1\r\n"), "{head}");
    assert!(head.contains(&format!("\r\nhost: {}\r\n", server.address)) && head.contains("\r\nx-own: 1\r\n"), "{head}");
    assert_eq!(run.handle.take_lines(), []);
}

/// The response has no body, so it is complete while the guest is still writing the request's body.
#[test]
async fn a_request_body_can_be_written_after_an_early_success() {
    let server = Server::doing(|mut stream, _| async move {
        head_of(&mut stream).await;
        _ = stream.write_all(ok("").as_bytes()).await;
        until_closed(&mut stream).await;
    })
    .await;
    let request = json!({"url": server.http(), "method": "POST", "body_bytes": 2 << 20});
    let response = completed(&requesting(request, &[&server.http()])).await;
    assert_eq!(response["response"]["status"], 200, "{response}");
}

/// Runs an upload to a server that sends `response` at once. Returns what the server received.
async fn upload_after(response: &'static str, mut request: Value) -> (GuestOutcome, Vec<u8>) {
    let (bodies, mut received) = unbounded_channel();
    let server = Server::doing(move |mut stream, _| {
        let bodies = bodies.clone();
        async move {
            head_of(&mut stream).await;
            stream.write_all(response.as_bytes()).await.unwrap();
            let mut body = Vec::new();
            let mut buffer = [0; 4096];
            while let Ok(len @ 1..) = stream.read(&mut buffer).await {
                body.extend(&buffer[..len]);
                if body.ends_with(LAST_CHUNK) {
                    break;
                }
            }
            _ = bodies.send(body);
        }
    })
    .await;
    request["url"] = server.http().into();
    request["method"] = "POST".into();
    let outcome = requesting(request, &[&server.http()]).alone().await.outcome;
    (outcome, received.recv().await.unwrap())
}

const LAST_CHUNK: &[u8] = b"\r\n0\r\n\r\n";

const EMPTY_SUCCESS: &str = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

#[test]
async fn an_attempt_waits_for_an_upload_that_the_server_has_accepted() {
    const LEN: usize = 1 << 20;
    let (outcome, body) = upload_after(EMPTY_SUCCESS, json!({ "body_bytes": LEN, "body_end": "late" })).await;
    assert_matches!(outcome, GuestOutcome::Completed(_));
    assert_eq!((body.iter().filter(|byte| **byte == 0).count(), body.ends_with(LAST_CHUNK)), (LEN, true));
}

#[test]
async fn a_body_that_the_guest_never_finishes_is_aborted_without_delaying_the_attempt() {
    let (outcome, body) = upload_after(EMPTY_SUCCESS, json!({ "body_bytes": 10, "body_end": "leak" })).await;
    assert_matches!(outcome, GuestOutcome::Completed(_));
    assert!(!body.ends_with(LAST_CHUNK), "{body:?}");
}

#[test]
async fn a_trap_does_not_make_a_partial_upload_look_complete() {
    for response in [EMPTY_SUCCESS, "HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n"] {
        let (outcome, body) = upload_after(response, json!({ "body_bytes": 10, "body_end": "trap" })).await;
        assert_matches!(outcome, GuestOutcome::Trapped(_));
        assert!(!body.ends_with(LAST_CHUNK), "{body:?}");
    }
}

#[test]
async fn a_request_body_is_sent() {
    let server = Server::doing(|mut stream, _| async move {
        let head = head_of(&mut stream).await;
        assert!(head.contains("transfer-encoding: chunked"), "{head}");
        let mut body = Vec::new();
        while !body.ends_with(b"0\r\n\r\n") {
            body.push(stream.read_u8().await.expect("more"));
        }
        let zeros = body.iter().filter(|byte| **byte == 0).count();
        _ = stream.write_all(ok(&zeros.to_string()).as_bytes()).await;
    })
    .await;
    let payload = json!({"url": server.http(), "method": "POST", "body_bytes": 300_000});
    assert_eq!(completed(&requesting(payload, &[&server.http()])).await["response"]["body"], "300000");
}

#[test]
async fn a_denied_request_never_connects() {
    let server = Server::responding(ok("")).await;
    let other = Server::responding(ok("")).await;
    let port = server.address.port();
    for (grants, url) in [
        (vec![], server.http()),
        (vec![other.http()], server.http()),
        (vec![server.url("https")], server.http()),
        (vec![server.http()], format!("http://127.0.0.2:{port}")),
        (vec![server.http()], format!("http://[::ffff:127.0.0.1]:{port}")),
        (vec![server.http()], format!("http://localhost:{port}")),
    ] {
        let grants: Vec<&str> = grants.iter().map(String::as_str).collect();
        let (error, log) = refused(json!({"url": url}), &grants).await;
        assert!(error.contains("HttpRequestDenied"), "{url}: {error}");
        let shown = if url.contains("ffff") { format!("http://[::ffff:127.0.0.1]:{port}") } else { url };
        let list: Vec<_> = grants.iter().chain([&shown.as_str()]).map(|origin| format!("{origin:?}")).collect();
        assert!(log.contains(&format!("`http = [{}]` under `[jobs.tested]`", list.join(", "))), "{log}");
    }
    assert_eq!(server.connections() + other.connections(), 0);
}

#[test]
async fn a_url_that_looks_like_a_granted_one_is_refused() {
    let server = Server::responding(ok("")).await;
    let port = server.address.port();
    let grant = server.http();
    for (url, expected) in [
        (format!("http://127.0.0.1:{port}@localhost:{port}"), "contains a user"),
        (format!("http://user:word@127.0.0.1:{port}"), "contains a user"),
        (format!("http://2130706433:{port}"), "four decimal numbers"),
        (format!("http://0x7f.1:{port}"), "four decimal numbers"),
        (format!("http://127.1:{port}"), "four decimal numbers"),
        (format!("http://0177.0.0.1:{port}"), "four decimal numbers"),
        ("http://127.0.0.1:99999".to_owned(), "the port must be a number"),
    ] {
        let (error, log) = refused(json!({"url": url}), &[&grant]).await;
        assert!(error.contains("HttpRequestUriInvalid"), "{url}: {error}");
        assert!(log.contains(expected) && !log.contains("word"), "{url}: {log}");
    }
    let (error, _) = refused(json!({"url": "http:///path"}), &[&grant]).await;
    assert!(error.contains("Invalid") || error.contains("ProtocolError"), "{error}");
    assert_eq!(server.connections(), 0);
}

#[test]
async fn localhost_can_be_granted() {
    let server = Server::responding(ok("here")).await;
    let url = format!("http://LocalHost.:{}", server.address.port());
    let grant = format!("http://localhost:{}", server.address.port());
    assert_eq!(completed(&requesting(json!({"url": url}), &[&grant])).await["response"]["body"], "here");
}

#[test]
async fn an_ipv6_address_can_be_granted() {
    let conduct: ConnectionHandler = Arc::new(|mut stream, _| {
        tokio::spawn(async move {
            head_of(&mut stream).await;
            _ = stream.write_all(ok("six").as_bytes()).await;
        })
    });
    if TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).await.is_err() {
        skip("the loopback interface has no IPv6 address");
    }
    let server = Server::at(Ipv6Addr::LOCALHOST, conduct).await;
    assert_eq!(
        completed(&requesting(json!({"url": server.http()}), &[&server.http()])).await["response"]["body"],
        "six"
    );
}

#[test]
async fn a_name_that_resolves_to_loopback_is_refused_until_the_address_is_granted() {
    let server = Server::responding(ok("reached")).await;
    let port = server.address.port();
    for (name, address) in
        [("loopback4.test", Ipv4Addr::LOCALHOST.into()), ("loopback6.test", Ipv6Addr::LOCALHOST.into())]
    {
        resolves(name, &[&[address]]);
        let grant = format!("http://{name}:{port}");
        let (error, log) = refused(json!({"url": grant}), &[&grant]).await;
        assert!(error.contains("DestinationIpProhibited"), "{error}");
        assert!(log.contains(&format!("a loopback address; to trust the name, it needs \"{name}\"")), "{log}");
        assert_eq!(server.connections(), 0);
    }
}

#[test]
async fn a_redirect_is_followed_by_the_guest_and_checked_again() {
    let secret = Server::responding(ok("the secret")).await;
    let redirect = format!("HTTP/1.1 302 Found\r\nlocation: {}\r\ncontent-length: 0\r\n\r\n", secret.http());
    let server = Server::responding(redirect).await;
    let response = completed(&requesting(json!({"url": server.http()}), &[&server.http()])).await;
    assert_eq!(response["response"]["status"], 302, "the host follows none");
    let run = requesting(json!({"url": server.http(), "follow": 1}), &[&server.http()]);
    assert_eq!(completed(&run).await["error"], "ErrorCode::HttpRequestDenied");
    assert_eq!(secret.connections(), 0);
    let run = requesting(json!({"url": server.http(), "follow": 1}), &[&server.http(), &secret.http()]);
    assert_eq!(completed(&run).await["response"]["body"], "the secret");
}

#[test]
async fn a_response_over_its_limit_is_an_error() {
    let long = "x".repeat(100_000);
    let announced = Server::responding(ok(&long)).await;
    let chunked =
        format!("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n{:x}\r\n{long}\r\n0\r\n\r\n", long.len());
    let unannounced = Server::responding(chunked).await;
    let until_the_end = Server::responding(format!("HTTP/1.0 200 OK\r\n\r\n{long}")).await;
    for server in [&announced, &unannounced, &until_the_end] {
        let mut run = requesting(json!({"url": server.http()}), &[&server.http()]);
        run.limits.max_response = 100_000;
        let response = completed(&run).await;
        assert_eq!((&response["response"]["bytes"], &response["response"]["error"]), (&json!(100_000), &Value::Null));
        assert_eq!(run.handle.take_lines(), []);

        run.limits.max_response = 99_999;
        let response = completed(&run).await;
        let error = &response["response"]["error"];
        assert!(error.as_str().is_some_and(|error| error.contains("HttpResponseBodySize(Some(99999))")), "{response}");
        let lines = run.handle.take_lines();
        assert!(lines.len() == 1 && lines[0].message.contains("`max_response`"), "{lines:?}");
    }
}

#[test]
async fn an_endless_body_does_not_fill_the_memory_of_the_host() {
    let mut server = Server::doing(|mut stream, closed_tx| async move {
        head_of(&mut stream).await;
        _ = stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await;
        while stream.write_all(&[b'x'; 16 << 10]).await.is_ok() {}
        _ = closed_tx.send(());
    })
    .await;
    let run = requesting(json!({"url": server.http()}), &[&server.http()]);
    let response = completed(&run).await;
    assert_eq!(response["response"]["error"], "ErrorCode::HttpResponseBodySize(Some(16777216))");
    assert!(response["response"]["bytes"].as_u64().is_some_and(|bytes| bytes <= 16 << 20), "{response}");
    server.connection_is_closed().await;
}

#[test]
async fn a_flood_of_headers_is_an_error() {
    let many = (0..1000).map(|n| format!("x-{n}: 1\r\n")).collect::<String>();
    let long = format!("x: {}\r\n", "y".repeat(1 << 20));
    for headers in [many, long] {
        let server = Server::responding(format!("HTTP/1.1 200 OK\r\n{headers}\r\n")).await;
        let (error, _) = refused(json!({"url": server.http()}), &[&server.http()]).await;
        assert!(error.contains("HttpResponseHeaderSectionSize"), "{error}");
    }
}

#[test]
async fn a_response_that_is_not_http_is_an_error() {
    for (response, wanted) in [
        ("SSH-2.0-OpenSSH_9.6\r\n\r\n", "HttpProtocolError"),
        ("", "HttpResponseIncomplete"),
        ("HTTP/1.1 200 OK\r\ncontent-len", "HttpResponseIncomplete"),
    ] {
        let server = Server::responding(response).await;
        let (error, _) = refused(json!({"url": server.http()}), &[&server.http()]).await;
        assert!(error.contains(wanted), "{response:?}: {error}");
    }
    let server = Server::responding("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf").await;
    let response = completed(&requesting(json!({"url": server.http()}), &[&server.http()])).await;
    assert_eq!(response["response"]["bytes"], 4, "{response}");
    assert_eq!(response["response"]["error"], "ErrorCode::HttpResponseIncomplete", "{response}");
}

#[test]
async fn a_refused_connection_is_a_descriptive_error() {
    let server = Server::responding("").await;
    let address = server.http();
    let port = ReservedPort::any();
    let _reachable = Reachable::at(port.address());
    let closed = format!("http://{}", port.address());
    assert_ne!(address, closed);
    let (error, log) = refused(json!({"url": closed}), &[&closed]).await;
    assert!(error.contains("ConnectionRefused") && log.is_empty(), "{error} {log}");
    let (error, _) = refused(json!({"url": "http://nowhere.test"}), &["http://*.test"]).await;
    assert!(error.contains("ErrorCode::Dns"), "{error}");
}

#[test]
async fn a_guest_may_set_shorter_timeouts() {
    let silent = Server::stalling(b"").await;
    let (error, _) = refused(json!({"url": silent.http(), "first_byte_ms": 50}), &[&silent.http()]).await;
    assert!(error.contains("ConnectionReadTimeout"), "{error}");
    let half = Server::stalling(b"HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf").await;
    let response = completed(&requesting(json!({"url": half.http(), "between_bytes_ms": 50}), &[&half.http()])).await;
    assert_eq!(response["response"]["bytes"], 4, "{response}");
    assert_eq!(response["response"]["error"], "ErrorCode::ConnectionReadTimeout", "{response}");
}

#[test]
async fn a_request_without_a_response_ends_with_the_attempt() {
    for begin in [&b""[..], b"HTTP/1.1 200 OK\r\n", b"HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf"] {
        let mut server = Server::stalling(begin).await;
        let run = requesting(json!({"url": server.http()}), &[&server.http()]).timeout(Duration::from_millis(300));
        let (report, lines) = run.beside_a_neighbour().await;
        assert!(matches!(report.outcome, GuestOutcome::TimedOut(_)), "{report:?}");
        let wanted = format!("requests still open at the time limit: {}", server.http());
        assert_eq!(lines.iter().map(|line| &line.message).collect::<Vec<_>>(), [&wanted]);
        server.connection_is_closed().await;
    }
}

#[test]
async fn a_slow_body_ends_with_the_attempt() {
    let mut server = Server::doing(|mut stream, closed_tx| async move {
        head_of(&mut stream).await;
        _ = stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await;
        while stream.write_all(b"x").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        _ = closed_tx.send(());
    })
    .await;
    let run = requesting(json!({"url": server.http()}), &[&server.http()]).timeout(Duration::from_millis(300));
    let (report, _) = run.beside_a_neighbour().await;
    assert!(matches!(report.outcome, GuestOutcome::TimedOut(_)), "{report:?}");
    server.connection_is_closed().await;
}

#[test]
async fn stopping_a_guest_closes_its_connections() {
    let mut server = Server::stalling(b"HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nhalf").await;
    let run = requesting(json!({"url": server.http()}), &[&server.http()]);
    let handle = Arc::clone(&run.handle);
    let running = tokio::spawn(async move { run.alone().await });
    server.is_reached().await;
    handle.stop();
    assert_eq!(running.await.expect("the host does not panic").outcome, GuestOutcome::Stopped);
    server.connection_is_closed().await;
}

#[test]
async fn dropping_a_run_closes_its_connections() {
    let mut server = Server::stalling(b"").await;
    let run = requesting(json!({"url": server.http()}), &[&server.http()]);
    let running = tokio::spawn(async move { run.alone().await });
    server.is_reached().await;
    running.abort();
    server.connection_is_closed().await;
}

#[test]
async fn the_connections_of_one_attempt_are_limited() {
    let mut server = Server::stalling(b"HTTP/1.1 200 OK\r\n\r\nhalf").await;
    let payload = json!({"url": server.http(), "together": 70, "between_bytes_ms": 200});
    let run = requesting(payload, &[&server.http()]);
    let responses = completed(&run).await;
    let responses = responses.as_array().expect("a list");
    let refused = responses.iter().filter(|response| response["error"] == "ErrorCode::ConnectionLimitReached").count();
    assert_eq!((refused, server.connections()), (6, 64));
    let lines = run.handle.take_lines();
    assert!(lines.len() == 1 && lines[0].message.contains("64 connections open at once"), "{lines:?}");
    server.connection_is_closed().await;
}

#[gate_test]
async fn the_requests_of_one_attempt_are_limited() {
    let server = Server::responding(ok("")).await;
    let run = requesting(json!({"url": server.http(), "times": 1002, "connect_ms": 100_000}), &[&server.http()]);
    let responses = completed(&run).await;
    let responses = responses.as_array().expect("a list");
    assert_eq!(responses.iter().filter(|response| response["response"]["status"] == 200).count(), 1000);
    assert_eq!(responses[1001]["error"], "ErrorCode::HttpRequestDenied");
    let lines = run.handle.take_lines();
    assert!(lines.len() == 1 && lines[0].message.contains("at most 1000"), "{lines:?}");
}

#[test]
async fn repeated_denials_do_not_flood_the_log() {
    let run = requesting(json!({"url": "http://127.0.0.1:1", "times": 1000}), &[]);
    let responses = completed(&run).await;
    assert_eq!(responses.as_array().map(Vec::len), Some(1000));
    assert_eq!(run.handle.take_lines().len(), 1);
}

#[test]
async fn connection_headers_are_set_by_the_host() {
    let server = Server::responding(ok("")).await;
    for name in ["Host", "Connection", "Transfer-Encoding", "Upgrade", "Proxy-Authorization"] {
        let payload = json!({"url": server.http(), "headers": {name: "evil"}});
        let (error, _) = refused(payload, &[&server.http()]).await;
        assert!(error.contains("is no URL"), "{name} is taken: {error}");
    }
    for method in ["CONNECT", "connect"] {
        let (error, _) = refused(json!({"url": server.http(), "method": method}), &[&server.http()]).await;
        assert!(error.contains("HttpRequestMethodInvalid"), "{error}");
    }
    assert_eq!(server.connections(), 0);
}

#[test]
async fn a_handshake_that_hangs_times_out() {
    let mut server = Server::doing(|mut stream, closed_tx| async move {
        until_closed(&mut stream).await;
        _ = closed_tx.send(());
    })
    .await;
    let origin = server.url("https");
    let (error, _) = refused(json!({"url": origin, "connect_ms": 100}), &[&origin]).await;
    assert!(error.contains("ConnectionTimeout"), "{error}");
    server.connection_is_closed().await;
    let run = requesting(json!({"url": origin}), &[&origin]).timeout(Duration::from_millis(300));
    let (report, _) = run.beside_a_neighbour().await;
    assert!(matches!(report.outcome, GuestOutcome::TimedOut(_)), "{report:?}");
    server.connection_is_closed().await;
}

#[test]
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
async fn a_server_with_an_untrusted_certificate_is_refused_with_an_explanation() {
    let own = rcgen::generate_simple_self_signed(vec!["127.0.0.1".to_owned()]).expect("a certificate");
    let key = PrivateKeyDer::try_from(own.signing_key.serialize_der()).expect("a key");
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(vec![own.cert.der().clone()], key)
        .expect("a key that fits");
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let server = Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        async move { _ = acceptor.accept(stream).await }
    })
    .await;
    let origin = server.url("https");
    let (error, log) = refused(json!({"url": origin}), &[&origin]).await;
    assert!(error.contains("TlsCertificateError"), "{error}");
    assert!(
        log.contains(&format!("the certificate of {origin} isn't trusted: ")) && log.contains("SSL_CERT_FILE"),
        "{log}"
    );

    let plain = Server::doing(|mut stream, _| async move {
        _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
        until_closed(&mut stream).await;
    })
    .await;
    let origin = plain.url("https");
    let (error, log) = refused(json!({"url": origin}), &[&origin]).await;
    assert!(error.contains("TlsProtocolError") && log.contains("handshake"), "{error} {log}");
}

#[test]
async fn a_denial_of_a_request_with_a_body_is_returned_at_once() {
    let payload = json!({"url": "http://127.0.0.1:1", "method": "POST", "body_bytes": 300_000});
    let (error, log) = refused(payload, &[]).await;
    assert_eq!(error, "ErrorCode::HttpRequestDenied");
    assert!(log.contains("`http = [\"http://127.0.0.1:1\"]` under `[jobs.tested]`"), "{log}");
}

#[test]
async fn a_connection_is_used_again() {
    let server = Server::serving(|_, body| ok(&body.len().to_string()).into_bytes()).await;
    let responses = completed(&requesting(json!({"url": server.http(), "times": 5}), &[&server.http()])).await;
    assert!(
        responses.as_array().expect("a list").iter().all(|response| response["response"]["body"] == "0"),
        "{responses}"
    );
    assert_eq!(server.connections(), 1);
}

#[test]
async fn a_connection_whose_response_was_not_read_is_not_used_again() {
    let mut server = Server::serving(|_, _| ok(&"x".repeat(200_000)).into_bytes()).await;
    let mut run = requesting(json!({"url": server.http(), "times": 2}), &[&server.http()]);
    run.limits.max_response = 1000;
    completed(&run).await;
    assert_eq!(server.connections(), 2);
    server.connection_is_closed().await;
    server.connection_is_closed().await;
}
