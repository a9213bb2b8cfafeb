//! `jobq:handler/tls`: a guest upgrades an open connection, and the host verifies the granted host.

use std::assert_matches;
use std::time::Duration;

use jobq_sandbox::GuestOutcome;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc::unbounded_channel;
use tokio_rustls::TlsAcceptor;

use super::http_tls::{AUTHORITY, acceptor, authority, issuer};
use super::network::resolves;
use super::server::{Server, until_closed};
use super::support::MIB;
use super::tcp::{LOCALHOST, echo, operating, results, secure};

const REQUEST: &str = "STARTTLS";

/// What the operations of [`upgrading`] return before the upgrade.
const NEGOTIATED: [&str; 3] = ["ok", "ok", "S"];

/// The start of a stream's error after a failed upgrade.
const CLOSED: &str = "error: the connection was closed because its upgrade to TLS failed";

/// Starts a server that answers [`REQUEST`] with `answer`, and then echoes through TLS.
async fn starttls(acceptor: TlsAcceptor, answer: &'static str) -> Server {
    Server::doing(move |mut stream, closed_tx| {
        let acceptor = acceptor.clone();
        async move {
            _ = stream.read_exact(&mut [0; REQUEST.len()]).await;
            _ = stream.write_all(answer.as_bytes()).await;
            if let Ok(stream) = acceptor.accept(stream).await {
                _ = echo(stream).await;
            }
            _ = closed_tx.send(());
        }
    })
    .await
}

async fn trusted(name: &str) -> Server {
    starttls(acceptor(&AUTHORITY, name, false, &[]), "S").await
}

fn at(host: &str, server: &Server) -> String {
    format!("{host}:{}", server.address.port())
}

fn negotiate(to: &str) -> Vec<Value> {
    vec![json!({"op": "connect", "to": to}), json!({"op": "send", "text": REQUEST}), json!({"op": "read", "bytes": 1})]
}

/// Returns the operations that upgrade with these options, and then exchange a message.
fn upgrade(mut options: Value) -> Vec<Value> {
    options["op"] = json!("upgrade");
    vec![options, json!({"op": "receive"}), json!({"op": "send", "text": "a"}), json!({"op": "receive"})]
}

/// Negotiates and upgrades. Returns the results from the upgrade on.
async fn upgrading(to: &str, options: Value, grants: &[&str]) -> Vec<String> {
    let operations = [negotiate(to), upgrade(options)].concat();
    let mut all = results(&operating(&json!(operations), grants)).await;
    let rest = all.split_off(NEGOTIATED.len());
    assert_eq!(all, NEGOTIATED);
    rest
}

#[track_caller]
fn assert_upgraded(results: &[String]) {
    assert_eq!(results, ["ok", "hello", "ok", "a"]);
}

/// Asserts that the upgrade failed in this way, and that nothing could be read or written afterwards.
#[track_caller]
fn assert_failed(results: &[String], kind: &str, text: &str) {
    assert!(results[0].starts_with(&format!("error: {kind}: ")) && results[0].contains(text), "{results:?}");
    assert!(results[1].starts_with(CLOSED) && results[2].starts_with(CLOSED), "{results:?}");
    assert_eq!(results[3], "error: closed");
}

#[test]
async fn after_an_upgrade_the_same_streams_carry_plaintext() {
    for (host, name) in
        [("localhost", None), ("localhost", Some("LocalHost.")), ("127.0.0.1", None), ("127.0.0.1", Some("127.0.0.1"))]
    {
        let to = at(host, &trusted(host).await);
        assert_upgraded(&upgrading(&to, json!({"name": name}), &[&to]).await);
    }
}

#[test]
async fn a_certificate_that_is_not_trusted_closes_the_connection() {
    for (acceptor, text) in [
        (acceptor(&issuer("another authority"), "localhost", false, &[]), "variable SSL_CERT_FILE"),
        (acceptor(&AUTHORITY, "localhost", true, &[]), "it has expired"),
        (acceptor(&AUTHORITY, "other.test", false, &[]), "it was issued for another name"),
    ] {
        let to = at("localhost", &starttls(acceptor, "S").await);
        assert_failed(&upgrading(&to, json!({}), &[&to]).await, "certificate", text);
    }
}

