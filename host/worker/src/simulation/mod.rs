//! A simulation of the worker: several daemons share one in-memory store and a fake clock. Crashes, freezes, clock
//! jumps and lost replies are generated from a seed. The message of a violation begins with one of these names:
//!
//! - `I1`, `I4`, `I6`: jobs that are lost, attempts that are counted twice or not at all (`world/checks.rs`).
//! - `I2`, `I16`, `claim`: claims of jobs that are not due, paused, over a limit, or more than was asked for
//!   (`world/checks.rs`).
//! - `I3`: guests without a valid lease, and the rescue of a job whose daemon is alive (`world/{guests,checks}.rs`).
//! - `I13`: shutdowns that take too long or leave jobs running (`world/shutdown.rs`).
//! - `I14`: a slot that stays free until the next poll although a type has due jobs (`world/checks.rs`).
//! - `I15`: attempts that count although their guest never started (`world/{store,checks}.rs`).
//! - `overlap`: a job that was cancelled and retried, and whose earlier guest keeps running beside the new one
//!   (`world/guests.rs`).
//! - `rescue`: jobs that stay `running` after their daemon died, for example because the clock was set back
//!   (`world/checks.rs`).
//! - `slots`: more guests than slots (`world/guests.rs`).
//! - `steps`: steps that are repeated or change their value (`world/steps.rs`).
//! - `spins`, `starved`: endless loops, and jobs that never end (`world/mod.rs`).
//!
//! Dispatchers are notified of a commit only if it adds work. The real store reports every commit, and those extra
//! wake-ups would hide bugs in which a slot stays idle until the next report.
//!
//! `JOBQ_SIMULATION=10000..60000` runs other seeds; `JOBQ_SIMULATION=4711` runs one and prints its events.

mod daemon;
mod schedules;
mod script;
mod world;

use std::ops::Range;
use std::panic;
use std::sync::atomic::{AtomicU64, Ordering};

use self::script::{Script, shrink};
use self::world::World;

/// The number of histories in a test run. `.ci/full simulation` runs more.
const HISTORIES: u64 = 1000;

#[test]
fn every_history_keeps_the_invariants() {
    let requested = std::env::var("JOBQ_SIMULATION").unwrap_or_else(|_| format!("0..{HISTORIES}"));
    let seeds = range(&requested);
    let next = AtomicU64::new(seeds.start);
    let events = AtomicU64::new(0);
    let threads = std::thread::available_parallelism().map_or(2, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    let script = Script::of(seed);
                    match World::run(&script, seeds.end - seeds.start == 1) {
                        Ok(count) => _ = events.fetch_add(count, Ordering::Relaxed),
                        Err(violation) => {
                            next.store(seeds.end, Ordering::Relaxed);
                            panic!("{}", report(&script, &violation));
                        }
                    }
                }
            });
        }
    });
    println!("{} histories, {} events", seeds.end - seeds.start, events.load(Ordering::Relaxed));
}

fn report(script: &Script, violation: &str) -> String {
    let kind = |violation: &str| violation.split(':').next().map(str::to_owned);
    let small = shrink(script, |script| World::run(script, false).is_err_and(|other| kind(&other) == kind(violation)));
    let last = World::run(&small, true).expect_err("it failed a moment ago");
    let inputs: Vec<String> = small.inputs.iter().map(|(at, input)| format!("  at {at:?}: {input:?}")).collect();
    let Script { seed, slots, poll, .. } = small;
    format!(
        "seed {seed}: {violation}\nthe shortest script that fails in the same way: slots {slots:?}, poll {poll:?},\n{}\n{last}",
        inputs.join("\n")
    )
}

fn range(requested: &str) -> Range<u64> {
    let number = |text: &str| text.parse().expect("JOBQ_SIMULATION is a seed or a range of seeds such as 0..1000");
    match requested.split_once("..") {
        Some((from, to)) => number(from)..number(to),
        None => number(requested)..number(requested) + 1,
    }
}
