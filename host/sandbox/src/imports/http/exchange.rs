//! One request and its response, over a pooled connection or a new one.

use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response};
use hyper::body::Incoming;
use tokio::time::{Instant, timeout_at};
use wasmtime_wasi_http::RequestOptions;

use super::connect::connect;
use super::connection::{Connection, NoResponse};
use super::errors::SendError;
use super::fields;
use super::policy::HttpPolicy;
use super::pool::{Checkout, Key};
use super::request_body::RequestBody;
use super::response_body::ResponseBody;
use crate::grants::origin::Origin;
use crate::imports::network::Network;
use crate::imports::open_connections::OpenConnection;

/// How long connecting may take, including the DNS lookup and the TLS handshake, unless the guest sets a timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// How far a request's timeouts may extend past the attempt's deadline. The attempt's own time limit then fires first,
/// so that the log can name the open request.
pub(super) const EXTRA: Duration = Duration::from_secs(1);

struct Timeouts {
    connected: Instant,
    first_byte: Duration,
    between_bytes: Duration,
}

impl Timeouts {
    fn new(options: RequestOptions, deadline: std::time::Instant) -> Self {
        let now = Instant::now();
        let left = deadline.saturating_duration_since(now.into_std()) + EXTRA;
        let within = |requested: Option<Duration>| requested.unwrap_or(left).min(left);
        Self {
            connected: now + within(options.connect_timeout.or(Some(CONNECT_TIMEOUT))),
            first_byte: within(options.first_byte_timeout),
            between_bytes: within(options.between_bytes_timeout),
        }
    }
}

/// Sends `request` to `origin`, which the caller has checked against the grants. Returns as soon as the head of the
/// response has arrived.
pub(super) async fn exchange(
    request: Request<RequestBody>,
    origin: Origin,
    options: RequestOptions,
    policy: Arc<HttpPolicy>,
    network: Arc<Network>,
    slot: OpenConnection,
) -> Result<Response<ResponseBody>, SendError> {
    let timeouts = Timeouts::new(options, policy.deadline());
    let (response, checkout) = await_response(request, &origin, &timeouts, &policy, &network).await?;
    fields::check(response.headers()).map_err(|_| SendError::response_fields_too_large(&origin))?;
    let (head, incoming) = response.into_parts();
    let body = ResponseBody::new(incoming, head.status, origin, policy, timeouts.between_bytes, (checkout, slot))?;
    Ok(Response::from_parts(head, body))
}

/// Sends `request` over a pooled connection if there is one, and otherwise over a new one. Returns the head of the
/// response and the connection that carries its body.
async fn await_response(
    mut request: Request<RequestBody>,
    origin: &Origin,
    timeouts: &Timeouts,
    policy: &HttpPolicy,
    network: &Network,
) -> Result<(Response<Incoming>, Checkout), SendError> {
    let key =
        Key { job_type: Arc::clone(&policy.job_type), origin: origin.clone(), is_internal: policy.is_internal(origin) };
    let permitted = |address| policy.permits(origin, address) && !network.is_own_api((address, origin.port).into());
    if let Some(mut checkout) = network.pool.take(&key, permitted).await {
        let copy = copy_of(&request);
        match send_with_timeout(&mut checkout, request, origin, timeouts.first_byte).await? {
            Ok(response) => return Ok((response, checkout)),
            Err(no_response) => request = request_to_retry(*no_response, copy, origin)?,
        }
    }

    let opened = connect(origin, policy, network, timeouts.connected).await?;
    let connection = Connection::open(opened).await.map_err(|error| SendError::hyper(&error, origin))?;
    let mut checkout = network.pool.check_out(key, connection);
    let response = send_with_timeout(&mut checkout, request, origin, timeouts.first_byte).await?;
    Ok((response.map_err(|no_response| SendError::hyper(&no_response.error, origin))?, checkout))
}

/// Sends `request` and waits up to `first_byte` for the head of the response. The outer error is that timeout.
async fn send_with_timeout(
    checkout: &mut Checkout,
    request: Request<RequestBody>,
    origin: &Origin,
    first_byte: Duration,
) -> Result<Result<Response<Incoming>, Box<NoResponse>>, SendError> {
    timeout_at(Instant::now() + first_byte, checkout.send(request)).await.map_err(|_| SendError::silence(origin))
}

/// Returns a copy of `request` for a second try, or `None` if repeating the request could do harm.
fn copy_of(request: &Request<RequestBody>) -> Option<Request<RequestBody>> {
    if !request.method().is_idempotent() {
        return None;
    }
    let body = request.body().try_clone()?;
    let mut copy = Request::new(body);
    *copy.method_mut() = request.method().clone();
    *copy.uri_mut() = request.uri().clone();
    *copy.headers_mut() = request.headers().clone();
    Some(copy)
}

/// Returns the request to retry on a new connection after a pooled connection failed, or the error if a retry isn't
/// safe. A server can close an idle connection just as a request is sent on it.
fn request_to_retry(
    no_response: NoResponse,
    copy: Option<Request<RequestBody>>,
    origin: &Origin,
) -> Result<Request<RequestBody>, SendError> {
    let NoResponse { error, unsent, received } = no_response;
    if let Some(request) = unsent {
        return Ok(request);
    }
    // Don't retry if hyper reports a user error, such as a broken request body, because it would happen again.
    if !received
        && !error.is_user()
        && let Some(copy) = copy
    {
        return Ok(copy);
    }
    Err(SendError::hyper(&error, origin))
}
