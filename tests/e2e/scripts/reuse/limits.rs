//! Each attempt in a warm instance has its own limits, and is held to them.

use serde_json::json;

use super::support::{DATA, Echo, javascript};

#[gate_test]
fn every_budget_starts_afresh_and_still_applies() {
    let echo = Echo::start();
    let limits = "fuel = 200_000_000\nmax_write = '100KiB'\nmax_transfer = '100KiB'\nmax_log = '1KiB'";
    let served = javascript(&format!("{DATA}\n{}\n{limits}", echo.grant()));
    served.act("nothing").fresh_value();

    for (action, options, excess, outcome, error) in [
        ("compute", json!({ "rounds": 100_000 }), json!({ "rounds": 500_000_000 }), "out_of_fuel", "fuel"),
        ("write", json!({ "bytes": 60_000 }), json!({ "bytes": 120_000 }), "failed", "`max_write`"),
        (
            "echo",
            json!({ "port": echo.port, "bytes": 30_000 }),
            json!({ "port": echo.port, "bytes": 60_000 }),
            "failed",
            "max_transfer",
        ),
    ] {
        let jobs: Vec<_> = (0..10).map(|_| served.act_with(action, options.clone())).collect();
        for job in &jobs {
            job.warm_value();
        }
        if action == "compute" {
            let fuel: u64 = jobs.iter().map(|job| job.attempt["fuel"].as_u64().unwrap()).sum();
            assert!(fuel > 200_000_000, "{fuel}");
        }
        served.act_with(action, excess).assert_warm_failure(outcome, error);
        served.act("nothing").fresh_value();
    }

    for _ in 0..3 {
        let job = served.act_with("print_text", json!({ "text": "x".repeat(300) }));
        assert!(job.log.len() == 3 && job.log.iter().all(|line| line.len() > 300), "{job:?}");
    }
}

#[gate_test]
fn a_warm_attempt_is_stopped_at_its_limits_of_time_and_memory() {
    let served = javascript("timeout = '1s'\nmemory = '32MiB'");
    served.act("nothing").fresh_value();
    served.act("spin").assert_warm_failure("timed_out", "`timeout`");
    served.act("nothing").fresh_value();
    served.act_with("leak", json!({ "mebibytes": 40 })).assert_warm_failure("out_of_memory", "`memory`");
}

#[gate_test]
fn a_job_that_earlier_ones_have_left_too_little_memory_completes_in_its_retry() {
    let served = javascript("memory = '64MiB'\nbackoff = { base = '1h' }\ndead_on = ['out_of_memory']");
    let leave_less_room = || served.act_with("leak", json!({ "mebibytes": 16 })).number();
    leave_less_room();
    let id = served.project.enqueue("a", r#"{"action": "leak", "mebibytes": 32}"#, &["--max-attempts", "2"]);
    let failed = served.project.await_status(&id, "failed");
    assert!(failed["error"].as_str().unwrap().contains("the instance was reused"), "{failed}");

    leave_less_room();
    assert_eq!(served.project.jobq(&["retry", &id]).code, 0);
    assert_eq!(served.project.await_status(&id, "completed")["attempts_log"][1]["warm"], false);
}

#[gate_test]
fn dead_on_applies_once_a_fresh_instance_has_run_out_of_fuel_too() {
    let served = javascript("fuel = 50_000_000\nbackoff = { base = '1ms' }\ndead_on = ['out_of_fuel']");
    served.act("nothing").fresh_value();
    let id = served.project.enqueue("a", r#"{"action": "spin"}"#, &["--max-attempts", "5"]);
    let job = served.project.await_status(&id, "dead");
    let attempts = job["attempts_log"].as_array().unwrap();
    let warm: Vec<_> = attempts.iter().map(|attempt| attempt["warm"].clone()).collect();
    assert_eq!(warm, [true, false]);
}

#[gate_test]
fn the_connections_of_earlier_attempts_count_as_open() {
    let echo = Echo::start();
    let served = javascript(&echo.grant());
    let connect = |count: u32| served.act_with("connect", json!({ "port": echo.port, "count": count }));
    assert_eq!([20, 20, 30].map(|count| connect(count).number()), [1, 2, 1]);

    let job = connect(40);
    job.assert_warm_failure("failed", "");
    assert!(job.log.iter().any(|line| line.contains("have 64 open at once")), "{job:?}");
}
