//! Resolves host names, with a limit on the concurrent lookups of each job type.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, ToSocketAddrs};
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// The maximum number of concurrent lookups per job type. A lookup occupies a thread and can't be cancelled.
const MAX_LOOKUPS: usize = 16;

/// The maximum number of addresses to try for one name.
const MAX_ADDRESSES: usize = 8;

/// Finds the addresses of a name.
#[async_trait]
pub trait Resolver: Send + Sync {
    /// Returns the addresses of `name`, in order of preference.
    ///
    /// # Errors
    ///
    /// Fails if the name can't be resolved.
    async fn resolve(&self, name: &str) -> io::Result<Vec<IpAddr>>;
}

/// The system's resolver.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemResolver;

#[async_trait]
impl Resolver for SystemResolver {
    async fn resolve(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        let name = name.to_owned();
        let lookup_task = tokio::task::spawn_blocking(move || {
            Ok((name.as_str(), 0).to_socket_addrs()?.map(|found| found.ip()).collect())
        });
        lookup_task.await.unwrap_or_else(|error| Err(io::Error::other(error)))
    }
}

/// Limits the lookups of each job type, so that a slow name server delays only the types that use it.
#[derive(Default)]
pub(super) struct Lookups(Mutex<HashMap<String, Arc<Semaphore>>>);

impl Lookups {
    pub(super) async fn resolve(
        &self,
        resolver: Arc<dyn Resolver>,
        job_type: &str,
        name: String,
    ) -> io::Result<Vec<IpAddr>> {
        let new = || Arc::new(Semaphore::new(MAX_LOOKUPS));
        let permits = Arc::clone(self.0.lock().entry(job_type.to_owned()).or_insert_with(new));
        let permit = permits.acquire_owned().await.map_err(io::Error::other)?;
        // A lookup can't be cancelled, so it runs in a task that keeps the permit even if the guest stops waiting.
        let lookup = tokio::spawn(async move {
            let _permit = permit;
            resolver.resolve(&name).await
        });
        lookup.await?
    }
}

/// Alternates IPv6 and IPv4 addresses and keeps the first [`MAX_ADDRESSES`], so that a broken address family can't fill
/// the whole list.
pub(in crate::imports) fn interleaved(addresses: Vec<IpAddr>) -> Vec<IpAddr> {
    let first_is_v6 = addresses.first().is_some_and(IpAddr::is_ipv6);
    let (first, second): (Vec<_>, Vec<_>) = addresses.into_iter().partition(|address| address.is_ipv6() == first_is_v6);
    let mut second = second.into_iter();
    let mut both = Vec::new();
    for address in first {
        both.push(address);
        if let Some(other) = second.next() {
            both.push(other);
        }
    }
    both.extend(second);
    both.truncate(MAX_ADDRESSES);
    both
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// A resolver that never answers for the name `slow`, and counts the lookups of that name.
    #[derive(Default)]
    struct Stalling(AtomicUsize);

    #[async_trait]
    impl Resolver for Stalling {
        async fn resolve(&self, name: &str) -> io::Result<Vec<IpAddr>> {
            if name == "slow" {
                self.0.fetch_add(1, Ordering::SeqCst);
                std::future::pending::<()>().await;
            }
            Ok(Vec::new())
        }
    }

    #[tokio::test]
    async fn abandoned_lookups_use_up_only_the_share_of_their_type() {
        let lookups = Lookups::default();
        let resolver = Arc::new(Stalling::default());
        for _ in 0..100 {
            tokio::select! {
                biased;
                _ = lookups.resolve(resolver.clone(), "hostile", "slow".to_owned()) => unreachable!(),
                () = tokio::task::yield_now() => {}
            }
        }
        lookups.resolve(resolver.clone(), "healthy", "fast".to_owned()).await.unwrap();
        assert_eq!(resolver.0.load(Ordering::SeqCst), MAX_LOOKUPS);
    }
}
