//! Releases of whole projects, and `jobq rollback`.

use std::fs;

use serde_json::{Value, json};

use super::support::{returning, settings, start, with};
use crate::project::{CommandOutput, TestProject};
use crate::server::client::{Served, token};

const GOOD: &str = "[jobs.'acme.a']\nplugin = 'shared.wasm'\n[jobs.'acme.b']\nplugin = 'shared.wasm'\n\
                    [jobs.'acme.key']\nsecrets = { KEY = { file = 'key' } }\n\
                    [schedules.'acme.nightly']\ntype = 'acme.a'\ncron = '0 3 1 1 *'\n";

fn project(settings: &str) -> TestProject {
    let project = TestProject::at(None, settings);
    project.plugin("shared", "version_one");
    fs::write(project.path("plugins/acme.key.js"), "export const handle = () => process.env.KEY.length").unwrap();
    fs::write(project.path("key"), "12345678").unwrap();
    project
}

#[track_caller]
fn succeeds(served: &Served, project: &TestProject, args: &[&str]) -> CommandOutput {
    let output = served.remote(project, args);
    assert_eq!(output.code, 0, "{output:?}");
    output
}

fn names(list: &Value, field: &str) -> Vec<String> {
    list.as_array().unwrap().iter().map(|item| item[field].as_str().unwrap().to_owned()).collect()
}

#[gate_test]
fn a_rollback_restores_what_a_release_changed_and_removes_what_it_added() {
    let served = start("");
    let project = project(GOOD);
    let results = || ["acme.a", "acme.b", "acme.key"].map(|job_type| served.result(job_type));
    succeeds(&served, &project, &["deploy"]);
    served.deploy("acme.unrelated", &returning("1"));

    let added = "[jobs.'acme.c']\nplugin = 'shared.wasm'\n[schedules.'acme.new']\ntype = 'acme.c'\ncron = '0 5 1 1 *'";
    project.plugin("shared", "version_two").configure(&(GOOD.replace("0 3", "0 4") + added));
    fs::write(project.path("key"), "123456789").unwrap();
    assert!(succeeds(&served, &project, &["deploy"]).stderr.contains("deployed release 3"));
    assert_eq!(results(), ["version two", "version two", "9"]);

    succeeds(&served, &project, &["rollback", "--dry-run"]);
    assert_eq!(served.result("acme.c"), "version two");
    assert!(succeeds(&served, &project, &["rollback"]).stderr.contains("rolled back release 3, as release 4"));
    assert_eq!(results(), ["version one", "version one", "8"]);
    let deployed = names(&served.read("acme", "/v1/deployments")["deployments"], "type");
    assert_eq!(deployed, ["acme.a", "acme.b", "acme.key", "acme.unrelated"]);
    assert_eq!(names(&served.read("acme", "/v1/schedules")["schedules"], "cron"), ["0 3 1 1 *"]);

    // Each further rollback goes further back.
    succeeds(&served, &project, &["rollback"]);
    succeeds(&served, &project, &["rollback"]);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__code"), 0);
    assert_eq!(served.remote(&project, &["rollback"]).code, 3);
}

#[gate_test]
fn a_release_that_has_been_built_on_cannot_be_rolled_back() {
    let served = start("");
    let project = project(GOOD);
    succeeds(&served, &project, &["deploy"]);
    served.deploy("acme.a", &returning("'hotfix'"));
    let refused = served.remote(&project, &["rollback", "1"]);
    assert!(refused.code == 4 && refused.stderr.contains("release 2 has changed `acme.a` since"), "{refused:?}");
    assert_eq!([served.result("acme.a"), served.result("acme.b")], ["hotfix", "version one"]);
}

#[gate_test]
fn a_rollback_must_fit_the_current_ceiling_and_cannot_be_rolled_back() {
    let served = start("timeout = '9s'");
    let roll_back = |release: &str| served.acme("POST", &format!("/v1/releases/{release}/rollback"), &Value::Null);
    served.deploy("acme.a", &with(returning("1"), "settings", json!({ "timeout": "9s" })));
    served.deploy("acme.a", &with(returning("2"), "settings", json!({ "timeout": "8s" })));

    served.reload(&settings("timeout = '8s'"));
    roll_back("2").refusal(403, "over_ceiling", &["timeout"]);
    served.reload(&settings("timeout = '9s'"));
    assert_eq!(roll_back("2").status, 200);
    roll_back("3").refusal(409, "wrong_state", &["it is a rollback itself"]);
    assert_eq!(served.result("acme.a"), "1");
}

