//! Tracks the free space of the file systems that guests write to.
//!
//! Measuring can block, so writes are checked against an estimate: the last measurement minus the writes since. Bytes
//! and inodes are estimated alike, so neither reserve depends on how soon the next measurement runs.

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

/// The inodes that guests must leave free, unless that is more than a quarter of all.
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
        let new = Arc::new(Disk { dir, capacity, estimates: Mutex::default() });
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
    estimates: Mutex<Estimates>,
}

/// What a write takes from a file system.
#[derive(Clone, Copy)]
pub(super) struct Need {
    pub(super) bytes: u64,
    pub(super) inodes: u64,
}

#[derive(Clone, Copy, Default)]
struct Estimates {
    bytes: Estimate,
    inodes: Estimate,
}

/// Running totals of the bytes or the inodes that guests have taken from one file system.
#[derive(Clone, Copy, Default)]
struct Estimate {
    /// The total of all writes that have been allowed to start.
    started: u64,
    /// The total of the writes that have finished, and so show in a new measurement.
    finished: u64,
    /// The value of `started` at which nothing would be left.
    full_at: u64,
}

impl Estimate {
    fn left(self) -> u64 {
        self.full_at.saturating_sub(self.started)
    }
}

impl Estimates {
    /// Counts a write as started, unless it would leave fewer than `reserve` bytes or take a reserved inode.
    fn start(&mut self, need: Need, reserve: u64) -> bool {
        if need.bytes.saturating_add(reserve) > self.bytes.left() || need.inodes > self.inodes.left() {
            return false;
        }
        self.bytes.started += need.bytes;
        self.inodes.started += need.inodes;
        true
    }
}

/// Disk space that has been allotted to a write in progress. Drop it when the write has finished, so that later
/// measurements of the free space are known to include the write.
pub(crate) struct DiskSpace {
    disk: Arc<Disk>,
    need: Need,
}

impl Disk {
    /// Allots space to a write, unless fewer than `reserve` bytes or too few inodes would stay free. May start a new
    /// measurement with `spawn_blocking`.
    pub(super) fn take(self: &Arc<Self>, need: Need, reserve: u64) -> Option<DiskSpace> {
        let mut estimates = self.estimates.lock();
        let is_stale = (estimates.bytes.started % MEASURE_EVERY).saturating_add(need.bytes) >= MEASURE_EVERY;
        if !estimates.start(need, reserve) {
            return None;
        }
        drop(estimates);

        if is_stale {
            let disk = Arc::clone(self);
            // If the measurement fails, the previous estimate stays in use.
            tokio::task::spawn_blocking(move || disk.measure());
        }
        Some(DiskSpace { disk: Arc::clone(self), need })
    }

    fn measure(&self) -> io::Result<()> {
        let before = *self.estimates.lock();
        let stats = fstatvfs(&self.dir)?;
        let free_bytes = stats.f_bavail.saturating_mul(stats.f_frsize);

        let mut estimates = self.estimates.lock();
        estimates.bytes.full_at = before.bytes.finished.saturating_add(free_bytes);
        estimates.inodes.full_at = before.inodes.finished.saturating_add(unreserved_inodes(&stats));
        Ok(())
    }
}

impl Drop for DiskSpace {
    fn drop(&mut self) {
        let mut estimates = self.disk.estimates.lock();
        estimates.bytes.finished += self.need.bytes;
        estimates.inodes.finished += self.need.inodes;
    }
}

fn unreserved_inodes(stats: &StatVfs) -> u64 {
    // A file system that allocates inodes on demand, such as Btrfs, reports none.
    if stats.f_files == 0 {
        return u64::MAX;
    }
    stats.f_favail.saturating_sub(RESERVED_INODES.min(stats.f_files / 4))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inodes_run_out_without_another_measurement() {
        let mut estimates = Estimates::default();
        estimates.bytes.full_at = 1 << 30;
        estimates.inodes.full_at = 2;

        let file = Need { bytes: 4096, inodes: 1 };
        assert_eq!([(); 3].map(|()| estimates.start(file, 0)), [true, true, false]);
        assert!(estimates.start(Need { bytes: 4096, inodes: 0 }, 0));
    }
}
