//! Compiled code on disk, so that a component is compiled only once per content and engine settings.
//!
//! The files are native code that will be run, so two rules protect them. Each entry is authenticated with a
//! [key](key) that isn't stored with the project, and an entry that fails the check is compiled again. The directory is
//! [private], so that no other user can change an entry after it was checked.
//!
//! Processes may share a directory. Entries are replaced by rename, and [eviction] spares those that any process has
//! loaded.

pub(crate) mod code;
mod eviction;
mod files;
pub(crate) mod function_store;
mod key;
mod options;
mod private;

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use self::code::{Compiled, ENTRY_FORMAT};
use self::eviction::NotStored;
use self::files::{CODE, mark_in_use, open_regular, temporary_file};
use self::function_store::Functions;
use self::key::CacheKey;
pub use self::options::CacheOptions;
use self::private::private_dir;
use crate::sys;
use crate::{EngineError, Metering, Sandbox};

/// The bytes that are written to test whether the directory is writable and has room.
static PROBE: [u8; 64 << 10] = [0; 64 << 10];

/// A directory of compiled components.
#[derive(Debug)]
pub struct Cache {
    options: CacheOptions,
    /// The real path of the directory, or `None` if it is unusable.
    dir: Option<PathBuf>,
    /// The key that authenticates cached code, or `None` if it is unusable.
    key: Option<CacheKey>,
    /// Why the cache is unusable or degraded, if it is.
    problem: Option<String>,
    /// Held while a file is added, so that two threads don't count on the same free space.
    adding: Mutex<()>,
    /// Whether a failure to store code has been logged. Only the first one is.
    warned: AtomicBool,
}

impl Cache {
    /// Opens the directory and the key, or creates them. If either can't be trusted or written, every component is
    /// compiled at every start. This logs one warning; see [`problem`](Self::problem).
    pub fn open(options: &CacheOptions) -> Self {
        let cache = Self::open_quietly(options);
        if let Some(problem) = &cache.problem {
            tracing::warn!("{problem}");
        }
        cache
    }

    /// Like [`open`](Self::open), but logs no warning.
    pub fn open_quietly(options: &CacheOptions) -> Self {
        let unused = Self { options: options.clone(), ..Self::none() };
        let dir = match open_dir(&options.dir) {
            Ok(dir) => dir,
            Err(problem) => return Self { problem: Some(problem), ..unused },
        };
        match open_key(options.key_file.as_deref()) {
            Ok(key) => Self { problem: noexec_problem(&dir), dir: Some(dir), key: Some(key), ..unused },
            Err(problem) => Self { problem: Some(problem), dir: Some(dir), ..unused },
        }
    }

    /// Returns a cache that stores nothing, so everything is compiled.
    pub fn none() -> Self {
        Self {
            options: CacheOptions::new("", None),
            dir: None,
            key: None,
            problem: None,
            adding: Mutex::new(()),
            warned: AtomicBool::new(false),
        }
    }

    /// Returns why the cache is unusable or degraded, if it is.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// Returns the code that this installation stored under `name`. It isn't evicted until it is dropped.
    pub(super) fn get(&self, name: &str) -> Option<Compiled> {
        let dir = self.dir.as_ref()?;
        let key = self.key.as_ref()?;
        let file = open_regular(&dir.join(code_file(name, key))).ok()?;
        // jobq stores no larger entry, and checking one could take hours.
        if file.metadata().ok()?.len() > self.options.max_bytes {
            return None;
        }
        mark_in_use(&file);
        match Compiled::from_entry(file, name, key) {
            Ok(code) => Some(code),
            Err(error) => {
                tracing::warn!("the cache entry {name} is not used, so its plugin is compiled again: {error}");
                None
            }
        }
    }

