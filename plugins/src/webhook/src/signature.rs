//! Standard Webhooks 1.0 signatures. Most languages have a library that verifies them.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::digest::InvalidLength;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// The signing key, from the variable WEBHOOK_SECRET.
pub(crate) struct Secret(Vec<u8>);

impl Secret {
    /// Decodes the Base64 after `whsec_`, and uses any other text as the key itself.
    ///
    /// An error completes a sentence that starts with the variable's name, and never contains the secret.
    pub(crate) fn parse(text: &str) -> Result<Secret, &'static str> {
        let key = match text.strip_prefix("whsec_") {
            Some(base64) => STANDARD.decode(base64).map_err(|_| "begins with whsec_, but the rest is not Base64")?,
            None => text.as_bytes().to_vec(),
        };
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
    fn a_secret_without_the_prefix_is_not_decoded() {
        // These values are from test case 2 of RFC 4231.
        let mut mac = Hmac::<Sha256>::new_from_slice(&Secret::parse("Jefe").unwrap().0).unwrap();
        mac.update(b"what do ya want for nothing?");
        let expected = "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM=";
        assert_eq!(STANDARD.encode(mac.finalize().into_bytes()), expected);
    }

    #[test]
    fn the_error_does_not_contain_the_secret() {
        let not_base64 = "begins with whsec_, but the rest is not Base64";
        for (text, wrong) in [("", "is empty"), ("whsec_", "is empty"), ("whsec_hunter2!", not_base64)] {
            assert_eq!(Secret::parse(text).err(), Some(wrong), "{text:?}");
        }
    }
}
