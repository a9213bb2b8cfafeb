//! A daemon keeps a reserve on its disk. If the disk is full anyway, it says so, and works again once there is space.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use jobq_harness::eventually;
use serde_json::json;

use super::client::Served;
use crate::project::{JOBQ, TestProject};

fn on_a_small_disk(project: TestProject) -> Served {
    let mut command = project.with_tmpfs("size=4m", JOBQ);
    command.arg("run");
    command.env("JOBQ_QUEUE__DATABASE", "disk/jobq.db").env("JOBQ_SERVER__LISTEN", "127.0.0.1:0");
    let daemon = project.start(command);
    Served::by(project, daemon)
}

#[test]
fn clients_cannot_fill_the_disk_so_far_that_jobs_cannot_finish_or_be_deleted() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let served = on_a_small_disk(project);
    let job = format!(r#"{{"type": "echo", "payload": "{}"}}"#, "x".repeat(10_000));
    let refused = loop {
        let response = served.post("/v1/jobs", &job);
        if response.body.contains("disk_reserve") {
            break response;
        }
        assert_eq!(response.status, 201, "{response:?}");
    };
    refused.problem(429, "too_many_requests");

    let is_idle = || {
        ["pending", "running"]
            .iter()
            .all(|status| served.get(&format!("/v1/jobs?status={status}"))["jobs"] == json!([]))
    };
    eventually("the jobs to finish", || is_idle().then_some(()));
    assert_eq!(served.post("/v1/jobs/delete", r#"{"filter": {"type": "echo"}}"#).status, 200);
    eventually("room for a job", || (served.post("/v1/jobs", &job).status == 201).then_some(()));
}

#[test]
fn results_cannot_fill_the_disk_so_far_that_nothing_can_be_deleted() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let served = on_a_small_disk(project);
    assert_eq!(served.post("/v1/types/echo/pause", "{}").status, 200);
    let job = format!(r#"{{"type": "echo", "payload": "{}"}}"#, "x".repeat(20_000));
    while served.post("/v1/jobs", &job).status == 201 {}

    // Each result is as large as its payload, so they don't all fit.
    assert_eq!(served.post("/v1/types/echo/resume", "{}").status, 200);
    eventually("a full disk", || served.send("GET", "/readyz", &[], "").body.contains("disk is full").then_some(()));
    eventually("every job to complete and be deleted", || {
        served.post("/v1/jobs/delete", r#"{"filter": {"status": ["completed"]}, "limit": 20}"#);
        (served.get("/v1/jobs")["jobs"] == json!([])).then_some(())
    });
}

#[test]
fn below_the_reserve_only_new_jobs_of_clients_and_commands_are_refused() {
    let settings = "[jobs.remote]\nhandler = 'external'\n[schedules.yearly]\ntype = 'remote'\ncron = '0 0 1 1 *'\n";
    let served = Served::with(settings, &[]);
    served.project.enqueue("remote", "{}", &[]);
    served.project.configure(&format!("[defaults]\ndisk_reserve = '1TiB'\n{settings}"));
    assert_eq!(served.project.reload().code, 0);
    if rustix::fs::statvfs(served.project.path("")).is_ok_and(|disk| disk.f_bavail * disk.f_frsize >= 1 << 40) {
        jobq_harness::skip("the disk has more room than any reserve");
    }

    served.post("/v1/jobs", r#"{"type": "remote"}"#).problem(429, "too_many_requests");
    served.post("/v1/jobs/bulk", r#"[{"type": "remote"}]"#).problem(429, "too_many_requests");
    served.project.assert_exit(&["enqueue", "remote"], 4, "`disk_reserve` of 1.0 TiB");
    served.project.assert_exit(&["schedule", "run", "yearly"], 4, "jobq cleanup");

    let lease = served.post("/v1/work/claim", r#"{"types": ["remote"]}"#).json()["jobs"][0]["lease"].clone();
    let completion = json!({ "lease": lease, "enqueue": [{ "type": "remote" }] });
    let completed = served.post("/v1/work/complete", &completion.to_string());
    assert!(completed.status < 300, "{completed:?}");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 2);
}

#[test]
fn a_daemon_on_a_full_disk_is_not_ready_and_reports_why() {
    let served = on_a_small_disk(TestProject::new(""));
    let ready = |status: u16| {
        eventually(&format!("the status {status}"), || {
            Some(served.send("GET", "/readyz", &[], "")).filter(|response| response.status == status)
        })
    };
    ready(200);
    let id = served.post("/v1/jobs?force=true", r#"{"type": "a"}"#).json()["id"].as_str().unwrap().to_owned();

    // The small disk is mounted only in the daemon's namespace, so reach it through `/proc`.
    let root = PathBuf::from(format!("/proc/{}/root", served.daemon.pid()));
    let disk = root.join(served.project.path("disk").canonicalize().unwrap().strip_prefix("/").unwrap());
    let mut filler = File::create(disk.join("filler")).unwrap();
    while filler.write(&[0; 4096]).is_ok() {}
    // Unlike new jobs, signals are accepted for as long as they fit.
    let signal = json!({ "id": id, "name": "large", "value": "x".repeat(60_000) });
    served.post("/v1/signals", &signal.to_string()).problem(503, "unavailable");
    let response = ready(503);
    assert_eq!(response.body, "the database's disk is full\n", "no path, since it needs no token");
    let metrics = served.send("GET", "/metrics", &[], "").body;
    assert!(!metrics.contains("jobq_failed_writes_total 0"), "{metrics}");

    std::fs::remove_file(disk.join("filler")).unwrap();
    drop(filler);
    ready(200);
}
