//! Limits: which outcome the daemon records and what happens to the job (I6, I9).

use crate::project::TestProject;

#[gate_test]
fn loops_are_stopped_at_their_timeout() {
    let project = TestProject::new("[jobs.spin]\ntimeout = \"1s\"\nmax_attempts = 1\n");
    project.plugin("spin", "spin");
    let daemon = project.daemon();
    let loops: Vec<String> = (0..3).map(|_| project.enqueue("spin", "{}", &[])).collect();
    for id in loops {
        let job = project.await_status(&id, "dead");
        assert_eq!(job["attempts_log"][0]["outcome"], "timed_out");
        assert!(job["attempts_log"][0]["duration_ms"].as_i64().unwrap() >= 1000);
    }
    daemon.stop();
}

#[test]
fn other_types_run_beside_loops() {
    let project = TestProject::new(
        "[worker]\nconcurrency = 4\n[jobs.spin]\ntimeout = \"1h\"\nfuel = \"unlimited\"\nconcurrency = 3\n",
    );
    project.plugin("spin", "spin").plugin("echo", "echo");
    let daemon = project.daemon();
    let loops: Vec<String> = (0..3).map(|_| project.enqueue("spin", "{}", &[])).collect();
    for id in &loops {
        project.await_status(id, "running");
    }

    let output = project.jobq(&["enqueue", "echo", "1", "--wait=5m"]);
    assert_eq!(output.stdout, "1\n");
    for id in &loops {
        assert_eq!(project.show(id)["status"], "running");
    }
    daemon.kill();
}

#[test]
fn an_outcome_listed_in_dead_on_is_final_at_once() {
    let project = TestProject::new("[defaults]\nfuel = 1000000\ndead_on = [\"out_of_fuel\"]\n");
    project.plugin("spin", "spin");
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "spin", "{}", "--wait=5m"]);
    assert_eq!(output.code, 100, "{output:?}");
    let id = output.stderr.lines().next().unwrap();
    let job = project.show(id);
    assert_eq!((job["attempts"].as_i64(), job["attempts_log"][0]["outcome"].as_str()), (Some(1), Some("out_of_fuel")));
    daemon.stop();
}

#[test]
fn an_outcome_can_have_its_own_limit_of_attempts() {
    let settings = "[defaults]\nfuel = 1000000\nmax_attempts = 9\nbackoff = { base = \"1h\" }\n\
                    [defaults.retry]\nout_of_fuel = { max_attempts = 2, backoff = { base = \"0s\" } }\n";
    let project = TestProject::new(settings);
    project.plugin("spin", "spin");
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "spin", "{}", "--wait=5m"]);
    assert_eq!(output.code, 100, "{output:?}");
    let job = project.show(output.stderr.lines().next().unwrap());
    assert_eq!((job["status"].as_str(), job["attempts"].as_i64()), (Some("dead"), Some(2)));
    daemon.stop();
}

#[test]
fn a_job_can_have_its_own_timeout() {
    let project = TestProject::new("[defaults]\nmax_attempts = 1\n");
    project.plugin("spin", "spin");
    let daemon = project.daemon();
    let output = project.jobq(&["enqueue", "spin", "{}", "--timeout", "300ms", "--wait=5m"]);
    assert_eq!(output.code, 100, "{output:?}");
    assert!(output.stderr.contains("300ms"), "{output:?}");
    daemon.stop();
}

#[test]
fn every_result_of_a_handler_has_its_documented_effect() {
    let project = TestProject::new("[defaults]\nbackoff = { base = \"1h\", max = \"1h\", jitter = 0.0 }\n");
    project.plugin("answers", "answers");
    let daemon = project.daemon();
    let run = |what: &str| {
        project.enqueue("answers", &format!("{{\"do\": {what:?}, \"message\": \"m\", \"ms\": 60000}}"), &[])
    };
    let ok = run("ok");
    let retry = run("retry");
    let later = run("retry-after");
    let fatal = run("fatal");
    let snooze = run("snooze");
    let attempt = |job: &serde_json::Value| job["attempts_log"][0]["outcome"].as_str().unwrap().to_owned();
    assert_eq!(attempt(&project.await_status(&ok, "completed")), "completed");
    let job = project.await_status(&retry, "failed");
    assert_eq!((attempt(&job), job["error"].as_str(), job["attempts"].as_i64()), ("failed".into(), Some("m"), Some(1)));
    assert_eq!(attempt(&project.await_status(&later, "failed")), "failed");
    assert_eq!(attempt(&project.await_status(&fatal, "dead")), "failed");
    let snoozed = jobq_harness::eventually("the snooze", || {
        Some(project.show(&snooze)).filter(|job| !job["attempts_log"].as_array().unwrap().is_empty())
    });
    assert_eq!((snoozed["status"].as_str(), snoozed["attempts"].as_i64()), (Some("pending"), Some(0)));
    assert_eq!(attempt(&snoozed), "snoozed");
    let delay = |id: &str| project.count(&format!("SELECT scheduled_at - started_at FROM jobs WHERE id = '{id}'"));
    assert!(delay(&retry) >= 3_600_000);
    assert!((60_000..3_600_000).contains(&delay(&later)));
    assert!((60_000..3_600_000).contains(&delay(&snooze)));
    daemon.stop();
}

/// With wasmtime 48.0.8, this program aborted the daemon.
#[test]
fn an_indirect_call_through_a_supertype_does_not_abort_the_daemon() {
    let program = r#"(module
        (type $base (sub (func)))
        (type $derived (sub $base (func)))
        (memory (export "memory") 1)
        (table funcref (elem $callee))
        (func $callee (type $derived))
        (func (export "_start") (call_indirect (type $base) (i32.const 0))))"#;
    let project = TestProject::new("");
    project.plugin_bytes("subtype", &wat::parse_str(program).unwrap());
    let id = project.enqueue("subtype", "{}", &[]);
    let output = project.jobq(&["run", "--drain"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(project.show(&id)["status"], "completed", "{output:?}");
}
