//! Sends requests to a daemon over HTTP.

use std::cell::Cell;
use std::error::Error;
use std::time::{Duration, Instant};
use std::{env, io};

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION, PROXY_AUTHORIZATION};
use hyper::{Response, StatusCode, Uri};
use hyper_util::client::legacy::{self, Client};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use jobq_config::credentials::redact;
use jobq_daemon::api::jobs::automatic_key;
use tokio_rustls::rustls::{self, CertificateError};

use super::call::{Call, Repetition};
use super::connector::{Connector, connector, forwards, is_secure};
use super::proxy::Proxy;
use super::read_response;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// How long the daemon may take to respond to a request that only reads.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// The timeout for other requests. The daemon compiles a release's code first.
const WRITE_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// How long an idle connection can be reused. After that, the daemon or a proxy may be closing it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a request is repeated after the daemon has stopped responding, as it does while it restarts.
const PATIENCE: Duration = Duration::from_secs(60);

/// The pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(250);

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The URL of a daemon's API.
#[derive(Clone, Debug)]
pub(crate) struct DaemonUrl {
    /// The URL as it was given.
    pub(crate) text: String,
    /// Where it was given, for messages: `--url` or `JOBQ_URL`.
    pub(crate) source: &'static str,
}

/// A daemon that is reached over HTTP.
pub(crate) struct Remote {
    /// The URL without a trailing slash.
    pub(crate) url: String,
    source: &'static str,
    authorization: Option<HeaderValue>,
    proxy: Option<Proxy>,
    /// The credentials for a proxy that reads each request. Those for a tunnel must not reach the daemon.
    proxy_authorization: Option<HeaderValue>,
    client: Client<Connector, Full<Bytes>>,
    has_responded: Cell<bool>,
}

/// Why a request got no response from the daemon.
struct NoResponse {
    failure: Failure,
    /// Whether the daemon may have received the request.
    may_have_arrived: bool,
    /// Whether a restart of the daemon would explain it.
    is_transient: bool,
}

impl Remote {
    pub(crate) fn new(url: &DaemonUrl, token: Option<&str>) -> anyhow::Result<Self> {
        let daemon = parse(url)?;
        let proxy =
            Proxy::for_url(&daemon, |name| env::var_os(name).map(|value| value.to_string_lossy().into_owned()))?;
        let mut proxy_authorization = None;
        if let Some(proxy) = &proxy {
            if token.is_some() && !is_secure(&daemon) && !proxy.is_on_this_machine() {
                let failure = Failure::usage(format!("JOBQ_TOKEN would pass unencrypted through {proxy}"));
                let host = daemon.host().unwrap_or_default().trim_matches(['[', ']']);
                return Err(failure.hint(format!("use an https:// URL, or add {host} to NO_PROXY")).into());
            }
            if forwards(proxy, &daemon) {
                proxy_authorization = proxy.intercept.basic_auth().cloned();
            }
        }

        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .build(connector(&daemon, proxy.clone())?);
        Ok(Self {
            url: url.text.trim_end_matches('/').to_owned(),
            source: url.source,
            authorization: token.map(bearer).transpose()?,
            proxy,
            proxy_authorization,
            client,
            has_responded: Cell::new(false),
        })
    }

