//! Schedules that are set over HTTP.

use jobq_harness::{Backend, eventually};
use serde_json::{Value, json};

use super::support::{returning, settings, start};

fn nightly(job_type: &str) -> Value {
    json!({ "type": job_type, "cron": "0 3 * * *", "zone": "Europe/Madrid" })
}

#[test]
fn a_schedule_is_added_changed_and_deleted() {
    let served = start("");
    served.deploy("acme.a", &returning("payload.n"));
    let added = served.acme("PUT", "/v1/schedules/acme.nightly", &nightly("acme.a"));
    assert_eq!((added.status, added.json()["upcoming"].as_array().unwrap().len()), (201, 5));

    let often = json!({ "type": "acme.a", "every": "1s", "payload": { "n": 7 } });
    assert_eq!(served.acme("PUT", "/v1/schedules/acme.nightly", &often).status, 200);
    served.reload(&settings("[schedules.other]\ntype = 'acme.a'\ncron = '0 0 29 2 *'"));
    let completed = "SELECT count(*) FROM jobs WHERE result = '7'";
    eventually("two occurrences", || (served.project.count(completed) >= 2).then_some(()));

    assert_eq!(served.acme("DELETE", "/v1/schedules/acme.nightly", &Value::Null).status, 204);
    served.acme("DELETE", "/v1/schedules/acme.nightly", &Value::Null).problem(404, "not_found");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__schedules"), 1);
}

#[test]
fn a_schedule_stays_within_its_tokens_types_and_its_ceiling() {
    let served = start("max_schedules = 2\n[schedules.'acme.fixed']\ntype = 'acme.a'\ncron = '0 0 29 2 *'");
    served.deploy("acme.a", &returning("1"));
    served.deploy("zeta.a", &returning("1"));
    assert_eq!(served.send_as("zeta", "PUT", "/v1/schedules/zeta.nightly", &nightly("zeta.a").to_string()).status, 201);
    eventually("the configured schedule", || served.read("acme", "/v1/schedules")["schedules"].get(0).cloned());

    for (name, schedule, status, part) in [
        ("acme.one", nightly("zeta.a"), 403, "zeta.a"),
        ("zeta.nightly", nightly("acme.a"), 403, "zeta.nightly"),
        ("acme.one", nightly("acme.typo"), 404, "acme.typo"),
        ("acme.fixed", nightly("acme.a"), 409, "jobq.toml"),
        ("acme.one", json!({ "type": "acme.a", "cron": "61 * * * *" }), 400, "cron"),
        ("acme.one", json!({ "type": "acme.a", "cron": "0 3 * * *", "zone": "Mars/Olympus" }), 400, "Mars/Olympus"),
        ("acme.one", json!({ "type": "acme.a", "every": "1ms" }), 400, "`every` must be from 1s"),
        ("acme.one", json!({ "type": "acme.a" }), 400, "`cron` or `every`"),
        ("acme.one", nightly("acme.a"), 201, ""),
        ("acme.two", nightly("acme.a"), 409, "max_schedules"),
        ("acme.one", nightly("acme.a"), 200, ""),
    ] {
        let response = served.acme("PUT", &format!("/v1/schedules/{name}"), &schedule);
        assert!(response.status == status && response.body.contains(part), "{name} {schedule}: {response:?}");
    }
    served.acme("DELETE", "/v1/schedules/acme.fixed", &Value::Null).problem(409, "wrong_state");
    served.acme("DELETE", "/v1/schedules/zeta.nightly", &Value::Null).problem(403, "forbidden");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__schedules"), 3);
}

#[gate_test]
fn a_schedule_catches_up_on_more_occurrences_than_max_pending_allows_at_once() {
    let served = start("max_pending = 2");
    served.deploy("acme.a", &returning("1"));
    let schedule = json!({ "type": "acme.a", "every": "1d", "missed": "all" });
    assert_eq!(served.acme("PUT", "/v1/schedules/acme.daily", &schedule).status, 201);
    let count = |sql: &str| served.project.count(sql);
    eventually("its next occurrence", || (count("SELECT count(next_at) FROM jobs__schedules") == 1).then_some(()));

    let five_days = if Backend::current() == Backend::Postgres { "interval '5 days'" } else { "5 * 86400000" };
    served.project.execute(&format!("UPDATE jobs__schedules SET next_at = next_at - {five_days}"));
    let completed = "SELECT count(DISTINCT scheduled_at) FROM jobs WHERE status = 'completed'";
    eventually("every occurrence", || (count(completed) >= 5).then_some(()));
}
