//! Detects a read or write at an outdated position.
//!
//! An open file has one position in POSIX, but in WASI 0.2 each of its streams has its own. wasi-libc and the preview 1
//! adapter keep one stream for each direction until the next seek, and don't move one when the other is used. A guest
//! that reads, writes and reads again therefore gets the wrong bytes, or overwrites them. No upstream report is known.
//!
//! The host can't move the stream instead, because a guest that uses WASI directly may rely on their independence.
//! The exception is a reader that has reached the end of the file, for which WASI has no further use.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use thiserror::Error;

/// A stream was used after the file's other stream had moved on. It ends the attempt.
#[derive(Debug, Error)]
#[error(
    "it alternated between reading and writing an open file, and its C library or WASI adapter lost the position; \
     use `pread` and `pwrite`, or open the file twice"
)]
pub(super) struct LostPosition;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Read,
    Write,
}

/// A place in a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Offset(u64),
    /// Where an appending stream writes.
    End,
}

/// Where the latest transfer of a pair of streams ended, or `None` before the first one.
type Cursor = Mutex<Option<Place>>;

/// The position of one stream.
pub(super) struct Position {
    place: Place,
    cursor: Arc<Cursor>,
}

impl Position {
    /// A position that no other stream shares.
    pub(super) fn independent(place: Place) -> Self {
        Self { place, cursor: Arc::default() }
    }

    /// The offset of the stream's next transfer, or `None` if it appends.
    pub(super) fn offset(&self) -> Option<u64> {
        match self.place {
            Place::Offset(offset) => Some(offset),
            Place::End => None,
        }
    }

    /// Fails if the other stream has moved since this one was last used. An appending stream never fails.
    pub(super) fn check(&self) -> Result<(), LostPosition> {
        let has_fallen_behind = self.cursor.lock().is_some_and(|cursor| cursor != self.place);
        if has_fallen_behind && self.place != Place::End {
            return Err(LostPosition);
        }
        Ok(())
    }

    /// Records a transfer of `len` bytes.
    pub(super) fn advance(&mut self, len: usize) {
        if let Place::Offset(offset) = &mut self.place {
            *offset = offset.saturating_add(len as u64);
        }
        *self.cursor.lock() = Some(self.place);
    }

    /// Moves to where the latest transfer of either stream ended.
    pub(super) fn catch_up(&mut self) {
        self.place = self.cursor.lock().unwrap_or(self.place);
    }
}

/// The stream that was last opened on a descriptor.
#[derive(Default)]
pub(super) struct LastStream(Option<(Direction, Place, Weak<Cursor>)>);

impl LastStream {
    /// Returns the position of a new stream. It is paired with the last stream if that is still open, has the other
    /// direction, and stands where the new one starts. That is how a C library opens its second stream.
    pub(super) fn follow(&mut self, direction: Direction, place: Place) -> Position {
        let mut position = Position::independent(place);
        if let Some((last_direction, opened_at, cursor)) = &self.0
            && *last_direction != direction
            && let Some(cursor) = cursor.upgrade()
        {
            let mut stopped_at = cursor.lock();
            let stop = stopped_at.unwrap_or(*opened_at);
            if stop == place || stop == Place::End || place == Place::End {
                if place != Place::End {
                    *stopped_at = Some(place);
                }
                position.cursor = Arc::clone(&cursor);
            }
        }
        self.0 = Some((direction, place, Arc::downgrade(&position.cursor)));
        position
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_that_were_opened_for_different_purposes_are_independent() {
        for (read_first, write_at) in [(None, 8), (Some(4), 0), (Some(4), 8)] {
            let mut last = LastStream::default();
            let mut reader = last.follow(Direction::Read, Place::Offset(0));
            if let Some(len) = read_first {
                reader.advance(len);
            }
            let mut writer = last.follow(Direction::Write, Place::Offset(write_at));
            for _ in 0..2 {
                reader.check().unwrap();
                reader.advance(4);
                writer.check().unwrap();
                writer.advance(3);
            }
        }
    }
}
