//! Keeps the most recently used handlers loaded, within a limit on their memory.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use jobq_queue::{Digest, JobType, Tenant};
use jobq_sandbox::LoadOptions;
use jobq_sandbox::plugins::Version;
use jobq_worker::TenantDirectory;

/// Each handler counts as at least this many bytes. That also limits the files which compiled handlers keep open.
const MIN_SIZE: u64 = 512 << 10;

/// The most unloaded handlers that are remembered. A client could otherwise add any number, by deploying new names.
const MAX_UNLOADED: usize = 10_000;

/// One tenant's handlers take at most one part in this many of the limit, unless it has only one loaded.
const TENANT_SHARES: u64 = 8;

/// Everything that the result of a load depends on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Input {
    pub(super) file: String,
    pub(super) code: Digest,
    pub(super) options: LoadOptions,
    pub(super) max_memory: usize,
}

/// The latest handler that was loaded for each of some types.
#[derive(Default)]
pub(super) struct LoadedHandlers {
    entries: HashMap<JobType, Entry>,
    /// The type and the code of each handler that didn't fit and hasn't been loaded since, oldest first.
    unloaded: VecDeque<(JobType, Digest)>,
    /// Counts the uses of all entries.
    clock: u64,
}

struct Entry {
    tenant: Option<Arc<Tenant>>,
    input: Input,
    version: Arc<Version>,
    size: u64,
    used_at: u64,
}

impl LoadedHandlers {
    pub(super) fn get(&mut self, job_type: &JobType, input: &Input) -> Option<Arc<Version>> {
        let entry = self.entries.get_mut(job_type).filter(|entry| entry.input == *input)?;
        self.clock += 1;
        entry.used_at = self.clock;
        Some(entry.version.clone())
    }

    /// Adds a handler, and evicts the least recently used ones until all fit into `max_bytes`. An evicted handler stays
    /// in memory for as long as its type is active.
    ///
    /// A tenant's handler never evicts one of the operator's. Beyond the tenant's share, it evicts only its own.
    pub(super) fn insert(
        &mut self,
        job_type: JobType,
        tenant: Option<Arc<Tenant>>,
        input: Input,
        version: Arc<Version>,
        max_bytes: u64,
    ) {
        self.clock += 1;
        let size = version.size().max(MIN_SIZE);
        let may_evict = |entry: &Entry| tenant.is_none() || entry.tenant.is_some();
        let room = max_bytes.saturating_sub(self.size_of(|entry| !may_evict(entry)));
        // A handler that can't fit must not push out all the others.
        if size > room {
            self.remember_unloaded(job_type, input.code);
            return;
        }

        self.entries.remove(&job_type);
        if let Some(tenant) = &tenant {
            let is_own = |entry: &Entry| entry.tenant.as_ref().is_some_and(|owner| owner.name == tenant.name);
            self.shrink(is_own, (max_bytes / TENANT_SHARES).saturating_sub(size));
        }
        self.shrink(may_evict, room - size);
        self.entries.insert(job_type, Entry { tenant, input, version, size, used_at: self.clock });
    }

    /// Removes the handlers of the tenants that are being erased, or are gone.
    pub(super) fn remove_erased(&mut self, tenants: &TenantDirectory) {
        let exists = |tenant: &Arc<Tenant>| {
            let current = tenants.get(tenant.name.as_str());
            current.is_some_and(|current| current.created_at == tenant.created_at && !current.is_erasing)
        };
        self.entries.retain(|_, entry| entry.tenant.as_ref().is_none_or(exists));
    }

    fn size_of(&self, is_selected: impl Fn(&Entry) -> bool) -> u64 {
        self.entries.values().filter(|entry| is_selected(entry)).map(|entry| entry.size).sum()
    }

    /// Evicts the least recently used of the selected handlers, until the rest of them fit into `max_bytes`.
    fn shrink(&mut self, is_selected: impl Fn(&Entry) -> bool, max_bytes: u64) {
        let mut total = self.size_of(&is_selected);
        while total > max_bytes {
            let selected = self.entries.iter().filter(|(_, entry)| is_selected(entry));
            let Some((oldest, entry)) = selected.min_by_key(|(_, entry)| entry.used_at) else { return };
            total -= entry.size;
            let oldest = oldest.clone();
            let code = entry.input.code;
            self.entries.remove(&oldest);
            self.remember_unloaded(oldest, code);
        }
    }

    /// Returns whether this code was unloaded for lack of room, and forgets that.
    pub(super) fn take_unloaded(&mut self, job_type: &JobType, code: Digest) -> bool {
        let position = self.unloaded.iter().position(|(name, digest)| name == job_type && *digest == code);
        position.and_then(|position| self.unloaded.remove(position)).is_some()
    }

    fn remember_unloaded(&mut self, job_type: JobType, code: Digest) {
        if self.unloaded.len() == MAX_UNLOADED {
            self.unloaded.pop_front();
        }
        self.unloaded.push_back((job_type, code));
    }
}
