//! Deploying, restoring and deleting versions.

use std::thread;

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::{KEY, result_of, returning, serve, start, wasm, with};
use crate::project::TestProject;
use crate::server::client::{Response, Served, token};

fn numbers(served: &Served, job_type: &str) -> Vec<u64> {
    let listed = served.read("acme", &format!("/v1/types/{job_type}/versions"));
    listed["versions"].as_array().unwrap().iter().map(|version| version["version"].as_u64().unwrap()).collect()
}

fn deploy_if(served: &Served, header: (&str, &str), deployment: &Value) -> Response {
    let headers = [("Content-Type", "application/json"), ("Authorization", "Bearer acme"), header];
    served.send("PUT", "/v1/types/acme.a", &headers, &deployment.to_string())
}

#[gate_test]
fn the_next_job_runs_on_what_was_just_deployed() {
    let served = start("");
    let typed = json!({ "language": "ts", "source": "export const handle = (): string => 'typed'" });
    for (deployment, status, result) in
        [(returning("'plain'"), 201, "plain"), (typed, 200, "typed"), (wasm("version_one"), 200, "version one")]
    {
        let response = served.try_deploy("acme.a", &deployment);
        assert_eq!(response.status, status, "{response:?}");
        assert_eq!(served.result("acme.a"), result);
    }
    assert_eq!(numbers(&served, "acme.a"), [3, 2, 1]);
    assert_eq!(served.restart(KEY).result("acme.a"), "version one");
}

#[test]
fn a_failed_deployment_names_the_line_and_changes_nothing() {
    let served = start("");
    let first = served.deploy(
        "acme.a",
        &with(returning("process.env.API_KEY.length"), "secrets", json!({ "API_KEY": "twelve bytes" })),
    );
    for (language, source, part) in [
        ("js", "\n\nexport const handle = (", "acme.a.js:3"),
        ("ts", "\nthrow new Error('at the top')\nexport const handle = () => 1", "acme.a.ts:2"),
        ("js", "import pad from 'left-pad'\nexport const handle = () => pad", "left-pad"),
        ("js", "export const other = 1", "handle"),
        ("wasm", "not WebAssembly", ""),
    ] {
        let broken = json!({ "language": language, "source": source, "settings": { "timeout": "1s" }, "secrets": {} });
        served.try_deploy("acme.a", &broken).refusal(422, "invalid_code", &[part]);
        served.try_deploy("acme.b", &broken).problem(422, "invalid_code");
    }
    let deployed = served.read("acme", "/v1/deployments")["deployments"].clone();
    assert_eq!((deployed.as_array().unwrap().len(), &deployed[0]["digest"]), (1, &first["digest"]));
    assert_eq!(served.result("acme.a"), "12");
}

#[test]
fn only_a_change_makes_a_version_and_a_dry_run_makes_none() {
    let served = start("");
    let deployment = with(returning("1"), "secrets", json!({ "API_KEY": "twelve bytes" }));
    let first = served.deploy("acme.a", &deployment);
    let again = served.deploy("acme.a", &deployment);
    assert_eq!((&again["digest"], &again["changes"]), (&first["digest"], &json!([])));

    let changed =
        with(with(deployment, "secrets", json!({ "API_KEY": "other twelve" })), "settings", json!({ "timeout": "1s" }));
    let planned = served.acme("PUT", "/v1/types/acme.a?dry_run=true", &changed).json();
    assert_eq!(planned["changes"], json!(["settings.timeout", "secrets.API_KEY"]));
    assert_eq!(numbers(&served, "acme.a"), [1]);
}

#[gate_test]
fn a_deployment_without_code_keeps_whatever_it_omits() {
    let served = start("");
    let settings = json!({ "language": "js", "settings": { "env": { "WORD": "new" } } });
    served.try_deploy("acme.a", &settings).refusal(400, "bad_request", &["`source`"]);

    served.deploy("acme.a", &returning("process.env.WORD"));
    let served = served.restart(KEY);
    served.try_deploy("acme.a", &json!({ "language": "wasm" })).refusal(400, "bad_request", &["`source`"]);
    assert_eq!(served.deploy("acme.a", &settings)["changes"], json!(["settings.env"]));
    let secrets = json!({ "language": "js", "secrets": { "TOKEN": "a rotated token" } });
    assert_eq!(served.deploy("acme.a", &secrets)["changes"], json!(["secrets.TOKEN"]));
    assert_eq!(served.restart(KEY).result("acme.a"), "new");
}

#[test]
fn of_concurrent_conditional_deployments_exactly_one_succeeds() {
    let served = start("");
    deploy_if(&served, ("If-Match", "*"), &returning("0")).problem(412, "precondition_failed");
    let first = deploy_if(&served, ("If-None-Match", "*"), &returning("0"));
    deploy_if(&served, ("If-None-Match", "*"), &returning("9")).problem(412, "precondition_failed");

    let tag = first.header("etag").unwrap();
    let served = &served;
    let statuses = thread::scope(|scope| {
        let requests =
            ["1", "2"].map(|result| scope.spawn(move || deploy_if(served, ("If-Match", tag), &returning(result))));
        requests.map(|request| request.join().unwrap().status)
    });
    let winner = match statuses {
        [200, 412] => "1",
        [412, 200] => "2",
        _ => panic!("{statuses:?}"),
    };
    assert_eq!((served.result("acme.a").as_str(), numbers(served, "acme.a")), (winner, vec![2, 1]));
}

