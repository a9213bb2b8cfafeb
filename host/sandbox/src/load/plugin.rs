//! A handler or program that has been checked and linked: what it imports, and how to enter it.

use std::fmt;
use std::sync::{Arc, Weak};

use tokio::sync::Semaphore;
use wasmtime::component::Component;
use wasmtime::component::types::ComponentItem;
use wasmtime::{Engine, GuestProfiler, InstancePre, Store};
use wasmtime_wasi::p2::bindings::CommandPre;
use wasmtime_wasi_http::p2::bindings::ProxyPre;

use super::core_program::{START, functions};
use super::missing_imports::{first_few, shown};
use crate::attempt::call::{Call, Kind};
use crate::attempt::debug_info::DebugInfo;
use crate::attempt::outcome::GuestReturn;
use crate::attempt::profile::Profiler;
use crate::attempt::request::{self, AsyncService};
use crate::attempt::state::Host;
use crate::attempt::tasks::{self, AsyncExport};
use crate::attempt::trap::ASYNC_REMEDY;
use crate::bindings::ReusableJobHandlerPre;
use crate::bindings::exports::jobq::handler::handler;
use crate::bindings::jobq::handler::types::{Job, JobError};
use crate::engine::ticker::TICK;
use crate::grants::Grants;
use crate::limits::Metering;
use crate::script::language::Language;
use crate::script::restore::{Note, Script};
use crate::typed::call::TypedExport;

/// The start of the name of the import by which a handler declares itself reusable.
const REUSE_INTERFACE: &str = "jobq:handler/reuse@";

/// A handler or program that can run. Cheap to clone.
#[derive(Clone)]
pub struct Plugin(Arc<Linked>);

/// An interface that a plugin imports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Interface {
    /// The interface's name, such as `wasi:clocks/wall-clock@0.2.6`.
    pub name: String,
    /// The functions that the plugin imports from it, in the plugin's order.
    pub functions: Vec<String>,
}

/// The data that the clones of a [`Plugin`] share.
pub(crate) struct Linked {
    pub(crate) entry: Entry,
    pub(crate) metering: Metering,
    pub(crate) engine: Engine,
    pub(crate) slots: Arc<Semaphore>,
    pub(crate) imports: Vec<String>,
    /// Whether it is a component with imports that trap.
    pub(crate) has_unknown_imports: bool,
    pub(crate) minimum_memory: u64,
    pub(crate) minimum_table: u64,
    pub(crate) debug_info: Option<Arc<DebugInfo>>,
}

/// A linked guest that is ready to be instantiated. The variant decides which of its exports is called.
pub(crate) enum Entry {
    Handler(ReusableJobHandlerPre<Host>),
    /// A handler that is a script.
    Script(Box<Script>),
    Http(ProxyPre<Host>),
    Program(CommandPre<Host>),
    /// A program that is a core module for WASI preview 1.
    CoreProgram(InstancePre<Host>),
    AsyncHandler(AsyncHandler),
    AsyncHttp(AsyncService),
    AsyncProgram(AsyncProgram),
    Typed(TypedExport),
}

type AsyncHandler = AsyncExport<(Job,), (Result<String, JobError>,)>;
type AsyncProgram = AsyncExport<(), (Result<(), ()>,)>;

impl Entry {
    /// Returns the component that is instantiated, or `None` for a core module.
    pub(super) fn component(&self) -> Option<&Component> {
        Some(match self {
            Self::Handler(handler) => handler.instance_pre().component(),
            Self::Script(script) => script.component(),
            Self::Http(handler) => handler.instance_pre().component(),
            Self::Program(program) => program.instance_pre().component(),
            Self::CoreProgram(_) => return None,
            Self::AsyncHandler(handler) => handler.component(),
            Self::AsyncHttp(handler) => handler.component(),
            Self::AsyncProgram(program) => program.component(),
            Self::Typed(function) => function.component(),
        })
    }
}

impl Plugin {
    pub(crate) fn new(linked: Linked) -> Self {
        Self(Arc::new(linked))
    }

    /// Returns a reference that identifies the plugin without keeping it loaded.
    pub(crate) fn downgrade(&self) -> Weak<Linked> {
        Arc::downgrade(&self.0)
    }

    pub(crate) fn linked(&self) -> &Linked {
        &self.0
    }

