//! `jobq init`: it creates a queue that works, and never overwrites.

use std::fs;

use crate::project::TestProject;

/// A directory without settings and plugins.
fn empty() -> TestProject {
    let project = TestProject::new("");
    fs::remove_file(project.path("jobq.toml")).unwrap();
    fs::remove_dir(project.path("plugins")).unwrap();
    project
}

#[test]
fn init_creates_a_queue_that_checks_without_a_note() {
    let project = empty();
    let output = project.jobq(&["init", "new/queue"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    let checked = project.command(&["check"]).current_dir(project.path("new/queue")).output().unwrap();
    let checked = String::from_utf8(checked.stdout).unwrap();
    assert_eq!(checked, "0 problems, 0 notes; types that can be served: none\n");
    assert_eq!(fs::read_to_string(project.path("new/queue/.gitignore")).unwrap(), "/jobq.db*\n/.jobq/\n.env\n*.env\n");
}

/// Uncommenting the keys of the generated file must change no setting, except in the example job type at its end.
#[test]
fn the_commented_keys_show_the_defaults() {
    let project = empty();
    project.jobq(&["init"]);
    let text = fs::read_to_string(project.path("jobq.toml")).unwrap();
    let is_key = |line: &str| line.starts_with('#') && !line.starts_with("# ");
    let uncommented = |line: &str| if is_key(line) { line[1..].to_owned() } else { line.to_owned() };
    let text: Vec<String> = text.lines().map(uncommented).collect();
    let check = |text: &str| {
        jobq::config::check(text, "jobq.toml", std::path::Path::new(""), &jobq::config::Environment::default()).unwrap()
    };
    let (general, example) = text.split_at(text.iter().position(|line| line == "[jobs.hello]").unwrap());
    assert!(general.iter().filter(|line| line.contains(" = ")).count() > 5);
    let mut shown = check(&general.join("\n"));
    shown.worker.default_periods = check("").worker.default_periods;
    assert_eq!(shown, check(""));
    let hello = check(&example.join("\n")).resolve("hello").options.grants.clone();
    assert!(!hello.env.is_empty() && !hello.dirs.is_empty() && !hello.http.is_empty() && !hello.enqueue.is_empty());
}

#[test]
fn init_changes_nothing_if_there_are_settings() {
    let project = empty();
    fs::write(project.path("jobq.toml"), "# mine\n").unwrap();
    let output = project.jobq(&["init"]);
    assert_eq!((output.code, output.stdout.as_str()), (4, ""), "{output:?}");
    assert!(output.stderr.contains("`jobq.toml` already exists; nothing was changed"), "{output:?}");
    assert_eq!(fs::read_to_string(project.path("jobq.toml")).unwrap(), "# mine\n");
    assert!(!project.path("plugins").exists() && !project.path(".gitignore").exists());
}

#[test]
fn init_keeps_other_files_that_exist() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    fs::remove_file(project.path("jobq.toml")).unwrap();
    fs::write(project.path(".gitignore"), "target\n.env").unwrap();
    fs::write(project.path("AGENTS.md"), "mine\n").unwrap();
    let output = project.jobq(&["init"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(fs::read_to_string(project.path(".gitignore")).unwrap(), "target\n.env\n/jobq.db*\n/.jobq/\n*.env\n");
    assert_eq!(fs::read_to_string(project.path("AGENTS.md")).unwrap(), "mine\n");
    assert!(project.path("AGENTS.jobq.md").exists() && output.stderr.contains("refer to `AGENTS.jobq.md`"));
    assert!(project.jobq(&["check"]).stdout.contains("types that can be served: echo"));
}

/// `tests/suites/toolchains` follows the guides for Rust and Go.
#[test]
fn the_next_steps_and_the_guide_fit_the_application() {
    let go_module = "module example.com/shop\ngo 1.25\n";
    for (manifest, text, language, in_guide) in [
        ("Cargo.toml", "", "rust", "jobq_guest::handler!"),
        ("go.mod", go_module, "go", "import \"example.com/shop/jobq\""),
        ("pyproject.toml", "", "python", "## Scripts"),
    ] {
        let project = empty();
        fs::write(project.path(manifest), text).unwrap();
        let output = project.jobq(&["init"]);
        assert!(output.stdout.contains(&format!("jobq plugin new hello --lang {language} ")), "{output:?}");
        assert!(output.stderr.contains("`reuse = true`"), "{output:?}");
        let guide = fs::read_to_string(project.path("AGENTS.md")).unwrap();
        assert!(guide.contains(in_guide) && guide.contains("## Scripts") == (language == "python"), "{guide}");
        assert_eq!(project.path("jobq/client/client.go").exists(), language == "go");
    }
}
