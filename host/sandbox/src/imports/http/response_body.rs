//! The body of a response, limited in size and in the pause between two chunks.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http::StatusCode;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use tokio::task::JoinHandle;
use tokio::time::{Sleep, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::backpressure::ReadGate;
use super::errors::SendError;
use super::fields;
use super::policy::HttpPolicy;
use super::pool::Checkout;
use crate::grants::origin::Origin;
use crate::imports::open_connections::OpenConnection;

/// The body of an incoming response. Reading it to the end returns the connection to the pool, and dropping it earlier
/// closes the connection.
pub(crate) struct ResponseBody {
    incoming: Incoming,
    status: StatusCode,
    origin: Origin,
    policy: Arc<HttpPolicy>,
    gate: ReadGate,
    /// The number of bytes that `max_response` still allows.
    left: u64,
    /// How long the server may be silent between two chunks.
    max_silence: Duration,
    /// The timer for the server's silence. It runs only while the guest waits, so the time that the guest spends
    /// processing a chunk doesn't count.
    waiting: Option<Pin<Box<Sleep>>>,
    /// The connection, and its place among the attempt's open connections. `None` once the body has ended or failed.
    connection: Option<(Checkout, OpenConnection)>,
    /// Finishes sending the request, if the server responded with 2xx before receiving all of it.
    upload: Option<JoinHandle<()>>,
}

impl ResponseBody {
    pub(super) fn new(
        incoming: Incoming,
        status: StatusCode,
        origin: Origin,
        policy: Arc<HttpPolicy>,
        max_silence: Duration,
        connection: (Checkout, OpenConnection),
    ) -> Self {
        let gate = connection.0.gate();
        let left = policy.max_response as u64;
        let mut body = Self {
            incoming,
            status,
            origin,
            policy,
            gate,
            left,
            max_silence,
            waiting: None,
            connection: Some(connection),
            upload: None,
        };
        if body.incoming.is_end_stream() {
            body.end();
        }
        body
    }

    /// Reads the whole body. If the status is 2xx, also waits until the whole request has been sent.
    pub(crate) async fn read_to_end(mut self) -> Result<Bytes, SendError> {
        let mut bytes = Vec::new();
        // Copy each chunk into `bytes` instead of keeping the chunks, because even a one-byte chunk would keep the
        // connection's whole read buffer allocated.
        while let Some(frame) = self.frame().await {
            bytes.extend_from_slice(&frame?.into_data().unwrap_or_default());
        }
        if let Some(upload) = self.upload {
            _ = AbortOnDropHandle::new(upload).await;
        }
        Ok(bytes.into())
    }

    fn too_large(&mut self) -> SendError {
        self.connection = None;
        let error = SendError::response_too_large(&self.origin, self.policy.max_response as u64);
        self.policy.log(&error);
        error
    }

    fn end(&mut self) {
        let Some((checkout, slot)) = self.connection.take() else { return };
        self.gate.end_response();
        if checkout.upload.is_complete() || !self.status.is_success() {
            checkout.check_in();
            return;
        }

        // The server responded with 2xx before it had the whole request body. Keep sending, because closing the
        // connection now would truncate a request that the guest believes was delivered.
        let attempt_ended = self.policy.attempt_ended.clone();
        self.upload = Some(self.policy.uploads.spawn(async move {
            attempt_ended.run_until_cancelled(checkout.upload.ended()).await;
            checkout.check_in();
            drop(slot);
        }));
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = SendError;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, SendError>>> {
        // An announced length is refused here rather than with the head, so that the guest still learns the status.
        if self.incoming.size_hint().lower() > self.left {
            return Poll::Ready(Some(Err(self.too_large())));
        }
        let Poll::Ready(frame) = Pin::new(&mut self.incoming).poll_frame(cx) else {
            self.gate.drained();
            let max_silence = self.max_silence;
            ready!(self.waiting.get_or_insert_with(|| Box::pin(sleep(max_silence))).as_mut().poll(cx));
            self.connection = None;
            return Poll::Ready(Some(Err(SendError::silence(&self.origin))));
        };
        self.waiting = None;

        let Some(frame) = frame else {
            self.end();
            return Poll::Ready(None);
        };
        let frame = match frame {
            Ok(frame) => frame,
            Err(error) => {
                self.connection = None;
                return Poll::Ready(Some(Err(SendError::hyper(&error, &self.origin))));
            }
        };

        if frame.trailers_ref().is_some_and(|trailers| fields::check(trailers).is_err()) {
            self.connection = None;
            return Poll::Ready(Some(Err(SendError::response_fields_too_large(&self.origin))));
        }
        let len = frame.data_ref().map_or(0, |data| data.len() as u64);
        let Some(left) = self.left.checked_sub(len) else { return Poll::Ready(Some(Err(self.too_large()))) };
        self.left = left;

        if self.incoming.is_end_stream() {
            self.end();
        }
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }
}
