//! Keeps a new version out of service until the registry's owner approves it.
//!
//! A plugin is often deployed together with its settings. The pause lets the daemon apply those settings first.

/// Whether a version that is ready to serve needs an [`Approval`] first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Approvals {
    /// The version serves at once.
    Automatic,
    /// The version becomes its type's [candidate](super::Entry::candidate), and the previous one keeps serving.
    Required,
}

/// An answer to a type's [candidate](super::Entry::candidate).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approval {
    /// The SHA-256 of the candidate.
    pub candidate: [u8; 32],
    /// Why the candidate may not serve yet, or `None` if it may. A later approval replaces this one.
    pub objection: Option<String>,
}
