//! Standard Webhooks 1.0 signatures. Most languages have a library that verifies them.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_PAD_INDIFFERENT};
use hmac::digest::InvalidLength;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

const NOT_BASE64: &str =
    "is not Base64, with or without whsec_ before it (to sign with a text, encode it: printf %s TEXT | base64)";

/// The signing key, from the variable WEBHOOK_SECRET.
pub(crate) struct Secret(Vec<u8>);

impl Secret {
    /// Decodes Base64. As in the reference libraries, the prefix `whsec_` and the padding are optional.
    ///
    /// An error completes a sentence that starts with the variable's name, and never contains the secret.
    pub(crate) fn parse(text: &str) -> Result<Secret, &'static str> {
        let text = text.trim();
        let key =
            STANDARD_PAD_INDIFFERENT.decode(text.strip_prefix("whsec_").unwrap_or(text)).map_err(|_| NOT_BASE64)?;
        if key.is_empty() { Err("is empty") } else { Ok(Secret(key)) }
    }

    /// Returns the value of `webhook-signature`. `timestamp` is in seconds since the Unix epoch.
    pub(crate) fn sign(&self, id: &str, timestamp: u64, body: &str) -> Result<String, InvalidLength> {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0)?;
        mac.update(format!("{id}.{timestamp}.").as_bytes());
        mac.update(body.as_bytes());
        Ok(format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_as_the_libraries_of_the_receivers_do() {
        // The reference implementations of Standard Webhooks test with these values.
        let secret = Secret::parse("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let signature = secret.sign("msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, r#"{"test": 2432232314}"#);
        assert_eq!(signature, Ok("v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=".into()));
    }

    #[test]
    fn every_spelling_of_a_secret_gives_the_signature_of_the_reference_library() {
        // From `Webhook(secret).sign` of the Python package standardwebhooks 1.4.2.
        for secret in ["whsec_aHVudGVyMg==", "aHVudGVyMg==", "whsec_aHVudGVyMg", "aHVudGVyMg", "whsec_aHVudGVyMg==\n"] {
            let signature = Secret::parse(secret).unwrap().sign("e7", 1_800_000_000, r#""é""#);
            assert_eq!(signature, Ok("v1,+Qu8Ut9Sj09ZysWASRj+Wk4D2IzJVHkKtV1aB+yobl0=".into()), "{secret:?}");
        }
    }

    #[test]
    fn the_error_does_not_contain_the_secret() {
        for (text, wrong) in
            [("", "is empty"), ("whsec_", "is empty"), ("whsec_hunter2!", NOT_BASE64), ("hunter 2", NOT_BASE64)]
        {
            assert_eq!(Secret::parse(text).err(), Some(wrong), "{text:?}");
        }
    }
}
