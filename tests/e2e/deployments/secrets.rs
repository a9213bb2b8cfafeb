//! Secrets are write-only, and are stored encrypted.

use std::fs;

use serde_json::{Value, json};

use super::support::{KEY, result_of, returning, start, with};
use crate::server::client::Served;

const VALUE: &str = "correct horse battery";
const NEW_KEY: &str = "2222222222222222222222222222222222222222222222222222222222222222";

/// Returns a deployment whose result has the length of each secret.
fn measuring(secrets: Value) -> Value {
    with(returning("['ONE', 'TWO'].map((name) => job.env[name]?.length ?? 0).join(' ')"), "secrets", secrets)
}

#[test]
fn a_secret_is_in_no_response_log_or_row() {
    let served = start("");
    let leaking = returning("(console.log(job.env.ONE), job.env.ONE)");
    let mut seen = served.deploy("acme.a", &with(leaking, "secrets", json!({ "ONE": VALUE }))).to_string();
    let job = served.finish("acme.a", &json!({}));
    assert_eq!(job["status"], "completed");
    let id = job["id"].as_str().unwrap();
    for path in [
        "/v1/types/acme.a",
        "/v1/types/acme.a/versions",
        "/v1/types",
        "/v1/plugins",
        &format!("/v1/jobs/{id}"),
        &format!("/v1/jobs/{id}/logs"),
    ] {
        seen += &served.read("root", path).to_string();
    }
    for secrets in [json!(VALUE), json!([VALUE]), json!({ "ONE": [VALUE] }), json!({ "ONE": format!("{VALUE}\0") })] {
        seen += &served.try_deploy("acme.a", &measuring(secrets)).problem(400, "bad_request").to_string();
    }
    seen += &served.daemon.log();
    for file in ["jobq.db", "jobq.db-wal"] {
        seen += &String::from_utf8_lossy(&fs::read(served.project.path(file)).unwrap_or_default());
    }
    assert!(seen.contains("ONE") && !seen.contains(VALUE));
}

#[gate_test]
fn a_redeployment_keeps_all_secrets_or_those_that_it_names() {
    let served = start("");
    served.deploy("acme.a", &measuring(json!({ "ONE": VALUE, "TWO": "twelve bytes" })));
    served.deploy("acme.a", &with(measuring(Value::Null), "settings", json!({ "timeout": "9s" })));
    assert_eq!(served.result("acme.a"), "21 12");
    served.deploy("acme.a", &measuring(json!({ "TWO": true })));
    assert_eq!(served.result("acme.a"), "0 12");
    served.try_deploy("acme.a", &measuring(json!({ "ONE": true }))).refusal(400, "bad_request", &["secrets.ONE"]);
    served.try_deploy("acme.b", &measuring(json!({ "TWO": true }))).refusal(400, "bad_request", &["secrets.TWO"]);
}

#[gate_test]
fn without_the_key_secrets_are_refused_and_jobs_wait() {
    let served = start("");
    served.deploy("acme.a", &measuring(json!({ "ONE": VALUE })));

    let served = served.restart("");
    served.try_deploy("acme.b", &measuring(json!({ "ONE": VALUE }))).refusal(
        409,
        "no_secret_key",
        &["JOBQ_SECRET_KEY"],
    );
    served.deploy("acme.b", &measuring(json!({})));
    let id = served.add_job("acme.a", &json!({}));
    assert!(served.project.await_plugin("acme.a", "broken")["reason"].to_string().contains("JOBQ_SECRET_KEY"));
    assert_eq!(served.project.show(&id)["attempts"], 0);

    let served = served.restart(KEY);
    assert_eq!(result_of(&served.project.await_status(&id, "completed")), "21 0");
}

#[gate_test]
fn with_the_wrong_key_a_daemon_is_not_ready_and_stores_no_secret() {
    let served = start("");
    served.deploy("acme.a", &measuring(json!({ "ONE": VALUE })));
    let check = |served: &Served, key| served.project.command(&["check"]).env("JOBQ_SECRET_KEY", key).output().unwrap();
    assert_eq!(check(&served, KEY).status.code(), Some(0));
    assert_eq!(check(&served, NEW_KEY).status.code(), Some(5));

    let mut served = served.restart(NEW_KEY);
    served.await_readyz("JOBQ_SECRET_KEY doesn't open");
    served.daemon.await_any_line("if the key is lost, run `jobq deployment delete acme.a`");
    for job_type in ["acme.a", "acme.b"] {
        served.try_deploy(job_type, &measuring(json!({ "ONE": VALUE }))).problem(409, "no_secret_key");
    }

    assert_eq!(served.acme("DELETE", "/v1/types/acme.a", &Value::Null).status, 204);
    served.await_readyz("ok");
    served.deploy("acme.a", &measuring(json!({ "ONE": VALUE })));
}

#[gate_test]
fn a_redeployment_moves_secrets_to_a_new_key() {
    let served = start("");
    served.deploy("acme.a", &measuring(json!({ "ONE": VALUE })));
    let served = served.restart(&format!("{NEW_KEY},{KEY}"));
    assert_eq!(served.result("acme.a"), "21 0");
    assert_eq!(served.deploy("acme.a", &measuring(Value::Null))["changes"], json!(["secrets"]));
    assert_eq!(served.restart(NEW_KEY).result("acme.a"), "21 0");
}

#[gate_test]
fn secrets_that_are_copied_to_another_type_do_not_decrypt() {
    let served = start("");
    served.deploy("zeta.a", &measuring(json!({ "ONE": VALUE })));
    served.project.execute("UPDATE jobs__deployments SET type = 'acme.a'");
    served.add_job("acme.a", &json!({}));
    served.project.await_plugin("acme.a", "broken");
}

#[gate_test]
fn a_local_rollback_restores_no_secrets_that_the_daemons_cannot_decrypt() {
    let served = start("");
    served.deploy("acme.a", &measuring(json!({ "ONE": VALUE })));
    let served = served.restart(&format!("{NEW_KEY},{KEY}"));
    served.deploy("acme.a", &measuring(Value::Null));
    let served = served.restart(NEW_KEY);
    let roll_back =
        |key: &str| served.project.command(&["rollback"]).env("JOBQ_SECRET_KEY", key).output().unwrap().status.code();
    assert_eq!(["", KEY, NEW_KEY].map(roll_back), [Some(4); 3]);

    assert_eq!(roll_back(&format!("{NEW_KEY},{KEY}")), Some(0));
    assert_eq!(served.result("acme.a"), "21 0");
}