    /// Stores `code` under `name`, and returns the stored entry. Returns `code` itself if it can't be stored.
    pub(super) fn put(&self, name: &str, mut code: Compiled) -> Compiled {
        let Some(dir) = &self.dir else { return code };
        let Some(key) = &self.key else { return code };
        let stored = code
            .entry_len()
            .map_err(NotStored::from)
            .and_then(|len| self.add(dir, &code_file(name, key), len, |entry| code.write_entry(entry, name, key)));
        match stored {
            // The open file protects the entry from eviction until `get` has opened it too.
            Ok(_entry) => self.get(name).unwrap_or(code),
            Err(error) => {
                if !self.warned.swap(true, Ordering::Relaxed) {
                    tracing::warn!(
                        "cannot write to the cache directory `{}`, so compiled plugins stay in memory and are compiled \
                         again at the next start: {error}",
                        dir.display()
                    );
                }
                code
            }
        }
    }

    /// Returns where a compiler with the engine settings `settings` finds and stores functions, or `None` if no code is
    /// cached.
    pub(super) fn functions(&self, settings: &str) -> Option<Functions> {
        let dir = self.dir.clone()?;
        let key = self.key.clone()?;
        // A compiler writes its functions twice, and they must leave room for the code itself.
        let room = eviction::free_above_reserve(&dir, &self.options).min(self.options.max_bytes);
        Some(Functions { prefix: format!("{settings}-{}", key.id()), dir, key, max_bytes: room / 8 })
    }

    /// Deletes the entries that have long been unused, and those that exceed the cache's limits.
    pub(super) fn evict(&self) {
        // If another thread is adding a file, it makes room itself.
        if let Some(dir) = &self.dir
            && let Some(_adding) = self.adding.try_lock()
        {
            eviction::evict(dir, &self.options);
        }
    }

    /// Adds the file `name`, to which `write` writes `len` bytes. It isn't evicted until the returned file is closed.
    fn add(
        &self,
        dir: &Path,
        name: &str,
        len: u64,
        write: impl FnOnce(&mut File) -> io::Result<()>,
    ) -> Result<File, NotStored> {
        let _adding = self.adding.lock();
        eviction::make_room(dir, &self.options, len)?;
        let mut temporary = temporary_file(dir)?;
        write(temporary.as_file_mut())?;
        Ok(temporary.persist(dir.join(name)).map_err(io::Error::from)?)
    }
}

/// Returns the name of compiled code in the cache: the hash of the plugin file or script engine, a hyphen, and the
/// hash of wasmtime's settings.
pub(super) fn entry_name(digest: [u8; 32], metering: Metering, sandbox: &Sandbox) -> Result<String, EngineError> {
    Ok(format!("{}-{}", hex::encode(digest), sandbox.settings_hash(metering)?))
}

fn code_file(name: &str, key: &CacheKey) -> String {
    format!("{name}-{}-v{ENTRY_FORMAT}.{CODE}", key.id())
}

/// Returns the real path of the cache's directory, or the message that says why it isn't used.
fn open_dir(dir: &Path) -> Result<PathBuf, String> {
    let unusable = |reason: String| {
        format!(
            "the cache directory `{}` is not used, so plugins are compiled every time: {reason}; or set \
             `plugins.cache_dir` to a dedicated directory of your own",
            dir.display()
        )
    };
    let real = private_dir(dir).map_err(|error| unusable(error.to_string()))?;
    let probed = temporary_file(&real).and_then(|mut file| file.write_all(&PROBE));
    probed.map_err(|error| unusable(format!("it cannot be written to ({error}); make it writable")))?;
    Ok(real)
}

/// Returns the cache's key, or the message that says why there is none.
fn open_key(file: Option<&Path>) -> Result<CacheKey, String> {
    const NOT_CACHED: &str = "compiled code is not cached, so plugins are compiled every time";
    const REMEDY: &str = "set XDG_STATE_HOME to a writable directory of your own";
    let Some(file) = file else {
        return Err(format!("{NOT_CACHED}: this user has no home directory for the cache's key; {REMEDY}"));
    };
    CacheKey::open(file)
        .map_err(|error| format!("{NOT_CACHED}: the key `{}` is not used: {error}; or {REMEDY}", file.display()))
}

