//! Errors about missing or invalid databases, tables and settings.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use crate::project::TestProject;

fn refused(project: &TestProject, args: &[&str], code: i32, texts: &[&str]) {
    let captured = project.jobq(args);
    assert_eq!((captured.code, captured.stdout.as_str()), (code, ""), "{args:?} {captured:?}");
    for text in texts {
        assert!(captured.stderr.contains(text), "{args:?} lacks {text:?}: {captured:?}");
    }
}

#[test]
fn commands_that_read_report_that_there_is_no_database() {
    let project = TestProject::new("");
    for args in
        [&["status"][..], &["list"], &["show", "x"], &["logs", "x"], &["retry", "x"], &["cancel", "x"], &["cleanup"]]
    {
        refused(&project, args, 3, &["there is no database", "jobq run"]);
    }
    assert!(!project.path("jobq.db").exists());
}

#[test]
fn a_table_of_another_program_is_not_touched() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.sql().execute_batch("CREATE TABLE jobs (title TEXT); INSERT INTO jobs VALUES ('gardener')").unwrap();
    for args in [&["status"][..], &["enqueue", "echo", "{}"], &["run"]] {
        refused(&project, args, 4, &["`jobs` exists", "queue.table"]);
    }
    assert_eq!(project.count("SELECT count(*) FROM jobs WHERE title = 'gardener'"), 1);
}

#[test]
fn a_queue_of_a_newer_jobq_is_refused() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.enqueue("echo", "{}", &[]);
    project.sql().execute("UPDATE jobq_queues SET version = 1000", []).unwrap();
    refused(&project, &["status"], 4, &["version 1000", "upgrade jobq"]);
}

#[test]
fn a_file_that_is_not_a_database_is_reported() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    fs::write(project.path("jobq.db"), "not a database at all, but long enough to look at".repeat(20)).unwrap();
    refused(&project, &["status"], 1, &["not a SQLite database", "jobq.db"]);
    fs::remove_file(project.path("jobq.db")).unwrap();
    fs::create_dir(project.path("jobq.db")).unwrap();
    refused(&project, &["enqueue", "echo", "{}"], 1, &["is not a file"]);
    project.configure("[queue]\ndatabase = \"missing/jobq.db\"\n");
    refused(&project, &["enqueue", "echo", "{}"], 1, &["there is no directory", "missing"]);
}

#[test]
fn settings_with_problems_stop_the_commands_that_need_them_and_show_them_all() {
    let project = TestProject::new("");
    project.configure("[worker]\nleese = \"15s\"\nconcurrency = -1\n");
    for args in [&["run"][..], &["cleanup"], &["plugin", "add", "flaky"]] {
        refused(&project, args, 2, &["leese", "did you mean", "concurrency", "jobq.toml"]);
    }
    let captured = project.jobq(&["check"]);
    assert_eq!(captured.code, 2, "{captured:?}");
    refused(&project, &["status", "--config", "nowhere.toml"], 2, &["nowhere.toml"]);
}

#[test]
fn unknown_ids_are_not_found() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.enqueue("echo", "{}", &[]);
    for args in [&["show", "nobody"][..], &["logs", "nobody"], &["retry", "nobody"], &["cancel", "nobody"]] {
        refused(&project, args, 3, &["no job has the id `nobody`"]);
    }
}

#[test]
fn usage_errors_exit_with_2_and_help_with_0() {
    let project = TestProject::new("");
    refused(&project, &["enqeue"], 2, &["enqueue"]);
    refused(&project, &["list", "--status", "ded"], 2, &["dead"]);
    let help = project.jobq(&["--help"]);
    assert_eq!(help.code, 0);
    assert!(help.stdout.contains("124  the wait timed out"), "{help:?}");
}

#[test]
fn advice_is_given_only_where_it_helps() {
    let project = TestProject::new("");
    let captured = project.jobq(&["pause"]);
    assert!(captured.code == 2 && !captured.stderr.contains("similar"), "{captured:?}");
    assert!(project.jobq(&["lst"]).stderr.contains("similar subcommand exists: 'list'"));
    let captured = project.jobq(&["cancel", "--label", "k"]);
    assert!(captured.code == 2 && !captured.stderr.contains("-- --label"), "{captured:?}");
    let mut command = project.command(&["show"]);
    let output = command.env("JOBQ_CONFIG", project.path("jobq.toml")).output().unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(stderr.contains("Usage: jobq show <ID>"), "{stderr}");
}

#[test]
fn a_command_that_waits_for_a_reader_of_a_rollback_journal_reports_it() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let reader = project.sql();
    reader.execute_batch("CREATE TABLE mine (a); INSERT INTO mine VALUES (1), (2)").unwrap();
    let mut select = reader.prepare("SELECT a FROM mine").unwrap();
    let mut rows = select.query([]).unwrap();
    assert!(rows.next().unwrap().is_some());
    let mut command = project.command(&["enqueue", "echo"]);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    let mut line = String::new();
    stderr.read_line(&mut line).unwrap();
    assert!(line.contains("waiting for another process"), "{line}");
    drop(rows);
    assert!(child.wait().unwrap().success());
    assert_eq!(project.count("SELECT count(*) FROM jobs"), 1);
}

#[test]
fn a_database_that_is_mounted_without_its_directory_is_refused() {
    let project = TestProject::at(None, "[queue]\ndatabase = 'disk/jobq.db'\n");
    let script = r#"touch outside.db disk/jobq.db && mount --bind outside.db disk/jobq.db && exec "$0" migrate"#;
    let output = project.with_tmpfs("size=8m", "sh").args(["-c", script, env!("CARGO_BIN_EXE_jobq")]).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("is mounted without its directory"), "{output:?}");
}
