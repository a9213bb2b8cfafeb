//! Calls the functions that an engine exports besides `handle`. Their indices are looked up once, not in each attempt.

use wasmtime::Store;
use wasmtime::component::{ComponentExportIndex, Instance, InstancePre, WasmList};

use super::bindings::exports::jobq::engine::script;
use super::snapshot::Snapshot;

/// The exports of one engine. They are valid for all of its instances, however those are linked.
#[derive(Clone)]
pub(super) struct Exports {
    pub(super) script: script::GuestIndices,
    read: ComponentExportIndex,
    write: ComponentExportIndex,
    /// `exit-hooks.run`, if the engine exports it.
    pub(super) exit_hooks: Option<ComponentExportIndex>,
}

impl Exports {
    pub(super) fn of<T>(engine: &InstancePre<T>) -> wasmtime::Result<Self> {
        let component = engine.component();
        let memory = component.get_export_index(None, "jobq:engine/memory");
        let function = |name: &str| {
            let index = component.get_export_index(memory.as_ref(), name);
            index.ok_or_else(|| wasmtime::format_err!("it does not export `memory.{name}`"))
        };
        let hooks = component.get_export_index(None, "jobq:engine/exit-hooks");
        Ok(Self {
            script: script::GuestIndices::new(engine)?,
            read: function("read")?,
            write: function("write")?,
            exit_hooks: hooks.and_then(|hooks| component.get_export_index(Some(&hooks), "run")),
        })
    }

    /// Returns the state of `instance`. The generated bindings aren't used, because they would copy it byte by byte.
    pub(super) async fn read<'a, T: Send>(
        &self,
        store: &'a mut Store<T>,
        instance: Instance,
    ) -> wasmtime::Result<&'a [u8]> {
        let read = instance.get_typed_func::<(), (WasmList<u8>,)>(&mut *store, self.read)?;
        let (state,) = read.call_async(&mut *store, ()).await?;
        Ok(state.as_le_slice(&*store))
    }

    /// Applies `snapshot` to a fresh `instance`.
    pub(super) async fn write<T: Send>(
        &self,
        store: &mut Store<T>,
        instance: Instance,
        snapshot: &Snapshot,
    ) -> wasmtime::Result<()> {
        let write = instance.get_typed_func::<(u32, &[u8]), ()>(&mut *store, self.write)?;
        for patch in &snapshot.patches {
            write.call_async(&mut *store, (snapshot.length, patch)).await?;
        }
        Ok(())
    }
}
