//! Loads a plugin file: reads and hashes it, converts it to a component, compiles it or loads it from the cache, and
//! type-checks it.
//!
//! In the daemon, this runs on low-priority threads, smallest file first, so that a big plugin doesn't delay the
//! others.

use std::any::Any;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read};
use std::ops::RangeInclusive;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::{Condvar, Mutex, MutexGuard};
use sha2::{Digest as _, Sha256};
use thiserror::Error;

use super::admission::Digest;
use super::cache::Cache;
use super::compiler::{CompileError, Compiler};
use super::scan::{FileName, Fingerprint};
use super::version::Version;
use crate::load::componentize::prepare;
use crate::{LoadError, Metering, Sandbox};

/// The maximum size of a plugin file, in bytes.
const MAX_FILE: u64 = 256 << 20;

/// The size in bytes up to which a file counts as small. Such a file compiles in a second or two on a free core.
const SMALL: u64 = 1 << 20;

/// The lane of each loader thread, which says what sizes of file the thread compiles. Big files take up to a minute to
/// compile, so they have their own threads and small files don't wait for them.
const THREADS: [CompileLane; 4] = [CompileLane::SMALL, CompileLane::SMALL, CompileLane::BIG, CompileLane::BIG];

/// Which files a thread compiles, and its priority.
#[derive(Clone, PartialEq)]
struct CompileLane {
    sizes: RangeInclusive<u64>,
    /// The thread's nice value. It stays well below the maximum of 19, because on a busy machine a nice value of 19
    /// stretched a few seconds of compiling to half a minute.
    nice: i32,
}

impl CompileLane {
    const SMALL: Self = Self { sizes: 0..=SMALL, nice: 5 };
    const BIG: Self = Self { sizes: SMALL + 1..=u64::MAX, nice: 10 };
}

