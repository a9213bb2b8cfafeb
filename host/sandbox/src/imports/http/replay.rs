//! A copy of what has been sent of a streamed request body, because the guest can't write it a second time.

use std::collections::VecDeque;

use bytes::Bytes;
use http::HeaderMap;
use http_body::Frame;

use crate::imports::host_memory::{CHUNK, OPEN_REQUEST};

/// The maximum size of the copy, in bytes. The copy and the frames that are made from it use the memory that the request
/// has for its response, which hasn't begun yet.
const MAX_COPY: usize = OPEN_REQUEST / 2;

/// Records the frames of a body, and yields them again after a rewind.
pub(super) struct Replay {
    /// Every frame that the guest has written, or `None` once the body can't be sent again.
    copy: Option<Recorded>,
    /// The frames that the current try has to send before it takes new ones from the guest.
    queued: VecDeque<Frame<Bytes>>,
}

#[derive(Default)]
struct Recorded {
    /// One buffer, because many tiny chunks take far more memory than their byte count.
    data: Vec<u8>,
    trailers: Option<HeaderMap>,
}

impl Replay {
    pub(super) fn new() -> Self {
        Self { copy: Some(Recorded::default()), queued: VecDeque::new() }
    }

    /// Adds a frame from the guest to the copy, or discards the copy if it would become too large.
    pub(super) fn record(&mut self, frame: &Frame<Bytes>) {
        let Some(copy) = &mut self.copy else { return };
        match frame.data_ref() {
            Some(data) if copy.data.len() + data.len() > MAX_COPY => self.discard(),
            Some(data) => copy.data.extend_from_slice(data),
            None => copy.trailers = frame.trailers_ref().cloned(),
        }
    }

    /// Frees the copy. The current try still gets its queued frames.
    pub(super) fn discard(&mut self) {
        self.copy = None;
    }

    /// Queues all recorded frames. Returns false if the copy has been discarded.
    pub(super) fn rewind(&mut self) -> bool {
        let Some(copy) = &self.copy else { return false };
        self.queued.clear();
        self.queued.extend(copy.data.chunks(CHUNK).map(|chunk| Frame::data(Bytes::copy_from_slice(chunk))));
        self.queued.extend(copy.trailers.clone().map(Frame::trailers));
        true
    }

    pub(super) fn next_frame(&mut self) -> Option<Frame<Bytes>> {
        self.queued.pop_front()
    }

    pub(super) fn has_frames(&self) -> bool {
        !self.queued.is_empty()
    }

    /// Returns the number of bytes in the queued frames.
    pub(super) fn queued_bytes(&self) -> u64 {
        self.queued.iter().filter_map(Frame::data_ref).map(|data| data.len() as u64).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn data(bytes: &[u8]) -> Frame<Bytes> {
        Frame::data(Bytes::copy_from_slice(bytes))
    }

    #[test]
    fn every_rewind_starts_at_the_first_byte_and_ends_with_the_trailers() {
        let trailers = HeaderMap::from_iter([(http::header::ETAG, http::HeaderValue::from_static("1"))]);
        let mut replay = Replay::new();
        for frame in [data(b"one "), data(b"two"), Frame::trailers(trailers.clone())] {
            replay.record(&frame);
        }
        for _ in 0..2 {
            assert!(replay.rewind());
            assert_eq!(replay.next_frame().unwrap().into_data().unwrap(), "one two");
        }
        assert_eq!(replay.next_frame().unwrap().into_trailers().unwrap(), trailers);
        assert!(!replay.has_frames());
    }

    #[test]
    fn a_body_beyond_the_limit_cannot_be_rewound() {
        let mut replay = Replay::new();
        replay.record(&data(&vec![0; MAX_COPY]));
        assert!(replay.rewind());
        replay.record(&data(b"x"));
        assert!(!replay.rewind());
    }
}
