//! Shell completions and man pages.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use jobq_harness::skip;

use crate::project::TestProject;

#[test]
fn every_shell_gets_a_script_that_knows_the_commands() {
    let project = TestProject::new("");
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let output = project.jobq(&["completions", shell]);
        assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{shell}");
        for word in ["enqueue", "cleanup", "older-than", "priority"] {
            assert!(output.stdout.contains(word), "{shell} lacks {word}");
        }
    }
}

#[test]
fn bash_takes_its_script() {
    let project = TestProject::new("");
    fs::write(project.path("jobq.bash"), project.jobq(&["completions", "bash"]).stdout).unwrap();
    let ask = ". ./jobq.bash; COMP_WORDS=(jobq enq); COMP_CWORD=1; _jobq jobq enq jobq; echo \"${COMPREPLY[@]}\"";
    let Ok(output) = Command::new("bash").args(["-c", ask]).current_dir(project.path("")).output() else {
        skip("bash is not installed");
    };
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "enqueue\n", "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn each_command_has_a_manual_page() {
    let project = TestProject::new("");
    let output = project.jobq(&["man"]);
    let title = concat!(".TH jobq 1  \"jobq ", env!("CARGO_PKG_VERSION"), "\" \"jobq manual\"");
    assert!(output.stdout.contains(title), "{output:?}");
    for section in ["NAME", "SYNOPSIS", "EXAMPLES", "EXIT STATUS", "ENVIRONMENT", "FILES", "SEE ALSO"] {
        assert!(output.stdout.contains(&format!(".SH {section}\n")), "lacks {section}: {output:?}");
    }
    let output = project.jobq(&["man", "--dir", "man/man1"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, ""), "{output:?}");
    for page in ["jobq", "jobq-enqueue", "jobq-retry", "jobq-plugin-list", "jobq-completions", "jobq-man"] {
        let text = fs::read_to_string(project.path("man/man1").join(page).with_extension("1")).unwrap();
        assert!(text.contains(".TH") && text.contains("EXIT STATUS") && text.contains("(1)"), "{page}");
    }
    let help: Vec<_> =
        fs::read_dir(project.path("man/man1")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    // Commands that `--help` does not list have no page.
    let is_internal = |name: &str| name.contains("help") || name.contains("external-writer");
    assert!(help.iter().all(|name| !is_internal(&name.to_string_lossy())), "{help:?}");
}

#[test]
fn a_man_page_has_each_section_once() {
    let project = TestProject::new("");
    assert_eq!(project.jobq(&["man", "--dir", "man"]).code, 0);
    let mut with_notes = 0;
    for entry in fs::read_dir(project.path("man")).unwrap() {
        let path = entry.unwrap().path();
        let page = fs::read_to_string(&path).unwrap();
        let headings: Vec<&str> = page.lines().filter(|line| line.starts_with(".SH ")).collect();
        assert_eq!(headings.len(), BTreeSet::from_iter(&headings).len(), "{}: {headings:?}", path.display());
        with_notes += usize::from(headings.contains(&".SH NOTES"));
    }
    assert!(with_notes > 0);
}

#[test]
fn check_prints_the_schema_that_is_committed() {
    let project = TestProject::new("");
    let output = project.jobq(&["check", "--schema"]);
    let copy = jobq_harness::repository().join("host/config/jobq.schema.json");
    assert_eq!(output.code, 0);
    assert!(output.stdout == fs::read_to_string(copy).unwrap(), "BLESS=1 cargo test -p jobq-config updates it");
}
