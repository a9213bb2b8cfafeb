//! TLS for connections to the server, with the meaning that libpq gives to `sslmode`.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jobq_text::read_pem;
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{self, CryptoProvider, WebPkiSupportedAlgorithms, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{
    self, CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
};
use x509_cert::Certificate;
use x509_cert::der::{Decode, Encode};

/// How the server's certificate is verified, and which certificate the client presents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Tls {
    pub(crate) mode: Mode,
    pub(crate) verify: Verify,
    /// A file with the certificate authorities to trust. If `None`, the system's authorities are trusted.
    pub(crate) roots: Option<PathBuf>,
    pub(crate) client: Option<ClientCertificate>,
}

/// Whether a TCP connection is encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Disable,
    /// Only if the server refuses plaintext.
    Allow,
    /// Unless the server refuses TLS.
    Prefer,
    Require,
}

/// What is checked about the server's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verify {
    Nothing,
    /// That a trusted authority has signed it.
    Authority,
    /// That a trusted authority has signed it, and that it is valid for the host.
    HostName,
}

/// The PEM files of `sslcert` and `sslkey`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClientCertificate {
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

impl Tls {
    /// Builds the TLS connector. The certificate files are read on every call, so that a new connection picks up
    /// renewed certificates.
    #[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
    pub(crate) fn connector(&self) -> io::Result<MakeRustlsConnect> {
        let provider = Arc::new(ring::default_provider());
        let trusted = match (&self.roots, self.verify) {
            (_, Verify::Nothing) => Vec::new(),
            (Some(file), _) => read(file, "sslrootcert")?,
            (None, _) => rustls_native_certs::load_native_certs().certs,
        };
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        let verifier =
            Verifier { verify: self.verify, trusted, roots, algorithms: provider.signature_verification_algorithms };
        let builder = ClientConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions();
        let builder =
            builder.map_err(io::Error::other)?.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match &self.client {
            Some(client) => builder.with_client_cert_resolver(Arc::new(client.load(&provider)?)),
            None => builder.with_no_client_auth(),
        };
        // `sslnegotiation=direct` requires this ALPN protocol name.
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(MakeRustlsConnect::new(config))
    }
}

impl ClientCertificate {
    /// Loads the certificate without parsing it. `with_client_auth_cert` refuses X.509 version 1, which libpq accepts
    /// (<https://github.com/rustls/rustls/issues/2364>). Use that method once it accepts them.
    fn load(&self, provider: &CryptoProvider) -> io::Result<SingleCertAndKey> {
        let chain = read(&self.certificate, "sslcert")?;
        let unusable = |error: &dyn std::fmt::Display| {
            io::Error::other(format!(
                "cannot use `{}` as `sslkey`, an unencrypted PEM key: {error}",
                self.key.display()
            ))
        };
        let key = read_pem(&self.key).map_err(|error| unusable(&error))?;
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|error| unusable(&error))?;
        let key = provider.key_provider.load_private_key(key).map_err(|error| unusable(&error))?;
        Ok(CertifiedKey::new(chain, key).into())
    }
}

fn read(file: &Path, option: &str) -> io::Result<Vec<CertificateDer<'static>>> {
    let certificates = read_pem(file).and_then(|text| {
        CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<_, _>>().map_err(io::Error::other)
    });
    certificates.map_err(|error| io::Error::other(format!("cannot read `{}` for `{option}`: {error}", file.display())))
}

/// Checks the server's certificate as far as `sslmode` requires. In every mode, it checks that the handshake was signed
/// with the certificate's key, because channel binding relies on that.
#[derive(Debug)]
struct Verifier {
    verify: Verify,
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = || ParsedCertificate::try_from(certificate);
        match self.verify {
            Verify::Nothing => {}
            // If the server presents a certificate that is itself trusted, check only its dates. `openssl req -x509`
            // marks a self-signed certificate as an authority, and rustls refuses such a certificate from a server
            // (https://github.com/rustls/webpki/issues/205). This arm can go once rustls accepts it.
            _ if self.trusted.iter().any(|trusted| trusted == certificate) => check_validity(certificate, now)?,
            _ => verify_server_cert_signed_by_trust_anchor(
                &parsed()?,
                &self.roots,
                intermediates,
                now,
                self.algorithms.all,
            )?,
        }
        if self.verify == Verify::HostName {
            verify_server_name(&parsed()?, server_name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        if self.verify == Verify::HostName {
            return crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms);
        }
        let certificate = parse(certificate)?;
        let key = certificate.tbs_certificate().subject_public_key_info().subject_public_key.raw_bytes();
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        let mut algorithms = of_scheme.flat_map(|(_, algorithms)| *algorithms);
        let is_valid =
            algorithms.any(|algorithm| algorithm.verify_signature(key, message, signature.signature()).is_ok());
        if !is_valid {
            return Err(CertificateError::BadSignature.into());
        }
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        if self.verify == Verify::HostName {
            return crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms);
        }
        let key = parse(certificate)?.tbs_certificate().subject_public_key_info().to_der();
        let key = SubjectPublicKeyInfoDer::from(key.map_err(|_| CertificateError::BadEncoding)?);
        crypto::verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Parses a certificate with `x509_cert`, because rustls refuses X.509 version 1, which `openssl x509 -req` writes by
/// default (<https://github.com/rustls/webpki/issues/29>). This function can go once rustls accepts that version.
fn parse(certificate: &CertificateDer<'_>) -> Result<Certificate, CertificateError> {
    Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding)
}

fn check_validity(certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let certificate = parse(certificate)?;
    let validity = certificate.tbs_certificate().validity();
    match now.as_secs() {
        now if now < validity.not_before.to_unix_duration().as_secs() => Err(CertificateError::NotValidYet),
        now if now > validity.not_after.to_unix_duration().as_secs() => Err(CertificateError::Expired),
        _ => Ok(()),
    }
}
