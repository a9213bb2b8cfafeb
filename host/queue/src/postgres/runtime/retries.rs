//! Decides when to retry a failed transaction.

use std::time::Duration;

use tokio::time::sleep;

use crate::postgres::db::error::Error;
use crate::postgres::db::link::Link;

/// The maximum number of retries after a conflict or a lost connection.
const MAX_RETRIES: u32 = 20;

/// Counts the retries of one transaction, by cause.
#[derive(Debug, Default)]
pub(crate) struct Retries {
    conflicts: u32,
    /// The number of retries after a lost connection. They are limited, because the transaction itself may be what
    /// crashes the server.
    losses: u32,
    /// A timeout is retried only once. A new connection helps if the server process was stuck, but not if the statement
    /// is just too slow.
    has_timed_out: bool,
}

impl Retries {
    /// Waits until the transaction, which wasn't committed, can be retried.
    ///
    /// # Errors
    ///
    /// Returns `error` if it shouldn't be retried.
    pub(crate) async fn pause(&mut self, link: &mut Link, error: Error) -> Result<(), Error> {
        let count = if error.is_connection_lost() {
            link.drop_connection(&error);
            let is_timeout = matches!(error, Error::Timeout(_));
            let is_second_timeout = is_timeout && self.has_timed_out;
            self.has_timed_out |= is_timeout;
            if is_second_timeout || error.is_read_only() || !link.may_retry() {
                return Err(error);
            }
            &mut self.losses
        } else if error.is_conflict() {
            &mut self.conflicts
        } else {
            return Err(error);
        };
        if *count >= MAX_RETRIES {
            return Err(error);
        }
        *count += 1;
        // The pause is random, so that the same two transactions don't conflict again.
        sleep(Duration::from_millis(fastrand::u64(0..4 << (*count).min(6)))).await;
        Ok(())
    }
}
