//! Runs the scripts in `guest-sdk/js/engine/tests/`. `.ci/full` checks that they also pass in Node.

use std::fs;
use std::path::Path;

use super::support::project;

#[gate_test]
fn the_engine_behaves_as_node_does() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../guest-sdk/js/engine/tests");
    let project = project("timeout = \"5m\"\n");
    let mut names = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let entry = entry.unwrap();
        let name = entry.file_name().into_string().unwrap();
        project.script(&name, &fs::read_to_string(entry.path()).unwrap());
        names.push(name.trim_end_matches(".js").to_owned());
    }
    assert!(!names.is_empty());

    let _daemon = project.daemon();
    let outputs = names.iter().map(|name| project.jobq(&["enqueue", name, "{}", "--wait=5m"]));
    let failed: Vec<_> = outputs.filter(|output| output.code != 0).collect();
    assert!(failed.is_empty(), "{failed:#?}");
}
