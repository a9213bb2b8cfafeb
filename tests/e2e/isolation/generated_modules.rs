//! Loads and runs random modules from wasm-smith. `JOBQ_TEST_MODULES=0..10000` selects the seeds.

use std::collections::BTreeMap;
use std::fs;

use arbitrary::Unstructured;
use serde_json::json;
use wasm_smith::{Config, Module};

use super::arena::Arena;
use super::imports::{self, Import};
use super::seeds;

/// The number of plugins that are installed at once.
const BATCH: usize = 50;

#[gate_test]
fn the_daemon_survives_random_modules() {
    let arena = Arena::start("");
    let config = config();
    let mut tally = BTreeMap::<String, usize>::new();
    let seeds: Vec<u64> = seeds("JOBQ_TEST_MODULES", 0..50).collect();
    for batch in seeds.chunks(BATCH) {
        let names: Vec<String> = batch.iter().map(|seed| format!("seed{seed}")).collect();
        for (seed, name) in batch.iter().zip(&names) {
            arena.project().plugin_bytes(name, &module(*seed, config.clone()));
        }
        let loaded: Vec<&String> = names.iter().filter(|name| arena.await_load(name, 0).is_ok()).collect();
        *tally.entry("refused".to_owned()).or_default() += names.len() - loaded.len();
        arena.enqueue(loaded.iter().map(|name| ((*name).clone(), json!({}))), "50ms");
        for (name, outcome) in loaded.iter().zip(arena.outcomes()) {
            assert!(!outcome.starts_with("lost"), "{name}: {outcome}");
            *tally.entry(outcome.split(':').next().unwrap().to_owned()).or_default() += 1;
        }
        names.iter().for_each(|name| fs::remove_file(arena.project().path(&format!("plugins/{name}.wasm"))).unwrap());
    }
    println!("{tally:?}");
    assert!(tally["refused"] <= seeds.len() / 2, "most modules should run");
    arena.await_baseline();
}

/// Generates programs that import preview 1.
fn config() -> Config {
    let imports: String = imports::preview1().iter().map(Import::declaration).collect();
    Config {
        available_imports: Some(wat::parse_str(format!("(module {imports})")).unwrap()),
        exports: Some(wat::parse_str(r#"(module (func (export "_start")) (memory (export "memory") 2))"#).unwrap()),
        min_types: 4,
        min_funcs: 4,
        max_funcs: 40,
        max_instructions: 400,
        max_memories: 2,
        max_memory32_bytes: 4 << 20,
        max_memory64_bytes: 4 << 20,
        max_tables: 3,
        max_table_elements: 1_000,
        ..Config::default()
    }
}

fn module(seed: u64, config: Config) -> Vec<u8> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let has_references = rng.bool();
    let has_threads = rng.u8(..8) == 0;
    let config = Config {
        reference_types_enabled: has_references,
        gc_enabled: has_references && rng.bool(),
        exceptions_enabled: rng.bool(),
        memory64_enabled: rng.bool(),
        // Atomic instructions run, but a module with a shared memory must be safely refused.
        threads_enabled: has_threads,
        wide_arithmetic_enabled: rng.bool(),
        // Unless traps are disallowed, most modules trap within a few instructions.
        disallow_traps: rng.bool(),
        ..config
    };
    loop {
        let mut entropy = vec![0; 16 << 10];
        rng.fill(&mut entropy);
        if let Ok(module) = Module::new(config.clone(), &mut Unstructured::new(&entropy)) {
            return module.to_bytes();
        }
    }
}
