//! Outgoing HTTP requests, for both `wasi:http` and jobq's own `http` interface. Only granted origins can be reached.
//!
//! `wasi:http` is linked for every guest, because many toolchains import it without need. Redirects are not followed
//! here: each hop is a request of its own, which is checked again.
//!
//! The path of a request: [`HttpGate`] checks its origin. `exchange` takes a connection from the `pool`, or `connect`
//! resolves the name and checks the addresses (or asks the `proxy`) and the server's certificate. `exchange` then sends
//! the request and waits for the head of the response, and `response_body` limits what the guest reads. A response that
//! isn't read to its end closes its connection, also when the attempt ends.

mod backpressure;
mod connect;
mod connection;
mod errors;
mod exchange;
pub(crate) mod fields;
mod lent_body;
mod policy;
pub(crate) mod pool;
mod proxy;
mod redirect_guard;
mod replay;
mod request_body;
mod response_body;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use http::{HeaderName, HeaderValue, Request, Response};
use http_body_util::BodyExt;
use wasmtime_wasi_http::p2::bindings::http::types::ErrorCode;
use wasmtime_wasi_http::p3::bindings::http::types::ErrorCode as Wasi3ErrorCode;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttpCtx, WasiHttpHooks};

pub(crate) use self::errors::{Failure, SendError};
use self::exchange::exchange;
use self::policy::HttpPolicy;
use self::request_body::{RequestBody, Upload};
pub(crate) use self::response_body::ResponseBody;
use super::host_memory::{CHUNK, OPEN_REQUEST};
use super::network::Network;
use crate::grants::Grants;
use crate::grants::origin::{Origin, OriginError};
use crate::grants::secrets::Secrets;
use crate::limits::Limits;
use crate::output::Output;
use crate::services::continuation::share;

/// The maximum size of one chunk of a streamed request body, in bytes.
const MAX_CHUNK: usize = 64 << 10;

/// The header that carries the W3C trace context of the job.
const TRACE_PARENT: HeaderName = HeaderName::from_static("traceparent");

/// The maximum number of requests per attempt. Each redirect that is followed counts as another request.
const MAX_REQUESTS: usize = 1_000;

/// The maximum number of open connections per attempt. A connection stays open until the guest has read the response.
const MAX_OPEN: usize = 64;

/// The maximum length of a method, in bytes.
const MAX_METHOD: usize = 64;

/// When a request is denied for an invalid URL, the log quotes at most this many bytes of its host and port.
const MAX_ADDRESS: usize = 200;

/// The size limit, in bytes, for a request body that the guest passes in one call rather than streaming it. If the
/// `max_response` setting is larger, that is used as the limit instead.
const MAX_WHOLE: usize = 16 << 20;

/// Returns the maximum bytes of a request body that is passed in one call, rather than streamed.
pub(crate) fn max_request(limits: &Limits) -> usize {
    limits.max_response.max(MAX_WHOLE)
}

/// Admits the requests of one attempt, or denies them and logs why.
pub(crate) struct HttpGate {
    policy: Arc<HttpPolicy>,
    network: Arc<Network>,
    secrets: Secrets,
    max_request: usize,
    sent: usize,
    /// The origin that the current `send` call is waiting for. It stays set if the attempt ends during the call, so
    /// that the log can name it.
    waiting: Option<Origin>,
    /// Why the last `wasi:http` request was refused before it was sent. The `http_workaround` module takes this error
    /// and returns it from the call that starts the request, so the guest doesn't have to await a response to see it.
    refused: Option<SendError>,
    /// The `traceparent` header to add to requests that don't have one.
    trace_parent: Option<HeaderValue>,
    /// Each `wasi:http` response body holds a clone, so that the bodies can be counted. A WASI 0.3 stream isn't in the
    /// handle table, and can hold the last chunk of a body after its connection has been released.
    response_bodies: Arc<()>,
}

/// A request extension that marks a request as the result of a redirect from another origin.
#[derive(Clone, Copy)]
pub(crate) struct CrossOrigin;

/// A request in flight, which resolves to the head of its response.
pub(crate) type Sending = Pin<Box<dyn Future<Output = Result<Response<ResponseBody>, SendError>> + Send>>;

type Transmission = Box<dyn Future<Output = Result<(), Error>> + Send>;

type Exchange = Box<dyn Future<Output = Result<(Response<WasiBody>, Transmission), Error>> + Send>;

impl HttpGate {
    pub(crate) fn new(
        network: Arc<Network>,
        grants: &Grants,
        limits: &Limits,
        deadline: Instant,
        job_type: &str,
        output: Arc<Output>,
    ) -> Self {
        let policy = HttpPolicy::new(grants, limits.max_response, deadline, job_type, output);
        let secrets = grants.secrets.clone();
        let max_request = max_request(limits);
        Self {
            policy: Arc::new(policy),
            network,
            secrets,
            max_request,
            sent: 0,
            waiting: None,
            refused: None,
            trace_parent: None,
            response_bodies: Arc::default(),
        }
    }

