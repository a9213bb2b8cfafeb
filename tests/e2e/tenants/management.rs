//! Signing tenants up, changing them and suspending them.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::support::{Caller, join, settings, start};
use crate::deployments::retention::{add_completed, keeping, old_job};
use crate::deployments::support::{returning, with};
use crate::project::TestProject;
use crate::server::client::{Served, token};

#[gate_test]
fn a_tenant_gets_its_token_once_and_uses_it_at_any_daemon() {
    let first = start("");
    let second = join(&first.project, "");
    let acme = Caller { served: &second, token: first.sign_up("acme").token };
    let zeta = second.sign_up("zeta");
    acme.deploy("acme.a", &returning("42"));
    let job = acme.finish("acme.a");
    assert_eq!(job["result"], "42");
    zeta.send("GET", &format!("/v1/jobs/{}", job["id"].as_str().unwrap()), &Value::Null).problem(404, "not_found");
    zeta.send("PUT", "/v1/types/acme.a", &returning("1")).problem(403, "forbidden");

    let again = first.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "plan": "free" }));
    assert_eq!(again["token"], Value::Null);
    let page = first.root().get("/v1/tenants?limit=1");
    assert_eq!((&page["tenants"][0], &page["next"]), (&again, &json!("acme")));
    let page = first.root().get("/v1/tenants?limit=1&cursor=acme");
    assert_eq!((&page["tenants"][0]["name"], &page["next"]), (&json!("zeta"), &Value::Null));

    let rotated = first.root().expect(200, "POST", "/v1/tenants/acme/token", &Value::Null);
    first.send_as(&acme.token, "GET", "/v1/jobs", "").problem(401, "unauthorized");
    eventually("the other daemon to refuse it", || {
        (acme.send("GET", "/v1/jobs", &Value::Null).status == 401).then_some(())
    });
    assert_eq!(second.read(rotated["token"].as_str().unwrap(), "/v1/session")["types"], json!(["acme.*"]));
}

#[test]
fn only_an_operator_with_an_unlimited_token_manages_tenants() {
    let served = start(
        &[token("reader", "'read', 'deploy'"), token("limited", "'operate'"), "types = ['*']".to_owned()].concat(),
    );
    let open = Served::start(TestProject::new("[plans.free]\n"));
    let acme = served.sign_up("acme");
    for (method, path, body) in [
        ("GET", "/v1/tenants", ""),
        ("GET", "/v1/tenants/acme", ""),
        ("PUT", "/v1/tenants/acme", r#"{"plan": "free"}"#),
        ("POST", "/v1/tenants/acme/token", ""),
        ("DELETE", "/v1/tenants/acme", ""),
    ] {
        for token in ["reader", "limited", &acme.token] {
            served.send_as(token, method, path, body).problem(403, "forbidden");
        }
        open.with_json(method, path, body).refusal(403, "forbidden", &["no tokens"]);
    }
}

#[test]
fn a_name_or_a_plan_that_cannot_be_used_is_refused_with_the_reason() {
    let served = start("[jobs.'mail.send']\nhandler = 'external'\n[jobs.'shop.eu.*']");
    served.project.plugin("file.a", "echo").await_plugin("file.a", "serving");
    let put = |name: &str, fields: Value| served.root().send("PUT", &format!("/v1/tenants/{name}"), &fields);
    for name in ["mail", "shop", "file"] {
        put(name, json!({ "plan": "free" })).refusal(409, "name_overlap", &[name, "overlaps"]);
    }
    for name in ["self", "a.b", &"a".repeat(41)] {
        put(name, json!({ "plan": "free" })).refusal(400, "bad_request", &["not a valid tenant name"]);
    }
    put("acme", json!({ "plan": "gold" })).refusal(400, "bad_request", &["no plan `gold`"]);
    put("acme", json!({ "suspended": true })).refusal(404, "not_found", &["no tenant `acme`"]);
}

#[test]
fn a_type_that_the_operator_adds_under_a_tenants_prefix_is_neither_exposed_nor_erased() {
    let served = start("");
    let billing = served.sign_up("billing");
    served.reload(&settings("[jobs.'billing.invoice']\nhandler = 'external'"));
    billing.send("GET", "/v1/jobs", &Value::Null).problem(409, "name_overlap");
    served.root().send("DELETE", "/v1/tenants/billing", &Value::Null).problem(409, "name_overlap");
    let problem = || served.root().get("/v1/tenants/billing")["problem"].to_string();
    assert!(problem().contains("a table for `billing.invoice`"), "{}", problem());

    served.reload(&settings(""));
    served.project.plugin("billing.own", "echo").await_plugin("billing.own", "serving");
    let refused = billing.send("GET", "/v1/jobs", &Value::Null);
    assert!(refused.status == 409 && !refused.body.contains("billing.own"), "{refused:?}");
    assert!(problem().contains("a plugin file serves `billing.own`"), "{}", problem());
}

#[test]
fn suspension_stops_everything_and_loses_nothing() {
    let served = start("enqueue = ['self.*']");
    let acme = served.sign_up("acme");
    let zeta = served.sign_up("zeta");
    let count = |condition: &str| served.project.count(&format!("SELECT count(*) FROM jobs WHERE {condition}"));
    let often = |job_type: &str| json!({ "type": job_type, "every": "1s" });
    for (tenant, job_type) in [(&acme, "acme.tick"), (&zeta, "zeta.tick")] {
        tenant.deploy(job_type, &returning("1"));
        tenant.expect(201, "PUT", &format!("/v1/schedules/{job_type}"), &often(job_type));
    }
    acme.deploy("acme.a", &returning("job.enqueue('acme.tick', {})"));
    let waiting = acme.enqueue(&json!({ "type": "acme.a", "in": "1h" }));
    let cancelled = acme.enqueue(&json!({ "type": "acme.a", "in": "1h" }));
    let rescheduling = |every: &str| json!({ "schedules": { "acme.rare": { "type": "acme.a", "every": every } } });
    for every in ["300d", "301d"] {
        acme.expect(201, "POST", "/v1/releases", &rescheduling(every));
    }

    served.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "suspended": true }));
    acme.expect(200, "POST", &format!("/v1/jobs/{cancelled}/cancel"), &json!({}));
    served.project.execute(&format!("UPDATE jobs SET scheduled_at = created_at WHERE id = '{waiting}'"));
    for caller in [&acme, &served.root()] {
        for (method, path, body) in [
            ("POST", "/v1/jobs", json!({ "type": "acme.a" })),
            ("POST", "/v1/jobs/bulk", json!([{ "type": "acme.a" }])),
            ("PUT", "/v1/types/acme.b", returning("2")),
            ("POST", "/v1/types/acme.a/restore", json!({ "version": 1 })),
            ("POST", "/v1/releases", rescheduling("302d")),
            ("POST", "/v1/releases/latest/rollback?tenant=acme", Value::Null),
            ("PUT", "/v1/schedules/acme.more", often("acme.a")),
            ("POST", "/v1/schedules/acme.tick/run", Value::Null),
            ("POST", "/v1/signals", json!({ "id": waiting, "name": "go" })),
            ("PATCH", &format!("/v1/jobs/{waiting}"), json!({ "payload": 1 })),
            ("POST", &format!("/v1/jobs/{cancelled}/retry"), json!({})),
            ("POST", "/v1/jobs/retry", json!({ "filter": { "type": "acme.*" } })),
        ] {
            caller.send(method, path, &body).refusal(409, "suspended", &["`acme` is suspended"]);
        }
    }
    acme.send("POST", "/v1/jobs/retry", &json!({ "all": true })).problem(409, "suspended");
    for command in [
        &["enqueue", "acme.a"][..],
        &["schedule", "run", "acme.tick"],
        &["signal", &waiting, "go"],
        &["edit", &waiting, "--priority", "0"],
        &["retry", "--type", "acme.a", "--status", "cancelled"],
    ] {
        served.project.assert_exit(command, 4, "`acme` is suspended");
    }
    acme.expect(204, "DELETE", &format!("/v1/jobs/{cancelled}"), &Value::Null);

    // The other tenant's schedule shows that time passes.
    let await_ticks = |ticks: i64| {
        let done = || count("type = 'zeta.tick' AND status = 'completed'");
        let target = done() + ticks;
        eventually("the other tenant's jobs", || (done() >= target).then_some(()));
    };
    await_ticks(1);
    let before = count("type = 'acme.tick'");
    await_ticks(2);
    assert_eq!(count("type = 'acme.tick'"), before);
    assert_eq!(acme.get(&format!("/v1/jobs/{waiting}/why"))["reason"], "suspended");

    served.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "suspended": false }));
    served.project.await_status(&waiting, "completed");
    eventually("its schedule", || (count("type = 'acme.tick' AND enqueued_by IS NULL") > before).then_some(()));
}

