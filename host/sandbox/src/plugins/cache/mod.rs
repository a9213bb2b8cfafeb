//! Compiled code on disk, so that a component is compiled only once per content and engine settings.
//!
//! The directory belongs to jobq alone (mode 0700), and no other user can replace it, because its files are native code
//! that will be run. Each entry is a file of code and a second file with the code's SHA-256. If the two don't match,
//! the component is compiled again.
//!
//! Daemons may share a directory without locks. Entries are replaced by rename, the code is the same whoever compiled
//! it, an entry that is deleted by another daemon is compiled again, and code in use stays mapped after its file is
//! deleted. The modification time of an entry is that of its last use. Entries unused for [`KEPT`] are deleted, and the
//! least recently used ones beyond [`MAX_BYTES`].

pub(crate) mod copies;
pub(crate) mod function_store;
pub(crate) mod private;

use std::collections::BTreeSet;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use rustix::fs::{StatVfsMountFlags, statvfs};
use sha2::{Digest as _, Sha256};
use wasmtime::Engine;
use wasmtime::component::Component;

use self::private::{EXTENSIONS, private_dir};
use crate::load::instrument::precompile;

/// How long an unused entry is kept, so that going back to an earlier version needs no compilation.
const KEPT: Duration = Duration::from_secs(14 * 86_400);

/// The maximum total size of all entries. One version of a Python handler takes 37 MiB.
const MAX_BYTES: u64 = 1 << 30;

/// The file extension of the cache's copies of plugin files. It isn't `wasm`, because eviction chooses files by their
/// extension, and would then also delete real plugins that a user keeps in the cache's directory.
const COPY: &str = "wasm-copy";

/// The bytes that are written to test whether the directory is writable and has room.
static PROBE: [u8; 64 << 10] = [0; 64 << 10];

/// A directory of compiled components.
#[derive(Debug)]
pub struct Cache {
    dir: Option<PathBuf>,
    /// A second cache directory, from which missing entries are copied.
    shared: Option<PathBuf>,
    /// Why the directory is unusable or degraded, if it is.
    problem: Option<String>,
    /// Whether the directory's file system is mounted `noexec`. If so, compiled code is read into memory instead of
    /// being mapped from its file.
    is_noexec: bool,
    /// Whether a write failure has been logged. Only the first one is.
    warned: AtomicBool,
}

impl Cache {
    /// Opens the directory, or creates it. A directory that can't be trusted or written to isn't used; then every
    /// component is compiled at every start. This logs one warning; see [`problem`](Self::problem).
    pub fn open(dir: &Path) -> Self {
        let cache = Self::open_quietly(dir);
        if let Some(problem) = &cache.problem {
            tracing::warn!("{problem}");
        }
        cache
    }

    /// Like [`open`](Self::open), but logs no warning.
    pub fn open_quietly(dir: &Path) -> Self {
        let name = dir.display();
        let unusable = |reason: &dyn std::fmt::Display| Self {
            problem: Some(format!(
                "the cache directory `{name}` is not used, so plugins are compiled every time: {reason}"
            )),
            ..Self::none()
        };

        let dir = match private_dir(dir) {
            Ok(dir) => dir,
            Err(error) => return unusable(&error),
        };
        if let Err(error) = probe(&dir) {
            return unusable(&format!("it cannot be written to: {error}"));
        }

        let is_noexec = statvfs(&dir).is_ok_and(|fs| fs.f_flag.contains(StatVfsMountFlags::NOEXEC));
        let mut problem = None;
        if is_noexec {
            problem = Some(format!(
                "the cache directory `{name}` is on a file system mounted `noexec`: compiled plugins are copied into \
                 memory instead of mapped, which takes more memory; set `plugins.cache_dir` to another file system"
            ));
        }
        Self { dir: Some(dir), shared: None, problem, is_noexec, warned: AtomicBool::new(false) }
    }

    /// Returns a cache that stores nothing, so everything is compiled.
    pub const fn none() -> Self {
        Self { dir: None, shared: None, problem: None, is_noexec: false, warned: AtomicBool::new(false) }
    }

