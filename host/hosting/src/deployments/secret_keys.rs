//! Encrypts the secrets of deployments with a key that only the daemons have.
//!
//! The cipher is ChaCha20-Poly1305 (RFC 8439), with a random nonce in front of the ciphertext. The job type is
//! authenticated too, so that secrets which are copied to another type's row can't be decrypted.

use jobq_config::{VariableError, Variables};
use std::ffi::OsString;

use jobq_config::Settings;
use jobq_queue::{JobType, Store, StoreError};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};
use thiserror::Error;

use super::error::DeployError;

/// The error for an invalid `JOBQ_SECRET_KEY`. It doesn't quote the value.
#[derive(Debug, Error)]
pub enum SecretKeyError {
    /// The value isn't a list of keys.
    #[error(
        "JOBQ_SECRET_KEY must be 64 hex digits, or several such keys separated by commas; `openssl rand -hex 32` prints one"
    )]
    Invalid,
    /// Its line in the env file is invalid.
    #[error(transparent)]
    Variable(#[from] VariableError),
}

/// The daemon's keys. The first one encrypts, and any of them decrypts, so that a key can be replaced.
pub struct SecretKeys(Vec<LessSafeKey>);

impl SecretKeys {
    /// Reads the keys from `JOBQ_SECRET_KEY`. There are none if it is unset or empty.
    ///
    /// # Errors
    ///
    /// Fails if the variable holds anything else.
    pub fn of(variables: &Variables) -> Result<Self, SecretKeyError> {
        Self::parse(variables.get("JOBQ_SECRET_KEY")?.unwrap_or_default())
    }

    fn parse(value: OsString) -> Result<Self, SecretKeyError> {
        let text = value.into_string().map_err(|_| SecretKeyError::Invalid)?;
        let mut keys = Vec::new();
        for digits in text.split_terminator(',') {
            let bytes = hex::decode(digits.trim()).map_err(|_| SecretKeyError::Invalid)?;
            keys.push(LessSafeKey::new(
                UnboundKey::new(&CHACHA20_POLY1305, &bytes).map_err(|_| SecretKeyError::Invalid)?,
            ));
        }
        Ok(Self(keys))
    }

    /// Explains why the keys don't open the most recently stored secrets, if they don't. A daemon whose `settings` have
    /// no ceiling runs no deployments, and needs no key.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub async fn problem(&self, store: &dyn Store, settings: &Settings) -> Result<Option<String>, StoreError> {
        if !settings.worker.job_types.has_ceilings() {
            return Ok(None);
        }
        let Some((job_type, sealed)) = store.newest_secrets().await? else { return Ok(None) };
        let Err(error) = self.open(&job_type, &sealed) else { return Ok(None) };
        Ok(Some(format!(
            "the secrets of `{job_type}` can't be opened: {error}; set it as on the other daemons or, if the key is lost, \
             run `jobq deployment delete {job_type}`"
        )))
    }

    pub(super) fn seal(&self, job_type: &JobType, mut text: Vec<u8>) -> Result<Vec<u8>, DeployError> {
        let key = self.0.first().ok_or(DeployError::NoSecretKey)?;
        let failed = |_| DeployError::Invalid("the secrets cannot be encrypted".to_owned());
        let mut nonce = [0; NONCE_LEN];
        SystemRandom::new().fill(&mut nonce).map_err(failed)?;
        key.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(job_type.as_str()), &mut text)
            .map_err(failed)?;
        Ok([&nonce[..], &text].concat())
    }

    /// Decrypts the result of [`seal`](Self::seal). Also returns whether it was encrypted with the first key.
    pub(super) fn open(&self, job_type: &JobType, sealed: &[u8]) -> Result<(Vec<u8>, bool), DeployError> {
        if self.0.is_empty() {
            return Err(DeployError::NoSecretKey);
        }
        let (nonce, ciphertext) = sealed.split_first_chunk().ok_or(DeployError::WrongSecretKey)?;
        for (index, key) in self.0.iter().enumerate() {
            let mut buffer = ciphertext.to_vec();
            if let Ok(text) =
                key.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(job_type.as_str()), &mut buffer)
            {
                return Ok((text.to_vec(), index == 0));
            }
        }
        Err(DeployError::WrongSecretKey)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn keys(digits: &[&str]) -> SecretKeys {
        let keys: Vec<String> = digits.iter().map(|digit| digit.repeat(64)).collect();
        SecretKeys::parse(keys.join(",").into()).unwrap()
    }

    #[test]
    fn secrets_open_only_with_their_key_and_for_their_type() {
        let own = JobType::parse("acme.a").unwrap();
        let sealed = keys(&["1"]).seal(&own, b"value".to_vec()).unwrap();
        assert_eq!(keys(&["2", "1"]).open(&own, &sealed).unwrap(), (b"value".to_vec(), false));
        assert_matches!(keys(&["2"]).open(&own, &sealed), Err(DeployError::WrongSecretKey));
        assert_matches!(keys(&[]).open(&own, &sealed), Err(DeployError::NoSecretKey));
        assert!(keys(&["1"]).open(&JobType::parse("evil.a").unwrap(), &sealed).is_err());
    }

    #[test]
    fn a_short_key_is_refused() {
        assert!(SecretKeys::parse("abcd".into()).is_err());
    }
}
