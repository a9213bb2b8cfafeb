//! A deployment can't exceed its ceiling.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::{returning, settings, start, wasm, with};
use crate::server::client::token;

const CEILING: &str = "timeout = '10s'
memory = '64MiB'
fuel = 5000000000
concurrency = 2
dead_on = ['out_of_fuel']
retry.timed_out.max_attempts = 1
rate = '100/1s'
http = ['https://*.example.com']
tcp = ['db.example.com:5432']
enqueue = ['acme.*']
read_results = ['acme.*']";

#[test]
fn a_setting_beyond_the_ceiling_is_refused_with_its_key_and_its_bound() {
    let served = start(CEILING);
    for (key, value, bound) in [
        ("timeout", json!("11s"), "10s"),
        ("max_timeout", json!("1h"), "10s"),
        ("memory", json!("65MiB"), "64MiB"),
        ("fuel", json!("unlimited"), "5000000000"),
        ("max_attempts", json!(2), "at most 1"),
        ("dead_on", json!(["trapped"]), "out_of_fuel"),
        ("retry", json!({ "timed_out": { "max_attempts": 2 } }), "at most 1"),
        ("max_log", json!("512MiB"), "at most"),
        ("concurrency", json!(3), "at most 2"),
        ("rate", json!("101/1s"), "100/1s"),
        ("follow_ups", json!({ "max_priority": 101 }), "at most 100"),
        ("http", json!(["https://*"]), "https://*.example.com"),
        ("http", json!(["http://api.example.com"]), "https://*.example.com"),
        ("http", json!(["https://api.example.com:8443"]), "https://*.example.com"),
        ("tcp", json!(["127.0.0.1:5432"]), "db.example.com:5432"),
        ("enqueue", json!(["zeta.a"]), "acme.*"),
        ("enqueue", json!(["*"]), "acme.*"),
        ("read_results", json!(["acme2.a"]), "acme.*"),
        ("dirs", json!([{ "guest": "/host" }]), "/host"),
        ("secrets", json!({ "API_KEY": { "env": "JOBQ_SECRET_KEY" } }), "beside `settings`"),
        ("private_hosts", json!(["db.example.com"]), "db.example.com"),
        ("plugin", json!("other.wasm"), "daemon's own"),
        ("priority", json!(100), "when you enqueue"),
        ("max_types", json!(1000), "daemon's own"),
    ] {
        let deployment = with(returning("1"), "settings", json!({ key: value }));
        served.try_deploy("acme.a", &deployment).refusal(403, "over_ceiling", &[&format!("settings.{key}"), bound]);
    }

    let header = json!({ "origin": "https://api.example.com", "headers": { "x-key": { "env": "JOBQ_SECRET_KEY" } } });
    for (key, value) in [
        ("http", json!([header])),
        ("dirs", json!([{ "host": "/", "guest": "/host" }])),
        ("handler", json!("external")),
        ("timeuot", json!("1s")),
        ("stdin", json!("only programs have it")),
        ("timeout", Value::Null),
        ("env", json!({ "A": { "env": "HOME" } })),
    ] {
        let deployment = with(returning("1"), "settings", json!({ key: value }));
        served.try_deploy("acme.a", &deployment).refusal(400, "bad_request", &[key]);
    }
    for placeholders in ["{payload}".repeat(33), format!("{{payload{}}}", ".0".repeat(33))] {
        let too_many = with(returning("1"), "settings", json!({ "args": [placeholders] }));
        served.try_deploy("acme.a", &too_many).refusal(400, "bad_request", &["settings.args", "at most 32"]);
    }
    let too_many = with(returning("1"), "settings", json!({ "dead_on": vec![1; 20_000] }));
    served.try_deploy("acme.a", &too_many).refusal(400, "bad_request", &["at most 1000"]);
    let too_many = with(returning("1"), "secrets", json!({ "KEY": "eight by\n".repeat(257) }));
    served.try_deploy("acme.a", &too_many).refusal(400, "bad_request", &["256 lines"]);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__deployments"), 0);
}

#[gate_test]
fn omitted_settings_come_from_the_ceiling_and_tightening_it_lowers_the_others() {
    let served = start(CEILING);
    let code = returning("(job.enqueue('acme.next'), `${job.timeoutMs} ${job.memoryLimit >> 20}`)");
    served.deploy("acme.next", &returning("1"));
    served.deploy("acme.a", &with(code, "settings", json!({ "timeout": "8s", "enqueue": ["acme.next"] })));
    assert_eq!(served.result("acme.a"), "8000 64");

    served.reload(&settings("timeout = '7s'\nmemory = '32MiB'\nenqueue = ['acme.*']"));
    assert_eq!(served.result("acme.a"), "7000 32");
    served.acme("POST", "/v1/types/acme.a/restore", &json!({ "version": 1 })).refusal(403, "over_ceiling", &["7s"]);

    served.reload(&settings(""));
    let error = served.finish("acme.a", &json!({}))["error"].to_string();
    assert!(error.contains("may not enqueue `acme.next`") && !error.contains("jobq.toml"), "{error}");
}

