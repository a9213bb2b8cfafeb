//! Layering rules that Cargo can't enforce, because they apply within a crate or to a re-export.

use super::cycles::imports;
use super::sources;

/// A path, and the files below `host/` that may use it.
const RESTRICTED: [(&str, &[&str]); 4] = [
    ("rusqlite::", &["queue/src/sqlite/", "cli/src/bench/"]),
    ("sqlite::", &["queue/src/", "cli/src/bench/"]),
    ("toml::", &["config/src/"]),
    ("axum::", &["daemon/src/server/"]),
];

/// The layers of a crate as path prefixes, highest first. A file belongs to the first one that matches.
const LAYERS: [(&str, &[&str]); 2] = [("daemon", &["daemon/", "server/", "api/"]), ("sandbox", &["plugins/", ""])];

#[test]
fn libraries_are_used_only_by_the_modules_that_wrap_them() {
    let mut problems = Vec::new();
    for (file, code) in sources("host").into_iter().filter(|(file, _)| file.contains("/src/")) {
        for (path, allowed) in RESTRICTED {
            if code.contains(path) && !allowed.iter().any(|dir| file.starts_with(dir)) {
                problems.push(format!("{file} uses `{path}`, which belongs in {allowed:?}"));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// The local context has the daemon's user as its author, and neither a tenant check nor a lock timeout.
#[test]
fn requests_are_not_written_with_the_local_context() {
    let files = sources("host/daemon/src").into_iter().filter(|(file, _)| file != "server/request/author.rs");
    let found: Vec<_> = files.filter(|(_, code)| code.contains("WriteContext::local")).map(|(file, _)| file).collect();
    assert!(found.is_empty(), "get the context from the request's `Author`, or from the caller, in {found:?}");
}

#[test]
fn no_layer_imports_a_higher_one() {
    let mut problems = Vec::new();
    for (name, layers) in LAYERS {
        let depth = |file: &str| layers.iter().position(|prefix| file.starts_with(prefix));
        let graph = imports(&sources(&format!("host/{name}/src")));
        for layer in layers {
            assert!(graph.keys().any(|file| file.starts_with(layer)), "{name} has no layer `{layer}`");
        }
        for (file, imported) in &graph {
            let higher =
                imported.iter().filter(|other| depth(other).zip(depth(file)).is_some_and(|(to, from)| to < from));
            problems.extend(higher.map(|other| format!("{name}: {file} imports {other}")));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
