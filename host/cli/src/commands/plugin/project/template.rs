//! The templates and SDKs that are embedded in the binary.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::{fs, io};

use clap::ValueEnum;
use jobq_queue::JobType;

use super::language::Language;
use crate::exit::Failure;

/// Every embedded file: its path from the root of the repository, and its content. `build.rs` generates the list.
static EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// The placeholder for the name of the plugin.
const NAME: &str = "__name__";

/// The placeholder for the plugin's name in a form that is valid as an identifier in source code.
const IDENTIFIER: &str = "__ident__";

/// The placeholder for the path by which a Go module imports its copy of the SDK.
pub(crate) const GO_IMPORT_PATH: &str = "plugin.local/jobq";

/// The name of the Rust SDK, and of its directory in a workspace.
pub(crate) const RUST_SDK: &str = "jobq-guest";

/// The directory of the SDK in a Go module.
pub(crate) const GO_SDK: &str = "jobq";

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TemplateFile {
    /// The path, relative to the project.
    pub(crate) path: String,
    pub(crate) content: Vec<u8>,
}

impl TemplateFile {
    /// Writes the file to the project in `dir`. A script is made executable.
    pub(crate) fn write_below(&self, dir: &Path) -> io::Result<()> {
        let path = dir.join(&self.path);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent)?;
        }
        fs::write(&path, &self.content)?;
        if self.content.starts_with(b"#!") {
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755))?;
        }
        Ok(())
    }

    /// Whether the file exists below `dir` with this content.
    pub(crate) fn is_current_below(&self, dir: &Path) -> bool {
        fs::read(dir.join(&self.path)).is_ok_and(|content| content == self.content)
    }

    /// Returns the first component of the path.
    pub(crate) fn root(&self) -> &str {
        self.path.split('/').next().unwrap_or_default()
    }

    /// Replaces `from` with `to` in the path and, unless the file is binary, in the content.
    pub(crate) fn replace(self, from: &str, to: &str) -> Self {
        let content = match String::from_utf8(self.content) {
            Ok(text) => text.replace(from, to).into_bytes(),
            Err(binary) => binary.into_bytes(),
        };
        Self { path: self.path.replace(from, to), content }
    }
}

/// Checks that a plugin's name is a valid job type, and is safe as a file name and on a command line.
pub(crate) fn check_name(name: &str) -> Result<(), Failure> {
    JobType::parse(name).map_err(|error| Failure::usage(error.to_string()))?;
    if name.starts_with(['.', '-']) {
        let failure = Failure::usage(format!("a plugin name cannot start with `{}`: `{name}`", &name[..1]));
        return Err(failure.hint("hidden files are not served, and `-` starts an option"));
    }
    Ok(())
}

/// Returns the languages that have a program template or, if `program` is false, a handler template.
pub(crate) fn languages(program: bool) -> Vec<Language> {
    let has_template = |language: &Language| below(&directory(*language, program)).next().is_some();
    Language::value_variants().iter().copied().filter(has_template).collect()
}

fn directory(language: Language, program: bool) -> String {
    let kind = if program { "program" } else { "template" };
    match language {
        Language::Ts => format!("guest-sdk/js/ts-{kind}/"),
        _ => format!("guest-sdk/{language}/{kind}/"),
    }
}

/// Returns the files of a new component's directory, or the one file of a new script.
pub(crate) fn files(language: Language, program: bool, name: &str) -> Vec<TemplateFile> {
    let mut files = render_all(&directory(language, program), name);
    if !program && matches!(language, Language::C | Language::Zig) {
        files.extend(c_sdk());
    }
    files.sort_by(|a, b| a.path.cmp(&b.path));
    files
}

/// Returns the files of the Rust SDK, relative to the workspace.
pub(crate) fn rust_sdk() -> Vec<TemplateFile> {
    let mut files = copy_all("guest-sdk/rust/sdk/", &format!("{RUST_SDK}/"));
    // `cargo fmt --all` also formats path dependencies, and the next build would treat that as the user's edits.
    files.push(verbatim(&format!("{RUST_SDK}/rustfmt.toml"), b"disable_all_formatting = true\n"));
    files
}

/// Returns the files of the Go SDK, relative to the module that imports it as `import_path`. They become part of that
/// module, so the SDK's own manifest and tests are left out.
pub(crate) fn go_sdk(import_path: &str) -> Vec<TemplateFile> {
    let is_own = |path: &str| path.ends_with("/go.mod") || path.ends_with("_test.go") || path.contains("/testdata/");
    let files = copy_all("guest-sdk/go/sdk/", &format!("{GO_SDK}/")).into_iter().filter(|file| !is_own(&file.path));
    files.map(|file| file.replace(GO_IMPORT_PATH, import_path)).collect()
}

