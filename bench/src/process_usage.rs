//! The resources a process uses, from Linux's `/proc`: memory, and CPU time and wake-ups by thread.

use std::collections::BTreeMap;
use std::ops::AddAssign;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

/// A snapshot of a process.
#[derive(Clone, Debug)]
pub(crate) struct ProcessUsage {
    /// Resident memory in bytes.
    pub(crate) rss: u64,
    /// Peak resident memory in bytes.
    pub(crate) peak_rss: u64,
    /// The process's threads, by thread id.
    threads: BTreeMap<u32, Thread>,
}

#[derive(Clone, Debug)]
struct Thread {
    name: String,
    used: ThreadUsage,
}

/// The usage of one thread, or of all threads with one name.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ThreadUsage {
    pub(crate) threads: usize,
    pub(crate) cpu: Duration,
    /// Voluntary context switches: how often a thread slept and was woken.
    pub(crate) wakeups: u64,
}

impl AddAssign for ThreadUsage {
    fn add_assign(&mut self, other: Self) {
        self.threads += other.threads;
        self.cpu += other.cpu;
        self.wakeups += other.wakeups;
    }
}

impl ProcessUsage {
    pub(crate) fn of(pid: u32) -> io::Result<Self> {
        let mut threads = BTreeMap::new();
        for entry in fs::read_dir(format!("/proc/{pid}/task"))? {
            let entry = entry?;
            let Some(number) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
            // The thread may have ended since the directory was read.
            let Ok(mut thread) = Thread::read(&entry.path()) else { continue };
            if number == pid {
                // The main thread is named after the executable, so it gets a fixed name for the report.
                "main".clone_into(&mut thread.name);
            }
            threads.insert(number, thread);
        }

        let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
        let bytes = |key| number(&status, key) * 1024;
        Ok(Self { rss: bytes("VmRSS:"), peak_rss: bytes("VmHWM:"), threads })
    }

    /// What the living threads have used since `earlier`, by thread name.
    pub(crate) fn since(&self, earlier: &Self) -> BTreeMap<String, ThreadUsage> {
        let mut used = BTreeMap::<String, ThreadUsage>::new();
        for (number, thread) in &self.threads {
            let before = earlier.threads.get(number).map(|thread| thread.used).unwrap_or_default();
            *used.entry(thread.name.clone()).or_default() += ThreadUsage {
                threads: 1,
                cpu: thread.used.cpu.saturating_sub(before.cpu),
                wakeups: thread.used.wakeups.saturating_sub(before.wakeups),
            };
        }
        used
    }
}

impl Thread {
    fn read(dir: &Path) -> io::Result<Self> {
        let name = fs::read_to_string(dir.join("comm"))?.trim_end().to_owned();
        let schedule = fs::read_to_string(dir.join("schedstat"))?;
        let nanoseconds = schedule.split(' ').next().and_then(|text| text.parse().ok()).unwrap_or(0);
        let status = fs::read_to_string(dir.join("status"))?;
        let wakeups = number(&status, "voluntary_ctxt_switches:");
        Ok(Self { name, used: ThreadUsage { threads: 1, cpu: Duration::from_nanos(nanoseconds), wakeups } })
    }
}

/// Converts bytes to decimal megabytes.
pub(crate) fn megabytes(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}

/// The number after a key of `status`, or 0 if the key is missing.
fn number(status: &str, key: &str) -> u64 {
    let line = status.lines().find_map(|line| line.strip_prefix(key));
    line.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::sync::mpsc::{RecvTimeoutError, channel};

    use super::*;

    #[test]
    fn a_busy_thread_uses_cpu_and_a_sleeping_one_has_wakeups() {
        let before = ProcessUsage::of(std::process::id()).unwrap();
        let used = move |name: &str| {
            ProcessUsage::of(std::process::id()).unwrap().since(&before).get(name).copied().unwrap_or_default()
        };
        let (stop, stopped) = channel::<()>();
        let sleepy = std::thread::Builder::new()
            .name("sleepy".into())
            .spawn(move || while stopped.recv_timeout(Duration::from_millis(1)) == Err(RecvTimeoutError::Timeout) {});
        let busy = std::thread::Builder::new().name("busy".into()).spawn(move || {
            while used("sleepy").wakeups < 20 || used("busy").cpu < Duration::from_millis(20) {}
            (used("sleepy"), used("busy"))
        });
        let (sleepy_used, busy_used) = busy.unwrap().join().unwrap();
        drop(stop);
        sleepy.unwrap().join().unwrap();
        assert_eq!((sleepy_used.threads, busy_used.threads), (1, 1));
        assert!(busy_used.cpu > sleepy_used.cpu, "{busy_used:?} {sleepy_used:?}");
    }

    #[test]
    fn allocated_memory_counts() {
        let memory = vec![1_u8; 8 << 20];
        let usage = ProcessUsage::of(std::process::id()).unwrap();
        assert!(usage.rss > memory.len() as u64 && usage.peak_rss >= usage.rss, "{usage:?}");
    }

    #[test]
    fn a_key_matches_only_at_the_start_of_a_line() {
        let status = "nonvoluntary_ctxt_switches:\t7\nvoluntary_ctxt_switches:\t5\nVmRSS:\t  12 kB\n";
        assert_eq!(number(status, "voluntary_ctxt_switches:"), 5);
        assert_eq!(number(status, "VmRSS:"), 12);
        assert_eq!(number(status, "VmHWM:"), 0);
    }
}
