//! The differential model test: random histories of operations, run on SQLite, PostgreSQL and the in-memory model.
//!
//! Each run checks the [`invariants`] after every operation, and ends by draining the queue to check liveness. The
//! transcripts of the three runs must then be identical. A failing history is shrunk and printed with its seed.
//!
//! `JOBQ_MODEL_SEEDS=7` replays one seed, and `JOBQ_MODEL_SEEDS=0..10000` runs a range.

pub(crate) mod backend;
mod daemons;
mod generate;
mod invariants;
mod key_scenarios;
mod keys;
mod liveness;
mod operation;
mod reads;
mod revivals;
mod run;
mod stop;
mod waits;

use std::ops::Range;

use jobq_harness::Backend;

use self::operation::Operation;
use self::run::Run;

/// The seeds that run by default. `.ci/full model` runs more.
const SEEDS: Range<u64> = 0..10;

/// A long run stops after this many failures, because each one takes a while to shrink.
const MAX_FAILURES: usize = 3;

// The seeds are split between two tests, so that the halves run in parallel.
#[test]
fn even_seeds_agree_on_all_backends() {
    check_all(seeds().filter(|seed| seed % 2 == 0));
}

#[test]
fn odd_seeds_agree_on_all_backends() {
    check_all(seeds().filter(|seed| seed % 2 == 1));
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("JOBQ_MODEL_SEEDS") else { return SEEDS };
    let number = |text: &str| text.parse::<u64>().expect("JOBQ_MODEL_SEEDS is a number or a range such as 0..100");
    text.split_once("..").map_or_else(|| number(&text)..number(&text) + 1, |(start, end)| number(start)..number(end))
}

fn check_all(seeds: impl Iterator<Item = u64>) {
    let failures: Vec<String> = seeds.filter_map(|seed| check(seed).err()).take(MAX_FAILURES).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

fn check(seed: u64) -> Result<(), String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mut history = generate::history(seed);
    let Err((backend, mut violation)) = runtime.block_on(compare(&history, &[Backend::Sqlite, Backend::Postgres]))
    else {
        return Ok(());
    };
    eprintln!("JOBQ_MODEL_SEEDS={seed} fails: {}", violation.lines().next().unwrap());
    // Removes ever shorter runs of operations, as long as the history still fails.
    let backends = if backend == Backend::Memory { Vec::new() } else { vec![backend] };
    for length in [32, 8, 2, 1, 1] {
        for end in (length..=history.len()).rev().step_by(length) {
            let shorter = [&history[..end - length], &history[end..]].concat();
            if let Err((_, found)) = runtime.block_on(compare(&shorter, &backends)) {
                (history, violation) = (shorter, found);
            }
        }
    }
    let lines: Vec<String> = history.iter().map(|operation| format!("    {operation:?}")).collect();
    Err(format!("Seed {seed}: {violation}\n\nShrunk history:\n{}", lines.join("\n")))
}

/// Returns the first backend that violates an invariant or differs from the in-memory model.
async fn compare(history: &[Operation], backends: &[Backend]) -> Result<(), (Backend, String)> {
    let run = async |backend| Run::transcript(backend, history).await.map_err(|violation| (backend, violation));
    let expected = run(Backend::Memory).await?;
    let mut transcripts = Vec::new();
    for &backend in backends {
        transcripts.push((backend, run(backend).await?));
    }
    for (backend, found) in transcripts {
        if let Some(line) = (0..expected.len()).find(|line| expected.get(*line) != found.get(*line)) {
            let before = expected[line.saturating_sub(30)..line].join("\n");
            let expected = &expected[line];
            let found = found.get(line).map_or("nothing", String::as_str);
            return Err((backend, format!("I24: {backend:?} differs\n{before}\nmodel: {expected}\nfound: {found}")));
        }
    }
    Ok(())
}
