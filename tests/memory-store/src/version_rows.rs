//! Versions of plugins, and the attempts that those on trial have spent.

use std::collections::BTreeMap;

use jobq_queue::policy::trial::SpentAttempts;
use jobq_queue::{Digest, JobRef, VersionRecord};

/// The versions of all types.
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