fn noexec_problem(dir: &Path) -> Option<String> {
    if !sys::is_mounted_noexec(dir) {
        return None;
    }
    Some(format!(
        "the cache directory `{}` is on a file system mounted `noexec`: compiled plugins are copied into memory \
         instead of mapped, which takes more memory; set `plugins.cache_dir` to another file system",
        dir.display()
    ))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use wasmtime::Engine;

    use super::*;

    fn options(dir: &Path, key: &str) -> CacheOptions {
        CacheOptions::new(dir.join("cache"), Some(dir.join(key)))
    }

    fn compiled(engine: &Engine) -> Compiled {
        let mut file = Compiled::empty_file().unwrap();
        file.write_all(&engine.precompile_component(b"\0asm\x0d\0\x01\0").unwrap()).unwrap();
        Compiled::from_compiler(file)
    }

    fn path_of(cache: &Cache, name: &str) -> PathBuf {
        cache.dir.as_ref().unwrap().join(code_file(name, cache.key.as_ref().unwrap()))
    }

    #[test]
    fn only_an_unchanged_entry_of_this_installation_is_loaded() {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::default();
        let ours = Cache::open(&options(dir.path(), "our.key"));
        let theirs = Cache::open(&options(dir.path(), "their.key"));
        ours.put("a", compiled(&engine));
        ours.put("b", compiled(&engine));
        theirs.put("a", compiled(&engine));
        ours.get("a").unwrap().load_mapped(&engine).unwrap();

        let path = path_of(&ours, "a");
        let authentic = fs::read(&path).unwrap();
        let mut changed = authentic.clone();
        changed[authentic.len() / 2] ^= 1;
        for (forgery, bytes) in [
            ("changed", changed),
            ("truncated", authentic[..authentic.len() - 1].to_vec()),
            ("empty", Vec::new()),
            ("of another installation", fs::read(path_of(&theirs, "a")).unwrap()),
            ("of another plugin", fs::read(path_of(&ours, "b")).unwrap()),
        ] {
            fs::write(&path, bytes).unwrap();
            assert!(ours.get("a").is_none(), "{forgery}");
        }

        File::create(&path).unwrap().set_len(1 << 40).unwrap();
        assert!(ours.get("a").is_none(), "a sparse terabyte");

        fs::write(dir.path().join("elsewhere"), authentic).unwrap();
        for target in [dir.path().join("elsewhere"), PathBuf::from("/dev/zero")] {
            fs::remove_file(&path).unwrap();
            std::os::unix::fs::symlink(target, &path).unwrap();
            assert!(ours.get("a").is_none());
        }
    }

    #[test]
    fn code_that_does_not_fit_beside_the_code_in_use_is_loaded_without_being_stored() {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::default();
        let max_bytes = compiled(&engine).entry_len().unwrap();
        let cache = Cache::open(&CacheOptions { max_bytes, ..options(dir.path(), "key") });
        let first = cache.put("first", compiled(&engine));
        cache.put("second", compiled(&engine)).load_mapped(&engine).unwrap();
        assert!(path_of(&cache, "first").exists() && !path_of(&cache, "second").exists());

        // Closing the file wouldn't release its lock while a process that another test has forked shares it.
        first.into_file().unlock().unwrap();
        cache.put("second", compiled(&engine));
        assert!(!path_of(&cache, "first").exists() && path_of(&cache, "second").exists());
    }

    #[test]
    fn without_a_key_no_code_is_stored_and_the_problem_says_so() {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::default();
        let cache = Cache::open(&CacheOptions::new(dir.path(), None));
        cache.put("a", compiled(&engine)).load_mapped(&engine).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        assert!(cache.problem().unwrap().contains("set XDG_STATE_HOME"), "{cache:?}");
    }

    #[test]
    fn a_directory_that_cannot_be_written_to_is_a_problem_with_its_consequence() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("cache"), "").unwrap();
        let cache = Cache::open(&options(dir.path(), "key"));
        let problem = cache.problem().unwrap();
        assert!(problem.contains("is not used, so plugins are compiled every time: "), "{problem}");
    }
}
