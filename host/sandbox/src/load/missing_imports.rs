//! Lists the imports that this host doesn't provide, and works out what the file was built for.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use wasmparser::{Import, TypeRef};

use super::options::UnknownImports;
use crate::bindings::CONTRACT;
use crate::imports::{config, logging, preview1};

/// A message names at most this many modules or interfaces, and this many functions of each. A file for another host can
/// have hundreds of imports.
const MAX_LISTED: usize = 3;

/// Names are truncated to this many characters.
const MAX_NAME: usize = 200;

/// The remedy for a file that would load with [`UnknownImports::Trap`].
const TRAP_REMEDY: &str =
    ". If it doesn't need them, set `unknown_imports = \"trap\"` for its job type; only calling one then fails";

/// Something that a component imports and this host doesn't provide.
#[derive(Debug)]
pub(super) struct UnknownImport {
    /// The interface that the item belongs to, or `None` if it is imported on its own.
    pub(super) interface: Option<String>,
    pub(super) name: String,
    pub(super) kind: ItemKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ItemKind {
    Function,
    AsyncFunction,
    Resource,
    /// A module, a component or a nested interface, for which there is no substitute.
    Other,
}

/// The imports of a file that this host doesn't provide. Displays as a remedy, followed by the first few names.
#[derive(Debug, Serialize, Deserialize)]
pub struct MissingImports {
    /// The first few of the missing functions, grouped by module or interface.
    list: String,
    remedy: String,
    /// Whether the file would load if the missing functions were replaced with traps.
    can_trap: bool,
}

/// A host other than jobq that a file may have been built for, recognized by an import that only that host provides.
struct OtherHost {
    provides: fn(&Import<'_>) -> bool,
    remedy: &'static str,
}

/// The other hosts that a file may have been built for. The first entry that matches a missing import is reported.
///
/// The entry for threads comes late in the list. Files for several of the earlier hosts also use threads, and the
/// advice to build without threads wouldn't make those files load.
const OTHER_HOSTS: &[OtherHost] = &[
    OtherHost {
        provides: |import| import.name.starts_with("napi_"),
        remedy: "use an external worker, because it is a Node-API addon, which needs Node.js and usually threads",
    },
    OtherHost {
        provides: |import| {
            import.module == "wbg" || import.module.starts_with("__wbindgen") || import.name.starts_with("__wb")
        },
        remedy: "build it with `--target wasm32-wasip2`, and not with wasm-bindgen, which needs a JavaScript host",
    },
    OtherHost {
        // Emscripten's optimized builds shorten all names, and name the import module `a`.
        provides: |import| {
            import.module == "a" || import.name.contains("emscripten_") || import.name.starts_with("__syscall_")
        },
        remedy: "build it with wasi-sdk, and not with Emscripten, which needs a JavaScript host",
    },
    OtherHost {
        provides: |import| matches!(import.module, "go" | "gojs"),
        remedy: "build it with `GOOS=wasip1`, and not with `GOOS=js`, which needs a JavaScript host",
    },
    OtherHost {
        provides: |import| import.module.starts_with("wasix_"),
        remedy: "build it for WASI, and not for WASIX, which only Wasmer runs",
    },
    OtherHost {
        provides: |import| {
            import.name == "thread-spawn" || matches!(import.ty, TypeRef::Memory(memory) if memory.shared)
        },
        remedy: "build it for `wasm32-wasip1`, and not for `wasm32-wasip1-threads`, because this host has no threads",
    },
    OtherHost {
        provides: |import| import.module == "env" && import.name == "abort",
        remedy: "build it for WASI (AssemblyScript needs `@assemblyscript/wasi-shim`), and not for a JavaScript host",
    },
];

const CUSTOM_HOST: &str =
    "build it as a WASI program with the missing functions linked in, because a core module gets only WASI preview 1";

impl MissingImports {
    /// Returns the imports of a core module that WASI preview 1 doesn't have.
    pub(super) fn of_module<'a>(imports: impl IntoIterator<Item = &'a Import<'a>>) -> Option<Self> {
        let is_provided = |import: &&Import<'_>| preview1::provides(import.module, import.name);
        let missing: Vec<_> = imports.into_iter().filter(|import| !is_provided(import)).collect();
        if missing.is_empty() {
            return None;
        }

