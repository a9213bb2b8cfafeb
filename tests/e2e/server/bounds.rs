//! Every route and every command is listed in a `bounds.txt`, under the limit on what it reads and returns.

use std::collections::BTreeSet;

use super::client::Served;

/// Asserts that `bounds` lists each of `names` once and nothing else, and that each paragraph states a limit.
fn assert_listed(bounds: &str, names: &BTreeSet<String>) {
    let mut listed = BTreeSet::new();
    for paragraph in bounds.split("\n\n") {
        assert!(paragraph.starts_with('#'), "no comment states the limit of:\n{paragraph}");
        for line in paragraph.lines().filter(|line| !line.starts_with('#')) {
            assert!(listed.insert(line.to_owned()), "`{line}` is listed twice");
        }
    }
    let missing: Vec<_> = names.difference(&listed).collect();
    assert!(missing.is_empty(), "give these a limit, and list them in bounds.txt: {missing:?}");
    let unknown: Vec<_> = listed.difference(names).collect();
    assert!(unknown.is_empty(), "these don't exist; remove them from bounds.txt: {unknown:?}");
}

#[test]
fn every_route_has_a_limit() {
    let description = Served::with("", &[]).get("/openapi.json");
    // The description leaves out itself and the dashboard.
    let mut routes = BTreeSet::from(["GET /openapi.json".to_owned(), "GET /".to_owned()]);
    for (path, methods) in description["paths"].as_object().unwrap() {
        routes.extend(methods.as_object().unwrap().keys().map(|method| format!("{} {path}", method.to_uppercase())));
    }
    assert_listed(include_str!("../../../host/daemon/src/server/bounds.txt"), &routes);
}

#[test]
fn every_command_has_a_limit() {
    let mut commands = BTreeSet::new();
    let root = jobq::cli::command();
    let mut unvisited = vec![("jobq".to_owned(), &root)];
    while let Some((name, command)) = unvisited.pop() {
        unvisited.extend(command.get_subcommands().map(|child| (format!("{name} {}", child.get_name()), child)));
        if !command.has_subcommands() {
            commands.insert(name);
        }
    }
    assert_listed(include_str!("../../../host/cli/src/bounds.txt"), &commands);
}
