//! The file system state of one attempt, shared by WASI 0.2 and preview 1.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::limits::file_threads::FileThreads;
use crate::limits::write::{Charge, FileMeter, WriteBudget, WriteRefused};

/// Decides where an attempt's file calls run, and charges for what they write.
#[derive(Default)]
pub(crate) struct FileGate {
    pub(crate) threads: FileThreads,
    /// `None` if no grant is writable.
    budget: Option<Arc<WriteBudget>>,
    /// The open files, by handle or preview 1 descriptor.
    meters: BTreeMap<u32, Arc<FileMeter>>,
}

impl FileGate {
    pub(crate) fn new(threads: FileThreads, budget: Option<WriteBudget>) -> Self {
        Self { threads, budget: budget.map(Arc::new), meters: BTreeMap::new() }
    }

    /// Charges for a new file, directory or link.
    pub(crate) fn create(&self) -> Result<Option<Charge>, WriteRefused> {
        self.budget.as_ref().map(WriteBudget::create).transpose()
    }

    pub(crate) fn opened(&mut self, fd: u32, size: u64) {
        if let Some(budget) = &self.budget {
            self.meters.insert(fd, Arc::new(FileMeter::new(Arc::clone(budget), size)));
        }
    }

    pub(crate) fn meter(&self, fd: u32) -> Option<Arc<FileMeter>> {
        self.meters.get(&fd).cloned()
    }

    pub(crate) fn renumbered(&mut self, from: u32, to: u32) {
        match self.meters.remove(&from) {
            Some(meter) => self.meters.insert(to, meter),
            None => self.meters.remove(&to),
        };
    }

    pub(crate) fn closed(&mut self, fd: u32) {
        self.meters.remove(&fd);
    }
}
