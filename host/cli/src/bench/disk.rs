//! Measures file sizes, and the disk's fsync rate, which puts all other figures in context.

use std::convert::Infallible;
use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Context as _;

/// How long the fsync rate is measured.
const SPAN: Duration = Duration::from_millis(500);

/// How often `track_size` samples the size of its file.
const SIZE_INTERVAL: Duration = Duration::from_millis(20);

/// Measures how many times per second the disk can overwrite one page and `fdatasync` it.
pub(super) async fn syncs_per_second(dir: &Path) -> anyhow::Result<f64> {
    let file = dir.join("fsync-probe");
    let probed = tokio::task::spawn_blocking(move || probe(&file)).await?;
    probed.with_context(|| format!("cannot write in `{}`", dir.display()))
}

fn probe(path: &Path) -> io::Result<f64> {
    let mut file = File::create(path)?;
    let page = [0x5a_u8; 4096];
    file.write_all(&page)?;
    file.sync_all()?;

    let started = Instant::now();
    let mut syncs = 0_u32;
    while started.elapsed() < SPAN {
        file.seek(SeekFrom::Start(0))?;
        file.write_all(&page)?;
        file.sync_data()?;
        syncs += 1;
    }
    Ok(f64::from(syncs) / started.elapsed().as_secs_f64())
}

/// Records the file's largest observed size in `peak`, in bytes.
pub(super) async fn track_size(file: &Path, peak: &mut u64) -> Infallible {
    loop {
        *peak = size(file).max(*peak);
        tokio::time::sleep(SIZE_INTERVAL).await;
    }
}

/// Returns the size of a file in bytes, or 0 if it is missing.
pub(super) fn size(file: &Path) -> u64 {
    file.metadata().map_or(0, |found| found.len())
}