    /// Returns the plugin's language if it is a script.
    pub fn language(&self) -> Option<&'static Language> {
        self.script().map(Script::language)
    }

    /// Returns why each attempt has to run top-level code, if the plugin is a script for which that is so.
    pub fn note(&self) -> Option<&Note> {
        self.script()?.note()
    }

    pub(crate) fn script(&self) -> Option<&Script> {
        if let Entry::Script(script) = &self.0.entry { Some(script) } else { None }
    }

    /// Returns how the plugin is called.
    pub fn kind(&self) -> Kind {
        match self.0.entry {
            Entry::Handler(_) | Entry::Script(_) | Entry::AsyncHandler(_) => Kind::Handler,
            Entry::Http(_) | Entry::AsyncHttp(_) => Kind::Http,
            Entry::Program(_) | Entry::CoreProgram(_) | Entry::AsyncProgram(_) => Kind::Program,
            Entry::Typed(_) => Kind::Function,
        }
    }

    /// Returns the full name of the typed export that jobs call, or `None` if they call a standard export.
    pub fn export(&self) -> Option<&str> {
        if let Entry::Typed(function) = &self.0.entry { Some(function.name()) } else { None }
    }

    /// Returns why a job with this `payload` could never call the plugin's typed export, if that is so.
    pub fn mismatch(&self, payload: &str) -> Option<String> {
        if let Entry::Typed(function) = &self.0.entry { function.mismatch(payload) } else { None }
    }

    /// Starts a profile with this `name`. To record an attempt of this plugin, pass it to
    /// [`AttemptHandle::with_profiler`](crate::AttemptHandle::with_profiler).
    ///
    /// Returns `None` for a script, whose profile would show only its interpreter.
    pub fn profiler(&self, name: &str) -> Option<Profiler> {
        let engine = self.engine();
        let profiler = match &self.0.entry {
            Entry::Script(_) => return None,
            Entry::CoreProgram(program) => {
                GuestProfiler::new(engine, name, TICK, [(name.to_owned(), program.module().clone())])
            }
            entry => GuestProfiler::new_component(engine, name, TICK, entry.component()?.clone(), []),
        };
        profiler.ok().map(Profiler::new)
    }

    /// Returns whether the export that jobq calls is asynchronous, so that it can wait for the functions of WASI 0.3.
    pub fn is_async(&self) -> bool {
        match &self.0.entry {
            Entry::Typed(function) => function.is_async(),
            entry => matches!(entry, Entry::AsyncHandler(_) | Entry::AsyncHttp(_) | Entry::AsyncProgram(_)),
        }
    }

    /// Returns a warning, with its remedy first, if the plugin imports functions that its export can't wait for.
    pub fn warning(&self) -> Option<String> {
        if self.is_async() {
            return None;
        }
        let functions = async_imports(self.0.entry.component()?);
        if functions.is_empty() {
            return None;
        }
        let functions = first_few(functions, ", ");
        Some(format!("{ASYNC_REMEDY}. Its export is synchronous, so an attempt traps if it waits for {functions}"))
    }

    /// Returns whether one instance can serve several attempts. This is true for a script, and for a synchronous
    /// handler or typed export that imports `jobq:handler/reuse`.
    pub fn is_reusable(&self) -> bool {
        match self.0.entry {
            Entry::Script(_) => true,
            Entry::Handler(_) | Entry::Typed(_) => {
                !self.is_async() && self.imports().iter().any(|name| name.starts_with(REUSE_INTERFACE))
            }
            Entry::Http(_) | Entry::Program(_) | Entry::CoreProgram(_) => false,
            Entry::AsyncHandler(_) | Entry::AsyncHttp(_) | Entry::AsyncProgram(_) => false,
        }
    }

    /// Returns whether the plugin was compiled for the engine that counts fuel.
    pub fn metering(&self) -> Metering {
        self.0.metering
    }

    /// Returns the names of the plugin's imports, in their original order.
    pub fn imports(&self) -> &[String] {
        &self.0.imports
    }

    /// Returns the interfaces that the plugin imports, with their functions. A script has none, because the imports of
    /// its engine don't say what the script uses.
    pub fn interfaces(&self) -> Vec<Interface> {
        match &self.0.entry {
            Entry::Script(_) => Vec::new(),
            Entry::CoreProgram(program) => {
                let interface =
                    |name: &String| Interface { name: name.clone(), functions: functions(program.module()) };
                self.imports().iter().map(interface).collect()
            }
            entry => entry.component().map(interfaces).unwrap_or_default(),
        }
    }

    /// Returns the contract version that the plugin was built for, such as `0.1.0`, or `None` if the plugin uses no
    /// `jobq:handler` interface.
    pub fn contract(&self) -> Option<String> {
        let component_type = self.0.entry.component()?.component_type();
        let exports = component_type.exports(self.engine()).map(|(name, _)| name);
        let names = exports.chain(self.imports().iter().map(String::as_str));
        let mut versions = names.filter_map(|name| name.strip_prefix("jobq:handler/")?.split_once('@'));
        versions.next().map(|(_, version)| version.to_owned())
    }

    /// Whether the plugin is a core module, which calls WASI preview 1 instead of 0.2.
    pub(crate) fn is_core_module(&self) -> bool {
        matches!(self.0.entry, Entry::CoreProgram(_))
    }

    /// Returns the size of the plugin's largest initial memory, in bytes. With a lower limit, every attempt runs out of
    /// memory.
    pub fn minimum_memory(&self) -> u64 {
        self.0.minimum_memory
    }

    /// The number of elements in its largest initial table. With a lower limit, every attempt runs out of memory.
    pub fn minimum_table(&self) -> u64 {
        self.0.minimum_table
    }

    pub(crate) fn debug_info(&self) -> Option<&Arc<DebugInfo>> {
        self.0.debug_info.as_ref()
    }

    pub(crate) fn engine(&self) -> &Engine {
        &self.0.engine
    }

    pub(crate) fn slots(&self) -> &Semaphore {
        &self.0.slots
    }

    /// Runs guest code: its start functions, unless the store holds a warm instance, and then its entry point.
    pub(crate) async fn enter(
        &self,
        store: &mut Store<Host>,
        call: Call,
        grants: &Grants,
    ) -> wasmtime::Result<GuestReturn> {
        if let Some(warm) = store.data_mut().handler.take() {
            return handle(warm, store, call).await;
        }
        match &self.0.entry {
            Entry::Handler(handler) => {
                let instance = handler.instantiate_async(&mut *store).await?;
                handle(instance.jobq_handler_handler().clone(), store, call).await
            }
            Entry::Script(script) => {
                let instance = script.instantiate(store, grants, self.metering()).await?;
                handle(instance.jobq_handler_handler().clone(), store, call).await
            }
            Entry::Http(handler) => Box::pin(request::send(handler, store, call)).await.map(GuestReturn::Http),
            Entry::Program(program) => {
                let instance = program.instantiate_async(&mut *store).await?;
                let returned = instance.wasi_cli_run().call_run(store).await?;
                Ok(exit(returned))
            }
            Entry::CoreProgram(program) => {
                let instance = program.instantiate_async(&mut *store).await?;
                let start = instance.get_typed_func::<(), ()>(&mut *store, START)?;
                start.call_async(store, ()).await.map(|()| GuestReturn::Exit(0))
            }
            Entry::AsyncHandler(handler) => Box::pin(handle_async(handler, store, call)).await,
            Entry::AsyncHttp(handler) => {
                Box::pin(request::send_async(handler, store, call)).await.map(GuestReturn::Http)
            }
            Entry::AsyncProgram(program) => Box::pin(run_async(program, store)).await,
            Entry::Typed(function) => Box::pin(function.call(store, call.payload)).await,
        }
    }
}

