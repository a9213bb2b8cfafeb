//! Every kind of file that is refused, and the message about it.

use std::assert_matches;

use jobq_sandbox::{Kind, LoadError, Metering};

use super::support::{file, handler, handler_doing, load};

fn refusal(wasm: &[u8]) -> String {
    match load(wasm, Metering::Time) {
        Ok(plugin) => panic!("it loads: {plugin:?}"),
        Err(error) => error.to_string(),
    }
}

fn component(text: &str) -> Vec<u8> {
    wat::parse_str(text).expect("the text of a component")
}

#[test]
fn an_empty_file_is_refused() {
    assert_eq!(refusal(b""), "the file is empty");
}

#[test]
fn a_truncated_file_is_refused() {
    let whole = file("echo");
    let program = component(r#"(module (memory 1) (func (export "_start")) (data (i32.const 0) "some data"))"#);
    for part in [
        &b"\0as"[..],
        b"\0asm",
        &whole[..9],
        &whole[..100],
        &whole[..whole.len() / 2],
        &whole[..whole.len() - 1],
        &program[..program.len() - 3],
    ] {
        assert_eq!(
            refusal(part),
            "the file ends unexpectedly: it was truncated, or is still being written",
            "{}",
            part.len()
        );
    }
}

#[test]
fn text_is_refused() {
    assert_eq!(
        refusal(b"#!/bin/sh\nexec jobq\n"),
        "this is text, not WebAssembly; it starts with \"#!/bin/sh\\nexec j\""
    );
    assert_eq!(
        refusal(b"  (module)"),
        "convert it with `wasm-tools parse IN.wat -o OUT.wasm`, because it is WebAssembly in text format"
    );
}

#[test]
fn native_code_is_refused() {
    let expected = "this is native code, not WebAssembly; programs and `.cwasm` files are never loaded, only the `.wasm` they were built from";
    let this_test = std::fs::read(std::env::current_exe().expect("a path")).expect("this test");
    assert_eq!(refusal(&this_test), expected);
    let engine = super::support::SANDBOX.engine(Metering::Time).expect("an engine");
    assert_eq!(refusal(&engine.precompile_component(&component("(component)")).expect("it compiles")), expected);
}

#[test]
fn other_bytes_are_refused() {
    assert_eq!(refusal(b"\x1f\x8b\x08\0\xff"), "this is not WebAssembly; it starts with the bytes 1f8b0800ff");
}

#[test]
fn invalid_code_is_refused() {
    let wasm = component(
        r#"(module (memory (export "memory") 1) (func (export "_start") (drop (i32.add (i32.const 1) (i64.const 1)))))"#,
    );
    let expected = refusal(&wasm);
    assert!(
        expected.starts_with("this is not valid WebAssembly, or uses a feature this host does not have: "),
        "{expected}"
    );
}

#[test]
fn a_module_without_an_entry_point_is_refused() {
    let expected = refusal(&component(r#"(module (func (export "run")))"#));
    assert!(expected.starts_with("use its WASI command-line build"), "{expected}");
}

#[test]
fn a_program_that_is_a_core_module_gets_nothing_but_preview_1() {
    let start = r#"(func (export "_start"))"#;
    let of = |fields: &str| refusal(&component(&format!("(module {fields})")));
    let expected = of(&format!(r#"(import "engine" "render" (func)) {start}"#));
    assert!(expected.starts_with("build it as a WASI program"), "{expected}");
    assert!(expected.contains("It imports `render` of `engine`, which this host does not provide"), "{expected}");
    let expected = of(&format!(r#"(import "wasi_snapshot_preview1" "fd_teleport" (func)) {start}"#));
    assert!(expected.contains("It imports `fd_teleport` of `wasi_snapshot_preview1`, which this host"), "{expected}");
    let expected =
        of(&format!(r#"(import "wasi_snapshot_preview1" "fd_write" (func)) (memory (export "memory") 1) {start}"#));
    assert!(expected.contains("It imports `fd_write` with a different type than in WASI preview 1: "), "{expected}");
    let yields = r#"(import "wasi_snapshot_preview1" "sched_yield" (func (result i32)))"#;
    for memory in ["", "(memory 1)", r#"(func (export "memory"))"#] {
        let expected = of(&format!("{yields} {memory} {start}"));
        assert!(expected.starts_with("export its memory as `memory`"), "{expected}");
    }
    for start in [r#"(func (export "_start") (param i32))"#, r#"(memory (export "_start") 1)"#] {
        assert!(of(start).starts_with("its export `_start` is not a function without parameters and results"));
    }
}

#[test]
fn a_program_that_is_a_core_module_has_the_limits_of_others() {
    let of = |fields: &str| refusal(&component(&format!(r#"(module {fields} (func (export "_start")))"#)));
    assert!(of("(memory 6000)").starts_with("it needs 375.0 MiB of memory to start"));
    assert!(of(&"(memory 1)".repeat(17)).contains("it has 17 memories"));
    assert!(of("(table 1000001 funcref)").contains("add `max_table_elements = 1000001`"));
}

#[test]
fn a_module_for_another_host_is_refused_with_advice() {
    let threads = r#"(import "env" "memory" (memory 1 1 shared)) (import "wasi" "thread-spawn" (func))"#;
    for (imports, names, cause) in [
        (threads, "`memory` of `env`; `thread-spawn` of `wasi`", "has no threads"),
        (r#"(import "env" "b" (func)) (import "env" "a" (func))"#, "`a`, `b` of `env`", "gets only WASI preview 1"),
        (r#"(import "env" "emscripten_resize_heap" (func))"#, "`emscripten_resize_heap` of `env`", "Emscripten"),
        (r#"(import "env" "napi_call_function" (func))"#, "`napi_call_function` of `env`", "Node-API"),
        (r#"(import "env" "abort" (func))"#, "`abort` of `env`", "wasi-shim"),
        (r#"(import "./a_bg.js" "__wbg_new" (func))"#, "`__wbg_new` of `./a_bg.js`", "wasm-bindgen"),
        (r#"(import "gojs" "f" (func))"#, "`f` of `gojs`", "`GOOS=wasip1`"),
        (r#"(import "wasix_32v1" "f\n" (func))"#, r"`f\n` of `wasix_32v1`", "WASIX"),
    ] {
        for exports in ["", r#"(func (export "_start"))"#] {
            let message = refusal(&component(&format!("(module {imports} {exports})")));
            let parts = message.split_once(&format!(". It imports {names}, which this host does not provide"));
            assert!(parts.is_some_and(|(remedy, _)| remedy.contains(cause)), "{message}");
            assert_eq!(message.contains("Emscripten"), cause == "Emscripten", "{message}");
        }
    }
}

#[test]
fn unsupported_proposals_are_named() {
    for (fields, body, expected) in [
        ("(memory 1 1 shared)", "", "build it without shared memory"),
        ("(tag)", "try catch_all end", "build it for standard exceptions"),
    ] {
        let message = refusal(&component(&format!(r#"(module {fields} (func (export "_start") {body}))"#)));
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn a_component_without_a_function_is_refused() {
    assert!(refusal(&component("(component)")).ends_with("It exports no function, so jobq has nothing to call"));
}

/// A program with this additional import.
fn importing(import: &str) -> Vec<u8> {
    component(&format!(
        r#"(component
            {import}
            (core module $m (func (export "run") (result i32) (i32.const 0)))
            (core instance $i (instantiate $m))
            (func $run (result (result)) (canon lift (core func $i "run")))
            (instance $exported (export "run" (func $run)))
            (export "wasi:cli/run@0.2.0" (instance $exported)))"#
    ))
}

#[test]
fn a_valid_program_loads() {
    let plugin = load(&importing(""), Metering::Time).expect("a program");
    assert_eq!((plugin.kind(), plugin.imports(), plugin.metering()), (Kind::Program, &[][..], Metering::Time));
}

#[test]
fn the_first_unknown_imports_are_listed() {
    let message = refusal(&importing(
        r#"(import "acme:tools/gears" (instance (export "turn" (func)) (export "stop" (func))))
        (import "acme:tools/types" (instance (export "gear" (type (sub resource)))))
        (import "horns:tools/log@0.1.0" (instance (export "shout" (func))))
        (import "lonely" (func))
        (import "wasi:config/store@0.2.0-rc.9" (instance (export "get" (func))))
        (import "wasi:random/random@0.2.0" (instance (export "get-random-u64" (func (result u64)))))"#,
    ));
    let expected = "It imports `stop`, `turn` of `acme:tools/gears`; `gear` of `acme:tools/types`; `shout` of \
        `horns:tools/log@0.1.0`; and 2 more, which this host does not provide";
    assert!(message.starts_with("build it to import only WASI 0.2") && message.contains(expected), "{message}");
}

#[test]
fn hundreds_of_missing_imports_leave_the_refusal_short() {
    let imports: String = (0..300).map(|n| format!(r#"(import "env" "emscripten_function_{n}" (func))"#)).collect();
    let message = refusal(&component(&format!("(module {imports})")));
    assert!(message.starts_with("build it with wasi-sdk") && message.contains("and 297 more of `env`"), "{message}");
    assert!(message.len() < 400, "{message}");
}

#[test]
fn an_import_with_a_different_type_is_refused() {
    let import = r#"(import "jobq:handler/context@0.1.0" (instance (export "is-cancelled" (func (result u32)))))"#;
    let expected = refusal(&importing(import));
    assert!(
        expected.contains("its import `is-cancelled` of `jobq:handler/context@0.1.0` has a different type than in"),
        "{expected}"
    );
}

#[test]
fn an_export_with_a_different_type_is_refused() {
    let handler = r#"(component
        (core module $m (func (export "handle") (result i32) (i32.const 0)))
        (core instance $i (instantiate $m))
        (func $handle (result u32) (canon lift (core func $i "handle")))
        (instance $exported (export "handle" (func $handle)))
        (export "jobq:handler/handler@0.1.0" (instance $exported)))"#;
    let expected = refusal(&component(handler));
    assert!(expected.contains("its export `jobq:handler/handler@0.1.0` has a different type than in"), "{expected}");
}

#[test]
fn a_newer_contract_is_refused() {
    let handler = r#"(component
        (core module $m (func (export "handle") (result i32) (i32.const 0)))
        (core instance $i (instantiate $m))
        (func $handle (result u32) (canon lift (core func $i "handle")))
        (instance $exported (export "handle" (func $handle)))
        (export "jobq:handler/handler@0.2.0" (instance $exported)))"#;
    let expected =
        "rebuild it for `jobq:handler@0.1.x`, or update jobq. It was built for the contract `jobq:handler@0.2.0`";
    assert_eq!(refusal(&component(handler)), expected);
    assert_eq!(refusal(&importing(r#"(import "jobq:handler/log@0.2.0" (instance))"#)), expected);
}

#[test]
fn a_patch_of_the_contract_is_served() {
    let module = handler_doing("", "");
    let bytes = jobq_sandbox::componentize(&module).expect("a component");
    let old = b"jobq:handler/handler@0.1.1";
    let new = b"jobq:handler/handler@0.1.9";
    let mut newer = bytes.into_owned();
    for at in 0..newer.len() - old.len() {
        if newer[at..].starts_with(old) {
            newer[at..at + old.len()].copy_from_slice(new);
        }
    }
    assert_eq!(load(&newer, Metering::Time).expect("it loads").kind(), Kind::Handler);
}

#[test]
fn features_beyond_wasi_0_3_0_are_refused_with_their_remedy() {
    let stackful = r#"(core module $m (func (export "f"))) (core instance $i (instantiate $m))
        (func async (canon lift (core func $i "f") async))"#;
    for (fields, remedy) in [
        ("(core func (canon thread.index))", "build it without threads"),
        (stackful, "build its async exports with a callback"),
        ("(type (map string u8))", "build it for WASI 0.3.0 or 0.2"),
        ("(type (list u8 4))", "build it for WASI 0.3.0 or 0.2"),
        ("(core func (canon error-context.drop))", "build it for WASI 0.3.0 or 0.2"),
        ("(core func (canon subtask.cancel async))", "build it for WASI 0.3.0 or 0.2"),
        (r#"(import "a" (implements "wasi:cli/exit@0.3.0") (instance))"#, "build it for WASI 0.3.0 or 0.2"),
    ] {
        let message = refusal(&component(&format!("(component {fields})")));
        assert!(message.starts_with(remedy), "{fields}: {message}");
    }
}

#[test]
fn a_release_candidate_of_wasi_0_3_is_refused() {
    let clock = r#"(import "wasi:clocks/monotonic-clock@0.3.0-rc-2026-03-15"
        (instance (export "wait-for" (func async (param "how-long" u64)))))"#;
    for import in [clock.to_owned(), clock.replace("wait-for", "[async]wait-for")] {
        let message = refusal(&importing(&import));
        assert!(message.starts_with("update its SDK to the final WASI 0.3"), "{message}");
    }
}

#[test]
fn an_initial_memory_over_every_limit_is_refused() {
    let expected = "it needs 375.0 MiB of memory to start, more than any job type may have (256.0 MiB); raise `memory` in jobq.toml";
    assert_eq!(refusal(&handler_doing("(memory 6000)", "")), expected);
}

#[test]
fn too_many_memories_or_table_elements_are_refused() {
    let expected = refusal(&handler_doing(&"(memory 1)".repeat(17), ""));
    assert!(expected.contains("it has 18 memories"), "{expected}");
    let expected = refusal(&handler_doing("(table 1000001 funcref)", ""));
    assert!(expected.starts_with("it needs a table of 1000001 elements"), "{expected}");
}

#[test]
fn the_invalid_guests_are_refused() {
    let of = |name: &str| refusal(&file(name));
    let expected = of("wrong_type");
    assert!(expected.contains("its export `jobq:handler/handler@0.1.1` has a different type than in"), "{expected}");
    let expected = of("import_unknown");
    assert!(expected.contains("of `example:teleport/beam@2.1.0`, which this host does not provide"), "{expected}");
    let expected = of("newer_function");
    assert!(expected.contains("of `jobq:handler/context@0.1.9`") && expected.contains("update jobq"), "{expected}");
    assert!(of("newer_contract").ends_with("It was built for the contract `jobq:handler@0.2.0`"));
    let expected = of("memory_minimum");
    assert!(
        expected.starts_with("it needs 4.0 GiB of memory to start, more than any job type may have (256.0 MiB)"),
        "{expected}"
    );
}

#[test]
fn no_guest_code_runs_while_a_file_is_loaded() {
    load(&handler_doing("(func $begin (loop (br 0))) (start $begin)", ""), Metering::Time).expect("it loads");
    load(&handler_doing("(func $begin unreachable) (start $begin)", ""), Metering::Time).expect("it loads");
}

#[test]
fn imports_are_listed() {
    let plugin = load(&file("echo"), Metering::Fuel).expect("it loads");
    assert!(plugin.imports().iter().all(|name| name.contains(':')), "{:?}", plugin.imports());
    assert_eq!(plugin.metering(), Metering::Fuel);
}

#[test]
fn a_handler_that_also_has_a_main_function_is_a_handler() {
    let module = handler_doing(r#"(func (export "_start") unreachable)"#, "");
    assert_eq!(load(&module, Metering::Time).expect("it loads").kind(), Kind::Handler);
}

#[test]
fn a_handler_without_its_function_is_refused() {
    let module = r#"(module (memory (export "memory") 1) (func (export "something") (result i32) (i32.const 1)))"#;
    assert_matches!(load(&handler(module), Metering::Time), Err(LoadError::Encode(_)));
}

#[slow_test]
fn a_table_can_hold_more_functions_than_wasmtime_allows_by_default() {
    let count = 33_000;
    let indexes: String = (0..count).map(|index| format!("{index} ")).collect();
    let functions = "(func)".repeat(count);
    let module = format!(r#"(module {functions} (table funcref (elem {indexes})) (func (export "_start")))"#);
    load(&component(&module), Metering::Time).expect("it loads");
}

#[test]
async fn each_limit_on_parts_is_named_and_a_component_at_the_limit_runs() {
    for (part, what, limit) in
        [("(memory 1)", "memories", 16), ("(table 1 funcref)", "tables", 32), ("", "core instances", 256)]
    {
        // The instances are nested, as in a composition.
        let component = |count: usize| {
            let inner = "(core instance (instantiate $part))".repeat((count - 1) / 4);
            let outer = "(core instance (instantiate $part))".repeat((count - 1) % 4);
            let text = format!(
                r#"(component
                    (core module $part {part} (func (export "f")))
                    (component $nested (core module $part {part}) {inner})
                    {} {outer}
                    (core instance $main (instantiate $part))
                    (func (export "f") (canon lift (core func $main "f"))))"#,
                "(instance (instantiate $nested))".repeat(4)
            );
            wat::parse_str(text).unwrap()
        };
        let error = load(&component(limit + 1), Metering::Time).unwrap_err().to_string();
        assert!(
            error.ends_with(&format!("it has {} {what}, and a plugin can have at most {limit}", limit + 1)),
            "{error}"
        );

        let run = super::support::Run::of(load(&component(limit), Metering::Time).unwrap(), "{}");
        assert_eq!(run.alone().await.outcome, jobq_sandbox::GuestOutcome::Completed("null".to_owned()), "{what}");
    }
}

#[test]
fn a_core_module_without_its_wit_is_told_to_embed_it() {
    for export in ["_start", "jobq:handler/handler@0.1.1#handle"] {
        let text = format!(
            r#"(module (import "jobq:handler/log@0.1.1" "write" (func (param i32 i32 i32))) (func (export "{export}")))"#
        );
        let error = load(&wat::parse_str(text).unwrap(), Metering::Time).unwrap_err().to_string();
        assert!(error.contains("`wasm-tools component embed") && !error.contains("does not provide"), "{error}");
    }
}
