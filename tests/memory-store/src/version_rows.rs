//! Stores plugin versions, and the attempts to refund if a version is quarantined.

use std::collections::BTreeMap;

use jobq_queue::policy::trial::SpentAttempts;
use jobq_queue::{Digest, JobRef, VersionRecord};

/// The plugin versions of all types. Both maps are keyed by job type and digest.
#[derive(Clone, Debug, Default)]
pub(crate) struct Versions {
    pub(crate) records: BTreeMap<(String, Digest), VersionRecord>,
    pub(crate) spent: BTreeMap<(String, Digest), BTreeMap<JobRef, SpentAttempts>>,
}

impl Versions {
    pub(crate) fn forget(&mut self, key: &(String, Digest)) {
        self.records.remove(key);
        self.spent.remove(key);
    }
}
