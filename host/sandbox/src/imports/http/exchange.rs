//! One request and its response, over a pooled connection or a new one.

use std::sync::Arc;
use std::time::Duration;

use http::{Method, Request, Response};
use hyper::body::Incoming;
use tokio::time::{Instant, timeout};
use wasmtime_wasi_http::RequestOptions;

use super::connect::connect;
use super::connection::{Connection, NoResponse, Progress};
use super::errors::SendError;
use super::fields;
use super::lent_body::LentBody;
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

/// The maximum number of times that one request is sent.
const MAX_TRIES: usize = 3;

struct Timeouts {
    connect: Duration,
    first_byte: Duration,
    between_bytes: Duration,
}

impl Timeouts {
    fn new(options: RequestOptions, deadline: std::time::Instant) -> Self {
        let left = deadline.saturating_duration_since(std::time::Instant::now()) + EXTRA;
        let within = |requested: Option<Duration>| requested.unwrap_or(left).min(left);
        Self {
            connect: within(options.connect_timeout.or(Some(CONNECT_TIMEOUT))),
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
    let body = ResponseBody::new(incoming, head.status, origin, policy, timeouts.between_bytes, (checkout, slot));
    Ok(Response::from_parts(head, body))
}

/// Sends `request` over a pooled connection if there is one, and otherwise over a new one. Sends it again if it fails
/// and that is safe. Returns the head of the response and the connection that carries its body.
async fn await_response(
    request: Request<RequestBody>,
    origin: &Origin,
    timeouts: &Timeouts,
    policy: &HttpPolicy,
    network: &Network,
) -> Result<(Response<Incoming>, Checkout), SendError> {
    let key =
        Key { job_type: Arc::clone(&policy.job_type), origin: origin.clone(), is_internal: policy.is_internal(origin) };
    let permitted = |address| policy.permits(origin, address) && !network.is_own_api((address, origin.port).into());
    let mut reusable = network.pool.take(&key, permitted).await;
    let (head, mut body) = request.into_parts();
    let mut tries = 0;
    let mut was_refused = false;
    loop {
        let is_reused = reusable.is_some();
        let mut checkout = match reusable.take() {
            Some(checkout) => checkout,
            None => open(&key, timeouts, policy, network).await?,
        };

        tries += 1;
        let lent = LentBody::new(body);
        let sending = timeout(timeouts.first_byte, checkout.send(Request::from_parts(head.clone(), lent.clone())));
        let no_response = match sending.await.map_err(|_| SendError::silence(origin))? {
            Ok(response) => {
                lent.hand_over();
                return Ok((response, checkout));
            }
            Err(no_response) => no_response,
        };

        let failure = || SendError::hyper(&no_response.error, origin);
        if tries == MAX_TRIES || !is_safe_to_repeat(&head.method, &no_response, is_reused) {
            return Err(failure());
        }
        body = lent.take_back().ok_or_else(failure)?;
        // A server may refuse the first request of every connection, because it was sent before the server's settings
        // had arrived. The same connection therefore gets one more try.
        if no_response.progress == Progress::Refused && !was_refused {
            was_refused = true;
            reusable = Some(checkout);
        }
    }
}

/// Opens a new connection.
async fn open(key: &Key, timeouts: &Timeouts, policy: &HttpPolicy, network: &Network) -> Result<Checkout, SendError> {
    let opened = connect(&key.origin, policy, network, Instant::now() + timeouts.connect).await?;
    let connection = Connection::open(opened).await.map_err(|error| SendError::hyper(&error, &key.origin))?;
    Ok(network.pool.check_out(key.clone(), connection))
}

/// Whether sending a failed request again can do no harm, and may help.
fn is_safe_to_repeat(method: &Method, no_response: &NoResponse, is_reused: bool) -> bool {
    match no_response.progress {
        Progress::Unprocessed | Progress::Refused => true,
        // A server can close an idle connection just as a request is sent on it. A user error, such as a broken request
        // body, would happen again.
        Progress::Sent => is_reused && method.is_idempotent() && !no_response.error.is_user(),
        Progress::Answered => false,
    }
}
