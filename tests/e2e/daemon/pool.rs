//! Order, priorities, concurrency, and several daemons on one queue (I2, I3, I4, I7).

use std::fs;

use jobq_harness::eventually;
use serde_json::json;

use crate::project::TestProject;

fn bulk(project: &TestProject, lines: impl IntoIterator<Item = String>) {
    let text = lines.into_iter().collect::<Vec<_>>().join("\n");
    let output = project.jobq_with_input(&["enqueue", "--bulk", "-"], text.as_bytes());
    assert_eq!(output.code, 0, "{output:?}");
}

fn await_all_completed(project: &TestProject) {
    eventually("all to complete", || {
        (project.count("SELECT count(*) FROM jobs WHERE status != 'completed'") == 0).then_some(())
    });
}

/// A project whose `steps` jobs append to a journal. `started_at` can't order attempts, because it is derived from the
/// time at which an attempt was recorded.
fn with_journal(slots: u32) -> TestProject {
    let grant = r#"dirs = [{ host = "out", guest = "/out", write = true }]"#;
    let project = TestProject::new(&format!(
        "[worker]\nconcurrency = {slots}\n[jobs.steps]\nconcurrency = 1\ntimeout = \"1h\"\n{grant}\n"
    ));
    fs::create_dir(project.path("out")).unwrap();
    project.plugin("steps", "steps");
    project
}

/// A job that writes each of `entries` to the journal, and sleeps for `ms` after each.
fn writing(entries: &[&str], ms: u64, priority: i64) -> String {
    let steps: Vec<_> =
        entries.iter().map(|name| json!({ "op": "run", "name": name, "to": "/out/journal", "ms": ms })).collect();
    json!({ "type": "steps", "priority": priority, "payload": steps }).to_string()
}

fn journal(project: &TestProject) -> Vec<String> {
    let text = fs::read_to_string(project.path("out/journal")).unwrap_or_default();
    text.lines().filter_map(|line| line.split([':', ' ']).nth(1)).map(str::to_owned).collect()
}

#[test]
fn a_mixed_batch_starts_by_priority_then_insertion() {
    let project = with_journal(1);
    let jobs = [("e", 0), ("c", 5), ("g", -3), ("d", 5), ("f", 0), ("a", 9), ("h", -3), ("b", 9)];
    bulk(&project, jobs.map(|(name, priority)| writing(&[name], 5, priority)));
    let daemon = project.daemon();
    await_all_completed(&project);
    daemon.stop();
    assert_eq!(journal(&project).concat(), "abcdefgh");
}

#[test]
fn a_job_does_not_start_before_its_time() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "echo", "1", "--in", "1500ms", "--wait=5m"]);
    assert_eq!(output.stdout, "1\n");
    let early = "SELECT count(*) FROM jobs WHERE started_at < scheduled_at OR scheduled_at < created_at + 1500";
    assert_eq!(project.count(early), 0);
    daemon.stop();
}

#[gate_test]
fn a_type_keeps_its_concurrency_limit_while_others_run() {
    let project = with_journal(4);
    project.plugin("echo", "echo");
    let daemon = project.daemon();
    bulk(&project, vec![writing(&["start", "end"], 100, 0); 4]);
    await_all_completed(&project);
    assert_eq!(journal(&project), ["start", "end"].repeat(4));

    bulk(&project, vec![writing(&["blocked"], 3_000_000, 9); 4]);
    eventually("the type to reach its limit", || (journal(&project).len() > 8).then_some(()));
    project.await_status(&project.enqueue("echo", "1", &[]), "completed");
    assert_eq!(journal(&project)[8..], ["blocked"]);
    daemon.kill();
}

