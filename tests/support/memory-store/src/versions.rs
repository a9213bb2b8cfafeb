//! Records when each version of a type's handler went into service.

use std::cmp::Reverse;

use jobq_queue::{Digest, JobType, Timestamp, VersionRecord};

use crate::table::Table;

impl Table {
    /// Returns all versions, ordered by type and digest.
    pub fn versions(&self) -> Vec<VersionRecord> {
        let mut records = Vec::new();
        for (job_type, versions) in &self.versions {
            for (&digest, &activated_at) in versions {
                records.push(VersionRecord { job_type: job_type.to_string(), digest, activated_at });
            }
        }
        records
    }

    /// Records `digest` as the newest version of a type, unless it already is, and forgets the type's oldest versions.
    pub fn activate_version(&mut self, job_type: &JobType, digest: Digest, now: Timestamp) {
        self.wake_stuck(job_type, now);
        let versions = self.versions.entry(job_type.clone()).or_default();
        let mut newest_first: Vec<Digest> = versions.keys().copied().collect();
        newest_first.sort_by_key(|digest| Reverse(versions[digest]));
        if newest_first.first() == Some(&digest) {
            return;
        }
        newest_first.retain(|other| *other != digest);
        for old in newest_first.iter().skip(VersionRecord::KEPT - 1) {
            versions.remove(old);
        }
        versions.insert(digest, now);
    }
}
