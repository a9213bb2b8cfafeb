//! Distinguishes a handler's own file operations from the probes of its runtime.
//!
//! Runtimes and libraries look for optional files, such as MIME tables, settings and the sources for a traceback, and
//! work without them. Such a file has to look missing, and reporting it would flag every job. Not every failed lookup
//! is a probe, though: `shutil.rmtree` and Go's `filepath.Glob` give up after one, without listing or deleting.

use std::path::Path;

use super::access::Access;
use crate::guest_path::{is_in_any, relative};

/// The directories of Linux, macOS and Android in which runtimes and libraries look for optional files, such as the
/// socket of a local server.
const SYSTEM_DIRS: [&str; 18] = [
    "/bin",
    "/dev",
    "/etc",
    "/lib",
    "/lib64",
    "/proc",
    "/run",
    "/sbin",
    "/sys",
    "/usr",
    "/var/run",
    "/private/tmp",
    "/Library",
    "/Network/Library",
    "/System",
    "/apex",
    "/data/misc",
    "/system",
];

/// The directories below [`SYSTEM_DIRS`] in which applications keep their own files.
const APPLICATION_DIRS: [&str; 4] = ["/dev/shm", "/run/secrets", "/usr/src", "/var/run/secrets"];

/// The directories that runtimes list, to find modules, certificates or their own descriptors.
const SEARCHED_DIRS: [&str; 8] =
    ["/dev", "/etc/pki", "/etc/ssl", "/lib", "/proc", "/sys", "/usr/lib", "/usr/local/lib"];

/// The files that runtimes look for relative to where they were built or started: Python's markers of its
/// installation, and Go's last source of time zones.
const RUNTIME_FILES: [&str; 4] = ["pybuilddir.txt", "pyvenv.cfg", "Setup.local", "zoneinfo.zip"];

/// The extensions of the files that interpreters look for to import a module or print a traceback.
const SOURCE_EXTENSIONS: [&str; 5] = ["_pth", "py", "pyc", "rb", "so"];

/// Where libraries look for a user's settings without `HOME`. They get an empty path, or leave `~` as it is.
const DEFAULT_HOMES: [&str; 2] = ["/", "/~"];

/// What decides where a guest's runtime looks.
#[derive(Default)]
pub(super) struct Surroundings {
    /// The guest paths of the granted directories.
    pub(super) granted: Vec<String>,
    /// The variable `HOME`.
    pub(super) home: Option<String>,
    pub(super) is_program: bool,
}

/// Whether a failed `access` to the absolute `path` is only a probe.
pub(super) fn is_probe(access: Access, path: &str, Surroundings { granted, home, is_program }: &Surroundings) -> bool {
    // Resolving a path, or creating a directory with its parents, visits each directory on the way to a grant.
    let leads_to_grant = granted.iter().any(|grant| relative(grant, path).is_some());
    let is_in = |dirs: &[&str]| is_in_any(path, dirs) && !is_in_any(path, &APPLICATION_DIRS);
    match access {
        Access::Lookup if path == "/" || leads_to_grant => true,
        Access::Lookup => is_in(&SYSTEM_DIRS) || is_user_setting(path, home.as_deref()) || is_runtime_file(path),
        // Build tools list every directory above their input, up to the root, to find their settings. A handler that
        // lists the root has more likely used a relative pattern, such as `*.csv`.
        Access::List if path == "/" => *is_program && leads_to_grant,
        Access::List => is_in(&SEARCHED_DIRS) || is_python_module(path),
        Access::CreateDir => path == "/" || leads_to_grant,
        // Opening the terminal is how a program finds out whether it has one.
        Access::Change => path == "/dev/tty",
    }
}

/// Whether `path` is, or is inside, a hidden entry of the home directory.
fn is_user_setting(path: &str, home: Option<&str>) -> bool {
    DEFAULT_HOMES.into_iter().chain(home).any(|home| relative(path, home).is_some_and(|inner| inner.starts_with('.')))
}

fn is_runtime_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    let extension = Path::new(name).extension().and_then(|extension| extension.to_str()).unwrap_or_default();
    // Python uses names such as `<string>` for code that has no file.
    name.starts_with('<')
        || RUNTIME_FILES.contains(&name)
        || SOURCE_EXTENSIONS.contains(&extension)
        || is_python_module(path)
}

