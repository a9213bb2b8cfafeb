//! Warnings for migrations that require action from the operator.

/// A warning that is logged once, by the process that upgrades a queue.
pub(crate) struct UpgradeNotice {
    /// The backend's schema version that makes the change.
    pub(crate) version: usize,
    pub(crate) text: &'static str,
}

impl UpgradeNotice {
    pub(crate) const fn keys_per_type(version: usize) -> Self {
        let text = "the queue was upgraded: unique keys now belong to their job type. In your SQL, replace \
            `ON CONFLICT (unique_key)` with `ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND \
            status IN ('pending', 'running', 'failed')`. Stop any older daemon that is still running";
        Self { version, text }
    }

    /// Logs the warning if the queue had an earlier version. A new queue has version 0.
    pub(crate) fn log_if_upgraded_from(&self, previous: usize) {
        if (1..self.version).contains(&previous) {
            tracing::warn!("{}", self.text);
        }
    }
}
