//! Checks that merged components behave like their originals, and that unusual ones are left alone.

use wasmparser::{Parser, Payload, WasmFeatures};
use wasmtime::component::{Component, Linker};
use wasmtime::{Engine, Store, WasmBacktrace};

use super::merge;

/// Marks a module as a shared library.
const LIBRARY: &str = "(@dylink.0)";

/// The layout of a linked component: a main module, two libraries, and a module that completes the table with a host
/// function that needs the memory. Both libraries use their own type, segment and global 0.
const LINKED: &str = r#"
    (import "length" (func $length (param "text" string) (result u32)))
    (import "hundred" (func $hundred (result u32)))
    (core module $main
        (memory (export "memory") 1)
        (table (export "table") 4 funcref)
        (global (export "base") i32 (i32.const 1))
        (global (export "counter") (mut i32) (i32.const 0)))
    (core module $first LIBRARY
        (import "env" "base" (global $base i32))
        (import "env" "counter" (global $counter (mut i32)))
        (import "env" "table" (table 4 funcref))
        (import "env" "memory" (memory 1))
        (elem (global.get $base) func $count)
        (data (global.get $base) "abc")
        (func $count (result i32)
            (global.set $counter (i32.add (global.get $counter) (i32.const 1)))
            (global.get $counter))
        (func $crash (export "run") unreachable))
    (core module $second LIBRARY
        (type $text (func (param i32 i32) (result i32)))
        (import "first" "run" (func $crash))
        (import "host" "hundred" (func $hundred (result i32)))
        (import "env" "table" (table 4 funcref))
        (import "env" "memory" (memory 1))
        (global $own i32 (i32.const 2))
        (elem $passive func $hundred)
        (data $digit "\07")
        (func $call (param i32) (result i32) (call_indirect (result i32) (local.get 0)))
        (func $run (export "run") (param $case i32) (result i32)
            (table.init $passive (global.get $own) (i32.const 0) (i32.const 1))
            (memory.init $digit (i32.const 0) (i32.const 0) (i32.const 1))
            (block (block (block (block (block (br_table 0 1 2 3 4 (local.get $case)))
                (return (i32.add (call $call (i32.const 1)) (call $call (i32.const 1)))))
                (return (call $call (i32.const 2))))
                (return (i32.load16_u (i32.const 0))))
                (return (call_indirect (type $text) (i32.const 1) (i32.const 3) (i32.const 3))))
            (call $crash)
            (i32.const 0)))
    (core module $fixup
        (import "env" "table" (table 4 funcref))
        (import "host" "length" (func $length (param i32 i32) (result i32)))
        (elem (i32.const 3) func $length))
    (core instance $main (instantiate $main))
    (core instance $first (instantiate $first (with "env" (instance $main))))
    (core func $hundred (canon lower (func $hundred)))
    (core instance $second (instantiate $second
        (with "env" (instance $main))
        (with "first" (instance $first))
        (with "host" (instance (export "hundred" (func $hundred))))))
    (core func $length (canon lower (func $length) (memory (core memory $main "memory"))))
    (func $run (param "case" u32) (result u32) (canon lift (core func $second "run")))
    (core instance (instantiate $fixup
        (with "env" (instance $main))
        (with "host" (instance (export "length" (func $length))))))
    (export "run" (func $run))"#;

fn component(fields: &str) -> Vec<u8> {
    wat::parse_str(format!("(component {})", fields.replace("LIBRARY", LIBRARY))).unwrap()
}

fn merged(fields: &str) -> Option<Vec<u8>> {
    let wasm = component(fields);
    wasmparser::validate(&wasm).unwrap();
    merge(&wasm, WasmFeatures::default())
}

fn modules(wasm: &[u8]) -> usize {
    Parser::new(0).parse_all(wasm).filter(|payload| matches!(payload, Ok(Payload::ModuleSection { .. }))).count()
}

