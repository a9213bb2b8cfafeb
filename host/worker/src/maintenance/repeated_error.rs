//! Deduplicates the errors that a retry loop logs.

use std::fmt;

use jobq_queue::StoreError;

use crate::machine::health::Call;
use crate::state::PoolState;

/// Logs errors, but skips an error that is the same as the previous one. A success resets this, so that the next error
/// is always logged.
#[derive(Debug, Default)]
pub(crate) struct RepeatedError(Option<String>);

impl RepeatedError {
    pub(crate) fn failed(&mut self, pool: &PoolState, what: impl fmt::Display, error: &StoreError) {
        let text = Some(error.to_string());
        if self.0 == text {
            pool.health.count_failure(Call::Other, what, error);
        } else {
            pool.health.store_failed(what, error);
        }
        self.0 = text;
    }

    pub(crate) fn succeeded(&mut self) {
        self.0 = None;
    }
}
