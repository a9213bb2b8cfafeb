//! Exceptions, GC and 64-bit memories. Attacks that use them are in the isolation tests.

use jobq_sandbox::{GuestOutcome, Metering, Sandbox, SandboxOptions};

use super::support::{MIB, Run, load};

const CATCHES: &str = r#"(tag $t) (func (export "_start") (block (try_table (catch $t 0) (throw $t)) unreachable))"#;

/// Allocates 400 MB of cyclic garbage.
const MAKES_GARBAGE: &str = r#"
    (type $bytes (array i8))
    (type $node (struct (field (mut anyref)) (field anyref)))
    (func (export "_start") (local $n i32) (local $node (ref null $node))
        (loop
            (local.set $node (struct.new $node (ref.null any) (array.new_default $bytes (i32.const 100000))))
            (struct.set $node 0 (local.get $node) (local.get $node))
            (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 4000)))))"#;

const USES_MEMORY64: &str = r#"(memory i64 1) (func (export "_start") (i64.store (i64.const 8) (i64.const 1)))"#;

fn module(fields: &str) -> Vec<u8> {
    wat::parse_str(format!("(module {fields})")).unwrap()
}

fn run(fields: &str, metering: Metering) -> Run {
    Run::of(load(&module(fields), metering).unwrap(), "{}").memory(4 * MIB)
}

#[test]
async fn they_run_on_both_engines() {
    for metering in [Metering::Time, Metering::Fuel] {
        for fields in [CATCHES, MAKES_GARBAGE, USES_MEMORY64] {
            assert_eq!(run(fields, metering).alone().await.outcome, GuestOutcome::Completed(String::new()), "{fields}");
        }
    }
}

#[test]
async fn they_use_up_fuel() {
    for body in [
        "(block (try_table (catch_all 0) (call $throw)))",
        "(block (try_table (catch_all 0) (throw $t)))",
        "(call_ref $f (ref.func $nothing))",
        "(drop (array.new_default $bytes (i32.const 1000)))",
    ] {
        let mut run = run(
            &format!(
                r#"(type $f (func)) (type $bytes (array i8)) (tag $t) (func $throw (throw $t))
                (func $nothing (export "nothing") (type $f)) (func (export "_start") (loop {body} (br 0)))"#
            ),
            Metering::Fuel,
        );
        run.limits.fuel = Some(10_000);
        assert!(matches!(run.alone().await.outcome, GuestOutcome::OutOfFuel(_)), "{body}");
    }
}

#[test]
async fn every_slot_has_a_heap_beside_its_memories() {
    let sandbox = Sandbox::new(SandboxOptions::default()).unwrap();
    let wasm = module(&format!("{} {MAKES_GARBAGE}", "(memory 1)".repeat(16)));
    let run = Run::of(sandbox.load(&wasm, Metering::Time).unwrap(), "{}");
    for _ in 0..3 {
        assert_eq!(run.in_sandbox(&sandbox).await.outcome, GuestOutcome::Completed(String::new()));
    }
}

#[test]
fn turning_them_off_refuses_them_by_name() {
    let sandbox = Sandbox::new(SandboxOptions { wasm_extensions: false, ..SandboxOptions::default() }).unwrap();
    let start = |body: &str| format!(r#"(func (export "_start") {body})"#);
    for fields in [
        CATCHES.to_owned(),
        MAKES_GARBAGE.to_owned(),
        USES_MEMORY64.to_owned(),
        start("(try_table)"),
        start("(i64.mul_wide_u (i64.const 1) (i64.const 2)) drop drop"),
        start("(local exnref)"),
        start("(local anyref)"),
        start("(local externref)"),
        start("(drop (ref.i31 (i32.const 1)))"),
        format!("(rec (type (struct))) {}", start("")),
        format!("(type (sub (func))) {}", start("")),
        format!("(table i64 1 funcref) {}", start("")),
    ] {
        let error = sandbox.load(&module(&fields), Metering::Time).unwrap_err();
        assert!(error.to_string().contains("`wasm_extensions = true`"), "{fields}: {error}");
    }
}
