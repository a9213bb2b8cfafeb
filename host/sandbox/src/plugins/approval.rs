//! Keeps a new version out of service until the registry's owner approves it.
//!
//! A plugin is often deployed together with its settings. The pause lets the daemon apply those settings first.

use super::admission::{Digest, Newest};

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

/// Why a type is still served by another version than the one in its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Upgrade {
    /// The file is being written or loaded, or is waiting for approval.
    Loading,
    /// The file doesn't load, or has been objected to.
    Stalled,
}

/// Whether a type switches to the version that its admission has chosen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Switch {
    Now,
    /// The admission has yet to decide about the newest version.
    AfterAdmission,
    AfterApproval,
    /// The version has been objected to, for this reason.
    Held(String),
}

/// Decides whether a type that needs approvals switches from the version `serving` to the version `chosen`.
pub(super) fn switch(serving: Option<Digest>, chosen: Digest, newest: &Newest, approval: Option<&Approval>) -> Switch {
    if serving == Some(chosen) {
        return Switch::Now;
    }
    match (newest, approval) {
        // A rollback must work whatever state the settings are in.
        (Newest::Refused(_), _) => Switch::Now,
        (Newest::Undecided, _) => Switch::AfterAdmission,
        (Newest::Admitted, Some(approval)) if approval.candidate == chosen => match &approval.objection {
            Some(reason) => Switch::Held(reason.clone()),
            None => Switch::Now,
        },
        (Newest::Admitted, _) => Switch::AfterApproval,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: Digest = [1; 32];
    const NEW: Digest = [2; 32];

    #[test]
    fn a_new_version_needs_an_approval_of_its_own() {
        let approved = |candidate| Approval { candidate, objection: None };
        for serving in [None, Some(OLD)] {
            assert_eq!(switch(serving, NEW, &Newest::Admitted, None), Switch::AfterApproval);
            assert_eq!(switch(serving, NEW, &Newest::Admitted, Some(&approved(OLD))), Switch::AfterApproval);
            assert_eq!(switch(serving, NEW, &Newest::Admitted, Some(&approved(NEW))), Switch::Now);
        }
    }

    #[test]
    fn an_objection_holds_a_new_version_but_not_a_rollback() {
        let objected = |candidate| Approval { candidate, objection: Some("no".to_owned()) };
        assert_eq!(switch(Some(OLD), NEW, &Newest::Admitted, Some(&objected(NEW))), Switch::Held("no".to_owned()));
        let quarantined = Newest::Refused("it crashes".to_owned());
        assert_eq!(switch(Some(NEW), OLD, &quarantined, Some(&objected(OLD))), Switch::Now);
    }
}
