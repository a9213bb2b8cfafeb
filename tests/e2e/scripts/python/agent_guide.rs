//! The handlers and commands in the guide that `jobq init` writes for coding agents.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use super::support::project;
use crate::project::{CommandOutput, JOBQ};

/// Returns the code blocks of `guide` in `language`.
fn blocks<'a>(guide: &'a str, language: &str) -> Vec<&'a str> {
    guide.split(&format!("```{language}\n")).skip(1).map(|rest| rest.split_once("```").unwrap().0).collect()
}

#[test]
fn the_commands_of_the_guide_run_its_handlers() {
    let project = project("");
    assert_eq!(project.jobq(&["init", "new"]).code, 0);
    let guide = fs::read_to_string(project.path("new/AGENTS.md")).unwrap();
    project.script("invoice.ts", blocks(&guide, "ts")[0]).script("refund.py", blocks(&guide, "python")[0]);

    let path = format!("{}:{}", Path::new(JOBQ).parent().unwrap().display(), env::var("PATH").unwrap());
    let mut shell = project.prepare(Command::new("sh"));
    let commands: String = blocks(&guide, "sh").concat();
    let output = CommandOutput::from(shell.args(["-ec", &commands]).env("PATH", path).output().unwrap());
    assert_eq!(output.code, 0, "{output:?}");
    let id = project.jobq(&["list", "-q", "--status", "completed"]).stdout;
    assert!(project.show(id.trim())["result"].as_str().unwrap().contains(r#""cents":500"#));
}
