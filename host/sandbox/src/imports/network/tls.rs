//! The TLS configurations, which trust the certificate authorities of the system, and messages about untrusted
//! certificates.

use std::fmt::Display;
use std::io;
use std::sync::Arc;

use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{self, CertificateError, ClientConfig, RootCertStore};

use super::TcpStream;
use crate::grants::origin::Host;

/// The environment variables that replace the system's certificate store with a file or a directory.
const VARIABLES: [&str; 2] = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

/// The ALPN identifier of HTTP/2.
pub(in crate::imports) const HTTP2: &[u8] = b"h2";

/// The client configurations for all TLS connections. Both trust the same certificate authorities.
pub(super) struct TlsConfigs {
    /// The configuration for HTTPS, which offers HTTP/2 and HTTP/1.1 through ALPN.
    http: Arc<ClientConfig>,
    /// The configuration for TCP grants, which offers no protocol through ALPN.
    other: Arc<ClientConfig>,
    /// The certificates of those authorities.
    pub(super) roots: Vec<CertificateDer<'static>>,
}

/// The protocol that a TLS connection carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::imports) enum Protocol {
    /// HTTP/2 or HTTP/1.1, as the server chooses.
    Http,
    /// The guest's own protocol, over a TCP grant.
    Other,
}

impl TlsConfigs {
    pub(super) fn of(&self, protocol: Protocol) -> &Arc<ClientConfig> {
        match protocol {
            Protocol::Http => &self.http,
            Protocol::Other => &self.other,
        }
    }
}

/// Loads the configurations. `more` are authorities to trust in addition to the system's.
pub(super) async fn load(more: Vec<Vec<u8>>) -> Result<TlsConfigs, String> {
    let loading = tokio::task::spawn_blocking(move || {
        let mut roots = system_roots()?;
        roots.extend(more.into_iter().map(CertificateDer::from));
        let other = config(Arc::new(store_of(&roots)))?;

        let mut http = other.clone();
        http.alpn_protocols = vec![HTTP2.to_vec(), b"http/1.1".to_vec()];
        Ok(TlsConfigs { http: Arc::new(http), other: Arc::new(other), roots })
    });
    loading.await.unwrap_or_else(|error| Err(error.to_string()))
}

/// Returns a configuration that trusts `roots`.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
pub(super) fn config(roots: Arc<RootCertStore>) -> Result<ClientConfig, String> {
    let provider = Arc::new(ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    Ok(builder.map_err(|error| error.to_string())?.with_root_certificates(roots).with_no_client_auth())
}

/// Loads the system's certificate authorities. A system without any, such as an empty container, gets Mozilla's list
/// instead.
fn system_roots() -> Result<Vec<CertificateDer<'static>>, String> {
    let roots = rustls_native_certs::load_native_certs().certs;
    if !store_of(&roots).is_empty() {
        return Ok(roots);
    }
    if let Some(variable) = VARIABLES.into_iter().find(|variable| std::env::var_os(variable).is_some()) {
        return Err(format!("no certificate can be read from {variable}"));
    }
    Ok(webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec())
}

/// Skips the certificates that can't be parsed.
fn store_of(roots: &[CertificateDer<'_>]) -> RootCertStore {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(roots.iter().cloned());
    store
}

/// Who chose the certificate authorities of a connection, and so who can add a missing one.
#[derive(Clone, Copy)]
pub(super) enum Authorities {
    System,
    Guest,
}

/// Why a server can't be reached through TLS.
pub(in crate::imports) enum TlsFailure {
    /// The certificate authorities of the system can't be loaded.
    Authorities(String),
    /// The server's name isn't valid as a TLS server name.
    Name,
    /// The server's certificate isn't accepted.
    Certificate(String),
    Timeout,
    /// The handshake failed for another reason.
    Protocol(String),
}

impl TlsFailure {
    fn of(error: &io::Error, authorities: Authorities) -> Self {
        match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
            Some(error) => Self::of_rustls(error, authorities),
            None => Self::Protocol(error.to_string()),
        }
    }

    pub(super) fn of_rustls(error: &rustls::Error, authorities: Authorities) -> Self {
        match error {
            rustls::Error::InvalidCertificate(error) => Self::Certificate(explain(error, authorities)),
            other => Self::Protocol(other.to_string()),
        }
    }

    /// Describes the failure in a sentence that names `server`.
    pub(in crate::imports) fn about(&self, server: impl Display) -> String {
        match self {
            Self::Authorities(reason) => format!("cannot use TLS with {server}: {reason}"),
            Self::Name => format!("the name of {server} cannot be in a certificate"),
            Self::Certificate(reason) => format!("the certificate of {server} isn't trusted: {reason}"),
            Self::Timeout => format!("the TLS handshake with {server} timed out"),
            Self::Protocol(reason) => format!("the TLS handshake with {server} failed: {reason}"),
        }
    }
}

/// Performs a TLS handshake with `host`, which must finish by the deadline `end`.
pub(super) async fn handshake(
    config: &Arc<ClientConfig>,
    authorities: Authorities,
    host: &Host,
    tcp: TcpStream,
    end: Instant,
) -> Result<TlsStream<TcpStream>, TlsFailure> {
    let connecting = TlsConnector::from(Arc::clone(config)).connect(server_name(host)?, tcp);
    let connected = timeout_at(end, connecting).await.map_err(|_| TlsFailure::Timeout)?;
    connected.map_err(|error| TlsFailure::of(&error, authorities))
}

pub(super) fn server_name(host: &Host) -> Result<ServerName<'static>, TlsFailure> {
    match host {
        Host::Address(address) => Ok(ServerName::from(*address)),
        Host::Name(name) => ServerName::try_from(name.clone()).map_err(|_| TlsFailure::Name),
    }
}

fn explain(error: &CertificateError, authorities: Authorities) -> String {
    match error {
        CertificateError::UnknownIssuer => {
            let remedy = match authorities {
                Authorities::System => {
                    "add that to the system's certificate store, or restart jobq with its file in the environment \
                     variable SSL_CERT_FILE"
                }
                Authorities::Guest => "add that to the handler's own trusted roots, which replace the system's",
            };
            format!("it is signed by an unknown certificate authority; {remedy}")
        }
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => "it has expired".to_owned(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "it is not valid yet; check the clock of this machine".to_owned()
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "it was issued for another name".to_owned()
        }
        CertificateError::Revoked => "it has been revoked".to_owned(),
        other => format!("it is invalid: {other}"),
    }
}
