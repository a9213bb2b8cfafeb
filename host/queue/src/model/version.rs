//! The versions of each type's handler that have been in service.

use crate::{Digest, Timestamp};

/// A version of a type's handler, and when it went into service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionRecord {
    /// The job type.
    pub job_type: String,
    /// The digest of the plugin file or the deployment.
    pub digest: Digest,
    /// When the version last went into service.
    pub activated_at: Timestamp,
}

impl VersionRecord {
    /// The number of recent versions that are kept per type.
    pub const KEPT: usize = 20;
}
