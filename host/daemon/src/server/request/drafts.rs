//! Converts the body of a deployment or a release to a draft, and the reasons for refusing one to problems.

use crate::api::deployments::DeploymentFields;
use crate::server::problem::Problem;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_hosting::{DeployError, Draft, DraftCode, DraftSecrets, Precondition};
use jobq_queue::Digest;
use jobq_sandbox::table_of;
use jobq_worker::authorization::Denial;
use serde::de::DeserializeOwned;

/// The most bytes of JSON in a deployment's `settings`.
const MAX_SETTINGS: usize = 64 << 10;

/// The files that a request has sent, by their SHA-256.
pub(crate) type Files = BTreeMap<Digest, Arc<[u8]>>;

pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Problem> {
    serde_json::from_slice(body).map_err(|error| invalid(&error.to_string()))
}

/// Decodes the `code` of a release.
pub(crate) fn files(encoded: Vec<String>) -> Result<Files, Problem> {
    let mut files = Files::new();
    for text in encoded {
        let bytes = STANDARD.decode(text).map_err(|error| invalid(&format!("`code`: {error}")))?;
        files.insert(Digest::of(&bytes), bytes.into());
    }
    Ok(files)
}

/// Converts the fields of one type. Its `code_sha256` may refer to one of `files`.
pub(crate) fn of_type(fields: DeploymentFields, precondition: Precondition, files: &Files) -> Result<Draft, Problem> {
    let DeploymentFields { language, source, source_base64, code_sha256, settings, secrets } = fields;
    let required_language = || language.ok_or_else(|| invalid("code needs a `language`"));
    let given = |bytes: Vec<u8>| -> Result<DraftCode, Problem> {
        Ok(DraftCode::Given { language: required_language()?, digest: Digest::of(&bytes), bytes: bytes.into() })
    };
    let code = match (source, source_base64, code_sha256) {
        (None, None, None) => DraftCode::Keep(language),
        (Some(source), None, None) => given(source.into_bytes())?,
        (None, Some(encoded), None) => {
            given(STANDARD.decode(encoded).map_err(|error| invalid(&format!("`source_base64`: {error}")))?)?
        }
        (None, None, Some(text)) => {
            let language = required_language()?;
            let digest = parse_digest(&text).ok_or_else(|| invalid("`code_sha256` must be 64 hex digits"))?;
            match files.get(&digest) {
                Some(bytes) => DraftCode::Given { language, digest, bytes: bytes.clone() },
                None => DraftCode::Stored { language, digest },
            }
        }
        _ => return Err(invalid("expected only one of `source`, `source_base64` and `code_sha256`")),
    };

    // A request that only rotates a secret must not widen the type's grants to its ceiling.
    let keeps_settings = settings.is_none() && matches!(code, DraftCode::Keep(_));
    let text = settings.as_ref().map_or("{}", |settings| settings.get());
    if text.len() > MAX_SETTINGS {
        return Err(Problem::too_large(format!("`settings` has more than {MAX_SETTINGS} bytes")));
    }
    let settings = serde_json::from_str(text).map_err(|error| invalid(&format!("`settings`: {error}")))?;
    let settings = if keeps_settings { None } else { Some(settings) };
    Ok(Draft { code, settings, secrets: secrets.map_or(DraftSecrets::Keep, DraftSecrets::Given), precondition })
}

fn parse_digest(text: &str) -> Option<Digest> {
    Some(Digest(hex::decode(text).ok()?.try_into().ok()?))
}

fn invalid(what: &str) -> Problem {
    Problem::bad_request(format!("invalid request body: {what}"))
}

impl From<DeployError> for Problem {
    fn from(error: DeployError) -> Self {
        let detail = error.to_string();
        match error {
            DeployError::Store(error) => error.into(),
            DeployError::OfType(_, error) => Self::from(*error).with_detail(detail),
            DeployError::MissingCode(digests) => Self::new(StatusCode::CONFLICT, "missing_code", detail)
                .about_code(&digests)
                .hint("repeat the request with the code that `missing_code` lists"),
            DeployError::Invalid(_) => Self::bad_request(detail),
            DeployError::NoCeiling(_) => Self::forbidden(detail)
                .hint("the operator allows deployments with a table such as [jobs.\"acme.*\"] in jobq.toml"),
            DeployError::Reserved(_)
            | DeployError::ExternalTenant
            | DeployError::OverCeiling { .. }
            | DeployError::TooManyTypes { .. } => Self::new(StatusCode::FORBIDDEN, "over_ceiling", detail),
            DeployError::NoWasm => Self::new(StatusCode::FORBIDDEN, "over_ceiling", detail)
                .hint("the operator allows it with `wasm = true` in the plan"),
            DeployError::Suspended(suspension) => Denial::Suspended(suspension).into(),
            DeployError::TooLarge { .. } => Self::too_large(detail),
            DeployError::FromFile(job_type) => Self::new(StatusCode::CONFLICT, "wrong_state", detail).hint(format!(
                "on each daemon, delete `{}` from jobq.toml, even if the type is external, delete its plugin file if it \
                 has one, and run `jobq reload`; a deployed type gets its settings from the release",
                table_of(job_type.as_str())
            )),
            DeployError::OutOfService(_)
            | DeployError::NeedsRestart { .. }
            | DeployError::Misfit(_)
            | DeployError::Schedule(_)
            | DeployError::NoRollback(..)
            | DeployError::Contended => Self::new(StatusCode::CONFLICT, "wrong_state", detail),
            DeployError::NoSecretKey | DeployError::WrongSecretKey => {
                Self::new(StatusCode::CONFLICT, "no_secret_key", detail)
                    .hint("the operator has to give every daemon the same JOBQ_SECRET_KEY")
            }
            DeployError::Unloadable(_) => Self::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid_code", detail),
            DeployError::NotDeployed(_) | DeployError::NoRelease(_) | DeployError::NoVersion(..) => {
                Self::not_found(detail)
            }
            DeployError::PreconditionFailed(_) => {
                Self::new(StatusCode::PRECONDITION_FAILED, "precondition_failed", detail)
                    .hint("get the type again, and repeat the request with its `digest`")
            }
        }
    }
}
