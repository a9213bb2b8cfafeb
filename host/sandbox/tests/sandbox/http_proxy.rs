//! Requests through a proxy, which is set in the settings and nowhere else.

use std::sync::{Arc, Mutex};

use jobq_harness::ReservedPort;
use jobq_sandbox::{GuestOutcome, HttpProxy, Metering, NetworkOptions, PrivateHost, Sandbox, SandboxOptions};
use serde_json::{Value, json};
use tokio::io::{AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpStream;

use super::http_send::sending;
use super::http_tls::secure_server;
use super::network::{Reachable, network, resolves};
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

fn sandbox_behind(proxy: &str) -> Sandbox {
    let proxy = Some(HttpProxy::parse(proxy).expect("a proxy"));
    let sandbox =
        Sandbox::new(SandboxOptions { slots: 1, max_memory: 128 * MIB, ..Default::default() }).expect("a sandbox");
    sandbox.with_network(NetworkOptions { proxy, ..network() })
}

async fn responses_in(sandbox: &Sandbox, run: &Run) -> Vec<Value> {
    let report = run.in_sandbox(sandbox).await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("a list")
}

/// The responses to requests that go through this proxy.
async fn responses_through(proxy: &str, requests: Value, grants: &[&str]) -> Vec<Value> {
    let sandbox = sandbox_behind(proxy);
    let plugin = sandbox.load(&file("http_send"), Metering::Time).expect("a guest");
    responses_in(&sandbox, &Run { plugin, ..sending(requests, grants) }).await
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

#[test]
async fn a_private_host_is_reached_without_the_proxy() {
    let (server, _) = proxy(None).await;
    let target = Server::serving(|_, _| ok("direct").into_bytes()).await;
    resolves("wiki.proxy.test", &[&[target.address.ip()]]);
    let [wiki, any] = ["wiki.proxy.test", "*"].map(|host| format!("http://{host}:{}", target.address.port()));
    let sandbox = sandbox_behind(&server.http());
    let plugin = sandbox.load(&file("http_send"), Metering::Time).expect("a guest");

    // Each run leaves an idle connection, which the next one must not use.
    for (grant, private_host, expected) in [
        (&wiki, "other.proxy.test", "through the proxy"),
        (&wiki, "wiki.proxy.test", "direct"),
        (&any, "wiki.proxy.test", "through the proxy"),
    ] {
        let mut run = Run { plugin: plugin.clone(), ..sending(json!([{ "url": wiki }]), &[grant]) };
        run.grants.private_hosts = vec![PrivateHost::parse(private_host).unwrap()];
        assert_eq!(responses_in(&sandbox, &run).await[0]["body"], expected, "{grant} with {private_host}");
    }
}