/// Calls the export `run` of a fresh instance.
fn run(wasm: &[u8], case: u32) -> wasmtime::Result<u32> {
    let engine = Engine::default();
    let mut linker = Linker::new(&engine);
    let mut store = Store::new(&engine, ());
    linker.root().func_wrap("length", |_, (text,): (String,)| Ok((text.len() as u32,)))?;
    linker.root().func_wrap("hundred", |_, (): ()| Ok((100_u32,)))?;
    let instance = linker.instantiate(&mut store, &Component::from_binary(&engine, wasm)?)?;
    let (result,) = instance.get_typed_func::<(u32,), (u32,)>(&mut store, "run")?.call(&mut store, (case,))?;
    Ok(result)
}

#[test]
fn merged_libraries_behave_like_the_originals() {
    let merged = merged(LINKED).unwrap();
    assert_eq!(modules(&merged), 2);
    for wasm in [component(LINKED), merged] {
        assert_eq!([0, 1, 2, 3].map(|case| run(&wasm, case).unwrap()), [1 + 2, 100, 0x6107, 3]);
        let trap = run(&wasm, 4).unwrap_err();
        let frames = trap.downcast_ref::<WasmBacktrace>().unwrap().frames();
        assert_eq!(frames.iter().map(|frame| frame.func_name()).collect::<Vec<_>>(), [Some("crash"), Some("run")]);
    }
}

#[test]
fn the_main_table_is_initialized_from_literal_offsets_so_that_wasmtime_can_do_it_lazily() {
    let merged = merged(LINKED).unwrap();
    let mut payloads = Parser::new(0).parse_all(&merged).map(Result::unwrap);
    let segment = payloads.find_map(|payload| match payload {
        Payload::ElementSection(section) => section.into_iter().next(),
        _ => None,
    });
    let wasmparser::ElementKind::Active { offset_expr, .. } = segment.unwrap().unwrap().kind else { panic!() };
    assert_eq!(offset_expr.get_operators_reader().read().unwrap(), wasmparser::Operator::I32Const { value: 1 });
}

#[test]
fn start_functions_run_in_order_and_before_later_segments() {
    let fields = r#"
        (core module $first LIBRARY
            (memory (export "memory") 1)
            (func $start (i32.store16 (i32.const 0) (i32.const 0x0101)))
            (start $start))
        (core module $second
            (import "" "memory" (memory 1))
            (data (i32.const 0) "\02")
            (func $start (i32.store8 (i32.const 2) (i32.load8_u (i32.const 0))))
            (start $start)
            (func (export "run") (param i32) (result i32) (i32.load (i32.const 0))))
        (core instance $first (instantiate $first))
        (core instance $second (instantiate $second (with "" (instance $first))))
        (func (export "run") (param "case" u32) (result u32) (canon lift (core func $second "run")))"#;
    assert_eq!(run(&merged(fields).unwrap(), 0).unwrap(), 0x02_01_02);
}

#[test]
fn nested_components_are_merged_too() {
    let fields = format!(
        r#"(import "length" (func $length (param "text" string) (result u32)))
        (import "hundred" (func $hundred (result u32)))
        (component $nested {LINKED})
        (instance $nested (instantiate $nested (with "length" (func $length)) (with "hundred" (func $hundred))))
        (export "run" (func $nested "run"))"#
    );
    let merged = merged(&fields).unwrap();
    assert_eq!((modules(&merged), run(&merged, 3).unwrap()), (2, 3));
}

#[test]
fn other_components_are_left_alone() {
    let library = "(core module $library LIBRARY) (core instance (instantiate $library))";
    let tables = format!("(core module {})", "(table 0 funcref)".repeat(60));
    assert!(merged(library).is_some());
    for (reason, fields) in [
        ("no library", library.replace("LIBRARY", "")),
        ("source lines", library.replace("LIBRARY", r#"LIBRARY (@custom ".debug_line" "")"#)),
        ("instantiated twice", format!("{library} (core instance (instantiate $library))")),
        ("exported module", format!(r#"{library} (export "library" (core module $library))"#)),
        ("outer module", format!("{library} (component (alias outer 1 0 (core module)))")),
        ("deep nesting", format!("{library} {}{}", "(component ".repeat(9), ")".repeat(9))),
        (
            "too many tables for one module",
            format!("{library} {tables} {tables} (core instance (instantiate 1)) (core instance (instantiate 2))"),
        ),
    ] {
        assert!(merged(&fields).is_none(), "{reason}");
    }
}
