//! Loads plugin files on background threads. [`queue`] decides the order.

mod queue;
mod request;

use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use self::queue::{Lane, Queue, Task};
pub(super) use self::request::{LoadRequest, Ticket};
use super::cache::Cache;
use super::compiler::{CompileError, Compiler};
use super::file::{LoadFileError, PluginFile, read};
use super::names::FileName;
use super::pin::Digest;
use super::script::ScriptLoader;
use super::version::Version;
use crate::{Language, LoadOptions, Sandbox};

/// The lane of each loader thread.
const THREADS: [Lane; 8] =
    [Lane::Lookup, Lane::Lookup, Lane::Quick, Lane::Quick, Lane::Slow, Lane::Slow, Lane::Script, Lane::Script];

/// The CPU time after which a compilation leaves the quick lane. A small file of deeply nested loops can take minutes.
const QUICK_CPU_TIME: Duration = Duration::from_secs(15);

pub(super) struct Loaded {
    pub(super) request: LoadRequest,
    pub(super) result: Result<Version, LoadFileError>,
}

/// The result of running a task in its lane.
enum Progress {
    Loaded(Version),
    NotCached { digest: Digest, len: u64 },
    NeedsMoreTime,
    NeedsEngine { len: u64 },
}

type Run = dyn Fn(&Task) -> Result<Progress, LoadFileError> + Send + Sync;

/// Background threads that load files.
pub(super) struct Loader {
    shared: Arc<Shared>,
    cache: Arc<Cache>,
}

struct Shared {
    run: Box<Run>,
    /// `None` once the loader has been dropped.
    queue: Mutex<Option<Queue>>,
    changed: Condvar,
}

impl Loader {
    /// Starts the loader threads, which run until the loader is dropped. They call `done` with the result of every
    /// request whose ticket hasn't been dropped.
    pub(super) fn start(
        dir: PathBuf,
        sandbox: Arc<Sandbox>,
        cache: Cache,
        compiler: Compiler,
        done: impl Fn(Loaded) + Clone + Send + 'static,
    ) -> io::Result<Self> {
        let cache = Arc::new(cache);
        let runner = Runner { dir, sandbox, cache: Arc::clone(&cache), compiler };
        Ok(Self { shared: start_threads(Box::new(move |task| runner.run(task)), done)?, cache })
    }

    /// Queues a request to load `file`.
    pub(super) fn request(&self, file: FileName, options: LoadOptions) -> Ticket {
        let (request, ticket) = LoadRequest::new(file, options);
        self.shared.change(|queue| queue.push(Task::new(request)));
        ticket
    }

    /// Deletes unused entries from the cache.
    pub(super) fn evict(&self) {
        self.cache.evict();
    }
}

impl Drop for Loader {
    fn drop(&mut self) {
        self.shared.close();
    }
}

/// Does the work of the loader threads.
struct Runner {
    dir: PathBuf,
    sandbox: Arc<Sandbox>,
    cache: Arc<Cache>,
    compiler: Compiler,
}

impl Runner {
    /// Runs `task` in its lane. Each lane reads the file again, so that waiting tasks hold no memory.
    fn run(&self, task: &Task) -> Result<Progress, LoadFileError> {
        let name = &task.request.file;
        let bytes = read(&self.dir.join(name))?;
        match Language::of(name) {
            Some(language) => self.load_script(task, language, name, &bytes),
            None => self.load_wasm(task, &bytes),
        }
    }

    fn load_wasm(&self, task: &Task, bytes: &[u8]) -> Result<Progress, LoadFileError> {
        let request = &task.request;
        let file = PluginFile::new(bytes, &request.options, &self.sandbox, &self.cache)?;
        let version = match (file.load_cached()?, task.lane) {
            (Some(version), _) => version,
            (None, Lane::Lookup | Lane::Script) => {
                return Ok(Progress::NotCached { digest: file.digest, len: bytes.len() as u64 });
            }
            (None, Lane::Quick) => match file.compile(&self.compiler, QUICK_CPU_TIME, &request.stop) {
                Err(LoadFileError::NotCompiled(CompileError::TooSlow(QUICK_CPU_TIME))) => {
                    return Ok(Progress::NeedsMoreTime);
                }
                compiled => compiled?,
            },
            (None, Lane::Slow) => file.compile(&self.compiler, Duration::MAX, &request.stop)?,
        };
        Ok(Progress::Loaded(version))
    }

    fn load_script(
        &self,
        task: &Task,
        language: &'static Language,
        name: &str,
        source: &[u8],
    ) -> Result<Progress, LoadFileError> {
        if task.lane != Lane::Script {
            return Ok(Progress::NeedsEngine { len: source.len() as u64 });
        }
        let LoadRequest { options, made_at, stop, .. } = &task.request;
        let loader = ScriptLoader {
            language,
            options,
            max_memory: usize::MAX,
            is_upload: false,
            sandbox: &self.sandbox,
            cache: &self.cache,
            compiler: &self.compiler,
        };
        Ok(Progress::Loaded(loader.load(name, source, *made_at, Arc::clone(stop))?))
    }
}