/// Whether `path` is in a directory that componentize-py mounts only while it builds a component: the standard library,
/// the bindings, or one of the numbered directories for its `-p` option.
pub(super) fn is_python_module(path: &str) -> bool {
    let top = path.trim_start_matches('/').split('/').next().unwrap_or_default();
    let is_numbered = matches!(top.len(), 1 | 2) && top.bytes().all(|byte| byte.is_ascii_digit());
    is_numbered || matches!(top, "python" | "world" | "bundled")
}

/// Whether `path` belongs to Python's bytecode cache, which the interpreter tries to fill at each import.
pub(super) fn is_bytecode_cache(path: &str) -> bool {
    let mut names = path.rsplit('/').filter(|name| !name.is_empty());
    match names.next() {
        Some("__pycache__") => true,
        // Python writes to a temporary name first, such as `csv.cpython-314.pyc.1234`.
        Some(file) => names.next() == Some("__pycache__") && file.contains(".pyc"),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn guest(granted: &[&str], is_program: bool) -> Surroundings {
        let granted = granted.iter().map(|dir| (*dir).to_owned()).collect();
        Surroundings { granted, home: Some("/home/ana".to_owned()), is_program }
    }

    #[test]
    fn what_runtimes_look_for_is_a_probe() {
        for (access, path) in [
            (Access::Lookup, "/"),
            (Access::Lookup, "/etc/mime.types"),
            (Access::Lookup, "/usr/share/mime/globs2"),
            (Access::Lookup, "/Library/Fonts"),
            (Access::Lookup, "/var/run/postgresql"),
            (Access::Lookup, "/private/tmp"),
            (Access::Lookup, "/opt/go/lib/time/zoneinfo.zip"),
            (Access::Lookup, "/home/ana/.aws/config"),
            (Access::Lookup, "/.pgpass"),
            (Access::Lookup, "/data/misc/zoneinfo/current/tzdata"),
            (Access::Lookup, "/build/app/handler.py"),
            (Access::Lookup, "/<string>"),
            (Access::Lookup, "/srv"),
            (Access::CreateDir, "/srv"),
            (Access::List, "/"),
            (Access::List, "/usr/lib/python3.14"),
            (Access::List, "/0"),
        ] {
            assert!(is_probe(access, path, &guest(&["/srv/out"], true)), "{path}");
        }
    }

    #[test]
    fn work_on_data_is_not_a_probe() {
        for (access, path) in [
            (Access::Lookup, "/data"),
            (Access::Lookup, "/srv/in/users.csv"),
            (Access::Lookup, "/data/.trash/7"),
            (Access::Lookup, "/library/a"),
            (Access::Lookup, "/private/report.csv"),
            (Access::Lookup, "/run/secrets/token"),
            (Access::Lookup, "/2026/report.csv"),
            (Access::Lookup, "/usr/src/app/uploads"),
            (Access::List, "/dev/shm/in"),
            (Access::List, "/srv"),
            (Access::List, "/etc/app"),
            (Access::List, "/usr/share/fonts"),
            (Access::CreateDir, "/srv/in"),
            (Access::Change, "/srv"),
            (Access::Change, "/etc/app.conf"),
            (Access::Change, "/data/.lock"),
        ] {
            assert!(!is_probe(access, path, &guest(&["/srv/out"], true)), "{path}");
        }
        assert!(!is_probe(Access::List, "/", &guest(&[], true)));
        assert!(!is_probe(Access::List, "/", &guest(&["/srv/out"], false)));
    }

    #[test]
    fn only_bytecode_belongs_to_the_bytecode_cache() {
        assert!(is_bytecode_cache("lib/__pycache__") && is_bytecode_cache("__pycache__/csv.cpython-314.pyc.1234"));
        assert!(!is_bytecode_cache("__pycache__/report.csv") && !is_bytecode_cache("report.pyc"));
    }

    #[test]
    fn the_directories_of_python_modules_are_known() {
        for path in ["/python", "/python/csv.py", "/world/wit_world", "/bundled", "/0", "/12/handler.py"] {
            assert!(is_python_module(path), "{path}");
        }
        for path in ["/", "/pythons", "/data/python", "/0a/x", "/data/0"] {
            assert!(!is_python_module(path), "{path}");
        }
    }
}