#[test]
fn a_job_cannot_ask_for_more_than_the_ceiling_either() {
    let served = start(CEILING);
    served.deploy("acme.a", &returning("1"));
    for (key, value) in [("timeout", json!("11s")), ("priority", json!(101)), ("max_attempts", json!(1_000_000))] {
        let response = served.acme("POST", "/v1/jobs", &json!({ "type": "acme.a", key: value }));
        assert!(matches!(response.status, 400 | 403) && response.body.contains(key), "{response:?}");
    }
}

#[gate_test]
fn a_deployment_sees_only_its_own_variables() {
    let served = start("");
    served.deploy("zeta.a", &with(returning("1"), "secrets", json!({ "THEIRS": "twelve bytes" })));
    assert_eq!(served.result("zeta.a"), "1");
    let code =
        returning("Object.keys(process.env).filter((name) => !name.startsWith('JOBQ_') || name.includes('SECRET'))");
    served.deploy("acme.a", &with(code, "settings", json!({ "env": { "MINE": "1" } })));
    assert_eq!(served.result("acme.a"), r#"["MINE"]"#);
}

#[test]
fn a_pattern_bounds_its_types_its_code_and_its_waiting_jobs() {
    let served = start("max_types = 2\nmax_code = '1KiB'\nmax_pending = 3");
    served.deploy("acme.a", &returning("1"));
    served.deploy("acme.b", &returning("1"));
    served.try_deploy("acme.c", &returning("1")).refusal(403, "over_ceiling", &["max_types", "2"]);
    served.deploy("acme.b", &returning("2"));
    served.try_deploy("acme.b", &returning(&"1".repeat(1024))).refusal(413, "too_large", &["max_code", "1024"]);

    let later = |job_type: &str| json!({ "type": job_type, "in": "1h" });
    assert_eq!(served.acme("POST", "/v1/jobs/bulk", &json!([later("acme.a"), later("acme.b")])).status, 200);
    let refused = served.acme("POST", "/v1/jobs/bulk", &json!([later("acme.a"), later("acme.b")]));
    assert!(refused.status == 429 && refused.body.contains("max_pending"), "{refused:?}");
    assert_eq!(served.acme("POST", "/v1/jobs", &later("acme.a")).status, 201);
    assert_eq!(served.acme("POST", "/v1/jobs", &later("acme.b")).status, 429);

    served.deploy("zeta.a", &returning("1"));
    assert_eq!(served.result("zeta.a"), "1");
}

#[test]
fn a_deleted_type_keeps_its_place_while_it_has_waiting_jobs_or_is_paused() {
    let served = start("max_types = 2");
    served.deploy("acme.waiting", &returning("1"));
    served.acme("POST", "/v1/jobs", &json!({ "type": "acme.waiting", "in": "1h" }));
    served.deploy("acme.paused", &returning("1"));
    served.acme("POST", "/v1/types/acme.paused/pause", &json!({}));
    for job_type in ["acme.waiting", "acme.paused"] {
        assert_eq!(served.acme("DELETE", &format!("/v1/types/{job_type}"), &Value::Null).status, 204);
    }
    served.try_deploy("acme.new", &returning("1")).refusal(403, "over_ceiling", &["allows 2", "deleted"]);

    served.deploy("acme.waiting", &returning("1"));
    served.acme("POST", "/v1/types/acme.paused/resume", &json!({}));
    served.deploy("acme.new", &returning("1"));
}

#[test]
fn a_deleted_type_keeps_its_place_while_its_jobs_wait_for_a_parent() {
    let served = start("max_types = 2");
    served.deploy("acme.parent", &returning("1"));
    served.deploy("acme.child", &returning("1"));
    let parent = served.acme("POST", "/v1/jobs", &json!({ "type": "acme.parent", "in": "1h" })).json();
    assert_eq!(served.acme("POST", "/v1/jobs", &json!({ "type": "acme.child", "after": [parent["id"]] })).status, 201);
    assert_eq!(served.acme("DELETE", "/v1/types/acme.child", &Value::Null).status, 204);
    served.try_deploy("acme.new", &returning("1")).refusal(403, "over_ceiling", &["allows 2", "deleted"]);
}

#[test]
fn a_limit_that_needs_a_restart_is_refused_until_then() {
    let served = start("");
    for (key, value) in [("memory", json!("1GiB")), ("max_table_elements", json!(2_000_000))] {
        served.project.configure(&settings(&format!("{key} = {value}")));
        served.project.reload();
        let deployment = with(returning("1"), "settings", json!({ key: value }));
        served.try_deploy("acme.a", &deployment).refusal(409, "wrong_state", &[key, "restarts"]);
    }
}

#[gate_test]
fn the_jobs_of_a_deployment_whose_stored_settings_are_invalid_wait() {
    let served = start("");
    served.deploy("acme.a", &with(returning("job.env.MODE"), "settings", json!({ "env": { "MODE": "test" } })));
    served.project.execute(r#"UPDATE jobs__deployments SET settings = '{"environment": {"MODE": "test"}}'"#);
    let id = served.add_job("acme.a", &json!({}));
    served.project.await_plugin("acme.a", "broken");
    assert_eq!(served.project.show(&id)["attempts"], 0);
}

#[gate_test]
fn the_retry_of_a_group_of_dead_jobs_cannot_exceed_the_max_pending_of_an_inner_ceiling() {
    let served = start("[jobs.'acme.free.*']");
    served.deploy("acme.free.a", &returning("{ throw new Error('no') }"));
    for _ in 0..2 {
        assert_eq!(served.finish("acme.free.a", &json!({}))["status"], "dead");
    }
    let groups = served.read("acme", "/v1/dead");
    let retry = json!({ "filter": { "dead_group": groups["groups"][0]["fingerprint"] } });

    served.reload(&settings("[jobs.'acme.free.*']\nmax_pending = 1"));
    served.acme("POST", "/v1/jobs/retry", &retry).refusal(429, "too_many_requests", &["acme.free.*"]);
    served.reload(&settings("[jobs.'acme.free.*']"));
    assert_eq!(served.acme("POST", "/v1/jobs/retry", &retry).status, 200);
}

#[test]
fn retries_cannot_exceed_max_pending() {
    let served = start("max_pending = 2");
    served.deploy("acme.a", &returning("1"));
    served.acme("POST", "/v1/types/acme.a/pause", &json!({}));
    let cancelled = [(); 2].map(|()| served.add_job("acme.a", &json!({})));
    served.acme("POST", "/v1/jobs/cancel", &json!({ "all": true }));
    let job = json!({ "type": "acme.a" });
    eventually("room for a job", || (served.acme("POST", "/v1/jobs", &job).status == 201).then_some(()));

    let retry = |id: &str| served.acme("POST", &format!("/v1/jobs/{id}/retry"), &json!({})).status;
    let all = json!({ "filter": { "status": ["cancelled"] } });
    assert_eq!(served.acme("POST", "/v1/jobs/retry", &all).status, 429);
    assert_eq!([retry(&cancelled[0]), retry(&cancelled[1])], [200, 429]);
    assert_eq!(served.send_as("root", "POST", "/v1/jobs/retry", &all.to_string()).status, 200);
}

#[gate_test]
fn the_types_of_a_pattern_share_its_slots() {
    let served = start("concurrency = 2\ntimeout = '1h'\n[worker]\nconcurrency = 4");
    let sleepers = ["acme.a", "acme.b", "acme.c"];
    for job_type in sleepers {
        served.deploy(job_type, &wasm("sleep"));
        served.project.enqueue_copies(job_type, r#"{"ms": 3000000}"#, 2);
    }
    for job_type in sleepers {
        served.project.await_plugin(job_type, "serving");
    }
    let running = || served.project.count("SELECT count(*) FROM jobs WHERE status = 'running'");
    eventually("the pattern's slots to fill", || (running() == 2).then_some(()));

    served.deploy("zeta.a", &returning("1"));
    assert_eq!(served.result("zeta.a"), "1");
    assert_eq!(running(), 2);

    let waiting = served.add_job("acme.a", &json!({}));
    let why = served.read("acme", &format!("/v1/jobs/{waiting}/why")).to_string();
    assert!(why.contains("2 jobs of `acme.*` are running"), "{why}");
}

#[test]
fn top_level_code_is_held_to_the_memory_of_its_own_type() {
    let served = start("memory = '32MiB'");
    let source = "const kept = new Uint8Array(48 << 20).fill(1)\nexport const handle = () => kept.length";
    served.try_deploy("acme.a", &json!({ "language": "js", "source": source })).refusal(
        422,
        "invalid_code",
        &["memory"],
    );
}

#[test]
fn a_ceiling_whose_memory_needs_a_restart_takes_no_deployment_that_would_run_out() {
    let served = start("");
    served.project.configure(&settings("memory = '1GiB'"));
    assert!(served.project.reload().stdout.contains("restart"));
    let large = with(returning("1"), "settings", json!({ "memory": "1GiB" }));
    served.try_deploy("acme.a", &large).refusal(409, "wrong_state", &["memory", "restart"]);
    served.deploy("acme.a", &returning("1"));
}

#[gate_test]
fn errors_reveal_nothing_about_other_prefixes() {
    let served = start("enqueue = ['acme.*']\n[jobs.'other.*']\ntimeout = '37s'");
    served.deploy("zeta.invoice_sync", &returning("1"));
    served.result("zeta.invoice_sync");
    let paused = served.acme("POST", "/v1/types/acme.invoice_sync/pause", &json!({}));
    assert!(paused.status == 404 && !paused.body.contains("zeta"), "{paused:?}");

    let bulk = served.acme("POST", "/v1/jobs/bulk", &json!([{ "type": "other.a", "timeout": "999h" }]));
    assert!(bulk.status == 403 && !bulk.body.contains("37s"), "{bulk:?}");

    served.deploy("acme.a", &returning("job.enqueue('other.a', {}, { timeout: '999h' })"));
    let error = served.finish("acme.a", &json!({}))["error"].to_string();
    assert!(error.contains("may not enqueue") && !error.contains("37s"), "{error}");
}

#[test]
fn a_worker_is_told_of_no_external_type_outside_its_prefix() {
    let worker = token("worker", "'work'") + "types = ['acme.*']\n";
    let served = start(&format!("[jobs.'acmf.invoice']\nhandler = 'external'\n{worker}"));
    let claim = json!({ "types": ["acme.invoice"], "worker": "test" });
    let claimed = served.send_as("worker", "POST", "/v1/work/claim", &claim.to_string());
    claimed.refusal(400, "bad_request", &["unknown job type"]);
    assert!(!claimed.body.contains("acmf"), "{claimed:?}");
}

#[test]
fn code_whose_table_exceeds_its_limit_is_refused() {
    let served = start("");
    let wasm = wat::parse_str(r#"(module (table 9000 funcref) (memory (export "memory") 1) (func (export "_start")))"#);
    let source = STANDARD.encode(wasm.unwrap());
    let deployment = json!({ "language": "wasm", "source_base64": source, "settings": { "max_table_elements": 5000 } });
    served.try_deploy("acme.a", &deployment).refusal(422, "invalid_code", &["9000", "max_table_elements"]);
}

#[test]
fn the_limits_that_are_shown_are_those_of_the_deployment_and_not_of_its_ceiling() {
    let served = start("timeout = '5m'\nmax_attempts = 25");
    served.deploy("acme.a", &with(returning("1"), "settings", json!({ "max_attempts": 4, "timeout": "2m" })));
    let job = served.finish("acme.a", &json!({}));

    let list = served.project.jobq(&["list"]).stdout;
    assert!(list.contains(" 1/4 "), "{list}");
    let shown = served.project.jobq(&["show", job["id"].as_str().unwrap()]).stdout;
    assert!(shown.contains("attempts      1/4\n") && shown.contains("timeout       2m\n"), "{shown}");
    let limits = eventually("the type's own report", || {
        let listed = served.read("acme", "/v1/plugins");
        let plugin = listed["plugins"].as_array()?.iter().find(|plugin| plugin["type"] == "acme.a")?;
        Some(plugin["limits"].clone())
    });
    assert_eq!((&limits["max_attempts"], &limits["timeout_ms"]), (&json!(4), &json!(120_000)));
}

#[test]
fn a_type_that_no_daemon_has_loaded_is_shown_with_its_own_limits_and_grants() {
    let served = start(CEILING);
    let own = json!({ "fuel": 500_000_000, "memory": "32MiB", "http": ["https://api.example.com"] });
    served.deploy("acme.a", &with(returning("1"), "settings", own));
    let first = |token: &str, path: &str| served.read(token, path)["plugins"].as_array().unwrap().first().cloned();

    let plugin = eventually("the daemon's report", || first("acme", "/v1/plugins?type=acme.a"));
    assert_eq!(plugin["type"], "acme.*");
    assert_eq!(plugin["limits"]["fuel"], 500_000_000);
    assert_eq!(plugin["limits"]["memory_bytes"], 32 << 20);
    assert_eq!(plugin["grants"]["http"], json!(["https://api.example.com"]));

    assert_eq!(first("acme", "/v1/plugins").unwrap()["limits"]["memory_bytes"], 64 << 20);
    assert_eq!(first("zeta", "/v1/plugins?type=acme.a"), None);
}

#[test]
fn the_ceiling_caps_the_tries_of_a_step() {
    let served = start("max_attempts = 2\nbackoff = { base = '0s', max = '0s' }");
    let step = "job.step('ship', (earlier) => { throw new Error(`try ${earlier + 1}`) }, { tries: 5 })";
    served.deploy("acme.a", &with(returning(step), "settings", json!({ "backoff": { "base": "0s", "max": "0s" } })));
    let job = served.finish("acme.a", &json!({}));
    assert!(job["error"].as_str().unwrap().contains("try 2"), "{job}");
}