        let host = OTHER_HOSTS.iter().find(|host| missing.iter().any(|import| (host.provides)(import)));
        let remedy = host.map_or(CUSTOM_HOST, |host| host.remedy).to_owned();
        let can_trap = missing.iter().all(|import| matches!(import.ty, TypeRef::Func(_)));
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for import in missing {
            names.entry(shown(import.module)).or_default().insert(shown(import.name));
        }
        Some(Self { list: list(&names), remedy, can_trap })
    }

    /// Describes the unknown imports of a component. Returns `None` if there are none.
    pub(super) fn of_component(unknown: &[UnknownImport]) -> Option<Self> {
        if unknown.is_empty() {
            return None;
        }
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for import in unknown {
            match &import.interface {
                Some(interface) => _ = names.entry(shown(interface)).or_default().insert(shown(&import.name)),
                None => _ = names.entry(shown(&import.name)).or_default(),
            }
        }

        let can_trap = unknown.iter().all(|import| import.kind != ItemKind::Other);
        let remedy = if let Some(remedy) = names.keys().find_map(|name| contract_remedy(name)) {
            remedy
        } else if names.keys().any(|name| is_wasi3_draft(name)) {
            "update its SDK to the final WASI 0.3, or let its imports from a release candidate trap".to_owned()
        } else {
            format!(
                "build it to import only WASI 0.2 and 0.3, `{}`, `{}` and `jobq:handler@{CONTRACT}`, or compose it \
                 with a component that exports the rest (`wac plug IN.wasm --plug PLUG.wasm -o OUT.wasm`)",
                config::NAMES[0],
                logging::NAMES[0]
            )
        };
        Some(Self { list: list(&names), remedy, can_trap })
    }

    /// Marks the imports as those of a file that wouldn't load even if they trapped.
    pub(super) fn without_traps(self) -> Self {
        Self { can_trap: false, ..self }
    }

    /// Whether the file has to be refused under the setting `unknown_imports`.
    pub(super) fn prevents_loading(&self, unknown_imports: UnknownImports) -> bool {
        unknown_imports == UnknownImports::Refuse || !self.can_trap
    }
}

impl fmt::Display for MissingImports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { list, remedy, can_trap } = self;
        let alternative = if *can_trap { TRAP_REMEDY } else { "" };
        write!(f, "{remedy}. It imports {list}, which this host does not provide{alternative}")
    }
}

fn list(names: &BTreeMap<String, BTreeSet<String>>) -> String {
    let mut groups = Vec::new();
    for (module, names) in names {
        if names.is_empty() {
            groups.push(format!("`{module}`"));
        } else {
            let names = names.iter().map(|name| format!("`{name}`")).collect();
            groups.push(format!("{} of `{module}`", first_few(names, ", ")));
        }
    }
    first_few(groups, "; ")
}

/// Joins the first [`MAX_LISTED`] items, and counts the others.
pub(super) fn first_few(mut items: Vec<String>, separator: &str) -> String {
    if items.len() > MAX_LISTED {
        let others = items.split_off(MAX_LISTED);
        items.push(format!("and {} more", others.len()));
    }
    items.join(separator)
}

/// Escapes and shortens a name for a message.
pub(crate) fn shown(name: &str) -> String {
    name.escape_debug().take(MAX_NAME).collect()
}

/// Returns the remedy for an unknown import from `interface`, if that belongs to `jobq:handler`. Only another version of
/// jobq can have had the import.
pub(super) fn contract_remedy(interface: &str) -> Option<String> {
    if !interface.starts_with("jobq:handler/") {
        None
    } else if patch(interface, "@0.1.") > patch(CONTRACT, "0.1.") {
        Some(format!("update jobq, or build it for `jobq:handler@{CONTRACT}`, which this version provides"))
    } else {
        Some("rebuild it with the SDK or the wit/ of this jobq, because it was built for another version".to_owned())
    }
}

fn is_wasi3_draft(interface: &str) -> bool {
    interface.starts_with("wasi:") && interface.contains("@0.3.0-")
}

/// Returns the patch version that follows `minor` in `name`, such as 6 for `@0.2.` in `wasi:io/poll@0.2.6`.
pub(super) fn patch(name: &str, minor: &str) -> Option<u32> {
    name.split_once(minor)?.1.parse().ok()
}