/// Returns a deployment whose code, settings and secret all have `mark`, and whose result shows the three.
pub(super) fn marked(mark: u32) -> Value {
    let code =
        returning(&format!("[{mark}, +job.env.MARK, +job.env.API_KEY.slice(11), job.timeoutMs - 20000].join(' ')"));
    let settings = json!({ "env": { "MARK": mark.to_string() }, "timeout": format!("{}ms", 20_000 + mark) });
    with(with(code, "settings", settings), "secrets", json!({ "API_KEY": format!("the secret {mark}") }))
}

#[gate_test]
fn restoring_brings_back_the_code_the_settings_and_the_secrets() {
    let served = start("");
    served.deploy("acme.a", &marked(1));
    served.deploy("acme.a", &marked(2));
    assert_eq!(served.result("acme.a"), "2 2 2 2");
    assert_eq!(served.acme("POST", "/v1/types/acme.a/restore", &json!({ "version": 1 })).json()["version"], 3);
    assert_eq!(served.result("acme.a"), "1 1 1 1");
    served.acme("POST", "/v1/types/acme.a/restore", &json!({ "version": 4 })).refusal(404, "not_found", &["version 4"]);
}

#[gate_test]
fn a_version_that_traps_serves_until_a_restore_and_its_dead_jobs_can_be_retried() {
    let served = start("");
    served.deploy("acme.a", &marked(1));
    let trapping = served.deploy("acme.a", &wasm("panic"));
    let project = &served.project;
    project.enqueue_copies("acme.a", r#"{"message": "no"}"#, 20);
    let dead = "SELECT count(*) FROM jobs WHERE status = 'dead'";
    eventually("every job to die", || (project.count(dead) == 20).then_some(()));
    assert_eq!(project.count("SELECT count(*) FROM jobs__attempts WHERE outcome = 'trapped'"), 20);

    assert_eq!(served.acme("POST", "/v1/types/acme.a/restore", &json!({ "version": 1 })).json()["version"], 3);
    assert_eq!(served.result("acme.a"), "1 1 1 1");
    assert_eq!(project.count(dead), 20, "only a retry revives a dead job");
    project.assert_exit(&["retry", "--digest", trapping["digest"].as_str().unwrap()], 0, "");
    let completed = "SELECT count(*) FROM jobs WHERE status = 'completed' AND result = '\"1 1 1 1\"'";
    eventually("every job to complete", || (project.count(completed) == 21).then_some(()));
}

#[gate_test]
fn the_jobs_of_a_deleted_type_wait_until_it_is_deployed_again() {
    let served = start("");
    served.deploy("acme.a", &marked(1));
    assert_eq!(served.result("acme.a"), "1 1 1 1");
    assert_eq!(served.acme("DELETE", "/v1/types/acme.a", &Value::Null).status, 204);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
    served.acme("DELETE", "/v1/types/acme.a", &Value::Null).problem(404, "not_found");
    served.acme("POST", "/v1/jobs", &json!({ "type": "acme.a" })).refusal(404, "not_found", &["not deployed"]);

    let id = served.project.enqueue("acme.a", "{}", &["--force"]);
    served.project.await_plugin("acme.a", "missing");
    assert_eq!(served.project.show(&id)["attempts"], 0);
    served.deploy("acme.a", &returning("job.env.API_KEY ?? 'no secret'"));
    assert_eq!(result_of(&served.project.await_status(&id, "completed")), "no secret");
}

#[test]
fn a_type_that_comes_from_a_file_cannot_be_replaced() {
    let served = start("[jobs.'acme.external']\nhandler = 'external'");
    served.project.plugin("acme.file", "version_one").await_plugin("acme.file", "serving");
    for job_type in ["acme.file", "acme.external"] {
        served.try_deploy(job_type, &returning("1")).refusal(409, "wrong_state", &["plugin file"]);
        served.acme("DELETE", &format!("/v1/types/{job_type}"), &Value::Null).problem(404, "not_found");
    }
    assert_eq!(served.result("acme.file"), "version one");
}

#[test]
fn deploying_needs_a_token_with_the_role_and_a_ceiling() {
    let served = serve(TestProject::new("[jobs.'*']"), KEY);
    let deployment = returning("1").to_string();
    served.with_json("PUT", "/v1/types/a", &deployment).refusal(403, "forbidden", &["no tokens"]);

    let tokens = token("root", "'deploy'") + &token("other", "'read', 'enqueue', 'signal', 'work', 'operate'");
    let served = serve(TestProject::new(&format!("{tokens}[jobs.'acme.*']")), KEY);
    served.send_as("other", "PUT", "/v1/types/acme.a", &deployment).refusal(403, "forbidden", &["deploy"]);
    served.send_as("root", "PUT", "/v1/types/a", &deployment).refusal(403, "forbidden", &["no ceiling"]);
    assert_eq!(served.send_as("root", "PUT", "/v1/types/acme.a", &deployment).status, 201);
}

#[gate_test]
fn stored_settings_that_cannot_be_read_are_never_taken_for_none() {
    let served = start("");
    served.deploy("acme.a", &with(returning("1"), "settings", json!({ "timeout": "1s" })));
    served.project.execute("UPDATE jobs__deployments SET settings = '[1'");
    assert!(served.read("acme", "/v1/types/acme.a/versions")["versions"][0]["settings"].is_null());

    // A request without code keeps the settings.
    let refused = served.try_deploy("acme.a", &json!({ "language": "js", "secrets": { "KEY": "a new value" } }));
    assert!(refused.json()["detail"].as_str().unwrap().contains("again with `settings`"), "{refused:?}");
    served.deploy("acme.a", &with(returning("2"), "settings", json!({})));
    assert_eq!(served.result("acme.a"), "2");
}
