//! `jobq plugin new` for JavaScript and TypeScript.

use std::fs;

use crate::project::TestProject;

#[test]
fn a_new_script_runs_without_a_build_and_is_never_overwritten() {
    crate::scripts::compile_engine();
    let project = TestProject::new("");
    for language in ["js", "ts"] {
        assert_eq!(project.jobq(&["plugin", "new", language, "--lang", language]).code, 0);
        let output = project.jobq(&["plugin", "run", &format!("plugins/{language}.{language}"), r#"{"n": 2}"#]);
        assert_eq!(output.stdout, "{\"doubled\":4}\n", "{output:?}");
    }
    project.assert_exit(&["plugin", "new", "ts", "--lang", "ts"], 4, "already exists");
}

#[test]
fn an_application_gets_its_handler_in_jobs() {
    let project = TestProject::new("");
    fs::write(project.path("package.json"), "{}").unwrap();
    assert_eq!(project.jobq(&["plugin", "new", "first", "--lang", "ts"]).code, 0);
    assert!(project.path("jobs/first.ts").exists());
}
