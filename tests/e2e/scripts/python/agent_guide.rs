//! The handlers and commands in the guide that `jobq init` writes for coding agents.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use super::support::project;
use crate::project::{CommandOutput, JOBQ};

/// Returns the first code block of `guide` in `language`.
fn block<'a>(guide: &'a str, language: &str) -> &'a str {
    let (_, rest) = guide.split_once(&format!("```{language}\n")).unwrap();
    rest.split_once("```").unwrap().0
}

#[test]
fn the_commands_of_the_guide_run_its_handlers() {
    let project = project("");
    assert_eq!(project.jobq(&["init", "new"]).code, 0);
    let guide = fs::read_to_string(project.path("new/AGENTS.md")).unwrap();
    project.script("invoice.ts", block(&guide, "ts")).script("refund.py", block(&guide, "python"));

    let path = format!("{}:{}", Path::new(JOBQ).parent().unwrap().display(), env::var("PATH").unwrap());
    let mut shell = project.prepare(Command::new("sh"));
    let output = CommandOutput::from(shell.args(["-ec", block(&guide, "sh")]).env("PATH", path).output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    let id = project.jobq(&["list", "-q", "--status", "completed"]).stdout;
    assert!(project.show(id.trim())["result"].as_str().unwrap().contains(r#""cents":500"#));
}
