//! Lists the imports that this host doesn't provide, and works out what the file was built for.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use wasmparser::{Import, TypeRef};
use wasmtime::component::Component;
use wasmtime::component::types::ComponentItem;

use crate::bindings::CONTRACT;
use crate::imports::preview1::PREVIEW1;
use crate::imports::{bounds, config, logging};

/// The list of missing imports is truncated to this many bytes, so that a hostile file can't flood the log.
const MAX_TEXT: usize = 16 << 10;

/// Names are truncated to this many characters.
const MAX_NAME: usize = 200;

/// The maximum number of imported resources to track. WASI has about 30.
const MAX_RESOURCES: usize = 200;

/// The imports of a file that this host doesn't provide. Displays as their names, followed by the cause and a remedy.
#[derive(Debug)]
pub struct MissingImports {
    /// The missing functions, grouped by module or interface.
    names: BTreeMap<String, BTreeSet<String>>,
    cause: String,
}

/// A host other than jobq that a file may have been built for, recognized by an import that only that host provides.
struct OtherHost {
    provides: fn(&Import<'_>) -> bool,
    cause: &'static str,
}

/// The other hosts that a file may have been built for. The first entry that matches a missing import is reported.
///
/// The entry for threads comes late in the list. Files for several of the earlier hosts also use threads, and the
/// advice to build without threads wouldn't make those files load.
const OTHER_HOSTS: &[OtherHost] = &[
    OtherHost {
        provides: |import| import.name.starts_with("napi_"),
        cause: "It is a Node-API addon, which needs Node.js and usually threads; use an external worker",
    },
    OtherHost {
        provides: |import| {
            import.module == "wbg" || import.module.starts_with("__wbindgen") || import.name.starts_with("__wb")
        },
        cause: "It was built with wasm-bindgen for a JavaScript host; build it with `--target wasm32-wasip2` instead",
    },
    OtherHost {
        // Emscripten's optimized builds shorten all names, and name the import module `a`.
        provides: |import| {
            import.module == "a" || import.name.contains("emscripten_") || import.name.starts_with("__syscall_")
        },
        cause: "It was built with Emscripten for a JavaScript host; build it with wasi-sdk instead",
    },
    OtherHost {
        provides: |import| matches!(import.module, "go" | "gojs"),
        cause: "It was built by Go for a JavaScript host; build it with `GOOS=wasip1` instead of `GOOS=js`",
    },
    OtherHost {
        provides: |import| import.module.starts_with("wasix_"),
        cause: "It was built for WASIX, which only Wasmer runs; build it for WASI",
    },
    OtherHost {
        provides: |import| {
            import.name == "thread-spawn" || matches!(import.ty, TypeRef::Memory(memory) if memory.shared)
        },
        cause: "It was built for threads, which this host does not support; build it for `wasm32-wasip1` instead of \
                `wasm32-wasip1-threads`",
    },
    OtherHost {
        provides: |import| import.module == "wasi_unstable",
        cause: "It was built for a version of WASI before preview 1; build it with a current toolchain",
    },
    OtherHost {
        provides: |import| import.module == "env" && import.name == "abort",
        cause: "It was built for a JavaScript host; build it for WASI (AssemblyScript needs `@assemblyscript/wasi-shim`)",
    },
];

const CUSTOM_HOST: &str = "It was built for a host that provides these, such as the JavaScript that came with it; a core \
    module gets only WASI preview 1. Build it as a WASI program, and link the missing functions into it";

impl MissingImports {
    /// Returns the imports of a core module that WASI preview 1 doesn't have.
    pub(super) fn of_module<'a>(imports: impl IntoIterator<Item = &'a Import<'a>>) -> Option<Self> {
        let is_provided = |import: &&Import<'_>| import.module == PREVIEW1 && bounds::is_listed(PREVIEW1, import.name);
        let missing: Vec<_> = imports.into_iter().filter(|import| !is_provided(import)).collect();
        if missing.is_empty() {
            return None;
        }