/// Why a file can't be loaded.
#[derive(Debug, Error)]
pub enum LoadFileError {
    /// The file can't be read.
    #[error("cannot read `{}`: {source}", path.display())]
    Unreadable {
        /// The path of the file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The file is larger than 256 MiB.
    #[error(
        "`{}` is {}, but a plugin can be at most {}; strip its debug information, or remove data from it",
        path.display(), bytesize::ByteSize::b(*.len), bytesize::ByteSize::b(MAX_FILE)
    )]
    TooLarge {
        /// The path of the file.
        path: PathBuf,
        /// The size of the file, in bytes.
        len: u64,
    },
    /// The copy of an earlier version can't be read.
    #[error("cannot read the copy of version {}: {source}", hex::encode(digest))]
    NoCopy {
        /// SHA-256 of the version.
        digest: [u8; 32],
        /// Why reading the copy failed.
        source: io::Error,
    },
    /// The file changed while it was being read. The registry loads it again once it stops changing.
    #[error("`{}` changed while it was read", .0.display())]
    Unsettled(PathBuf),
    /// The file isn't a handler that this host can run.
    #[error(transparent)]
    Invalid(#[from] LoadError),
    /// The file can't be compiled.
    #[error(transparent)]
    NotCompiled(#[from] CompileError),
    /// Loading the file panicked, which is a bug in jobq or wasmtime.
    #[error("jobq panicked while loading it; please report this bug: {0}")]
    Panicked(String),
}

/// Loads one file on the calling thread.
///
/// # Errors
///
/// Fails if the file can't be read, compiled or linked.
pub fn load_file(
    path: &Path,
    metering: Metering,
    sandbox: &Sandbox,
    cache: &Cache,
    compiler: &Compiler,
) -> Result<Version, LoadFileError> {
    load_bytes(&read(path)?, metering, sandbox, cache, compiler)
}

fn load_bytes(
    bytes: &[u8],
    metering: Metering,
    sandbox: &Sandbox,
    cache: &Cache,
    compiler: &Compiler,
) -> Result<Version, LoadFileError> {
    let digest: [u8; 32] = Sha256::digest(bytes).into();
    let wasm = prepare(bytes)?;
    let engine = sandbox.engine(metering).map_err(LoadError::from)?;
    let key = key(digest, metering, sandbox)?;
    let component = match cache.get(engine, &key) {
        Some(component) => component,
        None => {
            let mut code = compiler.compile(sandbox, metering, &wasm, cache)?;
            cache.put(engine, &key, &mut code).map_err(|error| LoadError::from_compile(&error))?
        }
    };
    Ok(Version::new(digest, key, sandbox.link(&component, &wasm, metering)?))
}

/// Returns whether the cache has compiled code for the file with this SHA-256.
///
/// # Errors
///
/// Fails if WebAssembly can't run on this machine.
pub fn is_compiled(digest: [u8; 32], metering: Metering, sandbox: &Sandbox, cache: &Cache) -> Result<bool, LoadError> {
    Ok(cache.has(&key(digest, metering, sandbox)?))
}

/// Returns the cache key of compiled code: the SHA-256 of the plugin file, a hyphen, and the hash of the engine's
/// settings.
fn key(digest: [u8; 32], metering: Metering, sandbox: &Sandbox) -> Result<String, LoadError> {
    Ok(format!("{}-{}", hex::encode(digest), sandbox.settings_hash(metering)?))
}

/// Reads a plugin file.
///
/// # Errors
///
/// Fails if the file can't be read, isn't a regular file, is too large, or changes while it is read.
pub fn read(path: &Path) -> Result<Vec<u8>, LoadFileError> {
    let unreadable = |source| LoadFileError::Unreadable { path: path.to_path_buf(), source };
    let before = Fingerprint::of(path).map_err(unreadable)?;
    if before.len > MAX_FILE {
        return Err(LoadFileError::TooLarge { path: path.to_path_buf(), len: before.len });
    }

    let mut bytes = Vec::new();
    File::open(path).and_then(|file| file.take(MAX_FILE + 1).read_to_end(&mut bytes)).map_err(unreadable)?;
    match Fingerprint::of(path) {
        Ok(after) if after == before && bytes.len() as u64 == before.len => Ok(bytes),
        _ => Err(LoadFileError::Unsettled(path.to_path_buf())),
    }
}

/// A request to load a plugin version for either the engine that counts fuel or the one that doesn't.
#[derive(Debug)]
pub(super) struct LoadRequest {
    pub(super) from: LoadFrom,
    pub(super) metering: Metering,
}

/// Where a version is loaded from.
#[derive(Debug)]
pub(super) enum LoadFrom {
    /// A file in the plugin directory.
    File {
        name: FileName,
        fingerprint: Fingerprint,
        /// Whether to keep a copy in the cache, so that this version can still be loaded after the file is replaced.
        keeps_copy: bool,
    },
    /// The cache's copy of the plugin file with this SHA-256.
    Copy(Digest),
}

impl LoadRequest {
    /// Whether this request makes `other` redundant.
    fn replaces(&self, other: &Self) -> bool {
        let is_same = match (&self.from, &other.from) {
            (LoadFrom::File { name, .. }, LoadFrom::File { name: other, .. }) => name == other,
            (LoadFrom::Copy(digest), LoadFrom::Copy(other)) => digest == other,
            _ => false,
        };
        is_same && self.metering == other.metering
    }

    /// Returns the size of the file in bytes, which decides which threads may load it. An earlier version that is
    /// loaded from the cache's copy counts as 0, because its compiled code is most likely cached too.
    fn len(&self) -> u64 {
        match &self.from {
            LoadFrom::File { fingerprint, .. } => fingerprint.len,
            LoadFrom::Copy(_) => 0,
        }
    }
}

pub(super) struct Loaded {
    pub(super) request: LoadRequest,
    pub(super) result: Result<Version, LoadFileError>,
}

type Load = dyn Fn(&LoadRequest) -> Result<Version, LoadFileError> + Send + Sync;

/// Background threads that load files.
pub(super) struct Loader {
    shared: Arc<Shared>,
    cache: Arc<Cache>,
    compiler: Arc<Compiler>,
}

struct Shared {
    load: Box<Load>,
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    requests: Vec<LoadRequest>,
    closed: bool,
}

impl Loader {
    /// Starts the loader threads, which run until the loader is dropped. They call `done` with the result of every
    /// request.
    pub(super) fn start(
        dir: PathBuf,
        sandbox: Arc<Sandbox>,
        cache: Cache,
        compiler: Compiler,
        done: impl Fn(Loaded) + Clone + Send + 'static,
    ) -> io::Result<Self> {
        let cache = Arc::new(cache);
        let compiler = Arc::new(compiler);
        let load = {
            let cache = Arc::clone(&cache);
            let compiler = Arc::clone(&compiler);
            move |request: &LoadRequest| load_requested(request, &dir, &sandbox, &cache, &compiler)
        };
        Ok(Self { shared: start_threads(Box::new(load), done)?, cache, compiler })
    }

    /// Queues a request. If an earlier request is still waiting to load the same file or cached copy with the same
    /// `metering`, the new request replaces it.
    pub(super) fn request(&self, request: LoadRequest) {
        self.shared.add(request);
    }

    /// Deletes unused entries from the cache. `keys` are the entries that are in use.
    pub(super) fn evict(&self, keys: &BTreeSet<&str>) {
        self.cache.evict(keys);
    }
}

impl Drop for Loader {
    fn drop(&mut self) {
        self.shared.close();
        self.compiler.stop();
    }
}

fn load_requested(
    request: &LoadRequest,
    dir: &Path,
    sandbox: &Sandbox,
    cache: &Cache,
    compiler: &Compiler,
) -> Result<Version, LoadFileError> {
    match &request.from {
        LoadFrom::File { name, keeps_copy, .. } => {
            let bytes = read(&dir.join(name))?;
            let version = load_bytes(&bytes, request.metering, sandbox, cache, compiler)?;
            if *keeps_copy {
                cache.keep_copy(version.digest(), &bytes);
            }
            Ok(version)
        }
        &LoadFrom::Copy(digest) => {
            let bytes = cache.read_copy(digest).map_err(|source| LoadFileError::NoCopy { digest, source })?;
            load_bytes(&bytes, request.metering, sandbox, cache, compiler)
        }
    }
}
fn start_threads(load: Box<Load>, done: impl Fn(Loaded) + Clone + Send + 'static) -> io::Result<Arc<Shared>> {
    let shared = Arc::new(Shared { load, queue: Mutex::default(), changed: Condvar::new() });
    for lane in THREADS {
        let shared = Arc::clone(&shared);
        let done = done.clone();
        std::thread::Builder::new().name("compile".into()).spawn(move || work(&shared, &lane, done))?;
    }
    Ok(shared)
}

impl Shared {
    fn add(&self, request: LoadRequest) {
        let requests = &mut self.queue().requests;
        requests.retain(|waiting| !request.replaces(waiting));
        requests.push(request);
        // Wake every thread, because each handles only some file sizes.
        self.changed.notify_all();
    }

    fn close(&self) {
        self.queue().closed = true;
        self.changed.notify_all();
    }

    /// Waits for a request whose file size is in `sizes`, and takes the smallest. Returns `None` once the loader is
    /// dropped.
    fn next(&self, sizes: &RangeInclusive<u64>) -> Option<LoadRequest> {
        let find = |queue: &Queue| smallest(queue.requests.iter().map(LoadRequest::len), sizes);
        let idle = |queue: &mut Queue| !queue.closed && find(queue).is_none();
        let mut queue = self.queue();
        self.changed.wait_while(&mut queue, idle);
        if queue.closed {
            return None;
        }
        let at = find(&queue)?;
        Some(queue.requests.swap_remove(at))
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock()
    }
}

/// Returns the index of the smallest size in `files` that is within `sizes`.
fn smallest(files: impl Iterator<Item = u64>, sizes: &RangeInclusive<u64>) -> Option<usize> {
    files.enumerate().filter(|(_, size)| sizes.contains(size)).min_by_key(|(_, size)| *size).map(|(at, _)| at)
}

fn work(shared: &Shared, lane: &CompileLane, done: impl Fn(Loaded)) {
    let thread = rustix::process::Pid::from_raw(rustix::thread::gettid().as_raw_pid());
    _ = rustix::process::setpriority_process(thread, lane.nice);
    while let Some(request) = shared.next(&lane.sizes) {
        // A panic of the compiler must not end the thread, which is needed for the next file.
        let result = catch_unwind(AssertUnwindSafe(|| (shared.load)(&request)));
        let result = result.unwrap_or_else(|panic| Err(LoadFileError::Panicked(message(&*panic).to_owned())));
        done(Loaded { request, result });
    }
}

fn message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no reason given")
}

