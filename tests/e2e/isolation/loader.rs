//! Small files that are expensive to load. Each is refused, or costs the daemon no more than its budget.

use super::arena::Arena;

/// Returns a component that is a valid program, and also has the given `fields`.
pub(super) fn component_with(fields: &str) -> Vec<u8> {
    let text = format!(
        r#"(component {fields}
            (core module $main (func (export "run") (result i32) (i32.const 0)))
            (core instance $main (instantiate $main))
            (func $run (result (result)) (canon lift (core func $main "run")))
            (instance $exported (export "run" (func $run)))
            (export "wasi:cli/run@0.2.0" (instance $exported)))"#
    );
    wat::parse_str(text).unwrap()
}

/// Returns module fields for a table whose only element is at `index`. wasmtime stores every element before it too.
pub(super) fn large_table(index: u32) -> String {
    format!("(table {} funcref) (elem (i32.const {index}) func 0)", index + 1)
}

/// Returns module fields for a memory with data at 0 and at `address`. wasmtime stores the gap too.
pub(super) fn sparse_data(address: u32) -> String {
    format!(r#"(memory {}) (data (i32.const 0) "a") (data (i32.const {address}) "z")"#, (address >> 16) + 1)
}

/// Returns a function with `depth` nested loops.
pub(super) fn nested_loops(depth: usize) -> String {
    format!("(func {} {})", "loop ".repeat(depth), "end ".repeat(depth))
}

/// Returns a module that no instance uses.
pub(super) fn unused_module(fields: &str) -> String {
    format!("(core module (func) {fields})")
}

#[gate_test]
fn a_small_file_cannot_take_much_memory_or_disk() {
    let arena = Arena::start("");
    let attacks = [
        (unused_module(&large_table(999_999)).repeat(30), "it compiles to"),
        (unused_module(&sparse_data(15 << 20)).repeat(30), "it compiles to"),
        // This code is within its limit, but it is all copied to the heap.
        (unused_module(&large_table(999_999)).repeat(6), "of memory besides its code"),
    ];
    for (index, (fields, expected)) in attacks.iter().enumerate() {
        let wasm = component_with(fields);
        assert!(wasm.len() < 5_000);
        arena.project().plugin_bytes("hostile", &wasm);
        let refusal = arena.await_load("hostile", index).unwrap_err();
        assert!(refusal.contains(expected), "{refusal}");
    }
    assert!(arena.cache_mib() < 8, "{} MiB", arena.cache_mib());
    arena.assert_healthy();
    arena.assert_bounded();
}

#[test]
fn long_names_cannot_take_much_memory_or_flood_the_log() {
    let arena = Arena::start("unknown_imports = 'trap'");
    let long = "a".repeat(99_000);
    let functions: String = (0..5_000).map(|number| format!(r#"(export "f{number}" (func))"#)).collect();
    // The instance in front of the import keeps the compiler process from checking it.
    let many = format!(r#"(core instance) (import "x:y/{long}" (instance {functions}))"#);
    let invalid = format!(r#"(import "{long}!" (func))"#);
    for (index, fields) in [many, invalid].iter().enumerate() {
        arena.project().plugin_bytes("hostile", &component_with(fields));
        let refusal = arena.await_load("hostile", index).unwrap_err();
        assert!(refusal.len() < 21_000, "{} bytes", refusal.len());
    }
    assert!(arena.heap_mib() < 100, "{} MiB", arena.heap_mib());
}

#[gate_test]
fn one_large_table_and_one_sparse_memory_are_within_the_budget() {
    let arena = Arena::start("max_table_elements = 1_000_000");
    arena.install(&component_with(&unused_module(&(large_table(999_999) + &sparse_data(15 << 20)))));
}
