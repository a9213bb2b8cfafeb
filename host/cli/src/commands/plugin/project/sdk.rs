//! Keeps a project's copy of the SDK identical to the one in this binary.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use walkdir::WalkDir;

use super::detect::Project;
use super::language::Language;
use super::template::{self, TemplateFile};
use super::{STATE_DIR, is_generated};
use crate::exit::{Code, Failure};

/// The file whose presence shows that a project has a copy of the SDK. The SDKs of all languages include it.
const MARKER: &str = "wit/handler.wit";

/// Directories that may hold the user's own interfaces or generated code next to the SDK's files. Updating the SDK
/// doesn't remove unknown files from them.
const SHARED: [&str; 2] = ["wit", "gen"];

/// Rewrites outdated SDK files and removes obsolete ones. Unchanged files keep their modification times,
/// so build tools don't redo their work.
///
/// The old files may contain the user's changes, so they are moved to a new directory. Returns that directory, relative
/// to the project, if there were any.
pub(crate) fn refresh_sdk(project: &Project) -> anyhow::Result<Option<PathBuf>> {
    let files = sdk_files(project);
    let (current, mut outdated): (Vec<_>, Vec<_>) = files.iter().partition(|file| file.is_current_below(&project.dir));
    let mut old = installed(project, &files)?;
    old.retain(|path| !SHARED.iter().any(|dir| path.starts_with(dir)) || files.iter().any(|file| *path == file.path));
    if let Some(path) = old.first()
        && !project.dir.join(MARKER).exists()
    {
        let message = format!("`{}` is where the SDK belongs, but there is no `{MARKER}`", path.display());
        return Err(Failure::new(Code::Conflict, message).hint("move your files, or delete the incomplete SDK").into());
    }
    old.retain(|path| current.iter().all(|file| Path::new(&file.path) != path));
    let backup = if old.is_empty() { None } else { Some(back_up(&project.dir, &old)?) };
    // `MARKER` is written first. Otherwise, an interrupted refresh could leave SDK files without it, and the check
    // above would refuse the next refresh.
    outdated.sort_by_key(|file| file.path != MARKER);
    for file in outdated {
        file.write_below(&project.dir).with_context(|| format!("cannot write `{}`", file.path))?;
    }
    Ok(backup)
}

/// Returns the SDK files that this project should have. Leaves out those whose top-level file or directory is a
/// symbolic link, because jobq doesn't manage them.
fn sdk_files(project: &Project) -> Vec<TemplateFile> {
    let mut files = if project.is_program { Vec::new() } else { template::sdk(project.language, &project.name) };
    files.retain(|file| !project.dir.join(file.root()).is_symlink());
    if let Some(module) = go_module(project) {
        let generated = format!("plugin.local/{}", template::identifier(&project.name));
        files = files.into_iter().map(|file| file.replace(&generated, &module)).collect();
    }
    files
}

/// Returns the module path from `go.mod`. The Go SDK imports its own packages by that path, and users often change it.
fn go_module(project: &Project) -> Option<String> {
    if project.language != Language::Go {
        return None;
    }
    let manifest = fs::read_to_string(project.dir.join("go.mod")).ok()?;
    let path = manifest.lines().find_map(|line| line.trim().strip_prefix("module"))?.split_whitespace().next()?;
    Some(path.trim_matches('"').to_owned())
}

/// Lists the files that are now in the SDK's directories, relative to the project.
fn installed(project: &Project, files: &[TemplateFile]) -> anyhow::Result<Vec<PathBuf>> {
    let roots: BTreeSet<_> = files.iter().map(|file| project.dir.join(file.root())).collect();
    let mut paths = Vec::new();
    for root in roots.iter().filter(|root| root.exists()) {
        for entry in WalkDir::new(root).into_iter().filter_entry(|entry| !is_generated(entry.file_name())) {
            let entry = entry.context("cannot read the project's copy of the SDK")?;
            if !entry.file_type().is_dir() {
                paths.push(entry.path().strip_prefix(&project.dir)?.to_owned());
            }
        }
    }
    Ok(paths)
}

