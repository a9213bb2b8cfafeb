//! A connection to a server, HTTP/1.1 or HTTP/2, with the tasks that drive it.
//!
//! A connection carries one request at a time, even over HTTP/2, so that everything it buffers belongs to one attempt.

use std::future::poll_fn;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::header::HOST;
use http::{HeaderValue, Request, Response, Uri, Version};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper::rt::Executor;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::sync::{CancellationToken, DropGuard};
use wasmtime_wasi_http::io::TokioIo;

use super::backpressure::{GatedStream, ReadGate, STREAM_WINDOW};
use super::errors::cause;
use super::fields;
use super::lent_body::LentBody;
use crate::grants::origin::Origin;

/// The HTTP/2 flow control window of a whole connection, in bytes. A connection carries only one stream at a time, so
/// `STREAM_WINDOW` would be enough for flow control. The window is larger because h2 also derives its limit on buffered
/// small frames from it (<https://github.com/hyperium/h2/issues/944>). Reduce it to `STREAM_WINDOW` once hyper lets
/// jobq set that limit directly.
const CONNECTION_WINDOW: u32 = 8 << 20;

/// An HTTP/2 connection takes no further chunk of a request body while this many bytes are unsent. The limit is low
/// because a buffer of many tiny chunks takes far more memory than its byte count.
const SEND_BUFFER: usize = 1 << 10;

/// How long to wait for a pooled connection to become ready. A healthy connection only needs its task to be scheduled.
const READY: Duration = Duration::from_millis(50);

/// A byte stream, with or without TLS.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// A newly connected stream, before the HTTP handshake.
pub(super) struct Opened {
    pub(super) stream: Box<dyn Stream>,
    /// The peer's address, if jobq found it with a DNS lookup. `None` if no lookup was needed, or if the connection
    /// goes through a proxy.
    pub(super) address: Option<IpAddr>,
    /// Whether the server has chosen HTTP/2.
    pub(super) http2: bool,
    /// Whether the peer is a proxy, which needs the absolute URL in each request line.
    pub(super) absolute: bool,
}

/// An open connection. It closes when it is dropped.
pub(super) struct Connection {
    sender: Sender,
    pub(super) address: Option<IpAddr>,
    absolute: bool,
    since: Instant,
    pub(super) gate: ReadGate,
    _tasks: DropGuard,
}

enum Sender {
    Http1(http1::SendRequest<LentBody>),
    Http2(http2::SendRequest<LentBody>),
}

pub(super) struct NoResponse {
    pub(super) error: hyper::Error,
    pub(super) progress: Progress,
}

/// How far a request got before it failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// The connection ended before the server could process it. It wasn't written, or the server's `GOAWAY` excludes it.
    Unprocessed,
    /// The server didn't process it, and said so with `REFUSED_STREAM`. The connection is still usable.
    Refused,
    /// The server may have processed it, but sent no part of a response.
    Sent,
    /// The server began to respond.
    Answered,
}

impl Connection {
    pub(super) async fn open(opened: Opened) -> Result<Self, hyper::Error> {
        let Opened { stream, address, http2, absolute } = opened;
        let gate = ReadGate::default();
        let tasks = Tasks::default();
        let _tasks = tasks.closed.clone().drop_guard();
        let io = TokioIo::new(GatedStream { stream, gate: gate.clone() });

        // The result of the connection's task is ignored, because a failure reaches the guest through the response or
        // its body.
        let sender = if http2 {
            let mut builder = http2::Builder::new(tasks.clone());
            builder
                .initial_stream_window_size(STREAM_WINDOW)
                .initial_connection_window_size(CONNECTION_WINDOW)
                .max_send_buf_size(SEND_BUFFER)
                .max_header_list_size(fields::MAX_BYTES as u32);
            let (sender, connection) = builder.handshake(io).await?;
            tasks.execute(connection);
            Sender::Http2(sender)
        } else {
            let mut builder = http1::Builder::new();
            builder.max_buf_size(fields::MAX_BYTES).max_headers(fields::MAX_LINES);
            let (sender, connection) = builder.handshake(io).await?;
            tasks.execute(connection);
            Sender::Http1(sender)
        };
        Ok(Self { sender, address, absolute, since: Instant::now(), gate, _tasks })
    }