        let host = OTHER_HOSTS.iter().find(|host| missing.iter().any(|import| (host.provides)(import)));
        let cause = host.map_or(CUSTOM_HOST, |host| host.cause).to_owned();
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for import in missing {
            names.entry(shown(import.module)).or_default().insert(shown(import.name));
        }
        Some(Self { names, cause })
    }

    /// Returns the functions and resources that a component imports and this host doesn't provide. A function counts as
    /// provided only if the allowlist in `bounds.txt` has it.
    pub(super) fn of_component(component: &Component) -> Option<Self> {
        let engine = component.engine();
        let mut names = BTreeMap::new();
        let mut resources = Vec::new();
        // An interface may re-export a resource of an earlier interface. Only the first mention of a resource needs an
        // implementation.
        let mut is_new = |resource| {
            let is_new = !resources.contains(&resource);
            if is_new && resources.len() < MAX_RESOURCES {
                resources.push(resource);
            }
            is_new
        };
        for (import, item) in component.component_type().imports(engine) {
            let is_served = is_served_version(import) && bounds::has_package_of(import);
            let mut is_missing = |name: &str, item: &ComponentItem| match item {
                ComponentItem::Type(_) => false,
                ComponentItem::Resource(resource) => is_new(*resource) && !is_served,
                _ => !is_served || !bounds::is_listed(import, name),
            };
            if let ComponentItem::ComponentInstance(interface) = &item.ty {
                for (name, _) in interface.exports(engine).filter(|(name, item)| is_missing(name, &item.ty)) {
                    names.entry(shown(import)).or_insert_with(BTreeSet::new).insert(shown(name));
                }
            } else if is_missing(import, &item.ty) {
                names.insert(shown(import), BTreeSet::new());
            }
        }
        if names.is_empty() {
            return None;
        }

        let cause = if names.keys().any(|name| is_newer_contract(name)) {
            format!("This jobq provides `jobq:handler@{CONTRACT}`; update jobq, or build the handler for this version")
        } else {
            format!(
                "jobq provides WASI 0.2, `{}`, `{}` and `jobq:handler@{CONTRACT}`. Build the component without the others, \
                 or compose it with one that exports them (`wac plug`)",
                config::NAMES[0],
                logging::NAMES[0]
            )
        };
        Some(Self { names, cause })
    }
}

impl fmt::Display for MissingImports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut groups = Vec::new();
        for (module, names) in &self.names {
            if names.is_empty() {
                groups.push(format!("`{module}`"));
            } else {
                let names: Vec<_> = names.iter().map(String::as_str).collect();
                groups.push(format!("`{}` of `{module}`", names.join("`, `")));
            }
        }

        let list = groups.join("; ");
        let (start, rest) = list.split_at(list.floor_char_boundary(MAX_TEXT));
        let more = if rest.is_empty() { "" } else { "… and more" };
        write!(f, "it imports {start}{more}, which this host does not provide. {}", self.cause)
    }
}

fn shown(name: &str) -> String {
    name.escape_debug().take(MAX_NAME).collect()
}

/// Whether `interface` has a version that this host's linker would match.
fn is_served_version(interface: &str) -> bool {
    if interface.starts_with("wasi:config/") || interface.starts_with("wasi:logging/") {
        return config::NAMES.contains(&interface) || logging::NAMES.contains(&interface);
    }
    patch(interface, if interface.starts_with("jobq:") { "@0.1." } else { "@0.2." }).is_some()
}

/// Whether `interface` belongs to a 0.1.x version of `jobq:handler` that is newer than the version this host provides.
fn is_newer_contract(interface: &str) -> bool {
    interface.starts_with("jobq:handler/") && patch(interface, "@0.1.") > patch(CONTRACT, "0.1.")
}

/// Returns the patch version that follows `minor` in `name`, such as 6 for `@0.2.` in `wasi:io/poll@0.2.6`.
fn patch(name: &str, minor: &str) -> Option<u32> {
    name.split_once(minor)?.1.parse().ok()
}
