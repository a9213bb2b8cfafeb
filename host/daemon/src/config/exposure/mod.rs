//! Refuses directory grants that would let a guest reach jobq's own files or redirect another grant.

mod assets;
mod route;

use std::path::{Path, PathBuf};

use jobq_queue::JobType;

use self::assets::{Access, Asset};
use self::route::Route;
use super::problem::ConfigError;
use super::settings::Settings;
use super::source::written::Written;

const OWN_DIRECTORY: &str = "move the handler's files to a separate directory, such as `data`, and grant only that";

/// The directory grants and protected files of a process. Its methods read the file system, so they can block.
#[derive(Clone, Debug)]
pub struct Exposure {
    shared_cache: Option<PathBuf>,
    /// The assets at startup. A reload doesn't move the database, cache or plugins.
    initial_assets: Vec<Asset>,
    /// Every grant that has been in effect. An attempt may still hold it, or may have left symbolic links in it.
    earlier_grants: Vec<Grant>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Grant {
    job_type: JobType,
    path: PathBuf,
    route: Route,
    is_writable: bool,
}

struct Conflict {
    message: String,
    help: String,
}

impl Exposure {
    /// Creates the state for a process that also loads compiled code from `shared_cache`.
    pub fn new(shared_cache: Option<PathBuf>) -> Self {
        Self { shared_cache, initial_assets: Vec::new(), earlier_grants: Vec::new() }
    }

    /// Checks the grants of `settings`, and remembers them for the next reload.
    ///
    /// # Errors
    ///
    /// Returns a problem for each grant that exposes the database, a cache, a secret or a TLS key; that can modify
    /// plugins or settings; or whose path leads through a writable grant.
    pub fn admit(&mut self, settings: &Settings) -> Result<(), ConfigError> {
        let assets = assets::of(settings, self.shared_cache.as_deref());
        let grants = grants(settings);
        let written = Written::of(settings);
        let removed = self.earlier_grants.iter().filter(|grant| !grants.contains(grant));
        let mut problems = Vec::new();
        for grant in &grants {
            let conflict = grant.conflict(&assets, &grants);
            let earlier = || grant.conflict(&self.initial_assets, &self.earlier_grants).map(Conflict::until_restart);
            problems.extend(conflict.or_else(earlier).map(|conflict| (grant, conflict)));
        }
        problems.extend(removed.filter_map(|grant| Some((grant, grant.conflict(&assets, &[])?.until_restart()))));
        if !problems.is_empty() {
            let problems = problems.into_iter().map(|(grant, Conflict { message, help })| {
                written.problem(&["jobs", grant.job_type.as_str(), "dirs"], message, "granted here", &help)
            });
            return Err(ConfigError::new(problems.collect()));
        }
        if self.initial_assets.is_empty() {
            self.initial_assets = assets;
        }
        self.earlier_grants.retain(|grant| !grants.contains(grant));
        self.earlier_grants.extend(grants);
        Ok(())
    }
}

fn grants(settings: &Settings) -> Vec<Grant> {
    let dirs = settings.worker.job_types.by_type.iter().flat_map(|(job_type, options)| {
        options.grants.dirs.iter().map(|dir| Grant {
            job_type: job_type.clone(),
            path: dir.host.clone(),
            route: Route::of(&dir.host),
            is_writable: dir.write,
        })
    });
    dirs.collect()
}

impl Grant {
    fn conflict(&self, assets: &[Asset], grants: &[Self]) -> Option<Conflict> {
        let mut conflicts = assets.iter().filter_map(|asset| self.exposes(asset));
        let exposed = conflicts.next().map(|first| match conflicts.next() {
            // Moving one file would only reveal the next problem.
            Some(_) => Conflict { help: OWN_DIRECTORY.to_owned(), ..first },
            None => first,
        });
        exposed.or_else(|| grants.iter().find_map(|outer| self.is_redirected_by(outer)))
    }

    fn exposes(&self, asset: &Asset) -> Option<Conflict> {
        let Asset { what, path, route, access, setting } = asset;
        let verb = match access {
            Access::None if self.route.contains(route) || route.contains(&self.route) => "read",
            _ if self.is_writable && (self.route.contains(route) || self.route.can_redirect(route)) => "replace",
            _ => return None,
        };
        let job_type = &self.job_type;
        let dir = self.path.display();
        let path = path.display();
        let or_move =
            setting.map_or(String::new(), |setting| format!(", or move `{path}` elsewhere and update `{setting}`"));
        Some(Conflict {
            message: format!("granting `{dir}` would let `{job_type}` {verb} {what} `{path}`"),
            help: format!("{OWN_DIRECTORY}{or_move}"),
        })
    }

    fn is_redirected_by(&self, outer: &Self) -> Option<Conflict> {
        let [dir, outer_dir] = [&self.path, &outer.path].map(|path| Path::display(path));
        (outer.is_writable && outer.route.can_redirect(&self.route)).then(|| Conflict {
            message: format!(
                "`{}` is granted `{dir}`, which `{}` could replace with a symbolic link, because it can write to `{outer_dir}`",
                self.job_type, outer.job_type
            ),
            help: format!("move `{dir}` out of `{outer_dir}` so that they are side by side, or grant `{outer_dir}` itself instead"),
        })
    }
}

impl Conflict {
    fn until_restart(self) -> Self {
        let help = "this conflicts with settings that the daemon used earlier; check the directory for symbolic links, then restart";
        Self { help: help.to_owned(), ..self }
    }
}
