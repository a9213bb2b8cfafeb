//! `jobq plugin new` for JavaScript and TypeScript, and the `jobq` package that it installs.

use std::fs;

use crate::project::TestProject;

fn new_script(project: &TestProject, name: &str) -> String {
    let output = project.jobq(&["plugin", "new", name, "--lang", "ts"]);
    assert_eq!(output.code, 0, "{output:?}");
    output.stderr
}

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
fn an_application_gets_the_current_package_and_keeps_its_manifest() {
    let project = TestProject::new("");
    fs::write(project.path("package.json"), "{}").unwrap();
    assert!(new_script(&project, "first").contains("npm install --save-dev ./.jobq/sdk"));
    assert!(project.path("jobs/first.ts").exists());
    let types = project.path("node_modules/jobq/index.d.ts");
    let current = fs::read(&types).unwrap();

    fs::write(&types, "an older version").unwrap();
    assert_eq!(new_script(&project, "second"), "");
    assert_eq!(fs::read(&types).unwrap(), current);
    assert_eq!(fs::read_to_string(project.path(".jobq/.gitignore")).unwrap(), "*\n");
    assert_eq!(fs::read_to_string(project.path("package.json")).unwrap(), "{}");
}

#[test]
fn another_package_named_jobq_is_reported_and_kept() {
    let project = TestProject::new("");
    fs::create_dir_all(project.path("node_modules/jobq")).unwrap();
    assert!(new_script(&project, "first").contains("is not a link to .jobq/sdk"));
    assert_eq!(fs::read_dir(project.path("node_modules/jobq")).unwrap().count(), 0);
}
