//! Limits that count the jobs of all daemons.

use jobq_harness::eventually;

use crate::project::TestProject;

/// Records after each change of a job how many run, so that no instant is missed.
const RECORD: &str = "CREATE TABLE seen (running INTEGER);
CREATE TRIGGER record AFTER UPDATE OF status ON jobs BEGIN
  INSERT INTO seen SELECT count(*) FROM jobs WHERE status = 'running';
END";

fn bulk(project: &TestProject, count: usize, line: &str) {
    let lines = format!("{line}\n").repeat(count);
    let output = project.jobq_with_input(&["enqueue", "--bulk", "-"], lines.as_bytes());
    assert_eq!(output.code, 0, "{output:?}");
}

fn await_completed(project: &TestProject, count: i64) {
    let completed = "SELECT count(*) FROM jobs WHERE status = 'completed'";
    eventually("the jobs to complete", || (project.count(completed) == count).then_some(()));
}

#[test]
fn two_daemons_keep_a_limit_while_they_are_killed() {
    let project = TestProject::new(
        "[worker]\nlease = \"1h\"\nconcurrency = 4\n
         [jobs.sleep]\nmax_running = 3\nmax_attempts = 99\nbackoff = { base = \"0s\", max = \"0s\" }\n",
    );
    project.plugin("sleep", "sleep");
    let stays = project.daemon();
    project.sql().execute_batch(RECORD).unwrap();
    bulk(&project, 60, r#"{"type": "sleep", "payload": {"ms": 50}}"#);
    for killed_after in [10, 20, 30] {
        let daemon = project.daemon();
        let completed = "SELECT count(*) FROM jobs WHERE status = 'completed'";
        eventually("some jobs to complete", || (project.count(completed) >= killed_after).then_some(()));
        daemon.kill();
    }
    await_completed(&project, 60);
    assert_eq!(project.count("SELECT max(running) FROM seen"), 3);
    stays.stop();
}

#[test]
fn a_reload_changes_the_limits_and_reports_it() {
    let project = TestProject::new("[jobs.echo]\nmax_running = 3\nper_group = { rate = \"5/1m\" }\n");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    daemon.await_any_line("`echo` has new limits on this queue: max_running 3, per group rate 5/1m");
    let output = project.jobq(&["enqueue", "echo"]);
    assert!(output.stderr.contains("the job has no group"), "{output:?}");
    await_completed(&project, 1);
    project.configure("[jobs.echo]\nrate = \"2/1h\"\n");
    daemon.signal("HUP");
    daemon.await_line("new limits on this queue: rate 2/1h");
    bulk(&project, 5, r#"{"type": "echo"}"#);
    await_completed(&project, 3);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'pending'"), 3);
    daemon.stop();
}

#[test]
fn a_daemon_without_the_settings_removes_no_limit() {
    let project = TestProject::new("[jobs.echo]\nmax_running = 3\n");
    project.plugin("echo", "echo");
    let mut owner = project.daemon_without_auto_reload();
    owner.await_any_line("`echo` has new limits");
    project.await_plugin("echo", "serving");
    let limited = "SELECT count(*) FROM jobs__types WHERE max_running = 3";

    project.configure("");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    assert_eq!(project.count(limited), 1);

    owner.stop();
    project.assert_exit(&["run", "--drain"], 0, "add an empty [jobs.echo]");
    assert_eq!(project.count(limited), 1);
    project.configure("[jobs.echo]");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    assert_eq!(project.count(limited), 0);
}

#[test]
fn a_file_under_a_pattern_has_its_limits_from_its_first_job() {
    let project = TestProject::new("[jobs.'api.*']\nrate = '2/1h'\n");
    project.plugin("api.first", "echo");
    bulk(&project, 5, r#"{"type": "api.first"}"#);
    let mut daemon = project.daemon();
    let late = r#"{"type": "api.late"}"#.to_owned() + "\n";
    assert_eq!(project.jobq_with_input(&["enqueue", "--force", "--bulk", "-"], late.repeat(5).as_bytes()).code, 0);
    project.plugin("api.late", "echo");

    for job_type in ["api.first", "api.late"] {
        let jobs = |status: &str| {
            project.count(&format!("SELECT count(*) FROM jobs WHERE type = '{job_type}' AND status = '{status}'"))
        };
        eventually("two jobs to complete", || (jobs("completed") >= 2).then_some(()));
        assert_eq!(jobs("pending"), 3, "{job_type}");
    }

    project.configure("");
    daemon.signal("HUP");
    daemon.await_line("settings reloaded");
    await_completed(&project, 10);
}

#[test]
fn the_remedy_for_a_leftover_limit_is_valid_toml() {
    let project = TestProject::new("[jobs.'api.*']\nmax_running = 3\n");
    project.plugin("api.echo", "echo");
    bulk(&project, 1, r#"{"type": "api.echo"}"#);
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    project.configure("");
    project.assert_exit(&["run", "--drain"], 0, r#"add an empty [jobs."api.echo"]"#);
}

#[test]
fn a_drain_waits_for_the_limits_of_a_file_under_a_pattern() {
    let project = TestProject::new("[worker]\nconcurrency = 4\n[jobs.'api.*']\nmax_running = 1\n");
    project.plugin("api.sleep", "sleep");
    bulk(&project, 6, r#"{"type": "api.sleep", "payload": {"ms": 20}}"#);
    project.sql().execute_batch(RECORD).unwrap();
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'completed'"), 6);
    assert_eq!(project.count("SELECT max(running) FROM seen"), 1);
}
