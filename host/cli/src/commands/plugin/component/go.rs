//! Handlers in a Go module: giving it the SDK, and building one of its packages.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{fs, io};

use anyhow::Context as _;
use jobq_config::TextFile;

use super::sdk::Sdk;
use super::source_dir::SourceDir;
use crate::commands::plugin::application::is_hidden_or_shared;
use crate::commands::plugin::project::template::{self, GO_SDK};
use crate::commands::plugin::project::{go_command, read_source, state_dir};
use crate::exit::{Code, Failure};

pub(crate) const MANIFEST: &str = "go.mod";

/// The language version of a new module.
const VERSION: &str = "1.27";

/// The minor version of the oldest language version that the SDK is written for. It is compiled as part of the module.
const OLDEST_MINOR: u32 = 24;

const WASI: [(&str, &str); 2] = [("GOOS", "wasip1"), ("GOARCH", "wasm")];

/// Makes `go list` print an [`Import`]. A module has no version if it is in the workspace or replaced by a directory.
const IMPORT_FORMAT: &str =
    "{{.ImportPath}}{{with .Module}}{{with or .Replace .}}{{if and .Dir (not .Version)}} {{.Dir}}{{end}}{{end}}{{end}}";

/// A package that a handler depends on.
struct Import {
    path: String,
    /// The directory of its module, if the module is local.
    local_module: Option<PathBuf>,
}

/// A directory that has a `go.mod`, or should have one.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Module {
    pub(crate) root: PathBuf,
}

impl Module {
    pub(crate) fn at(root: &Path) -> Self {
        Self { root: root.to_owned() }
    }

    /// Returns the nearest module in or above `dir`, which must be absolute.
    pub(crate) fn containing(dir: &Path) -> Option<Self> {
        dir.ancestors().find(|dir| dir.join(MANIFEST).is_file()).map(Self::at)
    }

    /// Writes `go.mod`, unless it exists. Returns whether it did.
    pub(crate) fn create(&self) -> anyhow::Result<bool> {
        let file = self.root.join(MANIFEST);
        if file.exists() {
            return Ok(false);
        }
        let name = template::identifier(&self.root.file_name().unwrap_or_default().to_string_lossy());
        let written = fs::write(&file, format!("module example.com/{name}\n\ngo {VERSION}\n"));
        written.with_context(|| format!("cannot write `{}`", file.display()))?;
        Ok(true)
    }

    /// Returns the path by which the module's packages import the SDK.
    pub(crate) fn sdk_import_path(&self) -> anyhow::Result<String> {
        let module = self.directive("module")?;
        let module =
            module.with_context(|| format!("`{}` has no `module` line", self.root.join(MANIFEST).display()))?;
        Ok(format!("{module}/{GO_SDK}"))
    }

    /// Whether the module has a copy of the SDK, possibly of another version.
    pub(crate) fn has_sdk(&self) -> bool {
        self.sdk().is_ok_and(|sdk| sdk.is_installed())
    }

    /// Creates or updates the module's copy of the SDK. Returns whether a file changed.
    pub(crate) fn refresh_sdk(&self) -> anyhow::Result<bool> {
        let version = self.directive("go")?.unwrap_or_default();
        let minor = version.split(|c: char| !c.is_ascii_digit()).nth(1).and_then(|minor| minor.parse().ok());
        if minor.is_none_or(|minor: u32| minor < OLDEST_MINOR) {
            let file = self.root.join(MANIFEST);
            let message = format!("the SDK needs `go 1.{OLDEST_MINOR}` or newer in `{}`", file.display());
            return Err(Failure::new(Code::Problems, message).hint(format!("run `go get go@1.{OLDEST_MINOR}`")).into());
        }
        self.sdk()?.refresh()
    }

    fn sdk(&self) -> anyhow::Result<Sdk> {
        Ok(Sdk::of_go(&self.root, &self.sdk_import_path()?))
    }