/// Calls a handler, and leaves it in the store for a later attempt.
async fn handle(handler: handler::Guest, store: &mut Store<Host>, call: Call) -> wasmtime::Result<GuestReturn> {
    let returned = handler.call_handle(&mut *store, &Job::from(call)).await?;
    store.data_mut().handler = Some(handler);
    Ok(GuestReturn::Handler(returned))
}

async fn handle_async(handler: &AsyncHandler, store: &mut Store<Host>, call: Call) -> wasmtime::Result<GuestReturn> {
    let handle = handler.instantiate(store).await?;
    tasks::run(store, move |accessor| {
        Box::pin(async move {
            let returned = handle.call_concurrent(accessor, (Job::from(call),)).await?.0;
            let ending = returned.as_ref().map(drop).map_err(JobError::clone);
            accessor.with(|mut store| store.get().attempt.returned = Some(ending));
            Ok(GuestReturn::Handler(returned))
        })
    })
    .await
}

async fn run_async(program: &AsyncProgram, store: &mut Store<Host>) -> wasmtime::Result<GuestReturn> {
    let run = program.instantiate(store).await?;
    tasks::run(store, move |accessor| Box::pin(async move { Ok(exit(run.call_concurrent(accessor, ()).await?.0)) }))
        .await
}

fn exit(returned: Result<(), ()>) -> GuestReturn {
    GuestReturn::Exit(if returned.is_ok() { 0 } else { 1 })
}

/// Returns the asynchronous functions that `component` imports, formatted for a message.
fn async_imports(component: &Component) -> Vec<String> {
    let engine = component.engine();
    let mut functions = Vec::new();
    for (interface, item) in component.component_type().imports(engine) {
        let ComponentItem::ComponentInstance(instance) = item.ty else { continue };
        for (name, item) in instance.exports(engine) {
            if matches!(item.ty, ComponentItem::ComponentFunc(function) if function.async_()) {
                functions.push(format!("`{}` of `{}`", shown(name), shown(interface)));
            }
        }
    }
    functions
}

fn interfaces(component: &Component) -> Vec<Interface> {
    let engine = component.engine();
    let component_type = component.component_type();
    let interface = |name: &str, item: ComponentItem| {
        let functions = match item {
            ComponentItem::ComponentInstance(interface) => {
                let functions = interface.exports(engine);
                let functions = functions.filter(|(_, item)| matches!(item.ty, ComponentItem::ComponentFunc(_)));
                functions.map(|(name, _)| name.to_owned()).collect()
            }
            _ => Vec::new(),
        };
        Interface { name: name.to_owned(), functions }
    };
    component_type.imports(engine).map(|(name, item)| interface(name, item.ty)).collect()
}

impl fmt::Debug for Plugin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.kind();
        let metering = self.metering();
        f.debug_struct("Plugin").field("kind", &kind).field("metering", &metering).finish_non_exhaustive()
    }
}
