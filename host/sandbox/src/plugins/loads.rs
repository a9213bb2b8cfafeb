//! Counts the results of plugin loads since the daemon started, for metrics.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::pin::Digest;
use super::state::State;

/// The result of loading a type's new file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoadResult {
    /// The file is the first version to serve the type.
    Loaded,
    /// The file replaced the active version.
    Reloaded,
    /// The file doesn't load.
    Failed,
    /// The file loads, but isn't the pinned version.
    Refused,
}

impl LoadResult {
    /// Returns the result's name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Loaded => "loaded",
            Self::Reloaded => "reloaded",
            Self::Failed => "failed",
            Self::Refused => "refused",
        }
    }

    /// Returns the `LoadResult` to count when a job type's entry in the registry is updated.
    ///
    /// The arguments describe the type before and after the update, each as the state of its plugin file and the digest
    /// of its active version. Returns `None` if no different version has become active, and the file hasn't entered a
    /// new broken or refused state.
    fn of(old: Option<(&State, Option<Digest>)>, (state, serving): (&State, Option<Digest>)) -> Option<Self> {
        let before = old.and_then(|(_, serving)| serving);
        let is_replaced = serving.is_some() && serving != before;
        let is_new_state = old.is_none_or(|(old, _)| old != state);
        match state {
            State::Broken(_) if is_new_state => Some(Self::Failed),
            State::Refused(_) if is_new_state => Some(Self::Refused),
            _ if is_replaced && before.is_some() => Some(Self::Reloaded),
            _ if is_replaced => Some(Self::Loaded),
            _ => None,
        }
    }
}

/// The number of loads, by job type and result.
#[derive(Debug, Default)]
pub(super) struct LoadCounts(Mutex<BTreeMap<(String, LoadResult), u64>>);

impl LoadCounts {
    pub(super) fn count(&self, job_type: &str, old: Option<(&State, Option<Digest>)>, new: (&State, Option<Digest>)) {
        if let Some(result) = LoadResult::of(old, new) {
            *self.0.lock().entry((job_type.to_owned(), result)).or_default() += 1;
        }
    }

    pub(super) fn all(&self) -> BTreeMap<(String, LoadResult), u64> {
        self.0.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_of_what_serves_has_its_result() {
        let one = Some([1; 32]);
        let two = Some([2; 32]);
        let serving = &State::Serving;
        let compiling = &State::Compiling;
        let broken = &State::Broken("b".into());
        let refused = &State::Refused("r".into());
        for (old, new, expected) in [
            (None, (compiling, None), None),
            (Some((compiling, None)), (serving, one), Some(LoadResult::Loaded)),
            (Some((serving, one)), (compiling, one), None),
            (Some((compiling, one)), (serving, two), Some(LoadResult::Reloaded)),
            (Some((compiling, one)), (serving, one), None),
            (Some((compiling, one)), (broken, one), Some(LoadResult::Failed)),
            (Some((refused, one)), (refused, one), None),
            (Some((compiling, one)), (refused, one), Some(LoadResult::Refused)),
            (Some((serving, two)), (refused, None), Some(LoadResult::Refused)),
        ] {
            assert_eq!(LoadResult::of(old, new), expected, "{old:?} {new:?}");
        }
    }
}
