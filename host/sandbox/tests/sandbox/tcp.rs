//! `wasi:sockets`: a guest reaches the granted peers and nothing else, with TLS where the grant says so.

use std::assert_matches;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use jobq_harness::needs_linux;
use jobq_sandbox::{GuestOutcome, TcpGrant};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsAcceptor;

use super::http_tls::{AUTHORITY, acceptor, issuer};
use super::network::resolves;
use super::server::Server;
use super::support::{Run, TIMEOUT};

pub(super) const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

pub(super) fn operating(operations: &Value, grants: &[&str]) -> Run {
    let mut run = Run::guest("tcp", &operations.to_string());
    run.grants.tcp = grants.iter().map(|grant| TcpGrant::parse(grant).expect("a grant")).collect();
    run
}

pub(super) async fn results(run: &Run) -> Vec<String> {
    let report = run.alone().await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("a list")
}

fn log(run: &Run) -> Vec<String> {
    run.handle.take_lines().into_iter().map(|line| line.message).collect()
}

/// Sends a greeting, and then echoes what it receives. Fails if the connection doesn't end cleanly.
pub(super) async fn echo(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> std::io::Result<()> {
    stream.write_all(b"hello").await?;
    let mut bytes = vec![0; 16 << 10];
    loop {
        match stream.read(&mut bytes).await? {
            0 => return stream.shutdown().await,
            count => stream.write_all(&bytes[..count]).await?,
        }
    }
}

async fn plain() -> Server {
    Server::doing(|stream, closed_tx| async move {
        _ = echo(stream).await;
        _ = closed_tx.send(());
    })
    .await
}

/// Starts an echo server with TLS. It reports a closed connection only if the client sent `close_notify`.
pub(super) async fn secure(acceptor: TlsAcceptor) -> Server {
    Server::doing(move |stream, closed_tx| {
        let acceptor = acceptor.clone();
        async move {
            if let Ok(stream) = acceptor.accept(stream).await
                && echo(stream).await.is_ok()
            {
                _ = closed_tx.send(());
            }
        }
    })
    .await
}

fn exchange(to: &str) -> Value {
    json!([{"op": "connect", "to": to}, {"op": "receive"}, {"op": "send", "text": "a"}, {"op": "receive"}, {"op": "close"}])
}

const EXCHANGE_RESULTS: [&str; 5] = ["ok", "hello", "ok", "a", "ok"];

#[test]
async fn a_granted_peer_is_reached_by_name_and_by_address() {
    let mut server = plain().await;
    let address = server.address.to_string();
    let port = server.address.port();
    resolves("peer.test", &[&[LOCALHOST]]);
    let named = format!("peer.test:{port}");
    assert_eq!(results(&operating(&exchange(&address), &[&address])).await, EXCHANGE_RESULTS);
    assert_eq!(results(&operating(&exchange(&named), &[&named, &address])).await, EXCHANGE_RESULTS);
    let local = format!("localhost:{port}");
    assert_eq!(results(&operating(&exchange(&local), &[&local])).await, EXCHANGE_RESULTS);
    for _ in 0..3 {
        server.connection_is_closed().await;
    }
}

/// The standard library connects through the C library, as the sockets of most other languages do.
#[test]
async fn a_tcp_stream_of_the_standard_library_works() {
    let plain = plain().await;
    let secure = secure(acceptor(&AUTHORITY, "localhost", false, &[])).await;
    for (server, tls) in [(&plain, ""), (&secure, "/tls")] {
        let to = format!("localhost:{}", server.address.port());
        let mut run = Run::guest("tcp_stream", &json!({"to": to, "text": ", it is me"}).to_string());
        run.grants.tcp = vec![TcpGrant::parse(&format!("{to}{tls}")).expect("a grant")];
        assert_eq!(run.alone().await.outcome, GuestOutcome::Completed("hello, it is me".to_owned()));
        assert_eq!(log(&run), [""; 0]);
    }
}

#[test]
async fn everything_else_is_denied_with_the_line_to_add() {
    let server = plain().await;
    let port = server.address.port();
    resolves("granted.test", &[&[LOCALHOST]]);
    let connect = |to: String| json!({"op": "connect", "to": to});
    let named = format!("granted.test:{port}");
    for (operation, grants, error, line) in [
        (connect(format!("127.0.0.1:{port}")), vec![], "access-denied", format!("`tcp = [\"127.0.0.1:{port}\"]`")),
        (connect(format!("[::1]:{port}")), vec![], "access-denied", format!("`tcp = [\"[::1]:{port}\"]`")),
        (connect(named.clone()), vec![], "access-denied of the lookup", "`tcp = [\"granted.test:PORT\"]`".into()),
        // This name is granted, but resolves to this machine.
        (connect(named.clone()), vec![named.clone()], "access-denied of the lookup", "in `private_hosts`".into()),
        // A granted address with another port, and an address that isn't granted.
        (
            connect("127.0.0.1:1".into()),
            vec![format!("127.0.0.1:{port}")],
            "access-denied",
            format!("`tcp = [\"127.0.0.1:{port}\", \"127.0.0.1:1\"]` under `[jobs.tested]` in jobq.toml"),
        ),
        (connect(format!("127.0.0.2:{port}")), vec![format!("127.0.0.1:{port}")], "access-denied", "127.0.0.2".into()),
        (json!({"op": "udp"}), vec![named.clone()], "access-denied", "only TCP connections can be granted".into()),
        (
            json!({"op": "bind", "to": format!("127.0.0.1:{port}")}),
            vec![format!("127.0.0.1:{port}")],
            "access-denied",
            "denied binding or listening".into(),
        ),
        (json!({"op": "listen"}), vec![named.clone()], "access-denied", "denied binding or listening".into()),
    ] {
        let grants: Vec<&str> = grants.iter().map(String::as_str).collect();
        let run = operating(&json!([operation]), &grants);
        assert_eq!(results(&run).await, [format!("error: {error}")], "{operation}");
        let log = log(&run);
        assert!(log.len() == 1 && log[0].contains(&line), "{operation} {log:?}");
    }
    assert_eq!(server.connections(), 0);
}

#[test]
async fn what_is_no_address_or_no_name_is_refused() {
    for to in ["0.0.0.0:80", "[::]:80", "[::ffff:127.0.0.1]:80", "127.0.0.1:0"] {
        let run = operating(&json!([{"op": "connect", "to": to}]), &["127.0.0.1:80", "0.0.0.0:80"]);
        assert_eq!(results(&run).await, ["error: invalid-argument"], "{to}");
    }
    for name in ["", "(none)", "a b", "2130706433", "0x7f.1", "ñ.example"] {
        let run = operating(&json!([{"op": "lookup", "name": name}]), &["127.0.0.1:80"]);
        assert_eq!(results(&run).await, ["error: name-unresolvable"], "{name}");
    }
}

#[test]
async fn after_a_change_in_dns_only_addresses_that_were_found_are_reached() {
    needs_linux("127.0.0.2 by default");
    let server = plain().await;
    let port = server.address.port();
    let named = format!("moved.test:{port}");
    let first = format!("127.0.0.1:{port}");
    let second = format!("127.0.0.2:{port}");
    let other = Server::at([127, 0, 0, 2], std::sync::Arc::new(|stream, _| tokio::spawn(async { drop(stream) }))).await;
    resolves("moved.test", &[&[LOCALHOST], &[[127, 0, 0, 2].into()]]);
    // The name is also granted with the other server's port, but only a second lookup would resolve it to that server.
    let elsewhere = other.address.to_string();
    let also = format!("moved.test:{}", other.address.port());
    let grants = [&*named, &first, &also, &elsewhere.replace("127.0.0.2", "127.0.0.1")];
    let lookup = json!({"op": "lookup", "name": "moved.test"});
    let run = operating(&json!([lookup, {"op": "connect", "to": elsewhere}, {"op": "connect", "to": first}]), &grants);
    assert_eq!(results(&run).await, ["127.0.0.1", "error: access-denied", "ok"]);
    assert_eq!(other.connections(), 0);
    assert!(log(&run)[0].starts_with(&format!("denied a connection to {elsewhere}")));
    drop(second);
}

#[test]
async fn what_one_attempt_has_looked_up_opens_nothing_to_another() {
    let server = plain().await;
    let port = server.address.port();
    let local = format!("localhost:{port}");
    assert_eq!(results(&operating(&exchange(&local), &[&local])).await, EXCHANGE_RESULTS);
    let run = operating(&json!([{"op": "connect", "to": server.address.to_string()}]), &[&local]);
    assert_eq!(results(&run).await, ["error: access-denied"]);
}

#[test]
async fn with_tls_the_guest_reads_and_writes_plain_bytes() {
    let mut server = secure(acceptor(&AUTHORITY, "secure.test", false, &[])).await;
    let port = server.address.port();
    resolves("secure.test", &[&[LOCALHOST]]);
    let grants = [format!("secure.test:{port}/tls"), format!("127.0.0.1:{port}/tls")];
    let run = operating(&exchange(&format!("secure.test:{port}")), &[&grants[0], &grants[1]]);
    assert_eq!(results(&run).await, EXCHANGE_RESULTS);
    assert_eq!(log(&run), [""; 0]);
    server.connection_is_closed().await;
}

#[test]
async fn a_server_that_is_not_trusted_is_rejected() {
    let plain = plain().await;
    let unknown = secure(acceptor(&issuer("another authority"), "127.0.0.1", false, &[])).await;
    let expired = secure(acceptor(&AUTHORITY, "127.0.0.1", true, &[])).await;
    let other_name = secure(acceptor(&AUTHORITY, "other.test", false, &[])).await;
    for (server, text) in [
        (unknown, "isn't trusted: it is signed by an unknown certificate authority"),
        (expired, "isn't trusted: it has expired"),
        (other_name, "isn't trusted: it was issued for another name"),
        (plain, "the TLS handshake with "),
    ] {
        let to = server.address.to_string();
        let run = operating(&json!([{"op": "connect", "to": to}]), &[&format!("{to}/tls")]);
        assert_eq!(results(&run).await, ["error: connection-aborted"], "{text}");
        let log = log(&run);
        assert!(log.len() == 1 && log[0].contains(text) && log[0].contains(&format!("{to}/tls")), "{log:?}");
    }
}

#[test]
async fn large_amounts_pass_in_both_directions() {
    let sink = Server::doing(|mut stream, _| async move {
        let mut bytes = Vec::new();
        _ = stream.read_to_end(&mut bytes).await;
        _ = stream.write_all(bytes.len().to_string().as_bytes()).await;
    })
    .await;
    let to = sink.address.to_string();
    let flood =
        json!([{"op": "connect", "to": to}, {"op": "flood", "bytes": 4 << 20}, {"op": "shutdown"}, {"op": "receive"}]);
    assert_eq!(results(&operating(&flood, &[&to])).await, ["ok", "ok", "ok", "4194304"]);

    let source = secure_source().await;
    let to = source.address.to_string();
    let drain = json!([{"op": "connect", "to": to}, {"op": "drain"}]);
    assert_eq!(results(&operating(&drain, &[&format!("{to}/tls")])).await, ["ok", "5000000"]);
}

/// Sends 5,000,000 bytes and closes.
async fn secure_source() -> Server {
    let acceptor = acceptor(&AUTHORITY, "127.0.0.1", false, &[]);
    Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        async move {
            let Ok(mut stream) = acceptor.accept(stream).await else { return };
            _ = stream.write_all(&vec![7; 5_000_000]).await;
            _ = stream.shutdown().await;
        }
    })
    .await
}