#[test]
async fn the_server_name_must_be_a_granted_host_of_the_connection() {
    let server = trusted("bank.test").await;
    let to = at("localhost", &server);
    let bank = at("bank.test", &server);
    let options = json!({"name": "bank.test"});
    let remedy = format!("`tcp = [\"{to}\", \"{bank}\"]` under `[jobs.tested]`");
    assert_failed(&upgrading(&to, options.clone(), &[&to]).await, "invalid", &remedy);
    assert_failed(&upgrading(&to, options, &[&to, &bank]).await, "invalid", "connect to it by that name");
    assert_failed(&upgrading(&to, json!({"name": "a b"}), &[&to]).await, "invalid", "must be a host name");
}

#[test]
async fn of_two_names_with_one_address_either_can_be_verified() {
    resolves("first.upgrade.test", &[&[LOCALHOST]]);
    resolves("second.upgrade.test", &[&[LOCALHOST]]);
    let server = trusted("first.upgrade.test").await;
    let address = server.address.to_string();
    let grants = [&at("first.upgrade.test", &server), &at("second.upgrade.test", &server), address.as_str()];
    let lookups = ["first.upgrade.test", "second.upgrade.test"].map(|name| json!({"op": "lookup", "name": name}));
    let after_lookups = async |options| {
        let operations = [lookups.to_vec(), negotiate(&address), upgrade(options)].concat();
        results(&operating(&json!(operations), &grants)).await.split_off(lookups.len() + NEGOTIATED.len())
    };
    assert_upgraded(&after_lookups(json!({"name": "first.upgrade.test"})).await);
    assert_failed(&after_lookups(json!({})).await, "certificate", "second.upgrade.test isn't trusted");
}

#[test]
async fn trusted_roots_replace_those_of_the_host_for_one_connection() {
    let private = issuer("a private authority");
    let bundle = issuer("an unrelated authority").pem() + &private.pem();
    let to = at("localhost", &starttls(acceptor(&private, "localhost", false, &[]), "S").await);
    assert_upgraded(&upgrading(&to, json!({"roots": bundle}), &[&to]).await);
    assert_failed(&upgrading(&to, json!({}), &[&to]).await, "certificate", "unknown certificate authority");

    let to = at("localhost", &trusted("localhost").await);
    assert_failed(&upgrading(&to, json!({"roots": bundle}), &[&to]).await, "certificate", "the handler's own");

    let to = at("localhost", &starttls(acceptor(&private, "other.test", false, &[]), "S").await);
    assert_failed(&upgrading(&to, json!({"roots": bundle}), &[&to]).await, "certificate", "another name");
}

#[test]
async fn a_guest_can_read_the_authorities_that_the_host_trusts() {
    let results = results(&operating(&json!([{"op": "roots"}]), &[])).await;
    let roots: Vec<&str> = results[0].split(' ').collect();
    assert!(roots.len() > 1 && roots.contains(&hex::encode(authority()).as_str()), "{} roots", roots.len());
}

#[test]
async fn unusable_roots_are_never_ignored() {
    let to = at("localhost", &trusted("localhost").await);
    let malformed = AUTHORITY.pem() + "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    let huge = AUTHORITY.pem() + &"\n".repeat(512 << 10);
    for (roots, text) in [("", "no certificate"), (&malformed, "certificate 2 "), (&huge, "exceed 512 KiB")] {
        assert_failed(&upgrading(&to, json!({"roots": roots}), &[&to]).await, "invalid", text);
    }
}

#[gate_test]
async fn trusted_roots_count_against_the_memory_limit() {
    let to = at("localhost", &trusted("localhost").await);
    let outcome = async |padding: usize| {
        let upgrade = json!({"op": "upgrade", "roots": AUTHORITY.pem(), "padding": padding});
        let connection = [negotiate(&to), vec![upgrade]].concat();
        let run = operating(&json!(vec![connection; 40].concat()), &[&to]);
        run.memory(16 * MIB).alone().await.outcome
    };
    assert_matches!(outcome(0).await, GuestOutcome::Completed(_));
    assert_matches!(outcome(500 << 10).await, GuestOutcome::OutOfMemory(_));
}