    /// Sends a request to `origin` and waits for the head of the response.
    pub(super) async fn send(
        &mut self,
        request: Request<LentBody>,
        origin: &Origin,
    ) -> Result<Response<Incoming>, NoResponse> {
        let request = self.fitted(request, origin);
        self.gate.start_request();
        let sent = match &mut self.sender {
            Sender::Http1(sender) => sender.try_send_request(request).await,
            Sender::Http2(sender) => sender.try_send_request(request).await,
        };
        match sent {
            Ok(response) => {
                self.gate.drained();
                Ok(response)
            }
            Err(error) => {
                let is_written = error.message().is_none();
                let error = error.into_error();
                let progress = if is_written { self.progress(&error) } else { Progress::Unprocessed };
                Err(NoResponse { error, progress })
            }
        }
    }

    /// Returns how far a request got that was written to the connection, and failed with `error`.
    fn progress(&self, error: &hyper::Error) -> Progress {
        match cause::<h2::Error>(error) {
            // h2 fails a stream with the server's `GOAWAY` only if its id is above the last one that was processed.
            Some(error) if error.is_remote() && error.is_go_away() => Progress::Unprocessed,
            Some(error) if error.is_remote() && error.reason() == Some(h2::Reason::REFUSED_STREAM) => Progress::Refused,
            // Over HTTP/2, received bytes may be control frames, so they don't show that a response has begun.
            _ if !self.is_http2() && self.gate.has_received() => Progress::Answered,
            _ => Progress::Sent,
        }
    }

    /// Rewrites the URI and `Host` header of `request` for this connection. HTTP/1.1 needs the path in the request line
    /// and the checked origin in `Host`. HTTP/2 and proxies need the absolute URL.
    fn fitted(&self, mut request: Request<LentBody>, origin: &Origin) -> Request<LentBody> {
        // Unlike `as_str`, `to_string` adds the slash before a query that has no path.
        let path = request.uri().path_and_query().map_or_else(|| "/".to_owned(), ToString::to_string);
        let whole = self.is_http2() || self.absolute;
        let uri = if whole { Uri::try_from(format!("{origin}{path}")) } else { Uri::try_from(path) };
        // Parsing can't fail, because the text consists of parts of a URI that was parsed before.
        *request.uri_mut() = uri.unwrap_or_default();
        *request.version_mut() = if self.is_http2() { Version::HTTP_2 } else { Version::HTTP_11 };
        request.headers_mut().remove(HOST);
        if !self.is_http2()
            && let Ok(host) = HeaderValue::try_from(origin.authority())
        {
            request.headers_mut().insert(HOST, host);
        }
        request
    }

    const fn is_http2(&self) -> bool {
        matches!(self.sender, Sender::Http2(_))
    }

    pub(super) fn age(&self) -> Duration {
        self.since.elapsed()
    }

    pub(super) fn is_closed(&self) -> bool {
        match &self.sender {
            Sender::Http1(sender) => sender.is_closed(),
            Sender::Http2(sender) => sender.is_closed(),
        }
    }

    /// Whether the connection can take a request, after waiting up to [`READY`] for it.
    pub(super) async fn is_ready(&mut self) -> bool {
        let ready = async {
            match &mut self.sender {
                Sender::Http1(sender) => sender.ready().await,
                Sender::Http2(sender) => sender.ready().await,
            }
        };
        matches!(tokio::time::timeout(READY, ready).await, Ok(Ok(())))
    }
}

/// Runs a connection's tasks until the connection is dropped.
#[derive(Clone, Default)]
struct Tasks {
    closed: CancellationToken,
    /// Held while a task is polled. Right after hyper 1.13 has queued a request, it fails the request with any `GOAWAY`
    /// that has arrived. If another thread could send the request meanwhile, a processed one would look unprocessed.
    turn: Arc<Mutex<()>>,
}

impl<F: Future<Output: Send> + Send + 'static> Executor<F> for Tasks {
    fn execute(&self, future: F) {
        let turn = Arc::clone(&self.turn);
        let mut future = Box::pin(future);
        let in_turn = poll_fn(move |cx| {
            let _turn = turn.lock();
            future.as_mut().poll(cx)
        });
        tokio::spawn(self.closed.clone().run_until_cancelled_owned(in_turn));
    }
}