#[test]
async fn bytes_beyond_max_transfer_are_an_error() {
    let server = plain().await;
    let to = server.address.to_string();
    let mut run = operating(&json!([{"op": "connect", "to": to}, {"op": "flood", "bytes": 1 << 20}]), &[&to]);
    run.limits.max_transfer = 100_000;
    let output = results(&run).await;
    assert!(output[0] == "ok" && output[1].contains("more than `max_transfer` allows"), "{output:?}");
    let log = log(&run);
    assert!(log.len() == 1 && log[0].contains("`max_transfer` allows (97.7 KiB)"), "{log:?}");
}

#[test]
async fn a_read_does_not_wait_for_the_response_to_a_write_beyond_max_transfer() {
    let server = plain().await;
    let to = server.address.to_string();
    let operations =
        json!([{"op": "connect", "to": to}, {"op": "receive"}, {"op": "flood", "bytes": 4096}, {"op": "receive"}]);
    let mut run = operating(&operations, &[&to]);
    run.limits.max_transfer = 100;
    let output = results(&run).await;
    assert_eq!(output[..2], ["ok", "hello"]);
    assert!(output[2..].iter().all(|result| result.contains("more than `max_transfer` allows")), "{output:?}");
}

#[test]
async fn sockets_and_connections_are_limited_and_closed_with_the_attempt() {
    let mut server = plain().await;
    let to = server.address.to_string();
    let run =
        operating(&json!([{"op": "sockets", "count": 10_000}, {"op": "connections", "to": to, "count": 65}]), &[&to]);
    let output = results(&run).await;
    assert!(output[0].starts_with("error: new-socket-limit after "), "{output:?}");
    assert_eq!(output[1], "error: new-socket-limit after 64");
    assert!(log(&run)[0].ends_with("one attempt may have 64 open at once"));
    for _ in 0..64 {
        server.connection_is_closed().await;
    }
}

