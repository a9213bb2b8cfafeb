//! Which files a guest can open, and how many, on hosts with unusual settings.

use std::process::Command;

use jobq_harness::skip;
use rustix::process::{Resource, getrlimit};
use serde_json::Value;

use super::guest::program;
use crate::project::{JOBQ, TestProject};

/// Runs one job of a program that is granted `disk`, in a daemon that `shell` starts after running `setup`.
fn run_after(setup: &str, shell: impl Fn(&TestProject) -> Command, body: &str) -> Value {
    let project = TestProject::new(
        "[worker]\nconcurrency = 1\n[jobs.guest]\nmax_attempts = 1\ndirs = [{ host = 'disk', guest = '/disk' }]",
    );
    let id = project.plugin_bytes("guest", &program("", body)).enqueue("guest", "{}", &[]);
    let output = shell(&project).args(["-c", &format!(r#"{setup} && exec "$0" run --drain"#), JOBQ]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    project.show(&id)
}

/// Runs a guest that holds 900 files open, after `ulimit` with these options.
fn open_many_files(ulimit: &str) -> Value {
    let body = "(loop
        (if (call $path_open [3] [0] ['file'] [0] [2L] [0L] [0] [0]) (then unreachable))
        (br_if 0 (i32.lt_u (local.tee $a (i32.add [a] [1])) [900])))";
    let setup = format!("mkdir disk && touch disk/file && ulimit {ulimit}");
    run_after(&setup, |project| project.prepare(Command::new("sh")), body)
}

#[gate_test]
fn a_low_soft_limit_is_raised() {
    if getrlimit(Resource::Nofile).maximum.is_some_and(|hard| hard < 2048) {
        skip("the hard limit on open files is below 2,048");
    }
    let job = open_many_files("-Sn 256");
    assert_eq!(job["status"], "completed", "{job}");
}

#[test]
fn a_low_hard_limit_stops_the_guest_before_the_daemon_runs_out() {
    let job = open_many_files("-n 512");
    assert!(job["error"].as_str().is_some_and(|error| error.contains("open handles")), "{job}");
}

/// Preview 1 can't represent times after the year 2554, so `stat` fails on this FIFO with `overflow` (61). A tmpfs can
/// store such times.
#[test]
fn a_special_file_is_not_opened_when_its_type_is_unknown() {
    let setup = "mkfifo disk/fifo && touch -d @99999999999 disk/fifo && exec 9<>disk/fifo";
    let body = "(if (i32.ne (call $path_open [3] [0] ['fifo'] [0] [2L] [0L] [0] [0]) [61]) (then unreachable))";
    let job = run_after(setup, |project| project.with_tmpfs("size=1m", "sh"), body);
    assert_eq!(job["status"], "completed", "{job}");
}