    /// Sets another cache to copy missing entries from. It is ignored unless it exists and can be trusted.
    #[must_use]
    pub fn with_shared(self, dir: Option<&Path>) -> Self {
        if let Some(dir) = dir
            && dir.is_dir()
            && let Ok(shared) = private_dir(dir)
            && self.dir.as_ref() != Some(&shared)
        {
            return Self { shared: Some(shared), ..self };
        }
        Self { shared: None, ..self }
    }

    /// Returns why the directory is unusable or degraded, if it is.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// Returns the cache's directory, or `None` if the cache stores nothing.
    pub(super) fn dir(&self) -> Option<&Path> {
        self.dir.as_deref()
    }

    /// Whether the code for `key` exists and is intact.
    pub(super) fn has(&self, key: &str) -> bool {
        let has = |dir: &PathBuf| is_intact(&code_path(dir, key), &sum_path(dir, key));
        self.dir.iter().chain(&self.shared).any(has)
    }

    /// Loads the component for `key`, if its code is intact and was compiled for `engine`.
    pub(super) fn get(&self, engine: &Engine, key: &str) -> Option<Component> {
        let dir = self.dir.as_ref()?;
        let code = code_path(dir, key);
        let sum = sum_path(dir, key);
        let loaded = if self.is_noexec {
            Compiled::read_verified(&code, &sum).or_else(|| self.read_shared(key))?.load(engine)
        } else if is_intact(&code, &sum) {
            load_mapped(engine, &code)
        } else {
            self.store(key, &mut self.read_shared(key)?).ok()?;
            load_mapped(engine, &code)
        };
        touch(&code);
        match loaded {
            Ok(component) => Some(component),
            Err(error) => {
                tracing::debug!("cache entry {key} does not load: {error:#}");
                None
            }
        }
    }

    /// Reads the code for `key` from the shared cache, if it is there and intact.
    fn read_shared(&self, key: &str) -> Option<Compiled> {
        let shared = self.shared.as_ref()?;
        Compiled::read_verified(&code_path(shared, key), &sum_path(shared, key))
    }

    /// Stores compiled code under `key`, and loads the component from the stored file. If the code can't be stored, the
    /// component is loaded directly from `code`.
    ///
    /// # Errors
    ///
    /// Fails if `engine` can't load `code`.
    pub(super) fn put(&self, engine: &Engine, key: &str, code: &mut Compiled) -> wasmtime::Result<Component> {
        match self.store(key, code) {
            Ok(()) => self.delete_beyond(MAX_BYTES, &BTreeSet::from([key])),
            Err(error) => {
                if !self.warned.swap(true, Ordering::Relaxed) {
                    let dir = self.dir.as_deref().unwrap_or(Path::new("")).display();
                    tracing::warn!(
                        "cannot write to the cache directory `{dir}`, so plugins are compiled again at the next start: {error}"
                    );
                }
            }
        }
        if let Some(component) = self.get(engine, key) {
            return Ok(component);
        }
        code.load(engine)
    }

    /// Marks the entries for `keys` as used. Then deletes the entries that have been unused for [`KEPT`], and the least
    /// recently used entries while the cache is larger than [`MAX_BYTES`].
    pub(super) fn evict(&self, keys: &BTreeSet<&str>) {
        if let Some(dir) = &self.dir {
            for key in keys {
                touch(&code_path(dir, key));
                touch(&copy_path(dir, digest_of(key)));
            }
        }

        let mut deleted = 0;
        for path in self.files() {
            // Using an entry updates the modification time of its `.cwasm` file, but not of its `.sha256` file. So the
            // time of the `.cwasm` file decides whether both files are deleted.
            let code = path.with_extension("cwasm");
            let meta = fs::metadata(&code).or_else(|_| fs::metadata(&path));
            if meta.is_ok_and(|meta| is_unused(&meta)) && fs::remove_file(&path).is_ok() {
                deleted += 1;
            }
        }
        if deleted > 0 {
            let kept = jobq_duration::format(KEPT);
            tracing::info!("deleted {deleted} cache files of compiled plugins that were unused for {kept}");
        }

        self.delete_beyond(MAX_BYTES, keys);
    }