#[gate_test]
fn a_rollback_needs_a_version_that_is_still_stored() {
    let served = start("");
    let roll_back = || served.acme("POST", "/v1/releases/latest/rollback", &Value::Null);
    for version in 1..=10 {
        let settings = json!({ "env": { "VERSION": version.to_string() } });
        served.deploy("acme.a", &with(returning("process.env.VERSION"), "settings", settings));
    }
    // Each rollback stores a version too, which pushes out the oldest.
    for _ in 0..5 {
        assert_eq!(roll_back().status, 200);
    }
    roll_back().refusal(409, "wrong_state", &["version 4 of `acme.a` is no longer stored"]);
    assert_eq!(served.result("acme.a"), "5");
}

#[gate_test]
fn a_request_can_carry_four_files_of_the_largest_size() {
    let served = start("max_code = '1MiB'");
    let release = |files: usize| {
        let padded = |number: usize| returning(&format!("{number} // {}", "x".repeat((1 << 20) - 100)));
        let types: serde_json::Map<_, _> =
            (0..files).map(|number| (format!("acme.{number}"), padded(number))).collect();
        json!({ "types": types })
    };
    assert_eq!(served.acme("POST", "/v1/releases", &release(4)).status, 201);
    let headers = "Authorization: Bearer acme\r\nContent-Type: application/json\r\n";
    let refused = served.post_oversized("/v1/releases", headers, 8 << 20);
    assert!(refused.contains(" 413 ") && refused.contains("max_code"), "{refused}");
}

#[test]
fn a_rollback_brings_back_nothing_that_has_been_deleted() {
    let served = start("");
    let project = project(GOOD);
    succeeds(&served, &project, &["deploy"]);
    project.plugin("shared", "version_two").configure(&GOOD.replace("0 3", "0 4"));
    succeeds(&served, &project, &["deploy"]);
    succeeds(&served, &project, &["schedule", "delete", "acme.nightly"]);
    succeeds(&served, &project, &["deployment", "delete", "acme.a"]);

    let restored = succeeds(&served, &project, &["rollback"]).stdout;
    assert!(restored.contains("acme.b") && !restored.contains("acme.a") && !restored.contains("nightly"), "{restored}");
}

#[gate_test]
fn a_limited_token_neither_skips_nor_pushes_out_a_release_that_it_cannot_see() {
    let served = start("");
    served.deploy("acme.old", &returning("1"));
    let mixed = json!({ "types": { "acme.a": returning("1"), "zeta.a": returning("1") } });
    assert_eq!(served.send_as("root", "POST", "/v1/releases", &mixed.to_string()).status, 201);
    let refused = served.acme("POST", "/v1/releases/latest/rollback", &Value::Null);
    assert!(refused.status == 409 && refused.body.contains("doesn't cover"), "{refused:?}");

    for days in 1..=25 {
        let release = json!({ "schedules": { "acme.s": { "type": "acme.old", "every": format!("{days}d") } } });
        assert_eq!(served.acme("POST", "/v1/releases", &release).status, 201);
    }
    assert_eq!(served.send_as("root", "POST", "/v1/releases/2/rollback", "").status, 200);
}

#[gate_test]
fn code_is_stored_once_and_a_deploy_without_changes_is_no_release() {
    let served = start("");
    let project = project(GOOD);
    succeeds(&served, &project, &["deploy"]);
    assert!(succeeds(&served, &project, &["deploy"]).stderr.contains("everything is deployed already"));
    project.configure(&format!("[defaults]\ntimeout = '3s'\n{GOOD}"));
    succeeds(&served, &project, &["deploy"]);
    let count = |table| served.project.count(&format!("SELECT count(*) FROM {table}"));
    assert_eq!(["jobs__releases", "jobs__deployments", "jobs__code"].map(count), [2, 6, 2]);

    let digest = served.read("acme", "/v1/types/acme.a")["code_sha256"].take();
    let by_digest = json!({ "types": { "acme.new": { "language": "wasm", "code_sha256": digest } } });
    assert_eq!(served.acme("POST", "/v1/releases", &by_digest).status, 201);
    assert_eq!(served.result("acme.new"), "version one");
}

#[test]
fn a_deploy_grants_only_what_the_project_does_and_shows_each_change() {
    let served = start(
        "http = ['https://a.example.com', 'https://b.example.com']\ntcp = ['db.example.com:5432']\nprivate_hosts = ['a.example.com']",
    );
    let settings = |rest| format!("[jobs.'acme.a']\nplugin = 'shared.wasm'\n{rest}");
    let project =
        project(&settings("http = ['https://a.example.com']\nenv = { A = 'hidden', B = 'hidden' }\nrate = '2/1s'"));
    succeeds(&served, &project, &["deploy", "plugins/shared.wasm"]);
    let deployed = served.read("acme", "/v1/types/acme.a")["settings"].take();
    assert_eq!([&deployed["tcp"], &deployed["private_hosts"]], [&json!([]); 2]);

    project.configure(&settings("http = ['https://b.example.com']\nenv = { A = 'other' }\nrate = '3/1s'"));
    let changed = succeeds(&served, &project, &["deploy", "plugins/shared.wasm"]).stdout;
    let details: Vec<&str> = changed.lines().skip(1).map(str::trim).collect();
    let expected = [
        "~ env.A",
        "- env.B",
        "~ rate: 2/1s -> 3/1s",
        "+ http: https://b.example.com",
        "- http: https://a.example.com",
    ];
    assert_eq!(details, expected);
}

