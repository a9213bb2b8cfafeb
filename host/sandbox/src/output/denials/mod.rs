//! Requests of a guest that were denied, and the settings that would allow them.
//!
//! A guest can ignore a denial and complete its job without having done the work. Denials are therefore logged whatever
//! the outcome, at a level that a guest can't use itself.

mod access;
mod probe;
mod reason;

use std::net::IpAddr;

pub(crate) use self::access::Access;
use self::probe::Surroundings;
use self::reason::Reason;
use super::Output;
use crate::attempt::call::Kind;
use crate::grants::Grants;
use crate::grants::address::reserved;
use crate::grants::origin::Host;
use crate::grants::secrets::Secrets;
use crate::guest_path;
use crate::imports::files::open_dir::OpenDir;

/// The maximum number of lines about reads, about changes, and about follow-up jobs. Each kind has its own count, so
/// that many denials of one kind can't hide another.
const MAX_LINES: usize = 10;

/// A path in the log is truncated to this many bytes.
const MAX_PATH: usize = 200;

/// Parts of Python's error messages for a missing module and a missing codec.
const PYTHON_IMPORT_ERRORS: [&str; 2] = ["No module named", "unknown encoding"];

/// The file operations and follow-up jobs that one attempt was denied, which are logged when it ends. Denied network
/// requests aren't kept here, because they are logged as they occur.
#[derive(Default)]
pub(crate) struct Denials {
    /// The secrets to redact from a path before it is normalised and truncated, which could leave part of one.
    secrets: Secrets,
    surroundings: Surroundings,
    pub(crate) is_deployed: bool,
    /// See [`Grants::restored_by`].
    restored_by: Option<&'static str>,
    reads: Vec<FileDenial>,
    changes: Vec<FileDenial>,
    /// The errors the guest got for follow-up jobs that its type may not enqueue.
    follow_ups: Vec<String>,
    /// Whether a denial was left out because of [`MAX_LINES`].
    has_more: bool,
    /// The first path at which Python failed to find a module.
    python_module: Option<String>,
}

/// What a guest is told about a path outside its grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ungranted {
    /// That it doesn't exist. A handler may take that for work that is done, so it is only said of a probe, or of a
    /// path that no grant could provide.
    Missing,
    /// That it has no permission.
    Denied,
}

/// The first operation that was denied for a given [`Reason`].
struct FileDenial {
    operation: String,
    reason: Reason,
}

impl Denials {
    pub(crate) fn new(grants: &Grants, kind: Kind) -> Self {
        let granted = grants.dirs.iter().map(|dir| dir.guest.clone()).collect();
        let home = grants.env.iter().find(|(name, _)| *name == "HOME").map(|(_, home)| guest_path::join("/", home));
        Self {
            secrets: grants.secrets.clone(),
            surroundings: Surroundings { granted, home, is_program: kind == Kind::Program },
            is_deployed: grants.is_deployed(),
            restored_by: grants.restored_by,
            ..Self::default()
        }
    }

    /// Records that `path`, which is relative to the root, is in no granted directory, and returns what to tell the
    /// guest. Probes aren't recorded.
    pub(crate) fn deny_path(&mut self, access: Access, path: &str) -> Ungranted {
        let path = guest_path::join("/", &self.shown(path));
        if !probe::is_probe(access, &path, &self.surroundings) {
            let reason = Reason::outside_grants(access, &path);
            let told = if reason.needs_a_directory() { Ungranted::Denied } else { Ungranted::Missing };
            self.add(access, access.describe(&path), reason);
            return told;
        }
        if probe::is_python_module(&path) {
            self.python_module.get_or_insert(path);
        }
        Ungranted::Missing
    }

    /// Records that the file system didn't permit a call with these `paths`, each with the directory that it starts in.
    pub(crate) fn deny_call(&mut self, access: Access, paths: &[(&OpenDir, &str)]) {
        let read_only = paths.iter().find(|(dir, _)| !dir.is_writable);
        if access.is_change()
            && let Some((dir, path)) = read_only
        {
            if !probe::is_bytecode_cache(path) {
                let operation = access.describe(&dir.show(&self.shown(path)));
                self.add(access, operation, Reason::ReadOnly { dir: dir.mount.to_string() });
            }
        } else if let Some((dir, path)) = paths.last() {
            // Programs visit `..` to find the name of their working directory, or the root of a project.
            let is_probe = !access.is_change() && path.trim_end_matches('/').ends_with("..");
            if !is_probe {
                let operation = access.describe(&dir.show(&self.shown(path)));
                self.add(access, operation, Reason::Escape { dir: dir.mount.to_string() });
            }
        }
    }

