//! `[server]`: where the HTTP interface listens, and who may use it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use jobq_queue::TypeSet;
use serde_json::json;

use crate::kind::{Kind, integer, list, word};
use crate::problem::{Problem, shown};
use crate::section::Section;
use crate::setting::Setting;
use crate::{kind, section};

/// `[server]`: the daemon's HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Server {
    /// The address to listen on, or `None` to disable the server. Defaults to 127.0.0.1:7440.
    pub listen: Option<SocketAddr>,
    /// Additional host names that clients may use, in lower case. Empty by default.
    pub hosts: Vec<String>,
    /// Enqueue requests are rejected if more than this many jobs would be waiting. The default, `None`, means no limit.
    pub max_pending: Option<u64>,
    /// The certificate and key for HTTPS. The default, `None`, means plain HTTP.
    pub tls: Option<TlsFiles>,
    /// The access tokens, by name. If there are none, which is the default, every local client has full access.
    pub tokens: BTreeMap<String, AccessToken>,
}

/// The files for TLS, in PEM format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFiles {
    /// The certificate, followed by any intermediate certificates.
    pub cert: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
}

/// An access token, stored as a hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessToken {
    /// The SHA-256 of the token.
    pub sha256: [u8; 32],
    /// What the token's holder may do.
    pub roles: Vec<Role>,
    /// The job types that its roles apply to. `None`, the default, means all types.
    pub types: Option<TypeSet>,
}

/// What the holder of a token may do. No role includes another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// View jobs, logs, types and metrics.
    Read,
    /// Enqueue jobs.
    Enqueue,
    /// Send signals to jobs.
    Signal,
    /// Claim and handle jobs.
    Work,
    /// Deploy and delete handlers, and change schedules.
    Deploy,
    /// Everything else: retry, cancel, edit, delete, pause.
    Operate,
}

impl Role {
    /// The name of each role in the settings.
    pub const WORDS: &[(&'static str, Self)] = &[
        ("read", Self::Read),
        ("enqueue", Self::Enqueue),
        ("signal", Self::Signal),
        ("work", Self::Work),
        ("deploy", Self::Deploy),
        ("operate", Self::Operate),
    ];

    /// Returns the role's name in the settings.
    pub fn as_str(self) -> &'static str {
        Self::WORDS.iter().find(|(_, role)| *role == self).map_or("", |(word, _)| word)
    }
}

impl Server {
    /// Returns the listen address if no tokens are configured, which means that the API is open to anyone who can
    /// connect. Guests must not be able to reach such an address.
    pub(crate) fn unauthenticated_address(&self) -> Option<SocketAddr> {
        if self.tokens.is_empty() { self.listen } else { None }
    }
}

impl Default for Server {
    fn default() -> Self {
        Self {
            listen: Some(SocketAddr::from(([127, 0, 0, 1], 7440))),
            hosts: Vec::new(),
            max_pending: None,
            tls: None,
            tokens: BTreeMap::new(),
        }
    }
}

pub(crate) fn read(section: &mut Section<'_, '_>, base: &Path) -> Server {
    let mut server = Server::default();
    section.key("listen", address().map(Some).or_word("off", None), &mut server.listen);
    section.key("hosts", list("a list of names, such as [\"jobs.example.com\"]", host_name()), &mut server.hosts);
    let jobs = integer(1..=i64::MAX, "a number of jobs, or \"off\"").map(|jobs| u64::try_from(jobs).ok());
    section.key("max_pending", jobs.or_word("off", None), &mut server.max_pending);
    section.key("tls", tls_files(base).map(Some).or_word("off", None), &mut server.tls);
    section.key("tokens", tokens(), &mut server.tokens);
    check_exposure(section, &server);
    server
}

/// Rejects a non-loopback address without tokens, which would give full access to anyone who can reach it.
fn check_exposure(section: &mut Section<'_, '_>, server: &Server) {
    if server.listen.is_none_or(|address| address.ip().to_canonical().is_loopback()) {
        return;
    }
    if server.tokens.is_empty() {
        section.refuse("listen", |setting| {
            let expected = "expected a loopback address, such as 127.0.0.1, or tokens";
            let help = "anyone who can reach it could control the queue: create a token for [server.tokens] with \
                 `jobq token new NAME`";
            setting.problem("can be reached by other machines", expected).with_help(help)
        });
    } else if server.tls.is_none() {
        section.note(
            "listen",
            "without `tls`, tokens are sent in clear text, unless a proxy in front of the daemon provides TLS",
        );
    }
}

fn address<'k>() -> Kind<'k, SocketAddr> {
    let expected = "an address such as \"127.0.0.1:7440\", or \"off\"";
    let schema = json!({ "type": "string", "pattern": "^([0-9.]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]+$" });
    Kind::new(schema, move |setting| {
        let text = setting.text(expected)?;
        text.parse().map_err(|_| {
            let problem = setting.problem(&format!("cannot be `{}`", shown(text)), format!("expected {expected}"));
            match text.strip_prefix("localhost:").or(text.strip_prefix(':')) {
                Some(port) => problem.with_help(format!("write \"127.0.0.1:{port}\"")),
                None => problem,
            }
        })
    })
}

