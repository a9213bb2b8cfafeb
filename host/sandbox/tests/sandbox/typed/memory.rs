//! Neither the arguments nor the result of a typed export take more host memory than its limit allows.

use std::assert_matches;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_sandbox::{AttemptReport, GuestOutcome, Metering, Plugin};

use super::guests::{Echo, plugin};
use crate::allocations::peak_during;
use crate::support::{MIB, Run, load};

const LIMIT: usize = 8 * MIB;

/// The host memory that a guest may use beyond its limit, and 1 MiB for the rest of an attempt.
const ALLOWANCE: usize = 5 * MIB;

const LETTERS: &str =
    "a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x, y, z, aa, ab, ac, ad, ae, af";

/// Eight bytes that are a list or a string of one item, at address 0.
const ONE_ITEM: u64 = 1 << 32;

/// Returns a function whose result is a list of `len` items, in a memory that is filled with `pattern`.
fn returning_a_list(item: &str, pattern: u64, is_async: bool) -> Plugin {
    let types = format!(
        "flags letters {{ {LETTERS} }} enum one {{ a }} record inner {{ a: u8 }} record outer {{ a: inner }}
         record five {{ a: u8, b: u8, c: u8, d: u8, e: u8 }} variant case {{ a(u8), b(u8) }}"
    );
    let fill = format!(
        "(local $at i32) (drop (memory.grow (i32.const 63)))
         (loop
             (i64.store (local.get $at) (i64.const {pattern}))
             (local.set $at (i32.add (local.get $at) (i32.const 8)))
             (br_if 0 (i32.lt_u (local.get $at) (i32.const 0x3ffff8))))"
    );
    let synchronous = format!(
        r#"(func (export "f") (param $len i32) (result i32) {fill}
            (i32.store (i32.const 0x3ffffc) (local.get $len)) (i32.const 0x3ffff8))"#
    );
    let asynchronous = format!(
        r#"(import "[export]$root" "[task-return]f" (func $return (param i32 i32)))
           (func (export "[async-lift]f") (param $len i32) (result i32) {fill}
               (call $return (i32.const 0) (local.get $len)) (i32.const 0))
           (func (export "[callback][async-lift]f") (param i32 i32 i32) (result i32) unreachable)"#
    );
    let (effect, fields) = if is_async { ("async", asynchronous) } else { ("", synchronous) };
    plugin(&format!("world w {{ {types} export f: {effect} func(len: u32) -> list<{item}>; }}"), &fields)
}

async fn run_within_limit(run: Run, what: &str) -> AttemptReport {
    let mut run = run.memory(LIMIT);
    run.limits.max_result = 1000;
    let (report, peak) = peak_during(run.alone()).await;
    assert!(peak < LIMIT + ALLOWANCE, "{what} took {peak} bytes: {report:?}");
    report
}

