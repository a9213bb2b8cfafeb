//! Loads the TLS certificate and key that the settings name.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jobq_config::TlsFiles;
use jobq_queue::Timestamp;
use thiserror::Error;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{self, InconsistentKeys, ServerConfig};
use x509_cert::der::Decode;

/// Why a certificate or its key can't be used.
#[derive(Debug, Error)]
pub enum TlsError {
    #[error("`{}` {}", path.display(), describe_error(source))]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("`{}` contains no {what} in PEM format", path.display())]
    Missing { path: PathBuf, what: &'static str },
    #[error("`{}` is not the private key for the certificate in `{}`", _0.key.display(), _0.cert.display())]
    OtherKey(TlsFiles),
    #[error("the certificate in `{}` cannot be used: {why}", path.display())]
    Unusable { path: PathBuf, why: String },
}

fn describe_error(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "does not exist".to_owned(),
        io::ErrorKind::PermissionDenied => "cannot be read by this user".to_owned(),
        _ => format!("cannot be read: {error}"),
    }
}

impl TlsError {
    /// Returns a hint on how to fix the error.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::Unreadable { source, .. } if source.kind() == io::ErrorKind::PermissionDenied => {
                "set the file's group to that of the daemon's user, and its mode to 0640"
            }
            _ => "`tls` in [server] of jobq.toml must name a certificate and its key, both in PEM format",
        }
    }
}

/// A certificate with its key, ready to serve.
#[derive(Debug)]
pub struct Certificate {
    pub(crate) config: Arc<ServerConfig>,
    /// The certificate, followed by any intermediate certificates.
    chain: Vec<CertificateDer<'static>>,
    file: PathBuf,
    valid_from: Timestamp,
    /// When the certificate expires.
    pub valid_until: Timestamp,
}

impl Certificate {
    /// Loads a certificate and its key. Fails if either file is unreadable or invalid, or if they don't match.
    #[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
    pub fn load(files: &TlsFiles) -> Result<Self, TlsError> {
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(read(&files.cert)?.as_bytes()).collect();
        let chain = chain.unwrap_or_default();
        let Some(first) = chain.first() else {
            return Err(TlsError::Missing { path: files.cert.clone(), what: "certificate" });
        };

        let unusable = |why: String| TlsError::Unusable { path: files.cert.clone(), why };
        let parsed = x509_cert::Certificate::from_der(first).map_err(|error| unusable(error.to_string()))?;
        let at = |time: x509_cert::time::Time| {
            Timestamp::from_millis(i64::try_from(time.to_unix_duration().as_millis()).unwrap_or(i64::MAX))
        };
        let validity = parsed.tbs_certificate().validity();
        let valid_from = at(validity.not_before);
        let valid_until = at(validity.not_after);

        let key = PrivateKeyDer::from_pem_slice(read(&files.key)?.as_bytes());
        let key = key.map_err(|_| TlsError::Missing { path: files.key.clone(), what: "unencrypted private key" })?;
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain.clone(), key));
        let mut config = config.map_err(|error| match error {
            rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => TlsError::OtherKey(files.clone()),
            error => unusable(error.to_string()),
        })?;
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Self { config: Arc::new(config), chain, file: files.cert.clone(), valid_from, valid_until })
    }

    /// Returns whether `other` has the same certificate chain.
    pub(crate) fn is(&self, other: &Self) -> bool {
        self.chain == other.chain
    }

    /// Returns why clients would reject the certificate at `now`, if it has expired or isn't valid yet.
    pub fn problem(&self, now: Timestamp) -> Option<String> {
        let file = self.file.display();
        if now > self.valid_until {
            Some(format!("the certificate in `{file}` expired on {}, so clients will reject it", self.valid_until))
        } else if now < self.valid_from {
            Some(format!(
                "the certificate in `{file}` is not valid before {}, so clients will reject it",
                self.valid_from
            ))
        } else {
            None
        }
    }
}

fn read(path: &Path) -> Result<String, TlsError> {
    jobq_text::read_pem(path).map_err(|source| TlsError::Unreadable { path: path.to_owned(), source })
}
