//! Guests leave room for the database on a small disk.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::guest::program;
use crate::project::{JOBQ, TestProject};
use crate::server::client::Served;

fn start(mount_options: &str, filler: &str) -> Served {
    let project = TestProject::new(
        "[queue]\ndatabase = 'disk/jobq.db'\n[defaults]\nmax_attempts = 1\n[jobs.follow]\nconcurrency = 1\nenqueue = ['unserved']
         [jobs.filler]\ndirs = [{ host = 'disk/out', guest = '/out', write = true }]",
    );
    project.plugin("follow", "follow").plugin_bytes("filler", &program("", filler));
    let mut command = project.with_tmpfs(mount_options, "sh");
    command.args(["-c", r#"mkdir disk/out && exec "$0" run"#, JOBQ]).env("JOBQ_SERVER__LISTEN", "127.0.0.1:0");
    let daemon = project.start(command);
    Served::by(project, daemon)
}

/// Runs `count` jobs concurrently, and returns them when they have finished.
fn run(served: &Served, count: usize, job: &Value) -> Vec<Value> {
    let enqueued: Vec<Value> = (0..count).map(|_| served.post("/v1/jobs", &job.to_string()).json()).collect();
    let get =
        |job: &Value| served.send("GET", &format!("/v1/jobs/{}", job["id"].as_str().expect("an id")), &[], "").json();
    enqueued
        .iter()
        .map(|job| eventually("the job", || Some(get(job)).filter(|job| !job["completed_at"].is_null())))
        .collect()
}

fn follow_up() -> Value {
    json!({ "type": "follow", "payload": { "jobs": [{ "type": "unserved", "payload": json!("x".repeat(500_000)).to_string() }] } })
}

fn assert_reserve_is_kept(mount_options: &str, filler: &str) {
    let served = start(mount_options, filler);
    for job in run(&served, 12, &json!({ "type": "filler", "payload": {} })) {
        assert!(job["error"].as_str().unwrap().contains("`disk_reserve`"), "{job}");
    }
    assert!(run(&served, 1, &follow_up())[0]["result"].as_str().unwrap().contains("\"id\""));
}

#[test]
fn concurrent_writers_leave_the_reserve() {
    let filler =
        "(local.set $a (call $open (call $name))) (loop (call $fd_write [a] (call $buffer [0x800000]) [0]) (br 0))";
    assert_reserve_is_kept("size=64m", filler);
}

#[gate_test]
fn empty_files_leave_some_inodes() {
    let filler = "(loop (br_if 0 (i32.eqz (call $path_create_directory [3] (call $name))))) unreachable";
    assert_reserve_is_kept("size=1g,nr_inodes=5000", filler);
}

#[gate_test]
fn follow_ups_wait_for_room_and_their_job_does_not_fail() {
    let mut served = start("size=64m", "");
    assert_eq!(served.post("/v1/types/follow/pause", "{}").status, 200);
    let path = format!("/v1/jobs/{}", served.post("/v1/jobs", &follow_up().to_string()).json()["id"].as_str().unwrap());
    let filler = served.leave_room(7 << 20);
    let is_refused = || served.post("/v1/jobs?force=true", r#"{"type": "unserved"}"#).status == 429;
    eventually("the reserve", || is_refused().then_some(()));

    assert_eq!(served.post("/v1/types/follow/resume", "{}").status, 200);
    served.daemon.await_line("is waiting to store its follow-up jobs");
    std::fs::remove_file(filler).unwrap();
    let job = eventually("the job", || Some(served.get(&path)).filter(|job| !job["completed_at"].is_null()));
    assert!(job["attempts"] == 1 && job["result"].as_str().unwrap().contains("\"id\""), "{job}");
}