/// A host name as it appears in the `Host` header, but without a port.
fn host_name<'k>() -> Kind<'k, String> {
    Kind::new(json!({ "type": "string", "pattern": "^[A-Za-z0-9._-]+$" }), |setting| {
        let text = setting.text("the name of a host")?;
        if !is_plain(text) {
            let what = format!("names `{}`, which is not a host", shown(text));
            return Err(setting.problem(&what, "expected a name without a scheme or port, such as jobs.example.com"));
        }
        Ok(text.to_ascii_lowercase())
    })
}

/// Returns whether `name` is non-empty and has only letters, digits, `.`, `_` and `-`.
fn is_plain(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'))
}

/// [`TlsFiles`] while they are being read, when a required key may still be missing.
#[derive(Default)]
struct Files {
    cert: Option<PathBuf>,
    key: Option<PathBuf>,
}

fn tls_files(base: &Path) -> Kind<'_, TlsFiles> {
    let expected = "\"off\", or a table such as { cert = \"cert.pem\", key = \"key.pem\" }";
    let files = section::complete_table(expected, &["cert", "key"], move |section, files: &mut Files| {
        let file = || kind::path("the path of a PEM file", base);
        files.cert =
            section.optional("cert", file().doc("The certificate, followed by any intermediate certificates."));
        files.key = section.optional("key", file().doc("The certificate's private key."));
    });
    Kind::with_findings(files.schema().clone(), move |setting, findings| {
        let Files { cert, key } = files.read(setting, findings)?;
        Some(TlsFiles { cert: cert?, key: key? })
    })
}

/// The tokens by name, each in its own table: `[server.tokens.NAME]`.
fn tokens<'k>() -> Kind<'k, BTreeMap<String, AccessToken>> {
    let one = token();
    let schema = json!({
        "type": "object",
        "propertyNames": { "pattern": "^[A-Za-z0-9._-]+$" },
        "additionalProperties": one.schema(),
    });
    Kind::with_findings(schema, move |setting, findings| {
        let table = findings.take(setting.table("a table for each token: [server.tokens.NAME]"))?;
        let mut tokens = BTreeMap::new();
        for entry in &table.entries {
            if !is_plain(&entry.key) {
                let problem = Problem::new(format!("`{}` is not a valid token name", shown(&entry.key)));
                findings.problems.push(problem.at(&entry.key_span, "expected letters, digits, `.`, `_` and `-`"));
            }
            let path = format!("{}.{}", setting.path, shown(&entry.key));
            if let Some(token) = one.read(&Setting { path, value: &entry.value }, findings) {
                tokens.insert(entry.key.clone(), token);
            }
        }
        Some(tokens)
    })
}

/// An [`AccessToken`] while it is being read, when its required keys may still be missing.
#[derive(Default)]
struct PartialToken {
    sha256: Option<[u8; 32]>,
    roles: Vec<Role>,
    types: Option<TypeSet>,
}

fn token<'k>() -> Kind<'k, AccessToken> {
    let expected = "a table such as { sha256 = \"…\", roles = [\"read\"] }";
    let token = section::complete_table(expected, &["sha256", "roles"], |section, token: &mut PartialToken| {
        token.sha256 = section.optional("sha256", digest().doc("The SHA-256 of the token, in hex."));
        let roles = list("a list such as [\"read\", \"enqueue\"]", word(Role::WORDS));
        section.key("roles", roles.doc("The roles that the token grants."), &mut token.roles);
        let types = kind::job_types("a list of job types, such as [\"invoice\"]");
        token.types = section.optional(
            "types",
            types.doc("The job types that its roles apply to, or patterns such as `acme.*`. Default: all."),
        );
    });
    Kind::with_findings(token.schema().clone(), move |setting, findings| {
        let PartialToken { sha256, roles, types } = token.read(setting, findings)?;
        Some(AccessToken { sha256: sha256?, roles, types })
    })
}

fn digest<'k>() -> Kind<'k, [u8; 32]> {
    Kind::new(json!({ "type": "string", "pattern": "^[0-9A-Fa-f]{64}$" }), |setting| {
        let expected = "the SHA-256 of a token: 64 hex digits";
        let mut digest = [0; 32];
        match hex::decode_to_slice(setting.text(expected)?, &mut digest) {
            Ok(()) => Ok(digest),
            // The user may have pasted the token instead of its hash, so the message doesn't quote the line.
            Err(_) => {
                let span = &setting.value.span;
                let path = &setting.path;
                let (line, _) = span.line_and_column();
                Err(Problem::new(format!("{}:{line}: `{path}` is not {expected}", span.source.text.name()))
                    .with_help("`jobq token new NAME` prints it with the token"))
            }
        }
    })
}
