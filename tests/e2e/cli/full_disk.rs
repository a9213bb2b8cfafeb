//! `jobq cleanup` on a full disk, where it is needed most.

use crate::project::{CommandOutput, JOBQ, TestProject};

/// The number of completed jobs. Each has a payload of about 1 KB.
const JOBS: usize = 2_000;

/// Runs `script` with a copy of the database on a full 4 MiB file system. It is mounted at `disk`, and is visible only
/// to the script.
fn on_a_small_disk(project: &TestProject, script: &str) -> CommandOutput {
    let script = format!("cp jobq.db disk/; head -c 8M /dev/zero > disk/filler 2>/dev/null; {script}");
    let mut shell = project.with_tmpfs("size=4m", "sh");
    shell.args(["-c", &script]).env("JOBQ", JOBQ).env("JOBQ_QUEUE__DATABASE", "disk/jobq.db").output().unwrap().into()
}

fn project() -> TestProject {
    let project = TestProject::new("");
    assert_eq!(project.jobq(&["migrate"]).code, 0);
    let insert = format!(
        "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {JOBS})
         INSERT INTO jobs (type, payload, status, completed_at)
         SELECT 'work', json_quote(printf('%01000d', i)), 'completed', 1700000000000 FROM n"
    );
    let sql = project.sql();
    sql.execute_batch(&insert).unwrap();
    sql.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
    project
}

#[test]
fn a_cleanup_with_little_room_deletes_everything() {
    let script = "truncate -s -256K disk/filler\n\"$JOBQ\" cleanup --older-than 0s";
    let output = on_a_small_disk(&project(), script);
    assert!(output.code == 0 && output.stdout.ends_with(&format!("deleted {JOBS} jobs\n")), "{output:?}");
}

#[test]
fn a_cleanup_without_any_room_reports_what_to_do() {
    let output = on_a_small_disk(&project(), "\"$JOBQ\" cleanup --older-than 0s");
    assert_eq!(output.code, 1, "{output:?}");
    assert!(
        output.stderr.contains("no space is left") && output.stderr.contains("free about 100 KiB first"),
        "{output:?}"
    );
}

#[test]
fn the_status_has_a_note_about_a_full_disk() {
    let output = on_a_small_disk(&project(), "truncate -s -256K disk/filler\n\"$JOBQ\" status");
    assert!(output.code == 0 && output.stdout.contains("note: the disk of `"), "{output:?}");
}
