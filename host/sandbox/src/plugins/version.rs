//! One loaded version of a plugin.

use std::collections::BTreeMap;
use std::fs::File;

use parking_lot::Mutex;

use crate::script::restore::Script;
use crate::{LoadOptions, Plugin};

/// One loaded version of a plugin. An attempt keeps the version that it started with.
pub struct Version {
    digest: [u8; 32],
    options: LoadOptions,
    plugin: Plugin,
    /// The version's compiled code in the cache, which isn't evicted while this file is open.
    cache_file: Option<File>,
    /// The bytes of heap that loading its code took, if they were measured.
    pub(super) heap: u64,
    /// The number of attempts started on this version. They are counted by job type, because several types may share a
    /// file.
    attempts: Mutex<BTreeMap<String, u64>>,
}

impl Version {
    pub(super) fn new(digest: [u8; 32], options: LoadOptions, plugin: Plugin) -> Self {
        Self { digest, options, plugin, cache_file: None, heap: 0, attempts: Mutex::default() }
    }

    /// Returns the SHA-256 of the plugin file.
    pub fn digest(&self) -> [u8; 32] {
        self.digest
    }

    /// Estimates the bytes that stay in use while this version is loaded: a script's snapshot, or compiled code and its
    /// heap.
    pub fn size(&self) -> u64 {
        let script = self.plugin.script().map_or(0, Script::size) as u64;
        let metadata = self.cache_file.as_ref().and_then(|file| file.metadata().ok());
        script + self.heap + metadata.map_or(0, |metadata| metadata.len())
    }

    pub(super) fn options(&self) -> &LoadOptions {
        &self.options
    }

    /// Keeps a file in the cache from being evicted while this version is loaded.
    pub(super) fn hold(&mut self, cache_file: File) {
        self.cache_file = Some(cache_file);
    }

    /// Counts an attempt of `job_type`, and returns the plugin to run it with.
    pub fn start(&self, job_type: &str) -> &Plugin {
        let mut attempts = self.attempts.lock();
        match attempts.get_mut(job_type) {
            Some(count) => *count += 1,
            None => _ = attempts.insert(job_type.to_owned(), 1),
        }
        &self.plugin
    }

    /// Returns the plugin without counting an attempt.
    pub fn plugin(&self) -> &Plugin {
        &self.plugin
    }

    /// Returns the number of attempts of this type that were started on this version.
    pub fn attempts(&self, job_type: &str) -> u64 {
        self.attempts.lock().get(job_type).copied().unwrap_or(0)
    }
}
