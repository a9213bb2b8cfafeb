//! Creates access tokens.

use jobq_queue::Digest;
use ring::rand::{SecureRandom as _, SystemRandom};

use super::{Code, Failure};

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
