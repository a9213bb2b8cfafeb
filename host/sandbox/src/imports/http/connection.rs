//! A connection to a server, HTTP/1.1 or HTTP/2, with the task that drives it.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use http::header::HOST;
use http::{HeaderValue, Request, Response, Uri, Version};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::task::AbortOnDropHandle;
use wasmtime_wasi_http::io::TokioIo;

use super::errors::{MAX_HEAD, MAX_HEADERS};
use super::request_body::RequestBody;
use crate::grants::origin::Origin;

/// Requests at once over one HTTP/2 connection.
pub(super) const MAX_STREAMS: usize = 16;

/// Bytes of an HTTP/2 response that are sent before the guest has read them. The window of the connection has room for
/// all its streams, so a response that isn't read doesn't stop the others.
const STREAM_WINDOW: u32 = 512 << 10;

/// How long a connection may take to become ready for the next request. It needs only to be scheduled.
const READY: Duration = Duration::from_millis(50);

/// A byte stream, with or without TLS.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// What a stream leads to.
pub(super) struct Opened {
    pub(super) stream: Box<dyn Stream>,
    /// The address that the name of the origin led to, if it was resolved here.
    pub(super) address: Option<IpAddr>,
    /// Whether the server has chosen HTTP/2.
    pub(super) http2: bool,
    /// Whether it leads to a proxy that reads whole URLs.
    pub(super) absolute: bool,
}

/// An open connection. It closes when it and its clones are dropped.
pub(super) struct Connection {
    sender: Sender,
    pub(super) address: Option<IpAddr>,
    absolute: bool,
    since: Instant,
    /// Whether bytes were received since the last request.
    received: Arc<AtomicBool>,
    driver: Arc<AbortOnDropHandle<()>>,
}

enum Sender {
    Http1(http1::SendRequest<RequestBody>),
    Http2(http2::SendRequest<RequestBody>),
}

/// A request without a response.
pub(super) struct NoResponse {
    pub(super) error: hyper::Error,
    /// The request, if nothing of it was written.
    pub(super) unsent: Option<Request<RequestBody>>,
    /// Whether the server has sent any response.
    pub(super) received: bool,
}

impl Connection {
    pub(super) async fn open(opened: Opened) -> Result<Self, hyper::Error> {
        let Opened { stream, address, http2, absolute } = opened;
        let received = Arc::new(AtomicBool::new(false));
        let io = TokioIo::new(Observed { stream, received: Arc::clone(&received) });
        // A failure reaches the guest through the response or its body.
        let (sender, driver) = if http2 {
            let mut builder = http2::Builder::new(Tokio);
            builder
                .initial_stream_window_size(STREAM_WINDOW)
                .initial_connection_window_size(STREAM_WINDOW * MAX_STREAMS as u32)
                .max_header_list_size(MAX_HEAD as u32);
            let (sender, connection) = builder.handshake(io).await?;
            (Sender::Http2(sender), tokio::spawn(async move { _ = connection.await }))
        } else {
            let mut builder = http1::Builder::new();
            builder.max_buf_size(MAX_HEAD).max_headers(MAX_HEADERS);
            let (sender, connection) = builder.handshake(io).await?;
            (Sender::Http1(sender), tokio::spawn(async move { _ = connection.await }))
        };
        let driver = Arc::new(AbortOnDropHandle::new(driver));
        Ok(Self { sender, address, absolute, since: Instant::now(), received, driver })
    }

    /// Sends a request to `origin` and waits for the head of the response.
    pub(super) async fn send(
        &mut self,
        request: Request<RequestBody>,
        origin: &Origin,
    ) -> Result<Response<Incoming>, Box<NoResponse>> {
        let request = self.fitted(request, origin);
        self.received.store(false, Ordering::Release);
        let sent = match &mut self.sender {
            Sender::Http1(sender) => sender.try_send_request(request).await,
            Sender::Http2(sender) => sender.try_send_request(request).await,
        };
        sent.map_err(|mut error| {
            let unsent = error.take_message();
            // Over HTTP/2, other responses are received too.
            let received = !self.is_http2() && self.received.load(Ordering::Acquire);
            Box::new(NoResponse { error: error.into_error(), unsent, received })
        })
    }

    /// HTTP/1.1 wants only the path in the request line, and the checked origin in `Host`. HTTP/2 and proxies want a URL.
    fn fitted(&self, mut request: Request<RequestBody>, origin: &Origin) -> Request<RequestBody> {
        let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
        let whole = self.is_http2() || self.absolute;
        let uri = if whole { Uri::try_from(format!("{origin}{path}")) } else { Uri::try_from(path) };
        // Both consist of parts of a URI that was parsed before.
        *request.uri_mut() = uri.unwrap_or_default();
        *request.version_mut() = if self.is_http2() { Version::HTTP_2 } else { Version::HTTP_11 };
        request.headers_mut().remove(HOST);
        if !self.is_http2() {
            let host = HeaderValue::try_from(origin.authority());
            request.headers_mut().extend(host.ok().map(|host| (HOST, host)));
        }
        request
    }

    /// A second handle; only HTTP/2 carries several requests at once.
    pub(super) fn shared(&self) -> Option<Self> {
        let Sender::Http2(sender) = &self.sender else { return None };
        Some(Self {
            sender: Sender::Http2(sender.clone()),
            address: self.address,
            absolute: self.absolute,
            since: self.since,
            received: Arc::clone(&self.received),
            driver: Arc::clone(&self.driver),
        })
    }

    /// The same for all handles of a connection.
    pub(super) fn id(&self) -> usize {
        Arc::as_ptr(&self.driver).addr()
    }

    /// How many handles there are.
    pub(super) fn handles(&self) -> usize {
        Arc::strong_count(&self.driver)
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

    /// Whether it can take a request now.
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

/// Runs the tasks of HTTP/2 connections.
#[derive(Clone, Copy)]
struct Tokio;

impl<F: Future<Output: Send> + Send + 'static> hyper::rt::Executor<F> for Tokio {
    fn execute(&self, future: F) {
        tokio::spawn(future);
    }
}

/// A stream that records whether anything was received.
struct Observed {
    stream: Box<dyn Stream>,
    received: Arc<AtomicBool>,
}

impl AsyncRead for Observed {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let read = ready!(Pin::new(&mut self.stream).poll_read(cx, buf));
        if buf.filled().len() > before {
            self.received.store(true, Ordering::Release);
        }
        Poll::Ready(read)
    }
}

impl AsyncWrite for Observed {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