#[test]
fn the_jobs_of_a_suspended_tenant_expire_by_the_deadline_of_its_plan() {
    let served = start("start_within = '10m'");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &returning("1"));
    served.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "suspended": true }));
    let long_ago = served.project.instant(1_700_000_000_000);
    served.project.execute(&format!(
        "INSERT INTO jobs (id, type, created_at, scheduled_at) VALUES ('late', 'acme.a', {long_ago}, {long_ago})"
    ));
    assert_eq!(served.project.await_status("late", "cancelled")["error"], "expired");
}

#[gate_test]
fn a_new_plan_applies_to_deployed_types_and_a_missing_one_suspends() {
    let served = start("[plans.small]\nmax_result = '1B'");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &with(returning("123"), "settings", json!({ "max_result": "1KiB" })));
    assert_eq!(acme.finish("acme.a")["result"], "123");
    served.root().expect(200, "PUT", "/v1/tenants/acme", &json!({ "plan": "small" }));
    assert!(acme.finish("acme.a")["result"].is_null());

    served.reload(&settings(""));
    acme.send("POST", "/v1/jobs", &json!({ "type": "acme.a" })).refusal(409, "suspended", &["no plan `small`"]);
    let tenant = served.root().get("/v1/tenants/acme");
    assert!(tenant["suspended"] == false && tenant["problem"].is_string(), "{tenant}");
}

#[gate_test]
fn a_daemon_that_is_dedicated_to_a_tenant_decides_its_retention_for_as_long_as_it_runs() {
    let dedicated = start(&keeping("shop.*", "off"));
    dedicated.sign_up("shop");
    dedicated.sign_up("blog");
    dedicated.project.await_count("SELECT count(*) FROM jobs__lifetimes WHERE type = 'shop.*'", 1);
    add_completed(&dedicated.project, &["shop.a", "blog.a"]);

    let _general = join(&dedicated.project, &keeping("*", "1s"));
    dedicated.project.await_count(&old_job("blog.a"), 0);
    assert_eq!(dedicated.project.count(&old_job("shop.a")), 1);

    dedicated.daemon.stop();
    dedicated.project.await_count(&old_job("shop.a"), 0);
}
