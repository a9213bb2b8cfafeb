//! The file system state of one attempt, shared by WASI 0.2 and preview 1.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use thiserror::Error;
use tokio::task::JoinHandle;
use wasmtime_wasi::FsPerms;
use wasmtime_wasi::filesystem::{Dir, OpenMode};

use super::builtin::Builtin;
use super::tmp::{TMP, TmpDir, TmpDirs};
use crate::limits::Limits;
use crate::limits::disk::{Disk, Disks};
use crate::limits::file_threads::{FilePools, FileThreads};
use crate::limits::write::{Charge, FileMeter, WriteBudget, WriteRefused};

/// The file system state that all attempts share.
pub(crate) struct SharedFiles {
    pools: FilePools,
    pub(crate) disks: Disks,
    pub(crate) tmp_dirs: TmpDirs,
}

impl SharedFiles {
    pub(crate) fn new(tmp_dirs: TmpDirs) -> Self {
        Self { pools: FilePools::default(), disks: Disks::default(), tmp_dirs }
    }
}

/// A failure to create `/tmp`. It ends the attempt, because the guest expects `/tmp` to exist.
#[derive(Debug, Error)]
#[error("cannot create the attempt's {TMP}; make `plugins.cache_dir` or `TMPDIR` writable")]
pub(crate) struct NoTmp(#[from] io::Error);

/// Chooses the threads on which an attempt's file calls run, and charges its writes against `max_write` and
/// `disk_reserve`.
pub(crate) struct FileGate {
    pub(crate) shared: Arc<SharedFiles>,
    pub(crate) threads: FileThreads,
    pub(crate) builtin: Builtin,
    /// The write budget, or `None` while the guest has no writable directory.
    budget: Option<Arc<WriteBudget>>,
    /// The meter that charges for the writes to each open file, by WASI 0.2 handle or preview 1 descriptor.
    meters: BTreeMap<u32, Arc<FileMeter>>,
    /// The attempt's `/tmp`, or `None` until the guest uses it.
    tmp: Option<TmpDir>,
}

impl FileGate {
    /// Creates the gate of an attempt that has no directories yet.
    pub(crate) fn new(shared: Arc<SharedFiles>) -> Self {
        Self {
            shared,
            threads: FileThreads::default(),
            builtin: Builtin::ALL,
            budget: None,
            meters: BTreeMap::new(),
            tmp: None,
        }
    }

    /// Makes this attempt's file calls run on the thread pool that belongs to `job_type`. Call it before opening a
    /// directory.
    pub(crate) fn use_threads_of(&mut self, job_type: &str) -> io::Result<()> {
        self.threads = self.shared.pools.of(job_type)?;
        Ok(())
    }

    /// Creates the write budget if there is none yet, and adds `disks` to the file systems whose free space it
    /// protects.
    pub(crate) fn allow_writes(&mut self, limits: &Limits, disks: impl IntoIterator<Item = Arc<Disk>>) {
        let new = || Arc::new(WriteBudget::new(limits.max_write as u64, limits.disk_reserve, self.threads.clone()));
        let budget = self.budget.get_or_insert_with(new);
        for disk in disks {
            budget.add_disk(disk);
        }
    }

    /// Creates the attempt's `/tmp`. Call it once, when the guest first uses it.
    pub(crate) async fn create_tmp(&mut self, job_type: &str, limits: &Limits) -> Result<Dir, NoTmp> {
        self.use_threads_of(job_type)?;
        let shared = Arc::clone(&self.shared);
        let create = move || {
            let tmp = shared.tmp_dirs.create()?;
            let dir = tmp.open()?;
            let disk = shared.disks.open(&tmp.path)?;
            io::Result::Ok((dir, disk, tmp))
        };
        let (dir, disk, tmp) = self.threads.run(create).await??;
        self.tmp = Some(tmp);
        self.allow_writes(limits, disk);
        Ok(Dir::new(dir, FsPerms::ReadWrite, OpenMode::READ | OpenMode::WRITE, false))
    }

    /// Starts removing the attempt's `/tmp`, if it was created.
    pub(crate) fn remove_tmp(&mut self) -> Option<JoinHandle<()>> {
        let tmp = self.tmp.take()?;
        Some(self.threads.spawn(move || drop(tmp)))
    }

    /// Charges a new file, directory or link against the write budget. Returns `None` if nothing is writable.
    pub(crate) fn create(&self) -> Result<Option<Charge>, WriteRefused> {
        self.budget.as_ref().map(WriteBudget::create).transpose()
    }

    /// Returns a meter for a file of `size` bytes, or `None` if nothing is writable.
    pub(crate) fn new_meter(&self, size: u64) -> Option<FileMeter> {
        self.budget.as_ref().map(|budget| FileMeter::new(Arc::clone(budget), size))
    }

    pub(crate) fn opened(&mut self, fd: u32, size: u64) {
        if let Some(meter) = self.new_meter(size) {
            self.meters.insert(fd, Arc::new(meter));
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

impl Drop for FileGate {
    fn drop(&mut self) {
        self.remove_tmp();
    }
}