    /// Records that `path` was refused as a FIFO, socket or device.
    pub(crate) fn deny_special_file(&mut self, path: &str) {
        self.add(Access::Lookup, format!("./{}", self.shown(path)), Reason::SpecialFile);
    }

    /// Records that a path, or the target of a symbolic link, was too long or too deep.
    pub(crate) fn deny_long_path(&mut self) {
        self.add(Access::Lookup, "a path that is too long".to_owned(), Reason::LongPath);
    }

    pub(crate) fn deny_follow_up(&mut self, reason: &str) {
        if self.follow_ups.iter().any(|known| known == reason) {
            return;
        }
        if self.follow_ups.len() < MAX_LINES {
            self.follow_ups.push(reason.to_owned());
        } else {
            self.has_more = true;
        }
    }

    fn add(&mut self, access: Access, operation: String, reason: Reason) {
        let list = if access.is_change() { &mut self.changes } else { &mut self.reads };
        if list.iter().any(|known| known.reason == reason) {
            return;
        }
        if list.len() < MAX_LINES {
            list.push(FileDenial { operation, reason });
        } else {
            self.has_more = true;
        }
    }

    /// Redacts and truncates `path` for the log.
    pub(crate) fn shown(&self, path: &str) -> String {
        let (path, cut) = self.secrets.redact_truncated(path.to_owned(), MAX_PATH);
        if cut > 0 { format!("{path}…") } else { path }
    }

    /// Writes the denials to the attempt's log. If the attempt's `error` is about a missing Python module, that
    /// is explained too.
    pub(crate) fn log(&self, job_type: &str, error: &str, output: &Output) {
        let table = table_of(job_type);
        for FileDenial { operation, reason } in self.changes.iter().chain(&self.reads) {
            let mut why = match (reason, self.restored_by) {
                (Reason::ReadOnly { .. }, Some(remedy)) => format!("it needs {remedy}"),
                _ => reason.explain(&table),
            };
            if self.is_deployed && reason.needs_a_directory() {
                why += "; a deployment can only have directories that its ceiling has too";
            }
            output.deny(format!("denied {operation}: {why}"));
        }
        for reason in &self.follow_ups {
            output.deny(format!("denied a follow-up job: {reason}"));
        }
        if self.has_more {
            output.deny(format!("denied more than is listed here: the log keeps {MAX_LINES} denials of each kind"));
        }
        // The path alone proves nothing, because Python also looks for modules whenever it prints a traceback.
        if let Some(path) = &self.python_module
            && PYTHON_IMPORT_ERRORS.iter().any(|words| error.contains(words))
        {
            output.warn(format!(
                "denied {path}: Python looks for modules there, but those files only exist while the component is \
                 built; import at the top of the module, not inside functions"
            ));
        }
    }
}

/// Explains why a granted `name` may not resolve to `address`, which isn't public, and what would allow it.
pub(crate) fn private_address(name: &Host, address: IpAddr, job_type: &str, is_deployed: bool) -> String {
    let what = reserved(address).unwrap_or_default();
    let table = if is_deployed { "its ceiling".to_owned() } else { format!("`{}`", table_of(job_type)) };
    format!(
        "its name resolves to {address}, {what}; to trust the name, it needs \"{name}\" in `private_hosts` under {table} \
         in jobq.toml"
    )
}

/// Returns where to raise a limit or add a grant of a job type, such as ``under `[jobs.resize]` in jobq.toml``.
pub(crate) fn place_of(job_type: &str, is_deployed: bool) -> String {
    if is_deployed {
        "in the deployment's settings and in its ceiling".to_owned()
    } else {
        format!("under `{}` in jobq.toml", table_of(job_type))
    }
}

/// Returns the header of the table of a job type or a pattern in jobq.toml, such as `[jobs.resize]`.
pub fn table_of(job_type: &str) -> String {
    if job_type.contains(['.', '*']) { format!("[jobs.\"{job_type}\"]") } else { format!("[jobs.{job_type}]") }
}