fn back_up(dir: &Path, paths: &[PathBuf]) -> anyhow::Result<PathBuf> {
    let create = || {
        fs::create_dir_all(dir.join(STATE_DIR))?;
        tempfile::Builder::new().prefix("old-sdk-").tempdir_in(dir.join(STATE_DIR))
    };
    let backup = create().with_context(|| format!("cannot write to `{STATE_DIR}`"))?.keep();
    for path in paths {
        let target = backup.join(path);
        (target.parent().map_or(Ok(()), fs::create_dir_all))
            .and_then(|()| fs::rename(dir.join(path), &target))
            .with_context(|| format!("cannot move `{}` to `{}`", path.display(), target.display()))?;
    }
    Ok(backup.strip_prefix(dir)?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn project(dir: &Path, language: Language) -> Project {
        template::files(language, false, "resize").iter().for_each(|file| file.write_below(dir).unwrap());
        Project::detect(dir).unwrap()
    }

    #[test]
    fn a_new_project_is_left_alone() {
        for language in template::compiled_languages(false) {
            let dir = tempfile::tempdir().unwrap();
            assert_eq!(refresh_sdk(&project(dir.path(), language)).unwrap(), None, "{language}");
        }
    }

    #[test]
    fn changed_and_obsolete_files_are_moved_away() {
        let dir = tempfile::tempdir().unwrap();
        let project = project(dir.path(), Language::Rust);
        let path = |path| dir.path().join(path);
        let read = |path: PathBuf| fs::read_to_string(path).unwrap();
        let original = read(path("jobq-guest/src/lib.rs"));
        let replaced = ["jobq-guest/src/lib.rs", "jobq-guest/src/obsolete.rs"];
        let kept = ["jobq-guest/target/kept.o", "src/lib.rs", "wit/my.wit"];
        fs::create_dir(path("jobq-guest/target")).unwrap();
        for file in replaced.into_iter().chain(kept) {
            fs::write(path(file), "mine").unwrap();
        }
        fs::remove_file(path("jobq-guest/README.md")).unwrap();

        let backup = dir.path().join(refresh_sdk(&project).unwrap().unwrap());

        assert_eq!(read(path("jobq-guest/src/lib.rs")), original);
        assert!(path("jobq-guest/README.md").exists() && !path("jobq-guest/src/obsolete.rs").exists());
        assert_eq!(replaced.map(|file| read(backup.join(file))), ["mine"; 2]);
        assert_eq!(kept.map(|file| read(path(file))), ["mine"; 3]);
        assert_eq!(refresh_sdk(&project).unwrap(), None);
    }

    #[test]
    fn a_missing_sdk_is_restored_but_other_files_in_its_place_are_kept() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("jobq")).unwrap();
        ["Makefile", "handler.c", "jobq/jobq.db"].iter().for_each(|file| fs::write(dir.path().join(file), "").unwrap());
        let project = Project::detect(dir.path()).unwrap();
        assert!(refresh_sdk(&project).unwrap_err().to_string().contains("jobq/jobq.db"));
        fs::remove_file(dir.path().join("jobq/jobq.db")).unwrap();
        assert_eq!(refresh_sdk(&project).unwrap(), None);
        assert!(dir.path().join("jobq/jobq.h").exists());
    }

    #[test]
    fn a_linked_sdk_is_not_modified() {
        let dir = tempfile::tempdir().unwrap();
        let shared = tempfile::tempdir().unwrap();
        let project = project(dir.path(), Language::C);
        fs::remove_dir_all(dir.path().join("jobq")).unwrap();
        std::os::unix::fs::symlink(shared.path(), dir.path().join("jobq")).unwrap();
        assert_eq!(refresh_sdk(&project).unwrap(), None);
        assert_eq!(fs::read_dir(shared.path()).unwrap().count(), 0);
    }

    #[test]
    fn the_go_sdk_follows_the_module_path() {
        let dir = tempfile::tempdir().unwrap();
        let project = project(dir.path(), Language::Go);
        fs::write(dir.path().join("go.mod"), "// Ours.\nmodule example.com/shop // renamed\n").unwrap();
        refresh_sdk(&project).unwrap();
        let exports = fs::read_to_string(dir.path().join("bindings/wit_exports.go")).unwrap();
        assert!(exports.contains("\"example.com/shop/bindings/") && !exports.contains("plugin.local"), "{exports}");
    }
}