#[gate_test]
fn a_type_moves_out_of_the_sandbox_and_back_with_its_limits() {
    let served = start(&token("worker", "'work'"));
    let settings =
        |handler| format!("[jobs.'acme.key']\nhandler = '{handler}'\nrate = '100/1s'\ntimeout = '7s'\nenv.KEY = '1'");
    let project = project(&settings("plugin"));
    fs::remove_file(project.path("plugins/shared.wasm")).unwrap();
    let claim = || served.send_as("worker", "POST", "/v1/work/claim?wait=60s", r#"{"types": ["acme.key"]}"#);
    succeeds(&served, &project, &["deploy"]);
    assert_eq!(served.result("acme.key"), "1");
    claim().refusal(400, "bad_request", &["run by a deployment"]);

    project.configure(&settings("external"));
    succeeds(&served, &project, &["deploy"]);
    let id = served.add_job("acme.key", &json!({}));
    let job = claim().json()["jobs"][0].take();
    assert_eq!([&job["id"], &job["timeout_ms"]], [&json!(id), &json!(7000)]);
    let described = served.read("acme", "/v1/types?type=acme.key")["types"][0].take();
    assert_eq!(described["rate"], "100/1s");

    // The worker finishes what it has begun.
    succeeds(&served, &project, &["rollback"]);
    let completion = json!({ "lease": job["lease"] }).to_string();
    assert_eq!(served.send_as("worker", "POST", "/v1/work/complete", &completion).status, 204);
    assert_eq!(served.result("acme.key"), "1");
    claim().refusal(400, "bad_request", &["run by a deployment"]);
}

#[gate_test]
fn a_deployment_selects_directories_by_their_guest_path() {
    let data = tempfile::tempdir().unwrap();
    fs::write(data.path().join("name"), "of the daemon").unwrap();
    let served = start(&format!("dirs = [{{ host = {:?}, guest = '/data' }}]", data.path().display().to_string()));
    let project = project("[jobs.'acme.read']\ndirs = [{ host = 'local', guest = '/data' }]");
    let source = "import fs from 'node:fs'\nexport const handle = () => fs.readFileSync('/data/name', 'utf8')";
    fs::write(project.path("plugins/acme.read.js"), source).unwrap();
    succeeds(&served, &project, &["deploy", "plugins/acme.read.js"]);
    assert_eq!(served.result("acme.read"), "of the daemon");

    served.deploy("acme.unselected", &json!({ "language": "js", "source": source }));
    let denied = served.finish("acme.unselected", &json!({}));
    let log = succeeds(&served, &project, &["logs", denied["id"].as_str().unwrap()]).stdout;
    assert!(denied["status"] == "dead" && log.contains("no directory is granted there"), "{log}");
    for dir in [
        json!({ "guest": "/etc" }),
        json!({ "guest": "/data", "write": true }),
        json!({ "guest": "/data", "host": "/" }),
    ] {
        let refused = served.try_deploy("acme.b", &with(returning("1"), "settings", json!({ "dirs": [dir] })));
        assert!(refused.status >= 400 && refused.body.contains("dirs"), "{refused:?}");
    }
}

#[test]
fn a_deploy_warns_of_a_directory_that_a_worker_would_refuse() {
    let served = start("");
    let settings = |host| {
        format!(
            "[jobs.'acme.a']\nplugin = 'shared.wasm'\n[jobs.'acme.key']\nhandler = 'external'\ndirs = [{{ host = '{host}', guest = '/tmp' }}]"
        )
    };
    for (host, warns) in [("/tmp", false), ("data", true)] {
        let output = succeeds(&served, &project(&settings(host)), &["deploy", "--dry-run"]);
        assert_eq!(output.stderr.contains("its worker will refuse to start"), warns, "{output:?}");
    }
}

#[test]
fn a_missing_role_is_named() {
    let served = start(&token("reader", "'read'"));
    let project = project(GOOD);
    for (args, role) in [(&["deploy"][..], "deploy"), (&["rollback"], "deploy"), (&["pause", "acme.a"], "operate")] {
        let output =
            CommandOutput::from(served.remote_command(&project, args).env("JOBQ_TOKEN", "reader").output().unwrap());
        assert!(output.code == 2 && output.stderr.contains(&format!("`{role}`")), "{output:?}");
    }
}
