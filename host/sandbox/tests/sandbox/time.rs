//! The time limit.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use jobq_sandbox::{GuestOutcome, Metering};

use super::support::{Run, handler_doing, load};

const LIMIT: Duration = Duration::from_millis(300);

fn assert_timed_out(outcome: &GuestOutcome, location: &str) {
    let GuestOutcome::TimedOut(text) = outcome else { panic!("{outcome:?}") };
    assert!(text.contains("its time limit of 300ms"), "{text}");
    assert!(text.contains(location), "{text}");
}

#[test]
async fn a_loop_is_stopped_at_its_time_limit() {
    let (report, _) = Run::guest("spin", "{}").timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "at spin");
    assert!(report.duration >= LIMIT);
}

#[test]
async fn a_loop_with_metered_fuel_is_stopped_at_its_time_limit() {
    let plugin = super::support::guest("spin", Metering::Fuel);
    let (report, _) = Run::of(plugin, "{}").timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "at spin");
    assert!(report.fuel.is_some());
}

#[test]
async fn a_loop_in_a_start_function_is_stopped() {
    let (report, _) = Run::guest("spin_start", "{}").timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "at spin");
}

#[test]
async fn a_loop_in_the_allocator_is_stopped() {
    let module = r#"(module
        (memory (export "memory") 1)
        (func $room (export "cabi_realloc") (param i32 i32 i32 i32) (result i32) (loop (br 0)) unreachable)
        (func (export "jobq:handler/handler@0.1.1#handle") (param i32 i32 i32 i32 i32 i32 i32 i32) (result i32) (i32.const 16)))"#;
    let plugin = load(&super::support::handler(module), Metering::Time).expect("a handler");
    let (report, _) = Run::of(plugin, "{}").timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "at ");
}

#[test]
async fn a_guest_that_sleeps_in_the_host_is_stopped() {
    let (report, _) = Run::guest("sleep", r#"{"ms":600000}"#).timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "while waiting in a host call to `wasi:io/poll#");
    assert_timed_out(&report.outcome, "`:\n  at ");
    assert!(report.duration >= LIMIT);
}

#[test]
async fn the_timeout_of_a_core_module_names_its_call_and_its_frames() {
    let program = r#"(module
        (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
        (memory (export "memory") 1)
        (func $nap
            (i32.store (i32.const 16) (i32.const 1))
            (i64.store (i32.const 24) (i64.const 3600000000000))
            (drop (call $poll (i32.const 0) (i32.const 104) (i32.const 1) (i32.const 200))))
        (func $main (export "_start") (call $nap)))"#;
    let plugin = load(&wat::parse_str(program).unwrap(), Metering::Time).unwrap();
    let report = Run::of(plugin, "{}").timeout(LIMIT).alone().await;
    assert_timed_out(&report.outcome, "while waiting in a host call to `poll_oneoff`:\n  at nap\n  at main");
}

#[test]
async fn a_pause_of_the_clock_postpones_the_time_limit_of_a_guest_that_waits_or_computes() {
    for (guest, payload) in [("sleep", r#"{"ms":600000}"#), ("spin", "{}")] {
        let run = Run::guest(guest, payload).timeout(LIMIT);
        let _pause = run.handle.pause_clock(Instant::now(), 2 * LIMIT);
        let report = run.alone().await;
        assert_timed_out(&report.outcome, "");
        assert!(report.duration >= 3 * LIMIT, "{guest}: {report:?}");
    }
}

#[test]
async fn a_guest_within_its_time_limit_completes() {
    let report = Run::guest("sleep", r#"{"ms":50}"#).alone().await;
    assert_eq!(report.outcome, GuestOutcome::Completed("50".into()));
    assert!(report.duration >= Duration::from_millis(50), "{report:?}");
}

#[test]
async fn an_unreachable_time_limit_is_accepted() {
    let report = Run::guest("echo", "{}").timeout(Duration::MAX).alone().await;
    assert_eq!(report.outcome, GuestOutcome::Completed("{}".into()));
}

/// Four guests that never yield and a timer share one thread. The timer must fire.
#[test]
async fn timers_fire_while_guests_spin() {
    let spinning: Vec<_> = (0..4)
        .map(|_| tokio::spawn(async { Run::guest("spin", "{}").timeout(Duration::from_secs(2)).alone().await }))
        .collect();
    let start = Instant::now();
    let mut fired = 0;
    while !spinning.iter().all(|guest| guest.is_finished()) {
        tokio::time::sleep(Duration::from_millis(10)).await;
        fired += 1;
    }
    assert!(fired >= 8, "{fired} times in {:?}", start.elapsed());
    for guest in spinning {
        let report = guest.await.expect("the host does not panic");
        assert!(matches!(report.outcome, GuestOutcome::TimedOut(_)), "{report:?}");
    }
}

#[test]
async fn one_timeout_leaves_the_others_alone() {
    let sleeping: Vec<_> =
        (0..5).map(|_| tokio::spawn(async { Run::guest("sleep", r#"{"ms":600}"#).alone().await })).collect();
    let (report, _) = Run::guest("spin", "{}").timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "at spin");
    for guest in sleeping {
        assert_eq!(guest.await.expect("the host does not panic").outcome, GuestOutcome::Completed("600".into()));
    }
}

#[test]
async fn a_loop_that_fills_a_large_memory_is_stopped() {
    let fill = "(drop (memory.grow (i32.const 1023)))
        (loop (memory.fill (i32.const 2048) (i32.const 1) (i32.const 67000000)) (br 0))";
    let plugin = load(&handler_doing("", fill), Metering::Time).expect("a handler");
    let (report, _) = Run::of(plugin, "{}").timeout(LIMIT).beside_a_neighbour().await;
    assert_timed_out(&report.outcome, "at handle");
}

#[test]
async fn a_guest_with_a_large_memory_limit_is_cpu_bound_before_it_starts() {
    let run = Run::handler_doing("", "").memory(257 << 20);
    let mut attempt = pin!(run.alone());
    let is_pending = poll_fn(|context| Poll::Ready(attempt.as_mut().poll(context).is_pending())).await;
    assert!(is_pending && run.handle.is_cpu_bound());
    assert_eq!(attempt.await.outcome, GuestOutcome::Completed(String::new()));
}
