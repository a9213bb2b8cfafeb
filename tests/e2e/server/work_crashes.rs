//! A job that kills an external worker's process dies alone.

use jobq_harness::eventually;
use serde_json::{Value, json};

use super::client::Served;

#[test]
fn only_the_job_that_crashes_its_worker_dies() {
    let served =
        Served::external("[worker]\nlease = \"2s\"\n[defaults]\nmax_attempts = 2\nbackoff = { base = \"0s\" }");
    let before = served.add(&json!({}));
    let poison = served.add(&json!({ "payload": "poison" }));
    let after = served.add(&json!({}));

    // The worker completes its jobs, unless it has claimed the poison job with them.
    eventually("all jobs to finish", || {
        let jobs = served.claim("1s", 8);
        if jobs.iter().all(|job| job["id"] != poison.as_str()) {
            for job in &jobs {
                // On a slow machine, the lease may have expired.
                served.report("complete", &job["lease"], &json!({}));
            }
        }
        let is_finished = |id: &&String| matches!(served.job(id)["status"].as_str(), Some("completed" | "dead"));
        [&before, &poison, &after].iter().all(is_finished).then_some(())
    });

    for id in [&before, &after] {
        assert_eq!(served.job(id)["status"], "completed");
    }
    assert_eq!(served.job(&poison)["status"], "dead");
    let counted: Vec<Value> = served.outcomes(&poison).into_iter().filter(|outcome| outcome != "requeued").collect();
    assert_eq!(counted, ["lost", "lost"]);
}

#[test]
fn a_crash_is_not_taken_for_a_timeout_if_the_worker_was_silent_before() {
    let served = Served::external("[worker]\nlease = \"4s\"\n[defaults]\ntimeout = \"2100ms\"");
    let jobs = [served.add(&json!({})), served.add(&json!({}))];
    assert_eq!(served.claim("60s", 8).len(), 2);
    for id in &jobs {
        assert_eq!(eventually("the attempt to end", || served.outcomes(id).first().cloned()), "requeued");
    }
}

#[test]
fn a_suspect_has_its_worker_to_itself_but_stops_no_other_worker() {
    let served = Served::external("[worker]\nlease = \"5m\"\n[defaults]\ntimeout = \"1h\"");
    let first = served.add(&json!({}));
    let running = served.lease();
    let suspect = served.add(&json!({}));
    // So many crashes give the suspect a head start of hours.
    served.project.execute(&format!("UPDATE jobs SET crashes = 9 WHERE id = '{suspect}'"));
    let last = served.add(&json!({}));
    assert_eq!(served.claim("0s", 8), [] as [Value; 0], "the worker is still running {first}");

    served.done("complete", &running, &json!({}));
    let alone = served.claim("60s", 8);
    assert_eq!(alone.iter().map(|job| &job["id"]).collect::<Vec<_>>(), [suspect.as_str()]);
    assert_eq!(served.claim("100ms", 8), [] as [Value; 0], "the suspect is running");

    let claim = json!({ "types": ["invoice"], "worker": "web-2" });
    let other = served.post("/v1/work/claim?wait=60s", &claim.to_string()).json();
    assert_eq!((&other["jobs"][0]["id"], &other["jobs"][0]["attempt"]), (&json!(last), &json!(1)));
}
