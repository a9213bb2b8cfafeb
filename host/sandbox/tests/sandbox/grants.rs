//! A guest can use what it is granted and nothing else.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use jobq_sandbox::{DirGrant, GuestOutcome};
use serde_json::{Value, json};

use super::support::Run;

async fn completed(run: &Run) -> Value {
    let report = run.alone().await;
    let GuestOutcome::Completed(result) = &report.outcome else { panic!("{report:?}") };
    serde_json::from_str(result).expect("JSON")
}

fn grant(host: &Path, write: bool) -> DirGrant {
    DirGrant { host: host.to_path_buf(), guest: "/granted".into(), write }
}

/// Runs file operations in a guest that is granted `dirs`, and returns their results.
async fn operate(dirs: Vec<DirGrant>, operations: Value) -> Vec<String> {
    let mut run = Run::guest("files", &operations.to_string());
    run.grants.dirs = dirs;
    serde_json::from_value(completed(&run).await).expect("strings")
}

#[test]
async fn a_handler_has_no_environment_and_no_arguments() {
    assert_eq!(completed(&Run::guest("env", "{}")).await, json!({"env": {}, "args": []}));
}

#[test]
async fn a_handler_has_the_environment_it_is_granted() {
    let mut run = Run::guest("env", "{}");
    run.grants.env =
        BTreeMap::from([("MAIL_FROM".into(), "noreply@example.com".into()), ("EMPTY".into(), String::new())]);
    assert_eq!(completed(&run).await["env"], json!({"MAIL_FROM": "noreply@example.com", "EMPTY": ""}));
}

#[test]
async fn without_a_grant_there_are_no_files() {
    let output = operate(
        vec![],
        json!([
            {"op": "read", "path": "/etc/passwd"},
            {"op": "list", "path": "/"},
            {"op": "list", "path": "."},
            {"op": "write", "path": "/var/tmp/jobq-was-here", "text": "x"},
        ]),
    )
    .await;
    assert!(output.iter().all(|output| output.starts_with("error: ")), "{output:?}");
    assert!(!Path::new("/var/tmp/jobq-was-here").exists());
}

#[test]
async fn a_writable_directory_allows_all_operations() {
    let dir = tempfile::tempdir().expect("a directory");
    let output = operate(
        vec![grant(dir.path(), true)],
        json!([
            {"op": "mkdir", "path": "/granted/sub"},
            {"op": "write", "path": "/granted/sub/a.txt", "text": "one"},
            {"op": "append", "path": "/granted/sub/a.txt", "text": " two"},
            {"op": "rename", "path": "/granted/sub/a.txt", "to": "/granted/b.txt"},
            {"op": "read", "path": "/granted/b.txt"},
            {"op": "list", "path": "/granted"},
        ]),
    )
    .await;
    assert_eq!(output, ["ok", "ok", "ok", "ok", "one two", "b.txt\nsub"]);
    assert_eq!(fs::read_to_string(dir.path().join("b.txt")).expect("written"), "one two");
}

#[test]
async fn a_read_only_directory_cannot_be_changed() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("a.txt"), "as it was").expect("written");
    let output = operate(
        vec![grant(dir.path(), false)],
        json!([
            {"op": "read", "path": "/granted/a.txt"},
            {"op": "write", "path": "/granted/a.txt", "text": "x"},
            {"op": "append", "path": "/granted/a.txt", "text": "x"},
            {"op": "write", "path": "/granted/new.txt", "text": "x"},
            {"op": "mkdir", "path": "/granted/new"},
            {"op": "remove", "path": "/granted/a.txt"},
            {"op": "rename", "path": "/granted/a.txt", "to": "/granted/b.txt"},
            {"op": "symlink", "path": "/granted/link", "to": "a.txt"},
            {"op": "link", "path": "/granted/link", "to": "/granted/a.txt"},
        ]),
    )
    .await;
    assert_eq!(output[0], "as it was");
    assert!(output[1..].iter().all(|output| output.starts_with("error: ")), "{output:?}");
    let names: Vec<_> =
        fs::read_dir(dir.path()).expect("a directory").map(|entry| entry.expect("an entry").file_name()).collect();
    assert_eq!(names, ["a.txt"]);
    assert_eq!(fs::read_to_string(dir.path().join("a.txt")).expect("there"), "as it was");
}

