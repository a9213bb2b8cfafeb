//! `jobq cleanup` on a disk without room, where it is needed most.

use std::process::Command;

use crate::project::{CommandOutput, TestProject};

/// Jobs that have ended, with 100 KiB of payloads in each hundred.
const JOBS: usize = 2_000;

/// A project whose database is on a file system of 4 MiB at `disk`, which only `script` sees; `None` where mounting is not allowed.
fn on_a_small_disk(project: &TestProject, script: &str) -> Option<CommandOutput> {
    let script = format!(
        "mount -t tmpfs -o size=4m small disk && echo mounted || exit 1\n\
         cp jobq.db disk/\n\
         head -c 8M /dev/zero > disk/filler 2>/dev/null || true\n\
         {script}"
    );
    let jobq = project.command(&[]);
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--mount", "sh", "-c", &script]).current_dir(project.path("."));
    command.env("JOBQ", jobq.get_program()).env("JOBQ_QUEUE__DATABASE", "disk/jobq.db").env("NO_COLOR", "1");
    let output = command.output().ok()?;
    let text = |bytes| String::from_utf8(bytes).unwrap();
    let captured = CommandOutput {
        code: output.status.code().unwrap_or(-1),
        stdout: text(output.stdout),
        stderr: text(output.stderr),
    };
    if !captured.stdout.starts_with("mounted") {
        eprintln!("this machine allows no mount: {captured:?}");
        return None;
    }
    Some(captured)
}

fn project() -> TestProject {
    let project = TestProject::new("");
    std::fs::create_dir(project.path("disk")).unwrap();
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
    let Some(captured) = on_a_small_disk(&project(), script) else { return };
    assert!(captured.code == 0 && captured.stdout.ends_with(&format!("deleted {JOBS} jobs\n")), "{captured:?}");
}

#[test]
fn a_cleanup_without_any_room_reports_what_to_do() {
    let Some(captured) = on_a_small_disk(&project(), "\"$JOBQ\" cleanup --older-than 0s") else { return };
    assert_eq!(captured.code, 1, "{captured:?}");
    assert!(
        captured.stderr.contains("no space is left") && captured.stderr.contains("free about 100 KiB first"),
        "{captured:?}"
    );
}

#[test]
fn the_status_has_a_note_about_a_full_disk() {
    let Some(captured) = on_a_small_disk(&project(), "truncate -s -256K disk/filler\n\"$JOBQ\" status") else { return };
    assert!(captured.code == 0 && captured.stdout.contains("note: the disk of `"), "{captured:?}");
}
