//! Keeps a project's copy of an SDK identical to the one in this binary.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use walkdir::WalkDir;

use crate::commands::plugin::project::template::{self, GO_SDK, RUST_SDK, TemplateFile};
use crate::commands::plugin::project::{is_generated, state_dir};
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// Directories of the C SDK that may also hold the user's own interfaces or generated code. Updating the SDK doesn't
/// remove unknown files from them.
const SHARED: [&str; 2] = ["wit", "gen"];

/// The copy of an SDK that a directory should have.
pub(super) struct Sdk {
    dir: PathBuf,
    files: Vec<TemplateFile>,
    /// The file whose presence shows that the others are jobq's, and not the user's.
    marker: String,
}

impl Sdk {
    pub(super) fn of_rust(workspace: &Path) -> Self {
        Self::new(workspace, template::rust_sdk(), format!("{RUST_SDK}/wit/handler.wit"))
    }

    pub(super) fn of_go(module: &Path, import_path: &str) -> Self {
        Self::new(module, template::go_sdk(import_path), format!("{GO_SDK}/bindings/build/component-type.section"))
    }

    pub(super) fn of_c(component: &Path) -> Self {
        Self::new(component, template::c_sdk(), "wit/handler.wit".to_owned())
    }

    /// Leaves out the files whose top-level file or directory is a symbolic link, because jobq doesn't manage them.
    fn new(dir: &Path, mut files: Vec<TemplateFile>, marker: String) -> Self {
        files.retain(|file| !dir.join(file.root()).is_symlink());
        Self { dir: dir.to_owned(), files, marker }
    }

    pub(super) fn is_installed(&self) -> bool {
        self.dir.join(&self.marker).exists()
    }

    /// Writes missing and outdated files, and removes obsolete ones. Unchanged files keep their modification times, so
    /// build tools don't redo their work. Returns whether anything has changed.
    ///
    /// The old files may contain the user's changes, so they are moved to a new directory.
    pub(super) fn refresh(&self) -> anyhow::Result<bool> {
        let (current, mut outdated): (Vec<_>, Vec<_>) =
            self.files.iter().partition(|file| file.is_current_below(&self.dir));
        let mut old = self.existing_files()?;
        if let Some(path) = old.first()
            && !self.is_installed()
        {
            let path = self.dir.join(path);
            let message = format!("`{}` is where the SDK belongs, but there is no `{}`", path.display(), self.marker);
            let hint = "jobq won't overwrite files that may be yours; move them, or delete the incomplete SDK";
            return Err(Failure::new(Code::Conflict, message).hint(hint).into());
        }

        old.retain(|path| current.iter().all(|file| Path::new(&file.path) != path));
        // The marker is the last file to go and the first to be written. Otherwise, an interrupted refresh could leave
        // files without it, and the check above would refuse the next refresh.
        old.sort_by_key(|path| *path == self.marker);
        outdated.sort_by_key(|file| file.path != self.marker);
        if !old.is_empty() {
            let backup = self.back_up(&old)?;
            print_stderr(format!("updated the SDK; the files that it replaced are in {}", backup.display()));
        }
        for file in &outdated {
            file.write_below(&self.dir).with_context(|| format!("cannot write `{}`", file.path))?;
        }
        Ok(!old.is_empty() || !outdated.is_empty())
    }

    /// Lists the files that are now where the SDK belongs, relative to its directory.
    fn existing_files(&self) -> anyhow::Result<Vec<PathBuf>> {
        let roots: BTreeSet<_> = self.files.iter().map(|file| self.dir.join(file.root())).collect();
        let mut paths = Vec::new();
        for root in roots.iter().filter(|root| root.exists()) {
            for entry in WalkDir::new(root).into_iter().filter_entry(|entry| !is_generated(entry.file_name())) {
                let entry = entry.context("cannot read the project's copy of the SDK")?;
                if !entry.file_type().is_dir() {
                    paths.push(entry.path().strip_prefix(&self.dir)?.to_owned());
                }
            }
        }
        let is_shared = |path: &Path| SHARED.iter().any(|dir| path.starts_with(dir));
        paths.retain(|path| !is_shared(path) || self.files.iter().any(|file| *path == file.path));
        Ok(paths)
    }

