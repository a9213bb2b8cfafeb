//! A daemon whose disk is full says so, and works again once there is space.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use jobq_harness::eventually;

use super::client::Served;
use crate::project::{JOBQ, TestProject};

#[test]
fn a_daemon_on_a_full_disk_is_not_ready_and_reports_why() {
    let project = TestProject::new("");
    let mut command = project.with_tmpfs("size=4m", JOBQ);
    command.arg("run");
    command.env("JOBQ_QUEUE__DATABASE", "disk/jobq.db").env("JOBQ_SERVER__LISTEN", "127.0.0.1:0");
    let daemon = project.start(command);
    let served = Served::by(project, daemon);
    let ready = |status: u16| {
        eventually(&format!("the status {status}"), || {
            Some(served.send("GET", "/readyz", &[], "")).filter(|response| response.status == status)
        })
    };
    ready(200);

    // The small disk is mounted only in the daemon's namespace, so reach it through `/proc`.
    let root = PathBuf::from(format!("/proc/{}/root", served.daemon.pid()));
    let disk = root.join(served.project.path("disk").canonicalize().unwrap().strip_prefix("/").unwrap());
    let mut filler = File::create(disk.join("filler")).unwrap();
    while filler.write(&[0; 4096]).is_ok() {}
    let job = format!(r#"{{"type": "large", "payload": "{}"}}"#, "x".repeat(1_000_000));
    served.post("/v1/jobs?force=true", &job).problem(503, "unavailable");
    let response = ready(503);
    assert_eq!(response.body, "the database's disk is full\n", "no path, since it needs no token");
    let metrics = served.send("GET", "/metrics", &[], "").body;
    assert!(!metrics.contains("jobq_failed_writes_total 0"), "{metrics}");

    std::fs::remove_file(disk.join("filler")).unwrap();
    drop(filler);
    ready(200);
}
