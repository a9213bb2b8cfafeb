//! Decides which versions of a plugin may serve a type: any version, a pinned one, or those that are passed to
//! `Registry::admit`.

/// SHA-256 of a plugin file.
pub(super) type Digest = [u8; 32];

/// Which versions of its file may serve a type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Admission {
    /// Any version that loads.
    #[default]
    Every,
    /// Only the version with this SHA-256.
    Pinned([u8; 32]),
    /// The versions passed to [`Registry::admit`](super::Registry::admit). Until then, the previous version keeps
    /// serving.
    Named,
}

/// The versions that may serve a type with [`Admission::Named`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    /// SHA-256 of the newest version that was known when this was decided.
    pub newest: [u8; 32],
    /// The SHA-256 of each version that may serve, in order of preference. The first that loads is used.
    pub versions: Vec<[u8; 32]>,
    /// Why the newest version isn't in `versions`, if it was refused.
    pub refusal: Option<String>,
}

impl Admitted {
    /// Returns a decision that admits only `version`.
    pub(super) fn only(version: Digest) -> Self {
        Self { newest: version, versions: vec![version], refusal: None }
    }
}

/// The versions that may currently serve a type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Choice {
    /// The versions that may serve, the preferred one first.
    pub(super) versions: Vec<Digest>,
    pub(super) newest: Newest,
}

/// Whether the newest version may serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Newest {
    Admitted,
    /// `Registry::admit` hasn't been called with a decision about this version yet.
    Undecided,
    /// The version may not serve, for this reason.
    Refused(String),
}

impl Admission {
    /// Decides which versions may serve a type whose file contains the version `newest`.
    pub(super) fn choose(self, newest: Digest, admitted: Option<&Admitted>) -> Choice {
        match (self, admitted) {
            (Self::Every, _) => Choice { versions: vec![newest], newest: Newest::Admitted },
            (Self::Pinned(pinned), _) if pinned == newest => {
                Choice { versions: vec![newest], newest: Newest::Admitted }
            }
            (Self::Pinned(pinned), _) => {
                Choice { versions: vec![pinned], newest: Newest::Refused(not_pinned(newest, pinned)) }
            }
            (Self::Named, None) => Choice { versions: Vec::new(), newest: Newest::Undecided },
            (Self::Named, Some(admitted)) => {
                let decision = if admitted.newest != newest {
                    Newest::Undecided
                } else if let Some(refusal) = &admitted.refusal {
                    Newest::Refused(refusal.clone())
                } else {
                    Newest::Admitted
                };
                Choice { versions: admitted.versions.clone(), newest: decision }
            }
        }
    }
}

/// Returns the message for a version that isn't the pinned one.
pub fn not_pinned(found: [u8; 32], pinned: [u8; 32]) -> String {
    let found = hex::encode(found);
    let pinned = hex::encode(pinned);
    format!("its digest is sha256:{found}, but the settings pin sha256:{pinned}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: Digest = [1; 32];
    const NEW: Digest = [2; 32];

    #[test]
    fn a_pinned_type_is_served_by_the_pinned_version_alone() {
        assert_eq!(Admission::Pinned(NEW).choose(NEW, None).newest, Newest::Admitted);
        let choice = Admission::Pinned(OLD).choose(NEW, None);
        assert_eq!(choice.versions, [OLD]);
        let Newest::Refused(reason) = choice.newest else { panic!("{choice:?}") };
        assert!(reason.contains(&hex::encode(OLD)) && reason.contains(&hex::encode(NEW)), "{reason}");
    }

    #[test]
    fn the_version_before_serves_until_the_newest_is_decided_about() {
        let before = Admitted::only(OLD);
        let choice = Admission::Named.choose(NEW, Some(&before));
        assert_eq!(choice, Choice { versions: vec![OLD], newest: Newest::Undecided });
        assert_eq!(Admission::Named.choose(NEW, None).versions, [[0; 32]; 0]);
        let refused = Admitted { newest: NEW, refusal: Some("it crashes".to_owned()), ..before };
        assert_eq!(Admission::Named.choose(NEW, Some(&refused)).newest, Newest::Refused("it crashes".to_owned()));
        assert_eq!(Admission::Every.choose(NEW, Some(&refused)).versions, [NEW]);
    }
}
