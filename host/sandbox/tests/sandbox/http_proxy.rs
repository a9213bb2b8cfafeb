//! Requests through a proxy, which is set in the settings and nowhere else.

use std::sync::{Arc, Mutex};

use jobq_harness::ReservedPort;
use jobq_sandbox::{GuestOutcome, HttpProxy, Metering, NetworkOptions, Sandbox, SandboxOptions, Services};
use serde_json::{Value, json};
use tokio::io::{AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpStream;

use super::http_send::sending;
use super::http_tls::secure_server;
use super::network::{Reachable, network};
use super::server::{Server, head_of, ok};
use super::support::{MIB, Run, file};

/// Starts a proxy that records the first line of each request. It answers plain requests itself. It connects every
/// tunnel to `target`, or refuses tunnels if `target` is `None`.
async fn proxy(target: Option<std::net::SocketAddr>) -> (Server, Arc<Mutex<Vec<String>>>) {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&lines);
    let server = Server::doing(move |mut stream, _| {
        let seen = Arc::clone(&seen);
        async move {
            loop {
                let head = head_of(&mut stream).await;
                let Some(line) = head.lines().next() else { return };
                seen.lock().expect("not poisoned").push(line.to_owned());
                if !line.starts_with("CONNECT") {
                    _ = stream.write_all(ok("through the proxy").as_bytes()).await;
                    continue;
                }
                let Some(target) = target else {
                    _ = stream.write_all(b"HTTP/1.1 403 Forbidden\r\n\r\n").await;
                    return;
                };
                let mut target = TcpStream::connect(target).await.expect("the target is there");
                _ = stream.write_all(b"HTTP/1.1 200 Connection established\r\nx: y\r\n\r\n").await;
                _ = copy_bidirectional(&mut stream, &mut target).await;
                return;
            }
        }
    })
    .await;
    (server, lines)
}

/// The responses to requests that go through this proxy.
async fn responses_through(proxy: &str, requests: Value, grants: &[&str]) -> Vec<Value> {
    let proxy = Some(HttpProxy::parse(proxy).expect("a proxy"));
    let sandbox =
        Sandbox::new(SandboxOptions { slots: 1, max_memory: 128 * MIB, ..Default::default() }).expect("a sandbox");
    let sandbox = sandbox.with_network(NetworkOptions { proxy, ..network() });
    let plugin = sandbox.load(&file("http_send"), Metering::Time).expect("a guest");
    let Run { call, limits, grants, handle, follow_ups, .. } = sending(requests, grants);
    let services = Services::without_steps(follow_ups);
    let report = sandbox.run(&plugin, call, &limits, &grants, handle, services).await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("a list")
}

#[test]
async fn a_proxy_gets_whole_urls_of_granted_origins() {
    let (server, lines) = proxy(None).await;
    let at = |url: &str| json!({"url": url});
    let requests = json!([at("http://api.test/a?b"), at("http://api.test:81/"), at("http://other.test/")]);
    let all = responses_through(&server.http(), requests, &["http://api.test"]).await;
    assert_eq!(all[0]["body"], "through the proxy", "{all:?}");
    assert_eq!((&all[1]["error"], &all[2]["error"]), (&json!("denied"), &json!("denied")), "{all:?}");
    assert_eq!(*lines.lock().expect("not poisoned"), ["GET http://api.test/a?b HTTP/1.1"]);
}

#[test]
async fn tls_goes_through_a_tunnel_and_is_checked_at_its_end() {
    let target = secure_server("api.test", "secure").await;
    let (server, lines) = proxy(Some(target.address)).await;
    let requests = json!([{"url": "https://api.test/a", "times": 2}, {"url": "https://other.test/"}]);
    let all = responses_through(&server.http(), requests, &["https://api.test", "https://other.test"]).await;
    assert_eq!((&all[0]["body"], &all[1]["body"]), (&json!("secure"), &json!("secure")), "{all:?}");
    assert_eq!(all[2]["error"], "tls", "the certificate is for another name: {all:?}");
    let seen = lines.lock().expect("not poisoned");
    assert_eq!(*seen, ["CONNECT api.test:443 HTTP/1.1", "CONNECT other.test:443 HTTP/1.1"]);
}

#[test]
async fn a_proxy_that_does_not_help_is_named() {
    let (server, _) = proxy(None).await;
    let request = json!([{"url": "https://api.test"}]);
    let refused = responses_through(&server.http(), request.clone(), &["https://api.test"]).await;
    let text = format!(
        "the proxy {} did not open a tunnel to https://api.test: it responded with 403 Forbidden",
        server.http()
    );
    assert_eq!(refused[0], json!({"error": "connect", "text": text}));
    let port = ReservedPort::any();
    let free = port.address();
    let _reachable = Reachable::at(free);
    let absent = responses_through(&format!("http://{free}"), request, &["https://api.test"]).await;
    let text = format!("cannot connect to the proxy http://{free}: connection refused");
    assert_eq!(absent[0], json!({"error": "connect", "text": text}));
}

#[test]
async fn this_machine_is_reached_without_the_proxy() {
    let (server, lines) = proxy(None).await;
    let target = Server::responding(ok("direct")).await;
    let all = responses_through(&server.http(), json!([{"url": target.http()}]), &[&target.http()]).await;
    assert_eq!((&all[0]["body"], lines.lock().expect("not poisoned").len()), (&json!("direct"), 0), "{all:?}");
}
