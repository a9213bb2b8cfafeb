//! Usage for each type and day.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::{KEY, returning, start};
use crate::server::client::Served;

/// Returns the types that `token` sees, and the sum of their attempts and of their fuel over all days.
fn totals(served: &Served, token: &str) -> (Vec<Value>, i64, i64) {
    let page = served.read(token, "/v1/usage");
    let rows = page["usage"].as_array().unwrap();
    let sum = |key: &str| rows.iter().map(|row| row[key].as_i64().unwrap()).sum();
    assert!(rows.iter().all(|row| row["run_ms"].as_f64().unwrap() > 0.0), "{page}");
    let mut types: Vec<Value> = rows.iter().map(|row| row["type"].clone()).collect();
    types.dedup();
    (types, sum("attempts"), sum("fuel"))
}

#[gate_test]
fn usage_outlives_the_jobs_and_the_deployment_and_is_private() {
    let served = start("");
    served.deploy("acme.a", &returning("payload.list.length"));
    served.deploy("zeta.a", &returning("1"));
    served.result("zeta.a");
    assert_eq!(served.finish("acme.a", &json!({ "list": [] }))["status"], "completed");
    assert_eq!(served.finish("acme.a", &json!({}))["status"], "dead");
    let fuel = served
        .project
        .count("SELECT sum(fuel) FROM jobs__attempts WHERE seq IN (SELECT seq FROM jobs WHERE type = 'acme.a')");
    let expected = (vec![json!("acme.a")], 2, fuel);
    eventually("the attempts to be counted", || (totals(&served, "acme") == expected).then_some(()));

    assert_eq!(served.acme("POST", "/v1/jobs/delete", &json!({ "all": true })).json()["deleted"], 2);
    served.acme("DELETE", "/v1/types/acme.a", &Value::Null);
    let served = served.restart(KEY);
    assert_eq!(totals(&served, "acme"), expected);
    assert_eq!(totals(&served, "root").1, 3);
    served.acme("GET", "/v1/usage?since=yesterday", &Value::Null).refusal(400, "bad_request", &["since"]);
}

#[gate_test]
fn the_history_can_be_of_one_type_or_of_a_pattern() {
    let served = start("");
    for job_type in ["acme.a", "acme.b", "zeta.a"] {
        served.deploy(job_type, &returning("1"));
        served.result(job_type);
    }
    let completed = |types: &str| -> u64 {
        let history = served.read("root", &format!("/v1/history?type={types}"));
        history["buckets"].as_array().unwrap().iter().map(|bucket| bucket["completed"].as_u64().unwrap()).sum()
    };
    eventually("the attempts to be counted", || (completed("*") == 3).then_some(()));
    assert_eq!([completed("acme.*"), completed("acme.a")], [2, 1]);
}
