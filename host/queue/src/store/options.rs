//! Options for opening a store that apply to every backend.

/// The kinds of failure that an acknowledged write survives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// Writes survive a power failure.
    Full,
    /// Writes survive a process crash, but not necessarily a power failure.
    Normal,
}

/// Whether opening a store may create the queue, and whether the store may write to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Creates the tables if needed and, on SQLite, the file.
    Create,
    /// Fails if the queue does not exist.
    Existing,
    /// Like [`Existing`](Self::Existing), but needs only read access. Every write fails.
    ReadOnly,
}
