//! The body of a request: whole, or streamed by the guest and limited in size.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::Request;
use http::header::CONTENT_LENGTH;
use http_body::{Body, Frame, SizeHint};
use tokio::task::coop::has_budget_remaining;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use wasmtime_wasi_http::{Error, WasiBody};

use super::fields;
use super::policy::HttpPolicy;
use super::replay::Replay;

/// The maximum size of a streamed request body, in bytes.
const MAX_STREAMED: u64 = 256 << 20;

/// A body that the guest passed in one call is handed to the connection in chunks of this many bytes.
const CHUNK: usize = 64 << 10;

/// The body of an outgoing request, which reports its progress through an [`Upload`].
pub(super) struct RequestBody {
    content: Content,
    upload: Upload,
}

/// The progress of a [`RequestBody`].
#[derive(Clone, Default)]
pub(super) struct Upload {
    is_complete: Arc<AtomicBool>,
    dropped: CancellationToken,
}

impl Upload {
    /// Whether the whole body has been handed to the connection.
    pub(super) fn is_complete(&self) -> bool {
        self.is_complete.load(Ordering::Acquire)
    }

    /// Waits until the connection has consumed the whole body or abandoned it.
    pub(super) async fn ended(&self) {
        self.dropped.cancelled().await;
    }
}

enum Content {
    /// A body that the guest passed in one call.
    Whole {
        all: Bytes,
        unsent: Bytes,
    },
    Streamed(Box<Streamed>),
}

/// A body that the guest writes piece by piece through `wasi:http`, while the request is being sent.
struct Streamed {
    body: WasiBody,
    /// The number of bytes that the guest may still write.
    left: u64,
    /// The number of bytes that the guest has yet to write, if the request has a `content-length` header.
    announced: Option<u64>,
    guest_returned: Pin<Box<WaitForCancellationFutureOwned>>,
    attempt_ended: CancellationToken,
    /// Whether `body` has reported its end, after which it must not be polled.
    has_ended: bool,
    replay: Replay,
}

impl Streamed {
    /// Yields what an earlier try has sent, and then what the guest writes.
    fn poll_frame(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        if let Some(frame) = self.replay.next_frame() {
            return Poll::Ready(Some(Ok(frame)));
        }
        if self.has_ended {
            return Poll::Ready(None);
        }
        let frame = ready!(self.poll_guest(cx));
        match &frame {
            Some(Ok(frame)) => self.replay.record(frame),
            // Another try would send the start of a broken body as if it were complete.
            Some(Err(_)) => self.replay.discard(),
            None => self.has_ended = true,
        }
        Poll::Ready(frame)
    }

    /// Fails if the guest can no longer finish the body, so that the server doesn't treat a partial body as complete.
    fn poll_guest(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        // Check whether the guest has returned before polling the body. In the other order, the guest could write more
        // and return in between, and a complete body would look abandoned.
        let has_returned = self.guest_returned.as_mut().poll(cx).is_ready();
        let is_abandoned = match Pin::new(&mut self.body).poll_frame(cx) {
            Poll::Ready(Some(frame)) => return Poll::Ready(Some(frame.and_then(|frame| self.admit(frame)))),
            // wasmtime also reports a clean end of the body when the guest's store is dropped. If the attempt has
            // already ended, the body therefore counts as abandoned.
            Poll::Ready(None) => self.attempt_ended.is_cancelled(),
            // The guest has returned and no data is left, so it never finished the body. The budget is checked because
            // tokio also returns `Pending` when a task has used up its cooperative budget, even if data is available.
            Poll::Pending if has_returned && has_budget_remaining() => true,
            Poll::Pending => return Poll::Pending,
        };
        if is_abandoned { Poll::Ready(Some(Err(Error::HttpProtocolError))) } else { Poll::Ready(None) }
    }

    fn admit(&mut self, frame: Frame<Bytes>) -> Result<Frame<Bytes>, Error> {
        if let Some(trailers) = frame.trailers_ref() {
            fields::check(trailers).map_err(|_| Error::HttpRequestTrailerSectionSize(None))?;
        }
        let len = frame.data_ref().map_or(0, |data| data.len() as u64);
        self.left = self.left.checked_sub(len).ok_or(Error::HttpRequestBodySize(Some(MAX_STREAMED)))?;
        self.announced = self.announced.map(|announced| announced.saturating_sub(len));
        Ok(frame)
    }
}

impl RequestBody {
    pub(super) fn whole(bytes: Bytes) -> Self {
        Self::new(Content::Whole { all: bytes.clone(), unsent: bytes })
    }

    /// Wraps the body of a `wasi:http` request.
    pub(super) fn streamed(request: Request<WasiBody>, policy: &HttpPolicy) -> Request<Self> {
        let announced = request.headers().get(CONTENT_LENGTH).and_then(|len| len.to_str().ok()?.parse().ok());
        let guest_returned = Box::pin(policy.guest_returned.clone().cancelled_owned());
        let attempt_ended = policy.attempt_ended.clone();
        let replay = Replay::new();
        let streamed = |body| Streamed {
            body,
            left: MAX_STREAMED,
            announced,
            guest_returned,
            attempt_ended,
            has_ended: false,
            replay,
        };
        request.map(|body| Self::new(Content::Streamed(Box::new(streamed(body)))))
    }

    fn new(content: Content) -> Self {
        let body = Self { content, upload: Upload::default() };
        body.upload.is_complete.store(body.is_exhausted(), Ordering::Release);
        body
    }

    /// Whether no more bytes can follow. hyper stops reading a body at `content-length`, without polling for its end.
    fn is_exhausted(&self) -> bool {
        match &self.content {
            Content::Streamed(streamed) if streamed.announced == Some(0) => !streamed.replay.has_frames(),
            _ => self.is_end_stream(),
        }
    }

    /// Returns the body at its start, for another try. Returns `None` if it is streamed, and is broken or too much of it
    /// has been sent.
    pub(super) fn rewound(mut self) -> Option<Self> {
        match &mut self.content {
            Content::Whole { all, unsent } => *unsent = all.clone(),
            Content::Streamed(streamed) => {
                if !streamed.replay.rewind() {
                    return None;
                }
            }
        }
        self.upload.is_complete.store(self.is_exhausted(), Ordering::Release);
        Some(self)
    }

    /// Frees what was kept for another try.
    pub(super) fn discard_copy(&mut self) {
        if let Content::Streamed(streamed) = &mut self.content {
            streamed.replay.discard();
        }
    }

    pub(super) fn upload(&self) -> Upload {
        self.upload.clone()
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        self.upload.dropped.cancel();
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        let frame = match &mut self.content {
            Content::Whole { unsent, .. } if unsent.is_empty() => None,
            Content::Whole { unsent, .. } => {
                let chunk = unsent.split_to(unsent.len().min(CHUNK));
                Some(Ok(Frame::data(chunk)))
            }
            Content::Streamed(streamed) => ready!(streamed.poll_frame(cx)),
        };
        if frame.is_none() || self.is_exhausted() {
            self.upload.is_complete.store(true, Ordering::Release);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        match &self.content {
            Content::Whole { unsent, .. } => unsent.is_empty(),
            Content::Streamed(streamed) => !streamed.replay.has_frames() && streamed.body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.content {
            Content::Whole { unsent, .. } => SizeHint::with_exact(unsent.len() as u64),
            Content::Streamed(streamed) => {
                let unwritten = streamed.body.size_hint().exact();
                unwritten.map(|len| SizeHint::with_exact(len + streamed.replay.queued_bytes())).unwrap_or_default()
            }
        }
    }
}