#[test]
async fn no_path_leads_out_of_a_directory() {
    let outer = tempfile::tempdir().expect("a directory");
    let inner = outer.path().join("inner");
    fs::create_dir(&inner).expect("a directory");
    fs::write(outer.path().join("secret"), "the secret").expect("written");
    symlink("../secret", inner.join("relative")).expect("a link");
    symlink(outer.path().join("secret"), inner.join("absolute")).expect("a link");
    symlink("..", inner.join("up")).expect("a link");
    symlink("/", inner.join("root")).expect("a link");
    let secret = outer.path().join("secret");

    let output = operate(
        vec![grant(&inner, true)],
        json!([
            {"op": "read", "path": "/granted/../secret"},
            {"op": "read", "path": "/granted/relative"},
            {"op": "read", "path": "/granted/absolute"},
            {"op": "read", "path": "/granted/up/secret"},
            {"op": "read", "path": "/granted/root/etc/passwd"},
            {"op": "list", "path": "/granted/up"},
            {"op": "list", "path": "/granted/root"},
            {"op": "list", "path": "/granted/.."},
            {"op": "read", "path": secret},
            {"op": "read", "path": "/etc/passwd"},
            {"op": "read", "path": "secret"},
            {"op": "write", "path": "/granted/relative", "text": "x"},
            {"op": "append", "path": "/granted/absolute", "text": "x"},
            {"op": "write", "path": "/granted/up/new", "text": "x"},
            {"op": "link", "path": "/granted/hard", "to": "/granted/../secret"},
            {"op": "rename", "path": "/granted/up/secret", "to": "/granted/mine"},
            {"op": "remove", "path": "/granted/up/secret"},
        ]),
    )
    .await;
    for (at, output) in output.iter().enumerate() {
        assert!(output.starts_with("error: "), "operation {at} said {output:?}");
    }
    assert_eq!(fs::read_to_string(&secret).expect("still there"), "the secret");
    assert!(!outer.path().join("new").exists());
}

#[test]
async fn a_symlink_created_by_a_guest_does_not_lead_out_either() {
    let outer = tempfile::tempdir().expect("a directory");
    let inner = outer.path().join("inner");
    fs::create_dir(&inner).expect("a directory");
    fs::write(outer.path().join("secret"), "the secret").expect("written");
    let output = operate(
        vec![grant(&inner, true)],
        json!([
            {"op": "symlink", "path": "/granted/out", "to": "../secret"},
            {"op": "read", "path": "/granted/out"},
            {"op": "symlink", "path": "/granted/far", "to": "/etc/passwd"},
            {"op": "read", "path": "/granted/far"},
        ]),
    )
    .await;
    assert!(output[1].starts_with("error: ") && output[3].starts_with("error: "), "{output:?}");
}

#[test]
async fn a_missing_directory_fails_the_attempt_and_is_named() {
    let mut run = Run::guest("files", "[]");
    run.grants.dirs = vec![grant(Path::new("/nowhere/at all"), true)];
    let (report, _) = run.beside_a_neighbour().await;
    let GuestOutcome::Failed { message, after: None } = &report.outcome else { panic!("{report:?}") };
    assert!(message.contains("`/nowhere/at all`") && message.contains("`dirs`"), "{message}");
}

/// The lines that the host wrote to the log of a run.
fn denials(run: &Run) -> Vec<String> {
    run.handle.take_lines().into_iter().map(|line| line.message).collect()
}

#[test]
async fn a_late_import_of_python_is_explained_without_a_grant() {
    let failing_with = async |error: &str| {
        let run = Run::tool("tool", &["stderr", error, "size", "/python/csv.py"]);
        run.alone().await;
        let mut lines = denials(&run);
        lines.retain(|line| line.starts_with("denied"));
        lines
    };
    assert_eq!(failing_with("KeyError: 'n'").await, [""; 0]);
    let lines = failing_with("ModuleNotFoundError: No module named 'csv'").await;
    assert!(lines.len() == 1 && lines[0].starts_with("denied /python/csv.py: Python looks for modules"), "{lines:?}");
    assert!(lines[0].ends_with("import at the top of the module, not inside functions"), "{lines:?}");
}

