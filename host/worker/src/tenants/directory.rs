//! A copy of the queue's tenants, so that requests and attempts don't have to query them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::ops::Bound;
use std::sync::Arc;
use std::time::Instant;

use jobq_queue::{Digest, StoreError, Tenant, TenantChanges, TenantName, Tenants};
use parking_lot::RwLock;
use tokio::sync::{Mutex, watch};

/// The tenants of a queue, as of the last [`refresh`](Self::refresh). Clones share them. Empty by default.
///
/// Tenants aren't settings, so all directories compare equal.
#[derive(Clone, Default)]
pub struct TenantDirectory(Arc<Shared>);

#[derive(Default)]
struct Shared {
    entries: RwLock<Entries>,
    last_read: Mutex<LastRead>,
    changes: watch::Sender<()>,
}

#[derive(Default)]
struct Entries {
    by_name: BTreeMap<TenantName, Arc<Tenant>>,
    /// The tenants that aren't being erased.
    by_token: HashMap<Digest, Arc<Tenant>>,
    erasing: BTreeSet<TenantName>,
}

#[derive(Default)]
struct LastRead {
    began: Option<Instant>,
    revision: u64,
}

impl TenantDirectory {
    /// Reads the changes that were made before this call. Concurrent calls share one query.
    ///
    /// # Errors
    ///
    /// Fails if the store does. The directory then stays as it was.
    pub async fn refresh(&self, store: &dyn Tenants) -> Result<(), StoreError> {
        let asked = Instant::now();
        let mut last_read = self.0.last_read.lock().await;
        if last_read.began.is_some_and(|began| began > asked) {
            return Ok(());
        }

        let began = Instant::now();
        let changes = store.tenant_changes(last_read.revision).await?;
        let revision = changes.revision;
        if revision != last_read.revision {
            self.0.entries.write().apply(changes);
            self.0.changes.send_replace(());
        }
        *last_read = LastRead { began: Some(began), revision };
        Ok(())
    }

    /// Returns the tenant with this name.
    pub fn get(&self, name: &str) -> Option<Arc<Tenant>> {
        self.0.entries.read().by_name.get(name).cloned()
    }

    /// Returns the tenant whose token has this SHA-256, unless it is being erased.
    pub fn holding(&self, token: &Digest) -> Option<Arc<Tenant>> {
        self.0.entries.read().by_token.get(token).cloned()
    }

    /// Returns up to `limit` tenants whose names sort after `after`, in that order.
    pub fn page(&self, after: &str, limit: usize) -> Vec<Arc<Tenant>> {
        let entries = self.0.entries.read();
        let rest = entries.by_name.range::<str, _>((Bound::Excluded(after), Bound::Unbounded));
        rest.take(limit).map(|(_, tenant)| tenant.clone()).collect()
    }

    /// Returns a receiver that is notified whenever a refresh finds a change.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.0.changes.subscribe()
    }

    pub(super) fn erasing(&self) -> BTreeSet<TenantName> {
        self.0.entries.read().erasing.clone()
    }
}

impl Entries {
    fn apply(&mut self, changes: TenantChanges) {
        if changes.is_complete {
            *self = Self::default();
        }
        for tenant in changes.tenants.into_iter().map(Arc::new) {
            if let Some(before) = self.by_name.insert(tenant.name.clone(), tenant.clone()) {
                self.by_token.remove(&before.token);
            }
            if tenant.is_erasing {
                self.erasing.insert(tenant.name.clone());
            } else {
                self.by_token.insert(tenant.token, tenant);
            }
        }
    }
}

impl PartialEq for TenantDirectory {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for TenantDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TenantDirectory").finish_non_exhaustive()
    }
}
