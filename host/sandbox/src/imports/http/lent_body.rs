//! Lends a request body to a connection, so that it can be taken back for another try. hyper never returns a body that
//! it has begun to send.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use parking_lot::Mutex;
use wasmtime_wasi_http::Error;

use super::request_body::{RequestBody, Upload};

/// The body of one try. The connection has one clone, and the sender keeps another until the try has ended.
#[derive(Clone)]
pub(super) struct LentBody {
    /// `None` once the body has been taken back.
    body: Arc<Mutex<Option<RequestBody>>>,
    pub(super) upload: Upload,
}

impl LentBody {
    pub(super) fn new(body: RequestBody) -> Self {
        Self { upload: body.upload(), body: Arc::new(Mutex::new(Some(body))) }
    }

    /// Takes the body from the connection, and rewinds it. Returns `None` if it can't be sent again.
    pub(super) fn take_back(self) -> Option<RequestBody> {
        self.body.lock().take()?.rewound()
    }

    /// Leaves the body to the connection, because the server has begun to respond.
    pub(super) fn hand_over(self) {
        if let Some(body) = &mut *self.body.lock() {
            body.discard_copy();
        }
    }
}

impl Body for LentBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        match &mut *self.body.lock() {
            Some(body) => Pin::new(body).poll_frame(cx),
            None => Poll::Ready(Some(Err(Error::ConnectionTerminated))),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.lock().as_ref().is_some_and(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.body.lock().as_ref().map(Body::size_hint).unwrap_or_default()
    }
}