    /// Deletes the least recently used entries until the cache has at most `max` bytes. The entries for `keys` are
    /// never deleted.
    fn delete_beyond(&self, max: u64, keys: &BTreeSet<&str>) {
        let extensions = ["cwasm", function_store::EXTENSION, COPY];
        let is_entry = |path: &PathBuf| {
            path.extension().is_some_and(|extension| extensions.iter().any(|entry| extension == *entry))
        };
        let entry = |path: PathBuf| {
            let meta = fs::metadata(&path).ok()?;
            Some((meta.modified().ok()?, meta.len(), path))
        };
        let mut entries: Vec<_> = self.files().filter(is_entry).filter_map(entry).collect();
        entries.sort();
        let mut total: u64 = entries.iter().map(|(_, len, _)| len).sum();

        let names_used = |stem: &str| keys.contains(stem) || keys.iter().any(|key| digest_of(key) == stem);
        let is_in_use = |path: &Path| path.file_stem().and_then(|stem| stem.to_str()).is_some_and(names_used);
        let mut deleted = 0;
        let mut freed = 0;
        for (_, len, path) in entries.into_iter().filter(|(.., path)| !is_in_use(path)) {
            if total <= max {
                break;
            }
            if fs::remove_file(&path).is_ok() {
                _ = fs::remove_file(path.with_extension("sha256"));
                total -= len;
                deleted += 1;
                freed += len;
            }
        }

        if deleted > 0 {
            let freed = bytesize::ByteSize::b(freed);
            let max = bytesize::ByteSize::b(max);
            tracing::info!("deleted {deleted} compiled plugins ({freed}) from the cache, which is limited to {max}");
        }
    }

    /// Returns the files in the directory that have one of the cache's [`EXTENSIONS`].
    fn files(&self) -> impl Iterator<Item = PathBuf> {
        let entries = self.dir.as_ref().and_then(|dir| fs::read_dir(dir).ok()).into_iter().flatten().flatten();
        let is_ours =
            |path: &PathBuf| path.extension().is_some_and(|found| EXTENSIONS.iter().any(|ours| found == *ours));
        entries.map(|entry| entry.path()).filter(is_ours)
    }

    fn store(&self, key: &str, code: &mut Compiled) -> io::Result<()> {
        let Some(dir) = &self.dir else { return Ok(()) };
        let written = replace(dir, &code_path(dir, key), &mut code.reader()?)?;
        replace(dir, &sum_path(dir, key), &mut written.as_bytes()).map(drop)
    }
}

fn code_path(dir: &Path, key: &str) -> PathBuf {
    dir.join(format!("{key}.cwasm"))
}

/// Returns the path of the file that contains the SHA-256 of the code for `key`.
fn sum_path(dir: &Path, key: &str) -> PathBuf {
    dir.join(format!("{key}.sha256"))
}

/// Returns the path of the copy of a plugin file, given the file's SHA-256 in hex.
pub(super) fn copy_path(dir: &Path, digest: &str) -> PathBuf {
    dir.join(format!("{digest}.{COPY}"))
}

/// Returns the first part of a cache key, which is the SHA-256 of the plugin file in hex.
fn digest_of(key: &str) -> &str {
    key.split('-').next().unwrap_or(key)
}

/// Native code that can be trusted. It was compiled by this process or a child of it, or was read from a cache file
/// that matches its stored SHA-256.
#[derive(Debug)]
pub(super) enum Compiled {
    InMemory(Vec<u8>),
    /// Code in an anonymous file, which a compiler process wrote.
    InFile(File),
}

impl Compiled {
    /// Compiles a component.
    ///
    /// # Errors
    ///
    /// Fails if the component is invalid.
    pub(super) fn new(engine: &Engine, component: &[u8]) -> wasmtime::Result<Self> {
        precompile(engine, component).map(Self::InMemory)
    }

