//! Pooled connections: who may reuse them, how many are kept, and what happens when the server closes one.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::json;
use tokio::io::AsyncWriteExt;

use super::http::requesting;
use super::http_send::{responses, sending};
use super::server::{Server, header, ok, request_of};

#[test]
async fn requests_share_a_connection() {
    let server = Server::serving(|_, body| ok(&body.len().to_string()).into_bytes()).await;
    let post = json!({"url": server.http(), "method": "POST", "body_bytes": 300_000, "times": 3});
    let all = responses(&sending(json!([{"url": server.http(), "times": 3}, post]), &[&server.http()])).await;
    assert!(all.iter().all(|response| response["status"] == 200), "{all:?}");
    assert_eq!(server.connections(), 1);
    responses(&sending(json!([{"url": server.http()}]), &[&server.http()])).await;
    assert_eq!(server.connections(), 1, "the next attempt of the type uses it too");
}

#[test]
async fn streamed_requests_with_a_content_length_share_a_connection() {
    for len in [0, 300_000] {
        let server = Server::serving(|_, _| ok("").into_bytes()).await;
        let headers = json!({"content-length": len.to_string()});
        let post = json!({"url": server.http(), "method": "POST", "headers": headers, "body_bytes": len, "times": 3});
        let report = requesting(post, &[&server.http()]).alone().await;
        assert_eq!(format!("{report:?}").matches(":200").count(), 3, "{report:?}");
        assert_eq!(server.connections(), 1, "{len}");
    }
}

#[test]
async fn job_types_never_share_a_connection() {
    let server = Server::serving(|_, _| ok("").into_bytes()).await;
    for (job_type, connections) in [("one", 1), ("other", 2), ("one", 2), ("other", 2)] {
        let mut run = sending(json!([{"url": server.http(), "times": 2}]), &[&server.http()]);
        run.call.job_type = job_type.to_owned();
        responses(&run).await;
        assert_eq!(server.connections(), connections, "{job_type}");
    }
}

#[test]
async fn a_connection_that_the_server_ends_is_not_used_again() {
    let server =
        Server::serving(|_, _| b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n".to_vec()).await;
    let all =
        responses(&sending(json!([{"url": server.http(), "method": "POST", "times": 3}]), &[&server.http()])).await;
    assert!(all.iter().all(|response| response["status"] == 200), "{all:?}");
    assert_eq!(server.connections(), 3);
}

/// Starts a server that answers the first request on each connection. After the second request, it writes `then` and
/// closes the connection.
async fn closing_at_the_second(then: &'static [u8]) -> (Server, Arc<AtomicUsize>) {
    let requests = Arc::new(AtomicUsize::new(0));
    let seen = Arc::clone(&requests);
    let server = Server::doing(move |mut stream, _| {
        let seen = Arc::clone(&seen);
        async move {
            for response in [ok("first").as_bytes(), then] {
                if request_of(&mut stream).await.is_none() {
                    return;
                }
                seen.fetch_add(1, Ordering::SeqCst);
                _ = stream.write_all(response).await;
            }
        }
    })
    .await;
    (server, requests)
}

#[test]
async fn a_request_that_meets_a_closing_connection_is_repeated_if_that_is_harmless() {
    for (method, then, is_repeated) in [
        ("GET", &b""[..], true),
        ("PUT", b"", true),
        ("DELETE", b"", true),
        ("POST", b"", false),
        ("PATCH", b"", false),
        ("GET", b"HTTP/1.1 200", false),
    ] {
        let (server, requests) = closing_at_the_second(then).await;
        let request = json!({"url": server.http(), "method": method, "body": "x", "times": 2});
        let all = responses(&sending(json!([request]), &[&server.http()])).await;
        let wanted = if is_repeated { ("first", 3, 2) } else { ("", 2, 1) };
        let body = all[1]["body"].as_str().unwrap_or_default();
        let seen = (body, requests.load(Ordering::SeqCst), server.connections());
        assert_eq!(seen, wanted, "{method} {then:?}: {all:?}");
        assert_eq!(all[1]["error"] == "broken", !is_repeated, "{all:?}");
    }
}

#[test]
async fn a_request_is_repeated_only_once() {
    let server = Server::doing(|mut stream, _| async move {
        let first = request_of(&mut stream).await;
        if first.is_some_and(|(head, _)| header(&head, "x-first").is_some()) {
            _ = stream.write_all(ok("").as_bytes()).await;
            request_of(&mut stream).await;
        }
    })
    .await;
    let first = json!({"url": server.http(), "headers": [["x-first", "1"]]});
    let all = responses(&sending(json!([first, {"url": server.http()}]), &[&server.http()])).await;
    assert_eq!(all[1]["error"], "broken", "{all:?}");
    assert_eq!(server.connections(), 2);
}

#[test]
async fn an_address_that_is_no_longer_granted_is_not_used_again() {
    super::network::resolves("pooled.test", &[&[std::net::Ipv4Addr::LOCALHOST.into()]]);
    let server = Server::serving(|_, _| ok("").into_bytes()).await;
    let name = format!("http://pooled.test:{}", server.address.port());
    let request = json!([{"url": name}]);
    assert_eq!(responses(&sending(request.clone(), &[&name, &server.http()])).await[0]["status"], 200);
    assert_eq!(responses(&sending(request, &[&name])).await[0]["error"], "denied");
    assert_eq!(server.connections(), 1);
}

#[test]
async fn at_most_eight_idle_connections_are_kept_for_one_origin() {
    let barrier = Arc::new(tokio::sync::Barrier::new(12));
    let mut server = Server::doing(move |mut stream, closed_tx| {
        let barrier = Arc::clone(&barrier);
        async move {
            if request_of(&mut stream).await.is_some() {
                barrier.wait().await;
                _ = stream.write_all(ok("").as_bytes()).await;
            }
            super::server::until_closed(&mut stream).await;
            _ = closed_tx.send(());
        }
    })
    .await;
    let runs = (0..12).map(|_| {
        let run = sending(json!([{"url": server.http()}]), &[&server.http()]);
        tokio::spawn(async move { responses(&run).await })
    });
    for run in runs.collect::<Vec<_>>() {
        run.await.expect("the host does not panic");
    }
    for _ in 0..4 {
        server.connection_is_closed().await;
    }
    assert_eq!(server.connections(), 12);
    assert_eq!(server.closed_now(), 0, "eight stay open");
}