fn start_threads(run: Box<Run>, done: impl Fn(Loaded) + Clone + Send + 'static) -> io::Result<Arc<Shared>> {
    let shared = Arc::new(Shared { run, queue: Mutex::new(Some(Queue::default())), changed: Condvar::new() });
    for lane in THREADS {
        let shared = Arc::clone(&shared);
        let done = done.clone();
        std::thread::Builder::new().name("compile".into()).spawn(move || work(&shared, lane, done))?;
    }
    Ok(shared)
}

impl Shared {
    fn change(&self, change: impl FnOnce(&mut Queue)) {
        if let Some(queue) = self.queue.lock().as_mut() {
            change(queue);
        }
        // Wake every thread, because each serves only one lane.
        self.changed.notify_all();
    }

    fn close(&self) {
        *self.queue.lock() = None;
        self.changed.notify_all();
    }

    /// Waits for a task in `lane`. Returns `None` once the loader is dropped.
    fn next(&self, lane: Lane) -> Option<Task> {
        let mut queue = self.queue.lock();
        loop {
            if let Some(task) = queue.as_mut()?.take(lane) {
                return Some(task);
            }
            self.changed.wait(&mut queue);
        }
    }
}

fn work(shared: &Shared, lane: Lane, done: impl Fn(Loaded)) {
    lower_priority(lane);
    while let Some(task) = shared.next(lane) {
        // A panic must not end the thread, which is needed for the next file.
        let progress = catch_unwind(AssertUnwindSafe(|| (shared.run)(&task)));
        let progress = progress.unwrap_or_else(|panic| Err(LoadFileError::Panicked(message(&*panic).to_owned())));
        shared.change(|queue| queue.finish(&task));
        match progress {
            Ok(Progress::NotCached { digest, len }) => {
                shared.change(|queue| queue.push(task.needs_compiler(digest, len)))
            }
            Ok(Progress::NeedsMoreTime) => shared.change(|queue| queue.push(task.needs_more_time())),
            Ok(Progress::NeedsEngine { len }) => shared.change(|queue| queue.push(task.needs_engine(len))),
            Ok(Progress::Loaded(version)) => done(Loaded { request: task.request, result: Ok(version) }),
            Err(error) => done(Loaded { request: task.request, result: Err(error) }),
        }
    }
}

/// Gives this thread the priority for a compilation that may take long.
pub(super) fn lower_priority_to_compile() {
    lower_priority(Lane::Slow);
}

/// Sets the nice value of this thread, which its compiler processes inherit. The values stay well below the maximum of
/// 19, which on a busy machine stretched a few seconds of compiling to half a minute.
fn lower_priority(lane: Lane) {
    let nice = match lane {
        // Loading a script has a limit on wall-clock time, which it could miss at a lower priority.
        Lane::Lookup | Lane::Script => return,
        Lane::Quick => 5,
        Lane::Slow => 10,
    };
    crate::sys::set_thread_nice(nice);
}

fn message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no reason given")
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;
    use crate::Metering;

    /// The timeout is generous, so that the tests pass on a slow machine.
    const TIMEOUT: Duration = Duration::from_secs(120);

    fn start(run: Box<Run>) -> (Loader, mpsc::Receiver<Loaded>) {
        let (done, results) = mpsc::channel();
        let shared = start_threads(run, move |loaded| _ = done.send(loaded)).unwrap();
        (Loader { shared, cache: Arc::new(Cache::none()) }, results)
    }

    fn request(loader: &Loader, file: &str) -> Ticket {
        loader.request(file.to_owned(), Metering::Time.into())
    }

    #[test]
    fn a_panic_is_reported_and_ends_no_thread() {
        let (loader, results) = start(Box::new(|task| panic!("{} panics", task.request.file)));
        for number in 0..2 * THREADS.len() {
            let file = format!("{number}.wasm");
            let _ticket = request(&loader, &file);
            let Loaded { result, .. } = results.recv_timeout(TIMEOUT).expect("a working thread");
            let Err(LoadFileError::Panicked(message)) = result else { panic!("it did not panic") };
            assert_eq!(message, format!("{file} panics"));
        }
        drop(loader);
        assert!(results.recv_timeout(TIMEOUT).is_err_and(|error| error == mpsc::RecvTimeoutError::Disconnected));
    }

    #[test]
    fn a_small_file_that_compiles_slowly_moves_to_the_slow_lane() {
        let (loader, results) = start(Box::new(|task| match task.lane {
            Lane::Lookup => Ok(Progress::NotCached { digest: [0; 32], len: 1 }),
            Lane::Quick => Ok(Progress::NeedsMoreTime),
            Lane::Slow | Lane::Script => Err(LoadFileError::Unsettled(PathBuf::from("in the slow lane"))),
        }));
        let _ticket = request(&loader, "nested.wasm");
        let result = results.recv_timeout(TIMEOUT).unwrap().result;
        assert!(matches!(result, Err(LoadFileError::Unsettled(_))));
    }
}
