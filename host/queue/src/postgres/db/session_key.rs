//! Tracks whether a daemon still has a session. The server ends the session when the process exits for any reason.
//!
//! A lost session doesn't prove that the daemon is dead: the network may have failed, and its leases remain valid. It
//! therefore affects only what commands such as `jobq status` show.

/// A daemon's session holds an advisory lock to show that it is alive. This is the first of the lock's two keys, and is
/// the same for all daemons. `DAEMONS` in `ops/fleet/daemons.rs` looks for it, and must use the same number.
const LOCK_CLASS: i32 = 1_785_684_598;

/// The second key of the advisory lock that a daemon's session holds. It is chosen at random for each store, and
/// written to the daemon's row so that other processes can look for the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SessionKey(i32);

impl SessionKey {
    pub(crate) fn random() -> Self {
        Self(fastrand::i32(0..))
    }

    /// Returns the value to store in the `session_key` column.
    pub(crate) fn number(self) -> i64 {
        self.0.into()
    }

    /// Returns the statement that takes the lock, which is held until the session ends.
    pub(crate) fn lock(self) -> String {
        format!("SELECT pg_advisory_lock_shared({LOCK_CLASS}, {})", self.0)
    }
}
