//! Erasing a tenant leaves nothing but its usage.

use crate::server::client::finish;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use jobq_harness::{Backend, TIMEOUT, eventually};
use serde_json::{Value, json};

use super::support::{Caller, join, settings, start};
use crate::deployments::support::{KEY, returning, serve, with};
use crate::project::TestProject;
use crate::server::client::Served;

/// Everything that the tenant stores contains this, and nothing else does.
const MARKER: &str = "zqxmarker";

const HOOK: &str = "enqueue = ['self.*']\n[hooks.oncall]\nurl = 'http://127.0.0.1:9/'\non = ['dead']\n\
                    [jobs.webhook]\nhttp = ['http://127.0.0.1:9']";

/// Returns whether the database contains `text`. On SQLite, that includes its free pages and its log.
fn database_contains(project: &TestProject, text: &str) -> bool {
    if Backend::current() == Backend::Postgres {
        let rows = "query_to_xml(format('SELECT dumped::text FROM %I AS dumped', table_name), true, true, '')::text";
        let tables = "information_schema.tables WHERE table_schema = current_schema()";
        let hex = hex::encode(text);
        return project.count(&format!("SELECT count(*) FROM {tables} AND {rows} ~ '{text}|{hex}'")) > 0;
    }
    ["jobq.db", "jobq.db-wal"].iter().any(|name| {
        let bytes = fs::read(project.path(name)).unwrap_or_default();
        bytes.windows(text.len()).any(|window| window == text.as_bytes())
    })
}

/// Gives a tenant some of everything that it can store, and a running job.
fn fill(acme: &Caller<'_>) {
    let project = &acme.served.project;
    let source = format!(
        "export async function handle(payload, ctx) {{
           console.log('{MARKER}')
           await ctx.step('{MARKER}', () => '{MARKER}')
           if (payload.then === 'throw') throw new Error('{MARKER}')
           if (payload.then === 'hang') await ctx.step('hang', () => new Promise((resolve) => setTimeout(resolve, 1e6)))
           return '{MARKER}'
         }}"
    );
    let settings = json!({ "env": { "NOTE": MARKER }, "timeout": "1h" });
    let secrets = json!({ MARKER: "a secret value" });
    acme.deploy("acme.a", &json!({ "language": "js", "source": source, "settings": settings, "secrets": secrets }));
    let job = |then: &str| {
        let key = format!("{MARKER}-{then}");
        let payload = json!({ "then": then, "note": MARKER });
        json!({ "type": "acme.a", "payload": payload, "key": key, "group": MARKER, "tags": { "note": MARKER } })
    };
    project.await_status(&acme.enqueue(&job("return")), "completed");
    project.await_status(&acme.enqueue(&job("throw")), "dead");
    eventually("an alert", || (project.count("SELECT count(*) FROM jobs WHERE type = 'webhook'") == 1).then_some(()));

    let later = acme.enqueue(&with(job("wait"), "in", json!("1h")));
    acme.expect(200, "POST", "/v1/signals", &json!({ "id": later, "name": MARKER, "value": MARKER }));
    let schedule = json!({ "type": "acme.a", "every": "1d", "payload": MARKER });
    acme.expect(201, "PUT", &format!("/v1/schedules/acme.{MARKER}"), &schedule);
    acme.deploy("acme.paused", &returning("1"));
    acme.expect(200, "POST", "/v1/types/acme.paused/pause", &json!({ "reason": MARKER }));
    acme.served.root().deploy(&format!("acme.{MARKER}"), &returning("1"));

    project.await_status(&acme.enqueue(&job("hang")), "running");
}

fn start_with_hook() -> Served {
    let served = start(&format!("timeout = '1h'\n{HOOK}"));
    eventually("the hook", || (served.project.count("SELECT count(*) FROM jobs__hooks") == 1).then_some(()));
    served
}

