//! Where an attempt's time went: what it computed and waited, and its profile.

use std::sync::Arc;
use std::time::Duration;

use jobq_sandbox::{AttemptHandle, GuestOutcome, Metering};
use serde_json::Value;

use crate::support::{Run, load};

const WAIT: Duration = Duration::from_millis(200);

/// A program that spins in `hot` until 200 ms have passed, and then sleeps as long in `slow`.
const PROGRAM: &str = r#"(module
    (import "wasi_snapshot_preview1" "clock_time_get" (func $time (param i32 i64 i32) (result i32)))
    (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
    (memory (export "memory") 1)
    (func $now (result i64) (drop (call $time (i32.const 1) (i64.const 0) (i32.const 200))) (i64.load (i32.const 200)))
    (func $_ZN4test3hot17h0123456789abcdefE (local $end i64)
        (local.set $end (i64.add (call $now) (i64.const 200000000)))
        (loop (br_if 0 (i64.lt_u (call $now) (local.get $end)))))
    (func $slow
        (i32.store (i32.const 16) (i32.const 1))
        (i64.store (i32.const 24) (i64.const 200000000))
        (drop (call $poll (i32.const 0) (i32.const 104) (i32.const 1) (i32.const 200))))
    (func $main (export "_start") (call $_ZN4test3hot17h0123456789abcdefE) (call $slow)))"#;

fn program() -> Run {
    Run::of(load(&wat::parse_str(PROGRAM).unwrap(), Metering::Time).unwrap(), "{}")
}

/// Runs an attempt, and returns the only thread of its profile.
async fn profile(mut run: Run) -> Thread {
    run.handle = Arc::new(AttemptHandle::with_profiler(run.plugin.profiler("tested").unwrap()));
    let report = run.alone().await;
    assert!(matches!(report.outcome, GuestOutcome::Completed(_)), "{report:?}");
    let mut json = Vec::new();
    run.handle.profiler().unwrap().finish(&mut json).unwrap();
    Thread(serde_json::from_slice::<Value>(&json).unwrap()["threads"][0].take())
}

struct Thread(Value);

impl Thread {
    fn cell(&self, table: &str, column: &str, row: &Value) -> &Value {
        &self.0[table][column][row.as_u64().unwrap() as usize]
    }

    fn string(&self, index: &Value) -> &str {
        self.0["stringArray"][index.as_u64().unwrap() as usize].as_str().unwrap()
    }

    /// Returns the number of samples that have `function` anywhere in their stack.
    fn samples_in(&self, function: &str) -> usize {
        let has_function = |stack: &&Value| {
            let mut stack = *stack;
            while !stack.is_null() {
                let func = self.cell("frameTable", "func", self.cell("stackTable", "frame", stack));
                if self.string(self.cell("funcTable", "name", func)) == function {
                    return true;
                }
                stack = self.cell("stackTable", "prefix", stack);
            }
            false
        };
        self.0["samples"]["stack"].as_array().unwrap().iter().filter(has_function).count()
    }

    /// Returns the total duration of the markers with this name.
    fn marked(&self, name: &str) -> Duration {
        let markers = &self.0["markers"];
        let starts = (0..markers["length"].as_u64().unwrap() as usize).step_by(2);
        let named = starts.filter(|row| self.string(&markers["name"][row]) == name);
        let millis =
            |row: usize| markers["endTime"][row + 1].as_f64().unwrap() - markers["startTime"][row].as_f64().unwrap();
        Duration::from_secs_f64(named.map(millis).sum::<f64>() / 1000.0)
    }
}

#[test]
async fn sleeping_is_not_computing() {
    let report = program().alone().await;
    let computed = report.computed.unwrap();
    assert!(!computed.is_zero() && report.duration - computed >= WAIT / 10, "{report:?}");
}

#[test]
async fn a_profile_shows_the_function_that_computes_and_the_call_that_waits() {
    let thread = profile(program()).await;
    // There is a sample every 5 ms, however busy the machine is.
    assert!(thread.samples_in("test::hot") >= 39, "{}", thread.0);
    assert!(thread.samples_in("slow") >= 39, "{}", thread.0);
    assert!(thread.samples_in("poll_oneoff") >= 39, "{}", thread.0);
    assert!(thread.marked("poll_oneoff") >= WAIT - Duration::from_millis(1), "{}", thread.0);
}

#[test]
async fn a_profile_marks_the_time_in_which_all_tasks_wait() {
    let thread = profile(Run::guest("wasi3", r#"[{"op": "sleep", "ms": 200}]"#)).await;
    assert!(!thread.marked("all tasks waiting").is_zero(), "{}", thread.0);
}
