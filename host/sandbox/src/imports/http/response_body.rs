//! The body of a response, limited in size and in the pause between two chunks.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use tokio::time::{Sleep, sleep};

use super::errors::SendError;
use super::metered::Meter;
use super::policy::HttpPolicy;
use super::pool::Lease;
use crate::grants::origin::Origin;
use crate::imports::open_connections::OpenConnection;

/// A body that is being received. Its connection goes back to the pool at its end; if it is dropped before, the connection
/// closes.
pub(crate) struct ResponseBody {
    incoming: Incoming,
    origin: Origin,
    policy: Arc<HttpPolicy>,
    meter: Meter,
    left: u64,
    pause: Duration,
    /// Set while the guest waits for bytes. The time it takes to process them doesn't count.
    waiting: Option<Pin<Box<Sleep>>>,
    used: Option<(Lease, OpenConnection)>,
}

impl ResponseBody {
    pub(super) fn new(
        incoming: Incoming,
        origin: Origin,
        policy: Arc<HttpPolicy>,
        pause: Duration,
        used: (Lease, OpenConnection),
    ) -> Result<Self, SendError> {
        let (meter, left) = (used.0.meter(), policy.max_response as u64);
        let mut body = Self { incoming, origin, policy, meter, left, pause, waiting: None, used: Some(used) };
        if body.incoming.size_hint().lower() > left {
            return Err(body.too_large());
        }
        if body.incoming.is_end_stream() {
            body.end();
        }
        Ok(body)
    }

    fn too_large(&mut self) -> SendError {
        self.used = None;
        let error = SendError::response_too_large(&self.origin, self.policy.max_response as u64);
        self.policy.log(&error);
        error
    }

    fn end(&mut self) {
        if let Some((lease, _slot)) = self.used.take() {
            lease.check_in();
        }
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = SendError;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, SendError>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.incoming).poll_frame(cx) else {
            self.meter.drained();
            let pause = self.pause;
            ready!(self.waiting.get_or_insert_with(|| Box::pin(sleep(pause))).as_mut().poll(cx));
            self.used = None;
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
                self.used = None;
                return Poll::Ready(Some(Err(SendError::hyper(&error, &self.origin))));
            }
        };
        let len = frame.data_ref().map_or(0, Bytes::len);
        self.meter.consumed(len);
        let Some(left) = self.left.checked_sub(len as u64) else { return Poll::Ready(Some(Err(self.too_large()))) };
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
