//! Loads plugins that aren't files, and whose authors aren't trusted.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};
use tokio::sync::oneshot;

use super::cache::{Cache, CacheOptions, entry_name};
use super::compiler::stop::Stop;
use super::compiler::{Compilation, CompileError, Compiler};
use super::file::LoadFileError;
use super::loader::lower_priority_to_compile;
use super::script::ScriptLoader;
use super::version::Version;
use crate::load::componentize::prepare;
use crate::{Language, LoadError, LoadOptions, Sandbox};

/// A plugin in memory.
#[derive(Debug)]
pub struct Upload {
    /// The file name for error messages, whose extension says whether it is a script.
    pub name: String,
    /// The script or the WebAssembly file.
    pub code: Arc<[u8]>,
    /// How it is loaded.
    pub options: LoadOptions,
    /// The most memory that a script's top-level code may use, in bytes.
    pub max_memory: usize,
    /// Whether a tenant owns it. Its compiled code and heap must then fit into `max_memory`, and it can't be
    /// asynchronous. The code also stays out of the cache, where it would evict the operator's and outlast the tenant.
    pub is_of_tenant: bool,
}

/// Loads [`Upload`]s. Cheap to clone.
///
/// A script is parsed only inside the sandbox. WebAssembly is first read by the compiler, which has to accept it before
/// this process looks at it, and its debug information is ignored.
#[derive(Clone)]
pub struct UploadLoader(Arc<Shared>);

struct Shared {
    sandbox: Arc<Sandbox>,
    compiler: Compiler,
    cache_options: CacheOptions,
    cache: OnceLock<Cache>,
}

/// Ends a load when it is dropped.
struct StopOnDrop(Arc<Stop>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop();
    }
}

impl UploadLoader {
    /// Creates a loader. The cache is opened by the first load.
    pub fn new(sandbox: Arc<Sandbox>, compiler: Compiler, cache: CacheOptions) -> Self {
        Self(Arc::new(Shared { sandbox, compiler, cache_options: cache, cache: OnceLock::new() }))
    }

    /// Loads a plugin on a thread of its own. Dropping the future stops the load.
    ///
    /// # Errors
    ///
    /// Fails if the plugin can't be compiled or linked, or if its top-level code fails.
    pub async fn load(&self, upload: Upload) -> Result<Version, LoadFileError> {
        let stop = Arc::new(Stop::default());
        let _stop_on_drop = StopOnDrop(Arc::clone(&stop));
        let shared = Arc::clone(&self.0);
        let (sender, result) = oneshot::channel();
        let thread = std::thread::Builder::new().name("upload".into());
        thread.spawn(move || _ = sender.send(shared.load(&upload, stop))).map_err(CompileError::from)?;
        result.await.unwrap_or_else(|_| Err(LoadFileError::Panicked("see the daemon's log".to_owned())))
    }
}

impl Shared {
    fn load(&self, upload: &Upload, stop: Arc<Stop>) -> Result<Version, LoadFileError> {
        let cache = self.cache.get_or_init(|| Cache::open_quietly(&self.cache_options));
        let Some(language) = Language::of(&upload.name) else {
            lower_priority_to_compile();
            let no_cache = Cache::none();
            return self.load_wasm(upload, if upload.is_of_tenant { &no_cache } else { cache }, &stop);
        };
        let loader = ScriptLoader {
            language,
            options: &upload.options,
            max_memory: upload.max_memory,
            is_upload: true,
            sandbox: &self.sandbox,
            cache,
            compiler: &self.compiler,
        };
        Ok(loader.load(&upload.name, &upload.code, Instant::now(), stop)?)
    }

    fn load_wasm(&self, upload: &Upload, cache: &Cache, stop: &Stop) -> Result<Version, LoadFileError> {
        let Upload { code, options, .. } = upload;
        let digest = Sha256::digest(code).into();
        let entry = entry_name(digest, options.metering, &self.sandbox).map_err(LoadError::from)?;
        let (mut compiled, heap) = match cache.get(&entry) {
            Some(compiled) => (compiled, 0),
            None => {
                let compilation = Compilation {
                    wasm: code,
                    options,
                    is_of_tenant: upload.is_of_tenant,
                    max_cpu_time: Duration::MAX,
                    stop,
                };
                let (compiled, heap) = self.compiler.compile_and_measure(&compilation, &self.sandbox, cache)?;
                (cache.put(&entry, compiled), heap)
            }
        };
        let size = compiled.size().map_err(CompileError::from)? + heap;
        let limit = upload.max_memory as u64;
        if upload.is_of_tenant && size > limit {
            return Err(LoadFileError::OverMemory { size, limit });
        }

        let component = compiled.load(&self.sandbox, options.metering, code)?;
        let wasm = prepare(code, options.unknown_imports)?;
        let plugin = self.sandbox.link_with(&component, &wasm, options.clone(), None)?;
        let mut version = Version::new(digest, options.clone(), plugin);
        version.hold(compiled.into_file());
        version.heap = heap;
        Ok(version)
    }
}
