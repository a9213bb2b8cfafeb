//! `jobq import`: an application's own job table becomes a queue.

use serde_json::json;

use crate::project::TestProject;

pub(super) const TABLE: &str = "
CREATE TABLE jobs (id TEXT PRIMARY KEY, type TEXT NOT NULL, payload TEXT NOT NULL DEFAULT '{}',
  status TEXT NOT NULL DEFAULT 'pending', priority INTEGER NOT NULL DEFAULT 0, attempts INTEGER NOT NULL DEFAULT 0,
  max_attempts INTEGER NOT NULL DEFAULT 3, scheduled_at TEXT NOT NULL, started_at TEXT, completed_at TEXT, result TEXT, error TEXT,
  created_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%SZ', 'now')));
CREATE INDEX by_status ON jobs (status);
CREATE TABLE orders (job TEXT REFERENCES jobs (id) ON DELETE CASCADE);
INSERT INTO jobs (id, type, status, attempts, scheduled_at, completed_at, result) VALUES
  ('pending', 'echo', 'pending', 0, '0001-01-01T00:00:00Z', NULL, NULL),
  ('later', 'echo', 'pending', 0, '2999-01-01T02:00:00.250+02:00', NULL, NULL),
  ('running', 'echo', 'running', 0, '2026-01-01T00:00:00Z', NULL, NULL),
  ('failed', 'echo', 'failed', 1, '2026-01-01T00:00:00Z', '2026-01-01T00:00:01Z', NULL),
  ('dead', 'echo', 'failed', 3, '2026-01-01T00:00:00Z', NULL, NULL),
  ('done', 'echo', 'completed', 1, '2026-01-01T00:00:00Z', strftime('%Y-%m-%dT%H:%M:%SZ', 'now'), '[1]');
INSERT INTO orders VALUES ('done');";

#[gate_test]
fn a_table_is_imported_with_all_its_jobs_or_not_at_all() {
    let project = TestProject::new("");
    project.plugin("echo", "echo").execute(TABLE);
    for command in ["check", "run"] {
        let refused = project.jobq(&[command]);
        assert!(refused.code != 0 && (refused.stdout + &refused.stderr).contains("`jobq import`"), "{command}");
    }
    for (payload, due) in [("not JSON", "2026-01-01T00:00:00Z"), ("{}", "tomorrow"), ("{}", "2027")] {
        project.execute(&format!(
            "REPLACE INTO jobs (id, type, payload, scheduled_at) VALUES ('odd', 'echo', '{payload}', '{due}')"
        ));
        let refused = project.jobq(&["import"]);
        assert!(refused.code == 4 && refused.stderr.contains("cannot import job `odd`"), "{refused:?}");
        assert_eq!(project.count("SELECT count(*) FROM sqlite_schema WHERE type = 'table'"), 2);
    }
    project.execute(
        "UPDATE jobs SET scheduled_at = created_at, completed_at = '2026-01-01 05:00:00 +0000 UTC' WHERE id = 'odd'",
    );
    assert!(project.jobq(&["import"]).stderr.contains("its `completed_at` isn't a valid time"));
    project.execute("DELETE FROM jobs WHERE id = 'odd'");
    assert_eq!(project.jobq(&["import"]).stdout, "imported 6 jobs; the old table is kept as `jobs_before_import`\n");
    assert!(project.jobq(&["import"]).stderr.contains("is already a queue"));
    assert_eq!(project.show("later")["scheduled_at"], "2999-01-01T00:00:00.250Z");
    assert_eq!(project.show("done")["result"], "[1]");
    assert_eq!(project.jobq(&["run", "--drain"]).code, 0);
    let statuses = ["pending", "later", "running", "failed", "dead"].map(|id| project.show(id)["status"].clone());
    assert_eq!(json!(statuses), json!(["completed", "pending", "completed", "completed", "dead"]));
    project.execute("PRAGMA foreign_keys = on; DELETE FROM jobs WHERE id = 'done'");
    assert_eq!(project.count("SELECT count(*) FROM orders"), 0, "the foreign key refers to the queue");
    assert_eq!(project.count("SELECT count(*) FROM jobs_before_import"), 6);
}
