//! The `Idempotency-Key` that a client generates for its own retries.
//!
//! A caller's own key may be repeated for days, so its response is stored. A client repeats an automatic key only for a
//! short time, which the key states. The job's id is derived from the key, so the job itself shows that a request is a
//! repetition, as long as it can't have been deleted yet.

use std::time::Duration;

use jobq_queue::{Digest, Id, RequestKey, Retention, Timestamp};

const PREFIX: &str = "jobq-auto:";

/// How long after the client's last retry a request may still be processed. A proxy or a busy daemon can delay it.
const MAX_DELAY: Duration = Duration::from_secs(10 * 60);

/// Returns a new key for a request that will be repeated for at most `retries`.
pub fn generate(retries: Duration) -> String {
    format!("{PREFIX}{}:{}:{}", Timestamp::now().as_millis(), retries.as_secs(), Id::generate())
}

/// A parsed key of the form `jobq-auto:MILLISECONDS:SECONDS:RANDOM`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AutomaticKey {
    /// When the key was generated, in milliseconds since the Unix epoch, by the client's clock.
    millis: u64,
    /// How long the client repeats the request.
    retries: Duration,
}

impl AutomaticKey {
    /// Returns `None` if `key` isn't an automatic key.
    pub(crate) fn parse(key: &str) -> Option<Self> {
        let (millis, rest) = key.strip_prefix(PREFIX)?.split_once(':')?;
        let (seconds, _random) = rest.split_once(':')?;
        Some(Self { millis: millis.parse().ok()?, retries: Duration::from_secs(seconds.parse().ok()?) })
    }

    /// Returns the id of the job that `request` adds.
    ///
    /// The hash covers the client's token, so no token can take another's id. It also covers the body, so reusing a
    /// key for a different job still adds that job.
    pub(crate) fn job_id(self, request: RequestKey) -> Id {
        Id::derive(self.millis, Digest::of(&[request.key.0, request.body.0].concat()))
    }

    /// Returns whether `retention` could delete the job before the last repetition of its request.
    pub(crate) fn may_outlast(self, retention: Retention) -> bool {
        retention.shortest().is_some_and(|kept| kept < self.retries.saturating_add(MAX_DELAY))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_key_is_automatic() {
        let minute = Duration::from_secs(60);
        assert_eq!(AutomaticKey::parse("jobq-auto:17:60:x"), Some(AutomaticKey { millis: 17, retries: minute }));
        assert_eq!(AutomaticKey::parse(&generate(minute)).unwrap().retries, minute);
        for key in ["auto:17:60:x", "jobq-auto:17:60", "jobq-auto:-17:60:x", "jobq-auto:17:Infinity:x"] {
            assert_eq!(AutomaticKey::parse(key), None, "{key}");
        }
    }

    #[test]
    fn a_job_must_be_kept_for_longer_than_the_retries_however_it_ends() {
        let key = AutomaticKey::parse("jobq-auto:17:60:x").unwrap();
        let enough = Some(key.retries + MAX_DELAY);
        let short = Some(key.retries);
        assert!(!key.may_outlast(Retention { completed: enough, cancelled: enough, dead: None }));
        assert!(key.may_outlast(Retention { completed: short, ..Retention::default() }));
        assert!(key.may_outlast(Retention { cancelled: short, ..Retention::default() }));
        assert!(key.may_outlast(Retention { dead: short, ..Retention::default() }));
    }
}
