//! `jobq demo`: every job ends as expected, from any directory.

use crate::project::TestProject;

#[gate_test]
fn every_job_of_the_demo_ends_as_expected() {
    let project = TestProject::new("this is no settings file, and the demo does not read it");
    let output = project.jobq(&["demo"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(output.stdout.matches("as expected").count(), 20, "{output:?}");
    assert!(!output.stdout.contains("UNEXPECTED"), "{output:?}");
    assert!(output.stdout.contains("completed: 14, failed: 0, dead: 5, cancelled: 1"), "{output:?}");
    let dir = output.stderr.lines().find_map(|line| line.strip_prefix("Created the demo in ")).unwrap();
    let mails = std::fs::read_dir(format!("{dir}/outbox")).unwrap().count();
    assert_eq!((mails, std::fs::read_dir(format!("{dir}/reports")).unwrap().count()), (9, 2));
    std::fs::remove_dir_all(dir).unwrap();
}