    /// Sets the `traceparent` header for the requests that don't set their own.
    pub(crate) fn continue_trace(&mut self, trace_parent: Option<&str>) {
        self.trace_parent = trace_parent.and_then(|trace_parent| HeaderValue::from_str(trace_parent).ok());
    }

    pub(crate) fn context() -> WasiHttpCtx {
        let mut context = WasiHttpCtx::new();
        context.set_field_size_limit(fields::MAX_BYTES);
        context
    }

    pub(crate) fn open_requests(&self) -> usize {
        self.policy.open.count()
    }

    /// Returns the estimated bytes of host memory that the open requests and their responses use.
    pub(crate) fn held_bytes(&self) -> usize {
        let response_bodies = Arc::strong_count(&self.response_bodies) - 1;
        self.open_requests() * (OPEN_REQUEST + self.policy.buffers.charge()) + response_bodies * CHUNK
    }

    /// A server can respond with 2xx before it has received the whole request body. Returns a future that waits until
    /// such bodies have been sent, or `None` if there are none. Call it after the guest has returned.
    pub(crate) fn finish_uploads(&self) -> Option<impl Future<Output = ()> + use<>> {
        if self.policy.uploads.is_empty() {
            return None;
        }
        self.policy.guest_returned.cancel();
        Some(self.await_uploads())
    }

    /// Like [`finish_uploads`](Self::finish_uploads), but also waits for a body whose end hasn't arrived yet.
    pub(crate) fn await_uploads(&self) -> impl Future<Output = ()> + use<> {
        let policy = Arc::clone(&self.policy);
        async move {
            policy.uploads.close();
            policy.uploads.wait().await;
        }
    }

    /// Logs the requests that are still open. Call it when the attempt has timed out, because they may be the reason.
    pub(crate) fn log_open_requests(&self) {
        self.policy.log_open(self.waiting.as_ref());
    }

    /// Returns the maximum bytes of a request body that is passed in one call, rather than streamed.
    pub(crate) fn max_request(&self) -> usize {
        self.max_request
    }

    /// The maximum size of a response body, in bytes.
    pub(crate) fn max_response(&self) -> usize {
        self.policy.max_response
    }

    /// Returns the deadline for a request without its own timeout. It is slightly after the attempt's deadline, so that
    /// the attempt's more informative timeout fires first.
    pub(crate) fn latest(&self) -> Instant {
        self.policy.deadline() + exchange::EXTRA
    }

    /// Adds a warning to the log of the attempt.
    pub(crate) fn warn(&self, message: &str) {
        self.policy.log(message);
    }

    pub(crate) fn contains_secret(&self, value: &HeaderValue) -> bool {
        self.secrets.found_in(&String::from_utf8_lossy(value.as_bytes())).is_some()
    }

    /// Sends a request with a whole body, if it is allowed. Call [`on_response`](Self::on_response) afterwards.
    pub(crate) fn send(&mut self, request: Request<Bytes>) -> Result<Sending, SendError> {
        let origin = Origin::of(request.uri()).ok();
        let sending = self.start(request.map(RequestBody::whole), RequestOptions::default())?;
        self.waiting = origin;
        Ok(sending)
    }

    /// Records that the request started by [`send`](Self::send) has ended, with a response or an error.
    pub(crate) fn on_response(&mut self) {
        self.waiting = None;
    }

    /// Returns the share of its requests that the attempt has sent.
    pub(crate) fn spent_requests(&self) -> f64 {
        share(self.sent as u64, MAX_REQUESTS as u64)
    }

    /// Takes the reason why the last `wasi:http` request was refused before it was sent, if it was.
    pub(crate) fn take_refused(&mut self) -> Option<SendError> {
        self.refused.take()
    }

    /// Starts a `wasi:http` request, after checking the size of its headers.
    ///
    /// That check isn't in `start`, which jobq's own `http` interface also uses. That interface checks the guest's
    /// headers itself and then adds more, which must not count against the limit.
    fn start_streamed(&mut self, request: Request<RequestBody>, options: RequestOptions) -> Result<Sending, SendError> {
        if let Err(limits) = fields::check(request.headers()) {
            let text = format!("denied a request whose headers are too large: {limits}");
            self.policy.log_denial(&text);
            return Err(SendError::new(Failure::RequestFieldsTooLarge, text));
        }

        let origin = Origin::of(request.uri()).ok();
        let policy = Arc::clone(&self.policy);
        let sending = self.start(request, options)?;
        Ok(Box::pin(async move {
            let response = sending.await?;
            if let Some(origin) = origin {
                redirect_guard::check(&response, &origin, &policy)?;
            }
            Ok(response)
        }))
    }

    fn start(&mut self, mut request: Request<RequestBody>, options: RequestOptions) -> Result<Sending, SendError> {
        if let Some(trace_parent) = &self.trace_parent {
            request.headers_mut().entry(TRACE_PARENT).or_insert_with(|| trace_parent.clone());
        }

        let origin = self.admit(&request)?;
        self.add_secret_headers(&mut request, &origin)?;
        let Some(slot) = self.policy.open.add(&origin, MAX_OPEN) else {
            let reason = format!(
                "one attempt may have {MAX_OPEN} connections open at once, including those whose response has not been read"
            );
            return Err(self.policy.deny(Failure::TooManyOpen, &origin, &reason));
        };

        let policy = Arc::clone(&self.policy);
        let network = Arc::clone(&self.network);
        Ok(Box::pin(exchange(request, origin, options, policy, network, slot)))
    }

