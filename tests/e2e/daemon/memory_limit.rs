//! `concurrency = "auto"` fits the memory limit of the daemon's container.

use jobq_harness::needs_linux;

use crate::project::{CommandOutput, JOBQ, TestProject};

/// Drains the queue in a mount namespace whose cgroup files, of both versions, show this limit.
fn drain_within(limit_mib: u64, settings: &str) -> String {
    needs_linux("cgroups");
    let project = TestProject::new(settings);
    let script = format!(
        "mkdir disk/memory && echo {} | tee disk/memory.max >disk/memory/memory.limit_in_bytes &&
         mount --bind disk /sys/fs/cgroup && exec \"$JOBQ\" run --drain",
        limit_mib << 20
    );
    let mut shell = project.with_tmpfs("size=1m", "sh");
    let output = CommandOutput::from(shell.args(["-c", &script]).env("JOBQ", JOBQ).output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    output.stderr
}

#[test]
fn only_an_automatic_concurrency_is_lowered_and_never_to_zero() {
    let log = drain_within(512, "[defaults]\nmemory = '100MiB'");
    assert!(log.contains("`worker.concurrency` is 3 instead of") && log.contains(", 3 slots,"), "{log}");
    let log = drain_within(64, "");
    assert!(log.contains(", 1 slots,"), "{log}");
    let log = drain_within(64, "[worker]\nconcurrency = 9");
    assert!(log.contains(", 9 slots,") && !log.contains("instead of"), "{log}");
}
