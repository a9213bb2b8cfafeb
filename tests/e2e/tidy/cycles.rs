//! The files of a crate must not import each other in a cycle: shared types belong in a file that both import.

use std::collections::{BTreeMap, BTreeSet};

use super::sources;

#[test]
fn files_do_not_import_each_other_in_cycles() {
    let mut problems = Vec::new();
    for name in ["queue", "sandbox", "worker", "config", "hosting", "daemon", "cli"] {
        let mut files = sources(&format!("host/{name}/src"));
        // Like `#[cfg(test)]` modules, the simulation is test code.
        files.retain(|(path, _)| !path.starts_with("simulation/"));
        if let Some(cycle) = find_cycle(&imports(&files)) {
            problems.push(format!("{name}: {}", cycle.join(" -> ")));
        }
    }
    assert!(problems.is_empty(), "import cycles:\n{}", problems.join("\n"));
}

#[test]
fn the_rule_finds_cycles() {
    let file = |path: &str, code: &str| (path.to_owned(), code.to_owned());
    let mut files = vec![
        file(
            "queue/mod.rs",
            "mod a;\nmod b;\nmod c;\npub use a::{A, Other};\npub use c::C;\nfn c() -> crate::queue::c::C {}\n",
        ),
        file("queue/a.rs", "use super::{b::{self, B}, C};\nuse crate::sandbox::x;\n"),
        file("queue/b.rs", "use std::fmt;\n#[cfg(test)]\nmod tests { use super::super::a::A; }\n"),
        file("queue/c.rs", "pub(in crate::queue) fn c() {}\n"),
    ];
    let found = imports(&files);
    assert_eq!(found["queue/a.rs"].iter().collect::<Vec<_>>(), ["queue/b.rs", "queue/c.rs"]);
    assert_eq!(find_cycle(&found), None);
    files.push(file("queue/mod.rs", "mod a;\nmod b;\npub use b::B;\nuse a::A;\npub struct Shared;\n"));
    files.push(file("queue/a.rs", "use super::Shared;\n"));
    assert_eq!(find_cycle(&imports(&files[4..])).unwrap(), ["queue/a.rs", "queue/mod.rs", "queue/a.rs"]);
    files.truncate(4);
    files[3].1 = "fn c() -> crate::queue::Other { todo!() }\n".to_owned();
    let cycle = find_cycle(&imports(&files)).unwrap();
    assert_eq!(cycle, ["queue/a.rs", "queue/c.rs", "queue/a.rs"]);
}

/// The files of a crate, each with the files that it imports.
pub(super) fn imports(sources: &[(String, String)]) -> BTreeMap<String, BTreeSet<String>> {
    let files: BTreeMap<Vec<String>, (&str, &str)> = sources
        .iter()
        .map(|(path, code)| (module_path(path), (path.as_str(), code.split("#[cfg(test)]").next().unwrap_or_default())))
        .collect();
    let mut graph = BTreeMap::new();
    for (own_path, (file, code)) in &files {
        let children = if file.ends_with("/mod.rs") { children_used(code, own_path) } else { Vec::new() };
        let named = paths_in(code, own_path).into_iter().chain(children).filter_map(|path| resolve(&path, &files));
        let others = named.filter(|other| other != file).map(str::to_owned);
        graph.insert((*file).to_owned(), others.collect());
    }
    graph
}

/// `queue/sqlite/open.rs` is the module `queue::sqlite::open`, `queue/mod.rs` is `queue`.
fn module_path(file: &str) -> Vec<String> {
    let mut path: Vec<String> = file.trim_end_matches(".rs").split('/').map(str::to_owned).collect();
    path.pop_if(|last| last == "mod" || last == "lib");
    path
}

/// The paths below `crate` that `code` names, by `crate::` or relative to its own module by `super::`.
fn paths_in(code: &str, own: &[String]) -> Vec<Vec<String>> {
    // Skip `pub(in path)`, which names a module without importing it.
    let mut parts = code.split("pub(in ");
    let first = parts.next();
    let code: String =
        first.into_iter().chain(parts.filter_map(|part| part.split_once(')')).map(|(_, code)| code)).collect();
    let mut paths = Vec::new();
    for (start, _) in code.match_indices("crate::") {
        paths.extend(expand(&code[start + "crate::".len()..], &[]).0);
    }
    let chain = |start: usize| code[start..].split("::").take_while(|part| *part == "super").count();
    for (start, _) in code.match_indices("super::").filter(|(start, _)| !code[..*start].ends_with("super::")) {
        let up = chain(start);
        let Some(base) = own.len().checked_sub(up).map(|len| &own[..len]) else { continue };
        paths.extend(expand(&code[start + up * "super::".len()..], base).0);
    }
    paths
}

