//! A release is stored completely or not at all, whenever `jobq deploy` or the daemon is killed (I38).

use std::process::{Child, Stdio};
use std::time::Duration;

use jobq_harness::eventually;
use serde_json::json;

use super::support::{KEY, serve, settings, wasm};
use crate::project::TestProject;
use crate::server::client::Served;

const PROJECT: &str = "[jobs.'acme.a']\nplugin = 'shared.wasm'\n[jobs.'acme.b']\nplugin = 'shared.wasm'\n\
                       [jobs.'acme.worker']\nhandler = 'external'\nrate = '1/1s'\n\
                       [schedules.'acme.nightly']\ntype = 'acme.a'\ncron = '0 3 1 1 *'\n";

/// Each table that a release writes to, in that order, with a condition for the row at which to stop.
const STAGES: [(&str, &str); 5] = [
    ("jobs__code", "true"),
    ("jobs__deployments", "NEW.type = 'acme.b'"),
    ("jobs__types", "true"),
    ("jobs__schedules", "true"),
    ("jobs__releases", "true"),
];

const NOTHING: [i64; 5] = [0; 5];
const EVERYTHING: [i64; 5] = [1, 3, 1, 1, 1];

fn stored(queue: &TestProject) -> [i64; 5] {
    STAGES.map(|(table, _)| queue.count(&format!("SELECT count(*) FROM {table}")))
}

fn start() -> Served {
    serve(TestProject::new(&settings("")), KEY)
}

fn laptop() -> TestProject {
    let project = TestProject::at(None, PROJECT);
    project.plugin("shared", "version_one");
    project
}

fn begin_deploy(served: &Served, laptop: &TestProject) -> Child {
    served.remote_command(laptop, &["deploy"]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
}

/// Makes the transaction that inserts such a row hang, until its connection ends.
fn hang_at(queue: &TestProject, (table, condition): (&str, &str)) {
    let trigger = format!("CREATE TRIGGER hang BEFORE INSERT ON {table} FOR EACH ROW WHEN ({condition})");
    queue.execute(&if queue.server.is_some() {
        format!(
            "CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS \
             'BEGIN PERFORM pg_advisory_xact_lock(hashtext(TG_TABLE_SCHEMA), 0), pg_sleep(600); RETURN NEW; END'; \
             {trigger} EXECUTE FUNCTION hang()"
        )
    } else {
        format!("{trigger} BEGIN SELECT count(*) FROM (WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT i FROM n); END")
    });
}

/// Returns SQL that selects the sessions that hang in the trigger.
fn hanging(schema: &str) -> String {
    format!("FROM pg_locks WHERE locktype = 'advisory' AND classid = hashtext('{schema}')::oid AND objid = 0")
}

fn await_hang(queue: &TestProject) {
    eventually("the transaction to hang", || {
        let hangs = if let Some(server) = &queue.server {
            queue.count(&format!("SELECT count(*) {}", hanging(&server.schema))) > 0
        } else {
            let connection = queue.sql();
            connection.busy_timeout(Duration::from_millis(500)).unwrap();
            connection.execute_batch("BEGIN IMMEDIATE").is_err()
        };
        hangs.then_some(())
    });
}

fn remove_hang(queue: &TestProject) {
    match &queue.server {
        // A server that is asleep doesn't notice that its client is gone.
        Some(server) => queue.execute(&format!(
            "SELECT pg_terminate_backend(pid) {}; DROP FUNCTION hang CASCADE",
            hanging(&server.schema)
        )),
        None => queue.execute("DROP TRIGGER hang"),
    }
}

#[gate_test]
fn a_daemon_that_is_killed_at_any_write_stores_nothing() {
    let laptop = laptop();
    let mut served = start();
    for stage in STAGES {
        hang_at(&served.project, stage);
        let mut deploy = begin_deploy(&served, &laptop);
        await_hang(&served.project);
        assert_eq!(stored(&served.project), NOTHING, "{stage:?}");

        let Served { project, daemon, .. } = served;
        daemon.kill();
        assert_eq!(deploy.wait().unwrap().code(), Some(1), "{stage:?}");
        remove_hang(&project);
        assert_eq!(stored(&project), NOTHING, "{stage:?}");
        served = serve(project, KEY);
    }

    assert!(begin_deploy(&served, &laptop).wait().unwrap().success());
    served.daemon.kill();
    assert_eq!(stored(&served.project), EVERYTHING);
    assert_eq!(serve(served.project, KEY).result("acme.b"), "version one");
}

#[test]
fn a_client_that_disconnects_at_any_point_leaves_all_of_its_release_or_nothing() {
    let served = start();
    let release = json!({
        "types": {
            "acme.a": wasm("version_one"),
            "acme.b": wasm("version_one"),
            "acme.worker": { "settings": { "handler": "external", "rate": "1/1s" } },
        },
        "schedules": { "acme.nightly": { "type": "acme.a", "cron": "0 3 1 1 *" } },
    });
    let body = release.to_string();
    drop(served.begin("acme", "POST /v1/releases", &body[..body.len() - 1], 1));
    assert_eq!(stored(&served.project), NOTHING);

    // One statement sees one state, whatever the daemon has done with the request by then.
    let counts = STAGES.map(|(table, _)| format!("(SELECT count(*) FROM {table})"));
    let total = format!("SELECT {}", counts.join(" + "));
    let is_stored = || {
        let rows = served.project.count(&total);
        assert!(rows == 0 || rows == EVERYTHING.iter().sum::<i64>(), "{rows}");
        rows > 0
    };
    // The daemon is still compiling this client's code, or about to, when it disconnects.
    drop(served.begin("acme", "POST /v1/releases", &body, 0));
    let client = served.begin("acme", "POST /v1/releases", &body, 0);
    eventually("the release to be stored", || is_stored().then_some(()));
    drop(client);

    // The client hasn't learnt the outcome, so it sends the release again.
    assert_eq!(served.acme("POST", "/v1/releases", &release).json()["release"], json!(null));
    assert_eq!(stored(&served.project), EVERYTHING);
}
