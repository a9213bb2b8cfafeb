//! The secrets of a deployment: how a request changes them, and how they are stored.

use std::collections::BTreeMap;

use jobq_config::{is_variable, shown};
use jobq_queue::{DeploymentSpec, JobType};
use jobq_sandbox::{MAX_SECRET_LEN, MIN_SECRET_LEN, Secret, Secrets};
use serde_json::value::RawValue;

use super::error::DeployError;
use super::secret_keys::SecretKeys;

/// The most secrets of one deployment. Each has to be searched for in everything that the handler prints.
const MAX_SECRETS: usize = 64;

/// The most bytes in all values together.
const MAX_TOTAL_LEN: usize = 32 << 10;

/// The most lines in all values together. Each line is searched for separately.
const MAX_LINES: usize = 256;

/// The longest name of a secret, in bytes.
const MAX_NAME_LEN: usize = 128;

/// The most bytes of JSON for all secrets. This leaves room for the largest values, with some escapes.
const MAX_JSON_LEN: usize = 1 << 20;

/// The values of a deployment's secrets, by name. It has no `Debug`, so that it can't be logged.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct SecretValues(BTreeMap<String, String>);

/// The stored secrets of a version, decrypted.
#[derive(Default)]
pub(super) struct Opened {
    pub(super) values: SecretValues,
    /// Whether they are encrypted with the key that new secrets get.
    pub(super) has_current_key: bool,
}

impl Opened {
    pub(super) fn of(spec: &DeploymentSpec, job_type: &JobType, keys: &SecretKeys) -> Result<Self, DeployError> {
        if spec.secret_names.is_empty() {
            return Ok(Self { values: SecretValues::default(), has_current_key: true });
        }
        let (text, has_current_key) = keys.open(job_type, &spec.sealed_secrets)?;
        let values = serde_json::from_slice(&text).map_err(|_| DeployError::WrongSecretKey)?;
        Ok(Self { values: SecretValues(values), has_current_key })
    }
}

impl SecretValues {
    /// Reads the `secrets` of a request. `stored` returns the secrets of the newest version, and is only called if one
    /// of them is to be kept.
    pub(super) fn requested(
        json: &RawValue,
        stored: impl Fn() -> Result<Self, DeployError>,
    ) -> Result<Self, DeployError> {
        let invalid = |message: String| Err(DeployError::Invalid(message));
        if json.get().len() > MAX_JSON_LEN {
            return invalid(format!("`secrets` has more than {MAX_JSON_LEN} bytes"));
        }
        // The parser's own errors can quote a value.
        let Ok(given) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json.get()) else {
            return invalid("`secrets` must be an object with the value of each secret".to_owned());
        };
        if given.len() > MAX_SECRETS {
            return invalid(format!("`secrets` has {} entries, but at most {MAX_SECRETS} are allowed", given.len()));
        }

        let is_kept = |value: &RawValue| value.get() == "true";
        let mut kept = if given.values().any(|value| is_kept(value)) { stored()? } else { Self::default() };
        let mut values = BTreeMap::new();
        for (name, value) in given {
            check_name(&name)?;
            let value = if is_kept(value) {
                kept.0.remove(&name).ok_or("has no deployed value to keep".to_owned())
            } else {
                parse_value(value)
            };
            let value = value.map_err(|what| DeployError::Invalid(format!("`secrets.{name}` {what}")))?;
            values.insert(name, value);
        }
        check_total(&values)?;
        Ok(Self(values))
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    pub(super) fn has_same_value(&self, other: &Self, name: &str) -> bool {
        self.0.get(name) == other.0.get(name)
    }

    pub(super) fn seal(&self, job_type: &JobType, keys: &SecretKeys) -> Result<Vec<u8>, DeployError> {
        if self.0.is_empty() {
            return Ok(Vec::new());
        }
        keys.seal(job_type, serde_json::json!(self.0).to_string().into_bytes())
    }

    pub(super) fn to_grant(&self) -> Secrets {
        self.0.iter().map(|(name, value)| (name.clone(), Secret::new(value))).collect()
    }
}

fn check_total(values: &BTreeMap<String, String>) -> Result<(), DeployError> {
    let len: usize = values.values().map(String::len).sum();
    let lines: usize = values.values().map(|value| value.lines().count()).sum();
    if len <= MAX_TOTAL_LEN && lines <= MAX_LINES {
        return Ok(());
    }
    Err(DeployError::Invalid(format!(
        "`secrets` has {len} bytes in {lines} lines, but may have at most {MAX_TOTAL_LEN} bytes and {MAX_LINES} lines"
    )))
}

fn check_name(name: &str) -> Result<(), DeployError> {
    if is_variable(name) && name.len() <= MAX_NAME_LEN && !name.starts_with("JOBQ_") {
        return Ok(());
    }
    Err(DeployError::Invalid(format!(
        "`{}` is not a name for a secret: expected up to {MAX_NAME_LEN} letters, digits and _, not starting with a \
         digit or JOBQ_",
        shown(name)
    )))
}

/// Returns the value of a secret, or what is wrong with it.
fn parse_value(json: &RawValue) -> Result<String, String> {
    let value: String =
        serde_json::from_str(json.get()).map_err(|_| "must be a string, or `true` to keep its value")?;
    if value.len() < MIN_SECRET_LEN {
        return Err(format!(
            "has fewer than {MIN_SECRET_LEN} bytes, so it cannot be redacted from logs; put it in `settings.env`"
        ));
    }
    if value.len() > MAX_SECRET_LEN {
        return Err(format!("has more than {MAX_SECRET_LEN} bytes"));
    }
    if value.contains('\0') {
        return Err("contains a NUL".to_owned());
    }
    Ok(value)
}
