//! Finds this process's memory limit: the lowest limit of its cgroup (v1 or v2), or the machine's total memory.

use std::fs;
use std::path::Path;

/// A limit of at least this many bytes counts as no limit. cgroup v1 reports "no limit" as a number near 2^63.
const UNLIMITED: u64 = 1 << 60;

/// A memory limit. `of` names its source for use in a message, such as `the memory limit of the cgroup`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MemoryLimit {
    pub(crate) bytes: u64,
    pub(crate) of: &'static str,
}

/// Returns the memory limit of this process's cgroup or the machine's total memory, whichever is lower, or `None` if
/// neither is known. `/proc` and `/sys` are read below `root`, which is `/` except in tests.
pub(crate) fn of_this_process(root: &Path) -> Option<MemoryLimit> {
    let cgroup = of_cgroup(root).map(|bytes| MemoryLimit { bytes, of: "the memory limit of the cgroup" });
    let machine = of_machine(root).map(|bytes| MemoryLimit { bytes, of: "the memory of this machine" });
    cgroup.into_iter().chain(machine).min_by_key(|limit| limit.bytes)
}

fn of_machine(root: &Path) -> Option<u64> {
    let meminfo = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let total = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kib: u64 = total.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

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

    const MEMINFO: (&str, &str) = ("proc/meminfo", "MemTotal:        2048 kB\nMemFree: 1 kB\n");

    #[test]
    fn version_2_takes_the_smallest_limit_on_the_way_up() {
        let root = root(&[
            MEMINFO,
            ("proc/self/cgroup", "0::/system.slice/jobq.service\n"),
            ("sys/fs/cgroup/system.slice/memory.max", "1048576\n"),
            ("sys/fs/cgroup/system.slice/jobq.service/memory.max", "max\n"),
        ]);
        let expected = MemoryLimit { bytes: 1 << 20, of: "the memory limit of the cgroup" };
        assert_eq!(of_this_process(root.path()), Some(expected));
    }

    #[test]
    fn version_1_is_read_even_if_the_group_is_not_visible() {
        let root = root(&[
            MEMINFO,
            ("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "4096\n"),
        ]);
        assert_eq!(of_this_process(root.path()).unwrap().bytes, 4096);
    }

    #[test]
    fn without_a_limit_it_is_the_memory_of_the_machine() {
        let unlimited = "9223372036854771712\n";
        let root = root(&[
            MEMINFO,
            ("proc/self/cgroup", "4:memory:/\n0::/\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", unlimited),
        ]);
        let expected = MemoryLimit { bytes: 2 << 20, of: "the memory of this machine" };
        assert_eq!(of_this_process(root.path()), Some(expected));
        assert_eq!(of_this_process(&root.path().join("nowhere")), None);
    }
}
