//! Describes the machine and the software versions that a benchmark ran on.

use std::path::Path;

use jobq_queue::sqlite;
use serde::Serialize;

/// The machine before the benchmark, and the versions of jobq and its main libraries.
#[derive(Clone, Debug, Serialize)]
pub struct Machine {
    cores: usize,
    cpu: Option<String>,
    kernel: String,
    /// The file system of the directory with the queue.
    file_system: Option<String>,
    /// The one-minute load average when the benchmark started.
    load_before: Option<f64>,
    jobq: &'static str,
    /// Whether this is an optimised build. Other builds give meaningless figures.
    optimised: bool,
    sqlite: &'static str,
    wasmtime: &'static str,
}

impl Machine {
    /// Detects the machine. The queue will be in `dir`.
    pub fn detect(dir: &Path) -> Self {
        Self {
            cores: std::thread::available_parallelism().map_or(0, usize::from),
            cpu: cpu(),
            kernel: rustix::system::uname().release().to_string_lossy().into_owned(),
            file_system: file_system(dir),
            load_before: load(),
            jobq: env!("CARGO_PKG_VERSION"),
            optimised: !cfg!(debug_assertions),
            sqlite: sqlite::version(),
            wasmtime: jobq_sandbox::wasmtime_version(),
        }
    }

    /// Describes the machine in one line, followed by a warning if the build isn't optimised.
    pub fn text(&self) -> String {
        let unknown = || "unknown".to_owned();
        let warning =
            if self.optimised { "" } else { "\nnot an optimised build: these figures are not representative" };
        format!(
            "{} cores ({}), Linux {}, {}, load {} before; jobq {}, SQLite {}, wasmtime {}{warning}",
            self.cores,
            self.cpu.clone().unwrap_or_else(unknown),
            self.kernel,
            self.file_system.clone().unwrap_or_else(unknown),
            self.load_before.map_or_else(unknown, |load| load.to_string()),
            self.jobq,
            self.sqlite,
            self.wasmtime,
        )
    }
}

fn cpu() -> Option<String> {
    let info = std::fs::read_to_string("/proc/cpuinfo").ok()?;
    let line = info.lines().find(|line| line.starts_with("model name"))?;
    Some(line.split_once(':')?.1.trim().to_owned())
}

fn load() -> Option<f64> {
    std::fs::read_to_string("/proc/loadavg").ok()?.split(' ').next()?.parse().ok()
}

fn file_system(dir: &Path) -> Option<String> {
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").ok()?;
    of_mounts(&mounts, &dir.canonicalize().ok()?)
}

/// Returns the file system type of the deepest mount that contains `dir`. `mounts` is the text of
/// `/proc/self/mountinfo`. If several mounts have the same mount point, the last one wins.
fn of_mounts(mounts: &str, dir: &Path) -> Option<String> {
    let mut deepest = None;
    let mut depth = 0;
    for line in mounts.lines() {
        let Some((mount, source)) = line.split_once(" - ") else { continue };
        let Some(point) = mount.split(' ').nth(4) else { continue };
        let point = point.replace("\\040", " ");
        if dir.starts_with(&point) && point.len() >= depth {
            depth = point.len();
            deepest = source.split(' ').next();
        }
    }
    deepest.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_mount_decides_about_the_file_system() {
        let mounts = "\
22 1 254:0 / / rw,relatime - ext4 /dev/vda rw
23 22 0:21 / /dev/shm rw,nosuid - tmpfs tmpfs rw
24 22 0:22 / /my\\040disk rw shared:1 - btrfs /dev/vdb rw";
        let of = |dir: &str| of_mounts(mounts, Path::new(dir)).unwrap();
        assert_eq!([of("/dev/shm/x"), of("/dev/shmx"), of("/my disk/q"), of("/")], ["tmpfs", "ext4", "btrfs", "ext4"]);
    }
}
