//! Schedules, limits and lifetimes follow the daemons that are running, although their settings differ.

use crate::project::{Daemon, TestProject};

const OLD: &str = "[jobs.echo]\nrate = '9/1s'\n[schedules.report]\ntype = 'echo'\ncron = '0 0 1 1 *'\n";
const NEW: &str = "[jobs.echo]\nrate = '1/1h'\n[schedules.report]\ntype = 'echo'\ncron = '0 0 2 2 *'\n";

/// Counts 2 while the settings [`OLD`] are stored, and 0 while [`NEW`] are.
const AS_BEFORE: &str = "SELECT (SELECT count(*) FROM jobs__types WHERE rate_starts = 9)
    + (SELECT count(*) FROM jobs__schedules WHERE cron = '0 0 1 1 *' AND next_at IS NOT NULL)";

impl TestProject {
    /// Starts a daemon that keeps `settings` when the file changes, and waits until they are in the queue.
    fn daemon_of(&self, settings: &str) -> Daemon {
        let file = format!("{}.toml", fastrand::u64(..));
        std::fs::write(self.path(&file), settings.to_owned() + &crate::project::plugins_table()).unwrap();
        let daemon = self.daemon_with(&[("JOBQ_CONFIG", &file)]);
        self.await_count(&format!("SELECT count(*) FROM jobs__daemons WHERE pid = {}", daemon.pid()), 1);
        daemon
    }
}

fn project() -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project
}

#[gate_test]
fn the_last_daemon_to_load_wins_until_it_stops() {
    let project = project();
    let mut survivor = project.daemon_of(OLD);
    project.await_count(AS_BEFORE, 2);
    let release = project.daemon_of(NEW);
    project.await_count(AS_BEFORE, 0);
    survivor.await_line("decides schedule `report` for as long as it runs");

    survivor.signal("HUP");
    project.await_count(AS_BEFORE, 2);
    release.signal("HUP");
    project.await_count(AS_BEFORE, 0);
    release.stop();
    project.await_count(AS_BEFORE, 2);

    survivor.stop();
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    assert_eq!(project.count(AS_BEFORE), 2, "a daemon that doesn't define them leaves them");
}

#[test]
fn a_daemon_that_only_drains_the_queue_leaves_no_settings_behind() {
    let project = project();
    let _survivor = project.daemon_of(OLD);
    project.await_count(AS_BEFORE, 2);
    project.configure(NEW);
    project.assert_exit(&["run", "--drain"], 0, "configured schedules changed: report");
    project.await_count(AS_BEFORE, 2);
}

#[slow_test]
fn the_settings_of_a_killed_daemon_give_way() {
    let project = project();
    let mut survivor = project.daemon_of(OLD);
    project.await_count(AS_BEFORE, 2);
    let release = project.daemon_of(NEW);
    survivor.await_line("decides schedule `report`");
    release.kill();
    project.await_count(AS_BEFORE, 2);
}

#[test]
fn a_pause_survives_settings_that_briefly_lack_its_schedule() {
    let project = project();
    project.configure(OLD);
    let _daemon = project.daemon();
    project.await_count(AS_BEFORE, 2);
    assert_eq!(project.jobq(&["schedule", "pause", "report"]).code, 0);

    project.configure("");
    assert_eq!(project.reload().code, 0);
    assert_eq!(project.count("SELECT count(*) FROM jobs__types"), 0, "a valid file is an edit");
    project.configure(OLD);
    assert_eq!(project.reload().code, 0);
    assert_eq!(project.count("SELECT count(*) FROM jobs__schedules WHERE paused_at IS NOT NULL"), 1);
}

