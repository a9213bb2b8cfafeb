//! Rules about the sources that the compiler does not enforce.

mod clocks;
mod cycles;
mod layers;
mod network;
mod style;
mod workspace;

use std::fs;

use jobq_harness::repository;
use regex::Regex;
use walkdir::{DirEntry, WalkDir};

/// The Rust files below a directory of the repository: the path relative to that directory, and the text.
fn rust_files(dir: &str) -> Vec<(String, String)> {
    let dir = repository().join(dir);
    let is_ours = |entry: &DirEntry| entry.file_name() != "target" && entry.file_name() != "node_modules";
    let entries = WalkDir::new(&dir).into_iter().filter_entry(is_ours);
    let files: Vec<_> = entries
        .map(|entry| entry.unwrap().into_path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .map(|path| (path.strip_prefix(&dir).unwrap().display().to_string(), fs::read_to_string(&path).unwrap()))
        .collect();
    assert!(!files.is_empty(), "no Rust files in {}", dir.display());
    files
}

/// Like [`rust_files`], without comment lines.
fn sources(dir: &str) -> Vec<(String, String)> {
    let code = |text: &str| text.split_inclusive('\n').filter(|line| !line.trim_start().starts_with("//")).collect();
    rust_files(dir).into_iter().map(|(path, text)| (path, code(&text))).collect()
}

/// Code that reads a clock, waits, or does I/O. None of it belongs in a state machine.
const IMPURE: [&str; 6] = ["::now()", "tokio", "async ", "tracing::", "fastrand", "std::fs"];

#[test]
fn state_machines_read_no_clock_and_do_not_wait() {
    let mut broken = Vec::new();
    let model = sources("tests/support/memory-store/src").into_iter().filter(|(path, _)| path != "store.rs");
    for (path, code) in ["host/worker/src/machine", "host/queue/src/policy"].into_iter().flat_map(sources).chain(model)
    {
        if path.ends_with("/tests.rs") {
            continue;
        }
        let code = code.split("#[cfg(test)]").next().unwrap_or_default();
        broken.extend(IMPURE.iter().filter(|word| code.contains(**word)).map(|word| format!("{path}: {word}")));
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

fn read(path: &str) -> String {
    fs::read_to_string(repository().join(path)).unwrap()
}

/// Returns the file names that `text` has in backticks, with `{a,b}` expanded.
fn files_named(text: &str) -> Vec<String> {
    let mut files = Vec::new();
    for name in text.split('`').skip(1).step_by(2).filter(|name| name.ends_with(".rs") || name.ends_with('/')) {
        match name.split_once('{').and_then(|(head, rest)| Some((head, rest.split_once('}')?))) {
            Some((head, (names, tail))) => files.extend(names.split(',').map(|name| format!("{head}{name}{tail}"))),
            None => files.push(name.to_owned()),
        }
    }
    files
}

#[test]
fn the_files_that_the_architecture_names_exist() {
    let pages = ["ARCHITECTURE.md", "host/RECIPES.md", "tests/README.md", "tests/INVARIANTS.md"];
    let mut files = files_named(&pages.map(read).concat());
    files.retain(|name| name.starts_with("host/") || name.starts_with("tests/"));
    assert!(files.len() > 20, "only {files:?}");
    files.retain(|name| !repository().join(name).exists());
    assert!(files.is_empty(), "one of {pages:?} names files that don't exist: {files:?}");
}

#[test]
fn the_tests_of_the_invariants_and_guarantees_exist() {
    let listed = read("tests/INVARIANTS.md") + &read("tests/GUARANTEES.md");
    let mut named: Vec<&str> = listed.split('`').filter(|text| text.contains("::") && !text.contains(' ')).collect();
    assert!(named.len() > 30, "only {named:?}");
    let files = ["tests/e2e", "host/queue/tests/queue", "host/sandbox/tests"].map(rust_files).concat();
    named.retain(|name| {
        let (module, test) = name.rsplit_once("::").unwrap();
        let file = module.replace("::", "/") + ".rs";
        let function = format!("fn {test}(");
        !files.iter().any(|(path, text)| *path == file && text.contains(&function))
    });
    assert!(named.is_empty(), "INVARIANTS.md or GUARANTEES.md names tests that don't exist: {named:?}");
}

#[test]
fn cargo_test_runs_the_tests_of_the_invariants() {
    let listed = read("tests/INVARIANTS.md");
    let files = ["tests", "host/queue/tests", "host/sandbox/tests"].map(sources).concat();
    let attribute = Regex::new(r"\n#\[(gate|slow)_test").unwrap();
    let marked = files.iter().flat_map(|(_, code)| attribute.split(code).skip(1));
    let mut ignored: Vec<&str> = marked.filter_map(|code| code.split_once("fn ")?.1.split('(').next()).collect();
    assert!(!ignored.is_empty());
    ignored.retain(|name| listed.contains(&format!("::{name}`")));
    assert!(ignored.is_empty(), "INVARIANTS.md names tests that `cargo test` ignores: {ignored:?}");
}

/// `tests/GUARANTEES.md` lists tests outside the main suites as "`name`, `name` in `path`".
#[test]
fn the_files_of_the_guarantees_contain_their_tests() {
    let listed = read("tests/GUARANTEES.md");
    let cells = listed.lines().filter_map(|row| row.strip_suffix(" |")?.rsplit(" | ").next());
    let mut names = Vec::new();
    let mut paths = 0;
    for span in cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).filter(|span| !span.contains("::")) {
        if span.contains('/') {
            assert!(repository().join(span).exists(), "{span} doesn't exist");
            names.drain(..).for_each(|name| assert!(read(span).contains(name), "{span} has no test {name}"));
            paths += 1;
        } else {
            names.push(span);
        }
    }
    assert!(paths > 20 && names.is_empty(), "{paths} files; without a file: {names:?}");
}

#[test]
fn every_file_opens_with_a_doc_comment() {
    let files = ["host", "tests"].into_iter().flat_map(rust_files);
    let silent: Vec<_> = files.filter(|(_, text)| !text.starts_with("//!")).map(|(path, _)| path).collect();
    assert!(silent.is_empty(), "these do not open with `//!`: {silent:#?}");
}

/// In a target with `harness = false`, the compiler silently drops a function marked with, say, `#[tokio::test]`.
#[test]
fn no_test_bypasses_the_harness() {
    let files = ["tests", "host/queue/tests", "host/sandbox/tests"].into_iter().flat_map(sources);
    let bypasses = |line: &str| line.trim_start().starts_with("#[") && line.contains("::test");
    let found: Vec<_> = files.filter(|(_, code)| code.lines().any(bypasses)).map(|(path, _)| path).collect();
    assert!(found.is_empty(), "use a plain #[test], which accepts an async fn, in {found:?}");
}
