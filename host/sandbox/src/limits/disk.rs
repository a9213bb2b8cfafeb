//! Tracks the free space of the file systems that guests write to.
//!
//! Measuring can block, so writes are checked against an estimate: the last measurement minus the writes since.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rustix::fs::{StatVfs, fstatvfs};

/// Free space is measured again each time guests have written this many bytes.
const MEASURE_EVERY: u64 = 1 << 20;

/// A file system with fewer free inodes than this counts as full.
const RESERVED_INODES: u64 = 1024;

/// The disk space that guests must leave free, so that the database can still grow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskReserve {
    /// 256 MiB, or a quarter of the file system if that is less.
    #[default]
    Auto,
    /// A fixed number of bytes.
    Bytes(u64),
}

impl DiskReserve {
    /// Returns the reserve in bytes for a file system of `capacity` bytes.
    pub fn bytes(self, capacity: u64) -> u64 {
        match self {
            Self::Auto => (capacity / 4).min(256 << 20),
            Self::Bytes(bytes) => bytes,
        }
    }
}

/// The file systems that guests are writing to, by device number. All attempts share one estimate of each file system's
/// free space, so that concurrent writes can't each count on the same free space.
#[derive(Default)]
pub(crate) struct Disks(Mutex<HashMap<u64, Weak<Disk>>>);

impl Disks {
    /// Measures the free space on the file system of `dir`. This call blocks. Returns `None` if the file system reports
    /// no size, as some FUSE mounts do.
    pub(crate) fn open(&self, dir: &Path) -> io::Result<Option<Arc<Disk>>> {
        let dir = File::open(dir)?;
        let capacity = fstatvfs(&dir).map_or(0, |stats| stats.f_blocks.saturating_mul(stats.f_frsize));
        if capacity == 0 {
            return Ok(None);
        }

        let device = dir.metadata()?.dev();
        let new = Arc::new(Disk { dir, capacity, estimate: Mutex::default() });
        let disk = {
            let mut disks = self.0.lock();
            let known = disks.entry(device).or_default();
            let disk = known.upgrade().unwrap_or_else(|| Arc::clone(&new));
            *known = Arc::downgrade(&disk);
            disk
        };

        disk.measure()?;
        Ok(Some(disk))
    }
}

/// A file system that guests write to, with an estimate of its free space.
pub(crate) struct Disk {
    dir: File,
    pub(super) capacity: u64,
    estimate: Mutex<Estimate>,
}

/// Running totals of the bytes that guests have written to one file system.
#[derive(Default)]
struct Estimate {
    /// The bytes of all writes that have been allowed to start.
    started: u64,
    /// The bytes of the writes that have finished, and so show in a new measurement.
    finished: u64,
    /// The value of `started` at which the file system would be full.
    full_at: u64,
}

/// Disk space that has been allotted to a write in progress. Drop it when the write has finished, so that later
/// measurements of the free space are known to include the write.
pub(crate) struct DiskSpace {
    disk: Arc<Disk>,
    bytes: u64,
}

impl Disk {
    /// Allots `bytes` to a write, unless fewer than `reserve` bytes would stay free. May start a new measurement with
    /// `spawn_blocking`.
    pub(super) fn take(self: &Arc<Self>, bytes: u64, reserve: u64) -> Option<DiskSpace> {
        let mut estimate = self.estimate.lock();
        if bytes.saturating_add(reserve) > estimate.full_at.saturating_sub(estimate.started) {
            return None;
        }
        let is_stale = estimate.started % MEASURE_EVERY + bytes >= MEASURE_EVERY;
        estimate.started += bytes;
        drop(estimate);

        if is_stale {
            let disk = Arc::clone(self);
            // If the measurement fails, the previous estimate stays in use.
            tokio::task::spawn_blocking(move || disk.measure());
        }
        Some(DiskSpace { disk: Arc::clone(self), bytes })
    }

    fn measure(&self) -> io::Result<()> {
        let finished = self.estimate.lock().finished;
        let free = free_bytes(&fstatvfs(&self.dir)?);
        self.estimate.lock().full_at = finished.saturating_add(free);
        Ok(())
    }
}

impl Drop for DiskSpace {
    fn drop(&mut self) {
        self.disk.estimate.lock().finished += self.bytes;
    }
}

fn free_bytes(stats: &StatVfs) -> u64 {
    let has_inodes = stats.f_favail >= RESERVED_INODES.min(stats.f_files / 4);
    if has_inodes { stats.f_bavail.saturating_mul(stats.f_frsize) } else { 0 }
}