#[test]
async fn plaintext_that_is_injected_before_the_handshake_fails_the_upgrade() {
    let server = starttls(acceptor(&AUTHORITY, "localhost", false, &[]), "S250 injected").await;
    let to = at("localhost", &server);
    assert_failed(&upgrading(&to, json!({}), &[&to]).await, "handshake", "sent plaintext");
}

#[test]
async fn an_invalid_call_leaves_no_way_to_send_plaintext() {
    let (received_tx, mut received) = unbounded_channel();
    let server = Server::doing(move |mut stream, _| {
        let received_tx = received_tx.clone();
        async move {
            let mut text = String::new();
            _ = stream.read_to_string(&mut text).await;
            _ = received_tx.send(text);
        }
    })
    .await;
    let to = server.address.to_string();
    let operations = json!([
        {"op": "connect", "to": to},
        {"op": "send", "text": REQUEST},
        {"op": "upgrade", "roots": ""},
        {"op": "send", "text": "password"},
    ]);
    assert!(results(&operating(&operations, &[&to])).await[3].starts_with(CLOSED));
    assert_eq!(received.recv().await.unwrap(), REQUEST);
}

#[test]
async fn only_the_named_connection_is_upgraded_and_only_once() {
    let to = at("localhost", &trusted("localhost").await);
    let operations = [
        negotiate(&to),
        negotiate(&to),
        vec![json!({"op": "upgrade", "local_port": 1})],
        upgrade(json!({})),
        vec![json!({"op": "rotate"})],
        upgrade(json!({})),
        upgrade(json!({})),
    ];
    let all = results(&operating(&json!(operations.concat()), &[&to])).await;
    assert!(all[6].starts_with("error: invalid: no connection from port 1 to 127.0.0.1:"), "{all:?}");
    assert_upgraded(&all[7..11]);
    assert_upgraded(&all[12..16]);
    assert_failed(&all[16..], "invalid", "already been upgraded");
}

#[test]
async fn with_a_tls_grant_the_first_upgrade_only_checks_its_options() {
    let server = secure(acceptor(&AUTHORITY, "localhost", false, &[])).await;
    let to = at("localhost", &server);
    let grants = [format!("{to}/tls"), format!("{}/tls", server.address)];
    let connected = async |upgrades: Vec<Value>| {
        let operations = [vec![json!({"op": "connect", "to": to})], upgrades].concat();
        results(&operating(&json!(operations), &[&grants[0], &grants[1]])).await.split_off(1)
    };
    assert_upgraded(&connected(upgrade(json!({"name": "localhost", "roots": AUTHORITY.pem()}))).await);

    let twice = connected([upgrade(json!({})), upgrade(json!({}))].concat()).await;
    assert_upgraded(&twice[..4]);
    assert_failed(&twice[4..], "invalid", "already been upgraded");

    let other_roots = json!({"roots": issuer("another authority").pem()});
    assert_failed(&connected(upgrade(other_roots)).await, "certificate", "the handler's own");
    assert_failed(&connected(upgrade(json!({"name": "127.0.0.1"}))).await, "invalid", "without /tls");
}

#[test]
async fn a_handshake_that_stalls_ends_with_the_time_limit() {
    let mut server = Server::doing(|mut stream, closed_tx| async move {
        until_closed(&mut stream).await;
        _ = closed_tx.send(());
    })
    .await;
    let to = server.address.to_string();
    let run = operating(&json!([{"op": "connect", "to": to}, {"op": "upgrade"}]), &[&to]);
    let outcome = run.timeout(Duration::from_millis(500)).alone().await.outcome;
    assert_matches!(outcome, GuestOutcome::TimedOut(_));
    server.connection_is_closed().await;
}
