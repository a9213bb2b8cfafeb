//! Turns a compiled component into a plugin, after checking its imports, its exports and its initial memory.

use std::borrow::Cow;
use std::sync::Arc;

use wasmtime::component::types::{ComponentFunc, ComponentItem};
use wasmtime::component::{Component, ComponentNamedList, InstancePre, Lift, Linker, Lower, Resource};
use wasmtime_wasi::p2::bindings::CommandPre;
use wasmtime_wasi_http::p2::bindings::ProxyPre;
use wasmtime_wasi_http::p2::bindings::http::types::{IncomingRequest, ResponseOutparam};

use super::capacity::PAGE;
use super::core_program;
use super::error::LoadError;
use super::import_check;
use super::options::{LoadOptions, UnknownImports};
use super::plugin::{Entry, Linked, Plugin};
use super::unknown_imports::trap_in_component;
use crate::attempt::debug_info::DebugInfo;
use crate::attempt::state::Host;
use crate::attempt::tasks::AsyncExport;
use crate::bindings::ReusableJobHandlerPre;
use crate::bindings::jobq::handler::types::{Job, JobError};
use crate::engine::Sandbox;
use crate::imports::preview1::PREVIEW1;
use crate::typed::call::TypedExport;
use crate::typed::describe::{self, Function};
use crate::typed::exports::ExportError;

type Link = fn(InstancePre<Host>, &str) -> wasmtime::Result<Entry>;

/// The interfaces that jobq calls by default: the prefix of each name, and the function that links it. The first match
/// wins.
///
/// An HTTP handler takes precedence over `run`, because some toolchains give it an empty main function. WASI 0.3 takes
/// precedence over 0.2 for the same reason.
const STANDARD_EXPORTS: [(&str, Link); 6] = [
    ("jobq:handler/async-handler@", |linked, name| async_export(linked, name, "handle").map(Entry::AsyncHandler)),
    ("jobq:handler/handler@", handler_entry),
    ("wasi:http/handler@0.3.", |linked, name| async_export(linked, name, "handle").map(Entry::AsyncHttp)),
    ("wasi:http/incoming-handler@0.2.", http_entry),
    ("wasi:cli/run@0.3.", |linked, name| async_export(linked, name, "run").map(Entry::AsyncProgram)),
    ("wasi:cli/run@0.2.", program_entry),
];

/// Returns whether `interface` is one that jobq calls by default, when a job type has no `export`.
pub(super) fn is_standard_export(interface: &str) -> bool {
    STANDARD_EXPORTS.iter().any(|(prefix, _)| interface.starts_with(prefix))
}

impl Plugin {
    /// Describes the functions that `export` can select, except for handlers and main functions.
    pub fn functions(&self) -> Vec<Function> {
        match &self.linked().entry {
            Entry::Script(_) => Vec::new(),
            entry => entry.component().map(|it| describe::functions(it, is_standard_export)).unwrap_or_default(),
        }
    }
}

impl Sandbox {
    /// Checks the imports and exports of a component and links it, without running guest code. `wasm` is the file that
    /// it was compiled from; if that has debug information, traps show source lines.
    pub(crate) fn link(
        &self,
        component: &Component,
        wasm: &[u8],
        options: impl Into<LoadOptions>,
    ) -> Result<Plugin, LoadError> {
        self.link_with(component, wasm, options.into(), DebugInfo::of(wasm))
    }

    /// Like [`link`](Self::link), with the given debug information.
    pub(crate) fn link_with(
        &self,
        component: &Component,
        wasm: &[u8],
        options: LoadOptions,
        debug_info: Option<DebugInfo>,
    ) -> Result<Plugin, LoadError> {
        let LoadOptions { metering, unknown_imports, export, .. } = options;
        let pool = self.pool(metering)?;
        let program = core_program::carried(component, wasm)?;
        let required = match &program {
            Some(program) => Some(program.resources_required()),
            None => component.resources_required(),
        };

        let pages = required.as_ref().and_then(|required| required.max_initial_memory_size).unwrap_or(0);
        let minimum_memory = pages.saturating_mul(PAGE);
        let minimum_table = required.and_then(|required| required.max_initial_table_size).unwrap_or(0);
        self.capacity().check(minimum_memory, minimum_table)?;

        let (entry, imports, has_unknown_imports) = match program {
            Some(_) if export.is_some() => return Err(ExportError::NotComponent.into()),
            Some(program) => {
                // A core module starts with an empty placeholder directory as its root and its `/tmp`. Create the
                // placeholder now, on the loader's thread, so that no attempt blocks on creating it.
                self.placeholders();
                let mut imports = Vec::new();
                if core_program::uses_wasi(&program) {
                    imports.push(PREVIEW1.to_owned());
                }
                (Entry::CoreProgram(core_program::link(&pool.preview1, &program, unknown_imports)?), imports, false)
            }
            None => link_component(&pool.linker, component, unknown_imports, export.as_deref())?,
        };

        let engine = pool.engine.clone();
        let slots = Arc::clone(&pool.slots);
        let debug_info = debug_info.map(Arc::new);
        Ok(Plugin::new(Linked {
            entry,
            metering,
            engine,
            slots,
            imports,
            has_unknown_imports,
            minimum_memory,
            minimum_table,
            debug_info,
        }))
    }
}