#[gate_test]
async fn no_result_takes_more_than_the_free_memory() {
    for (item, pattern) in [
        ("u8", 0),
        ("string", ONE_ITEM),
        ("list<list<list<u8>>>", ONE_ITEM),
        ("tuple<tuple<tuple<u8>>>", 0),
        ("outer", 0),
        ("five", 0),
        ("one", 0),
        ("case", 0),
        ("option<option<u8>>", 0x0101_0101_0101_0101),
        ("letters", u64::MAX),
    ] {
        for is_async in [false, true] {
            let plugin = returning_a_list(item, pattern, is_async);
            let mut outcome = None;
            for len in (10..=18).map(|exponent| 1 << exponent) {
                let run = Run::of(plugin.clone(), &format!(r#"{{"len": {len}}}"#));
                // The guest has taken 4 MiB of the limit.
                let (report, peak) = peak_during(run_within_limit(run, item)).await;
                assert!(peak < LIMIT - 4 * MIB + ALLOWANCE, "{len} of {item} took {peak} bytes");
                outcome = Some(report.outcome);
            }
            let is_explained = |error: &str| error.starts_with("its return value") && error.contains("raise `memory`");
            assert_matches!(&outcome, Some(GuestOutcome::OutOfMemory(error)) if is_explained(error));
        }
    }
}

#[test]
async fn no_payload_takes_more_than_the_memory_limit() {
    let optional: String = (0..1000).map(|number| format!("field-n{number}: option<u8>,")).collect();
    let types = format!("record sparse {{ {optional} }} flags letters {{ {LETTERS} }}");
    let repeated = |item: &str, count: usize| format!("[{}]", vec![item; count].join(","));
    // A larger payload is converted on another thread, whose allocations aren't measured.
    let small = repeated("{}", 5_000);
    let report = run_within_limit(Echo::of(&types, "list<sparse>").run(&small), "omitted fields").await;
    assert_matches!(&report.outcome, GuestOutcome::OutOfMemory(error) if error.starts_with("its arguments"));

    for (ty, value) in [
        ("list<u8>", format!(r#""{}""#, "A".repeat(MIB / 2))),
        ("list<u8>", repeated("0", 300_000)),
        ("list<letters>", repeated(r#"["a","b","c","d"]"#, 30_000)),
    ] {
        let report = Echo::of(&types, ty).run(&value).memory(LIMIT).alone().await;
        assert!(
            matches!(&report.outcome, GuestOutcome::OutOfMemory(error) if error.starts_with("its arguments")),
            "{ty}"
        );
    }
}

#[test]
async fn arguments_leave_the_guest_less_memory() {
    let wit = "world w { export grow: func(bytes: list<u8>) -> bool; }";
    let fields = r#"(func (export "grow") (param i32 i32) (result i32)
        (i32.ne (memory.grow (i32.const 96)) (i32.const -1)))"#;
    for (len, expected) in [(0, "true"), (100_000, "false")] {
        let payload = format!(r#"{{"bytes": "{}"}}"#, STANDARD.encode(vec![0; len]));
        let report = Run::of(plugin(wit, fields), &payload).memory(LIMIT).alone().await;
        assert_eq!(report.outcome, GuestOutcome::Completed(expected.to_owned()));
    }
}

#[test]
async fn the_largest_default_payload_of_bytes_comes_back_within_the_default_limits() {
    let value = format!(r#""{}""#, "A".repeat(MIB - 100));
    let run = Echo::returning("", "list<u8>").run(&value);
    let report = run.alone().await;
    assert!(report.outcome == GuestOutcome::Completed(value), "{:.200}", format!("{:?}", report.outcome));

    // The peak is a limit that suffices, and a much lower one doesn't.
    let peak = report.peak_memory as usize;
    let run = run.memory(peak + 1000);
    assert_matches!(run.alone().await.outcome, GuestOutcome::Completed(_));
    assert_matches!(run.memory(peak - MIB).alone().await.outcome, GuestOutcome::OutOfMemory(_));
}

/// Returns a function whose result is `len` characters of Latin-1, and whose clean-up traps if it can grow by `pages`.
fn latin1(len: usize, pages: usize) -> Plugin {
    let traps = u8::from(pages > 0);
    let text = format!(
        r#"(component
            (core module $m
                (memory (export "memory") 64)
                (func (export "f") (result i32)
                    (memory.fill (i32.const 8) (i32.const 0xff) (i32.const {len}))
                    (i32.store (i32.const 0) (i32.const 8))
                    (i32.store (i32.const 4) (i32.const {len}))
                    (i32.const 0))
                (func (export "after") (param i32)
                    (if (i32.and (i32.const {traps}) (i32.ne (memory.grow (i32.const {pages})) (i32.const -1)))
                        (then unreachable))))
            (core instance $i (instantiate $m))
            (func (export "f") (result string) (canon lift (core func $i "f")
                (memory (core memory $i "memory")) (post-return (core func $i "after")) string-encoding=latin1+utf16)))"#
    );
    load(&wat::parse_str(text).unwrap(), Metering::Time).unwrap()
}

#[test]
async fn a_string_counts_as_utf_8_and_a_guest_cannot_grow_into_its_room() {
    let outcome = async |len, pages, memory| Run::of(latin1(len, pages), "{}").memory(memory).alone().await.outcome;
    let is_out_of_memory = |outcome| matches!(outcome, GuestOutcome::OutOfMemory(_));
    assert!(is_out_of_memory(outcome(3 * MIB, 0, 5 * MIB).await));
    assert!(!is_out_of_memory(outcome(3 * MIB, 0, 16 * MIB).await));
    assert_eq!(outcome(3 * MIB, 190, 16 * MIB).await, outcome(3 * MIB, 0, 16 * MIB).await);
}

#[test]
async fn an_export_gets_all_of_its_memory_and_its_clean_up_none_whatever_its_arguments() {
    let many = ["u8"; 17].join(", ");
    let many_values = format!("[{}]", ["1"; 17].join(","));
    for (ty, parameters, value) in [
        ("string", "i32 i32", r#""""#),
        ("string", "i32 i32", r#""é""#),
        ("list<string>", "i32 i32", r#"["a", "", "b"]"#),
        ("option<list<u8>>", "i32 i32 i32", r#""AAAA""#),
        (&*format!("tuple<{many}>"), "i32", &*many_values),
    ] {
        let grows = |pages: usize| format!("(i32.ne (memory.grow (i32.const {pages})) (i32.const -1))");
        // 64 MiB are 1,024 pages.
        let fields = format!(
            r#"(func (export "f") (param {parameters}) (result i32) {})
               (func (export "cabi_post_f") (param i32) (if {} (then unreachable)))"#,
            grows(700),
            grows(280),
        );
        let plugin = plugin(&format!("world w {{ export f: func(value: {ty}) -> bool; }}"), &fields);
        let report = Run::of(plugin, &format!(r#"{{"value": {value}}}"#)).memory(64 * MIB).alone().await;
        assert_eq!(report.outcome, GuestOutcome::Completed("true".to_owned()), "{ty} {value}");
    }
}
