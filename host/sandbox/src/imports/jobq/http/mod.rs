//! The interface `http`: a whole request in one call, with redirects followed and the response decoded.
//!
//! Each hop goes through the [`HttpGate`], like a `wasi:http` request.

mod decode;
mod redirect;
mod request;
mod url;

use std::time::{Duration, Instant};

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use http_body::Body as _;
use tokio::time::{timeout, timeout_at};

use self::decode::DecodeError;
use self::request::Prepared;
use crate::attempt::state::Host;
use crate::bindings::jobq::handler::http::{Host as HttpHost, HttpError, Request, Response};
use crate::imports::http::{Failure, HttpGate, ResponseBody, SendError};

/// The maximum number of redirects to follow. A request's `max_redirects` can lower this, but not raise it.
const MAX_REDIRECTS: u32 = 5;

/// A redirect's body is read and discarded if it has at most this many bytes, so that its connection can be reused.
const MAX_DRAINED: u64 = 16 << 10;

/// How long reading a redirect's body may take. After that, its connection is closed instead of reused.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(100);

impl HttpHost for Host {
    async fn send(&mut self, request: Request) -> wasmtime::Result<Result<Response, HttpError>> {
        let end = end(&request, self.attempt.http.latest());
        let call = self.begin_call("jobq:handler/http#send");
        let sent = call.run(timeout_at(end.into(), send(&mut self.attempt.http, request))).await?;
        self.attempt.http.on_response();
        Ok(sent.unwrap_or(Err(HttpError::TimedOut)))
    }
}

fn end(request: &Request, latest: Instant) -> Instant {
    let Some(timeout_ms) = request.timeout_ms else { return latest };
    latest.min(Instant::now() + Duration::from_millis(timeout_ms.into()))
}

async fn send(gate: &mut HttpGate, request: Request) -> Result<Response, HttpError> {
    let allowed = request.max_redirects.unwrap_or(MAX_REDIRECTS).min(MAX_REDIRECTS);
    let mut request = Prepared::new(request, gate.max_request())?;
    let mut followed = 0;
    loop {
        let response = gate.send(request.request())?.await?;
        let status = response.status();
        let to = if allowed > 0 { redirect::target(&request.url, status, response.headers()) } else { None };
        let Some(to) = to else { return read_response(gate, response, &request).await };
        drain(response.into_body()).await;
        let from = origin(&request.url);
        if followed == allowed {
            return Err(HttpError::Broken(format!(
                "too many redirects: {from} redirected again after {allowed} redirects"
            )));
        }
        followed += 1;
        let to = to.map_err(|error| HttpError::Broken(format!("{from} redirects to an invalid URL: {error}")))?;
        request = redirect::follow(request, status, to, |value| gate.contains_secret(value));
    }
}

/// Reads and discards a short body, so that its connection can be reused.
async fn drain(body: ResponseBody) {
    if body.size_hint().upper().is_some_and(|bytes| bytes <= MAX_DRAINED) {
        _ = timeout(DRAIN_TIMEOUT, body.read_to_end()).await;
    }
}

async fn read_response(
    gate: &HttpGate,
    response: http::Response<ResponseBody>,
    request: &Prepared,
) -> Result<Response, HttpError> {
    let (head, body) = response.into_parts();
    let status = head.status;
    let mut headers = head.headers;
    let body = body.read_to_end().await?;
    let body = if request.decodes { decoded(gate, &mut headers, body, request).await? } else { body.into() };

    let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    let headers = headers.iter().map(|(name, value)| (name.to_string(), text(value))).collect();
    Ok(Response { status: StatusCode::as_u16(&status), headers, body, url: request.url.to_string() })
}

async fn decoded(
    gate: &HttpGate,
    headers: &mut HeaderMap,
    body: Bytes,
    request: &Prepared,
) -> Result<Vec<u8>, HttpError> {
    let from = origin(&request.url);
    let max = gate.max_response();
    decode::decode(headers, body, max).await.map_err(|error| match error {
        DecodeError::TooLarge => {
            let limit = bytesize::ByteSize::b(max as u64);
            gate.warn(&format!("a decoded response from {from} is larger than `max_response` allows ({limit})"));
            HttpError::TooLarge(max as u64)
        }
        DecodeError::Malformed(encoding) => HttpError::Broken(format!(
            "{from} sent a body that is not valid {encoding}, despite its content-encoding header"
        )),
    })
}

fn origin(url: &Uri) -> String {
    format!("{}://{}", url.scheme_str().unwrap_or_default(), url.authority().map_or("", |authority| authority.as_str()))
}

impl From<SendError> for HttpError {
    fn from(SendError { failure, text }: SendError) -> Self {
        match failure {
            Failure::Denied | Failure::Reserved | Failure::TooManyOpen => Self::Denied(text),
            Failure::Url | Failure::Method | Failure::RequestFieldsTooLarge => Self::Invalid(text),
            Failure::RequestTooLarge(limit) | Failure::ResponseTooLarge(limit) => Self::TooLarge(limit),
            Failure::ReadTimeout => Self::TimedOut,
            Failure::Dns
            | Failure::DnsTimeout
            | Failure::Refused
            | Failure::Unroutable
            | Failure::Unavailable
            | Failure::ConnectTimeout => Self::Connect(text),
            Failure::Certificate | Failure::Handshake | Failure::HandshakeTimeout | Failure::Authorities => {
                Self::Tls(text)
            }
            Failure::ResponseFieldsTooLarge | Failure::Incomplete | Failure::Malformed | Failure::Terminated => {
                Self::Broken(text)
            }
        }
    }
}