#[test]
fn a_type_keeps_the_retention_and_start_deadline_of_the_last_daemon_that_served_it() {
    let project = project();
    project.configure("[retention]\ncompleted = 'off'\n");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    let long_ago = project.instant(1_700_000_000_000);
    for job_type in ["echo", "unserved"] {
        project.execute(&format!(
            "INSERT INTO jobs (type, status, completed_at) VALUES ('{job_type}', 'completed', {long_ago});
             INSERT INTO jobs (type, created_at, scheduled_at) VALUES ('{job_type}', {long_ago}, {long_ago})"
        ));
    }

    project.configure(
        "[worker]\ntypes = ['other']\n[retention]\ncompleted = '1s'\n\
         [jobs.echo]\nstart_within = '1s'\n[jobs.unserved]\nstart_within = '1s'\n",
    );
    let other = project.daemon();
    project.await_count("SELECT count(*) FROM jobs WHERE type = 'unserved' AND status <> 'cancelled'", 0);
    other.stop();
    assert_eq!(project.jobq(&["cleanup"]).code, 0);
    let kept = "SELECT count(*) FROM jobs WHERE type = 'echo' AND status IN ('completed', 'pending')";
    assert_eq!(project.count(kept), 2);

    project.configure("[retention]\ncompleted = '1h'\n");
    let _owner = project.daemon();
    project.await_count(&format!("SELECT count(*) FROM jobs WHERE completed_at = {long_ago}"), 0);
}

#[test]
fn a_daemon_whose_handler_does_not_load_leaves_its_retention() {
    let project = project();
    project.configure("[retention]\ncompleted = 'off'\n");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);

    project.configure("");
    project.plugin_bytes("echo", b"\0asm");
    project.jobq(&["run", "--drain"]);
    assert_eq!(project.count("SELECT count(*) FROM jobs__lifetimes WHERE completed_ms IS NULL"), 1);
}

#[gate_test]
fn what_a_stopped_daemon_has_left_behind_is_reported() {
    let project = project();
    let release = project.daemon_of(OLD);
    project.await_count(AS_BEFORE, 2);
    release.stop();

    let _survivor = project.daemon();
    project.await_settings_problem("add an empty [jobs.echo]");
    assert_eq!(project.reload().code, 2);
    assert!(project.jobq(&["schedule", "list"]).stdout.contains("no running daemon defines it"));

    project.configure("[jobs.echo]");
    assert_eq!(project.reload().code, 0);
}

#[gate_test]
fn where_daemons_disagree_about_retention_the_jobs_are_kept() {
    let project = project();
    project.configure("[retention]\ncompleted = 'off'\n");
    std::fs::copy(project.path("jobq.toml"), project.path("keeping.toml")).unwrap();
    let mut keeping = project.start(project.command(&["run", "--config", "keeping.toml"]));
    keeping.await_line(crate::project::STARTED);
    project.await_status(&project.enqueue("echo", "1", &[]), "completed");
    let long_ago = project.instant(1_700_000_000_000);
    let add_old = |job_type: &str, status: &str| {
        let columns = "type, status, completed_at";
        project.execute(&format!("INSERT INTO jobs ({columns}) VALUES ('{job_type}', '{status}', {long_ago})"));
    };
    // Cancelled jobs are deleted after completed ones, so their going shows that a daemon has seen them all.
    let completed_after_a_round = |settings: &str| {
        add_old("echo", "cancelled");
        project.configure(settings);
        let daemon = project.daemon();
        project.await_count("SELECT count(*) FROM jobs WHERE status = 'cancelled'", 0);
        daemon.stop();
        assert_eq!(project.jobq(&["cleanup"]).code, 0);
        project.count(&format!("SELECT count(*) FROM jobs WHERE completed_at = {long_ago}"))
    };
    add_old("echo", "completed");
    add_old("unserved", "completed");

    assert_eq!(completed_after_a_round(""), 2);
    assert_eq!(completed_after_a_round("[retention]\ncompleted = '1d'\n"), 2);
    keeping.stop();
    assert_eq!(completed_after_a_round(""), 2, "a default doesn't shorten what a restarting daemon has set");
    assert_eq!(completed_after_a_round("[retention]\ncompleted = '7d'\n"), 0);
}
