//! Outgoing requests of handlers in a daemon.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::Arc;

use jobq_harness::{Witness, eventually};
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use serde_json::json;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::project::TestProject;

/// Starts a server with a certificate of a private authority; returns the authority as PEM and the port.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
fn private_authority() -> (String, u16) {
    let mut authority = CertificateParams::new(Vec::new()).unwrap();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    let authority_pem = authority.self_signed(&key).unwrap().pem();
    let issuer = Issuer::new(authority, key);
    let key = KeyPair::generate().unwrap();
    let own = CertificateParams::new(vec!["127.0.0.1".to_owned()]).unwrap().signed_by(&key, &issuer).unwrap();
    let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![own.der().clone()], key)
        .unwrap();
    let config = Arc::new(config);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let mut stream = StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), stream);
            let mut head = [0; 1024];
            _ = stream.read(&mut head);
            _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\ntrusted");
            stream.conn.send_close_notify();
            _ = stream.flush();
        }
    });
    (authority_pem, port)
}

#[test]
fn a_certificate_authority_of_the_system_is_trusted() {
    let (authority, port) = private_authority();
    let url = format!("https://127.0.0.1:{port}");
    let project = TestProject::new(&format!("[defaults]\nmax_attempts = 1\n[jobs.http]\nhttp = [\"{url}\"]\n"));
    project.plugin("http", "http");
    std::fs::write(project.path("authority.pem"), authority).unwrap();
    let pem = project.path("authority.pem").display().to_string();
    let daemon = project.daemon_with(&[("SSL_CERT_FILE", &pem)]);
    let output = project.jobq(&["enqueue", "http", &json!({"url": url}).to_string(), "--wait=5m"]);
    assert!(output.stdout.contains(r#""status":200"#) && output.stdout.contains("trusted"), "{output:?}");
    daemon.stop();

    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "http", &json!({"url": url}).to_string(), "--wait=5m"]);
    assert!(output.stdout.contains("TlsCertificateError"), "{output:?}");
    daemon.stop();
}

#[test]
fn cancelling_a_job_closes_its_connections() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let project = TestProject::new(&format!("[defaults]\ntimeout = \"1h\"\n[jobs.http]\nhttp = [\"{url}\"]\n"));
    project.plugin("http", "http");
    let daemon = project.daemon();
    let id = project.enqueue("http", &json!({"url": url}).to_string(), &[]);
    let (mut stream, _) = listener.accept().unwrap();
    project.await_status(&id, "running");
    assert_eq!(project.jobq(&["cancel", &id]).code, 0);
    // Returns once the other side has closed. The guest ignores the cancellation and is stopped after a grace period.
    let mut request = Vec::new();
    _ = stream.read_to_end(&mut request);
    assert!(request.starts_with(b"GET / HTTP/1.1"), "{request:?}");
    daemon.stop();
}

#[test]
fn a_denial_is_in_the_log_of_the_job() {
    let project = TestProject::new("[jobs.http]\n");
    project.plugin("http", "http");
    let daemon = project.daemon();
    let witness = Witness::listen();
    let origin = witness.origin();
    let id = project.enqueue("http", &json!({ "url": origin }).to_string(), &[]);
    project.await_status(&id, "completed");
    let line = eventually("the line", || {
        let log = project.jobq(&["logs", &id]).stdout;
        log.contains("denied").then_some(log)
    });
    assert!(line.contains(&format!(r#"`http = ["{origin}"]` under `[jobs.http]` in jobq.toml"#)), "{line}");
    witness.assert_saw_nothing();
    daemon.stop();
}
