//! `libraries.md`, from the checks in `tests/suites/toolchains/libraries/` that name a `library`.

use std::fs;
use std::path::{Path, PathBuf};

use jobq_harness::repository;
use serde_json::Value;

use super::markdown::table;

const INTRODUCTION: &str = "Each row is a test that runs an unmodified library in the sandbox. *Works* means that a \
    typical use of it returns the right result, not that all of its features do. For npm and PyPI, that is the same \
    result as in Node or CPython. To use a library that fails, [make the handler external](../guides/workers.md). The \
    error of a script suggests that too when you try it with `jobq plugin run`.";

/// A check with one of these keys isn't compared with a native run.
const OWN_EXPECTATIONS: [&str; 3] = ["differs", "outcome", "result"];

/// A check or a project with one of these keys expects a failure.
const FAILURES: [&str; 3] = ["build_error", "error", "load_error"];

/// A language and its registry, which have one table.
struct Ecosystem {
    heading: &'static str,
    /// The directory of its projects.
    language: &'static str,
    /// Returns the version of a library that the project in a directory is tested with.
    version_of: fn(&Path, &str) -> Option<String>,
    /// Whether a check may state its result, which saves compiling the library natively too.
    is_compiled: bool,
}

const ECOSYSTEMS: [Ecosystem; 4] = [
    Ecosystem { heading: "crates.io", language: "rust", version_of: crate_version, is_compiled: true },
    Ecosystem { heading: "Go modules", language: "go", version_of: module_version, is_compiled: true },
    Ecosystem { heading: "npm", language: "js", version_of: npm_version, is_compiled: false },
    Ecosystem { heading: "PyPI", language: "python", version_of: pypi_version, is_compiled: false },
];

pub(super) fn page() -> Vec<String> {
    let mut blocks = vec![INTRODUCTION.to_owned()];
    for ecosystem in &ECOSYSTEMS {
        blocks.push(format!("## {}", ecosystem.heading));
        blocks.push(libraries(ecosystem));
    }
    blocks
}

fn libraries(ecosystem: &Ecosystem) -> String {
    let mut rows = Vec::new();
    for project in entries(&repository().join("tests/suites/toolchains/libraries").join(ecosystem.language)) {
        if project.join("checks.toml").exists() {
            rows.extend(rows_of(&project, ecosystem));
        }
    }
    rows.sort();
    table(["Library", "Version", "In the sandbox", "Notes"], rows)
}

fn rows_of(project: &Path, ecosystem: &Ecosystem) -> Vec<[String; 4]> {
    let spec = read_toml(&project.join("checks.toml"));
    let checks = match spec.get("checks") {
        Some(checks) => checks.as_table().unwrap().values().collect(),
        // A project that must not build is its own check.
        None => vec![&spec],
    };
    let mut rows = Vec::new();
    for check in checks {
        let Some(library) = text(check, "library") else { continue };
        let version = (ecosystem.version_of)(project, library);
        let version = version.unwrap_or_else(|| panic!("{} must pin a version of {library}", project.display()));
        rows.push([
            format!("`{library}`"),
            version,
            status(project, check, ecosystem),
            text(check, "remark").unwrap_or_default().to_owned(),
        ]);
    }
    rows
}

fn status(project: &Path, check: &toml::Value, ecosystem: &Ecosystem) -> String {
    if FAILURES.iter().any(|key| check.get(key).is_some()) {
        assert!(check.get("remark").is_some(), "a failing library needs a `remark` that says why: {check}");
        return "**Fails**".to_owned();
    }
    let is_compared = OWN_EXPECTATIONS.iter().all(|key| check.get(key).is_none());
    let has_result = ecosystem.is_compiled && check.get("result").is_some();
    assert!(is_compared || has_result, "the result of a working library must be checked: {check}");

    let mut conditions = Vec::new();
    if let Some(setting) = text(check, "config") {
        conditions.push(format!(" with the setting `{setting}`"));
    }
    if let Some(option) = text(check, "option") {
        assert!(uses(project, option), "{} doesn't use `{option}`", project.display());
        conditions.push(format!(" with the option `{option}`"));
    }
    format!("Works{}", conditions.join(" and"))
}

/// Whether a source file or a manifest at or below `path` contains the text.
fn uses(path: &Path, option: &str) -> bool {
    if path.is_dir() {
        return entries(path).iter().any(|entry| uses(entry, option));
    }
    !path.ends_with("checks.toml") && String::from_utf8_lossy(&fs::read(path).unwrap()).contains(option)
}

fn crate_version(project: &Path, library: &str) -> Option<String> {
    let manifest = read_toml(&project.join("jobs").join(project.file_name()?).join("Cargo.toml"));
    let dependency = manifest["dependencies"].get(library)?;
    let requirement = dependency.get("version").unwrap_or(dependency);
    requirement.as_str()?.strip_prefix('=').map(String::from)
}

fn module_version(project: &Path, library: &str) -> Option<String> {
    let spec = read_toml(&project.join("checks.toml"));
    text(spec.get("modules")?, library).map(String::from)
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

fn read_toml(file: &Path) -> toml::Value {
    toml::Value::Table(read(file).parse().unwrap())
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}
