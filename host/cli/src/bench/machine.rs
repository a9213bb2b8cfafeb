//! Describes the machine and the software versions that a benchmark ran on.

use std::path::Path;

use jobq_queue::sqlite;
use serde::Serialize;
use sysinfo::{CpuRefreshKind, DiskRefreshKind, Disks, System};

/// The machine before the benchmark, and the versions of jobq and its main libraries.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Machine {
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
    pub(crate) fn detect(dir: &Path) -> Self {
        Self {
            cores: std::thread::available_parallelism().map_or(0, usize::from),
            cpu: cpu(),
            kernel: kernel(),
            file_system: file_system(dir),
            load_before: System::load_average().ok().map(|load| load.one),
            jobq: env!("CARGO_PKG_VERSION"),
            optimised: !cfg!(debug_assertions),
            sqlite: sqlite::version(),
            wasmtime: jobq_sandbox::wasmtime_version(),
        }
    }

    /// Describes the machine in one line, followed by a warning if the build isn't optimised.
    pub(crate) fn text(&self) -> String {
        let unknown = || "unknown".to_owned();
        let warning =
            if self.optimised { "" } else { "\nnot an optimised build: these figures are not representative" };
        format!(
            "{} cores ({}), {}, {}, load {} before; jobq {}, SQLite {}, wasmtime {}{warning}",
            self.cores,
            self.cpu.clone().unwrap_or_else(unknown),
            self.kernel,
            self.file_system.clone().unwrap_or_else(unknown),
            self.load_before.map_or_else(unknown, |load| format!("{load:.2}")),
            self.jobq,
            self.sqlite,
            self.wasmtime,
        )
    }
}

/// Returns the kernel's name and release, such as `Linux 6.1.0`.
fn kernel() -> String {
    let system = rustix::system::uname();
    format!("{} {}", system.sysname().to_string_lossy(), system.release().to_string_lossy())
}

fn cpu() -> Option<String> {
    let mut system = System::new().ok()?;
    system.refresh_cpu_list(CpuRefreshKind::nothing());
    Some(system.cpus().first()?.brand().to_owned())
}

/// Returns the file system type of the deepest mount that contains `dir`.
fn file_system(dir: &Path) -> Option<String> {
    let dir = dir.canonicalize().ok()?;
    let disks = Disks::new_with_refreshed_list_specifics(DiskRefreshKind::nothing()).ok()?;
    let containing = disks.iter().filter(|disk| dir.starts_with(disk.mount_point()));
    let deepest = containing.max_by_key(|disk| disk.mount_point().components().count())?;
    Some(deepest.file_system().to_string_lossy().into_owned())
}
