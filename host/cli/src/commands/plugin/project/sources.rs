//! Detects edits by comparing snapshots of a project's files.
//!
//! Polling also works on network and container mounts, and notices files that were saved during a build.

use std::collections::BTreeMap;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use walkdir::{DirEntry, WalkDir};

use super::STATE_DIR;

/// Directories at the top of a project that hold build output or installed packages.
const IGNORED_DIRS: [&str; 4] = ["build", "target", "venv", "zig-out"];

/// The file that marks a directory as a cache, such as Cargo's `target/`: <https://bford.info/cachedir/>.
const CACHE_TAG: &str = "CACHEDIR.TAG";

/// The list of the modules in Go's `vendor/`. It changes whenever they do, so it stands for their many files.
const VENDOR_LIST: &str = "modules.txt";

/// Build output, editors' backups, and files that running programs write.
const IGNORED_SUFFIXES: [&str; 5] = [".wasm", "~", "#", ".log", ".pid"];

/// The extensions of SQLite databases, which a daemon or the application writes while it runs.
const DATABASE_EXTENSIONS: [&str; 3] = [".db", ".sqlite", ".sqlite3"];

/// Lock files, which are ignored because a build may rewrite them. A new dependency is still noticed, because it also
/// changes the project's manifest.
const IGNORED_FILES: [&str; 2] = ["Cargo.lock", "package-lock.json"];

/// The list of the files in a Python application's bundles, relative to [`STATE_DIR`].
/// `guest-sdk/python/bundler/project_files.py` writes it.
const PACKED_FILES: &str = "python/packed.json";

/// A snapshot of the files that a build may depend on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sources(BTreeMap<PathBuf, Stamp>);

/// Metadata that changes whenever a file is written or replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Stamp {
    inode: u64,
    size: u64,
    ctime: i64,
    ctime_nsec: i64,
}

impl Stamp {
    pub(crate) fn of(file: &Metadata) -> Self {
        Self { inode: file.ino(), size: file.len(), ctime: file.ctime(), ctime_nsec: file.ctime_nsec() }
    }
}

impl Sources {
    /// Takes a snapshot of the files below `dir`. Skips the directories listed in `outputs`, and
    /// anything that can't be read.
    pub(crate) fn scan(dir: &Path, outputs: &[PathBuf]) -> Self {
        let is_source = |entry: &DirEntry| {
            entry.depth() == 0 || !(is_ignored(entry) || outputs.iter().any(|output| output == entry.path()))
        };
        let files = WalkDir::new(dir).follow_links(true).into_iter().filter_entry(is_source).flatten();
        let paths = files.map(DirEntry::into_path).chain(packed_files(dir));

        // This command's stdout or stderr may be redirected to a file in the project. Such a file is skipped, because
        // every message would otherwise count as an edit.
        let own_output = [rustix::fs::fstat(io::stdout()), rustix::fs::fstat(io::stderr())];
        let is_own_output = |file: &Metadata| own_output.iter().flatten().any(|own| own.st_ino == file.ino());

        let mut stamps = BTreeMap::new();
        for path in paths {
            if let Ok(file) = fs::metadata(&path)
                && file.is_file()
                && !is_own_output(&file)
            {
                stamps.insert(path, Stamp::of(&file));
            }
        }
        Self(stamps)
    }

    /// Like [`scan`](Self::scan), for several projects. The build output of a nested project is ignored too.
    pub(crate) fn scan_all(dirs: &[PathBuf], outputs: &[PathBuf]) -> Self {
        let skipped = [dirs, outputs].concat();
        Self(dirs.iter().flat_map(|dir| Self::scan(dir, &skipped).0).collect())
    }

    /// Keeps only the files for which `keep` returns true.
    pub(crate) fn retain(&mut self, keep: impl Fn(&Path) -> bool) {
        self.0.retain(|path, _| keep(path));
    }

    /// Adds a directory, if it exists. It counts as changed when an entry is added, replaced or removed.
    pub(crate) fn add_dir(&mut self, dir: PathBuf) {
        if let Ok(metadata) = fs::metadata(&dir) {
            self.0.insert(dir, Stamp::of(&metadata));
        }
    }

    /// Returns the files that were added, changed or removed since the `earlier` snapshot.
    pub(crate) fn changed_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a Path> {
        let paths = self.0.keys().chain(earlier.0.keys());
        paths.filter(|path| self.0.get(*path) != earlier.0.get(*path)).map(PathBuf::as_path)
    }
}

/// Returns the files that the last build bundled. They are sources whatever their names, such as `rates.db`.
fn packed_files(dir: &Path) -> Vec<PathBuf> {
    let Ok(list) = fs::read(dir.join(STATE_DIR).join(PACKED_FILES)) else { return Vec::new() };
    let names: Vec<String> = serde_json::from_slice(&list).unwrap_or_default();
    names.iter().map(|name| dir.join(name)).collect()
}

fn is_ignored(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_string_lossy();
    let is_dir = entry.file_type().is_dir();
    name.starts_with('.')
        || ["node_modules", "__pycache__"].contains(&&*name)
        || (is_dir && entry.path().join(CACHE_TAG).exists())
        || (is_dir && is_vendored(entry.path()))
        || (entry.depth() == 1 && IGNORED_DIRS.contains(&&*name))
        || IGNORED_FILES.contains(&&*name)
        || IGNORED_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
        || belongs_to_database(&name)
}

fn is_vendored(dir: &Path) -> bool {
    dir.parent().is_some_and(|parent| parent.ends_with("vendor") && parent.join(VENDOR_LIST).exists())
}

/// Whether `name` is that of a database, or of a file beside one, such as its log `a.db-wal` or a daemon's lock file.
fn belongs_to_database(name: &str) -> bool {
    DATABASE_EXTENSIONS.iter().any(|extension| name.ends_with(extension) || name.contains(&format!("{extension}-")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sources_count_as_changes() {
        let dir = tempfile::tempdir().unwrap();
        let scan = || Sources::scan(dir.path(), &[dir.path().join("outbox")]);
        let sources =
            ["handler.py", "templates/mail.html", "src/build/mod.rs", "src/target/mod.rs", "vendor/modules.txt"];
        let others =
            ["x.wasm", "build/x.o", "node_modules/x/x.js", ".handler.py.swp", "outbox/1.eml", "a/target/CACHEDIR.TAG"];
        let written_while_running =
            ["web.pid", "jobq.db-wal", "jobq.db-jobq-jobs-host.example-1-0a", "db.sqlite3", "db.sqlite3-journal"];
        for name in sources.iter().chain(&others).chain(&written_while_running) {
            let before = scan();
            let path = dir.path().join(name);
            let expected = if sources.contains(name) { Some(path.as_path()) } else { None };
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, "").unwrap();
            let created = scan();
            assert_eq!(created.changed_since(&before).next(), expected);
            fs::write(&path, "edited").unwrap();
            let edited = scan();
            assert_eq!(edited.changed_since(&created).next(), expected);
            fs::remove_file(&path).unwrap();
            assert_eq!(scan().changed_since(&edited).next(), expected);
        }
    }
}
