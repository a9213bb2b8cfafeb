//! When a transaction that failed is repeated.

use std::time::Duration;

use tokio::time::sleep;

use crate::postgres::db::error::Error;
use crate::postgres::db::link::Link;

/// How often a transaction is repeated that met another one, or whose connection was lost.
const MAX_RETRIES: u32 = 20;

/// How often one transaction was repeated.
#[derive(Debug, Default)]
pub(crate) struct Retries {
    conflicts: u32,
    /// A transaction that crashes the server must not do so for ever.
    losses: u32,
    /// Another server process may answer, but a statement that is just too slow would time out again.
    has_timed_out: bool,
}

impl Retries {
    /// Returns when the transaction should be repeated. Nothing of it was committed.
    ///
    /// # Errors
    /// `error`, if it should not.
    pub(crate) async fn pause(&mut self, link: &mut Link, error: Error) -> Result<(), Error> {
        let count = if error.is_connection_lost() {
            link.drop_connection(&error);
            let is_second_timeout =
                matches!(error, Error::Timeout(_)) && std::mem::replace(&mut self.has_timed_out, true);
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
        // Random, so that two transactions don't meet again.
        sleep(Duration::from_millis(fastrand::u64(0..4 << (*count).min(6)))).await;
        Ok(())
    }
}