#[cfg(test)]
mod tests {
    use std::fs::OpenOptions;
    use std::io::Write;
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    /// The timeout is generous, so that the tests pass on a slow machine.
    const TIMEOUT: Duration = Duration::from_secs(120);

    #[test]
    fn small_files_come_first_and_do_not_wait_for_big_ones() {
        let files = [20 << 20, 3 << 20, 1 << 20];
        assert_eq!(smallest(files.into_iter(), &CompileLane::BIG.sizes), Some(1));
        assert_eq!(smallest(files.into_iter(), &CompileLane::SMALL.sizes), Some(2));
        assert_eq!(smallest(files.into_iter().take(2), &CompileLane::SMALL.sizes), None);
        for size in [0, SMALL, SMALL + 1, u64::MAX] {
            assert_eq!(THREADS.iter().filter(|lane| lane.sizes.contains(&size)).count(), 2, "{size}");
        }
    }

    fn request(dir: &Path, name: &str) -> LoadRequest {
        std::fs::write(dir.join(name), "").unwrap();
        let fingerprint = Fingerprint::of(&dir.join(name)).unwrap();
        let from = LoadFrom::File { name: name.to_owned(), fingerprint, keeps_copy: false };
        LoadRequest { from, metering: Metering::Time }
    }

    fn name(request: &LoadRequest) -> &str {
        let LoadFrom::File { name, .. } = &request.from else { panic!("{request:?}") };
        name
    }

