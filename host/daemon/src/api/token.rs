//! Creates access tokens, and describes what one may do.

use jobq_queue::Digest;
use ring::rand::{SecureRandom as _, SystemRandom};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Code, Failure};
use crate::api::format::instant::Instant;

/// Returns a new token and its SHA-256. It has 256 random bits, and a prefix that secret scanners can recognise.
///
/// # Errors
///
/// Fails if the operating system provides no random bytes.
pub fn generate() -> Result<(String, Digest), Failure> {
    let mut bytes = [0; 32];
    let no_bytes = |_| Failure::new(Code::Unexpected, "cannot get random bytes from the operating system");
    SystemRandom::new().fill(&mut bytes).map_err(no_bytes)?;
    let token = format!("jobq_{}", hex::encode(bytes));
    let digest = Digest::of(token.as_bytes());
    Ok((token, digest))
}

/// The caller's identity and permissions.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Session {
    /// The name of the token; `null` if the daemon has no tokens.
    pub token: Option<String>,
    /// Any of `read`, `enqueue`, `signal`, `work`, `deploy` and `operate`.
    pub roles: Vec<String>,
    /// The job types and patterns that the roles apply to; `null` for all types.
    pub types: Option<Vec<String>>,
    /// The current time, by the database's clock.
    pub now: Instant,
}
