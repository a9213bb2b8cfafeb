//! Tracks whether a daemon still has a session. The server ends the session when the process exits for any reason.
//!
//! A lost session doesn't prove that the daemon is dead: the network may have failed, and its leases remain valid. It
//! therefore affects only what commands such as `jobq status` show.

/// The first half of the lock's key. The statement that lists daemons looks for the same number.
const LOCK_CLASS: i32 = 1_785_684_598;

/// The key of a lock that a session holds, and that is written to the daemon's row. Chosen at random for each store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SessionKey(i32);

impl SessionKey {
    pub(crate) fn random() -> Self {
        Self(fastrand::i32(0..))
    }

    /// For the column `session_key`.
    pub(crate) fn number(self) -> i64 {
        self.0.into()
    }

    /// Takes the lock until the session ends.
    pub(crate) fn lock(self) -> String {
        format!("SELECT pg_advisory_lock_shared({LOCK_CLASS}, {})", self.0)
    }
}
