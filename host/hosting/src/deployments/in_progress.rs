//! Tracks the releases that a daemon is working on, so that each knows whether a later one concerns the same types.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// The releases in progress. Each is forgotten when its [`InProgress`] is dropped.
#[derive(Default)]
pub(super) struct ReleasesInProgress(Mutex<Vec<Weak<InProgress>>>);

/// One release that has begun, and hasn't been stored or refused yet.
pub(super) struct InProgress {
    job_types: BTreeSet<String>,
    is_overtaken: AtomicBool,
}

impl ReleasesInProgress {
    /// Adds a release, which overtakes each earlier one that has one of its `job_types`.
    pub(super) fn begin(&self, job_types: BTreeSet<String>) -> Arc<InProgress> {
        let mut releases = self.0.lock();
        releases.retain(|release| release.strong_count() > 0);
        for earlier in releases.iter().filter_map(Weak::upgrade) {
            if !earlier.job_types.is_disjoint(&job_types) {
                earlier.is_overtaken.store(true, Ordering::Relaxed);
            }
        }
        let release = Arc::new(InProgress { job_types, is_overtaken: AtomicBool::new(false) });
        releases.push(Arc::downgrade(&release));
        release
    }
}

impl InProgress {
    /// Returns whether a release of one of the same types has begun since, even one that has changed nothing.
    pub(super) fn is_overtaken(&self) -> bool {
        self.is_overtaken.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_release_of_the_same_type_overtakes() {
        let releases = ReleasesInProgress::default();
        let begin = |names: &[&str]| releases.begin(names.iter().map(|name| (*name).to_owned()).collect());
        let first = begin(&["a", "b"]);
        let unrelated = begin(&["c"]);
        let last = begin(&["b"]);
        assert_eq!([&first, &unrelated, &last].map(|release| release.is_overtaken()), [true, false, false]);
    }
}
