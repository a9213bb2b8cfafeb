//! Loads random mixtures of what is expensive to load: large tables, sparse data, unused modules, many types and deep
//! nesting. `JOBQ_TEST_LOADS=0..1000` selects the seeds. This is a slow test, so pass `--ignored`.

use std::fs;

use fastrand::Rng;
use jobq_harness::eventually;

use super::arena::Arena;
use super::loader::{component_with, large_table, nested_loops, sparse_data, unused_module};
use super::seeds;

#[slow_test]
fn no_file_costs_the_daemon_more_than_its_budget() {
    let arena = Arena::start("");
    let mut loaded = 0;
    let mut refused = 0;
    for seed in seeds("JOBQ_TEST_LOADS", 0..10) {
        let name = format!("seed{seed}");
        let wasm = component_with(&fields(&mut Rng::with_seed(seed)));
        let file_mib = wasm.len().div_ceil(1 << 20);
        let heap_before = arena.heap_mib();
        let cache_before = arena.cache_mib();

        arena.project().plugin_bytes(&name, &wasm);
        match arena.await_load(&name, 0) {
            Ok(()) => loaded += 1,
            Err(refusal) => {
                assert!(!refusal.contains("report this bug"), "seed {seed}: {refusal}");
                refused += 1;
            }
        }
        arena.assert_healthy();
        // The margin of the heap covers the copies of the file, which the allocator may keep.
        assert!(arena.heap_mib() <= heap_before + 24 + 4 * file_mib, "seed {seed}: from {heap_before} MiB");
        assert!(arena.cache_mib() <= cache_before + 33 + 16 * file_mib, "seed {seed}: from {cache_before} MiB");

        fs::remove_file(arena.project().path(&format!("plugins/{name}.wasm"))).unwrap();
        let removed = format!("`{name}.wasm` was removed");
        eventually(&removed, || arena.served.daemon.log().contains(&removed).then_some(()));
    }
    println!("{loaded} loaded, {refused} refused");
    assert!(loaded > 0 && refused > 0, "the files should be on both sides of the budget");
    arena.await_baseline();
}

/// Returns some unused modules, inside nested components.
fn fields(rng: &mut Rng) -> String {
    let count = scale(rng, 32);
    let modules: String = (0..count).map(|_| unused_module(&module_fields(rng))).collect();
    let depth = scale(rng, 64) as usize - 1;
    format!("{}{modules}{}", "(component ".repeat(depth), ")".repeat(depth))
}

fn module_fields(rng: &mut Rng) -> String {
    match rng.u8(..6) {
        0 => large_table(rng.u32(..1_000_000)).repeat(scale(rng, 4) as usize),
        1 | 2 => sparse_data(rng.u32(..16 << 20)),
        3 => nested_loops(scale(rng, 512) as usize),
        4 => "(global i32 (i32.const 0))".repeat(scale(rng, 16_384) as usize),
        _ => (0..scale(rng, 1024)).map(|index| format!("(type (struct {}))", struct_fields(index))).collect(),
    }
}

/// Returns fields that differ for each `index`, so that wasmtime can't share the types.
fn struct_fields(index: u32) -> String {
    (0..10).map(|bit| if index >> bit & 1 == 0 { "(field i32)" } else { "(field i64)" }).collect()
}

/// Returns a power of two from 1 to `max`, so that small and large amounts are equally likely.
fn scale(rng: &mut Rng, max: u32) -> u32 {
    1 << rng.u32(..=max.ilog2())
}
