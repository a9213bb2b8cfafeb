//! Types are loaded when they have jobs, and many idle types cost little.

use jobq_harness::eventually;
use serde_json::json;

use super::support::{KEY, returning, settings, start, with};
use crate::project::TestProject;
use crate::scripts::compile_engine;
use crate::server::client::Served;

/// Copies the deployment of `acme.0` to `acme.1` and so on, until there are `count`.
fn multiply(served: &Served, count: u32) {
    served.project.execute(&format!(
        "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < {count})
         INSERT INTO jobs__deployments
         SELECT 'acme.' || n, number, digest, deployed_at, deployed_by, extension, code_digest, settings, secret_names,
                sealed_secrets, owner, code_bytes
         FROM numbers, jobs__deployments"
    ));
}

#[slow_test]
fn more_types_than_can_be_active_all_get_their_turn() {
    let served = start("");
    served.deploy("acme.0", &returning("job.jobType"));
    multiply(&served, 250);
    served.project.execute("INSERT INTO jobs (type) SELECT type FROM jobs__deployments");
    let completed = "SELECT count(*) FROM jobs WHERE result = '\"' || type || '\"'";
    eventually("a job of every type", || (served.project.count(completed) == 250).then_some(()));

    let metrics = served.send_as("root", "GET", "/metrics", "").body;
    let named = (0..250).filter(|number| metrics.contains(&format!("type=\"acme.{number}\""))).count();
    assert!((1..250).contains(&named), "{named}");
}

#[gate_test]
fn idle_types_are_neither_loaded_nor_all_listed() {
    let served = start("");
    served.deploy("acme.0", &returning("job.jobType"));
    multiply(&served, 1000);
    let served = served.restart(KEY);
    assert_eq!(served.result("acme.999"), "acme.999");
    assert!(served.project.count("SELECT count(*) FROM jobs__plugins") <= 3);

    let listed = served.read("acme", "/v1/types");
    let shown = listed["types"].as_array().unwrap().iter().filter(|row| row["deployed"] == true).count() as u64;
    assert!(shown < 300 && shown + listed["omitted"].as_u64().unwrap() == 1000, "{shown}, {}", listed["omitted"]);
    assert_eq!(served.read("acme", "/v1/types?type=acme.998")["types"][0]["type"], "acme.998");
    served.acme("POST", "/v1/types/acme.997/pause", &json!({}));
    assert!(served.read("acme", "/v1/types").to_string().contains("acme.997"));
}

#[gate_test]
fn a_handler_that_is_loaded_again_for_lack_of_room_is_logged() {
    // Each handler counts as 512 KiB, so only one fits.
    let variables = [("JOBQ_PLUGINS__MAX_LOADED", "600KiB"), ("JOBQ_SERVER__LISTEN", "127.0.0.1:0")];
    compile_engine();
    let project = TestProject::new(&settings(""));
    let daemon = project.daemon_with(&variables);
    let served = Served::by(project, daemon);
    served.deploy("acme.a", &returning("'a'"));
    served.deploy("acme.b", &returning("'b'"));
    assert_eq!(served.result("acme.b"), "b");
    assert!(!served.daemon.log().contains("max_loaded"), "{}", served.daemon.log());

    assert_eq!(served.result("acme.a"), "a");
    assert_eq!(served.result("acme.a"), "a");
    let log = served.daemon.log();
    let lines: Vec<&str> = log.lines().filter(|line| line.contains("`plugins.max_loaded`")).collect();
    assert!(lines.len() == 1 && lines[0].contains("`acme.a`") && lines[0].contains("raise"), "{log}");
}

#[gate_test]
fn a_drain_runs_the_jobs_of_types_that_were_idle_and_their_follow_ups() {
    let served = start("enqueue = ['acme.*']");
    served.deploy("acme.first", &returning("job.enqueue('acme.second')"));
    served.deploy("acme.second", &returning("'second'"));
    served.deploy("acme.child", &with(returning("'child'"), "settings", json!({ "max_running": 1 })));
    let Served { project, daemon, .. } = served;
    daemon.stop();

    let parent = project.enqueue("acme.first", "{}", &[]);
    project.enqueue("acme.child", "{}", &["--after", &parent]);
    let output = project.jobq(&["run", "--drain"]);
    assert_eq!(
        (output.code, project.count("SELECT count(*) FROM jobs WHERE status = 'completed'")),
        (0, 3),
        "{output:?}"
    );
}