#[gate_test]
fn idle_types_together_reserve_one_slot() {
    let project = TestProject::new("[worker]\nconcurrency = 8\n[defaults]\ntimeout = \"1h\"\n");
    project.plugin("sleep", "sleep");
    let idle = ["a", "b", "c", "d", "e"];
    for name in idle {
        project.plugin(name, "echo");
    }
    let daemon = project.daemon();
    for name in idle {
        project.await_plugin(name, "serving");
    }
    project.enqueue_copies("sleep", r#"{"ms": 3000000}"#, 7);
    let waiting = project.enqueue("sleep", r#"{"ms": 3000000}"#, &[]);
    let running = || project.count("SELECT count(*) FROM jobs WHERE status = 'running'");
    eventually("seven jobs to run", || (running() == 7).then_some(()));
    let why = project.jobq(&["why", &waiting]).stdout;
    assert!(why.contains("reserved so that other types can start"), "{why}");
    project.await_status(&project.enqueue("a", "1", &[]), "completed");
    assert_eq!(running(), 7);
    daemon.kill();
}

#[test]
fn two_daemons_on_one_file_run_each_job_once() {
    let project = TestProject::new("[worker]\nconcurrency = 2\n");
    project.plugin("sleep", "sleep");
    let one = project.daemon();
    let two = project.daemon();
    bulk(&project, (0..200).map(|_| "{\"type\": \"sleep\", \"payload\": {\"ms\": 10}}".to_owned()));
    await_all_completed(&project);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE attempts = 1"), 200);
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts WHERE outcome = 'completed'"), 200);
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts"), 200);
    assert_eq!(project.count("SELECT count(DISTINCT worker) FROM jobs"), 2, "both have run jobs");
    one.stop();
    two.stop();
}

#[test]
fn follow_ups_are_added_with_the_completion_or_not_at_all() {
    let project = TestProject::new("[jobs.follow]\nenqueue = [\"echo\"]\nmax_attempts = 1\n");
    project.plugin("follow", "follow").plugin("echo", "echo");
    let daemon = project.daemon();
    let jobs = r#""jobs": [{"type": "echo", "payload": "[7]"}]"#;
    let output = project.jobq(&["enqueue", "follow", &format!("{{{jobs}, \"then\": \"fatal\"}}"), "--wait=5m"]);
    assert_eq!(output.code, 100, "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 1, "a failed attempt enqueues nothing");
    let output = project.jobq(&["enqueue", "follow", &format!("{{{jobs}}}"), "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    let ids: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    let child = ids[0]["id"].as_str().unwrap();
    assert_eq!(project.await_status(child, "completed")["result"], "[7]");
    daemon.stop();
}

#[test]
fn a_follow_up_waits_for_the_jobs_that_its_options_name() {
    let project = TestProject::new("[jobs.follow]\nenqueue = [\"echo\"]\n");
    project.plugin("follow", "follow").plugin("echo", "echo");
    let daemon = project.daemon();
    let parent = project.enqueue("echo", "1", &["--in=1h"]);
    let follow_up = |parent: &str| {
        let options = serde_json::json!({ "after": [parent], "timeout": "1m" }).to_string();
        serde_json::json!({ "type": "echo", "options": options })
    };
    let jobs = serde_json::json!({ "jobs": [follow_up("nobody"), follow_up(&parent)] }).to_string();
    let output = project.jobq(&["enqueue", "follow", &jobs, "--wait=5m"]);
    assert_eq!(output.code, 0, "{output:?}");
    let outcomes: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    assert!(
        outcomes[0]["invalid"].as_str().unwrap().starts_with("there is no job `nobody` to wait for;"),
        "{outcomes:?}"
    );
    let child = outcomes[1]["id"].as_str().unwrap();
    assert_eq!(project.count("SELECT count(*) FROM jobs__after"), 1);
    assert_eq!(project.count(&format!("SELECT timeout_ms FROM jobs WHERE id = '{child}'")), 60_000);
    assert_eq!(project.show(child)["status"], "pending");
    daemon.stop();
}

#[test]
fn logs_and_progress_are_visible_while_the_job_runs() {
    let project = TestProject::new("[defaults]\ntimeout = \"1h\"\n");
    project.plugin("polite", "polite").plugin("program", "program");
    let daemon = project.daemon();
    let reports = project.enqueue("polite", "{}", &[]);
    let writes = project.enqueue("program", r#"{"stderr": "half of it\n", "sleep_ms": 3000000}"#, &[]);
    eventually("progress", || Some(project.show(&reports)).filter(|job| job["progress"]["percent"].is_number()));
    eventually("its log", || project.jobq(&["logs", &writes]).stdout.contains("half of it").then_some(()));
    for id in [reports, writes] {
        assert_eq!(project.show(&id)["status"], "running");
    }
    daemon.kill();
}

#[test]
fn finished_jobs_are_deleted_after_their_retention_and_others_are_kept() {
    let project = TestProject::new("[retention]\ncompleted = \"1s\"\ndead = \"off\"\n");
    project.plugin("answers", "answers");
    let daemon = project.daemon();
    let dead = project.enqueue("answers", r#"{"do": "fatal", "message": "m"}"#, &[]);
    project.await_status(&dead, "dead");
    let done = project.enqueue("answers", r#"{"do": "ok"}"#, &[]);
    project.await_status(&done, "completed");
    project.sql().execute("UPDATE jobs SET completed_at = completed_at - 86400000", []).unwrap();
    daemon.stop();
    let daemon = project.daemon();
    eventually("the completed job to be deleted", || (project.jobq(&["show", &done]).code == 3).then_some(()));
    assert_eq!(project.show(&dead)["status"], "dead");
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts"), 1, "its attempts were deleted too");
    daemon.stop();
}

#[gate_test]
fn jobs_claimed_ahead_of_a_long_job_are_unclaimed_without_a_trace() {
    let project = TestProject::new("[worker]\nconcurrency = 1\n");
    project.plugin("sleep", "sleep");
    let line = |ms: u32| format!("{{\"type\": \"sleep\", \"payload\": {{\"ms\": {ms}}}}}");
    bulk(&project, (0..300).map(|n| line(if n == 200 { 600_000 } else { 0 })));
    let daemon = project.daemon();
    let done = "SELECT count(*) FROM jobs WHERE status = 'completed'";
    eventually("the long job to be reached", || (project.count(done) == 200).then_some(()));
    let running = "SELECT count(*) FROM jobs WHERE status = 'running'";
    eventually("all others to be requeued", || (project.count(running) == 1).then_some(()));
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending' AND attempts = 0"), 99);
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts"), 200, "no attempt was recorded for them");
    daemon.kill();
}

#[test]
fn busy_types_leave_a_slot_to_a_third() {
    let project = TestProject::new(
        "[worker]\nconcurrency = 8\n[defaults]\ntimeout = '1h'\n[jobs.sleep]\n[jobs.single]\nplugin = 'sleep.wasm'\nconcurrency = 1\n",
    );
    project.plugin("sleep", "sleep").plugin("echo", "echo");
    let daemon = project.daemon();
    ["sleep", "single", "echo"].into_iter().for_each(|job_type| _ = project.await_plugin(job_type, "serving"));
    for (job_type, running) in [("single", 1), ("sleep", 7)] {
        let line = format!("{{\"type\": \"{job_type}\", \"payload\": {{\"ms\": 3000000}}}}\n");
        assert_eq!(project.jobq_with_input(&["enqueue", "--bulk", "-"], line.repeat(20).as_bytes()).code, 0);
        let is_busy = || project.count("SELECT count(*) FROM jobs WHERE status = 'running'") >= running;
        eventually("its jobs to run", || is_busy().then_some(()));
    }
    project.await_status(&project.enqueue("echo", "1", &[]), "completed");
    daemon.kill();
}
