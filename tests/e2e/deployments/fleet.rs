//! Deployments reach every daemon, and no attempt sees parts of two versions.

use std::thread;
use std::time::Duration;

use jobq_harness::eventually;
use serde_json::json;

use super::support::{join, result_of};
use super::versions::marked;
use crate::project::TestProject;

#[test]
fn another_daemon_never_runs_a_new_job_on_an_old_version() {
    let first = TestProject::new("");
    let api = join(&first, "[worker]\ntypes = ['zeta.*']\n");
    let worker = join(&first, "");
    for mark in 1..=5 {
        api.deploy("acme.a", &marked(mark));
        let job = api.finish("acme.a", &json!({}));
        assert_eq!((result_of(&job), &job["attempts"]), (format!("{mark} {mark} {mark} {mark}"), &json!(1)));
        assert!(job["worker"].to_string().contains(&worker.daemon.pid().to_string()), "{job}");
    }
}

#[test]
fn no_attempt_sees_a_mixture_while_daemons_are_killed_during_deployments() {
    const ROUNDS: u32 = 8;
    const JOBS_PER_ROUND: usize = 15;
    let first = TestProject::new("");
    let short_lease = "[worker]\nlease = '5s'\n";
    let survivor = join(&first, short_lease);
    survivor.deploy("acme.a", &marked(0));

    for round in 1..=ROUNDS {
        let victim = join(&first, short_lease);
        survivor.project.enqueue_copies("acme.a", "{}", JOBS_PER_ROUND);
        victim.deploy("acme.a", &marked(round * 10));
        survivor.project.enqueue_copies("acme.a", "{}", JOBS_PER_ROUND);
        let _request = victim.begin("acme", "PUT /v1/types/acme.a", &marked(round * 10 + 1).to_string(), 0);
        // This doesn't wait for anything. It moves the kill to another point of the deployment in each round.
        thread::sleep(Duration::from_millis(fastrand::u64(..1 << round)));
        victim.daemon.kill();

        let stored = survivor.read("acme", "/v1/types/acme.a")["settings"]["env"]["MARK"].clone();
        let stored: u32 = stored.as_str().unwrap().parse().unwrap();
        assert!([round * 10, round * 10 + 1].contains(&stored), "{stored}");
    }

    let project = &first;
    let total = i64::from(ROUNDS) * 2 * JOBS_PER_ROUND as i64;
    let completed = "SELECT count(*) FROM jobs WHERE status = 'completed'";
    eventually("every job to complete", || (project.count(completed) == total).then_some(()));
    let marks = (0..=ROUNDS * 10 + 1).map(|mark| format!("'\"{mark} {mark} {mark} {mark}\"'"));
    let unmixed = format!("SELECT count(*) FROM jobs WHERE result IN ({})", marks.collect::<Vec<_>>().join(", "));
    assert_eq!(project.count(&unmixed), total);
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts WHERE outcome NOT IN ('completed', 'lost')"), 0);
    assert!(project.count("SELECT count(DISTINCT result) FROM jobs") > 1);
}