    #[test]
    fn a_panic_is_reported_and_ends_no_thread() {
        let dir = tempfile::tempdir().unwrap();
        let load = |request: &LoadRequest| match name(request) {
            "sound.wasm" => Err(LoadFileError::Unsettled(PathBuf::new())),
            name => panic!("{name} panics"),
        };
        let (done, outcome) = mpsc::channel();
        let shared = start_threads(Box::new(load), move |loaded| _ = done.send(loaded)).unwrap();
        for number in 0..2 * THREADS.len() {
            let file = format!("{number}.wasm");
            shared.add(request(dir.path(), &file));
            let Loaded { request, result } = outcome.recv_timeout(TIMEOUT).expect("a working thread");
            let Err(LoadFileError::Panicked(message)) = result else { panic!("it did not panic") };
            assert_eq!((name(&request), message), (file.as_str(), format!("{file} panics")));
        }
        shared.add(request(dir.path(), "sound.wasm"));
        let result = outcome.recv_timeout(TIMEOUT).expect("a working thread").result;
        assert!(matches!(result, Err(LoadFileError::Unsettled(_))));
        shared.close();
        assert!(outcome.recv_timeout(TIMEOUT).is_err_and(|error| error == mpsc::RecvTimeoutError::Disconnected));
    }

    #[test]
    fn a_file_that_changes_while_it_is_read_is_not_loaded() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("growing.wasm");
        File::create(&path).unwrap().set_len(32 << 20).unwrap();
        let mut writer = OpenOptions::new().append(true).open(&path).unwrap();
        let (written, first_write) = mpsc::channel();
        let (done, is_done) = mpsc::channel::<()>();
        let writing = std::thread::spawn(move || {
            while is_done.try_recv() == Err(mpsc::TryRecvError::Empty) {
                writer.write_all(b"more").unwrap();
                _ = written.send(());
            }
        });
        first_write.recv().unwrap();
        let read = read(&path);
        drop(done);
        writing.join().unwrap();
        assert!(matches!(read, Err(LoadFileError::Unsettled(_))), "{read:?}");
    }

    #[test]
    fn a_file_over_the_size_limit_is_not_read() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("large.wasm");
        File::create(&path).unwrap().set_len(300 << 20).unwrap();
        assert!(matches!(read(&path), Err(LoadFileError::TooLarge { len: 314_572_800, .. })));
    }
}
