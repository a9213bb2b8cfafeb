//! A daemon keeps a reserve on its disk. If the disk is full anyway, it says so, and works again once there is space.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::{Response, Served, token};
use crate::deployments::support::{returning, settings, start, wasm};
use crate::project::{JOBQ, TestProject};
use crate::scripts::compile_engine;

fn on_a_small_disk(project: TestProject) -> Served {
    on_a_disk_of("size=4m", project)
}

impl TestProject {
    /// Skips the test if the project's disk has at least this many bytes free.
    fn skip_unless_free_space_is_below(&self, bytes: u64) {
        if rustix::fs::statvfs(self.path("")).is_ok_and(|disk| disk.f_bavail * disk.f_frsize >= bytes) {
            jobq_harness::skip("the disk has more room than any reserve");
        }
    }
}

impl Served {
    /// Returns the daemon's small disk. It is mounted only in the daemon's namespace, so the path leads through `/proc`.
    pub(crate) fn small_disk(&self) -> PathBuf {
        let root = PathBuf::from(format!("/proc/{}/root", self.daemon.pid()));
        root.join(self.project.path("disk").canonicalize().unwrap().strip_prefix("/").unwrap())
    }

    /// Fills the small disk until only `room` bytes are free, and returns the path of the file that does so.
    pub(crate) fn leave_room(&self, room: u64) -> PathBuf {
        let path = self.small_disk().join("filler");
        let free = self.free_bytes();
        std::fs::write(&path, vec![1; usize::try_from(free.saturating_sub(room)).unwrap()]).unwrap();
        path
    }

    fn free_bytes(&self) -> u64 {
        let disk = rustix::fs::statvfs(self.small_disk()).unwrap();
        disk.f_bavail * disk.f_frsize
    }

    /// Returns whether any file on the small disk contains `text`.
    fn has_on_disk(&self, text: &str) -> bool {
        let files = ["jobq.db", "jobq.db-wal"].map(|name| std::fs::read(self.small_disk().join(name)).unwrap());
        files.iter().any(|bytes| String::from_utf8_lossy(bytes).contains(text))
    }
}

fn on_a_disk_of(size: &str, project: TestProject) -> Served {
    let mut command = project.with_tmpfs(size, JOBQ);
    command.arg("run");
    command.env("JOBQ_QUEUE__DATABASE", "disk/jobq.db").env("JOBQ_SERVER__LISTEN", "127.0.0.1:0");
    let daemon = project.start(command);
    Served::by(project, daemon)
}

#[gate_test]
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

#[gate_test]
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