    /// Checks a request against the grants and limits, counts it, and returns its origin.
    fn admit(&mut self, request: &Request<RequestBody>) -> Result<Origin, SendError> {
        let origin = Origin::of(request.uri()).map_err(|error| self.refuse(request, error))?;
        if !self.policy.allows(&origin) {
            return Err(self.policy.refuse(&origin));
        }
        if let Some(addresses) = origin.host.fixed_addresses() {
            connect::check_not_own_api(&origin, &addresses, &self.policy, &self.network)?;
        }

        if request.method().as_str().len() > MAX_METHOD {
            return Err(SendError::new(Failure::Method, format!("the method is longer than {MAX_METHOD} bytes")));
        }
        if request.method().as_str().eq_ignore_ascii_case("CONNECT") {
            return Err(SendError::new(Failure::Method, "the method CONNECT opens tunnels, which are not supported"));
        }

        self.sent += 1;
        if self.sent > MAX_REQUESTS {
            let reason = format!("one attempt may send at most {MAX_REQUESTS}");
            return Err(self.policy.deny(Failure::Denied, "any origin", &reason));
        }
        Ok(origin)
    }

    fn add_secret_headers(&self, request: &mut Request<RequestBody>, origin: &Origin) -> Result<(), SendError> {
        // A request that was redirected from another origin gets no secret headers. Otherwise, that origin's server
        // could choose what the credentials are used for.
        if request.extensions().get::<CrossOrigin>().is_some() {
            return Ok(());
        }
        for header in self.policy.headers.iter().filter(|header| header.origin.allows(origin)) {
            // TRACE echoes the request's headers back to the guest. TRACK is the same method in IIS.
            if ["TRACE", "TRACK"].iter().any(|echo| request.method().as_str().eq_ignore_ascii_case(echo)) {
                return Err(self.policy.deny(Failure::Denied, origin, "TRACE would reveal the `headers` of its grant"));
            }
            request.headers_mut().insert(header.name.clone(), header.value.clone());
        }
        Ok(())
    }

    fn refuse(&self, request: &Request<RequestBody>, error: OriginError) -> SendError {
        let mut address = request.uri().authority().map_or("an empty address", |authority| authority.as_str());
        // Leave out everything before an `@`, because it may contain a password.
        address = address.rsplit_once('@').map_or(address, |(_, host)| host);
        let address = &address[..address.floor_char_boundary(MAX_ADDRESS)];
        let reason = match error {
            OriginError::ExtraParts => "its URL contains a user; send credentials in a header".to_owned(),
            error => error.to_string(),
        };
        self.policy.deny(Failure::Url, address, &reason)
    }
}

/// Waits until a request has been sent. A WASI 0.3 guest can await the result.
async fn transmitted(upload: Upload) -> Result<(), Error> {
    upload.ended().await;
    if upload.is_complete() {
        return Ok(());
    }
    // If this future failed on its first poll, wasmtime-wasi-http would discard the response, which says why the server
    // stopped reading.
    tokio::task::yield_now().await;
    Err(Error::ConnectionTerminated)
}

impl Drop for HttpGate {
    fn drop(&mut self) {
        self.policy.attempt_ended.cancel();
    }
}

impl WasiHttpHooks for HttpGate {
    fn send_request(
        &mut self,
        request: Request<WasiBody>,
        options: Option<RequestOptions>,
        _: Transmission,
    ) -> Exchange {
        let request = RequestBody::streamed(request, &self.policy);
        let upload = request.body().upload();
        let counted = Arc::clone(&self.response_bodies);
        match self.start_streamed(request, options.unwrap_or_default()) {
            Ok(sending) => Box::new(async {
                let convert_error = move |error| {
                    let _lives_as_long_as_the_body = &counted;
                    Error::from(error)
                };
                let response = sending.await?.map(|body| body.map_err(convert_error).boxed_unsync());
                let transmission: Transmission = Box::new(transmitted(upload));
                Ok((response, transmission))
            }),
            Err(error) => {
                self.refused = Some(error.clone());
                Box::new(async { Err(error.into()) })
            }
        }
    }

    fn p2_outgoing_body_chunk_size(&mut self) -> usize {
        MAX_CHUNK
    }

    fn p2_error_from_hyper(&mut self, _: &hyper::Error) -> ErrorCode {
        ErrorCode::HttpProtocolError
    }

    fn p3_outgoing_body_chunk_size(&mut self) -> usize {
        MAX_CHUNK
    }

    fn p3_error_from_hyper(&mut self, _: &hyper::Error) -> Wasi3ErrorCode {
        Wasi3ErrorCode::HttpProtocolError
    }
}
