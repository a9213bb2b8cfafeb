//! `libraries.md`, from the checks in `tests/suites/toolchains/libraries/` that name a `library`.

use std::fs;
use std::path::{Path, PathBuf};

use jobq_harness::repository;
use serde_json::Value;
use toml::Table;

use super::markdown::table;

const INTRODUCTION: &str = "Each row is a test that runs an unmodified library in the sandbox. *Works* means that a \
    typical use of it returns the same result as in Node or CPython, not that all of its features do. To use a library \
    that fails, [make the handler external](../guides/workers.md). Its error suggests that too, unless the row says \
    otherwise.";

/// A check with one of these keys isn't compared with a native run.
const OWN_EXPECTATIONS: [&str; 3] = ["differs", "outcome", "result"];

/// Returns the version of a library that the project in a directory is tested with.
type VersionOf = fn(&Path, &str) -> Option<String>;

pub(super) fn page() -> Vec<String> {
    vec![
        INTRODUCTION.to_owned(),
        "## npm".to_owned(),
        libraries("js", npm_version),
        "## PyPI".to_owned(),
        libraries("python", pypi_version),
    ]
}

fn libraries(language: &str, version_of: VersionOf) -> String {
    let mut rows = Vec::new();
    for project in entries(&repository().join("tests/suites/toolchains/libraries").join(language)) {
        if project.join("checks.toml").exists() {
            rows.extend(rows_of(&project, version_of));
        }
    }
    rows.sort();
    table(["Library", "Version", "In the sandbox", "Notes"], rows)
}

fn rows_of(project: &Path, version_of: VersionOf) -> Vec<[String; 4]> {
    let spec: Table = read(&project.join("checks.toml")).parse().unwrap();
    let Some(checks) = spec.get("checks") else { return Vec::new() };
    let mut rows = Vec::new();
    for check in checks.as_table().unwrap().values() {
        let Some(library) = text(check, "library") else { continue };
        let version = version_of(project, library);
        let version = version.unwrap_or_else(|| panic!("{} must pin a version of {library}", project.display()));
        rows.push([format!("`{library}`"), version, status(project, check), notes(check)]);
    }
    rows
}

fn status(project: &Path, check: &toml::Value) -> String {
    if check.get("error").is_some() || check.get("load_error").is_some() {
        assert!(check.get("remark").is_some(), "a failing library needs a `remark` that says why: {check}");
        return "**Fails**".to_owned();
    }
    let is_compared = OWN_EXPECTATIONS.iter().all(|key| check.get(key).is_none());
    assert!(is_compared, "a working library must be compared with a native run: {check}");

    let mut conditions = Vec::new();
    if let Some(setting) = text(check, "config") {
        conditions.push(format!(" with the setting `{setting}`"));
    }
    if let Some(option) = text(check, "option") {
        let files = [entries(project), entries(&project.join("jobs"))].concat();
        let mut sources = files.iter().filter(|file| file.is_file() && !file.ends_with("checks.toml"));
        assert!(sources.any(|file| read(file).contains(option)), "{} doesn't use `{option}`", project.display());
        conditions.push(format!(" with the option `{option}`"));
    }
    format!("Works{}", conditions.join(" and"))
}

fn notes(check: &toml::Value) -> String {
    let remark = text(check, "remark").unwrap_or_default();
    if check.get("offers_worker").and_then(toml::Value::as_bool) == Some(false) {
        return format!("{remark} Its error doesn't suggest an external handler.");
    }
    remark.to_owned()
}

fn npm_version(project: &Path, library: &str) -> Option<String> {
    let manifest: Value = serde_json::from_str(&read(&project.join("package.json"))).unwrap();
    manifest["dependencies"][library].as_str().map(String::from)
}

/// The engine decides the versions of the packages that it contains.
fn pypi_version(project: &Path, library: &str) -> Option<String> {
    let pins =
        read(&project.join("pyproject.toml")) + &read(&repository().join("guest-sdk/python/engine/packages.txt"));
    let prefix = format!("{library}==");
    pins.split(['"', ' ', '\n']).find_map(|word| word.strip_prefix(&prefix)).map(String::from)
}

fn text<'a>(check: &'a toml::Value, key: &str) -> Option<&'a str> {
    check.get(key).map(|value| value.as_str().unwrap())
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}