/// Returns the paths that a `mod.rs` uses in its own child modules. Re-exports don't count.
fn children_used(code: &str, own: &[String]) -> Vec<Vec<String>> {
    let statements = code.split_inclusive(';').filter(|statement| {
        let is_export = |line: &str| line.trim_start().starts_with("pub") && line.contains(" use ");
        !statement.lines().any(is_export)
    });
    let code = statements.collect::<String>().replace("self::", "");
    let declared =
        code.lines().filter_map(|line| line.trim_end().strip_suffix(';')?.split_once("mod ").map(|(_, name)| name));
    let starts =
        declared.flat_map(|name| code.match_indices(&format!("{name}::")).map(|(start, _)| start).collect::<Vec<_>>());
    let is_path_start =
        |start: &usize| !code[..*start].ends_with(|c: char| c.is_alphanumeric() || matches!(c, '_' | ':'));
    starts.filter(is_path_start).flat_map(|start| expand(&code[start..], own).0).collect()
}

/// Expands a use tree such as `a::{b, c::D}` into paths that start with `base`. Also returns the text after the tree.
fn expand<'t>(tree: &'t str, base: &[String]) -> (Vec<Vec<String>>, &'t str) {
    let mut rest = tree.trim_start();
    if let Some(mut group) = rest.strip_prefix('{') {
        let mut paths = Vec::new();
        loop {
            group = group.trim_start();
            if let Some(rest) = group.strip_prefix('}') {
                return (paths, rest);
            }
            let (inner, after) = expand(group, base);
            paths.extend(inner);
            let Some(end) = after.find([',', '}']) else { return (paths, "") };
            group = after[end..].strip_prefix(',').unwrap_or(&after[end..]);
        }
    }
    let end = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
    let word = &rest[..end];
    rest = &rest[end..];
    let mut path = base.to_owned();
    if !word.is_empty() && word != "self" {
        path.push(word.to_owned());
    }
    match rest.strip_prefix("::") {
        Some(inner) => expand(inner, &path),
        None => (vec![path], rest),
    }
}

/// Returns the file that a path leads to, following the re-exports in `mod.rs` files.
fn resolve<'f>(path: &[String], files: &BTreeMap<Vec<String>, (&'f str, &str)>) -> Option<&'f str> {
    let known = (0..=path.len()).rev().find(|len| files.contains_key(&path[..*len]))?;
    let (file, code) = files[&path[..known]];
    let Some(name) = path.get(known) else { return Some(file) };
    let reexported = code.split("use ").skip(1).flat_map(|tree| {
        let tree = tree.split(';').next().unwrap_or_default();
        expand(tree, &path[..known]).0
    });
    let target = reexported.into_iter().find(|target| target.last() == Some(name) && target.len() > known + 1);
    match target {
        Some(target) => resolve(&target, files),
        None => Some(file),
    }
}

/// Returns the files along one cycle, if there is any.
fn find_cycle(graph: &BTreeMap<String, BTreeSet<String>>) -> Option<Vec<String>> {
    graph.keys().find_map(|start| {
        let mut trail = vec![start.clone()];
        closes_cycle(start, graph, &mut BTreeSet::new(), &mut trail).then_some(trail)
    })
}

/// Extends the trail depth first, and returns whether it leads back to `start`.
fn closes_cycle(
    start: &str,
    graph: &BTreeMap<String, BTreeSet<String>>,
    seen: &mut BTreeSet<String>,
    trail: &mut Vec<String>,
) -> bool {
    let here = trail[trail.len() - 1].clone();
    for next in &graph[&here] {
        if next != start && !seen.insert(next.clone()) {
            continue;
        }
        trail.push(next.clone());
        if next == start || closes_cycle(start, graph, seen, trail) {
            return true;
        }
        trail.pop();
    }
    false
}
