//! Interprets the state of the write-ahead log and decides when a checkpoint is needed. Does no I/O.

use std::fmt;

use rusqlite::{Result, Row};

/// Measures the log without changing it. That takes about 2 µs.
pub(crate) const MEASURE: &str = "PRAGMA wal_checkpoint(NOOP)";

/// Copies as many pages from the log to the database as it can without waiting for readers or writers.
pub(crate) const CHECKPOINT: &str = "PRAGMA wal_checkpoint(PASSIVE)";

/// Checkpoints everything and empties the log. Returns without doing so if a reader or a writer uses it.
pub(crate) const TRUNCATE: &str = "PRAGMA wal_checkpoint(TRUNCATE)";

/// A checkpoint is worthwhile once this many pages (4 MB) are waiting for one. This is SQLite's default.
const CHECKPOINT_THRESHOLD: u32 = 1000;

/// A log with this many pages hasn't been reset for a while. SQLite resets only a fully checkpointed log, so from here
/// on even a small checkpoint is worthwhile.
const OVERDUE: u32 = 4 * CHECKPOINT_THRESHOLD;

/// If more pages than this (16 MB) are waiting, the writer leaves the checkpoint to the checkpoint thread. On a busy
/// disk, such a large checkpoint would stall the writer for a tenth of a second.
const LARGE: u32 = 4 * CHECKPOINT_THRESHOLD;

/// The writer checkpoints up to `LARGE` pages itself, plus the pages that were written since the log was last measured.
/// This is the upper limit (256 MiB) on those additional pages.
const MAX_BURST: u32 = 65_536;

/// The size of the log, in pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WalSize {
    length: u32,
    checkpointed: u32,
}

/// What to do about the log after a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckpointAdvice {
    /// A checkpoint isn't worthwhile yet.
    Wait,
    /// The writer checkpoints.
    Checkpoint,
    /// The checkpoint thread takes over.
    Delegate,
}

impl WalSize {
    /// Reads the row that `PRAGMA wal_checkpoint` returns.
    pub(crate) fn read(row: &Row<'_>) -> Result<Self> {
        let pages = |column| row.get(column).map(|pages: i64| u32::try_from(pages).unwrap_or(0));
        Ok(Self { length: pages(1)?, checkpointed: pages(2)? })
    }

    #[cfg(test)]
    pub(crate) const fn new(length: u32, checkpointed: u32) -> Self {
        Self { length, checkpointed }
    }

    /// Whether the log has no committed pages.
    const fn is_empty(self) -> bool {
        self.length == 0
    }

    /// Whether more pages are checkpointed than in `before`.
    pub(crate) const fn is_further_than(self, before: Self) -> bool {
        self.checkpointed > before.checkpointed
    }

    /// Returns whether the whole log is checkpointed.
    pub(crate) const fn is_complete(self) -> bool {
        self.left() == 0
    }

    /// Pages that are not in the database yet.
    const fn left(self) -> u32 {
        self.length.saturating_sub(self.checkpointed)
    }

    /// Returns how many pages were written to the log since `before`. The result may be too low if the log was
    /// checkpointed or reset in between.
    fn pages_since(self, before: Self) -> u32 {
        self.length.saturating_sub(before.length).max(self.left().saturating_sub(before.left()))
    }

    pub(crate) const fn is_large(self) -> bool {
        self.left() > LARGE
    }

    /// Decides what to do after a commit. `before` is the size of the log when it was last measured.
    ///
    /// Pages written since `before` don't count towards a large backlog, because checkpointing them takes only about as
    /// long as writing them did. If the writer left them to the checkpoint thread and kept writing, the log would never
    /// be fully checkpointed, and so never be reset.
    pub(crate) fn advice(self, before: Option<Self>) -> CheckpointAdvice {
        let new = before.map_or(0, |before| self.pages_since(before)).min(MAX_BURST);
        let worth_it = if self.length >= OVERDUE { CHECKPOINT_THRESHOLD / 10 } else { CHECKPOINT_THRESHOLD };
        match self.left() {
            left if left > LARGE + new => CheckpointAdvice::Delegate,
            left if left >= worth_it => CheckpointAdvice::Checkpoint,
            _ => CheckpointAdvice::Wait,
        }
    }
}

impl fmt::Display for WalSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} pages left", self.left(), self.length)
    }
}

/// The properties of the log that a finished checkpoint changes. Comparing two states shows whether one has run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogState {
    pub(crate) size: WalSize,
    /// The first salt in the log's header, or `None` if there is no header. Each restart of the log adds one to it or
    /// replaces it with a random number.
    pub(crate) salt: Option<u32>,
}

impl LogState {
    /// Whether a checkpoint may have written to the database between `before` and now.
    ///
    /// A finished checkpoint is missed only if a fully checkpointed log was extended, checkpointed and restarted in
    /// between.
    pub(crate) fn shows_a_checkpoint_since(self, before: Self) -> bool {
        let Some(salt_before) = before.salt else { return before != self };
        let Some(salt) = self.salt else { return before != self };
        // The new salt is written a moment after a restart, so a shorter log with the old salt also counts as
        // restarted.
        let is_restarted_once =
            salt == salt_before.wrapping_add(1) || (salt == salt_before && self.size.length < before.size.length);
        if !is_restarted_once {
            return salt != salt_before || self.size.checkpointed != before.size.checkpointed;
        }
        // A restart normally implies a checkpoint. The exception is a log whose pages were all checkpointed already: it
        // can restart without one, so only newly checkpointed pages count.
        if before.size.is_complete() && !before.size.is_empty() {
            return self.size.checkpointed != 0;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_writer_checkpoints_what_is_worth_it_and_delegates_what_is_large() {
        let advice = |length, checkpointed| WalSize::new(length, checkpointed).advice(None);
        assert_eq!(advice(999, 0), CheckpointAdvice::Wait);
        assert_eq!(advice(1000, 0), CheckpointAdvice::Checkpoint);
        assert_eq!(advice(1999, 1000), CheckpointAdvice::Wait, "a reader kept the log from being reset");
        assert_eq!(advice(4100, 4000), CheckpointAdvice::Checkpoint, "overdue");
        assert_eq!(advice(4000, 0), CheckpointAdvice::Checkpoint);
        assert_eq!(advice(4001, 0), CheckpointAdvice::Delegate);
        assert_eq!(advice(1_000_000, 998_000), CheckpointAdvice::Checkpoint, "the thread has done most of it");
    }

    #[test]
    fn a_restart_implies_a_checkpoint_if_the_logs_first_transaction_was_in_progress() {
        let state = |length, salt| LogState { size: WalSize::new(length, 0), salt: Some(salt) };
        assert!(state(6, 8).shows_a_checkpoint_since(state(0, 7)));
        assert!(!state(6, 7).shows_a_checkpoint_since(state(0, 7)));
    }

    #[test]
    fn the_writer_checkpoints_a_burst_but_not_what_has_piled_up() {
        let advice = |before, length| WalSize::new(length, 0).advice(Some(WalSize::new(before, 0)));
        assert_eq!(advice(900, 20_000), CheckpointAdvice::Checkpoint);
        assert_eq!(advice(20_000, 20_100), CheckpointAdvice::Delegate, "a reader has blocked checkpoints");
        assert_eq!(advice(0, 1_000_000), CheckpointAdvice::Delegate, "a huge transaction");
        let caught_up = WalSize::new(30_000, 20_000).advice(Some(WalSize::new(20_000, 10_000)));
        assert_eq!(caught_up, CheckpointAdvice::Checkpoint, "the thread has done all but the last transaction");
    }
}
