//! A starting daemon isn't ready until its handlers have loaded, and no handler makes it unready afterwards.

use std::fs;

use jobq_harness::eventually;

use super::client::Served;
use crate::project::TestProject;

impl Served {
    /// Waits until `/readyz` responds with a text that contains `text`.
    pub(crate) fn await_readyz(&self, text: &str) {
        eventually(&format!("/readyz to say {text:?}"), || {
            self.send("GET", "/readyz", &[], "").body.contains(text).then_some(())
        });
    }
}

const NOT_IN_SERVICE: &str = "a handler isn't in service";

#[gate_test]
fn a_bad_release_is_not_ready_but_runs_what_it_can() {
    for (settings, reason) in [
        ("[jobs.bad]\nplugin = 'junk.wasm'", "has a file that doesn't load"),
        ("[jobs.bad]", "has no file"),
        ("[worker]\ntypes = ['good', 'bad']", "has no file"),
        ("[jobs.bad]\nplugin = 'echo.wasm'\nsecrets = { KEY = { env = 'UNSET' } }", "has a problem in its settings"),
    ] {
        let project = TestProject::new(settings);
        project.plugin("good", "echo").plugin("echo", "echo");
        if settings.contains("junk") {
            project.plugin_bytes("junk", b"not a plugin");
        }
        let mut served = Served::start(project);
        served.daemon.await_any_line(&format!("not ready: type `bad` {reason}"));
        let id = served.post("/v1/jobs", r#"{"type": "good"}"#).json()["id"].as_str().unwrap().to_owned();
        served.project.await_status(&id, "completed");
        served.await_readyz(NOT_IN_SERVICE);
        assert_eq!(served.health().code, 1);
    }
}

#[test]
fn external_paused_and_other_daemons_types_do_not_count() {
    let settings = "[worker]\ntypes = ['paused', 'remote', 'acme.a']\n\
                    [jobs.paused]\n[jobs.elsewhere]\n[jobs.remote]\nhandler = 'external'\n[jobs.'acme.*']\n";
    let served = Served::with(settings, &[]);
    served.await_readyz(NOT_IN_SERVICE);
    assert_eq!(served.project.jobq(&["pause", "paused"]).code, 0);
    served.await_readyz("ok");
}

#[test]
fn a_daemon_becomes_ready_once_its_handler_is_fixed_and_then_stays_ready() {
    let served = Served::with("[jobs.a]", &[]);
    served.await_readyz(NOT_IN_SERVICE);
    served.project.plugin("a", "echo");
    served.await_readyz("ok");

    fs::remove_file(served.project.path("plugins/a.wasm")).unwrap();
    served.project.plugin_bytes("b", b"not a plugin");
    served.project.await_plugin("a", "missing");
    served.project.await_plugin("b", "broken");
    assert_eq!(served.health().code, 0);
}
