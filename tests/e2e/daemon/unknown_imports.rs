//! With `unknown_imports = "trap"`, a plugin loads although it imports functions that jobq doesn't provide.

use crate::project::TestProject;

const SETTINGS: &str = "[defaults]\nmax_attempts = 1
    [jobs.strict]\nplugin = 'p.wasm'
    [jobs.lenient]\nplugin = 'p.wasm'\nunknown_imports = 'trap'";

/// Returns a core module that runs `body`. Like Go programs, it imports one function twice.
fn module(body: &str) -> String {
    format!(
        r#"(module
            (import "env" "callHost" (func $unknown))
            (import "env" "callHost" (func))
            (import "wasi_snapshot_preview1" "sock_open" (func))
            (import "wasi_snapshot_preview1" "sched_yield" (func $yield (result i32)))
            (memory (export "memory") 1)
            (func (export "_start") (drop (call $yield)) {body}))"#
    )
}

/// Returns a component that runs `body`. It imports an unknown interface with a resource of its own and one of WASI's,
/// and an interface of which only one function is unknown.
fn component(body: &str) -> String {
    format!(
        r#"(component $root
            (import "wasi:io/poll@0.2.0" (instance $poll (export "pollable" (type (sub resource)))))
            (alias export $poll "pollable" (type $pollable))
            (import "acme:tools/gears" (instance
                (export "gear" (type $gear (sub resource)))
                (alias outer $root $pollable (type $outer))
                (export "pollable" (type $inner (eq $outer)))
                (export "watch" (func (param "gear" (own $gear)) (result (own $inner))))))
            (import "wasi:random/random@0.2.0" (instance $random
                (export "get-random-u64" (func (result u64)))
                (export "call-host" (func))))
            (core func $known (canon lower (func $random "get-random-u64")))
            (core func $unknown (canon lower (func $random "call-host")))
            (core module $main
                (import "" "known" (func $known (result i64)))
                (import "" "unknown" (func $unknown))
                (func (export "run") (result i32) (drop (call $known)) {body} (i32.const 0)))
            (core instance $main (instantiate $main
                (with "" (instance (export "known" (func $known)) (export "unknown" (func $unknown))))))
            (func $run (result (result)) (canon lift (core func $main "run")))
            (instance $exported (export "run" (func $run)))
            (export "wasi:cli/run@0.2.0" (instance $exported)))"#
    )
}

#[gate_test]
fn only_the_type_with_the_setting_runs_the_plugin() {
    for text in [module(""), component("")] {
        let project = TestProject::new(SETTINGS);
        project.plugin_bytes("p", &wat::parse_str(text).unwrap());
        let daemon = project.daemon();
        assert_eq!(project.jobq(&["enqueue", "lenient", "{}", "--wait=5m"]).code, 0, "{}", daemon.log());
        let row = project.await_plugin("strict", "broken");
        assert!(row["reason"].as_str().unwrap().contains(r#"set `unknown_imports = "trap"`"#), "{row}");
        daemon.stop();

        // The code is cached by now, which must not get it past the check.
        project.assert_exit(&["plugin", "run", "plugins/p.wasm", "--type", "lenient"], 0, "");
        project.assert_exit(&["plugin", "run", "plugins/p.wasm", "--type", "strict"], 5, "does not provide");
        let check = project.jobq(&["check"]).stdout;
        assert!(check.contains("of type `strict`") && !check.contains("of type `lenient`"), "{check}");
    }
}

#[test]
fn calling_an_unknown_import_traps_with_its_name() {
    for (text, expected) in [
        (module("(call $unknown)"), "it called `callHost` of `env`, which this host does not provide"),
        (component("(call $unknown)"), "it called `call-host` of `wasi:random/random@0.2.0`, which"),
    ] {
        let project = TestProject::new(SETTINGS);
        project.plugin_bytes("p", &wat::parse_str(text).unwrap());
        let output = project.jobq(&["plugin", "run", "plugins/p.wasm", "--type", "lenient"]);
        assert!(output.stderr.contains("trapped") && output.stderr.contains(expected), "{output:?}");
    }
}

#[test]
fn an_import_that_is_not_a_function_is_still_refused_and_the_setting_is_not_suggested() {
    for text in [
        r#"(module (import "env" "memory" (memory 1)) (func (export "_start")))"#,
        r#"(component (import "code" (core module)))"#,
    ] {
        let project = TestProject::new(SETTINGS);
        project.plugin_bytes("p", &wat::parse_str(text).unwrap());
        let stderr = project.jobq(&["plugin", "run", "plugins/p.wasm", "--type", "lenient"]).stderr;
        assert!(stderr.contains("does not provide") && !stderr.contains("unknown_imports"), "{stderr}");
    }
}

/// Returns a component that runs `body`, and imports `function` of `interface` beside a function that exists.
fn needing(interface: &str, function: &str, body: &str) -> Vec<u8> {
    let text = format!(
        r#"(component
            (import "{interface}" (instance $removed (export "{function}" (func))))
            (import "jobq:handler/context@0.1.1" (instance $context (export "is-cancelled" (func (result bool)))))
            (core func $removed (canon lower (func $removed "{function}")))
            (core func $known (canon lower (func $context "is-cancelled")))
            (core module $main
                (import "" "removed" (func $removed))
                (import "" "known" (func $known (result i32)))
                (func (export "run") (result i32) {body} (call $known)))
            (core instance $main (instantiate $main
                (with "" (instance (export "known" (func $known)) (export "removed" (func $removed))))))
            (func $run (result (result)) (canon lift (core func $main "run")))
            (instance $exported (export "run" (func $run)))
            (export "wasi:cli/run@0.2.0" (instance $exported)))"#
    );
    wat::parse_str(text).unwrap()
}

#[gate_test]
fn a_component_that_needs_a_removed_function_is_told_to_rebuild() {
    let remedy = "rebuild it with the SDK or the wit/ of this jobq";
    for (interface, function) in [("jobq:handler/queue@0.1.1", "enqueue-with"), ("jobq:handler/steps@0.1.0", "begin")] {
        let project = TestProject::new(SETTINGS);
        let run = |job_type| project.jobq(&["plugin", "run", "plugins/p.wasm", "--type", job_type]);
        let import = format!("`{function}` of `{interface}`");

        project.plugin_bytes("p", &needing(interface, function, ""));
        let refused = run("strict");
        assert!(
            refused.code == 5 && refused.stderr.contains(remedy) && refused.stderr.contains(&import),
            "{refused:?}"
        );
        assert_eq!(run("lenient").code, 0);

        project.plugin_bytes("p", &needing(interface, function, "(call $removed)"));
        let trapped = run("lenient").stderr;
        assert!(trapped.contains(&format!("it called {import}")) && trapped.contains(remedy), "{trapped}");
    }
}

#[test]
fn an_unknown_import_that_can_take_too_many_flags_is_refused() {
    let text = r#"(component (import "acme:tools/gears" (instance
        (type $local (flags "a"))
        (export "f" (type $f (eq $local)))
        (export "turn" (func (param "all" (list $f)))))))"#;
    let project = TestProject::new(SETTINGS);
    project.plugin_bytes("p", &wat::parse_str(text).unwrap());
    project.assert_exit(&["plugin", "run", "plugins/p.wasm", "--type", "lenient"], 5, "many `flags`");
}