    /// Reads the file `code`. Returns `None` if it can't be read, or doesn't match the SHA-256 in the file `sum`.
    fn read_verified(code: &Path, sum: &Path) -> Option<Self> {
        let code = fs::read(code).ok()?;
        let sum = fs::read_to_string(sum).ok()?;
        if hex::encode(Sha256::digest(&code)) == sum { Some(Self::InMemory(code)) } else { None }
    }

    /// Returns a reader over all of the code, from its start.
    fn reader(&mut self) -> io::Result<Box<dyn Read + '_>> {
        Ok(match self {
            Self::InMemory(bytes) => Box::new(bytes.as_slice()),
            Self::InFile(file) => {
                file.rewind()?;
                Box::new(file)
            }
        })
    }

    #[expect(unsafe_code, reason = "wasmtime cannot verify that bytes are its own code")]
    fn load(&mut self, engine: &Engine) -> wasmtime::Result<Component> {
        let mut bytes = Vec::new();
        self.reader()?.read_to_end(&mut bytes)?;
        // SAFETY: the bytes are the output of `precompile_component`. They were compiled in this process, or were
        // passed from a child process in a file without a name, or were read from a cache file. A cache file was
        // written by `store`, can be written only by this user, and has been checked against its SHA-256. The bytes are
        // not changed afterwards. wasmtime itself refuses code of another engine or version.
        unsafe { Component::deserialize(engine, &bytes) }
    }
}

#[expect(unsafe_code, reason = "wasmtime cannot verify that bytes are its own code")]
fn load_mapped(engine: &Engine, code: &Path) -> wasmtime::Result<Component> {
    // SAFETY: `private_dir` made sure that only this user can write to the directory and that no other user can replace
    // it. `is_intact` made sure that the file is what `store` wrote. Files are replaced by rename and never changed in
    // place, so the mapping doesn't change. wasmtime itself refuses code of another engine or version.
    unsafe { Component::deserialize_file(engine, code) }
}

/// Marks a file as used now, by setting its modification time. A failure is ignored, because it only affects eviction.
fn touch(code: &Path) {
    _ = File::open(code).and_then(|file| file.set_modified(SystemTime::now()));
}

fn is_unused(meta: &Metadata) -> bool {
    meta.modified().ok().and_then(|used| used.elapsed().ok()).is_some_and(|age| age >= KEPT)
}

fn is_intact(code: &Path, sum: &Path) -> bool {
    let Ok(mut file) = File::open(code) else { return false };
    let Ok(sum) = fs::read_to_string(sum) else { return false };
    let mut hasher = Sha256::new();
    io::copy(&mut file, &mut hasher).is_ok() && hex::encode(hasher.finalize()) == sum
}

/// Fails if a file can't be written in `dir`.
fn probe(dir: &Path) -> io::Result<()> {
    temporary_file(dir)?.write_all(&PROBE)
}

fn temporary_file(dir: &Path) -> io::Result<tempfile::NamedTempFile> {
    tempfile::Builder::new().suffix(".tmp").tempfile_in(dir)
}

