//! What a tenant can and can't do with releases.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::support::start;
use crate::deployments::support::{returning, wasm, with};
use crate::project::guest_digest;

fn by_digest(job_type: &str, digest: &str) -> Value {
    json!({ "types": { job_type: { "language": "wasm", "code_sha256": digest } } })
}

#[gate_test]
fn the_digest_of_another_owners_code_is_unknown() {
    let served = start("wasm = true\n[jobs.'ops.*']");
    let acme = served.sign_up("acme");
    let zeta = served.sign_up("zeta");
    zeta.deploy("zeta.a", &wasm("version_one"));
    served.root().deploy("ops.a", &wasm("version_two"));

    let answer = |method, path, body: &Value, digest: &str| {
        let response = acme.send(method, path, body);
        (response.status, response.body.replace(digest, "DIGEST"))
    };
    let answers = [guest_digest("version_one"), guest_digest("version_two"), "0".repeat(64)].map(|digest| {
        let release = by_digest("acme.a", &digest);
        [
            answer("POST", "/v1/releases", &release, &digest),
            answer("POST", "/v1/releases?dry_run=true", &release, &digest),
            answer("PUT", "/v1/types/acme.a", &release["types"]["acme.a"], &digest),
        ]
    });
    assert!(answers[0].iter().all(|(status, _)| *status == 409), "{answers:?}");
    assert_eq!([&answers[0], &answers[1]], [&answers[2]; 2]);

    // The owner is that of the type, and not that of the token.
    served.root().expect(409, "POST", "/v1/releases", &by_digest("acme.a", &guest_digest("version_one")));
    zeta.expect(201, "POST", "/v1/releases", &by_digest("zeta.b", &guest_digest("version_one")));
}

#[test]
fn other_code_cannot_be_stored_under_a_digest() {
    let served = start("wasm = true");
    let acme = served.sign_up("acme");
    let release = with(by_digest("acme.a", &guest_digest("version_one")), "code", json!([STANDARD.encode("other")]));
    assert!(acme.send("POST", "/v1/releases", &release).status >= 400);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__code"), 0);
}

#[gate_test]
fn a_tenant_neither_sees_nor_changes_the_releases_of_others() {
    let served = start("wasm = true\n[jobs.'ops.*']");
    let acme = served.sign_up("acme");
    let zeta = served.sign_up("zeta");
    zeta.deploy("zeta.a", &wasm("version_one"));
    served.root().deploy("ops.a", &wasm("version_one"));
    assert_eq!(acme.get("/v1/releases")["releases"], json!([]));

    let schedule = |job_type| json!({ "type": job_type, "every": "1d" });
    let own = json!({ "acme.a": returning("1") });
    for (method, path, body) in [
        ("GET", "/v1/types/zeta.a/code", Value::Null),
        ("GET", "/v1/types/ops.a/code", Value::Null),
        ("POST", "/v1/releases/1/rollback", Value::Null),
        ("POST", "/v1/releases/latest/rollback", Value::Null),
        ("POST", "/v1/releases/1/rollback?tenant=zeta", Value::Null),
        ("POST", "/v1/releases", json!({ "types": { "acme.a": returning("1"), "zeta.a": returning("1") } })),
        ("POST", "/v1/releases", json!({ "types": own, "schedules": { "zeta.s": schedule("acme.a") } })),
        ("POST", "/v1/releases", json!({ "types": own, "schedules": { "acme.s": schedule("zeta.a") } })),
    ] {
        let response = acme.send(method, path, &body);
        assert!(matches!(response.status, 403 | 404), "{path} {body}: {response:?}");
    }
    let [existing, missing] =
        ["zeta", "nobody"].map(|name| acme.send("GET", &format!("/v1/releases?tenant={name}"), &Value::Null));
    assert_eq!(existing.body.replace("zeta", "nobody"), missing.body);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs__releases"), 2);

    served.root().expect(200, "POST", "/v1/releases/latest/rollback?tenant=zeta", &Value::Null);
    assert_eq!(zeta.get("/v1/deployments")["deployments"], json!([]));
}

#[test]
fn a_tenant_has_neither_directories_nor_external_types() {
    let served = start("wasm = true");
    let acme = served.sign_up("acme");
    for (deployment, key) in [
        (json!({ "settings": { "handler": "external" } }), "handler"),
        (with(returning("1"), "settings", json!({ "dirs": [{ "guest": "/data" }] })), "dirs"),
    ] {
        for caller in [&acme, &served.root()] {
            let refused = caller.send("POST", "/v1/releases", &json!({ "types": { "acme.a": deployment } }));
            assert!(refused.status >= 400 && refused.body.contains(key), "{refused:?}");
        }
    }
}

#[gate_test]
fn an_erasure_deletes_the_code_and_the_releases_of_its_tenant_only() {
    let served = start("wasm = true");
    for name in ["acme", "zeta"] {
        served.sign_up(name).deploy(&format!("{name}.a"), &wasm("version_one"));
    }
    assert!(served.root().send("DELETE", "/v1/tenants/acme", &Value::Null).status < 300);
    for table in ["jobs__code", "jobs__releases"] {
        assert_eq!(served.project.count(&format!("SELECT count(*) FROM {table} WHERE owner = 'acme'")), 0);
        assert_eq!(served.project.count(&format!("SELECT count(*) FROM {table}")), 1);
    }
}
