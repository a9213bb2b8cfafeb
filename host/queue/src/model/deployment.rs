//! Deployments: handlers that are stored in the queue, each version with its settings and secrets.

use crate::{Digest, JobType, Timestamp, TypePattern};

/// What is deployed, apart from the code itself. The queue doesn't interpret the settings or the secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeploymentSpec {
    /// Identifies the code, the settings and the secrets together. Attempts refer to this digest.
    pub digest: Digest,
    /// The extension that the code would have as a file, such as `ts`. Empty if external workers run the type.
    pub extension: String,
    /// The SHA-256 of the code.
    pub code_digest: Digest,
    /// A JSON object.
    pub settings: String,
    /// The names of the secrets, sorted.
    pub secret_names: Vec<String>,
    /// The encrypted values of the secrets. Empty if there are none.
    pub sealed_secrets: Vec<u8>,
}

impl DeploymentSpec {
    /// The `code_digest` of a version that has no code.
    pub const NO_CODE: Digest = Digest([0; 32]);

    /// Returns whether the version has code. If it doesn't, external workers run the type.
    pub fn has_code(&self) -> bool {
        !self.extension.is_empty()
    }
}

/// One version of a deployed type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeployedVersion {
    /// The job type.
    pub job_type: JobType,
    /// Counts the versions of the type, from 1.
    pub number: u64,
    /// See [`DeploymentSpec::digest`].
    pub digest: Digest,
}

/// A stored version of a deployed type, without its code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deployment {
    /// Which version this is.
    pub version: DeployedVersion,
    /// What was deployed.
    pub spec: DeploymentSpec,
    /// The size of the code, in bytes.
    pub code_len: u64,
    /// When it was deployed.
    pub deployed_at: Timestamp,
    /// Who deployed it.
    pub deployed_by: String,
}

impl Deployment {
    /// How many versions of a type are kept.
    pub const KEPT: u64 = 10;
}

/// The most job types or schedules that may match a pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PatternQuota {
    /// The job types that count.
    pub pattern: TypePattern,
    /// The highest allowed count.
    pub max: u64,
}
