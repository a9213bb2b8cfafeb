//! Keeps the most recently used handlers loaded, within a limit on their memory.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use jobq_queue::{Digest, JobType};
use jobq_sandbox::LoadOptions;
use jobq_sandbox::plugins::Version;

/// Each handler counts as at least this many bytes. That also limits the files which compiled handlers keep open.
const MIN_SIZE: u64 = 512 << 10;

/// The most unloaded handlers that are remembered. A client could otherwise add any number, by deploying new names.
const MAX_UNLOADED: usize = 10_000;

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
    pub(super) fn insert(&mut self, job_type: JobType, input: Input, version: Arc<Version>, max_bytes: u64) {
        self.clock += 1;
        let size = version.size().max(MIN_SIZE);
        // A handler that can't fit must not push out all the others.
        if size > max_bytes {
            self.remember_unloaded(job_type, input.code);
            return;
        }
        self.entries.insert(job_type, Entry { input, version, size, used_at: self.clock });

        let mut total: u64 = self.entries.values().map(|entry| entry.size).sum();
        while total > max_bytes
            && let Some((oldest, entry)) = self.entries.iter().min_by_key(|(_, entry)| entry.used_at)
        {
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
