//! `jobq plugin build` and the projects of `jobq plugin new`, with a script in place of a compiler.
//! `tests/suites/toolchains` uses real ones.

use std::fs;
use std::process::Command;

use jobq_harness::guest;
use serde_json::{Value, json};

use crate::project::{CommandOutput, TestProject};

/// Creates a project with the component `resize`.
pub(super) fn project() -> TestProject {
    let project = TestProject::new("");
    add_component(&project, "resize", "echo");
    project
}

/// Creates `jobs/NAME`. Its build only copies a test guest, which is named in the file `source`.
pub(crate) fn add_component(project: &TestProject, name: &str, guest_name: &str) {
    fs::create_dir_all(project.path(&format!("jobs/{name}"))).unwrap();
    save(project, name, guest_name);
    replace(project, &format!("jobs/{name}"), "build.sh", "echo compiling; cp \"$(cat source)\" out.wasm");
}

/// Changes which guest a component is built from.
pub(crate) fn save(project: &TestProject, name: &str, guest_name: &str) {
    let source = guest("echo").with_file_name(format!("{guest_name}.wasm"));
    replace(project, &format!("jobs/{name}"), "source", &source.display().to_string());
}

/// Writes a file in one step, because `jobq dev` may be watching.
fn replace(project: &TestProject, dir: &str, name: &str, text: &str) {
    let temporary = project.path(dir).join(".new");
    fs::write(&temporary, text).unwrap();
    fs::rename(temporary, project.path(dir).join(name)).unwrap();
}

pub(super) fn build(project: &TestProject) -> CommandOutput {
    project.jobq(&["plugin", "build", "-o", "json"])
}

/// Whether the plugin `name` is a copy of a guest.
pub(super) fn has_plugin(project: &TestProject, name: &str, guest_name: &str) -> bool {
    fs::read(project.path(&format!("plugins/{name}.wasm"))).ok() == fs::read(guest(guest_name)).ok()
}

fn read(project: &TestProject, path: &str) -> String {
    fs::read_to_string(project.path(path)).unwrap()
}

#[test]
fn every_component_is_built_into_the_plugin_directory_and_kept_out_of_git() {
    let project = project();
    add_component(&project, "crop", "noop");
    project.plugin("mine", "echo");

    let report: Value = serde_json::from_str(&build(&project).stdout).unwrap();
    let bytes = fs::metadata(guest("noop")).unwrap().len();
    assert_eq!(report[0], json!({ "file": "plugins/crop.wasm", "bytes": bytes, "changed": true }));
    assert!(has_plugin(&project, "crop", "noop") && has_plugin(&project, "resize", "echo"));
    let ignored = read(&project, "plugins/.gitignore");
    assert!(ignored.contains("/crop.wasm\n/resize.wasm\n") && !ignored.contains("mine"), "{ignored}");

    save(&project, "resize", "noop");
    fs::create_dir(project.path("crop")).unwrap();
    assert_eq!(project.jobq(&["plugin", "build", "crop"]).stdout, "plugins/crop.wasm is up to date\n");
    assert!(has_plugin(&project, "resize", "echo"));
}

#[test]
fn a_component_that_fails_keeps_its_old_version_and_holds_up_no_other() {
    let project = project();
    add_component(&project, "thumbnail", "echo");
    assert_eq!(build(&project).code, 0);

    for (broken, error) in [("no-such-guest", "the build of `resize` failed"), ("wrong_type", "cannot be loaded")] {
        save(&project, "resize", broken);
        save(&project, "thumbnail", "noop");
        let output = build(&project);
        assert!(output.code == 5 && output.stdout.is_empty() && output.stderr.contains(error), "{output:?}");
        assert!(has_plugin(&project, "resize", "echo") && has_plugin(&project, "thumbnail", "noop"));
    }
    save(&project, "resize", "noop");
    assert_eq!(build(&project).code, 0);
    assert!(has_plugin(&project, "resize", "noop"));
}

#[test]
fn a_plugin_that_no_build_has_written_is_not_replaced() {
    let project = project();
    project.plugin("resize", "noop");
    project.assert_exit(&["plugin", "build"], 4, "delete that file, or rename the handler");
    assert!(has_plugin(&project, "resize", "noop"));
}

#[test]
fn a_shared_component_is_loaded_with_the_settings_of_its_types() {
    let project = TestProject::new("[jobs.invoice]\nplugin = 'billing.wasm'\nunknown_imports = 'trap'");
    add_component(&project, "billing", "import_unknown");
    let output = project.jobq(&["plugin", "build"]);
    assert!(output.code == 0 && !output.stderr.contains("note:"), "{output:?}");
}

#[test]
fn outside_a_project_nothing_is_written() {
    let project = TestProject::new("");
    project.assert_exit(&["plugin", "build"], 3, "there are no handlers in `jobs/`");
    assert!(!project.path(".jobq").exists() && !project.path("plugins/.staged").exists());
}

#[test]
fn the_file_that_was_written_is_taken_rather_than_one_with_the_expected_name() {
    let project = project();
    fs::copy(guest("noop"), project.path("jobs/resize/resize.wasm")).unwrap();
    assert_eq!(build(&project).code, 0);
    assert!(has_plugin(&project, "resize", "echo"));
}

