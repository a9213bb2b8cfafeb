//! JSON output is consistent across commands and formats. `docs::reference` documents its keys.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fixture;
use crate::project::TestProject;

/// Adds the path of every key in `value` to `found`, such as `types[].pending`.
fn keys(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(object) => {
            for (key, value) in object {
                let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
                found.insert(path.clone());
                keys(value, &path, found);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| keys(item, &format!("{path}[]"), found)),
        _ => {}
    }
}

fn keys_of(value: &Value) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    keys(value, "", &mut found);
    found
}

/// Runs a command with `-o json`.
pub(super) fn one(project: &TestProject, args: &[&str]) -> Value {
    let output = project.jobq(&[args, &["-o", "json"]].concat());
    serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{args:?}: {output:?}"))
}

/// Runs a command with `-o ndjson` and returns the first object.
pub(super) fn first(project: &TestProject, args: &[&str]) -> Value {
    let output = project.jobq(&[args, &["-o", "ndjson"]].concat());
    let line = output.stdout.lines().next().unwrap_or_else(|| panic!("{args:?}: {output:?}"));
    serde_json::from_str(line).unwrap()
}

/// The keys of a job that only `jobq show` prints.
const ONLY_SHOWN: [&str; 12] = [
    "attempts_log",
    "steps",
    "wait",
    "signals",
    "parents",
    "children",
    "follow_ups",
    "changes",
    "attempt_limit",
    "type_timeout_ms",
    "suspected_crashes",
    "other_waits",
];

#[gate_test]
fn a_job_has_the_same_keys_wherever_it_is_printed() {
    let (project, jobs) = fixture::project();
    let mut shown = one(&project, &["show", &jobs.running]);
    for key in ONLY_SHOWN {
        assert!(shown.as_object_mut().unwrap().remove(key).is_some(), "{key}");
    }
    assert_eq!(one(&project, &["list", "--status", "running"])[0], shown);
    assert_eq!(first(&project, &["list", "--status", "running"]), shown);
    let listed = one(&project, &["list"]);
    let lines = project.jobq(&["list", "-o", "ndjson"]).stdout;
    let lines: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(listed, Value::Array(lines));
    assert_eq!(project.jobq(&["list", "--type", "none", "-o", "json"]).stdout, "[]\n");
    let awaited = one(&project, &["wait", &jobs.completed]);
    assert_eq!(
        keys_of(&awaited),
        keys_of(&one(&project, &["show", &jobs.cancelled]))
            .into_iter()
            .filter(|key| !ONLY_SHOWN.iter().any(|other| key.split(['.', '[']).next() == Some(other)))
            .collect()
    );
    assert_eq!(first(&project, &["wait", &jobs.completed]), awaited);
    let deleted = first(&project, &["delete", &jobs.completed]);
    assert_eq!((&deleted["was"], &deleted["status"]), (&"completed".into(), &"deleted".into()));
}
