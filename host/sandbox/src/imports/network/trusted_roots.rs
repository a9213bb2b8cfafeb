//! The certificate authorities that a guest supplies for one connection, in place of the system's.

use std::sync::Arc;

use thiserror::Error;
use tokio::time::Instant;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::client::danger::ServerCertVerifier;
use tokio_rustls::rustls::client::{Resumption, WebPkiServerVerifier};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};

use super::TcpStream;
use super::tls::{self, Authorities, TlsFailure};
use crate::grants::origin::Host;

/// The maximum size of the PEM text. It bounds the time to parse the text, which can't be interrupted, and is about
/// twice the size of Mozilla's whole list.
const MAX_PEM: usize = 512 << 10;

/// Why a guest's text isn't a list of certificate authorities.
#[derive(Debug, Error)]
pub(in crate::imports) enum TrustedRootsError {
    #[error("the trusted roots exceed {} KiB; pass only the authorities that this server needs", MAX_PEM >> 10)]
    TooLarge,
    #[error("the trusted roots contain no certificate; pass PEM text with a `-----BEGIN CERTIFICATE-----` line")]
    Empty,
    #[error("certificate {0} of the trusted roots is malformed")]
    Malformed(usize),
}

/// A non-empty list of certificate authorities.
pub(in crate::imports) struct TrustedRoots {
    store: Arc<RootCertStore>,
    pem_bytes: usize,
}

impl TrustedRoots {
    pub(in crate::imports) fn parse(pem: &str) -> Result<Self, TrustedRootsError> {
        if pem.len() > MAX_PEM {
            return Err(TrustedRootsError::TooLarge);
        }
        let mut store = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
            let number = store.len() + 1;
            let certificate = certificate.map_err(|_| TrustedRootsError::Malformed(number))?;
            store.add(certificate).map_err(|_| TrustedRootsError::Malformed(number))?;
        }
        if store.is_empty() {
            return Err(TrustedRootsError::Empty);
        }
        Ok(Self { store: Arc::new(store), pem_bytes: pem.len() })
    }

    /// Estimates the host memory of the list, which rustls keeps for as long as the connection is open.
    pub(in crate::imports) fn bytes(&self) -> usize {
        self.pem_bytes
    }

    /// Performs a TLS handshake with `host`, which must finish by the deadline `end`.
    pub(in crate::imports) async fn handshake(
        &self,
        host: &Host,
        tcp: TcpStream,
        end: Instant,
    ) -> Result<TlsStream<TcpStream>, TlsFailure> {
        let mut config = tls::config(Arc::clone(&self.store)).map_err(TlsFailure::Authorities)?;
        // No other connection uses this configuration, so a session cache would only take memory.
        config.resumption = Resumption::disabled();
        tls::handshake(&Arc::new(config), Authorities::Guest, host, tcp, end).await
    }

    /// Checks that these authorities also trust the certificate that `stream` was established with.
    #[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
    pub(in crate::imports) fn verify(&self, host: &Host, stream: &TlsStream<TcpStream>) -> Result<(), TlsFailure> {
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        let Some((certificate, intermediates)) = chain.split_first() else {
            return Err(TlsFailure::Certificate("the server has sent none".to_owned()));
        };
        let provider = Arc::new(ring::default_provider());
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::clone(&self.store), provider).build();
        let verifier = verifier.map_err(|error| TlsFailure::Authorities(error.to_string()))?;
        let name = tls::server_name(host)?;
        match verifier.verify_server_cert(certificate, intermediates, &name, &[], UnixTime::now()) {
            Ok(_) => Ok(()),
            Err(error) => Err(TlsFailure::of_rustls(&error, Authorities::Guest)),
        }
    }
}
