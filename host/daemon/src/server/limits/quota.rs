//! A semaphore that no single token can exhaust.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A limited number of units of a resource. Each token may use at most `share` of them. Clients without a token may use
/// all.
pub(crate) struct Quota {
    share: u32,
    all: Arc<Semaphore>,
    by_token: Mutex<HashMap<String, Arc<Semaphore>>>,
}

/// Units of a [`Quota`], released on drop.
pub(crate) struct Permit {
    _held: Vec<OwnedSemaphorePermit>,
}

impl Quota {
    /// Creates a quota that limits each token to three quarters of `total`.
    pub(crate) fn new(total: u32) -> Self {
        Self::with_share(total, total / 4 * 3)
    }

    pub(crate) fn with_share(total: u32, share: u32) -> Self {
        Self { share, all: Arc::new(Semaphore::new(total as usize)), by_token: Mutex::default() }
    }

    /// Waits for `units`, or for a token's whole share if that is less.
    pub(crate) async fn acquire(&self, token: Option<&str>, units: usize) -> Permit {
        let units = u32::try_from(units).unwrap_or(u32::MAX).min(self.share);
        let mut held = Vec::new();
        for semaphore in self.semaphores(token) {
            // The semaphores are never closed.
            if let Ok(permit) = semaphore.acquire_many_owned(units).await {
                held.push(permit);
            }
        }
        Permit { _held: held }
    }

    /// Takes one unit if it is available now.
    pub(crate) fn try_acquire(&self, token: Option<&str>) -> Option<Permit> {
        let mut held = Vec::new();
        for semaphore in self.semaphores(token) {
            held.push(semaphore.try_acquire_owned().ok()?);
        }
        Some(Permit { _held: held })
    }

    /// The token's own semaphore comes first, so that its excess requests don't queue ahead of other tokens.
    fn semaphores(&self, token: Option<&str>) -> Vec<Arc<Semaphore>> {
        let Some(name) = token else { return vec![self.all.clone()] };
        let new_share = || Arc::new(Semaphore::new(self.share as usize));
        let own = self.by_token.lock().entry(name.to_owned()).or_insert_with(new_share).clone();
        vec![own, self.all.clone()]
    }
}
