//! Finds the imports that this host doesn't provide, and links them to functions that trap.
//!
//! A function counts as provided only if the allowlist in `bounds.txt` has it. wasmtime's own
//! `define_unknown_imports_as_traps` isn't used, because it would leave unlisted functions of wasmtime-wasi callable.

use std::future::ready;

use thiserror::Error;
use wasmtime::component::types::ComponentItem;
use wasmtime::component::{self, Component, ResourceType};
use wasmtime::{ImportType, Linker};

use super::error::LoadError;
use super::missing_imports::{ItemKind, UnknownImport, contract_remedy, patch, shown};
use crate::attempt::state::Host;
use crate::bindings::CONTRACT;
use crate::imports::bounds::{self, WASI_VERSION, WASI3_VERSION};
use crate::imports::files::modes;
use crate::imports::{config, logging};
use crate::script::bindings as engine;

/// The maximum number of imported resources to track. WASI has about 30.
const MAX_RESOURCES: usize = 200;

/// The maximum number of a component's unknown imports.
const MAX_UNKNOWN: usize = 10_000;

/// The maximum total bytes of their names, each with its interface. A file names an interface only once, however many
/// functions it has, and can import one list of functions under many names.
const MAX_NAME_BYTES: usize = 1 << 20;

/// The trap of a guest that calls an unknown import.
#[derive(Clone, Debug, Error)]
#[error("{0}")]
struct UnknownCall(String);

impl UnknownCall {
    fn new(interface: Option<&str>, function: &str) -> Self {
        let import = match interface {
            Some(interface) => format!("`{}` of `{}`", shown(function), shown(interface)),
            None => format!("`{}`", shown(function)),
        };
        let cause = format!("it called {import}, which this host does not provide (`unknown_imports = \"trap\"`)");
        match interface.and_then(contract_remedy) {
            Some(remedy) => Self(format!("{cause}; {remedy}")),
            None => Self(cause),
        }
    }
}

/// The type of every unknown resource. No value of it can exist, because the functions that would create one trap.
enum UnknownResource {}

/// Returns the unknown imports of a component. Fails if there are too many to list.
pub(super) fn of_component(component: &Component) -> Result<Vec<UnknownImport>, LoadError> {
    let engine = component.engine();
    let mut finder = Finder::default();
    for (import, item) in component.component_type().imports(engine) {
        let is_served = is_served(import);
        if let ComponentItem::ComponentInstance(interface) = &item.ty {
            for (name, item) in interface.exports(engine) {
                finder.visit(Some(import), name, &item.ty, is_served)?;
            }
        } else {
            finder.visit(None, import, &item.ty, false)?;
        }
    }
    Ok(finder.unknown)
}

#[derive(Default)]
struct Finder {
    unknown: Vec<UnknownImport>,
    name_bytes: usize,
    resources: Vec<ResourceType>,
}

impl Finder {
    fn visit(
        &mut self,
        interface: Option<&str>,
        name: &str,
        item: &ComponentItem,
        is_served: bool,
    ) -> Result<(), LoadError> {
        let is_listed = is_served && interface.is_some_and(|interface| bounds::is_listed(interface, name));
        let kind = match item {
            ComponentItem::Type(_) => return Ok(()),
            ComponentItem::Resource(resource) => {
                if !self.is_first_mention(*resource) || is_served {
                    return Ok(());
                }
                ItemKind::Resource
            }
            _ if is_listed => return Ok(()),
            ComponentItem::ComponentFunc(function) if function.async_() => ItemKind::AsyncFunction,
            ComponentItem::ComponentFunc(_) => ItemKind::Function,
            _ => ItemKind::Other,
        };

        self.name_bytes += interface.map_or(0, str::len) + name.len();
        if self.unknown.len() == MAX_UNKNOWN || self.name_bytes > MAX_NAME_BYTES {
            let example = shown(interface.unwrap_or(name));
            return Err(LoadError::TooLarge(format!("it has too many unknown imports, such as `{example}`")));
        }
        self.unknown.push(UnknownImport { interface: interface.map(str::to_owned), name: name.to_owned(), kind });
        Ok(())
    }

    /// An interface may re-export a resource of an earlier interface. Only the first mention of a resource needs an
    /// implementation.
    fn is_first_mention(&mut self, resource: ResourceType) -> bool {
        let is_new = !self.resources.contains(&resource);
        if is_new && self.resources.len() < MAX_RESOURCES {
            self.resources.push(resource);
        }
        is_new
    }
}

/// Defines each of `unknown` in `linker`, replacing any definition that it has.
pub(super) fn trap_in_component(
    linker: &mut component::Linker<Host>,
    unknown: &[UnknownImport],
) -> wasmtime::Result<()> {
    linker.allow_shadowing(true);
    for import in unknown {
        let mut instance = match &import.interface {
            Some(interface) => linker.instance(&name_in_linker(interface))?,
            None => linker.root(),
        };
        if import.kind == ItemKind::Resource {
            instance.resource(&import.name, ResourceType::host::<UnknownResource>(), |_, _| Ok(()))?;
        } else if import.kind == ItemKind::AsyncFunction {
            let trap = UnknownCall::new(import.interface.as_deref(), &import.name);
            instance.func_new_concurrent(&import.name, move |_, _, _, _| Box::pin(ready(Err(trap.clone().into()))))?;
        } else {
            let trap = UnknownCall::new(import.interface.as_deref(), &import.name);
            instance.func_new(&import.name, move |_, _, _, _| Err(trap.clone().into()))?;
        }
    }
    Ok(())
}

/// Defines the function `import` of a core module in `linker`, replacing any definition that it has.
pub(super) fn trap_in_module(linker: &mut Linker<Host>, import: &ImportType<'_>) -> wasmtime::Result<()> {
    let Some(function) = import.ty().func().cloned() else { return Ok(()) };
    let trap = UnknownCall::new(Some(import.module()), import.name());
    linker.allow_shadowing(true);
    linker.func_new(import.module(), import.name(), function, move |_, _, _| Err(trap.clone().into()))?;
    Ok(())
}

/// Returns the name under which the linker has `interface`. The linker prefers an exact version to a compatible one, so
/// a function that was defined under the guest's version would hide the rest of the interface.
fn name_in_linker(interface: &str) -> String {
    match interface.split_once('@') {
        Some((name, _)) if is_served(interface) && !has_fixed_names(interface) => {
            format!("{name}@{}", linked_version(interface))
        }
        _ => interface.to_owned(),
    }
}

/// Returns the version of the linker's definitions that could match `interface`.
fn linked_version(interface: &str) -> &'static str {
    if interface.starts_with("jobq:") {
        CONTRACT
    } else if bounds::is_wasi3(interface) {
        WASI3_VERSION
    } else {
        WASI_VERSION
    }
}

/// Whether this host provides the package of `interface`, in a version that its linker would match.
fn is_served(interface: &str) -> bool {
    if has_fixed_names(interface) {
        return config::NAMES.contains(&interface)
            || logging::NAMES.contains(&interface)
            || engine::IMPORTS.contains(&interface)
            || interface == modes::INTERFACE;
    }
    let minor = linked_version(interface).trim_end_matches(char::is_numeric);
    bounds::has_package_of(interface) && patch(interface, &format!("@{minor}")).is_some()
}

/// Whether `interface` belongs to a package that has only drafts or no versions, whose names must match exactly.
fn has_fixed_names(interface: &str) -> bool {
    interface.starts_with("wasi:config/")
        || interface.starts_with("wasi:logging/")
        || engine::IMPORTS.contains(&interface)
        || interface == modes::INTERFACE
}
