//! Limits how much one transaction deletes, so that deleting always frees room.
//!
//! Deleted data is overwritten, and that takes as much space in the log as the data had. A job that is larger than the
//! room for the log is deleted without being overwritten. Its pages are then given back to the file system.

use std::cell::Cell;

use rusqlite::{Connection, Result};

use crate::sqlite::files::db_files::{DbFiles, MAX_BATCH};

/// What the current transaction has deleted.
#[derive(Default)]
pub(crate) struct Deletions<'f> {
    /// `None` unless this is the writer's connection.
    files: Option<&'f DbFiles>,
    /// An upper bound on the size of the database when the transaction began.
    size: Cell<u64>,
    /// How many more bytes the transaction may delete. `None` until its first deletion.
    left: Cell<Option<u64>>,
    skips_overwriting: Cell<bool>,
}

impl<'f> Deletions<'f> {
    pub(crate) fn of(files: &'f DbFiles) -> Self {
        Self { files: Some(files), ..Self::default() }
    }

    /// Implements [`Tx::reserve_for_deletion`](crate::sql::Tx::reserve_for_deletion).
    pub(crate) fn reserve(&self, connection: &Connection, bytes: u64) -> Result<bool> {
        let Some(files) = self.files else { return Ok(true) };
        if let Some(left) = self.left.get() {
            self.left.set(Some(left.saturating_sub(bytes)));
            return Ok(bytes <= left);
        }

        let room = files.room_for_log(self.size.get());
        self.left.set(Some(room.min(MAX_BATCH).saturating_sub(bytes)));
        if bytes > room {
            self.skips_overwriting.set(true);
            files.set_has_deleted_data(true);
            connection.pragma_update(None, "secure_delete", "FAST")?;
        }
        Ok(true)
    }

    pub(crate) fn note_no_free_pages(&self) {
        if let Some(files) = self.files {
            files.set_has_deleted_data(false);
        }
    }

    /// Prepares for a new transaction on a database of at most `size` bytes.
    pub(crate) fn reset(&self, connection: &Connection, size: u64) -> Result<()> {
        self.size.set(size);
        self.left.set(None);
        if self.skips_overwriting.get() {
            connection.pragma_update(None, "secure_delete", true)?;
            self.skips_overwriting.set(false);
        }
        Ok(())
    }
}
