//! A compiled engine, linked both for attempts and for loading scripts.

use std::fs::File;
use std::sync::Arc;

use wasmtime::component::InstancePre;

use super::exports::Exports;
use super::language::Language;
use super::restore::{Image, Runtime, Script};
use super::sealed::{self, SealedHost};
use super::source::Source;
use crate::bindings::ReusableJobHandlerIndices;
use crate::load::plugin::{Entry, Linked, Plugin};

/// The engine of one language, which all of its scripts share.
pub(crate) struct ScriptEngine {
    /// The engine as a handler without a script.
    handler: Plugin,
    pub(super) runtime: Runtime,
    pub(super) sealed: InstancePre<SealedHost>,
    /// The engine's code in the cache, which isn't evicted while this file is open.
    _code: File,
}

impl ScriptEngine {
    /// Fails if `handler` doesn't implement `guest-sdk/engine.wit`.
    pub(crate) fn new(language: &'static Language, handler: Plugin, code: File) -> wasmtime::Result<Self> {
        let Entry::Handler(entry) = &handler.linked().entry else { wasmtime::bail!("it is not a handler") };
        let linked = entry.instance_pre().clone();
        let sealed = sealed::link(linked.component())?;
        let exports = Exports::of(&linked)?;
        let runtime =
            Runtime { language, handler: Arc::new(ReusableJobHandlerIndices::new(&linked)?), linked, exports };
        Ok(Self { handler, runtime, sealed, _code: code })
    }

    /// Returns the plugin that runs `image` on this engine.
    pub(super) fn plugin(&self, image: Image, source: Source) -> Plugin {
        let engine = self.handler.linked();
        Plugin::new(Linked {
            minimum_memory: engine.minimum_memory.max(image.snapshot.length.into()),
            entry: Entry::Script(Box::new(Script { runtime: self.runtime.clone(), image, source })),
            metering: engine.metering,
            engine: engine.engine.clone(),
            slots: Arc::clone(&engine.slots),
            imports: engine.imports.clone(),
            has_unknown_imports: engine.has_unknown_imports,
            minimum_table: engine.minimum_table,
            debug_info: None,
        })
    }

    pub(super) fn handler(&self) -> &Plugin {
        &self.handler
    }
}
