//! Which jobs share an instance.

use std::fs;

use jobq_harness::eventually;
use serde_json::json;

use super::support::{DATA, JAVASCRIPT, javascript, settings};
use crate::deployments::support::{start, with};
use crate::project::TestProject;

#[gate_test]
fn an_instance_serves_one_type_and_group() {
    let served = javascript("[jobs.b]\nplugin = 'a.js'\n[jobs.isolated]\nplugin = 'a.js'\nreuse = false");
    let jobs = [
        json!({ "type": "a" }),
        json!({ "type": "b" }),
        json!({ "type": "a", "group": "acme" }),
        json!({ "type": "a", "group": "zeta" }),
    ];
    for round in 1..=2 {
        for job in &jobs {
            assert_eq!(served.run_job(job).number(), round, "{job}");
        }
        assert_eq!(served.run_job(&json!({ "type": "isolated" })).number(), 1);
    }
}

#[gate_test]
fn an_instance_serves_one_version_with_one_set_of_limits_grants_and_secrets() {
    let secret = "secrets = { KEY = { file = 'key' } }";
    let served = javascript(secret);
    let assert_starts_over = || assert_eq!([served.act("nothing").number(), served.act("nothing").number()], [1, 2]);
    assert_starts_over();

    fs::write(served.project.path("key"), "another, longer key").unwrap();
    served.reload(&settings(secret));
    assert_eq!(served.act("secret").fresh_value(), 19);

    for changed in ["max_log = '1KiB'", "http = ['https://example.com']", "enqueue = ['a']"] {
        served.reload(&settings(&format!("{secret}\n{changed}")));
        assert_starts_over();
    }

    let digest = served.act("nothing").attempt["digest"].clone();
    served.project.script("a.js", &format!("{JAVASCRIPT}// edited\n"));
    let first =
        eventually("the new version", || Some(served.act("nothing")).filter(|job| job.attempt["digest"] != digest));
    assert_eq!(first.number(), 1);
}

#[test]
fn a_granted_directory_that_is_replaced_is_opened_again() {
    let served = javascript(DATA);
    served.act_with("write", json!({ "bytes": 1 })).fresh_value();
    served.act_with("write", json!({ "bytes": 2 })).warm_value();

    fs::rename(served.project.path("data"), served.project.path("archive")).unwrap();
    fs::create_dir(served.project.path("data")).unwrap();
    served.act_with("write", json!({ "bytes": 3 })).fresh_value();
    assert_eq!(fs::read(served.project.path("data/out")).unwrap().len(), 3);
    served.await_discards("replaced", 1);
}

#[gate_test]
fn a_deployment_reuses_instances_only_if_it_asks_and_only_within_a_version() {
    let served = start("reuse = true\nmax_attempts = 2");
    let counter = json!({ "language": "js", "source": "let jobs = 0\nexport const handle = () => ++jobs" });
    served.deploy("acme.a", &with(counter.clone(), "settings", json!({ "max_attempts": 2 })));
    assert_eq!([served.result("acme.a"), served.result("acme.a")], ["1", "1"]);

    for settings in [json!({ "reuse": true }), json!({ "reuse": true, "keep_steps": false })] {
        let mut deployment = with(counter.clone(), "settings", settings);
        deployment["settings"]["max_attempts"] = 2.into();
        served.deploy("acme.a", &deployment);
        assert_eq!([served.result("acme.a"), served.result("acme.a")], ["1", "2"]);
    }
}

#[test]
fn init_turns_reuse_on_only_in_an_existing_application() {
    let project = TestProject::new("");
    for (dir, manifest) in [("empty", "README.md"), ("node", "package.json"), ("rust", "Cargo.toml")] {
        fs::create_dir(project.path(dir)).unwrap();
        fs::write(project.path(dir).join(manifest), "").unwrap();
        assert_eq!(project.jobq(&["init", dir]).code, 0);

        let text = fs::read_to_string(project.path(dir).join("jobq.toml")).unwrap();
        assert_eq!(text.contains("\nreuse = true\n"), dir != "empty", "{text}");
        let checked = project.command(&["check"]).current_dir(project.path(dir)).output().unwrap();
        assert!(checked.status.success(), "{checked:?}");
    }
}
