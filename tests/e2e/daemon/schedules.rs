//! Schedules: jobs that the daemons enqueue regularly.

use std::time::{Duration, Instant};

use jobq_harness::eventually;
use serde_json::Value;

use crate::project::{Daemon, TestProject};
use crate::server::client::Served;

const SECONDLY: &str = "[schedules.tick]\ntype = \"echo\"\nevery = \"1s\"\n";

/// Returns the sorted due times of the scheduled jobs, in seconds. The jobs must not run, because a retry would change
/// a due time.
fn slots(project: &TestProject) -> Vec<i64> {
    let listed = project.jobq(&["list", "--limit", "1000", "-o", "ndjson"]).stdout;
    let slot = |line| {
        let job: Value = serde_json::from_str(line).unwrap();
        job["scheduled_at"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap().as_second()
    };
    let mut slots: Vec<i64> = listed.lines().map(slot).collect();
    slots.sort_unstable();
    slots
}

/// `tests/suites/drill/schedules` runs the same scenario for several minutes.
#[test]
fn each_slot_has_exactly_one_job_however_often_daemons_are_killed() {
    let project = TestProject::new("[schedules.tick]\ntype = \"unserved\"\nevery = \"1s\"\n");
    let mut daemons: Vec<Daemon> = vec![project.daemon(), project.daemon()];
    eventually("a slot", || (!slots(&project).is_empty()).then_some(()));
    let started = Instant::now();
    while started.elapsed() < Duration::from_secs(6) {
        daemons.remove(0).kill();
        daemons.push(project.daemon());
    }
    let count = slots(&project).len();
    eventually("another slot", || (slots(&project).len() > count).then_some(()));
    daemons.into_iter().for_each(Daemon::stop);
    let slots = slots(&project);
    assert!(slots.len() > 5);
    assert_eq!(slots, (slots[0]..=slots[slots.len() - 1]).collect::<Vec<_>>());
}

#[test]
fn a_reload_adds_changes_and_removes_schedules() {
    let project = TestProject::new(SECONDLY);
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    daemon.await_any_line("configured schedules added: tick");
    project.configure(
        "[schedules.tick]\ntype = \"echo\"\ncron = \"0 0 1 1 *\"\n[schedules.tock]\ntype = \"echo\"\nevery = \"1h\"\n",
    );
    daemon.signal("HUP");
    daemon.await_line("configured schedules added: tock");
    daemon.await_any_line("configured schedules changed: tick");
    let next = format!(
        "SELECT count(*) FROM jobs__schedules WHERE name = 'tick' AND {} % 86400000 = 0",
        project.millis("next_at")
    );
    eventually("the next new year", || (project.count(&next) == 1).then_some(()));
    project.configure("");
    daemon.signal("HUP");
    daemon.await_line("configured schedules removed: tick, tock");
    assert_eq!(project.count("SELECT count(*) FROM jobs__schedules"), 0);
    daemon.stop();
}

#[test]
fn rows_by_sql_are_served_and_a_bad_one_stops_no_other() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let mut daemon = project.daemon();
    let insert = "INSERT INTO jobs__schedules (name, type, cron, zone) VALUES
        ('bad', 'echo', '61 * * * *', 'UTC'), ('lost', 'echo', '* * * * *', 'Atlantis'), ('good', 'echo', '* * * * * *', 'UTC')";
    project.execute(insert);
    daemon.await_line("schedule `bad` enqueues nothing: cron `61 * * * *`: `61` is not a valid minute");
    daemon.await_any_line("schedule `lost` enqueues nothing: zone: `Atlantis` is not a time zone");
    let completed = "SELECT count(*) FROM jobs WHERE status = 'completed'";
    eventually("the jobs of the good one", || (project.count(completed) > 1).then_some(()));
    assert_eq!(project.count("SELECT count(*) FROM jobs__schedules WHERE error IS NOT NULL"), 2);
    assert_eq!(daemon.log().matches("schedule `bad`").count(), 1);
    project.execute("UPDATE jobs__schedules SET cron = '0 0 1 1 *' WHERE name = 'bad'");
    let corrected = "SELECT count(*) FROM jobs__schedules WHERE name = 'bad' AND error IS NULL AND next_at IS NOT NULL";
    eventually("the corrected one", || (project.count(corrected) == 1).then_some(()));
    daemon.stop();
}

#[test]
fn slots_do_not_overlap_if_the_schedule_says_so() {
    let project = TestProject::new(
        "[defaults]\ntimeout = \"1h\"\n[schedules.long]\ntype = \"sleep\"\npayload = { ms = 3_000_000 }\nevery = \"1s\"\noverlap = \"skip\"\n",
    );
    project.plugin("sleep", "sleep");
    let daemon = project.daemon();
    let last = project.millis("max(last_at)");
    let first = project.millis("(SELECT min(scheduled_at) FROM jobs)");
    let passed = &format!("SELECT coalesce({last} - {first}, 0) FROM jobs__schedules");
    eventually("three slots", || {
        (project.count("SELECT count(*) FROM jobs") > 0 && project.count(passed) >= 3_000).then_some(())
    });
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 1);
    daemon.kill();
}

