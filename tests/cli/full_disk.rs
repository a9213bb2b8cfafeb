//! `jobq cleanup` on a disk without room, where it is needed most.

use crate::project::{CommandOutput, JOBQ, TestProject};

/// Jobs that have ended, with 100 KiB of payloads in each hundred.
const JOBS: usize = 2_000;

/// A project whose database is on a file system of 4 MiB at `disk`, which only `script` sees.
fn on_a_small_disk(project: &TestProject, script: &str) -> CommandOutput {
    let script = format!("cp jobq.db disk/; head -c 8M /dev/zero > disk/filler 2>/dev/null; {script}");
    let mut shell = project.with_tmpfs("size=4m", "sh");
    shell.args(["-c", &script]).env("JOBQ", JOBQ).env("JOBQ_QUEUE__DATABASE", "disk/jobq.db").output().unwrap().into()
}

fn project() -> TestProject {
    let project = TestProject::new("");
    assert_eq!(project.jobq(&["enqueue", "--bulk", "/dev/null"]).code, 0);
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
