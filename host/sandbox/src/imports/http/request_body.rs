//! The body of a request: whole, or streamed by the guest and limited in size.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use tokio_util::sync::CancellationToken;
use wasmtime_wasi_http::{Error, WasiBody};

use super::fields;

/// Bytes of the body of one streamed request.
const MAX_STREAMED: u64 = 256 << 20;

/// Bytes of a whole body that are handed to the connection at once.
const CHUNK: usize = 64 << 10;

/// A body that is sent.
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
    /// What is left of it.
    Whole(Bytes),
    Streamed {
        body: WasiBody,
        left: u64,
    },
}

impl RequestBody {
    pub(super) fn whole(bytes: Bytes) -> Self {
        Self::new(Content::Whole(bytes))
    }

    pub(super) fn streamed(body: WasiBody) -> Self {
        Self::new(Content::Streamed { body, left: MAX_STREAMED })
    }

    fn new(content: Content) -> Self {
        let body = Self { content, upload: Upload::default() };
        body.upload.is_complete.store(body.is_end_stream(), Ordering::Release);
        body
    }

    /// The same body for a second try; `None` if it is streamed. Call it before the body is sent.
    pub(super) fn again(&self) -> Option<Self> {
        match &self.content {
            Content::Whole(bytes) => Some(Self::whole(bytes.clone())),
            Content::Streamed { body, .. } => body.is_end_stream().then(|| Self::whole(Bytes::new())),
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
            Content::Whole(bytes) if bytes.is_empty() => None,
            Content::Whole(bytes) => {
                let chunk = bytes.split_to(bytes.len().min(CHUNK));
                Some(Ok(Frame::data(chunk)))
            }
            Content::Streamed { body, left } => ready!(Pin::new(body).poll_frame(cx)).map(|frame| {
                let frame = frame?;
                if let Some(trailers) = frame.trailers_ref() {
                    fields::check(trailers).map_err(|_| Error::HttpRequestTrailerSectionSize(None))?;
                }
                let len = frame.data_ref().map_or(0, |data| data.len() as u64);
                *left = left.checked_sub(len).ok_or(Error::HttpRequestBodySize(Some(MAX_STREAMED)))?;
                Ok(frame)
            }),
        };
        if frame.is_none() || self.is_end_stream() {
            self.upload.is_complete.store(true, Ordering::Release);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        match &self.content {
            Content::Whole(bytes) => bytes.is_empty(),
            Content::Streamed { body, .. } => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.content {
            Content::Whole(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Content::Streamed { body, .. } => body.size_hint(),
        }
    }
}
