//! `/readyz`, `jobq why`, the log and the metrics all say so when claims or writes are failing.

use jobq_harness::eventually;

use super::client::Served;

impl Served {
    /// Makes each `event` on `table` fail with a database error, where `condition` holds.
    fn break_table(&self, event: &str, table: &str, condition: &str) {
        self.project.execute(&match self.project.server {
            None => format!("CREATE TRIGGER broken BEFORE {event} ON {table} WHEN {condition} BEGIN SELECT json('{{'); END"),
            Some(_) => format!(
                "CREATE FUNCTION broken() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM 1 FROM missing; END $$;
                 CREATE TRIGGER broken BEFORE {event} ON {table} FOR EACH ROW WHEN ({condition}) EXECUTE FUNCTION broken()"
            ),
        });
    }

    fn repair(&self) {
        self.project.execute(if self.project.server.is_some() {
            "DROP FUNCTION broken CASCADE"
        } else {
            "DROP TRIGGER broken"
        });
    }

    fn await_readiness(&self, status: u16) {
        eventually("/readyz", || (self.send("GET", "/readyz", &[], "").status == status).then_some(()));
    }

    fn await_why(&self, id: &str, text: &str) {
        eventually(text, || self.project.jobq(&["why", id]).stdout.contains(text).then_some(()));
    }

    pub(super) fn has_metric(&self, line: &str) -> bool {
        self.send("GET", "/metrics", &[], "").body.lines().any(|found| found == line)
    }
}

#[gate_test]
fn claims_that_keep_failing_are_reported_until_they_succeed() {
    // Every claim of this type writes to the table of rates.
    let mut served = Served::with("[jobs.echo]\nrate = '9/1s'", &["echo"]);
    served.await_readiness(200);
    served.break_table("INSERT", "jobs__rates", "true");
    let id = served.project.enqueue("echo", "1", &[]);
    served.await_readiness(503);
    served.await_why(&id, "are failing (cannot claim: ");
    served.daemon.await_line("cannot claim");
    assert!(served.has_metric("jobq_failing 1") && !served.has_metric("jobq_store_errors_total 0"));
    served.repair();
    served.project.await_status(&id, "completed");
    served.await_readiness(200);
}

#[gate_test]
fn a_job_that_cannot_be_claimed_is_reported_by_id_and_stops_no_other() {
    let mut served = Served::with("", &["echo"]);
    served.await_readiness(200);
    served.break_table("UPDATE", "jobs", "old.priority = 9");
    let bad = served.project.enqueue("echo", "1", &["--priority", "9"]);
    served.daemon.await_line(&format!("job {bad} is set aside"));
    served.await_why(&bad, "it is set aside (cannot claim it: ");
    served.await_readiness(503);
    eventually("the metric", || served.has_metric("jobq_set_aside_jobs 1").then_some(()));
    served.project.await_status(&served.project.enqueue("echo", "2", &[]), "completed");
    served.await_readiness(200);
    served.repair();
    served.project.await_status(&bad, "completed");
}

#[test]
fn requests_that_cannot_be_committed_are_logged() {
    let mut served = Served::with("", &["echo"]);
    served.await_readiness(200);
    served.break_table("INSERT", "jobs", "true");
    eventually("the daemon to count as failing", || {
        served.post("/v1/jobs", r#"{"type": "echo"}"#).problem(500, "internal");
        served.has_metric("jobq_failing 1").then_some(())
    });
    served.daemon.await_line("cannot serve a request: the database failed");
}
