//! The implementation for Linux.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// A limit of at least this many bytes counts as no limit. cgroup v1 reports "no limit" as a number near 2^63.
const UNLIMITED: u64 = 1 << 60;

/// Returns a path that starts this executable. It keeps working if the file is replaced or deleted.
pub(crate) fn this_executable() -> io::Result<PathBuf> {
    let link = Path::new("/proc/self/exe");
    if link.exists() { Ok(link.to_owned()) } else { env::current_exe() }
}

/// Returns the lowest memory limit of this process's cgroup (v1 or v2) and its ancestors, in bytes.
pub(crate) fn cgroup_memory_limit() -> Option<u64> {
    of_cgroup(Path::new("/"))
}

/// Finds the limit with `/proc` and `/sys` below `root`, which is `/` except in tests.
fn of_cgroup(root: &Path) -> Option<u64> {
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    groups.lines().filter_map(|line| of_hierarchy(root, line)).min()
}

/// Returns the memory limit for one line of `/proc/self/cgroup`, which has the form `ID:CONTROLLERS:PATH`.
fn of_hierarchy(root: &Path, line: &str) -> Option<u64> {
    let mut fields = line.splitn(3, ':').skip(1);
    let controllers = fields.next()?;
    let group = fields.next()?.trim_start_matches('/');
    let is_version_2 = controllers.is_empty();
    if is_version_2 {
        smallest_limit(&root.join("sys/fs/cgroup"), group, "memory.max")
    } else if controllers.split(',').any(|name| name == "memory") {
        smallest_limit(&root.join("sys/fs/cgroup/memory"), group, "memory.limit_in_bytes")
    } else {
        None
    }
}

/// Returns the lowest limit that `file` holds for a cgroup or any of its ancestors. In a container, the cgroup's own
/// directory may be missing, and its limit is then found at the mount point.
fn smallest_limit(mount: &Path, group: &str, file: &str) -> Option<u64> {
    let limit = |group: &Path| fs::read_to_string(mount.join(group).join(file)).ok()?.trim().parse::<u64>().ok();
    Path::new(group).ancestors().filter_map(limit).filter(|bytes| *bytes < UNLIMITED).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A root directory with these files.
    fn root(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        root
    }

    #[test]
    fn version_2_takes_the_smallest_limit_on_the_way_up() {
        let root = root(&[
            ("proc/self/cgroup", "0::/system.slice/jobq.service\n"),
            ("sys/fs/cgroup/system.slice/memory.max", "1048576\n"),
            ("sys/fs/cgroup/system.slice/jobq.service/memory.max", "max\n"),
        ]);
        assert_eq!(of_cgroup(root.path()), Some(1 << 20));
    }

    #[test]
    fn version_1_is_read_even_if_the_group_is_not_visible() {
        let root = root(&[
            ("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "4096\n"),
        ]);
        assert_eq!(of_cgroup(root.path()), Some(4096));
    }

    #[test]
    fn a_huge_or_missing_limit_is_no_limit() {
        let unlimited = "9223372036854771712\n";
        let root = root(&[
            ("proc/self/cgroup", "4:memory:/\n0::/\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", unlimited),
        ]);
        assert_eq!(of_cgroup(root.path()), None);
        assert_eq!(of_cgroup(&root.path().join("nowhere")), None);
    }
}
