//! What a plan allows, what a tenant is billed for, and how tenants share a daemon.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::{settings, start};
use crate::deployments::support::{KEY, returning, serve, wasm, with};
use crate::project::TestProject;

#[gate_test]
fn self_stands_for_each_tenants_own_prefix() {
    let served = start("enqueue = ['self.*']");
    let acme = served.sign_up("acme");
    served.sign_up("zeta").deploy("zeta.a", &returning("1"));
    acme.deploy("acme.leaf", &returning("1"));
    for (target, status) in [("acme.leaf", "completed"), ("zeta.a", "dead"), ("self.leaf", "dead")] {
        acme.deploy("acme.a", &returning(&format!("job.enqueue('{target}', {{}})")));
        assert_eq!(acme.finish("acme.a")["status"], status, "{target}");
    }

    let granting = |name: &str| with(returning("1"), "settings", json!({ "enqueue": [name] }));
    acme.deploy("acme.a", &granting("self.leaf"));
    acme.send("PUT", "/v1/types/acme.a", &granting("zeta.*")).refusal(403, "over_ceiling", &["only acme.*"]);
}

#[test]
fn a_type_that_no_daemon_has_loaded_is_shown_with_its_own_limits() {
    let served = start("");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &with(returning("1"), "settings", json!({ "memory": "32MiB" })));

    let path = "/v1/plugins?type=acme.a";
    let first = || acme.expect(200, "GET", path, &Value::Null)["plugins"].get(0).cloned();
    assert_eq!(eventually("the daemon's report", first)["limits"]["memory_bytes"], 32 << 20);
    assert_eq!(served.sign_up("zeta").expect(200, "GET", path, &Value::Null)["plugins"], json!([]));
}

#[gate_test]
fn a_deployment_that_omits_a_limit_gets_the_default_capped_by_its_ceiling() {
    let served = start("max_attempts = 25\nmax_result = '2B'");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &returning("job.maxAttempts"));
    assert_eq!(acme.finish("acme.a")["result"], "1");
    acme.deploy("acme.a", &with(returning("job.maxAttempts"), "settings", json!({ "max_attempts": 25 })));
    assert_eq!(acme.finish("acme.a")["result"], "25");
    acme.deploy("acme.a", &returning("100"));
    assert!(acme.finish("acme.a")["error"].as_str().unwrap().contains("`max_result` allows (2 B)"));
}

#[test]
fn a_manual_retry_takes_no_attempts_away() {
    let served = start("max_attempts = 10");
    let acme = served.sign_up("acme");
    let failing = returning("{ throw new Error(`of ${job.maxAttempts}`) }");
    let settings = json!({ "max_attempts": 10, "backoff": { "base": "1h" } });
    acme.deploy("acme.a", &with(failing, "settings", settings));
    let id = acme.enqueue(&json!({ "type": "acme.a" }));
    served.project.await_status(&id, "failed");

    acme.expect(200, "POST", &format!("/v1/jobs/{id}/retry"), &json!({}));
    let job = eventually("the second attempt", || Some(served.project.show(&id)).filter(|job| job["attempts"] == 2));
    assert_eq!(job["status"], "failed");
    assert!(job["error"].as_str().unwrap().contains("of 10"), "{job}");
    assert!(served.project.jobq(&["show", &id]).stdout.contains("2/10"));
}

#[test]
fn only_the_operator_can_deploy_an_asynchronous_component() {
    let served = start("wasm = true\n[jobs.'own.*']");
    let acme = served.sign_up("acme");
    served.root().deploy("own.a", &wasm("wasi3"));
    let id = served.root().enqueue(&json!({ "type": "own.a", "payload": [{ "op": "sleep", "ms": 1 }] }));
    assert_eq!(served.project.jobq(&["wait", &id, "--timeout", "3m"]).code, 0);

    // This one has no asynchronous import or export.
    let inside = wat::parse_str("(component (core func (canon waitable-set.new)))").unwrap();
    for deployment in [wasm("wasi3"), json!({ "language": "wasm", "source_base64": STANDARD.encode(inside) })] {
        for caller in [&acme, &served.root()] {
            let response = caller.send("PUT", "/v1/types/acme.a", &deployment);
            response.refusal(422, "invalid_code", &["build it for WASI 0.2", "a tenant's deployment"]);
        }
    }
}

#[gate_test]
fn webassembly_needs_a_plan_that_allows_it_and_must_fit_into_memory() {
    let served = start("[plans.pro]\nwasm = true\nmemory = '8MiB'");
    let acme = served.sign_up("acme");
    acme.send("PUT", "/v1/types/acme.a", &wasm("echo")).refusal(403, "over_ceiling", &["only scripts"]);

    served.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "plan": "pro" }));
    acme.deploy("acme.a", &wasm("echo"));
    assert_eq!(acme.finish("acme.a")["status"], "completed");

    // wasmtime fills the gap between two data segments, and gives each distinct type some heap.
    let sparse = r#"(memory 256) (data (i32.const 0) "a") (data (i32.const 16000000) "b")"#.to_owned();
    let types = (1..15_000).map(|number| format!("(type (struct (field (ref null {})) (field i32)))", number % 1000));
    let many_types = format!("(rec {})", types.collect::<String>());
    let mut bloats = vec![sparse];
    if cfg!(target_os = "linux") {
        bloats.push(many_types);
    }
    for bloat in bloats {
        let module =
            wat::parse_str(format!(r#"(module {bloat} (memory (export "memory") 1) (func (export "_start")))"#));
        let deployment = json!({ "language": "wasm", "source_base64": STANDARD.encode(module.unwrap()) });
        let deployment = with(deployment, "settings", json!({ "memory": "4MiB" }));
        acme.send("PUT", "/v1/types/acme.b", &deployment).refusal(422, "invalid_code", &["once compiled", "4.0 MiB"]);
    }

    served.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "plan": "free" }));
    acme.enqueue(&json!({ "type": "acme.a" }));
    assert!(served.project.await_plugin("acme.a", "broken")["reason"].as_str().unwrap().contains("only scripts"));
}

