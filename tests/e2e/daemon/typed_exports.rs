//! Functions that their own WIT describes, as job types.

use crate::project::TestProject;

const SETTINGS: &str = "[jobs.add]\nplugin = 'math.wasm'\nexport = 'acme:math/ops#add'
    [jobs.negate]\nplugin = 'math.wasm'\nexport = 'negate'";

/// Returns a component whose `add` runs `instruction`, and whose other function has the name `second`.
fn math(instruction: &str, second: &str) -> Vec<u8> {
    let text = format!(
        r#"(component
            (core module $m
                (func (export "add") (param i64 i64) (result i64) ({instruction} (local.get 0) (local.get 1)))
                (func (export "negate") (param i32) (result i32) (i32.sub (i32.const 0) (local.get 0))))
            (core instance $i (instantiate $m))
            (func $add (param "a" u64) (param "b" u64) (result u64) (canon lift (core func $i "add")))
            (func $negate (param "n" s32) (result s32) (canon lift (core func $i "negate")))
            (instance $ops (export "add" (func $add)) (export "{second}" (func $negate)))
            (export "acme:math/ops@1.0.0" (instance $ops)))"#
    );
    wat::parse_str(text).unwrap()
}

fn result(project: &TestProject, job_type: &str, payload: &str) -> String {
    project.jobq(&["enqueue", job_type, payload, "--wait=5m"]).stdout.trim().to_owned()
}

#[gate_test]
fn one_file_serves_a_type_for_each_function_and_is_reloaded_for_those_that_remain() {
    let project = TestProject::new(SETTINGS);
    project.plugin_bytes("math", &math("i64.add", "negate"));
    let inspect = project.jobq(&["plugin", "inspect", "plugins/math.wasm"]);
    assert!(inspect.code == 0 && inspect.stdout.contains("calls       acme:math/ops@1.0.0#add"), "{inspect:?}");
    let daemon = project.daemon();
    assert_eq!(result(&project, "add", r#"{"a": 9007199254740993, "b": 2}"#), r#""9007199254740995""#);
    assert_eq!(result(&project, "negate", r#"{"n": 4}"#), "-4");

    let error = project.await_death(&project.enqueue("negate", r#"{"n": "4"}"#, &[]));
    assert!(error.contains(r#"`payload.n` is "4", but must be an `s32`"#), "{error}");

    project.plugin_bytes("math", &math("i64.mul", "renamed"));
    jobq_harness::eventually("the new version", || {
        (result(&project, "add", r#"{"a": 3, "b": 4}"#) == "12").then_some(())
    });
    jobq_harness::eventually("the refusal", || daemon.log().contains("doesn't export `negate`").then_some(()));
    assert_eq!(result(&project, "negate", r#"{"n": 5}"#), "-5");
    assert!(project.jobq(&["check"]).stdout.contains("`-- cannot be called"));
}

#[test]
fn the_commands_list_the_functions_if_the_type_names_none() {
    let project = TestProject::new("");
    project.plugin_bytes("math", &math("i64.add", "negate"));
    let choices = "`acme:math/ops@1.0.0#add`, `acme:math/ops@1.0.0#negate`";
    // The file is refused before it is compiled at first, and later while its cached code is linked.
    for _ in 0..2 {
        project.assert_exit(&["plugin", "run", "plugins/math.wasm"], 5, choices);
        let inspect = project.jobq(&["plugin", "inspect", "plugins/math.wasm"]);
        let described = "acme:math/ops@1.0.0#negate: func(n: s32) -> s32\n  example: {\"n\":1}";
        assert!(inspect.stdout.contains(described) && inspect.stderr.contains(choices), "{inspect:?}");
    }
    assert!(project.jobq(&["check"]).stdout.contains("set `export`"));

    let run = project.jobq(&["plugin", "run", "plugins/math.wasm", r#"{"n": 1}"#, "--export", "negate"]);
    assert_eq!(run.stdout.trim(), "-1", "{run:?}");
}

#[test]
fn a_function_that_cannot_be_called_is_refused_without_compiling_the_code() {
    let text = r#"(component
        (core module $m (func (export "f") (param i32)))
        (core instance $i (instantiate $m))
        (func (export "f") (param "bytes" (stream u8)) (canon lift (core func $i "f"))))"#;
    let project = TestProject::new("");
    project.plugin_bytes("streams", &wat::parse_str(text).unwrap());
    project.assert_exit(&["plugin", "run", "plugins/streams.wasm"], 5, "its signature has a stream");
    let inspect = project.jobq(&["plugin", "inspect", "plugins/streams.wasm", "-o", "json"]);
    assert!(inspect.stdout.contains(r#""cached": false"#), "{inspect:?}");
}

#[test]
fn export_is_refused_for_a_script() {
    let project = TestProject::new("[jobs.hello]\nexport = 'greet'");
    std::fs::write(project.path("plugins/hello.js"), "export default () => 1").unwrap();
    project.assert_exit(&["plugin", "run", "plugins/hello.js"], 5, "remove `export`");
}

#[test]
fn a_schedule_or_a_waiting_job_that_cannot_fit_is_reported_before_it_runs() {
    let schedule = "[schedules.nightly]\ntype = 'negate'\nevery = '24h'\npayload = { number = 1 }";
    let project = TestProject::new(&format!("{SETTINGS}\n{schedule}"));
    project.plugin_bytes("math", &math("i64.add", "negate"));
    let check = project.jobq(&["check"]);
    assert!(check.code == 5 && check.stdout.contains("every job of the schedule `nightly` would be dead"), "{check:?}");
    project.enqueue("add", r#"{"a": 1}"#, &["--in", "1h"]);
    let served = crate::server::client::Served::start(project);
    jobq_harness::eventually("the warning", || {
        served.daemon.log().contains("1 of the waiting jobs of `add`").then_some(())
    });
    let set = served.with_json("PUT", "/v1/schedules/hourly", r#"{"type": "negate", "every": "1h"}"#);
    assert!(set.status == 400 && set.body.contains("doesn't fit `negate`"), "{set:?}");
    assert_eq!(result(&served.project, "negate", r#"{"n": 2.0}"#), "-2");
}
