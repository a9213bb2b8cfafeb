//! Recognises a project by its files.

use std::fs;
use std::path::{Path, PathBuf};

use super::language::Language;
use super::template;

/// The kinds of project. Each has the files that must all exist, its language, and whether it is a program rather than
/// a handler. The first match wins.
const LAYOUTS: &[(&[&str], Language, bool)] = &[
    (&["Cargo.toml", "build.sh"], Language::Rust, true),
    (&["go.mod", "build.sh", "handler"], Language::Go, false),
    (&["go.mod", "build.sh"], Language::Go, true),
    (&["Makefile", "handler.zig"], Language::Zig, false),
    (&["Makefile", "main.zig"], Language::Zig, true),
    (&["Makefile", "handler.c"], Language::C, false),
    (&["Makefile", "main.c"], Language::C, true),
];

/// A directory with the layout of one of the templates.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Project {
    pub(crate) dir: PathBuf,
    pub(crate) name: String,
    pub(crate) language: Language,
    /// Whether the plugin is a WASI command, which has no SDK.
    pub(crate) is_program: bool,
}

impl Project {
    /// Recognises the project in `dir`, which must be absolute.
    pub(crate) fn detect(dir: &Path) -> Option<Self> {
        let layout = LAYOUTS.iter().find(|(files, ..)| files.iter().all(|file| dir.join(file).exists()));
        let &(_, language, is_program) = layout?;
        // Rust handlers and Rust programs have the same files, so `LAYOUTS` lists both as programs. Only a handler
        // depends on the SDK.
        let is_program = is_program && !(language == Language::Rust && depends_on_sdk_copy(dir));
        let name = dir.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Some(Self { dir: dir.to_owned(), name, language, is_program })
    }
}

fn depends_on_sdk_copy(dir: &Path) -> bool {
    let manifest = read_toml(dir, "Cargo.toml");
    let path = || manifest.as_ref()?.get("dependencies")?.get("jobq-guest")?.get("path")?.as_str();
    path().is_some_and(|path| Path::new(path) == Path::new(template::RUST_SDK))
}

/// Returns `None` for a missing or invalid manifest. The language's own tools report that later.
fn read_toml(dir: &Path, name: &str) -> Option<toml::Table> {
    fs::read_to_string(dir.join(name)).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(dir: &Path, language: Language, is_program: bool) {
        for file in template::files(language, is_program, "resize") {
            file.write_below(dir).unwrap();
        }
    }

    #[test]
    fn every_template_is_recognised() {
        for is_program in [false, true] {
            for language in template::compiled_languages(is_program) {
                let parent = tempfile::tempdir().unwrap();
                let dir = parent.path().join("resize");
                create(&dir, language, is_program);
                let expected = Project { dir: dir.clone(), name: "resize".to_owned(), language, is_program };
                assert_eq!(Project::detect(&dir).unwrap(), expected);
            }
        }
    }

    #[test]
    fn an_unrelated_crate_is_not_a_project() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("Cargo.toml"), "").unwrap();
        assert_eq!(Project::detect(dir.path()), None);
    }
}
