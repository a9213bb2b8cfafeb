//! Refuses directory grants that would let a guest reach jobq's own files or redirect another grant.

mod assets;
mod route;

use jobq_queue::TypePattern;
use std::collections::HashSet;
use std::path::PathBuf;

use self::assets::{Access, Asset};
use self::route::{Route, RouteIndex};
use super::problem::{ConfigError, Problem, Scope};
use super::settings::Settings;
use super::source::written::Written;

const OWN_DIRECTORY: &str = "move the handler's files to a separate directory, such as `data`, and grant only that";

/// The directory grants and protected files of a process. Its methods read the file system, so they can block.
#[derive(Clone, Debug, Default)]
pub struct Exposure {
    /// The files that were protected at startup. They stay protected, because the daemon keeps using its original
    /// database, cache and plugin directory even if a reload names other paths.
    initial_assets: Vec<Asset>,
    /// Every directory grant that has been in effect since startup, even if a reload has removed it. A running attempt
    /// may still be using a removed grant, and a finished attempt may have left symbolic links in the granted
    /// directory.
    earlier_grants: Vec<Grant>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Grant {
    /// The type, or the pattern whose types may select the directory.
    job_type: TypePattern,
    path: PathBuf,
    route: Route,
    is_writable: bool,
}

struct Conflict {
    message: String,
    help: String,
    /// The job type that owns the exposed file or the outer grant, if there is one.
    other_type: Option<TypePattern>,
}

/// The files and grants that a grant is checked against.
struct Surroundings<'a> {
    assets: &'a [Asset],
    asset_routes: RouteIndex<'a>,
    grants: &'a [Grant],
    grant_routes: RouteIndex<'a>,
}

impl<'a> Surroundings<'a> {
    fn new(assets: &'a [Asset], grants: &'a [Grant]) -> Self {
        let asset_routes = RouteIndex::of(assets.iter().map(|asset| &asset.route));
        let grant_routes = RouteIndex::of(grants.iter().map(|grant| &grant.route));
        Self { assets, asset_routes, grants, grant_routes }
    }
}

impl Exposure {
    /// Checks the grants of `settings`, and remembers them for the next reload.
    ///
    /// # Errors
    ///
    /// Returns a problem for each grant that exposes the database, a cache, a secret or a TLS key; that can modify
    /// plugins or settings; or whose path leads through a writable grant.
    pub fn admit(&mut self, settings: &Settings) -> Result<(), ConfigError> {
        let assets = assets::of(settings);
        let grants = grants(settings);
        ConfigError::unless_empty(self.find_problems(settings, &assets, &grants))?;

        if self.initial_assets.is_empty() {
            self.initial_assets = assets;
        }
        let current: HashSet<&Grant> = grants.iter().collect();
        self.earlier_grants.retain(|grant| !current.contains(grant));
        self.earlier_grants.extend(grants);
        Ok(())
    }

    /// Returns the problems for which [`admit`](Self::admit) would refuse `settings`.
    pub fn problems(&self, settings: &Settings) -> Vec<Problem> {
        self.find_problems(settings, &assets::of(settings), &grants(settings))
    }

    fn find_problems(&self, settings: &Settings, assets: &[Asset], grants: &[Grant]) -> Vec<Problem> {
        let conflicts = self.conflicts(assets, grants);
        if conflicts.is_empty() {
            return Vec::new();
        }

        let written = Written::of(settings);
        let earlier: HashSet<&Grant> = self.earlier_grants.iter().collect();
        let mut problems = Vec::new();
        for (grant, Conflict { message, help, other_type }) in conflicts {
            // A grant that is already in effect didn't cause the conflict, so reject the other type.
            let culprit = if earlier.contains(grant) { other_type.as_ref() } else { Some(&grant.job_type) };
            let scope = culprit.map_or(Scope::Daemon, |job_type| Scope::Type(job_type.to_string()));
            let problem = written.problem(&["jobs", grant.job_type.as_str(), "dirs"], message, "granted here", &help);
            problems.push(problem.with_scope(scope));
        }
        problems
    }