/// Writes `content` to `path` through a rename, so that a reader never sees a partial file. Returns the content's
/// SHA-256 in hex.
pub(super) fn replace(dir: &Path, path: &Path, content: &mut dyn Read) -> io::Result<String> {
    let mut temporary = temporary_file(dir)?;
    let mut hasher = Sha256::new();
    let mut buffer = vec![0; 64 << 10];
    loop {
        let len = content.read(&mut buffer)?;
        if len == 0 {
            break;
        }
        hasher.update(&buffer[..len]);
        temporary.write_all(&buffer[..len])?;
    }
    temporary.persist(path)?;
    Ok(hex::encode(hasher.finalize()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opened() -> (tempfile::TempDir, Cache) {
        let dir = tempfile::tempdir().unwrap();
        let cache = Cache::open(dir.path());
        (dir, cache)
    }

    fn write(dir: &tempfile::TempDir, name: &str, time: SystemTime) {
        fs::write(dir.path().join(name), name).unwrap();
        File::open(dir.path().join(name)).unwrap().set_modified(time).unwrap();
    }

    fn names(dir: &tempfile::TempDir) -> Vec<String> {
        let mut names: Vec<_> =
            fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn entries_unused_for_long_are_deleted_and_nothing_else() {
        let (dir, cache) = opened();
        let long_ago = SystemTime::now() - KEPT;
        for name in
            ["gone.cwasm", "gone.sha256", "serving.cwasm", "serving.sha256", "1-2.tmp", "orphan.sha256", "notes.txt"]
        {
            write(&dir, name, long_ago);
        }
        write(&dir, "others.cwasm", SystemTime::now());
        write(&dir, "others.sha256", long_ago);
        write(&dir, "3-4.tmp", SystemTime::now());
        cache.evict(&BTreeSet::from(["serving", "not there"]));
        let left = ["3-4.tmp", "notes.txt", "others.cwasm", "others.sha256", "serving.cwasm", "serving.sha256"];
        assert_eq!(names(&dir), left);
    }

    #[test]
    fn the_least_recently_used_entries_beyond_the_size_limit_are_deleted() {
        let (dir, cache) = opened();
        for (age, key) in [(4, "used"), (3, "oldest"), (2, "older"), (1, "newest")] {
            for extension in ["cwasm", "sha256"] {
                write(&dir, &format!("{key}.{extension}"), SystemTime::now() - Duration::from_secs(60 * age));
            }
        }
        write(&dir, "notes.txt", SystemTime::now() - KEPT);
        // Each file contains its own name, so this leaves room for the entry in use and for the newest entry.
        let max = ("used.cwasm".len() + "newest.cwasm".len()) as u64;
        cache.delete_beyond(max, &BTreeSet::from(["used"]));
        let left = ["newest.cwasm", "newest.sha256", "notes.txt", "used.cwasm", "used.sha256"];
        assert_eq!(names(&dir), left);
    }

    #[test]
    fn loading_an_entry_marks_it_as_used() {
        let (dir, cache) = opened();
        let engine = Engine::default();
        let mut code = Compiled::new(&engine, b"\0asm\x0d\0\x01\0").unwrap();
        cache.put(&engine, "key", &mut code).unwrap();
        let file = dir.path().join("key.cwasm");
        File::open(&file).unwrap().set_modified(SystemTime::now() - KEPT).unwrap();
        assert!(cache.get(&engine, "key").is_some());
        cache.evict(&BTreeSet::new());
        assert!(file.exists());
    }

    #[test]
    fn an_entry_of_the_shared_cache_is_copied_if_it_is_intact() {
        let (other, shared) = opened();
        let (dir, cache) = opened();
        let engine = Engine::default();
        for key in ["intact", "damaged"] {
            let mut code = Compiled::new(&engine, b"\0asm\x0d\0\x01\0").unwrap();
            shared.put(&engine, key, &mut code).unwrap();
        }
        fs::write(other.path().join("damaged.cwasm"), "something else").unwrap();
        let cache = cache.with_shared(Some(other.path()));
        assert!(cache.has("intact") && !cache.has("damaged"));
        assert!(cache.get(&engine, "intact").is_some());
        assert!(cache.get(&engine, "damaged").is_none());
        assert_eq!(names(&dir), ["intact.cwasm", "intact.sha256"]);
    }

    #[test]
    fn entries_on_a_noexec_file_system_are_loaded_from_memory_if_they_are_intact() {
        let (dir, mut cache) = opened();
        cache.is_noexec = true;
        let engine = Engine::default();
        let mut code = Compiled::new(&engine, b"\0asm\x0d\0\x01\0").unwrap();
        cache.put(&engine, "key", &mut code).unwrap();
        assert!(cache.get(&engine, "key").is_some());
        fs::write(dir.path().join("key.cwasm"), "something else").unwrap();
        assert!(cache.get(&engine, "key").is_none());
    }

    #[test]
    fn a_directory_that_cannot_be_written_to_is_a_problem_with_its_consequence() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("file"), "").unwrap();
        let cache = Cache::open(&dir.path().join("file/cache"));
        let problem = cache.problem().unwrap();
        assert!(problem.contains("is not used, so plugins are compiled every time: "), "{problem}");
    }
}