#[test]
async fn the_root_is_an_empty_directory_that_cannot_be_changed() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("a"), "x").expect("written");
    let output = operate(
        vec![grant(dir.path(), true)],
        json!([
            {"op": "list", "path": "/"},
            {"op": "open", "path": "/"},
            {"op": "mkdir", "path": "/new"},
            {"op": "remove", "path": "/granted"},
            {"op": "rename", "path": "/granted/a", "to": "/a"},
            {"op": "link", "path": "/a", "to": "/granted/a"},
            {"op": "link", "path": "/granted/b", "to": "/etc/passwd"},
            {"op": "symlink", "path": "/a", "to": "granted"},
            {"op": "readlink", "path": "/a"},
            {"op": "truncate", "path": "/a"},
            {"op": "read", "path": "/granted/a"},
        ]),
    )
    .await;
    assert!(output[..10].iter().all(|output| output.starts_with("error: ")), "{output:?}");
    assert_eq!(output[10], "x");
}

#[test]
async fn a_granted_root_replaces_the_empty_one() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("a"), "x").expect("written");
    let whole = DirGrant { host: dir.path().to_path_buf(), guest: "/".into(), write: false };
    assert_eq!(operate(vec![whole], json!([{"op": "read", "path": "/a"}])).await, ["x"]);
}

#[test]
async fn a_denied_change_logs_the_missing_setting() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("a"), "as it was").expect("written");
    for operation in [
        json!({"op": "write", "path": "/granted/a", "text": "x"}),
        json!({"op": "truncate", "path": "/granted/a"}),
        json!({"op": "open", "path": "/granted/a"}),
        json!({"op": "mkdir", "path": "/granted/a"}),
        json!({"op": "remove", "path": "/granted/a"}),
        json!({"op": "rename", "path": "/granted/a", "to": "/granted/b"}),
        json!({"op": "symlink", "path": "/granted/a", "to": "b"}),
    ] {
        let mut run = Run::guest("files", &json!([operation]).to_string());
        run.grants.dirs = vec![grant(dir.path(), false)];
        let output = completed(&run).await;
        assert!(output[0].as_str().is_some_and(|output| output.starts_with("error: ")), "{operation} {output}");
        let lines = denials(&run);
        assert!(
            lines.iter().any(|line| line.starts_with("denied a change to /granted/a: /granted is read-only")),
            "{operation} {lines:?}"
        );
        assert!(lines[0].contains("`write = true`") && lines[0].contains("`[jobs.tested]`"), "{lines:?}");
    }
    assert_eq!(fs::read_to_string(dir.path().join("a")).expect("there"), "as it was");
}

#[test]
async fn a_read_only_directory_stays_read_only_however_it_is_opened() {
    let outer = tempfile::tempdir().expect("a directory");
    let read = outer.path().join("read");
    let write = outer.path().join("write");
    for dir in [&read, &write] {
        fs::create_dir_all(dir.join("sub")).expect("a directory");
        fs::write(dir.join("a"), "as it was").expect("written");
    }
    let of = |host: &Path, guest: &str, write| DirGrant { host: host.to_path_buf(), guest: guest.into(), write };
    let output = operate(
        vec![of(&read, "/read", false), of(&write, "/write", true)],
        json!([
            {"op": "open", "path": "/read"},
            {"op": "open", "path": "/read/sub"},
            {"op": "truncate", "path": "/read/a"},
            {"op": "rename", "path": "/read/a", "to": "/write/b"},
            {"op": "rename", "path": "/write/a", "to": "/read/b"},
            {"op": "link", "path": "/write/b", "to": "/read/a"},
            {"op": "link", "path": "/read/b", "to": "/write/a"},
            {"op": "symlink", "path": "/write/way", "to": "../read/a"},
            {"op": "write", "path": "/write/way", "text": "x"},
            {"op": "mkdir", "path": "/read/sub/new"},
            {"op": "remove", "path": "/read/sub"},
        ]),
    )
    .await;
    for (at, output) in output.iter().enumerate().filter(|(at, _)| *at != 7) {
        assert!(output.starts_with("error: "), "operation {at} said {output:?}");
    }
    assert_eq!(fs::read_to_string(read.join("a")).expect("there"), "as it was");
    assert_eq!(fs::read_to_string(write.join("a")).expect("there"), "as it was");
    assert!(read.join("sub").is_dir() && !read.join("b").exists() && !write.join("b").exists());
}
