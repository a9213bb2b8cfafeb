//! Loads a plugin file that is a script, after taking its engine from the cache or compiling it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

use super::cache::{Cache, entry_name};
use super::compiler::stop::Stop;
use super::compiler::{Compilation, Compiler};
use super::names::stem;
use super::version::Version;
use crate::script::engine::ScriptEngine;
use crate::script::load::ScriptFile;
use crate::script::unavailable::offer_worker_to_author;
use crate::{ExportError, Language, LoadOptions, Sandbox, ScriptError};

/// The target of the log message which says that an engine is being compiled or unpacked.
pub const ENGINE_LOG_TARGET: &str = module_path!();

/// What loading a script needs besides the file.
pub(super) struct ScriptLoader<'a> {
    pub(super) language: &'static Language,
    pub(super) options: &'a LoadOptions,
    /// The most memory that top-level code may use, in bytes.
    pub(super) max_memory: usize,
    /// Whether the script is a deployment, as opposed to one of the operator's files.
    pub(super) is_upload: bool,
    pub(super) sandbox: &'a Sandbox,
    pub(super) cache: &'a Cache,
    pub(super) compiler: &'a Compiler,
}

impl ScriptLoader<'_> {
    /// Loads the script `name`. `requested_at` is when the load was asked for, which may be long before it starts.
    pub(super) fn load(
        &self,
        name: &str,
        source: &[u8],
        requested_at: Instant,
        stop: Arc<Stop>,
    ) -> Result<Version, ScriptError> {
        if source.trim_ascii().is_empty() {
            return Err(ScriptError::Empty);
        }
        if self.options.export.is_some() {
            return Err(ScriptError::Export(ExportError::NotComponent));
        }

        let no_engine = |reason| ScriptError::NoEngine { language: self.language.name, reason };
        let pool = self.sandbox.pool(self.options.metering).map_err(|error| no_engine(error.to_string()))?;
        let load_engine = || self.load_engine().map_err(|error| format!("{error:#}"));
        let engine = pool.script_engines.get_or_load(self.language, requested_at, load_engine).map_err(no_engine)?;

        let file = ScriptFile { name, source, variables: &self.options.variables, max_memory: self.max_memory };
        let mut loaded = self.sandbox.load_script(&engine, &file, Arc::new(move || stop.is_stopped()));
        if !self.is_upload
            && let Err(ScriptError::Invalid(message)) = &mut loaded
        {
            offer_worker_to_author(message, stem(name).unwrap_or(name));
        }
        Ok(Version::new(Sha256::digest(source).into(), self.options.clone(), loaded?))
    }

    fn load_engine(&self) -> wasmtime::Result<ScriptEngine> {
        wasmtime::ensure!(
            self.sandbox.options().wasm_extensions || !self.language.needs_extensions,
            "it uses WebAssembly exceptions; remove `wasm_extensions = false` from jobq.toml, and restart the daemon"
        );
        let entry = entry_name(self.language.engine_digest()?, self.options.metering, self.sandbox)?;
        let mut code = match self.cache.get(&entry) {
            Some(code) => code,
            None => {
                tracing::info!("preparing the {} engine; this happens once", self.language.name);
                // The script's own `Stop` isn't used, because its next version needs the same engine.
                let compilation = Compilation {
                    is_of_tenant: false,
                    wasm: &self.language.read_engine()?,
                    options: self.options,
                    max_cpu_time: Duration::MAX,
                    stop: &Stop::default(),
                };
                self.cache.put(&entry, self.compiler.compile(&compilation, self.sandbox, self.cache)?)
            }
        };

        let loaded = code.load(self.sandbox, self.options.metering, &[]);
        // The engine is read again only to explain a failure.
        let component = match loaded {
            Ok(component) => component,
            Err(_) => code.load(self.sandbox, self.options.metering, &self.language.read_engine()?)?,
        };
        // Linking needs the file only for its debug information, and the engine's frames are never shown.
        let handler = self.sandbox.link(&component, &[], self.options.metering)?;
        ScriptEngine::new(self.language, handler, code.into_file())
    }
}