    /// Returns the argument of a line of `go.mod`, such as `module`.
    fn directive(&self, name: &str) -> anyhow::Result<Option<String>> {
        let file = self.root.join(MANIFEST);
        match read_source(&file).and_then(TextFile::into_text) {
            Ok(text) => Ok(argument_of(name, &text).map(|argument| argument.trim_matches('"').to_owned())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let message = format!("there is no {MANIFEST} in or above `{}`", self.root.display());
                Err(Failure::new(Code::NotFound, message).hint("create one with `go mod init`").into())
            }
            Err(error) => Err(error).with_context(|| format!("cannot read `{}`", file.display())),
        }
    }

    /// Builds a package as a handler if it depends on the SDK, and otherwise as a WASI program.
    pub(super) fn build(&self, dir: &SourceDir) -> anyhow::Result<PathBuf> {
        let work_dir = state_dir(&self.root)?.join("go").join(dir.name());
        let output = work_dir.join("plugin.wasm");
        fs::create_dir_all(&work_dir).with_context(|| format!("cannot create `{}`", work_dir.display()))?;

        let imports = self.list_imports(dir)?;
        let sdk = self.sdk_import_path()?;
        let is_handler = imports.iter().any(|import| import.path == sdk);
        dir.record_dependencies(&self.root, imports.into_iter().filter_map(|import| import.local_module))?;
        if is_handler || self.has_sdk() {
            self.refresh_sdk()?;
        }
        let mut go = go_command(&self.root)?;
        if is_handler {
            go.args(["run", &format!("./{GO_SDK}/bindings/build")]).args([&output, &dir.path, &work_dir]);
        } else {
            // Without `-buildvcs=false`, every commit would change the file.
            go.args(["build", "-buildvcs=false", "-ldflags=-s -w", "-o"]).args([&output, &dir.path]).envs(WASI);
        }
        dir.run(&mut go)?;
        Ok(output)
    }

    /// Returns the packages that `dir` depends on, including missing ones such as a deleted SDK.
    fn list_imports(&self, dir: &SourceDir) -> anyhow::Result<Vec<Import>> {
        let mut go = go_command(&self.root)?;
        go.args(["list", "-e", "-deps", "-buildvcs=false", "-f", IMPORT_FORMAT]).arg(&dir.path);
        let listed = dir.run(go.envs(WASI).stdout(Stdio::piped()))?;
        let parse = |line: &str| match line.split_once(' ') {
            Some((path, module)) => Import { path: path.to_owned(), local_module: Some(module.into()) },
            None => Import { path: line.to_owned(), local_module: None },
        };
        Ok(listed.lines().map(parse).collect())
    }
}

/// Whether `dir` holds `package main`. One such file is enough, so that a mistake in another fails the build instead of
/// skipping the handler.
pub(super) fn is_main_package(dir: &Path) -> bool {
    let is_source = |name: &str| name.ends_with(".go") && !name.ends_with("_test.go") && !is_hidden_or_shared(name);
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let sources = entries.filter(|entry| is_source(&entry.file_name().to_string_lossy()));
    let mut texts = sources.filter_map(|entry| read_source(&entry.path()).ok()).map(TextFile::into_lossy_text);
    // By convention, the tag `ignore` marks a program for `go generate`, which sits beside a library.
    texts
        .any(|text| argument_of("package", &text) == Some("main") && argument_of("//go:build", &text) != Some("ignore"))
}

/// Returns the second word of the first line that starts with `keyword`.
fn argument_of<'a>(keyword: &str, text: &'a str) -> Option<&'a str> {
    let line = text.lines().find(|line| line.split_whitespace().next() == Some(keyword))?;
    line.split_whitespace().nth(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_does_not_hide_a_handler() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("main.go"), "\u{feff}package main\r\n").unwrap();
        assert!(is_main_package(dir.path()));
    }
}
