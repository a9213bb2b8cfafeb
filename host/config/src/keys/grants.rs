//! The keys that grant a job type access to environment variables, directories, HTTP origins, TCP peers and follow-up
//! types. Anything that isn't granted is denied.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jobq_queue::{TypePattern, TypeSet};
use jobq_sandbox::{DirGrant, Grants, PrivateHost, TcpGrant};
use serde_json::json;

use super::http_grants;
use super::secrets::SecretSource;
use crate::kind::{Kind, boolean};
use crate::problem::{Problem, shown};
use crate::section::Section;
use crate::setting::Setting;
use crate::{kind, section};

/// Reads the grants of a `[jobs.NAME]` table. Also returns where to find the values of its secret HTTP headers.
pub(crate) fn read(section: &mut Section<'_, '_>, name: &TypePattern, base: &Path) -> (Grants, Vec<SecretSource>) {
    let mut grants = Grants::default();
    section.key("env", env(), &mut grants.env);
    section.key("dirs", dirs(dir(base)), &mut grants.dirs);
    let headers = read_inheritable(section, name, base, &mut grants);
    (grants, headers)
}

/// Reads the grants that a deployment inherits from its ceiling, and returns where to find the secret HTTP headers.
pub(crate) fn read_inheritable(
    section: &mut Section<'_, '_>,
    name: &TypePattern,
    base: &Path,
    grants: &mut Grants,
) -> Vec<SecretSource> {
    let (http, headers) = section.optional("http", http_grants::kind(name, base)).unwrap_or_default();
    grants.http = http;
    section.key("tcp", tcp_peers(), &mut grants.tcp);
    section.key("private_hosts", private_hosts(), &mut grants.private_hosts);
    section.key("enqueue", job_types().map(|types| names(&types)), &mut grants.enqueue);
    headers
}

/// Reads the grants that a deployment may set. An absent key keeps its value in `grants`. The directories that it
/// selects have no host path yet.
pub(crate) fn read_deployed(section: &mut Section<'_, '_>, grants: &mut Grants) {
    section.key("env", env(), &mut grants.env);
    section.key("dirs", dirs(selected_dir()), &mut grants.dirs);
    section.key("http", http_grants::origins(), &mut grants.http);
    section.key("tcp", tcp_peers(), &mut grants.tcp);
    section.key("private_hosts", private_hosts(), &mut grants.private_hosts);
    section.key("enqueue", job_types().map(|types| names(&types)), &mut grants.enqueue);
}

/// Returns `types` in the form of [`Grants::enqueue`].
fn names(types: &TypeSet) -> BTreeSet<String> {
    types.iter().map(ToString::to_string).collect()
}

/// The value of `enqueue` or `read_results`.
pub(crate) fn job_types<'k>() -> Kind<'k, TypeSet> {
    kind::job_types("a list of job types")
}

fn env<'k>() -> Kind<'k, BTreeMap<String, String>> {
    let schema = json!({
        "type": "object",
        "propertyNames": { "pattern": "^(?!JOBQ_)[^=]+$" },
        "additionalProperties": { "type": "string" },
    });
    Kind::with_findings(schema, |setting, findings| {
        let table = findings.take(setting.table("a table such as { NAME = \"value\" }"))?;
        let mut variables = BTreeMap::new();
        for entry in &table.entries {
            if let Err(what) = check_variable_name(&entry.key) {
                let message = format!("`{}` of `{}` {what}", shown(&entry.key), setting.path);
                findings.problems.push(Problem::new(message).at(&entry.key_span, "expected a name such as API_KEY"));
            }
            let path = format!("{}.{}", setting.path, shown(&entry.key));
            if let Some(value) = findings.take(variable_value(&Setting { path, value: &entry.value })) {
                variables.insert(entry.key.clone(), value);
            }
        }
        Some(variables)
    })
}

fn check_variable_name(name: &str) -> Result<(), &'static str> {
    if name.is_empty() || name.contains(['=', '\0']) {
        return Err("is not a variable name");
    }
    if name.starts_with("JOBQ_") {
        return Err("is reserved: jobq sets JOBQ_ variables itself");
    }
    Ok(())
}

fn variable_value(setting: &Setting<'_>) -> Result<String, Problem> {
    let text = setting
        .text("a string")
        .map_err(|problem| problem.with_help("variables are always strings: put the value in quotes"))?;
    if text.contains('\0') {
        return Err(setting.problem("contains a NUL", "expected text without NUL"));
    }
    Ok(text.to_owned())
}