#[gate_test]
fn below_the_reserve_only_the_additions_of_clients_and_commands_are_refused() {
    let settings = "[jobs.remote]\nhandler = 'external'\n[schedules.yearly]\ntype = 'remote'\ncron = '0 0 1 1 *'\n";
    let served = Served::with(settings, &[]);
    served.project.enqueue("remote", "{}", &[]);
    let later = served.project.enqueue("remote", "{}", &["--in", "1h"]);
    served.project.configure(&format!("[defaults]\ndisk_reserve = '1TiB'\n{settings}"));
    assert_eq!(served.project.reload().code, 0);
    served.project.skip_unless_free_space_is_below(1 << 40);

    served.post("/v1/jobs", r#"{"type": "remote"}"#).problem(429, "too_many_requests");
    served.post("/v1/jobs/bulk", r#"[{"type": "remote"}]"#).problem(429, "too_many_requests");
    served.project.assert_exit(&["enqueue", "remote"], 4, "`disk_reserve` of 1.0 TiB");
    served.project.assert_exit(&["schedule", "run", "yearly"], 4, "jobq cleanup");
    served.post("/v1/signals", &json!({ "id": later, "name": "go" }).to_string()).problem(429, "too_many_requests");
    served.project.assert_exit(&["signal", &later, "go"], 4, "`disk_reserve`");
    served.project.assert_exit(&["edit", &later, "--payload", "1"], 4, "`disk_reserve`");
    assert_eq!(served.project.jobq(&["cancel", &later]).code, 0);
    served.post(&format!("/v1/jobs/{later}/retry"), "{}").problem(429, "too_many_requests");
    served.project.assert_exit(&["retry", &later], 4, "`disk_reserve`");
    assert_eq!(served.project.jobq(&["delete", &later]).code, 0);

    let lease = served.post("/v1/work/claim", r#"{"types": ["remote"]}"#).json()["jobs"][0]["lease"].clone();
    let completion = json!({ "lease": lease, "enqueue": [{ "type": "remote" }] });
    let completed = served.post("/v1/work/complete", &completion.to_string());
    assert!(completed.status < 300, "{completed:?}");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 2);
}

#[test]
fn a_daemon_on_a_full_disk_is_not_ready_and_reports_why() {
    let served = on_a_small_disk(TestProject::new("[jobs.a]\nhandler = 'external'\n[worker]\nlease = '5m'"));
    let readiness = || served.send("GET", "/readyz", &[], "");
    let await_ready = || eventually("the daemon to be ready", || (readiness().status == 200).then_some(()));
    await_ready();
    assert_eq!(served.post("/v1/jobs", r#"{"type": "a"}"#).status, 201);
    let lease = served.post("/v1/work/claim", r#"{"types": ["a"]}"#).json()["jobs"][0]["lease"].clone();

    let disk = served.small_disk();
    let mut filler = File::create(disk.join("filler")).unwrap();
    while filler.write(&[0; 4096]).is_ok() {}
    // Unlike new jobs, results are accepted for as long as they fit.
    let completion = json!({ "lease": lease, "result": "x".repeat(600_000) });
    let complete = || served.post("/v1/work/complete", &completion.to_string());
    // Readiness follows the latest write, and a small one of the daemon's own may still fit.
    let response = eventually("the daemon not to be ready", || {
        complete().problem(503, "disk_full");
        Some(readiness()).filter(|response| response.status == 503)
    });
    assert_eq!(response.body, "the database's disk is full\n", "no path, since it needs no token");
    let metrics = served.send("GET", "/metrics", &[], "").body;
    assert!(!metrics.contains("jobq_failed_writes_total 0"), "{metrics}");

    std::fs::remove_file(disk.join("filler")).unwrap();
    drop(filler);
    assert_eq!(complete().status, 204);
    await_ready();
}

/// Leaves only `room` bytes for the log, which has no room of its own after a deletion has emptied it.
fn leave_room_for_the_log(served: &Served, room: u64) {
    as_root(served, 204, &format!("DELETE /v1/jobs/{}", enqueue(served, "")), &Value::Null);
    served.leave_room(room);
}

/// Starts a daemon with the tenant `acme`, whose type `acme.a` is paused.
fn with_a_paused_tenant() -> Served {
    let root = token("root", "'deploy', 'enqueue', 'read', 'operate', 'signal'");
    let project = TestProject::new(&format!("[defaults]\ndisk_reserve = '1MiB'\n{root}[plans.free]\nwasm = true\n"));
    let served = on_a_disk_of("size=32m", project);
    as_root(&served, 201, "PUT /v1/tenants/acme", &json!({ "plan": "free" }));
    as_root(&served, 201, "PUT /v1/types/acme.a", &wasm("echo"));
    as_root(&served, 200, "POST /v1/types/acme.a/pause", &json!({}));
    served
}

/// Sends a request such as `POST /v1/jobs`, and asserts the status of the response.
#[track_caller]
fn as_root(served: &Served, status: u16, request: &str, body: &Value) -> Response {
    let (method, path) = request.split_once(' ').unwrap();
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let response = served.send_as("root", method, path, &body);
    assert_eq!(response.status, status, "{request}: {response:?}");
    response
}

fn enqueue(served: &Served, payload: &str) -> String {
    let job = as_root(served, 201, "POST /v1/jobs", &json!({ "type": "acme.a", "payload": payload })).json();
    job["id"].as_str().unwrap().to_owned()
}

#[gate_test]
fn erasing_a_tenant_frees_room_although_its_jobs_are_larger_than_the_room_that_is_left() {
    let served = with_a_paused_tenant();
    for _ in 0..15 {
        enqueue(&served, &"secret".repeat(100_000));
    }
    leave_room_for_the_log(&served, 3 << 20);

    as_root(&served, 204, "DELETE /v1/tenants/acme", &Value::Null);
    assert!(served.free_bytes() > 8 << 20 && !served.has_on_disk("secretsecret"));
}

#[gate_test]
fn cancelling_large_jobs_does_not_fill_the_disk() {
    let served = with_a_paused_tenant();
    for _ in 0..15 {
        enqueue(&served, &"x".repeat(600_000));
    }
    leave_room_for_the_log(&served, 8 << 20);

    assert_eq!(as_root(&served, 200, "POST /v1/jobs/cancel", &json!({ "all": true })).json()["cancelled"], 15);
    assert!(served.free_bytes() > 2 << 20);
}

#[gate_test]
fn deleting_a_job_frees_room_although_it_is_larger_than_the_room_that_is_left() {
    let served = with_a_paused_tenant();
    let id = enqueue(&served, "");
    for number in 0..36 {
        let signal = json!({ "id": id, "name": number.to_string(), "value": "secret".repeat(40_000) });
        as_root(&served, 200, "POST /v1/signals", &signal);
    }
    leave_room_for_the_log(&served, 3 << 20);

    as_root(&served, 204, &format!("DELETE /v1/jobs/{id}"), &Value::Null);
    assert!(served.free_bytes() > 8 << 20 && !served.has_on_disk("secretsecret"));
}

#[test]
fn a_workers_step_waits_for_room_for_its_follow_ups() {
    let project = TestProject::new("[jobs.a]\nhandler = 'external'\n[worker]\nlease = '5m'");
    let served = on_a_disk_of("size=32m", project);
    assert_eq!(served.post("/v1/jobs", r#"{"type": "a"}"#).status, 201);
    let lease = served.post("/v1/work/claim", r#"{"types": ["a"]}"#).json()["jobs"][0]["lease"].clone();
    assert_eq!(served.report("step/begin", &lease, &json!({ "name": "spawn" })).status, 200);
    let filler = served.leave_room(3 << 20);
    eventually("the reserve", || (served.post("/v1/jobs", r#"{"type": "a"}"#).status == 429).then_some(()));

    let finish = || served.report("step/finish", &lease, &json!({ "name": "spawn", "enqueue": [{ "type": "a" }] }));
    finish().problem(503, "disk_full");
    std::fs::remove_file(filler).unwrap();
    eventually("room", || (finish().status < 300).then_some(()));
}

// Without root, the daemon on the small disk can't trust the shared cache, and compiles the JavaScript engine again.
#[slow_test]
fn a_step_that_fails_after_another_has_waited_for_room_keeps_its_try() {
    compile_engine();
    let project = TestProject::new("[jobs.flow]\nenqueue = ['a']\n[jobs.a]\nhandler = 'external'");
    let source = "export async function handle(_, ctx) {
        let isLate = false
        const { promise: stored, resolve } = Promise.withResolvers()
        const call = async () => {
          await stored
          if (!isLate) return
          isLate = false
          throw new Error('timed out')
        }
        const spawn = () => {
          isLate = true
          ctx.enqueue('a', {})
        }
        await Promise.all([ctx.step('call', call, { tries: 1 }), ctx.step('spawn', spawn).then(resolve)])
      }";
    std::fs::write(project.path("plugins/flow.js"), source).unwrap();
    let mut served = on_a_disk_of("size=32m", project);
    assert_eq!(served.post("/v1/types/flow/pause", "{}").status, 200);
    let id = served.post("/v1/jobs", r#"{"type": "flow"}"#).json()["id"].as_str().unwrap().to_owned();
    let filler = served.leave_room(3 << 20);
    eventually("the reserve", || (served.post("/v1/jobs", r#"{"type": "a"}"#).status == 429).then_some(()));

    assert_eq!(served.post("/v1/types/flow/resume", "{}").status, 200);
    served.daemon.await_line("is waiting to store its follow-up jobs");
    std::fs::remove_file(filler).unwrap();
    assert_eq!(served.get(&format!("/v1/jobs/{id}?wait=60s"))["status"], "completed");
}

#[gate_test]
fn below_the_disk_reserve_a_release_is_refused_but_a_rollback_is_not() {
    let served = start("");
    served.deploy("acme.a", &returning("1"));
    served.deploy("acme.a", &returning("2"));
    served.reload(&settings("").replace("[defaults]\n", "[defaults]\ndisk_reserve = '1TiB'\n"));
    served.project.skip_unless_free_space_is_below(1 << 40);

    served.try_deploy("acme.a", &returning("3")).problem(429, "too_many_requests");
    let schedule = json!({ "type": "acme.a", "every": "300d" });
    served.acme("PUT", "/v1/schedules/acme.rare", &schedule).problem(429, "too_many_requests");
    assert_eq!(served.acme("POST", "/v1/releases/latest/rollback", &Value::Null).status, 200);
}
