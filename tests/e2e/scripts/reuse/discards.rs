//! When an instance is discarded.

use serde_json::json;

use super::support::{DATA, Echo, javascript, respond_with};

#[gate_test]
fn an_instance_is_kept_only_after_a_completed_attempt_that_left_nothing_open() {
    let whole = respond_with("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok");
    let endless = respond_with("HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nok");
    let served = javascript(&format!("{DATA}\nhttp = ['http://127.0.0.1:{whole}', 'http://127.0.0.1:{endless}']"));
    served.act("look_in_tmp").fresh_value();
    served.act_with("ignore_response", json!({ "port": whole })).warm_value();

    for (action, reason, count) in [
        ("fail", "not_completed", 1),
        ("snooze", "not_completed", 2),
        ("ignore_response", "open_request", 1),
        ("leave_file_open", "open_file", 1),
        ("leave_in_tmp", "tmp_file", 1),
    ] {
        assert_eq!(served.act_with(action, json!({ "port": endless })).attempt["warm"], true, "{action}");
        served.await_discards(reason, count);
        served.act("nothing").fresh_value();
    }
}

#[gate_test]
fn an_idle_instance_is_discarded_when_its_connection_closes() {
    let echo = Echo::start();
    let served = javascript(&echo.grant());
    let exchange = || served.act_with("echo", json!({ "port": echo.port, "bytes": 1 })).number();
    assert_eq!([exchange(), exchange()], [1, 2]);
    assert_eq!(echo.connections(), 1);

    echo.close_all();
    assert_eq!(exchange(), 1);
    // No job is needed for that.
    echo.close_all();
    served.await_discards("connection", 2);

    let goodbye = || served.act_with("say_goodbye", json!({ "port": echo.port })).number();
    assert_eq!([goodbye(), goodbye()], [1, 2], "a connection that the handler has ended doesn't count");
}

#[gate_test]
fn a_leak_retires_instances_and_fails_no_job() {
    let served = javascript("memory = '64MiB'");
    let numbers: Vec<u64> = (0..8).map(|_| served.act_with("leak", json!({ "mebibytes": 8 })).number()).collect();
    assert!(numbers.contains(&2) && numbers[1..].contains(&1), "{numbers:?}");
}

#[gate_test]
fn idle_instances_count_against_the_slots_and_make_way() {
    let served = javascript("[worker]\nconcurrency = 2");
    let in_group = |group: &str| served.run_job(&json!({ "type": "a", "group": group })).number();
    assert_eq!(["x", "y", "x", "z", "x", "y"].map(in_group), [1, 1, 2, 1, 3, 1]);
    served.await_discards("evicted", 2);

    // wasmtime's instance pool would run out if these were all kept.
    for group in 0..20 {
        assert_eq!(in_group(&group.to_string()), 1);
    }
}

#[test]
fn a_version_that_only_works_fresh_stops_being_reused() {
    let project = crate::scripts::support::project(
        "[jobs.a]\nreuse = true\nmax_attempts = 2\nbackoff = { base = '0s', max = '0s' }",
    );
    let source = "let isClosed = false
        export function handle() {
          if (isClosed) throw new Error('Cannot use a pool after calling end on the pool')
          isClosed = true
        }";
    project.script("a.js", source);
    let daemon = project.daemon();
    let attempts =
        [(); 6].map(|()| project.await_status(&project.enqueue("a", "{}", &[]), "completed")["attempts"].clone());
    assert_eq!(attempts, [1, 2, 2, 1, 1, 1]);
    assert!(daemon.log().contains("are no longer reused"), "{}", daemon.log());
}
