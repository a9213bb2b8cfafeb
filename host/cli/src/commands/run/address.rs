//! Keeps a daemon from running while its address belongs to another queue, which would receive its application's jobs.

use std::net::TcpListener;
use std::time::Duration;

use jobq_config::Settings;

use crate::client::probe::{self, reachable};
use crate::exit::{Code, Failure};

/// How long the program at the address may take to say what it is.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Returns whether the daemon couldn't listen at `server.listen` now.
pub(super) fn is_taken(settings: &Settings) -> bool {
    settings.server.listen.is_some_and(|address| TcpListener::bind(address).is_err())
}

/// Fails if a daemon of another queue listens at `server.listen`. Call this if the address is taken.
pub(super) async fn refuse_other_queue(settings: &Settings) -> Result<(), Failure> {
    let Some(address) = settings.server.listen.map(reachable) else { return Ok(()) };
    for is_secure in [false, true] {
        let probed = tokio::time::timeout(TIMEOUT, probe::is_other_queue(address, is_secure, settings)).await;
        if matches!(probed, Ok(Ok(true))) {
            let message = format!("the daemon of another queue listens on {address}, and would get this one's jobs");
            let hint = "stop it, or set `listen` in [server] of jobq.toml to another address, or to \"off\"";
            return Err(Failure::new(Code::Conflict, message).hint(hint));
        }
    }
    Ok(())
}
