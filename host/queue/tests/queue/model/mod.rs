//! The differential model test: random histories of operations, run on SQLite, PostgreSQL and the in-memory model.
//!
//! Each run checks the [`invariants`] after every operation, and ends by draining the queue to check liveness. The
//! transcripts of the three runs must then be identical. A failing history is shrunk and printed with its seed.
//!
//! `JOBQ_MODEL_SEEDS=7` replays one seed, and `JOBQ_MODEL_SEEDS=0..10000` runs a range.

mod backend;
mod generate;
mod invariants;
mod liveness;
mod operation;
mod reads;
mod run;
mod stop;

use std::cell::RefCell;
use std::ops::Range;

use jobq_harness::Backend;
use proptest::test_runner::{Config, RngSeed, TestCaseError, TestError, TestRunner, contextualize_config};

use self::operation::Operation;
use self::run::Run;

/// The seeds that run by default.
const SEEDS: Range<u64> = 0..100;

// Separate tests run in parallel.
#[test]
fn even_seeds_agree_on_all_backends() {
    seeds().filter(|seed| seed % 2 == 0).for_each(check);
}

#[test]
fn odd_seeds_agree_on_all_backends() {
    seeds().filter(|seed| seed % 2 == 1).for_each(check);
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("JOBQ_MODEL_SEEDS") else { return SEEDS };
    let number = |text: &str| text.parse::<u64>().expect("JOBQ_MODEL_SEEDS is a number or a range such as 0..100");
    text.split_once("..").map_or_else(|| number(&text)..number(&text) + 1, |(start, end)| number(start)..number(end))
}

fn check(seed: u64) {
    // Without a server, skip here: the runner would report the unwinding as a failure.
    jobq_harness::postgres::url();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let config = Config {
        cases: 1,
        max_shrink_iters: 5_000,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(seed),
        ..Config::default()
    };
    // Once a backend has failed, shrinking runs only that one.
    let backends = RefCell::new(vec![Backend::Sqlite, Backend::Postgres]);
    let test = |history: Vec<Operation>| {
        let compared = runtime.block_on(compare(&history, &backends.borrow()));
        compared.map_err(|(backend, violation)| {
            backends.borrow_mut().retain(|other| *other == backend);
            TestCaseError::fail(violation)
        })
    };
    match TestRunner::new(contextualize_config(config)).run(&generate::history(seed), test) {
        Ok(()) => {}
        Err(TestError::Fail(violation, history)) => {
            let lines: Vec<String> = history.iter().map(|operation| format!("    {operation:?}")).collect();
            panic!("JOBQ_MODEL_SEEDS={seed} fails: {violation}\n\nShrunk history:\n{}", lines.join("\n"));
        }
        Err(error) => panic!("JOBQ_MODEL_SEEDS={seed}: {error}"),
    }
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
            let (expected, found) = (&expected[line], found.get(line).map_or("nothing", String::as_str));
            return Err((backend, format!("I24: {backend:?} differs\n{before}\nmodel: {expected}\nfound: {found}")));
        }
    }
    Ok(())
}
