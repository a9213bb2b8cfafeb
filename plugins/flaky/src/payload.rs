//! The payload.

use std::time::Duration;

#[derive(Debug, Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Payload {
    /// The first so many attempts fail.
    pub(crate) fail_times: u32,
    /// What comes after them.
    pub(crate) then: Then,
    /// The message of whatever it answers, panics included.
    pub(crate) message: Option<String>,
    /// Milliseconds of `retry_after`, `sleep` and `snooze`.
    ms: Option<u64>,
}

/// What becomes of an attempt that does not fail.
#[derive(Clone, Copy, Debug, Default, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Then {
    /// It completes.
    #[default]
    Ok,
    /// It works for `ms`, with progress, and completes.
    Sleep,
    /// It snoozes until its job is `ms` old, and completes.
    Snooze,
    /// The job is dead at once.
    Fatal,
    /// It fails and asks for another attempt after `ms`.
    RetryAfter,
    /// It panics.
    Panic,
    /// It computes for ever: its fuel or its time limit ends it.
    Loop,
    /// It takes all the memory there is: its memory limit ends it.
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