    fn conflicts<'a>(&'a self, assets: &[Asset], grants: &'a [Grant]) -> Vec<(&'a Grant, Conflict)> {
        let mut conflicts = Vec::new();
        let now = Surroundings::new(assets, grants);
        let before = Surroundings::new(&self.initial_assets, &self.earlier_grants);
        for grant in grants {
            if let Some(conflict) = grant.exposure(&now).or_else(|| grant.redirection(&now)) {
                conflicts.push((grant, conflict));
            } else if let Some(conflict) = grant.exposure(&before).or_else(|| grant.redirection(&before)) {
                conflicts.push((grant, conflict.until_restart()));
            }
        }

        let current: HashSet<&Grant> = grants.iter().collect();
        for removed in self.earlier_grants.iter().filter(|grant| !current.contains(grant)) {
            if let Some(conflict) = removed.exposure(&now) {
                conflicts.push((removed, conflict.until_restart()));
            }
        }
        conflicts
    }
}

fn grants(settings: &Settings) -> Vec<Grant> {
    let mut grants = Vec::new();
    for (job_type, options) in settings.worker.job_types.tables_and_patterns() {
        for dir in &options.grants.dirs {
            grants.push(Grant {
                job_type: job_type.clone(),
                path: dir.host.clone(),
                route: Route::of(&dir.host),
                is_writable: dir.write,
            });
        }
    }
    grants
}

impl Grant {
    fn redirection(&self, around: &Surroundings<'_>) -> Option<Conflict> {
        let outer = around.grant_routes.redirecting(&self.route);
        outer.into_iter().find_map(|position| self.redirection_by(&around.grants[position]))
    }

    fn exposure(&self, around: &Surroundings<'_>) -> Option<Conflict> {
        let overlapping = around.asset_routes.overlapping(&self.route);
        let mut conflicts = overlapping.into_iter().filter_map(|position| self.exposes(&around.assets[position]));
        let first = conflicts.next()?;
        if conflicts.next().is_some() {
            // The grant exposes several files, so don't suggest moving the first: the user would only get the same
            // error for the next file.
            return Some(Conflict { help: OWN_DIRECTORY.to_owned(), ..first });
        }
        Some(first)
    }

    fn exposes(&self, asset: &Asset) -> Option<Conflict> {
        let Asset { what, path, route, access, setting, job_type: owner } = asset;
        let contains_asset = self.route.contains(route);
        let verb = if *access == Access::None && (contains_asset || route.contains(&self.route)) {
            "read"
        } else if self.is_writable && (contains_asset || self.route.can_redirect(route)) {
            "replace"
        } else {
            return None;
        };

        let job_type = &self.job_type;
        let dir = self.path.display();
        let path = path.display();
        let or_move =
            setting.map_or(String::new(), |setting| format!(", or move `{path}` elsewhere and update `{setting}`"));
        Some(Conflict {
            message: format!("granting `{dir}` would let `{job_type}` {verb} {what} `{path}`"),
            help: format!("{OWN_DIRECTORY}{or_move}"),
            other_type: owner.clone(),
        })
    }

    fn redirection_by(&self, outer: &Self) -> Option<Conflict> {
        if !outer.is_writable || !outer.route.can_redirect(&self.route) {
            return None;
        }
        let dir = self.path.display();
        let outer_dir = outer.path.display();
        Some(Conflict {
            message: format!(
                "`{}` is granted `{dir}`, which `{}` could replace with a symbolic link, because it can write to `{outer_dir}`",
                self.job_type, outer.job_type
            ),
            help: format!(
                "move `{dir}` out of `{outer_dir}` so that they are side by side, or grant `{outer_dir}` itself instead"
            ),
            other_type: Some(outer.job_type.clone()),
        })
    }
}

impl Conflict {
    fn until_restart(self) -> Self {
        let help = "this conflicts with settings that the daemon used earlier; check the directory for symbolic links, then restart";
        Self { help: help.to_owned(), ..self }
    }
}
