//! Finds the handlers that `jobq plugin build`, `jobq dev` and `jobq deploy` build.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jobq_config::Settings;

use super::application::{Application, Ecosystem, HANDLER_DIR, HandlerFile};
use super::built::is_built;
use super::component::Component;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// A directory of handlers, or the directory of one component. It may not exist.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    /// An absolute path.
    pub(crate) dir: PathBuf,
    /// Whether the user has named the directory. Otherwise, it is the project's `jobs/`.
    is_named: bool,
}

impl Target {
    /// Returns the target `dir`, or else the project's `jobs/`. `dir` may also name a component in `jobs/`.
    pub(crate) fn find(dir: Option<&Path>, settings: &Settings) -> anyhow::Result<Self> {
        let jobs = project_root(settings)?.join(HANDLER_DIR);
        let Some(dir) = dir else { return Ok(Self { dir: jobs, is_named: false }) };
        // The name comes first, because an application often has a package that is named like its handler.
        let is_name = dir.file_name() == Some(dir.as_os_str()) && Component::at(&jobs.join(dir)).is_some();
        let dir = if is_name { jobs.join(dir) } else { dir.to_owned() };
        if !dir.is_dir() {
            return Err(Failure::new(Code::NotFound, format!("there is no directory `{}`", dir.display())).into());
        }
        let real = dir.canonicalize().with_context(|| format!("cannot read `{}`", dir.display()))?;
        // A component that is a symbolic link has the link's name.
        let linked = std::path::absolute(&dir).ok().filter(|dir| dir.is_symlink() && Component::at(dir).is_some());
        Ok(Self { dir: linked.unwrap_or(real), is_named: true })
    }

    /// Warns about each component in `plugin_dir` that was built here, but isn't among the project's handlers.
    pub(crate) fn warn_about_orphans(&self, plugin_dir: &Path) {
        if self.is_named {
            return;
        }
        let names: Vec<String> = self.components().iter().map(|component| component.dir.plugin_name()).collect();
        for entry in fs::read_dir(plugin_dir).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.ends_with(".wasm") && !names.contains(&name) && is_built(&entry.path()) {
                print_stderr(format!(
                    "warning: `{}` is served but not rebuilt, because {HANDLER_DIR}/ has no such component; delete it \
                     if its handler is gone",
                    entry.path().display()
                ));
            }
        }
    }

    /// Returns its current components.
    pub(crate) fn components(&self) -> Vec<Component> {
        match self.only_component() {
            Some(component) => vec![component],
            None => Component::all_in(&self.dir),
        }
    }

    /// Returns an application for each language that it has scripts in. If it has no scripts yet, returns one for each
    /// manifest.
    pub(crate) fn applications(&self) -> Vec<Application> {
        if !self.dir.is_dir() || self.only_component().is_some() {
            return Vec::new();
        }
        let application = |ecosystem| match self.dir.parent() {
            Some(root) if !self.is_named => Application::at(ecosystem, root),
            _ => Application::containing(ecosystem, &self.dir),
        };
        let mut applications: Vec<Application> = Ecosystem::ALL.into_iter().filter_map(application).collect();
        // A repository may have manifests for other purposes.
        if applications.iter().any(Application::has_handlers) {
            applications.retain(Application::has_handlers);
        }
        applications
    }

    /// Refuses scripts that can't be bundled, because the project would be built without them.
    pub(crate) fn check_manifests(&self, settings: &Settings) -> Result<(), Failure> {
        if self.only_component().is_some() {
            return Ok(());
        }
        let applications = self.applications();
        for ecosystem in Ecosystem::ALL {
            let handlers = HandlerFile::all_in(&self.dir, ecosystem);
            let has_manifest = applications.iter().any(|application| application.ecosystem == ecosystem);
            if !has_manifest && handlers.iter().any(|handler| !handler.is_external(settings)) {
                let manifest = ecosystem.manifest();
                let name = self.dir.file_name().unwrap_or_default().display();
                let message = format!("the handlers in {name}/ cannot be bundled, because there is no {manifest}");
                let hint = format!("create a {manifest} beside {name}/; a script in the plugin directory needs none");
                return Err(Failure::new(Code::Problems, message).hint(hint));
            }
        }
        Ok(())
    }

    fn only_component(&self) -> Option<Component> {
        if self.is_named { Component::at(&self.dir) } else { None }
    }
}

/// Returns the directory of the settings file, unless only the current directory has a `jobs/`. Without settings,
/// returns the current directory, unless that lies inside a project.
pub(crate) fn project_root(settings: &Settings) -> anyhow::Result<PathBuf> {
    let current = std::env::current_dir().context("cannot read the current directory")?;
    let has_handlers = |dir: &Path| dir.join(HANDLER_DIR).is_dir();
    if let Some(dir) = settings.file.as_ref().and_then(|file| current.join(file).parent()?.canonicalize().ok()) {
        return Ok(if has_handlers(&current) && !has_handlers(&dir) { current } else { dir });
    }
    let Some(project) = current.ancestors().find(|dir| dir.join("jobq.toml").is_file() && has_handlers(dir)) else {
        return Ok(current);
    };
    let failure = Failure::new(
        Code::NotFound,
        format!("there is no jobq.toml here, but there is one in `{}`", project.display()),
    );
    Err(failure.hint("run the command there, or start another project here with `jobq init`").into())
}