#[gate_test]
fn nothing_but_usage_remains() {
    let served = start_with_hook();
    let acme = served.sign_up("acme");
    let zeta = served.sign_up("zeta");
    zeta.deploy("zeta.a", &returning("1"));
    fill(&acme);
    assert!(database_contains(&served.project, MARKER));

    served.root().expect(204, "DELETE", "/v1/tenants/acme", &Value::Null);
    assert!(!database_contains(&served.project, MARKER));
    assert_eq!(served.root().usage("attempts"), 3.0);
    acme.send("GET", "/v1/jobs", &Value::Null).problem(401, "unauthorized");
    served.root().send("DELETE", "/v1/tenants/acme", &Value::Null).problem(404, "not_found");
    assert_eq!(zeta.finish("zeta.a")["status"], "completed");
    assert_eq!(served.sign_up("acme").get("/v1/deployments")["deployments"], json!([]));
}

#[gate_test]
fn another_daemon_finishes_an_erasure_after_a_crash() {
    let served = start_with_hook();
    fill(&served.sign_up("acme"));
    let Served { project, daemon, .. } = served;
    daemon.kill();
    // This is the first transaction of an erasure.
    project.execute("UPDATE jobs__tenants SET erasing = true, revision = revision + 1");

    let _other = join(&project, "");
    eventually("the erasure", || (!database_contains(&project, MARKER)).then_some(()));
    let tenants = "SELECT count(*) FROM jobs__tenants WHERE name <> ''";
    eventually("the tenant to go", || (project.count(tenants) == 0).then_some(()));
}

#[test]
fn a_request_that_began_before_an_erasure_adds_no_job_after_it() {
    let served = start("");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &returning("1"));
    let mut request = served.begin(&acme.token, "POST /v1/jobs?force=true", r#"{"type": "acme.a""#, 1);
    served.root().expect(204, "DELETE", "/v1/tenants/acme", &Value::Null);
    _ = request.write_all(b"}");

    assert!(finish(&request, "POST /v1/jobs") >= 400);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 0);
}

#[test]
fn a_job_that_a_foreign_key_protects_is_reported_and_keeps_the_name_taken() {
    let served = start("");
    let acme = served.sign_up("acme");
    acme.deploy("acme.a", &returning("1"));
    acme.finish("acme.a");
    served
        .project
        .execute("CREATE TABLE orders (job bigint REFERENCES jobs (seq)); INSERT INTO orders SELECT seq FROM jobs");

    let root = served.root();
    root.send("DELETE", "/v1/tenants/acme", &Value::Null).refusal(409, "wrong_state", &["refuses to delete"]);
    root.send("PUT", "/v1/tenants/acme", &json!({ "plan": "free" })).refusal(409, "wrong_state", &["being erased"]);
    served.project.execute("DELETE FROM orders");
    let status = root.send("DELETE", "/v1/tenants/acme", &Value::Null).status;
    assert!(matches!(status, 204 | 404), "{status}");
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 0);
}

#[test]
fn an_idle_instance_is_dropped_with_its_connections() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let served = serve(TestProject::new(&settings(&format!("tcp = ['127.0.0.1:{port}']"))), KEY);
    let acme = served.sign_up("acme");
    let source = format!(
        "import net from 'node:net'
         export const handle = () => new Promise((resolve) => {{
           globalThis.socket = net.connect({port}, '127.0.0.1', resolve)
         }})"
    );
    acme.deploy("acme.a", &json!({ "language": "js", "source": source, "settings": { "reuse": true } }));
    assert_eq!(acme.finish("acme.a")["status"], "completed");
    let (mut connection, _) = listener.accept().unwrap();
    connection.set_read_timeout(Some(TIMEOUT)).unwrap();

    served.root().expect(204, "DELETE", "/v1/tenants/acme", &Value::Null);
    assert_eq!(connection.read(&mut [0]).unwrap(), 0);
    let metrics = served.root().send("GET", "/metrics", &Value::Null).body;
    assert!(metrics.contains(r#"reason="replaced"} 1"#), "{metrics}");
}
