//! Detects a read at the wrong position in a file that is open for appending.
//!
//! wasi-libc miscounts the position after an append. It also takes the end of such a file for the current position, so
//! merely asking for the position moves it there. No upstream report is known. The host sees neither the flag nor a
//! seek: only the file's streams, and the `stat` with which the library finds the end.

use std::sync::{Arc, Weak};

use thiserror::Error;

/// A read may have begun at another position than the guest meant. It ends the attempt.
#[derive(Debug, Error)]
#[error(
    "it read a file that it had opened for appending, and its C library may have lost the position; open the file twice"
)]
pub(super) struct MisplacedRead;

/// What a descriptor's calls show about its position.
#[derive(Default)]
pub(super) struct Appending {
    has_appended: bool,
    /// The appending stream. A seek closes it, so the position is at the end for as long as it is open.
    stream: Weak<()>,
    /// The size that a `stat` has found while the position may have been elsewhere than at the end.
    measured: Option<u64>,
    /// Whether a read has begun at an offset that is wrong if the descriptor appends.
    has_doubtful_read: bool,
    has_read: bool,
}

impl Appending {
    pub(super) fn stat(&mut self, size: u64) {
        if self.stream.strong_count() == 0 {
            self.measured = Some(size);
        }
    }

    /// Returns a token for a new appending stream to hold.
    pub(super) fn append(&mut self) -> Result<Arc<()>, MisplacedRead> {
        if self.has_doubtful_read {
            return Err(MisplacedRead);
        }
        let token = Arc::new(());
        *self = Self { has_appended: true, stream: Arc::downgrade(&token), has_read: self.has_read, ..Self::default() };
        Ok(token)
    }

    /// Checks a new stream that reads from `offset`. `is_writable` says whether the descriptor could append.
    pub(super) fn read(&mut self, offset: u64, is_writable: bool) -> Result<(), MisplacedRead> {
        let is_doubtful = offset > 0 && (self.measured.is_some() || self.stream.strong_count() > 0);
        // Nothing else explains a first read that is known to find nothing.
        let is_at_end = is_writable && !self.has_read && self.measured == Some(offset);
        self.has_read = true;
        self.has_doubtful_read |= is_doubtful;
        if is_doubtful && (self.has_appended || is_at_end) { Err(MisplacedRead) } else { Ok(()) }
    }
}
