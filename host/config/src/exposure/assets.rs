//! The files that jobq itself depends on, and the access that guests may have to each.

use jobq_queue::TypePattern;
use std::fs;
use std::path::{Path, PathBuf};

use jobq_queue::JobType;
use jobq_sandbox::plugins::stem;
use jobq_sandbox::sys::PROCESS_DIRS;

use super::route::Route;
use crate::keys::database::Database;
use crate::settings::Settings;
use crate::source::variables::EnvFile;

/// Environment variables that name trusted certificate authorities.
const TRUST_STORES: [&str; 2] = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    None,
    Read,
}

/// A file or directory that guests must not change. `access` says whether they may read it.
#[derive(Clone, Debug)]
pub(super) struct Asset {
    /// What the file is, for messages, such as "the database".
    pub(super) what: &'static str,
    pub(super) path: PathBuf,
    pub(super) route: Route,
    pub(super) access: Access,
    /// The setting that determines this path, if there is one, so that a hint can suggest changing it.
    pub(super) setting: Option<&'static str>,
    /// The job type whose settings name the file, if any do.
    pub(super) job_type: Option<TypePattern>,
}

/// Returns the files and directories that a daemon with these settings must protect. The most important come first,
/// because only the first conflict of a grant is reported.
pub(super) fn of(settings: &Settings) -> Vec<Asset> {
    let mut assets = of_daemon(settings);
    for secret in &settings.secrets {
        let Some(path) = secret.file() else { continue };
        assets.push(Asset {
            what: "the secret",
            path: path.to_owned(),
            route: Route::of(path),
            access: Access::None,
            setting: Some("file"),
            job_type: JobType::parse(secret.job_type().as_str()).ok().as_ref().map(TypePattern::from),
        });
    }
    // The sort is stable, and puts the files that guests must not even read before the others.
    assets.sort_by_key(|asset| asset.access == Access::Read);
    assets
}

/// Returns the assets that belong to no job type.
fn of_daemon(settings: &Settings) -> Vec<Asset> {
    let mut assets = Vec::new();
    let mut add = |what, path: &Path, access, setting| {
        assets.push(Asset { what, path: path.to_owned(), route: Route::of(path), access, setting, job_type: None });
    };
    let file = settings.file.as_deref().unwrap_or(Path::new("jobq.toml"));
    match &settings.queue.database {
        Database::File(database) => add("the database", database, Access::None, Some("queue.database")),
        Database::Postgres(url) => {
            add("the database credentials in", file, Access::None, Some("--config"));
            for credentials in url.credential_files() {
                add("the database credentials in", credentials, Access::None, None);
            }
            if let Some(roots) = url.root_certificates() {
                add("the trusted certificates in", roots, Access::Read, Some("sslrootcert"));
            }
        }
    }
    // The next command may read `.env` even if this one doesn't, and it may not exist yet.
    add("the variables in", &file.with_file_name(".env"), Access::None, None);
    if let EnvFile::Default(env_file) | EnvFile::Named(env_file) | EnvFile::Stream(env_file) = settings.variables.file()
    {
        add("the variables in", env_file, Access::None, Some("--env-file"));
    }
    let cache = &settings.plugins.cache;
    add("the cache of compiled code", &cache.dir, Access::None, Some("plugins.cache_dir"));
    if let Some(user_cache) = &settings.user_cache {
        add("the cache of compiled code", user_cache, Access::None, Some("XDG_CACHE_HOME"));
    }
    if let Some(key_file) = &cache.key_file {
        add("the cache's key", key_file, Access::None, Some("XDG_STATE_HOME"));
    }
    if let Some(tls) = &settings.server.tls {
        add("the TLS key", &tls.key, Access::None, Some("server.tls"));
        add("the TLS certificate", &tls.cert, Access::Read, Some("server.tls"));
    }
    for dir in PROCESS_DIRS {
        add("the daemon's memory or open files in", Path::new(dir), Access::None, None);
    }
    add("the settings", file, Access::Read, Some("--config"));
    add("the plugins in", &settings.plugins.dir, Access::Read, Some("plugins.dir"));
    // A plugin can be a symbolic link to a file outside the plugin directory, so each link's target must be protected
    // separately.
    if let Ok(entries) = fs::read_dir(&settings.plugins.dir) {
        for entry in entries.flatten() {
            let path = entry.path();
            if path.is_symlink() && entry.file_name().to_str().and_then(stem).is_some() {
                add("the plugin", &path, Access::Read, None);
            }
        }
    }
    if let Ok(executable) = std::env::current_exe() {
        add("the executable", &executable, Access::Read, None);
    }
    for variable in TRUST_STORES {
        for path in std::env::var_os(variable).iter().flat_map(std::env::split_paths) {
            add("the trusted certificates in", &path, Access::Read, Some(variable));
        }
    }
    assets
}
