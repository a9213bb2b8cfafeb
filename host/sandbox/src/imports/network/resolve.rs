//! Resolves names.

use std::io;
use std::net::{IpAddr, ToSocketAddrs};

use async_trait::async_trait;
use tokio::sync::Semaphore;

/// Names resolved at once. A lookup occupies a blocking thread and can't be stopped, and files need those threads too.
static LOOKUPS: Semaphore = Semaphore::const_new(32);

/// Addresses of one name that are tried.
const MAX_ADDRESSES: usize = 8;

/// Finds the addresses of a name.
#[async_trait]
pub trait Resolver: Send + Sync {
    /// The addresses of `name`, the preferred ones first.
    ///
    /// # Errors
    /// When the name can't be resolved.
    async fn resolve(&self, name: &str) -> io::Result<Vec<IpAddr>>;
}

/// The resolver of the system.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemResolver;

#[async_trait]
impl Resolver for SystemResolver {
    async fn resolve(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        let permit = LOOKUPS.acquire().await.map_err(io::Error::other)?;
        let name = name.to_owned();
        let lookup_task = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            Ok((name.as_str(), 0).to_socket_addrs()?.map(|found| found.ip()).collect())
        });
        lookup_task.await.unwrap_or_else(|error| Err(io::Error::other(error)))
    }
}

/// The first addresses, of both families, so that one that doesn't work here doesn't use up all tries.
pub(in crate::imports) fn interleaved(addresses: Vec<IpAddr>) -> Vec<IpAddr> {
    let first_is_v6 = addresses.first().is_some_and(IpAddr::is_ipv6);
    let (first, second): (Vec<_>, Vec<_>) = addresses.into_iter().partition(|address| address.is_ipv6() == first_is_v6);
    let mut second = second.into_iter();
    let mut both: Vec<_> = first.into_iter().flat_map(|address| [Some(address), second.next()]).flatten().collect();
    both.extend(second);
    both.truncate(MAX_ADDRESSES);
    both
}