/// Returns the files of the SDK for C and Zig, relative to the component's directory.
pub(crate) fn c_sdk() -> Vec<TemplateFile> {
    let mut files = copy_all("guest-sdk/c/sdk/", "");
    files.extend(copy_all("wit/", "wit/"));
    files
}

/// Returns the pip requirements in the `tools.txt` of the embedded directory `dir`.
pub(crate) fn tools(dir: &str) -> Vec<&'static str> {
    let path = format!("{dir}/tools.txt");
    let lines = below(&path).filter_map(|(_, content)| std::str::from_utf8(content).ok()).flat_map(str::lines);
    lines.filter_map(|line| line.split('#').next()).map(str::trim).filter(|line| !line.is_empty()).collect()
}

fn render_all(dir: &str, name: &str) -> Vec<TemplateFile> {
    below(dir).map(|(path, content)| render(path, content, name)).collect()
}

/// Returns the embedded files below `from`, with `to` in place of that prefix.
pub(crate) fn copy_all(from: &str, to: &str) -> Vec<TemplateFile> {
    below(from).map(|(path, content)| verbatim(&format!("{to}{path}"), content)).collect()
}

fn below(dir: &str) -> impl Iterator<Item = (&'static str, &'static [u8])> {
    EMBEDDED.iter().filter_map(move |(path, content)| path.strip_prefix(dir).map(|path| (path, *content)))
}

fn verbatim(path: &str, content: &[u8]) -> TemplateFile {
    TemplateFile { path: file_name(path), content: content.to_vec() }
}

fn render(path: &str, content: &[u8], name: &str) -> TemplateFile {
    verbatim(path, content).replace(NAME, name).replace(IDENTIFIER, &identifier(name))
}

/// Returns a file's path in a new project. Templates store `.gitignore` as `gitignore`, and some files with the suffix
/// `.in`, so that they have no effect on the tools in this repository.
fn file_name(path: &str) -> String {
    let (dir, name) = path.rsplit_once('/').unwrap_or(("", path));
    let name = match name {
        "gitignore" => ".gitignore",
        name => name.strip_suffix(".in").unwrap_or(name),
    };
    if dir.is_empty() { name.to_owned() } else { format!("{dir}/{name}") }
}

/// Converts a plugin's name to an identifier that is valid in most languages, such as `my_plugin` for `My-Plugin`.
pub(crate) fn identifier(name: &str) -> String {
    let valid = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' };
    let identifier: String = name.chars().map(valid).collect();
    if identifier.starts_with(|c: char| c.is_ascii_digit()) { format!("_{identifier}") } else { identifier }
}

/// Like [`languages`], but only those whose template is a component.
#[cfg(test)]
pub(crate) fn compiled_languages(program: bool) -> impl Iterator<Item = Language> {
    use crate::commands::plugin::application::Ecosystem;

    languages(program).into_iter().filter(|language| Ecosystem::of(*language).is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_identifiers() {
        for (name, expected) in [("resize", "resize"), ("Send-E.mail", "send_e_mail"), ("2nd", "_2nd"), ("_x", "_x")] {
            assert_eq!(identifier(name), expected);
        }
    }

    #[test]
    fn placeholders_are_replaced_in_paths_and_text_only() {
        let file = render("src/__ident__/gitignore", b"__name__ is __ident__", "a-b");
        assert_eq!((file.path.as_str(), file.content.as_slice()), ("src/a_b/.gitignore", &b"a-b is a_b"[..]));
        let file = render("Cargo.toml.in", b"\xff__name__", "a-b");
        assert_eq!((file.path.as_str(), file.content.as_slice()), ("Cargo.toml", &b"\xff__name__"[..]));
    }

    #[test]
    fn every_project_template_has_a_readme_and_leaves_no_placeholder() {
        for program in [false, true] {
            for language in compiled_languages(program) {
                let files = files(language, program, "some-plugin");
                assert!(files.iter().any(|file| file.path == "README.md"), "{language}");
                for file in &files {
                    let open = [NAME, IDENTIFIER].map(|mark| String::from_utf8_lossy(&file.content).contains(mark));
                    assert_eq!(open, [false, false], "{language}: {}", file.path);
                }
            }
        }
    }

    #[test]
    fn tools_from_pypi_are_pinned() {
        for dir in ["guest-sdk/python/engine", "guest-sdk/go", "guest-sdk/python", "guest-sdk/zig"] {
            let tools = tools(dir);
            assert!(!tools.is_empty() && tools.iter().all(|tool| tool.contains("==")), "{tools:?}");
        }
    }

    #[test]
    fn the_sdk_in_rust_plugins_is_complete() {
        let sdk: Vec<_> = rust_sdk().into_iter().map(|file| file.path).collect();
        for file in ["Cargo.toml", "README.md", "src/lib.rs", "wit/handler.wit"] {
            assert!(sdk.contains(&format!("{RUST_SDK}/{file}")), "{file} is missing in {sdk:?}");
        }
    }
}
