//! The variables that name certificates.

use std::fs;
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig};

use super::collector::Collector;
use super::{ENDPOINT, export_one, project, refusal, start};

const AUTHORITY: &str = "OTEL_EXPORTER_OTLP_CERTIFICATE";
const CLIENT_CERTIFICATE: &str = "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE";
const CLIENT_KEY: &str = "OTEL_EXPORTER_OTLP_CLIENT_KEY";

/// A collector whose certificate is from a private authority, and which demands a client certificate from the same.
struct Private {
    collector: Collector,
    authority: String,
    client_certificate: String,
    client_key: String,
    /// The self-signed certificate of someone else, and its key.
    other_certificate: String,
    other_key: String,
    _dir: TempDir,
}

#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
fn private() -> Private {
    let dir = tempfile::tempdir().unwrap();
    let save = |name: &str, pem: String| {
        fs::write(dir.path().join(name), pem).unwrap();
        dir.path().join(name).display().to_string()
    };
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    let authority = params.self_signed(&key).unwrap();
    let issuer = Issuer::new(params, key);
    let issue = |name: &str| {
        let key = KeyPair::generate().unwrap();
        (CertificateParams::new([name.to_owned()]).unwrap().signed_by(&key, &issuer).unwrap(), key)
    };
    let (server, server_key) = issue("127.0.0.1");
    let (client, client_key) = issue("daemon");
    let other = rcgen::generate_simple_self_signed(["other".to_owned()]).unwrap();

    let provider = Arc::new(ring::default_provider());
    let mut roots = RootCertStore::empty();
    roots.add(authority.der().clone()).unwrap();
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone()).build().unwrap();
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(verifier)
        .with_single_cert(vec![server.der().clone()], PrivateKeyDer::try_from(server_key.serialize_der()).unwrap())
        .unwrap();
    Private {
        collector: Collector::with_tls(config),
        authority: save("authority.pem", authority.pem()),
        client_certificate: save("client.pem", client.pem()),
        client_key: save("client.key", client_key.serialize_pem()),
        other_certificate: save("other.pem", other.cert.pem()),
        other_key: save("other.key", other.signing_key.serialize_pem()),
        _dir: dir,
    }
}

/// Makes the system's certificate store empty.
const NO_AUTHORITIES: [(&str, &str); 2] = [("SSL_CERT_FILE", "/dev/null"), ("SSL_CERT_DIR", "plugins")];

#[test]
fn plain_http_needs_no_certificate_authorities() {
    let (export, _) = export_one(&Collector::start(), &NO_AUTHORITIES);
    assert_eq!(export.spans.len(), 1);
}

#[test]
fn a_private_authority_and_a_client_certificate_are_used() {
    let private = private();
    let variables = [
        (AUTHORITY, private.other_certificate.as_str()),
        ("OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE", &private.authority),
        (CLIENT_CERTIFICATE, &private.client_certificate),
        (CLIENT_KEY, &private.other_key),
        ("OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY", &private.client_key),
    ];
    let (export, _) = export_one(&private.collector, &[&variables[..], &NO_AUTHORITIES].concat());
    assert_eq!(export.spans.len(), 1);
}

#[gate_test]
fn the_authorities_of_the_system_apply_unless_others_are_named() {
    let private = private();
    let mut variables = vec![
        (ENDPOINT, private.collector.url.as_str()),
        ("SSL_CERT_FILE", &private.authority),
        (CLIENT_CERTIFICATE, &private.client_certificate),
        (CLIENT_KEY, &private.client_key),
    ];
    export_one(&private.collector, &variables);

    // `INSECURE` is only for gRPC.
    variables.extend([(AUTHORITY, private.other_certificate.as_str()), ("OTEL_EXPORTER_OTLP_INSECURE", "true")]);
    let project = project();
    let mut daemon = start(&project, &variables);
    project.enqueue("echo", "1", &[]);
    let line = daemon.await_line("cannot export spans");
    assert!(line.contains("invalid peer certificate"), "{line}");
}

#[gate_test]
fn certificates_that_cannot_work_are_refused() {
    let private = private();
    let trusting = (AUTHORITY, private.authority.as_str());
    let client = (CLIENT_CERTIFICATE, private.client_certificate.as_str());
    let pasted_key = fs::read_to_string(&private.client_key).unwrap();
    for (variables, expected) in [
        (&NO_AUTHORITIES[..], "name yours in OTEL_EXPORTER_OTLP_CERTIFICATE"),
        (&[(AUTHORITY, "missing.pem")], "OTEL_EXPORTER_OTLP_CERTIFICATE cannot be used: No such file"),
        (&[(AUTHORITY, &private.client_key)], "a file with certificates in PEM format"),
        (&[trusting, client], "OTEL_EXPORTER_OTLP_CLIENT_KEY isn't"),
        (&[trusting, (CLIENT_KEY, &private.client_key)], "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE isn't"),
        (&[trusting, client, (CLIENT_KEY, &private.other_key)], "the private key of the client certificate"),
        (&[trusting, client, (CLIENT_KEY, &pasted_key)], "give the path of a file"),
    ] {
        let error = refusal(&[&[(ENDPOINT, private.collector.url.as_str())], variables].concat());
        assert!(error.contains(expected) && !error.contains("BEGIN"), "{error}");
    }
}
