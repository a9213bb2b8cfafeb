//! Asks whatever listens on an address of this host about its health and its queue.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use http_body_util::{BodyExt, Empty, Limited};
use hyper::Response;
use hyper::body::Bytes;
use hyper_rustls::HttpsConnectorBuilder;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use jobq_config::Settings;
use jobq_daemon::server::{QUEUE_HEADER, TIME, queue_id};
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};

pub(crate) const MAX_RESPONSE_BYTES: usize = 4 << 10;

/// Converts a listening address to one that a client can connect to, by replacing `0.0.0.0` or `::` with localhost.
pub(crate) fn reachable(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, listen.port())
}

/// Returns whether a daemon listens at `address`, and its queue isn't the one in `settings`.
pub(crate) async fn is_other_queue(address: SocketAddr, is_secure: bool, settings: &Settings) -> anyhow::Result<bool> {
    let response = get(address, is_secure, "/livez").await?;
    let is_daemon = response.headers().contains_key(TIME);
    let own = queue_id(settings);
    let is_own = response.headers().get(QUEUE_HEADER).is_some_and(|id| own.is_some_and(|own| *id == own));
    Ok(is_daemon && !is_own)
}

#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
pub(crate) async fn get(address: SocketAddr, is_secure: bool, path: &str) -> anyhow::Result<Response<String>> {
    let tls = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AnyCertificate))
        .with_no_client_auth();
    let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http().enable_http1().build();
    let client = Client::builder(TokioExecutor::new()).build::<_, Empty<Bytes>>(connector);
    let scheme = if is_secure { "https" } else { "http" };
    let (head, body) = client.get(format!("{scheme}://{address}{path}").parse()?).await?.into_parts();
    let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await.map_err(anyhow::Error::from_boxed)?;
    Ok(Response::from_parts(head, String::from_utf8_lossy(&body.to_bytes()).into_owned()))
}

/// Accepts any certificate. Verification would fail, because the daemon's certificate names a host and the probe
/// connects to an IP address. Skipping it is safe: the probe sends nothing secret, and real clients still verify the
/// certificate.
#[derive(Debug)]
struct AnyCertificate;

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    #[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ring::default_provider().signature_verification_algorithms.supported_schemes()
    }
}