/// Starts a server that never reads or writes, and reports when the client has closed the connection.
async fn silent() -> Server {
    Server::doing(|stream, closed_tx| async move {
        // Peek until the connection is reset or ends, so that no byte is consumed.
        loop {
            _ = stream.ready(tokio::io::Interest::ERROR | tokio::io::Interest::READABLE).await;
            let mut byte = [0];
            match stream.peek(&mut byte).await {
                Ok(0) | Err(_) => break,
                Ok(_) => tokio::time::sleep(Duration::from_millis(5)).await,
            }
        }
        _ = closed_tx.send(());
    })
    .await
}

#[test]
async fn a_blocked_read_ends_with_the_time_limit() {
    let mut server = silent().await;
    let to = server.address.to_string();
    let run = operating(&json!([{"op": "connect", "to": to}, {"op": "receive"}]), &[&to]);
    let report = run.timeout(Duration::from_millis(500));
    let outcome = report.alone().await.outcome;
    assert_matches!(outcome, GuestOutcome::TimedOut(_));
    assert_eq!(log(&report), [format!("TCP connections still open at the time limit: {to}")]);
    server.connection_is_closed().await;
}

#[test]
async fn a_blocked_read_ends_when_the_attempt_is_stopped() {
    let mut server = silent().await;
    let to = server.address.to_string();
    let run = operating(&json!([{"op": "connect", "to": to}, {"op": "receive"}]), &[&to]);
    let stop = async {
        server.is_reached().await;
        run.handle.stop();
    };
    let (report, ()) = tokio::join!(run.alone(), stop);
    assert_eq!(report.outcome, GuestOutcome::Stopped);
    server.connection_is_closed().await;
}

