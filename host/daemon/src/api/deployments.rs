//! Deployments as JSON.

use jobq_hosting::{CodeLanguage, settings_of};
use jobq_queue::{DeployedVersion, Deployment};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::format::instant::Instant;

/// A handler to deploy, with its settings and secrets.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NewDeployment")]
pub struct DeploymentFields {
    /// The language of the code. Omit it for an external type, whose `settings` have `"handler": "external"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<CodeLanguage>,
    /// The script. Give this, `source_base64` or `code_sha256`, or none of them to keep the deployed code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The file in standard Base64, for code that isn't text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_base64: Option<String>,
    /// The SHA-256 of code that is in the release's `code`, or that one of the token's types has stored. Code is shared
    /// only within one tenant, or among the types that aren't a tenant's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code_sha256: Option<String>,
    /// The keys of `[jobs.NAME]`, such as `{"timeout": "5s"}`. They replace all previous settings, and an omitted key
    /// has its default, capped by the ceiling. An omitted grant is the ceiling's, except for `dirs`. A request that
    /// omits both this field and the code keeps the deployed settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Map<String, Value>>")]
    pub settings: Option<Box<RawValue>>,
    /// The value of each secret, or `true` to keep its deployed value. Secrets that aren't listed are removed. If this
    /// field is omitted, all secrets are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Map<String, Value>>")]
    pub secrets: Option<Box<RawValue>>,
}

/// The newest version of a deployed job type, in a list.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DeployedType")]
pub struct VersionObject {
    /// The job type.
    pub r#type: String,
    /// The number of the version, counted from 1.
    pub version: u64,
    /// Identifies the code, the settings and the secrets together. It is also the `ETag`, and the `digest` of the
    /// version's attempts.
    pub digest: String,
}

impl From<&DeployedVersion> for VersionObject {
    fn from(version: &DeployedVersion) -> Self {
        Self { r#type: version.job_type.to_string(), version: version.number, digest: version.digest.to_string() }
    }
}

/// One version of a deployed job type.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DeployedVersion")]
pub struct DeploymentObject {
    /// Which version this is.
    #[serde(flatten)]
    pub version: VersionObject,
    /// The language of the code; `null` for an external type.
    pub language: Option<CodeLanguage>,
    /// The SHA-256 of the code; `null` for an external type.
    pub code_sha256: Option<String>,
    /// The size of the code.
    pub code_bytes: u64,
    /// The settings as they were deployed; `null` if what is stored isn't a JSON object.
    pub settings: Option<Map<String, Value>>,
    /// The names of the secrets. Their values can't be read.
    pub secrets: Vec<String>,
    /// When it was deployed.
    pub deployed_at: Instant,
    /// The token and the address that deployed it. Empty after a dry run.
    pub deployed_by: String,
}

impl From<Deployment> for DeploymentObject {
    fn from(Deployment { version, spec, code_len, deployed_at, deployed_by }: Deployment) -> Self {
        Self {
            version: VersionObject::from(&version),
            language: CodeLanguage::of(&spec),
            code_sha256: if spec.has_code() { Some(spec.code_digest.to_string()) } else { None },
            code_bytes: code_len,
            settings: settings_of(&spec).ok(),
            secrets: spec.secret_names,
            deployed_at: Instant(deployed_at),
            deployed_by,
        }
    }
}

/// The deployed job types, sorted by name.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeployedTypes {
    /// The newest version of each type.
    pub deployments: Vec<VersionObject>,
}

/// The stored versions of a job type.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeployedVersions {
    /// The latest ten, newest first.
    pub versions: Vec<DeploymentObject>,
}

/// The result of a deployment.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeployResult {
    /// The newest version afterwards.
    #[serde(flatten)]
    pub object: DeploymentObject,
    /// What differs from the previous version: `code`, `settings.KEY` and `secrets.NAME`. If it is empty, no new
    /// version was needed.
    pub changes: Vec<String>,
}

/// Which version to restore.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Restore {
    /// The number of a stored version.
    pub version: u64,
}
