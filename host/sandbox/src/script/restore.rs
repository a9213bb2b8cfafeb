//! A loaded script, and how an attempt starts it.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use wasmtime::Store;
use wasmtime::component::{Component, InstancePre};

use super::exports::Exports;
use super::language::Language;
use super::snapshot::Snapshot;
use super::source::Source;
use super::variables::Variables;
use crate::attempt::state::ExitHooks;
use crate::attempt::state::Host;
use crate::bindings::{ReusableJobHandler, ReusableJobHandlerIndices};
use crate::grants::Grants;
use crate::limits::Metering;

/// An engine that is linked for attempts. Cheap to clone.
#[derive(Clone)]
pub(super) struct Runtime {
    pub(super) language: &'static Language,
    pub(super) linked: InstancePre<Host>,
    pub(super) handler: Arc<ReusableJobHandlerIndices>,
    pub(super) exports: Exports,
}

/// What loading has made of a script.
pub(super) struct Image {
    pub(super) snapshot: Snapshot,
    /// Set if top-level code ran before the snapshot was taken.
    pub(super) evaluated: Option<Evaluated>,
    /// Why attempts have to run top-level code, if they do.
    pub(super) note: Option<Note>,
}

/// Why every instance of a script runs some of its top-level code.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Note {
    /// The start of a sentence, which names the cause and its place, and ends with the code that has to run.
    pub(super) subject: String,
    /// A rough estimate of the time that this code takes in each instance, as far as a load can run it.
    pub cost: Duration,
}

impl Note {
    /// Returns a sentence about a job type whose instances are reused or not.
    pub fn text(&self, is_reused: bool) -> String {
        let frequency = if is_reused { "once per instance" } else { "in every attempt" };
        format!("{} runs {frequency}", self.subject)
    }
}

/// What top-level code has assumed, and what an attempt needs if that assumption is wrong.
pub(super) struct Evaluated {
    pub(super) variables: Variables,
    /// The compiled script, without a pause.
    pub(super) code: Vec<u8>,
}

/// A script that can run.
pub(crate) struct Script {
    pub(super) runtime: Runtime,
    pub(super) image: Image,
    pub(super) source: Source,
}

impl Script {
    pub(crate) fn language(&self) -> &'static Language {
        self.runtime.language
    }

    pub(crate) fn note(&self) -> Option<&Note> {
        self.image.note.as_ref()
    }

    /// Returns the bytes that the script occupies, without its engine.
    pub(crate) fn size(&self) -> usize {
        let code = self.image.evaluated.as_ref().map_or(0, |evaluated| evaluated.code.len());
        self.image.snapshot.size() + code + self.source.size() as usize
    }

    pub(crate) fn component(&self) -> &Component {
        self.runtime.linked.component()
    }

    /// Creates an instance of the engine that handles jobs with this script.
    pub(crate) async fn instantiate(
        &self,
        store: &mut Store<Host>,
        grants: &Grants,
        metering: Metering,
    ) -> wasmtime::Result<ReusableJobHandler> {
        let Runtime { language, linked, handler, exports } = &self.runtime;
        store.data_mut().script_source = self.source.clone();
        let instance = linked.instantiate_async(&mut *store).await?;
        match &self.image.evaluated {
            // The settings have changed, and the script hasn't been loaded again yet. Its top-level code may have acted
            // on the old variables, so the attempt runs that code itself.
            Some(Evaluated { variables, code }) if *variables != Variables::of(grants).visible_to(language) => {
                exports.script.load(&mut *store, &instance)?.call_install(&mut *store, code).await?;
            }
            _ => exports.write(store, instance, &self.image.snapshot).await?,
        }
        if let Some(index) = exports.exit_hooks
            && store.data().attempt.is_reusable
        {
            let run = instance.get_typed_func(&mut *store, index)?;
            store.data_mut().exit_hooks = Some(ExitHooks { run, metering });
        }
        handler.load(store, &instance)
    }
}