#[gate_test]
fn neither_redeploying_nor_a_new_type_refills_the_rate() {
    let served = start("rate = '2/1h'");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &returning("1"));
    acme.finish("acme.a");
    acme.finish("acme.a");

    let mut ids = Vec::new();
    for (job_type, burst) in [("acme.a", 1), ("acme.a", 2), ("acme.b", 2)] {
        acme.deploy(job_type, &with(returning("1"), "settings", json!({ "rate": "2/1h", "burst": burst })));
        ids.push(acme.enqueue(&json!({ "type": job_type })));
        served.project.await_plugin(job_type, "serving");
    }
    let zeta = served.sign_up("zeta");
    zeta.deploy("zeta.a", &returning("1"));
    assert_eq!(zeta.finish("zeta.a")["status"], "completed");
    for id in ids {
        assert_eq!(acme.get(&format!("/v1/jobs/{id}/why"))["reason"], "tenant_limit");
    }
}

#[gate_test]
fn a_loop_without_calls_is_billed_whether_it_times_out_or_its_job_is_deleted() {
    let served = start("wasm = true\ntimeout = '1h'");
    let acme = served.sign_up("acme");
    let module = wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "_start") (loop (br 0))))"#);
    let spin = json!({ "language": "wasm", "source_base64": STANDARD.encode(module.unwrap()) });
    acme.deploy("acme.a", &with(spin, "settings", json!({ "timeout": "1h" })));

    // On a busy machine, an attempt may time out before its loop has begun.
    eventually("the fuel of a loop that timed out", || {
        let timed_out = acme.enqueue(&json!({ "type": "acme.a", "timeout": "500ms" }));
        served.project.await_status(&timed_out, "dead");
        (acme.usage("fuel") >= 10e6).then_some(())
    });

    let before = acme.usage("run_ms");
    let id = acme.enqueue(&json!({ "type": "acme.a" }));
    served.project.await_status(&id, "running");
    served.project.execute(&format!("DELETE FROM jobs WHERE id = '{id}'"));
    eventually("the deleted job's run time", || (acme.usage("run_ms") > before).then_some(()));
}

#[gate_test]
fn a_quiet_tenants_job_starts_within_one_turn_of_each_busy_tenant() {
    const BUSY: usize = 16;
    const SLOTS: usize = 4;
    let served = serve(TestProject::new(&format!("[worker]\nconcurrency = {SLOTS}\n{}", settings(""))), KEY);
    let napping = returning("new Promise((resolve) => setTimeout(resolve, 20))");
    let quiet = served.sign_up("quiet");
    quiet.deploy("quiet.a", &napping);
    let mut backlogs = Vec::new();
    for number in 0..BUSY {
        let job_type = format!("busy{number}.a");
        served.sign_up(&format!("busy{number}")).deploy(&job_type, &napping);
        backlogs.extend(vec![json!({ "type": job_type, "at": "2020-01-01T00:00:00Z" }); 500]);
    }
    served.root().expect(200, "POST", "/v1/jobs/bulk", &Value::from(backlogs));
    let started = "SELECT count(DISTINCT type) FROM jobs WHERE started_at IS NOT NULL";
    eventually("every busy tenant to run", || (served.project.count(started) == BUSY as i64).then_some(()));

    // The second job is due from the start, and its type is loaded once the first has run.
    quiet.expect(200, "POST", "/v1/jobs/bulk", &json!([{ "type": "quiet.a" }, { "type": "quiet.a" }]));
    let done = "SELECT count(*) FROM jobs WHERE type = 'quiet.a' AND status = 'completed'";
    eventually("the quiet tenant's jobs", || (served.project.count(done) == 2).then_some(()));
    let claims = |bound: &str| format!("(SELECT {bound}(lease) FROM jobs WHERE type = 'quiet.a')");
    let between = format!("SELECT count(*) FROM jobs WHERE lease > {} AND lease < {}", claims("min"), claims("max"));
    assert!(served.project.count(&between) <= BUSY as i64, "{}", served.project.count(&between));
    assert!(served.project.count("SELECT count(*) FROM jobs WHERE status = 'pending'") > 0);
}

#[gate_test]
fn types_that_a_rate_or_a_pause_holds_back_take_no_active_place_if_those_are_scarce() {
    let served = start("rate = '1/1h'");
    for name in ["slow", "paused", "zeta"] {
        served.sign_up(name).deploy(&format!("{name}.a"), &returning("1"));
    }
    served.root().finish("slow.a");
    let numbers = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 70)";
    served.project.execute(&format!(
        "{numbers} INSERT INTO jobs__types (type, paused_at) SELECT 'paused.t' || n, created_at FROM numbers, jobs"
    ));
    served.project.execute(&format!(
        "{numbers} INSERT INTO jobs (type) SELECT name || '.t' || n FROM numbers, jobs__tenants WHERE name <> 'zeta'"
    ));

    assert_eq!(served.root().finish("zeta.a")["status"], "completed");
    served.project.await_plugin("zeta.a", "serving");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__plugins WHERE type LIKE '%.t%'"), 0);
}
