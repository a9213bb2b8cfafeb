//! The payload.

use std::time::Duration;

#[derive(Debug, Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Payload {
    /// The number of attempts that fail first.
    pub(crate) fail_times: u32,
    /// What the later attempts do.
    pub(crate) then: Then,
    /// The text of the error, panic or result.
    pub(crate) message: Option<String>,
    /// The duration for `retry_after`, `sleep` and `snooze`, in milliseconds. Default: 1,000.
    ms: Option<u64>,
}

/// What an attempt does once `fail_times` attempts have failed.
#[derive(Clone, Copy, Debug, Default, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Then {
    /// Completes the job.
    #[default]
    Ok,
    /// Sleeps for `ms` while reporting progress, then completes the job.
    Sleep,
    /// Snoozes until the job is `ms` old, then completes it.
    Snooze,
    /// Makes the job dead, without a retry.
    Fatal,
    /// Fails, and asks for another attempt after `ms`.
    RetryAfter,
    /// Panics with `message`.
    Panic,
    /// Loops until the fuel limit or the timeout ends the attempt.
    Loop,
    /// Allocates until the memory limit ends the attempt.
    Memory,
}

impl Payload {
    /// Refuses a field that would have no effect.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        if self.ms.is_some() && !matches!(self.then, Then::Sleep | Then::Snooze | Then::RetryAfter) {
            return Err("`ms` has no effect unless `then` is sleep, snooze or retry_after; set `then` or remove `ms`");
        }
        if self.message.is_some() && self.fail_times == 0 && matches!(self.then, Then::Loop | Then::Memory) {
            return Err("`message` has no effect if `then` is loop or memory; remove it or set `fail_times`");
        }
        Ok(())
    }

    pub(crate) fn duration(&self) -> Duration {
        Duration::from_millis(self.ms.unwrap_or(1_000))
    }

    pub(crate) fn message_or(&self, default: &str) -> String {
        self.message.clone().unwrap_or_else(|| default.into())
    }
}
