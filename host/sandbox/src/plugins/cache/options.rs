//! The settings of the cache.

use std::path::PathBuf;

use crate::DiskReserve;

/// Where a [`Cache`](super::Cache) is, and how large it may get.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CacheOptions {
    /// The directory, which is created if it doesn't exist.
    pub dir: PathBuf,
    /// The file with the key that authenticates compiled code. It is created if it doesn't exist, and shouldn't be in a
    /// directory that is shared or committed. With `None`, no compiled code is cached.
    pub key_file: Option<PathBuf>,
    /// The maximum total size of the cache's files, in bytes. Default 2 GiB. The Python engine takes about
    /// 100 MiB.
    pub max_bytes: u64,
    /// The disk space that the cache leaves free. Default: [`DiskReserve::Auto`].
    pub disk_reserve: DiskReserve,
}

impl CacheOptions {
    /// The default of [`max_bytes`](Self::max_bytes).
    pub const DEFAULT_MAX_BYTES: u64 = 2 << 30;

    /// Returns options with the default limits.
    pub fn new(dir: impl Into<PathBuf>, key_file: Option<PathBuf>) -> Self {
        Self { dir: dir.into(), key_file, max_bytes: Self::DEFAULT_MAX_BYTES, disk_reserve: DiskReserve::Auto }
    }
}
