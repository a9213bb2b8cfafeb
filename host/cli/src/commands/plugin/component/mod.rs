//! Handlers in compiled languages. Each is a directory, and is built into the plugin that has the directory's name.
//!
//! A Rust handler belongs to a [`cargo::Workspace`] and a Go handler to a [`go::Module`], which it shares with the
//! application and one copy of the SDK. Any other handler has its own [`recipe`].

pub(crate) mod cargo;
pub(crate) mod go;
mod recipe;
mod sdk;
mod source_dir;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use self::recipe::Recipe;
use self::source_dir::SourceDir;
use super::application::is_hidden_or_shared;
use super::project::{STATE_DIR, lock_dir, state_dir};

/// The sources of one component.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Component {
    pub(crate) dir: SourceDir,
    builder: Builder,
}

/// What turns the sources into a `.wasm` file.
#[derive(Debug, PartialEq, Eq)]
enum Builder {
    Cargo(cargo::Workspace, cargo::Kind),
    Go(go::Module),
    Recipe(Recipe),
}

impl Component {
    /// Returns the components in the subdirectories of `handler_dir`, sorted. A directory that can't be read has none.
    pub(crate) fn all_in(handler_dir: &Path) -> Vec<Self> {
        let entries = fs::read_dir(handler_dir).into_iter().flatten().flatten();
        let entries = entries.filter(|entry| !is_hidden_or_shared(&entry.file_name().to_string_lossy()));
        let mut components: Vec<Self> = entries.filter_map(|entry| Self::at(&entry.path())).collect();
        components.sort_by(|a, b| a.dir.path.cmp(&b.dir.path));
        components
    }

    /// Recognises the sources in `dir`, which must be absolute. A library is shared code, and not a component.
    pub(crate) fn at(dir: &Path) -> Option<Self> {
        let builder = if let Some(recipe) = Recipe::of(dir) {
            Builder::Recipe(recipe)
        } else if let Some(kind) = cargo::Kind::of(dir) {
            Builder::Cargo(cargo::Workspace::containing(dir)?, kind)
        } else if go::is_main_package(dir) {
            Builder::Go(go::Module::containing(dir).unwrap_or_else(|| go::Module::at(dir)))
        } else {
            return None;
        };
        Some(Self { dir: SourceDir { path: dir.to_owned() }, builder })
    }

    /// Returns the directories with all of its sources, including the shared ones that its last build used.
    pub(crate) fn source_roots(&self) -> Vec<PathBuf> {
        let mut roots = self.dir.recorded_dependencies(self.root());
        roots.push(self.root().to_owned());
        roots
    }

    fn root(&self) -> &Path {
        match &self.builder {
            Builder::Cargo(workspace, _) => &workspace.root,
            Builder::Go(module) => &module.root,
            Builder::Recipe(_) => &self.dir.path,
        }
    }

    /// Updates its copy of the SDK and runs its compiler. Calls `then` with the `.wasm` file, before another build can
    /// replace it.
    pub(crate) fn build<T>(&self, then: impl FnOnce(&Path) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let _lock = lock_dir(&state_dir(self.root())?).with_context(|| format!("cannot lock `{STATE_DIR}`"))?;
        let output = match &self.builder {
            Builder::Cargo(workspace, kind) => workspace.build(&self.dir, *kind)?,
            Builder::Go(module) => module.build(&self.dir)?,
            Builder::Recipe(recipe) => recipe.build(&self.dir)?,
        };
        then(&output)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::plugin::project::template;

    fn write(root: &Path, files: &[(&str, &str)]) {
        for (path, text) in files {
            let path = root.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
    }

    #[test]
    fn every_template_is_recognised() {
        for is_program in [false, true] {
            for language in template::compiled_languages(is_program) {
                let dir = tempfile::tempdir().unwrap();
                for file in template::files(language, is_program, "resize") {
                    file.write_below(dir.path()).unwrap();
                }
                assert!(Component::at(dir.path()).is_some(), "{language}");
            }
        }
    }

    #[test]
    fn libraries_and_hidden_directories_are_not_components() {
        let jobs = tempfile::tempdir().unwrap();
        write(
            jobs.path(),
            &[
                ("crate/Cargo.toml", "[package]\nname = 'shared'"),
                ("crate/src/lib.rs", ""),
                ("package/store.go", "package store"),
                ("package/generate.go", "//go:build ignore\n\npackage main"),
                ("_draft/main.go", "package main"),
                ("templates/mail.html", ""),
                ("mail/send.go", "// Sends mail.\npackage main // import \"mail\""),
                ("mail/send_test.go", "package main_test"),
                ("mail/unfinished.go", ""),
                ("tool/Cargo.toml", "[package]\nname = 'tool'"),
                ("tool/src/bin/tool.rs", ""),
                ("broken/Cargo.toml", "[lib"),
            ],
        );
        let names: Vec<String> = Component::all_in(jobs.path()).iter().map(|component| component.dir.name()).collect();
        assert_eq!(names, ["broken", "mail", "tool"]);
    }
}