    /// Sends a request, and returns the daemon's response, which may be an error.
    ///
    /// Fails at once if the daemon can't be reached. If it goes away later, a request that is safe to repeat is
    /// retried for up to [`PATIENCE`]. One that loads code is retried for up to [`WRITE_TIMEOUT`], but only while the
    /// daemon responds to others.
    pub(super) async fn send(&self, mut call: Call) -> Result<Response<Bytes>, Failure> {
        if matches!(call.repetition, Repetition::WithKey | Repetition::WhileLoading) {
            call = call.header(IDEMPOTENCY_KEY, automatic_key::generate(WRITE_TIMEOUT + PATIENCE));
        }
        let mut lost_at = None;
        let mut may_have_arrived = false;
        loop {
            let error = match self.exchange(&call).await {
                Ok(response) if self.has_responded.get() && is_busy(&call, &response) => match lost_at {
                    Some(since) if Instant::now() > since + PATIENCE => return Ok(response),
                    _ => self.no_response("it is too busy, or can't reach its database", false),
                },
                Ok(response) => {
                    self.has_responded.set(true);
                    return Ok(response);
                }
                Err(error) => error,
            };

            may_have_arrived |= error.may_have_arrived;
            let is_loading = call.repetition == Repetition::WhileLoading && may_have_arrived;
            let may_repeat = match call.repetition {
                Repetition::Harmless => self.has_responded.get(),
                Repetition::WithKey => may_have_arrived,
                Repetition::WhileLoading if is_loading => self.exchange(&Call::get("/v1/session")).await.is_ok(),
                Repetition::WhileLoading | Repetition::Never => self.has_responded.get() && !may_have_arrived,
            };
            let patience = if is_loading { WRITE_TIMEOUT } else { PATIENCE };
            let is_late = lost_at.is_some_and(|since| Instant::now() > since + patience + PAUSE);
            if !error.is_transient || !may_repeat || is_late {
                return Err(give_up(error.failure, may_have_arrived && call.repetition != Repetition::Harmless));
            }
            if lost_at.is_none() {
                print_stderr(format!("note: {}; trying again for up to {} s", error.failure, patience.as_secs()));
                lost_at = Some(Instant::now());
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Sends a request once, and returns the response, whichever server sent it.
    pub(crate) async fn send_once(&self, call: &Call) -> anyhow::Result<Response<Bytes>> {
        let mut request = call.to_request(&self.url)?;
        if let Some(authorization) = &self.authorization {
            request.headers_mut().insert(AUTHORIZATION, authorization.clone());
        }
        if let Some(authorization) = &self.proxy_authorization {
            request.headers_mut().insert(PROXY_AUTHORIZATION, authorization.clone());
        }
        read_response(self.client.request(request.map(Full::from)).await?).await
    }

    async fn exchange(&self, call: &Call) -> Result<Response<Bytes>, NoResponse> {
        let limit = if call.repetition == Repetition::Harmless { READ_TIMEOUT } else { WRITE_TIMEOUT };
        let response = match tokio::time::timeout(limit, self.send_once(call)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) => return Err(self.unreachable(&error)),
            Err(_) => return Err(self.no_response(&format!("timed out after {} s", limit.as_secs()), true)),
        };
        let is_problem = response.headers().get(CONTENT_TYPE).is_some_and(|value| value == "application/problem+json");
        // The daemon sends no other success without a body, but a proxy's catch-all route may.
        let is_success = response.status() == StatusCode::NO_CONTENT
            || (response.status().is_success() && !response.body().is_empty());
        if is_success || is_problem { Ok(response) } else { Err(self.intercepted(&response)) }
    }

    fn unreachable(&self, error: &anyhow::Error) -> NoResponse {
        let is_unsent = error.downcast_ref::<legacy::Error>().is_some_and(legacy::Error::is_connect);
        let no_response = self.no_response(&error.root_cause().to_string(), !is_unsent);
        if !error.chain().any(is_unknown_issuer) {
            return no_response;
        }
        let hint = "to trust a private certificate authority, set SSL_CERT_FILE to its certificate";
        NoResponse { failure: no_response.failure.hint(hint), is_transient: false, ..no_response }
    }

    /// Explains a response that came from a proxy or another server instead of the daemon.
    fn intercepted(&self, response: &Response<Bytes>) -> NoResponse {
        let status = response.status();
        // Cloudflare reports its timeout as 524.
        let is_gateway_error = matches!(status.as_u16(), 502..=504 | 524);
        let mut failure = self.no_response(&format!("something else responded with {status}"), true).failure;
        if status == StatusCode::PAYLOAD_TOO_LARGE {
            failure = failure.hint("raise the proxy's limit on request bodies, such as nginx's `client_max_body_size`");
        } else if status == StatusCode::GATEWAY_TIMEOUT {
            failure = failure.hint("raise the proxy's timeout, such as nginx's `proxy_read_timeout`");
        } else if let Some(location) = response.headers().get(LOCATION).and_then(|value| value.to_str().ok()) {
            failure = failure.hint(format!("it redirects to {location}; set {} to the daemon's own URL", self.source));
        }
        NoResponse { failure, may_have_arrived: status.is_server_error(), is_transient: is_gateway_error }
    }

    fn no_response(&self, reason: &str, may_have_arrived: bool) -> NoResponse {
        let failure = Failure::new(Code::Unexpected, format!("no response from a daemon at {}: {reason}", self.url));
        let hint = match &self.proxy {
            Some(proxy) => format!(
                "the request went to {proxy}; check its address and login, or add the daemon's host to NO_PROXY"
            ),
            None => format!("{} must be the address of a running daemon; `--url=` uses the local queue", self.source),
        };
        NoResponse { failure: failure.hint(hint), may_have_arrived, is_transient: true }
    }
}

/// Returns whether the daemon has asked for a read to be repeated.
fn is_busy(call: &Call, response: &Response<Bytes>) -> bool {
    call.repetition == Repetition::Harmless && response.status() == StatusCode::SERVICE_UNAVAILABLE
}

fn give_up(failure: Failure, may_have_changed: bool) -> Failure {
    if !may_have_changed {
        return failure;
    }
    let hint = failure.advice().unwrap_or_default().to_owned();
    Failure::new(failure.code(), format!("{failure}; the change may or may not have been made")).hint(hint)
}

fn parse(DaemonUrl { text, source }: &DaemonUrl) -> Result<Uri, Failure> {
    let uri: Uri = text.parse().unwrap_or_default();
    let has_only_a_path = uri.query().is_none() && !text.contains(['@', '#']);
    match uri.scheme_str() {
        Some("http" | "https") if has_only_a_path => Ok(uri),
        _ => Err(Failure::usage(format!("{source} is `{}`, but must be like https://jobs.example.com", redact(text)))),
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

fn bearer(token: &str) -> Result<HeaderValue, Failure> {
    let value = HeaderValue::from_str(&format!("Bearer {token}"));
    let mut value = value.map_err(|_| Failure::usage("JOBQ_TOKEN has characters that no token has"))?;
    value.set_sensitive(true);
    Ok(value)
}
