//! `jobq plugin build`, with a script in place of a compiler. `tests/suites/toolchains` uses real ones.

use std::fs;
use std::process::Command;

use jobq_harness::guest;
use serde_json::Value;

use crate::project::{CommandOutput, TestProject};

/// Creates the handler project `resize`. Its build only copies a test guest, which is named in the file `source`.
pub(super) fn project() -> TestProject {
    let project = TestProject::new("");
    assert_eq!(project.jobq(&["plugin", "new", "resize", "--lang", "rust"]).code, 0);
    fs::write(project.path("resize/build.sh"), "echo compiling; cp \"$(cat source)\" resize.wasm").unwrap();
    save(&project, &guest("echo").display().to_string());
    project
}

pub(super) fn save(project: &TestProject, source: &str) {
    fs::write(project.path("resize/.source"), source).unwrap();
    fs::rename(project.path("resize/.source"), project.path("resize/source")).unwrap();
}

fn command(project: &TestProject, args: &[&str]) -> Command {
    let mut command = project.command(args);
    // The variable keeps jobq from asking rustup for a WASI target.
    command.current_dir(project.path("resize")).env("CARGO_UNSTABLE_BUILD_STD", "std");
    command
}

pub(super) fn build(project: &TestProject) -> CommandOutput {
    command(project, &["plugin", "build", "-o", "json"]).output().unwrap().into()
}

#[test]
fn a_build_refreshes_the_sdk_and_reports_its_file() {
    let project = project();
    let sdk = project.path("resize/jobq-guest/src/lib.rs");
    let current = fs::read(&sdk).unwrap();
    fs::write(&sdk, "an older version").unwrap();

    let output = build(&project);

    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((report["file"].as_str(), report["language"].as_str()), (Some("resize.wasm"), Some("rust")));
    assert_eq!(report["bytes"], fs::metadata(guest("echo")).unwrap().len());
    assert!(output.stderr.contains("are in .jobq/old-sdk-") && output.stderr.contains("compiling"), "{output:?}");
    assert_eq!(fs::read(&sdk).unwrap(), current);
    assert_eq!(build(&project).stderr, "compiling\n");
}

#[test]
fn a_failed_build_is_an_error_even_if_an_older_file_exists() {
    let project = project();
    assert_eq!(build(&project).code, 0);
    save(&project, "no-such-file");
    let output = build(&project);
    assert_eq!((output.code, output.stdout.as_str()), (5, ""), "{output:?}");
    assert!(output.stderr.contains("no-such-file"), "{output:?}");
}

#[test]
fn outside_a_project_nothing_is_written() {
    let project = TestProject::new("");
    project.assert_exit(&["plugin", "build"], 3, "is not a plugin project");
    assert!(!project.path(".jobq").exists());
}

#[test]
fn the_file_that_was_written_is_reported_rather_than_one_with_the_expected_name() {
    let project = project();
    assert_eq!(build(&project).code, 0);
    fs::write(project.path("resize/build.sh"), "cp resize.wasm renamed.wasm").unwrap();
    assert!(build(&project).stdout.contains("renamed.wasm"));
}
