//! A client of the daemon's HTTP API, for the commands that need no access to the database.

use std::error::Error;
use std::io;
use std::time::Duration;

use anyhow::Context as _;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{Method, Request, StatusCode, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use jobq_config::credentials::redact;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::{self, CertificateError, ClientConfig, RootCertStore};

use crate::context::Context;
use crate::endpoint::{reachable, token_variable, url_variable};
use crate::exit::{Code, Failure};

/// How long the daemon may take to respond. It compiles a deployment's code first.
const TIMEOUT: Duration = Duration::from_secs(15 * 60);

const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// The daemon that `JOBQ_URL` names, or else the one that the settings describe.
pub(crate) struct Remote {
    /// The URL without a trailing slash.
    url: String,
    authorization: Option<HeaderValue>,
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
}

/// A request to the daemon.
pub(crate) struct Call {
    method: Method,
    path: String,
    header: Option<(HeaderName, String)>,
    body: Vec<u8>,
}

impl Call {
    pub(crate) fn new(method: Method, path: impl Into<String>) -> Self {
        Self { method, path: path.into(), header: None, body: Vec::new() }
    }

    pub(crate) fn header(self, name: HeaderName, value: String) -> Self {
        Self { header: Some((name, value)), ..self }
    }

    pub(crate) fn json(self, body: &impl Serialize) -> serde_json::Result<Self> {
        Ok(Self { body: serde_json::to_vec(body)?, ..self })
    }
}

/// The body of an error response.
#[derive(Deserialize)]
struct Problem {
    detail: String,
    hint: Option<String>,
}

impl Remote {
    /// Reads `JOBQ_URL` and `JOBQ_TOKEN`.
    pub(crate) fn new(context: &Context) -> anyhow::Result<Self> {
        let url = match url_variable() {
            Some(url) => url.trim_end_matches('/').to_owned(),
            None => local_url(context)?,
        };
        let is_secure = is_secure(&url)?;
        let authorization = token_variable().map(|token| bearer(&token)).transpose()?;
        // The daemon may close an idle connection while a large request is being prepared, so none is used twice.
        let client = Client::builder(TokioExecutor::new()).pool_max_idle_per_host(0).build(connector(is_secure)?);
        Ok(Self { url, authorization, client })
    }

    /// Sends a request, and parses the response. An empty response is parsed as `null`.
    ///
    /// An error response becomes a [`Failure`] with the daemon's message.
    pub(crate) async fn send<T: DeserializeOwned>(&self, call: Call) -> anyhow::Result<T> {
        let url = &self.url;
        let response = match tokio::time::timeout(TIMEOUT, self.exchange(call)).await {
            Ok(response) => response,
            Err(elapsed) => Err(elapsed.into()),
        };
        let (status, body) = response.map_err(|error| {
            let message = format!("no response from a daemon at {url}: {error:#}");
            let hint = if error.chain().any(is_unknown_issuer) {
                "to trust a private certificate authority, set SSL_CERT_FILE to its certificate"
            } else {
                "JOBQ_URL must be the address of a running daemon; it is safe to repeat the command"
            };
            Failure::new(Code::Unexpected, message).hint(hint)
        })?;

        if !status.is_success() {
            return Err(self.refusal(status, &body).into());
        }
        let body = if body.is_empty() { Bytes::from_static(b"null") } else { body };
        serde_json::from_slice(&body).with_context(|| format!("the response from {url} is not a daemon's"))
    }

    async fn exchange(&self, call: Call) -> anyhow::Result<(StatusCode, Bytes)> {
        let mut request = Request::builder().method(call.method).uri(format!("{}{}", self.url, call.path));
        request = request.header(CONTENT_TYPE, "application/json");
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        if let Some((name, value)) = call.header {
            request = request.header(name, value);
        }

        let response = self.client.request(request.body(Full::from(call.body))?).await?;
        let status = response.status();
        let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await;
        Ok((status, body.map_err(anyhow::Error::from_boxed)?.to_bytes()))
    }

    fn refusal(&self, status: StatusCode, body: &[u8]) -> Failure {
        let Ok(Problem { detail, hint }) = serde_json::from_slice(body) else {
            return Failure::new(Code::Unexpected, format!("{} responded with {status}", self.url));
        };
        let failure = Failure::new(code_of(status), detail);
        match hint {
            _ if status == StatusCode::UNAUTHORIZED => failure.hint("set JOBQ_TOKEN to a token with the role `deploy`"),
            _ if status == StatusCode::PRECONDITION_FAILED => {
                failure.hint("someone else has just deployed it; run the command again")
            }
            Some(hint) => failure.hint(hint),
            None => failure,
        }
    }
}

/// Returns whether `error` says that the daemon's certificate has an unknown issuer.
fn is_unknown_issuer(error: &(dyn Error + 'static)) -> bool {
    // The `source` of an I/O error skips the error that it wraps.
    if let Some(wrapped) = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        return is_unknown_issuer(wrapped);
    }
    matches!(error.downcast_ref(), Some(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer)))
}

fn code_of(status: StatusCode) -> Code {
    match status {
        StatusCode::NOT_FOUND => Code::NotFound,
        StatusCode::CONFLICT | StatusCode::PRECONDITION_FAILED => Code::Conflict,
        StatusCode::UNPROCESSABLE_ENTITY => Code::Problems,
        _ if status.is_client_error() => Code::Usage,
        _ => Code::Unexpected,
    }
}

/// Returns the URL of the daemon that runs with these settings.
fn local_url(context: &Context) -> anyhow::Result<String> {
    let server = context.queue_settings_quietly()?.server;
    match server.listen {
        Some(address) if server.tls.is_none() => Ok(format!("http://{}", reachable(address))),
        _ => Err(Failure::usage("JOBQ_URL is not set").hint("set it to the daemon's URL").into()),
    }
}

/// Checks `url`, and returns whether it uses TLS.
fn is_secure(url: &str) -> Result<bool, Failure> {
    let uri: Uri = url.parse().unwrap_or_default();
    let has_only_a_path = uri.query().is_none() && !url.contains(['@', '#']);
    match uri.scheme_str() {
        Some("http") if has_only_a_path => Ok(false),
        Some("https") if has_only_a_path => Ok(true),
        _ => Err(Failure::usage(format!("JOBQ_URL is `{}`, but must be like https://jobs.example.com", redact(url)))),
    }
}

fn bearer(token: &str) -> Result<HeaderValue, Failure> {
    let value = HeaderValue::from_str(&format!("Bearer {token}"));
    let mut value = value.map_err(|_| Failure::usage("JOBQ_TOKEN has characters that no token has"))?;
    value.set_sensitive(true);
    Ok(value)
}

/// Returns a connector that trusts the system's certificates. A machine that only uses plain HTTP needs none.
fn connector(is_secure: bool) -> anyhow::Result<HttpsConnector<HttpConnector>> {
    let builder = HttpsConnectorBuilder::new();
    let builder = if is_secure {
        builder
            .with_provider_and_native_roots(ring::default_provider())
            .context("cannot read the system's certificates")?
    } else {
        let tls = ClientConfig::builder_with_provider(ring::default_provider().into())
            .with_safe_default_protocol_versions()?;
        builder.with_tls_config(tls.with_root_certificates(RootCertStore::empty()).with_no_client_auth())
    };
    Ok(builder.https_or_http().enable_http1().build())
}