#[test]
async fn a_peer_that_never_reads_costs_only_the_time_of_the_attempt() {
    let server = Server::doing(|stream, _| async move {
        tokio::time::sleep(TIMEOUT).await;
        drop(stream);
    })
    .await;
    let to = server.address.to_string();
    let run = operating(&json!([{"op": "connect", "to": to}, {"op": "flood", "bytes": 1 << 30}]), &[&to]);
    let (report, _) = run.timeout(Duration::from_secs(1)).beside_a_neighbour().await;
    assert!(matches!(report.outcome, GuestOutcome::TimedOut(_)), "{report:?}");
}

#[test]
async fn the_last_bytes_reach_a_slow_peer_after_the_guest_has_closed() {
    let (sender, mut received) = tokio::sync::mpsc::unbounded_channel();
    let server = Server::doing(move |mut stream, _| {
        let sender = sender.clone();
        async move {
            // Nothing shows that the guest has filled the buffers, so the peer is merely slow.
            tokio::time::sleep(Duration::from_millis(500)).await;
            sender.send(tokio::io::copy(&mut stream, &mut tokio::io::sink()).await.unwrap()).unwrap();
        }
    })
    .await;
    let to = server.address.to_string();
    let operations = json!([{ "op": "connect", "to": to }, { "op": "stuff" }, { "op": "close" }]);
    let written = results(&operating(&operations, &[&to])).await.remove(1);
    assert_eq!(received.recv().await.unwrap().to_string(), written);
}
