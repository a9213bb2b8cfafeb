//! Enqueueing while an application holds SQLite's write lock.

use super::client::{Served, finish};

#[test]
fn an_enqueue_that_times_out_on_the_lock_is_never_carried_out() {
    let served = Served::with("[jobs.invoice]\nhandler = 'external'\n", &[]);
    let job = r#"{"type": "invoice"}"#;
    let keyed = [("Content-Type", "application/json"), ("Idempotency-Key", "first")];
    assert_eq!(served.send("POST", "/v1/jobs", &keyed, job).status, 201);
    let application = served.project.sql();
    application.execute_batch("BEGIN IMMEDIATE").unwrap();
    let patient = served.begin("", "POST /v1/jobs", job, 0);
    served.post("/v1/jobs?lock_timeout=1ms", job).problem(503, "database_locked");
    served.post("/v1/jobs/bulk?lock_timeout=1ms", &format!("[{job}]")).problem(503, "database_locked");
    let replayed = served.send("POST", "/v1/jobs?lock_timeout=1ms", &keyed, job);
    assert_eq!(replayed.header("idempotency-replayed"), Some("true"));
    application.execute_batch("COMMIT").unwrap();
    assert_eq!(finish(&patient, "POST /v1/jobs"), 201);
    assert_eq!(served.post("/v1/jobs?lock_timeout=1m", job).status, 201);
    assert_eq!(served.project.count("SELECT count(*) FROM jobs"), 3);
}
