//! A semaphore that the clients of one access token can't exhaust.

use std::collections::HashMap;
use std::sync::Arc;

use jobq_queue::TenantName;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A limited number of units of a resource, such as requests or bytes. Each access token may use at most `share` units.
/// Clients without a token are limited only by the total.
///
/// There may be thousands of tenants, so each may use only an eighth of the total, and together they leave a quarter.
pub(crate) struct Quota {
    share: u32,
    tenant_share: u32,
    all: Arc<Semaphore>,
    tenants: Arc<Semaphore>,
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
        Self {
            share,
            tenant_share: share.min(total / 8),
            all: semaphore(total),
            tenants: semaphore(total / 4 * 3),
            by_token: Mutex::default(),
        }
    }

    /// Waits until `units` are available, and takes them. A request for more than `share` takes only `share`, because
    /// it could otherwise never succeed.
    pub(crate) async fn acquire(&self, token: Option<&str>, units: usize) -> Permit {
        let mut held = Vec::new();
        for (semaphore, units) in self.needs(token, units) {
            // Acquiring can't fail, because the semaphores are never closed.
            if let Ok(permit) = semaphore.acquire_many_owned(units).await {
                held.push(permit);
            }
        }
        Permit { _held: held }
    }

    /// Like [`acquire`](Self::acquire), but returns `None` instead of waiting.
    pub(crate) fn try_acquire(&self, token: Option<&str>, units: usize) -> Option<Permit> {
        let mut held = Vec::new();
        for (semaphore, units) in self.needs(token, units) {
            held.push(semaphore.try_acquire_many_owned(units).ok()?);
        }
        Some(Permit { _held: held })
    }

    /// Returns the semaphores that a request must acquire, in order, each with its number of units. The token's own
    /// semaphore comes first, so that requests beyond its share wait there, and not in the line that all tokens share.
    fn needs(&self, token: Option<&str>, units: usize) -> Vec<(Arc<Semaphore>, u32)> {
        let units = u32::try_from(units).unwrap_or(u32::MAX).min(self.share);
        let all = (self.all.clone(), units);
        let Some(name) = token else { return vec![all] };
        if TenantName::of_token(name).is_none() {
            return vec![(self.own(name, self.share), units), all];
        }
        let own = (self.own(name, self.tenant_share), units.min(self.tenant_share));
        vec![own, (self.tenants.clone(), units), all]
    }

    fn own(&self, token: &str, share: u32) -> Arc<Semaphore> {
        let mut by_token = self.by_token.lock();
        if !by_token.contains_key(token) {
            // Tenants come and go. A semaphore that no request holds or waits for is as good as a new one.
            by_token.retain(|_, semaphore| Arc::strong_count(semaphore) > 1);
        }
        by_token.entry(token.to_owned()).or_insert_with(|| semaphore(share)).clone()
    }
}

fn semaphore(units: u32) -> Arc<Semaphore> {
    Arc::new(Semaphore::new(units as usize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_leaves_room_for_other_tenants_and_all_of_them_for_the_operator() {
        let quota = Quota::new(128);
        let take_all = |token: &str| Vec::from_iter(std::iter::from_fn(|| quota.try_acquire(Some(token), 1)));
        let held: Vec<Vec<Permit>> = (0..7).map(|number| take_all(&format!("tenant:t{number}"))).collect();
        assert_eq!(Vec::from_iter(held.iter().map(Vec::len)), [16, 16, 16, 16, 16, 16, 0]);
        assert_eq!(take_all("operator").len(), 32);
    }

    #[test]
    fn a_token_is_forgotten_unless_it_holds_units() {
        let quota = Quota::new(8);
        let _held = quota.try_acquire(Some("tenant:busy"), 1).unwrap();
        for number in 0..100 {
            quota.try_acquire(Some(&format!("tenant:t{number}")), 1).unwrap();
        }
        assert_eq!(quota.by_token.lock().len(), 2);
        assert!(quota.try_acquire(Some("tenant:busy"), 1).is_none());
    }
}