#[test]
fn rust_handlers_share_one_workspace_and_one_sdk() {
    let project = TestProject::new("");
    fs::write(project.path(".gitignore"), "/jobq.db*").unwrap();
    for args in [&["resize"][..], &["crop", "--dir", "handlers"], &["report", "--program"]] {
        project.assert_exit(&[&["plugin", "new", "--lang", "rust"], args].concat(), 0, "");
    }
    let manifest: toml::Table = read(&project, "Cargo.toml").parse().unwrap();
    assert_eq!(manifest["workspace"]["members"], vec!["jobs/resize", "handlers/crop", "jobs/report"].into());
    assert_eq!(read(&project, ".gitignore"), "/jobq.db*\n/target/\n");
    assert!(project.path("jobq-guest/src/lib.rs").exists() && !project.path("jobs/resize/jobq-guest").exists());
}

#[test]
fn cargo_still_accepts_the_packages_that_a_project_had() {
    let package = |name: &str| format!("[package]\nname = '{name}'\n[lib]\npath = 'lib.rs'\n");
    let root_package = package("shop") + "[dependencies]\nown = { path = 'libs/own' }";
    let with_glob = "[workspace]\nmembers = ['jobs/*']\nexclude = ['libs', 'seed']";
    for manifest in [&root_package, with_glob] {
        let project = TestProject::new("");
        fs::write(project.path("Cargo.toml"), manifest).unwrap();
        for (dir, manifest) in [("libs/own", package("own") + "[workspace]"), ("seed", package("seed"))] {
            fs::create_dir_all(project.path(dir)).unwrap();
            fs::write(project.path(dir).join("Cargo.toml"), manifest).unwrap();
        }
        for (name, language, dir) in [("a", "rust", "jobs"), ("b", "go", "jobs"), ("c", "rust", "seed/jobs")] {
            project.assert_exit(&["plugin", "new", name, "--lang", language, "--dir", dir], 0, "");
        }

        assert!(!read(&project, "Cargo.toml").contains("seed/jobs"), "an excluded package is its own workspace");
        for dir in ["", "jobs/a", "seed", "seed/jobs/c"] {
            let mut cargo = Command::new(env!("CARGO"));
            cargo.args(["metadata", "--no-deps", "--offline", "--format-version=1"]).current_dir(project.path(dir));
            let output = CommandOutput::from(cargo.output().unwrap());
            assert_eq!(output.code, 0, "{dir}: {}", output.stderr);
        }
    }
}

#[test]
fn a_project_inside_another_has_its_own_workspace_and_module() {
    let outer = TestProject::new("");
    let manifests = [("rust", "Cargo.toml", "[workspace]\n"), ("go", "go.mod", "module outer\ngo 1.27\n")];
    outer.assert_exit(&["init", "shop"], 0, "");
    for (language, manifest, text) in manifests {
        fs::write(outer.path(manifest), text).unwrap();
        let mut new = outer.command(&["plugin", "new", language, "--lang", language]);
        assert!(new.current_dir(outer.path("shop")).output().unwrap().status.success());
        assert!(outer.path("shop").join(manifest).exists() && read(&outer, manifest) == text, "{language}");
    }
}

#[test]
fn files_go_to_the_project_that_the_settings_belong_to() {
    let project = project();
    let mut inside = project.command(&["plugin", "build", "."]);
    let output = CommandOutput::from(inside.current_dir(project.path("jobs/resize")).output().unwrap());
    assert!(output.code == 3 && output.stderr.contains("run the command there"), "{output:?}");

    let project = TestProject::new("");
    project.assert_exit(&["init", "queue"], 0, "");
    project.assert_exit(&["plugin", "new", "a", "--lang", "c", "--config", "queue/jobq.toml"], 0, "");
    assert!(project.path("queue/jobs/a/Makefile").exists());
}

#[test]
fn a_linked_component_has_the_name_of_its_link_and_a_removed_one_is_reported() {
    let project = project();
    add_component(&project, "_real", "noop");
    std::os::unix::fs::symlink("_real", project.path("jobs/link")).unwrap();
    project.assert_exit(&["plugin", "build", "jobs/link"], 0, "");
    assert!(has_plugin(&project, "link", "noop"));

    fs::remove_file(project.path("jobs/link")).unwrap();
    project.assert_exit(&["plugin", "build"], 0, "`plugins/link.wasm` is served but not rebuilt");
}

#[test]
fn a_build_refreshes_the_sdk_before_it_needs_a_compiler() {
    for (language, file) in [("rust", "jobq-guest/src/lib.rs"), ("go", "jobq/context.go"), ("c", "jobs/a/jobq/jobq.h")]
    {
        let project = TestProject::new("");
        project.assert_exit(&["plugin", "new", "a", "--lang", language], 0, "");
        let current = read(&project, file);
        fs::write(project.path(file), "an older version").unwrap();

        let mut command = project.command(&["plugin", "build"]);
        let output =
            CommandOutput::from(command.env("PATH", "").env("XDG_CACHE_HOME", project.path("cache")).output().unwrap());

        assert!(output.stderr.contains(".jobq/old-sdk-") && output.stderr.contains(" is missing"), "{output:?}");
        assert_eq!(read(&project, file), current);
    }
}

#[test]
fn a_go_handler_joins_the_surrounding_module() {
    let project = TestProject::new("");
    let new = ["plugin", "new", "resize", "--lang", "go"];
    fs::write(project.path("go.mod"), "module example.com/shop\n\ngo 1.21.3\n").unwrap();
    project.assert_exit(&new, 5, "run `go get go@1.24`");

    let manifest = "// Ours.\nmodule example.com/shop // renamed\n\ngo 1.24.0\n";
    fs::write(project.path("go.mod"), manifest).unwrap();
    project.assert_exit(&new, 0, "");
    assert!(read(&project, "jobs/resize/main.go").contains("\"example.com/shop/jobq\""));
    assert_eq!(read(&project, "go.mod"), manifest);
}
