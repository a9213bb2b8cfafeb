//! Connections with TLS, to a server that demands it.

use std::fs;

use jobq_harness::postgres::Server;
use jobq_queue::postgres::{OpenError, PostgresStore};
use jobq_queue::prelude::*;
use jobq_queue::{OpenMode, WriteContext};
use rcgen::{CertifiedKey, generate_simple_self_signed};

use super::options_at;
use crate::store::job;

#[test]
async fn the_certificate_of_the_server_is_checked_where_the_url_asks_for_it() {
    let certificate = |name: &str| {
        let CertifiedKey { cert, signing_key } = generate_simple_self_signed(vec![name.to_owned()]).unwrap();
        (cert.pem(), signing_key.serialize_pem())
    };
    let (own, key) = certificate("localhost");
    let (other, _) = certificate("localhost");
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        let path = dir.path().join(name);
        fs::write(&path, text).unwrap();
        path.display().to_string()
    };
    let own_file = file("own.pem", &own);
    let other_file = file("other.pem", &other);

    let server = Server::start();
    let port = server.listen_with(&own, &key);
    let open = |host: &str, mode: &str| {
        let url = format!("postgres://jobq@{host}:{port}/postgres?sslmode={mode}");
        PostgresStore::open(options_at(&url), OpenMode::Create)
    };
    let trusted = open("localhost", &format!("verify-full&sslrootcert={own_file}")).unwrap();
    trusted.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    open("127.0.0.1", "require").unwrap();
    open("127.0.0.1", &format!("verify-ca&sslrootcert={own_file}")).unwrap();
    for (host, mode) in [
        ("localhost", "verify-full".to_owned()),
        ("localhost", format!("verify-ca&sslrootcert={other_file}")),
        ("localhost", format!("verify-full&sslrootcert={other_file}")),
        ("127.0.0.1", format!("verify-full&sslrootcert={own_file}")),
    ] {
        let refused = open(host, &mode).map(drop).unwrap_err();
        assert!(matches!(refused, OpenError::Untrusted(_)), "{host}, {mode}: {refused}");
    }
}
