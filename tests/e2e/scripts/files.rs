//! Which file serves a type, and what the user is told about the others.

use std::fs;

use jobq_harness::eventually;

use super::support::{project, returning};

#[gate_test]
fn a_table_without_plugin_follows_the_file_that_is_named_after_it() {
    let project = project("[jobs.a]\n");
    let mut daemon = project.daemon();
    project.await_plugin("a", "missing");
    project.plugin("a", "version_one").await_result("a", "version one");

    project.script("a.ts", &returning("'script'")).await_result("a", "script");
    let warning = "`a.wasm` serves nothing: `a.ts` has the same name, and serves the type `a`; delete one of the two";
    daemon.await_line(warning);
    assert!(project.jobq(&["check"]).stdout.contains(warning));

    fs::remove_file(project.path("plugins/a.wasm")).unwrap();
    fs::rename(project.path("plugins/a.ts"), project.path("plugins/a.js")).unwrap();
    eventually("the new name", || (project.await_plugin("a", "serving")["file"] == "a.js").then_some(()));
    assert_eq!(project.job_result("a"), "script");

    fs::remove_file(project.path("plugins/a.js")).unwrap();
    daemon.await_line("plugin `a.js` does not exist: its types are not served");
}

#[test]
fn an_unusable_file_gets_one_warning_and_a_companion_gets_none() {
    let project = project("");
    let quiet = ["README.md", "package.json", "hello.d.ts", "hello.test.ts", ".hidden.py", "hello.ts~"];
    for file in quiet {
        project.script(file, "text");
    }
    fs::create_dir(project.path("plugins/node_modules")).unwrap();
    let mut daemon = project.daemon();

    let unusable = ["hello.rb", "hello.mjs", "hello.tsx", "hello.txt", "no type.js"];
    for file in unusable {
        project.script(file, "text");
        daemon.await_line(&format!("`{file}` serves nothing: "));
    }
    let log = daemon.log();
    assert_eq!(log.matches("serves nothing").count(), unusable.len(), "{log}");
    assert!(!log.contains("does not load"), "{log}");
}
