//! What happened on the queue: history, rates, and metrics for Prometheus.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::client::Served;

/// A daemon that has run one job that completed and one that died.
fn served() -> Served {
    let served = Served::with("[jobs.echo]\nmax_running = 4\n", &["echo", "answers"]);
    let completed = served.project.enqueue("echo", "1", &[]);
    let dead = served.project.enqueue("answers", r#"{"do": "fatal", "message": "no"}"#, &[]);
    served.project.await_status(&completed, "completed");
    served.project.await_status(&dead, "dead");
    served
}

#[test]
fn the_history_has_what_happened() {
    let served = served();
    for range in ["15m", "1h", "24h", "7d"] {
        let history = served.get(&format!("/v1/history?range={range}"));
        let buckets = history["buckets"].as_array().unwrap();
        let sum = |key: &str| buckets.iter().map(|bucket| bucket[key].as_u64().unwrap()).sum::<u64>();
        assert_eq!((sum("enqueued"), sum("completed"), sum("failed")), (2, 1, 1), "{range}");
        assert_eq!(buckets[0]["time"], history["from"]);
    }
    let of_type = served.get("/v1/history?type=echo");
    let failed = of_type["buckets"].as_array().unwrap().iter().filter(|bucket| bucket["failed"] != 0).count();
    assert_eq!(failed, 0);
    served.send("GET", "/v1/history?range=2h", &[], "").problem(400, "bad_request");

    assert!(served.get("/v1/status")["rates"]["completed_per_minute"].is_number());
    let types = served.get("/v1/types");
    let recent: Vec<(&Value, bool)> = types["types"]
        .as_array()
        .unwrap()
        .iter()
        .map(|found| (&found["error_rate"], found["durations"]["p95_ms"].is_number()))
        .collect();
    assert_eq!(recent, [(&json!(1.0), true), (&json!(0.0), true)], "{types}");
}

#[test]
fn the_metrics_have_what_the_dashboard_and_the_alerts_ask_for() {
    let served = served();
    served.project.plugin("idle", "echo").await_plugin("idle", "serving");
    let response = served.send("GET", "/metrics", &[], "");
    assert_eq!(response.header("content-type"), Some("text/plain; version=0.0.4"));
    for line in [
        r#"jobq_enqueued_jobs_total{type="echo"} 1"#,
        r#"jobq_attempts_total{type="echo",outcome="completed"} 1"#,
        r#"jobq_attempts_total{type="answers",outcome="failed"} 1"#,
        r#"jobq_wait_seconds_bucket{type="echo",le="+Inf"} 1"#,
        r#"jobq_jobs{type="answers",status="dead"} 1"#,
        // These series must start at 0, so that alerts see the first dead job as an increase.
        r#"jobq_jobs{type="echo",status="dead"} 0"#,
        r#"jobq_jobs{type="idle",status="dead"} 0"#,
        r#"jobq_ended_jobs{status="completed"} 1"#,
        r#"jobq_plugins{type="echo",state="serving"} 1"#,
        r#"jobq_plugin_loads_total{type="echo",result="loaded"} 1"#,
        r#"jobq_limit_used_ratio{type="echo",limit="max_running"} 0"#,
        "jobq_daemons 1",
        "jobq_failed_writes_total 0",
    ] {
        assert!(response.body.lines().any(|found| found == line), "{line} is missing in\n{}", response.body);
    }
}

#[test]
fn the_guide_the_alerts_and_the_dashboard_only_use_metrics_that_exist() {
    let read = |file| std::fs::read_to_string(jobq_harness::repository().join("docs").join(file)).unwrap();
    // The reference is generated from a daemon's response, so it lists exactly the metrics that exist.
    let reference = read("reference/metrics.md");
    let exists = |name: &str| reference.contains(&format!("`{}`", name.trim_end_matches("_bucket")));
    for file in ["guides/monitoring.md", "monitoring/alerts.yml", "monitoring/grafana.json"] {
        let text = read(file);
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let unknown: BTreeSet<&str> = words.filter(|word| word.starts_with("jobq_") && !exists(word)).collect();
        assert!(unknown.is_empty(), "{file} names metrics that don't exist: {unknown:?}");
    }
}