/// Links a component, and returns its entry point, the names of its imports, and whether any is unknown.
fn link_component(
    linker: &Linker<Host>,
    component: &Component,
    unknown_imports: UnknownImports,
    export: Option<&str>,
) -> Result<(Entry, Vec<String>, bool), LoadError> {
    let (imports, exports) = names(component);
    // This check also covers functions that the linker defines but `bounds.txt` doesn't list, such as those that a
    // wasmtime upgrade adds.
    let unknown = import_check::check(component, unknown_imports)?;
    let mut linker = Cow::Borrowed(linker);
    if !unknown.is_empty() {
        trap_in_component(linker.to_mut(), &unknown).map_err(|error| wrong_import(&error, &imports))?;
    }
    let linked = linker.instantiate_pre(component).map_err(|error| wrong_import(&error, &imports))?;
    Ok((entry(linked, &exports, export)?, imports, !unknown.is_empty()))
}

/// Selects the function that jobs call: the `wanted` one, or else a standard export, or else the only one.
fn entry(linked: InstancePre<Host>, exports: &[String], wanted: Option<&str>) -> Result<Entry, LoadError> {
    if wanted.is_none() {
        for (prefix, link) in STANDARD_EXPORTS {
            let Some(name) = exports.iter().find(|name| name.starts_with(prefix)) else { continue };
            return link(linked, name).map_err(|error| LoadError::WrongType {
                what: format!("its export `{name}`"),
                reason: error.root_cause().to_string(),
            });
        }
    }
    Ok(Entry::Typed(TypedExport::new(linked, wanted)?))
}

fn handler_entry(linked: InstancePre<Host>, interface: &str) -> wasmtime::Result<Entry> {
    check_sync::<(Job,), (Result<String, JobError>,)>(&linked, interface, "handle")?;
    ReusableJobHandlerPre::new(linked).map(Entry::Handler)
}

fn http_entry(linked: InstancePre<Host>, interface: &str) -> wasmtime::Result<Entry> {
    check_sync::<(Resource<IncomingRequest>, Resource<ResponseOutparam>), ()>(&linked, interface, "handle")?;
    ProxyPre::new(linked).map(Entry::Http)
}

fn program_entry(linked: InstancePre<Host>, interface: &str) -> wasmtime::Result<Entry> {
    check_sync::<(), (Result<(), ()>,)>(&linked, interface, "run")?;
    CommandPre::new(linked).map(Entry::Program)
}

fn async_export<Arguments, Return>(
    linked: InstancePre<Host>,
    interface: &str,
    function: &str,
) -> wasmtime::Result<AsyncExport<Arguments, Return>>
where
    Arguments: ComponentNamedList + Lower,
    Return: ComponentNamedList + Lift,
{
    let found = check_type::<Arguments, Return>(&linked, interface, function)?;
    wasmtime::ensure!(found.async_(), "`{function}` must be async");
    let component = linked.component();
    let interface = component.get_export_index(None, interface);
    let Some(index) = component.get_export_index(interface.as_ref(), function) else {
        wasmtime::bail!("it has no function `{function}`");
    };
    Ok(AsyncExport::new(linked, index))
}

fn check_sync<Arguments, Return>(linked: &InstancePre<Host>, interface: &str, function: &str) -> wasmtime::Result<()>
where
    Arguments: ComponentNamedList + Lower,
    Return: ComponentNamedList + Lift,
{
    let found = check_type::<Arguments, Return>(linked, interface, function)?;
    wasmtime::ensure!(!found.async_(), "`{function}` must not be async");
    Ok(())
}

/// Checks the type of an exported function while loading. wasmtime itself would check the type only when a job calls
/// the function.
fn check_type<Arguments, Return>(
    linked: &InstancePre<Host>,
    interface: &str,
    function: &str,
) -> wasmtime::Result<ComponentFunc>
where
    Arguments: ComponentNamedList + Lower,
    Return: ComponentNamedList + Lift,
{
    let engine = linked.engine();
    let component_type = linked.component().component_type();
    let export = component_type.get_export(engine, interface).map(|item| item.ty);
    let Some(ComponentItem::ComponentInstance(interface)) = export else {
        wasmtime::bail!("it is not an interface");
    };
    let Some(ComponentItem::ComponentFunc(found)) = interface.get_export(engine, function).map(|item| item.ty) else {
        wasmtime::bail!("it has no function `{function}`");
    };
    found
        .typecheck::<Arguments, Return>(&linked.instance_type())
        .map_err(|error| error.context(format!("`{function}`")))?;
    Ok(found)
}

fn names(component: &Component) -> (Vec<String>, Vec<String>) {
    let engine = component.engine();
    let component_type = component.component_type();
    let imports = component_type.imports(engine).map(|(name, _)| name.to_owned()).collect();
    let exports = component_type.exports(engine).map(|(name, _)| name.to_owned()).collect();
    (imports, exports)
}

fn wrong_import(error: &wasmtime::Error, imports: &[String]) -> LoadError {
    let text = format!("{error:#}");
    let import = imports.iter().find(|name| text.contains(&format!("`{name}`"))).map_or("something", String::as_str);
    let what = match text.split_once("instance export `").and_then(|(_, rest)| rest.split_once('`')) {
        Some((function, _)) => format!("its import `{function}` of `{import}`"),
        None => format!("its import `{import}`"),
    };
    LoadError::WrongType { what, reason: error.root_cause().to_string() }
}