#[test]
fn a_drain_runs_a_slot_that_was_missed() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.enqueue("echo", "1", &[]);
    let missed = project.instant(1_700_000_000_000);
    let insert = &format!(
        "INSERT INTO jobs__schedules (name, type, cron, next_at) VALUES ('yearly', 'echo', '0 0 1 1 *', {missed})"
    );
    project.execute(insert);
    let output = project.jobq(&["run", "--drain"]);
    assert!(output.stderr.contains("drained; no job is left"), "{output:?}");
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE status = 'completed'"), 2);
}

#[test]
fn a_daemon_leaves_the_schedules_of_others_alone() {
    let yearly = |name: &str| format!("[schedules.{name}]\ntype = 'echo'\ncron = '0 0 1 1 *'\n");
    let settings = yearly("active") + &yearly("paused");
    let project = TestProject::new(&settings);
    project.plugin("echo", "echo");
    let count = |condition: &str| project.count(&format!("SELECT count(*) FROM {condition}"));
    let await_count =
        |condition: &str, expected| eventually(condition, || (count(condition) == expected).then_some(()));
    let owner = project.daemon_without_auto_reload();
    await_count("jobs__daemons WHERE schedules = 'active paused'", 1);
    await_count("jobs__schedules WHERE next_at IS NOT NULL", 2);
    assert_eq!(project.jobq(&["schedule", "pause", "paused"]).code, 0);
    let paused = "jobs__schedules WHERE name = 'paused' AND paused_at IS NOT NULL";

    project.configure(&yearly("other"));
    let mut other = project.daemon();
    other.await_any_line("configured schedules added: other");
    assert!(!other.log().contains("removed"), "{}", other.log());
    other.stop();
    project.execute("DELETE FROM jobs__schedules WHERE name = 'active'");
    project.configure(&settings);
    owner.signal("HUP");
    await_count("jobs__schedules WHERE name = 'active'", 1);
    owner.stop();

    project.configure("");
    project.execute(&format!("UPDATE jobs__schedules SET next_at = {}", project.instant(1_700_000_000_000)));
    let before = count("jobs__schedules");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    assert_eq!((count("jobs__schedules"), count("jobs")), (before, 0), "a drain neither deletes nor serves them");
    let served = Served::start(project);
    assert_eq!(served.send("DELETE", "/v1/schedules/other", &[], "").status, 204);
    assert_eq!(served.project.count(&format!("SELECT count(*) FROM {paused}")), 1);
}

#[test]
fn a_schedule_cannot_both_catch_up_on_every_slot_and_skip_overlapping_ones() {
    let project = TestProject::new(&format!("{SECONDLY}missed = 'all'\noverlap = 'skip'\n"));
    project.assert_exit(&["run", "--drain"], 2, "set `max_running = 1`");
}

#[test]
fn a_missed_slot_survives_another_daemon_starting_first() {
    let settings = "[schedules.yearly]\ntype = 'echo'\ncron = '0 0 1 1 *'\n";
    let project = TestProject::new(settings);
    project.plugin("echo", "echo");
    let owner = project.daemon();
    let computed = "SELECT count(*) FROM jobs__schedules WHERE next_at IS NOT NULL";
    eventually("its next time", || (project.count(computed) == 1).then_some(()));
    owner.stop();
    let missed = project.instant(jiff::Timestamp::now().as_millisecond() - 3_600_000);
    project.execute(&format!("UPDATE jobs__schedules SET next_at = {missed}"));
    project.configure(&settings.replace("yearly", "other"));
    let mut other = project.daemon_without_auto_reload();
    other.await_any_line("schedule `yearly` enqueues nothing");
    project.configure(settings);
    let _owner = project.daemon();
    eventually("the missed job", || (project.count("SELECT count(*) FROM jobs") == 1).then_some(()));
}

/// The host's data says that Tokyo is on UTC, and has a zone of its own.
#[test]
fn the_hosts_time_zones_are_ignored() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.enqueue("echo", "1", &[]);
    let mut utc = b"TZif".to_vec();
    utc.extend([0; 32].iter().chain(&[0, 0, 0, 1, 0, 0, 0, 4]).chain(&[0; 6]).chain(b"UTC\0"));
    std::fs::create_dir_all(project.path("zones/Asia")).unwrap();
    for name in ["zones/Asia/Tokyo", "zones/Asia/Atlantis"] {
        std::fs::write(project.path(name), &utc).unwrap();
    }
    let jobq = |args: &[&str]| {
        let output =
            project.command(args).env("TZDIR", project.path("zones")).env("TZ", "Asia/Tokyo").output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let set = |zone| jobq(&["schedule", "set", "daily", "echo", "--cron", "0 9 * * *", "--zone", zone, "-o", "json"]);

    let schedule = set("Asia/Tokyo");
    assert!(schedule.contains("T00:00:00") && !schedule.contains("T09:00:00"), "{schedule}");
    let listed = jobq(&["schedule", "list"]);
    assert!(listed.contains("09:00"), "{listed}");
    let refused = set("Asia/Atlantis");
    assert!(refused.contains("is not a time zone"), "{refused}");
    for time in ["2100-01-01T09:00[Asia/Tokyo]", "2100-01-01 09:00"] {
        let id = jobq(&["enqueue", "echo", "1", "--at", time]);
        assert_eq!(project.show(id.lines().next().unwrap())["scheduled_at"], "2100-01-01T00:00:00.000Z", "{time}");
    }
    project.configure("[schedules.lost]\ntype = 'echo'\ncron = '@daily'\nzone = 'Asia/Atlantis'\n");
    let checked = jobq(&["check"]);
    assert!(checked.contains("is not a time zone"), "{checked}");
}
