//! Where an attempt's time went, and how close a type's attempts came to its limits.

use serde_json::Value;

use crate::project::TestProject;

#[test]
fn an_attempt_records_how_long_it_computed_and_waited() {
    let project = TestProject::new("");
    project.plugin("nap", "sleep");
    let _daemon = project.daemon();
    let id = project.enqueue("nap", r#"{"ms": 300}"#, &[]);
    let shown = project.await_status(&id, "completed")["attempts_log"][0].take();
    let run = project.jobq(&["plugin", "run", "plugins/nap.wasm", r#"{"ms": 300}"#, "-o", "json"]);
    for attempt in [shown, serde_json::from_str(&run.stdout).unwrap()] {
        let millis = |key: &str| attempt[key].as_u64().unwrap();
        assert_eq!(millis("computed_ms") + millis("waited_ms"), millis("duration_ms"), "{attempt}");
        assert!(millis("waited_ms") > 0, "{attempt}");
    }
    assert!(project.jobq(&["show", &id]).stdout.contains("COMPUTED  WAITED"));
}

#[test]
fn status_compares_the_highest_use_with_each_limit() {
    let project =
        TestProject::new("[jobs.nap]\ntimeout = '1h'\nmemory = '64MiB'\nfuel = 1_000_000_000\nmax_attempts = 1");
    project.plugin("nap", "sleep");
    let daemon = project.daemon();
    let short = project.await_status(&project.enqueue("nap", r#"{"ms": 1}"#, &[]), "completed");
    let long = project.await_status(&project.enqueue("nap", r#"{"ms": 3600000}"#, &["--timeout", "200ms"]), "dead");
    // Stopping the daemon writes its statistics.
    daemon.stop();

    let report: Value = serde_json::from_str(&project.jobq(&["status", "--limits", "-o", "json"]).stdout).unwrap();
    let nap = &report["types"][0];
    assert_eq!(nap["attempts"], 2, "{report}");
    for (key, of_attempt, limit, exceeded) in [
        ("timeout_ms", "duration_ms", 3_600_000, 1),
        ("fuel", "fuel", 1_000_000_000, 0),
        ("memory_bytes", "peak_memory_bytes", 64 << 20, 0),
    ] {
        let peak = [&short, &long].map(|job| job["attempts_log"][0][of_attempt].as_u64().unwrap()).into_iter().max();
        assert_eq!(nap[key], serde_json::json!({ "peak": peak, "limit": limit, "exceeded": exceeded }), "{key}");
    }
    let text = project.jobq(&["status", "--limits"]).stdout;
    assert!(text.contains("of 1h (0%), 1 exceeded") && text.contains("of 64.0 MiB"), "{text}");
}

#[test]
fn a_profile_is_written_even_if_the_attempt_fails_and_is_refused_where_it_would_say_nothing() {
    let project = TestProject::new("");
    project.plugin("nap", "sleep");
    let run = ["plugin", "run", "plugins/nap.wasm", r#"{"ms": 3600000}"#, "--timeout", "200ms", "--profile"];
    project.assert_exit(&[&run[..], &["profile.json"]].concat(), 100, "time limit");
    let profile: Value = serde_json::from_slice(&std::fs::read(project.path("profile.json")).unwrap()).unwrap();
    assert!(profile["threads"][0]["samples"]["length"].as_u64().unwrap() >= 39);

    project.assert_exit(&[&run[..], &["missing/profile.json"]].concat(), 1, "cannot write `missing/profile.json`");
    std::fs::write(project.path("cases.ndjson"), "{}\n").unwrap();
    project.assert_exit(
        &["plugin", "run", "plugins/nap.wasm", "@cases.ndjson", "--profile", "p"],
        2,
        "for one attempt",
    );
}
