//! Upgrading a queue from the oldest supported schema.

use jobq_harness::old_schema;

use crate::project::TestProject;

/// Creates the tables as the first supported version of jobq did.
pub(super) fn create_old_queue(project: &TestProject) {
    match &project.server {
        Some(server) => project.execute(&old_schema::postgres(&server.schema, 3)),
        None => project.execute(old_schema::SQLITE),
    }
}

fn old_project() -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    create_old_queue(&project);
    project
}

/// Runs SQL in which `{now}` is the current time.
fn execute(project: &TestProject, sql: &str) {
    project.execute(&sql.replace("{now}", if project.server.is_some() { "now()" } else { "unixepoch() * 1000" }));
}

fn run(project: &TestProject, args: &[&str]) {
    let output = project.jobq(args);
    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn the_application_keeps_its_rows_triggers_and_indexes() {
    let project = old_project();
    let trigger = match project.server {
        Some(_) => {
            "CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT
             AS 'BEGIN INSERT INTO audit VALUES (new.seq); RETURN new; END';
             CREATE TRIGGER audit AFTER INSERT ON jobs FOR EACH ROW EXECUTE FUNCTION audit()"
        }
        None => "CREATE TRIGGER audit AFTER INSERT ON jobs BEGIN INSERT INTO audit VALUES (new.seq); END",
    };
    project.execute(&format!(
        "INSERT INTO jobs (id, type) VALUES ('deleted', 'echo'), ('kept', 'echo'), ('newest', 'echo');
         DELETE FROM jobs WHERE id <> 'kept';
         CREATE TABLE invoices (job bigint REFERENCES jobs (seq) ON DELETE CASCADE);
         CREATE TABLE orders (job text REFERENCES jobs (id) ON DELETE SET NULL);
         INSERT INTO invoices VALUES (2);
         INSERT INTO orders VALUES ('kept');
         CREATE INDEX by_creation ON jobs (created_at);
         CREATE TABLE audit (job bigint);
         {trigger}"
    ));
    project.enqueue("echo", "1", &[]);
    assert_eq!(project.count("SELECT seq FROM jobs WHERE id = 'kept'"), 2);
    assert_eq!(project.count("SELECT job FROM audit"), 4, "the trigger fires, and no `seq` is reused");
    let references = || project.count("SELECT (SELECT count(*) FROM invoices) + (SELECT count(job) FROM orders)");
    assert_eq!(references(), 2);
    project.execute("DROP INDEX by_creation");
    run(&project, &["delete", "kept"]);
    assert_eq!((references(), project.count("SELECT count(*) FROM orders")), (0, 1));
}

#[test]
fn waiting_and_cancelled_children_carry_on() {
    let project = old_project();
    execute(
        &project,
        "INSERT INTO jobs (id, type, status, completed_at) VALUES ('dead', 'echo', 'dead', {now});
         INSERT INTO jobs (id, type) VALUES ('parent', 'elsewhere'), ('waiting', 'echo'), ('broken', 'echo'), ('by-hand', 'echo');
         INSERT INTO jobs__after (seq, parent) VALUES (3, 2), (4, 1), (5, 1);
         UPDATE jobs__after SET state = 2 WHERE parent = 1;
         UPDATE jobs SET status = 'cancelled', completed_at = {now} WHERE seq > 3;
         UPDATE jobs SET error = 'parent dead is dead' WHERE id = 'broken'",
    );
    let statuses = || ["waiting", "broken", "by-hand"].map(|id| project.show(id)["status"].clone());
    run(&project, &["retry", "dead"]);
    let daemon = project.daemon();
    project.await_status("broken", "completed");
    assert_eq!(statuses(), ["pending", "completed", "cancelled"]);
    project.plugin("elsewhere", "echo");
    project.await_status("waiting", "completed");
    daemon.stop();
}

#[test]
fn the_upgrade_waits_until_older_daemons_have_stopped() {
    let project = old_project();
    execute(
        &project,
        "INSERT INTO jobs__daemons (worker, pid, started_at, seen_at, slots, busy) VALUES ('old', 1, {now}, {now}, 1, 0)",
    );
    let version = || project.count("SELECT version FROM jobq_queues");
    let before = version();
    let refused = project.jobq(&["enqueue", "echo"]);
    assert!(refused.stderr.contains("while an older daemon is running: old"), "{refused:?}");
    assert!(refused.stderr.contains("stop it first"), "{refused:?}");
    assert_eq!(version(), before);
    project.execute("DELETE FROM jobs__daemons");
    project.enqueue("echo", "1", &[]);
    assert!(version() > before);
}
