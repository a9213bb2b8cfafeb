//! Which authorities vouch for the collector, and the certificate that jobq shows to it.

use std::fmt::Display;
use std::path::Path;

use hyper_rustls::ConfigBuilderExt;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use url::Url;

use super::error::OtlpError;
use super::variables::{Variable, Variables};

const AUTHORITIES: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE", "OTEL_EXPORTER_OTLP_CERTIFICATE"];
const CLIENT_CERTIFICATE: [&str; 2] =
    ["OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE", "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"];
const CLIENT_KEY: [&str; 2] = ["OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY", "OTEL_EXPORTER_OTLP_CLIENT_KEY"];

/// Stands in for the messages of the parser, which can quote a key.
const OTHER_CONTENTS: &str = "it has other contents";

/// Returns the TLS settings for the collector at `url`. For plain HTTP, it reads no file.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
pub(super) fn config(url: &Url, variables: &Variables) -> Result<ClientConfig, OtlpError> {
    let authorities = variables.get(&AUTHORITIES);
    let certificate = variables.get(&CLIENT_CERTIFICATE);
    let key = variables.get(&CLIENT_KEY);
    let builder = ClientConfig::builder_with_provider(ring::default_provider().into())
        .with_safe_default_protocol_versions()
        .map_err(|error| OtlpError::Exporter(error.to_string()))?;

    if url.scheme() == "http" {
        for Variable { name, .. } in [authorities, certificate, key].into_iter().flatten() {
            tracing::warn!("ignoring {name}: it applies only to an endpoint that starts with https://");
        }
        return Ok(builder.with_root_certificates(RootCertStore::empty()).with_no_client_auth());
    }

    let builder = match authorities {
        Some(file) => builder.with_root_certificates(roots(file)?),
        None => builder.with_native_roots().map_err(OtlpError::Roots)?,
    };
    match (certificate, key) {
        (None, None) => Ok(builder.with_no_client_auth()),
        (Some(given), None) => Err(OtlpError::Incomplete { given: given.name, missing: CLIENT_KEY[1] }),
        (None, Some(given)) => Err(OtlpError::Incomplete { given: given.name, missing: CLIENT_CERTIFICATE[1] }),
        (Some(certificate), Some(key)) => {
            let expected = "the private key of the client certificate";
            let private = PrivateKeyDer::from_pem_slice(read(key, expected)?.as_bytes());
            let private = private.map_err(|_| unusable(key, OTHER_CONTENTS, expected))?;
            let config = builder.with_client_auth_cert(certificates(certificate)?, private);
            config.map_err(|error| unusable(key, error, expected))
        }
    }
}

fn roots(file: Variable<'_>) -> Result<RootCertStore, OtlpError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(file)? {
        roots.add(certificate).map_err(|error| unusable(file, error, "certificates"))?;
    }
    Ok(roots)
}

fn certificates(file: Variable<'_>) -> Result<Vec<CertificateDer<'static>>, OtlpError> {
    let expected = "certificates";
    match CertificateDer::pem_slice_iter(read(file, expected)?.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(unusable(file, OTHER_CONTENTS, expected)),
    }
}

fn read(file: Variable<'_>, expected: &'static str) -> Result<String, OtlpError> {
    jobq_text::read_pem(Path::new(file.value)).map_err(|error| unusable(file, error, expected))
}

fn unusable(file: Variable<'_>, reason: impl Display, expected: &'static str) -> OtlpError {
    OtlpError::File { variable: file.name, reason: reason.to_string(), expected }
}