fn dirs(one: Kind<'_, DirGrant>) -> Kind<'_, Vec<DirGrant>> {
    Kind::with_findings(json!({ "type": "array", "items": one.schema() }), move |setting, findings| {
        let items = findings.take(setting.list("a list such as [{ host = \"data\", guest = \"/data\" }]"))?;
        let mut grants = Vec::new();
        let mut guests = BTreeSet::new();
        for value in &items {
            let setting = Setting { path: setting.path.clone(), value };
            let Some(grant) = one.read(&setting, findings) else { continue };
            if !guests.insert(grant.guest.clone()) {
                let problem = setting.problem(&format!("grants `{}` twice", shown(&grant.guest)), "granted again here");
                let help = "the handler could see only one of these directories: choose a different `guest` path";
                findings.problems.push(problem.with_help(help));
            }
            grants.push(grant);
        }
        Some(grants)
    })
}

/// A [`DirGrant`] while it is being read, when its required keys may still be missing.
#[derive(Default)]
struct Dir {
    host: Option<PathBuf>,
    guest: Option<String>,
    write: bool,
}

fn dir(base: &Path) -> Kind<'_, DirGrant> {
    let expected = "a table such as { host = \"data\", guest = \"/data\" }";
    let dir = section::complete_table(expected, &["host", "guest"], move |section, dir: &mut Dir| {
        dir.host =
            section.optional("host", kind::path("the path of a directory", base).doc("The directory on the host."));
        dir.guest = section.optional("guest", guest_path().doc("The path at which the handler sees the directory."));
        section.key("write", boolean().doc("Whether the handler may write to the directory."), &mut dir.write);
    });
    Kind::with_findings(dir.schema().clone(), move |setting, findings| {
        let Dir { host, guest, write } = dir.read(setting, findings)?;
        Some(DirGrant { host: host?, guest: guest?, write })
    })
}

/// One of the ceiling's directories, as a deployment selects it.
fn selected_dir<'k>() -> Kind<'k, DirGrant> {
    let dir = section::complete_table("a table such as { guest = \"/data\" }", &["guest"], |section, dir: &mut Dir| {
        section.without_effect(&["host"], "a deployment selects its ceiling's directories by `guest` alone");
        dir.guest = section.optional("guest", guest_path());
        section.key("write", boolean(), &mut dir.write);
    });
    Kind::with_findings(dir.schema().clone(), move |setting, findings| {
        let Dir { guest, write, .. } = dir.read(setting, findings)?;
        Some(DirGrant { host: PathBuf::new(), guest: guest?, write })
    })
}

/// The path at which the guest sees a directory. It must be absolute and without `.` or `..`, so that two grants of the
/// same path compare equal.
fn guest_path<'k>() -> Kind<'k, String> {
    Kind::new(json!({ "type": "string", "pattern": "^/" }), |setting| {
        let expected = "an absolute path such as \"/data\"";
        let text = setting.text(expected)?;
        let problem = |what: &str| setting.problem(what, format!("expected {expected}"));
        let Some(inside) = text.strip_prefix('/') else {
            return Err(problem("is not an absolute path"));
        };
        let inside = inside.strip_suffix('/').unwrap_or(inside);
        let has_odd_segment = !inside.is_empty() && inside.split('/').any(|part| matches!(part, "" | "." | ".."));
        if has_odd_segment || text.contains(['\0', '\\']) {
            return Err(problem("is not a normalised path"));
        }
        Ok(format!("/{inside}"))
    })
}

/// The value of `tcp`. A peer can't be granted both with and without `/tls`.
fn tcp_peers<'k>() -> Kind<'k, Vec<TcpGrant>> {
    let one = tcp_peer();
    Kind::with_findings(json!({ "type": "array", "items": one.schema() }), move |setting, findings| {
        let items = findings.take(setting.list("a list such as [\"db.example.com:5432\"]"))?;
        let mut peers: Vec<TcpGrant> = Vec::new();
        for value in &items {
            let setting = Setting { path: setting.path.clone(), value };
            let Some(peer) = one.read(&setting, findings) else { continue };
            if let Some(other) = peers.iter().find(|other| other.is_same_peer(&peer) && **other != peer) {
                let problem = setting.problem(&format!("grants both `{other}` and `{peer}`"), "granted again here");
                findings.problems.push(problem.with_help("keep only one; with /tls, jobq handles TLS for the handler"));
            }
            peers.push(peer);
        }
        Some(peers)
    })
}

/// A peer that the type may connect to: `host:port`, with a `/tls` suffix if jobq handles TLS.
fn tcp_peer<'k>() -> Kind<'k, TcpGrant> {
    Kind::new(json!({ "type": "string", "pattern": "^[^/?#@]+:[0-9]+(/tls)?$" }), |setting| {
        let text = setting.text("a string such as \"db.example.com:5432\"")?;
        TcpGrant::parse(text).map_err(|error| {
            let what = format!("names `{}`, which is not a host and port", shown(text));
            setting.problem(&what, "expected host:port or host:port/tls").with_help(error.to_string())
        })
    })
}

fn private_hosts<'k>() -> Kind<'k, Vec<PrivateHost>> {
    kind::list("a list such as [\"db\"]", private_host())
}

fn private_host<'k>() -> Kind<'k, PrivateHost> {
    Kind::new(json!({ "type": "string", "pattern": "^[A-Za-z0-9_.-]+$" }), |setting| {
        let text = setting.text("a string such as \"db\"")?;
        PrivateHost::parse(text).ok_or_else(|| {
            let what = format!("names `{}`, which is not a host name", shown(text));
            let help = "leave out the scheme and the port; an address needs only its grant in `http` or `tcp`";
            setting.problem(&what, "expected an exact name, without a wildcard").with_help(help)
        })
    })
}
