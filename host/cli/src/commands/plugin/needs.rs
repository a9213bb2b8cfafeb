//! What a plugin imports, compared with what its type is granted.

use std::collections::BTreeMap;

use jobq_config::Settings;
use jobq_sandbox::{Grants, Interface, Kind, Plugin};
use serde::Serialize;

/// Whether a type may use an interface.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "is", content = "by")]
pub(crate) enum Access {
    /// The interface needs no grant.
    Free,
    /// The settings grant the interface. The text lists what they allow, such as directories or origins.
    Granted(String),
    /// The settings don't grant the interface. The text is an example of a line under `[jobs.NAME]` that would.
    Missing(String),
    /// No setting can grant the interface. The text says why.
    Denied(String),
}

/// An interface that a plugin imports.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Need {
    pub(crate) interface: String,
    pub(crate) functions: Vec<String>,
    pub(crate) access: Access,
}

/// Returns the plugin's imports in their original order, each with the access that `job_type` has to it.
pub(crate) fn needs(plugin: &Plugin, job_type: &str, settings: &Settings) -> Vec<Need> {
    let grants = &settings.resolve(job_type).options.grants;
    let mut needs = Vec::new();
    for (granted_as, interface) in plugin.interfaces().into_iter().flat_map(by_grant) {
        let access = match granted_as.as_str() {
            "wasi:cli/environment" | "wasi:config/store" | "wasi:config/runtime" => {
                let names = grants.env.keys().map(String::as_str).chain(settings.secret_names(job_type));
                by_names(names, "env = { NAME = \"value\" }")
            }
            // An HTTP handler needs this interface to receive its own request, even if it sends none.
            "wasi:http/types" if plugin.kind() == Kind::Http => Access::Free,
            granted_as => access(granted_as, grants),
        };
        needs.push(Need { interface: interface.name, functions: interface.functions, access });
    }
    needs
}

/// Pairs an interface with the name that its grant is looked up by, which is normally its name without the version.
///
/// WASI preview 1 has all of its functions in one interface, although they need different grants. It is therefore split
/// into environment functions, file system functions and the rest. The first two get the name of their preview 2
/// equivalent.
fn by_grant(interface: Interface) -> Vec<(String, Interface)> {
    if interface.name != "wasi_snapshot_preview1" {
        return vec![(without_version(&interface.name).to_owned(), interface)];
    }
    let mut parts = BTreeMap::<_, Vec<_>>::new();
    for function in interface.functions {
        let granted_as = match function.split('_').next() {
            Some("environ") => "wasi:cli/environment",
            Some("path") => "wasi:filesystem/types",
            _ => "",
        };
        parts.entry(granted_as).or_default().push(function);
    }
    let part = |(granted_as, functions): (&str, _)| {
        (granted_as.to_owned(), Interface { name: interface.name.clone(), functions })
    };
    parts.into_iter().map(part).collect()
}

/// An import that isn't granted: its name, and the line that would grant it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Missing {
    pub(crate) text: String,
    /// Whether the import probably comes from the language's runtime, and the handler never uses it.
    pub(crate) is_implicit: bool,
}

/// Returns the imports that lack a grant, merging interfaces that the same setting would grant.
pub(crate) fn missing(needs: &[Need]) -> Vec<Missing> {
    // A plugin that embeds an interpreter imports every interface, whether or not its handler uses them. A plugin that
    // imports the queue, steps and outgoing HTTP interfaces together is assumed to be of that kind.
    let imports = |interface: &str| needs.iter().any(|need| without_version(&need.interface) == interface);
    let imports_http = imports("wasi:http/outgoing-handler") || imports("wasi:http/client");
    let imports_everything = imports("jobq:handler/queue") && imports("jobq:handler/workflow") && imports_http;

    let mut missing: Vec<Missing> = Vec::new();
    for need in needs {
        let name = without_version(&need.interface);
        let package = name.split('/').next().unwrap_or(name);
        let Access::Missing(hint) = &need.access else { continue };
        // The interfaces of these two packages have separate grants. Any other package is granted as a whole.
        let what = if matches!(package, "jobq:handler" | "wasi:cli") { name } else { package };
        // TLS only upgrades a socket, so it is as optional as that is.
        let is_implicit =
            imports_everything || name == "jobq:handler/tls" || !matches!(package, "jobq:handler" | "wasi:http");
        let found = Missing { text: format!("{what} ({hint})"), is_implicit };
        if !missing.contains(&found) {
            missing.push(found);
        }
    }
    missing
}

fn without_version(interface: &str) -> &str {
    interface.split('@').next().unwrap_or(interface)
}

/// Returns the access that `grants` gives to `interface`. The interface's name must not include a version.
fn access(interface: &str, grants: &Grants) -> Access {
    match interface {
        "jobq:handler/queue" => by_names(grants.enqueue.iter().map(String::as_str), "enqueue = [\"other_type\"]"),
        name if name.starts_with("wasi:filesystem/") => {
            let dirs = grants.dirs.iter().map(|dir| dir.guest.as_str());
            by_names(dirs, "dirs = [{ host = \"data\", guest = \"/data\" }]")
        }
        "jobq:handler/http" | "wasi:http/outgoing-handler" | "wasi:http/client" | "wasi:http/types" => {
            let origins: Vec<_> = grants.http.iter().map(ToString::to_string).collect();
            by_names(origins.iter().map(String::as_str), "http = [\"https://api.example.com\"]")
        }
        name if name.starts_with("wasi:sockets/udp") => Access::Denied("UDP is never granted".to_owned()),
        name if name.starts_with("wasi:sockets/") || name == "jobq:handler/tls" => {
            let peers: Vec<_> = grants.tcp.iter().map(ToString::to_string).collect();
            by_names(peers.iter().map(String::as_str), "tcp = [\"db.example.com:5432\"]")
        }
        _ => Access::Free,
    }
}

/// Returns `Granted` with the list of `names` that the settings allow. If there are none, returns `Missing` with
/// `line`, an example of the setting to add.
fn by_names<'a>(names: impl Iterator<Item = &'a str>, line: &str) -> Access {
    let names: Vec<_> = names.collect();
    if names.is_empty() { Access::Missing(line.to_owned()) } else { Access::Granted(names.join(", ")) }
}