    fn back_up(&self, paths: &[PathBuf]) -> anyhow::Result<PathBuf> {
        let state_dir = state_dir(&self.dir)?;
        let backup = tempfile::Builder::new().prefix("old-sdk-").tempdir_in(&state_dir);
        let backup = backup.with_context(|| format!("cannot write to `{}`", state_dir.display()))?.keep();
        for path in paths {
            let target = backup.join(path);
            (target.parent().map_or(Ok(()), fs::create_dir_all))
                .and_then(|()| fs::rename(self.dir.join(path), &target))
                .with_context(|| format!("cannot move `{}` to `{}`", path.display(), target.display()))?;
        }
        Ok(backup)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_current_copy_is_left_alone() {
        let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
        for sdk in [Sdk::of_rust(dirs[0].path()), Sdk::of_go(dirs[1].path(), "a/jobq"), Sdk::of_c(dirs[2].path())] {
            assert!(sdk.refresh().unwrap() && sdk.is_installed(), "{}", sdk.marker);
            assert!(!sdk.refresh().unwrap(), "{}", sdk.marker);
        }
    }

    #[test]
    fn changed_and_obsolete_files_are_moved_away() {
        let dir = tempfile::tempdir().unwrap();
        let sdk = Sdk::of_c(dir.path());
        sdk.refresh().unwrap();
        let path = |path| dir.path().join(path);
        let read = |path: PathBuf| fs::read_to_string(path).unwrap();
        let original = read(path("jobq/jobq.h"));
        let replaced = ["jobq/jobq.h", "jobq/obsolete.c"];
        let kept = ["jobq/target/kept.o", "handler.c", "wit/my.wit"];
        fs::create_dir(path("jobq/target")).unwrap();
        for file in replaced.into_iter().chain(kept) {
            fs::write(path(file), "mine").unwrap();
        }
        fs::remove_file(path("jobq/json.h")).unwrap();

        assert!(sdk.refresh().unwrap());

        let mut entries = fs::read_dir(path(".jobq")).unwrap().map(|entry| entry.unwrap().path());
        let backup = entries.find(|path| path.is_dir()).unwrap();
        assert_eq!(read(path("jobq/jobq.h")), original);
        assert!(path("jobq/json.h").exists() && !path("jobq/obsolete.c").exists());
        assert_eq!(replaced.map(|file| read(backup.join(file))), ["mine"; 2]);
        assert_eq!(kept.map(|file| read(path(file))), ["mine"; 3]);
    }

    #[test]
    fn the_users_own_files_in_its_place_are_kept() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("jobq")).unwrap();
        fs::write(dir.path().join("jobq/jobq.go"), "mine").unwrap();
        assert!(Sdk::of_go(dir.path(), "a/jobq").refresh().unwrap_err().to_string().contains("jobq/jobq.go"));
        assert_eq!(fs::read_to_string(dir.path().join("jobq/jobq.go")).unwrap(), "mine");
    }

    #[test]
    fn a_linked_sdk_is_not_modified() {
        let dir = tempfile::tempdir().unwrap();
        let shared = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink(shared.path(), dir.path().join(RUST_SDK)).unwrap();
        assert!(!Sdk::of_rust(dir.path()).refresh().unwrap());
        assert_eq!(fs::read_dir(shared.path()).unwrap().count(), 0);
    }

    #[test]
    fn the_go_sdk_follows_the_module_path_and_leaves_out_its_own_tests() {
        let files = template::go_sdk("example.com/shop/jobq");
        let has = |text: &str| files.iter().any(|file| String::from_utf8_lossy(&file.content).contains(text));
        assert!(has("\"example.com/shop/jobq/bindings/") && !has("plugin.local"));
        assert!(files.iter().all(|file| !file.path.ends_with("_test.go") && !file.path.ends_with("go.mod")));
    }
}
