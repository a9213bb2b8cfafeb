//! Deployments: handlers that are stored in the queue, each version with its settings and secrets.

use crate::{Digest, JobType, Timestamp, TypePattern};

/// What is deployed, apart from the code itself. The queue doesn't interpret the settings or the secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeploymentSpec {
    /// Identifies the code, the settings and the secrets together. Attempts refer to this digest.
    pub digest: Digest,
    /// The extension that the code would have as a file, such as `ts`.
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

/// A request to store a new version of a type.
#[derive(Clone, Debug)]
pub struct NewDeployment {
    /// The job type.
    pub job_type: JobType,
    /// What is deployed.
    pub spec: DeploymentSpec,
    /// The script or the WebAssembly file.
    pub code: Vec<u8>,
    /// The digest that the type's newest version must have, or `None` if the type must not be deployed yet.
    pub replaces: Option<Digest>,
    /// Limits the number of deployed types. It only applies to a type's first version.
    pub quota: PatternQuota,
}

/// The result of storing a deployment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deployed {
    /// It is the type's newest version.
    Stored,
    /// The type's newest version isn't the expected one. Nothing was written.
    Outdated,
    /// The quota has no room for another type. Nothing was written.
    OverQuota,
}
