//! Decides what `jobq plugin build` and `jobq dev` build.

use std::path::Path;

use anyhow::Context as _;

use super::application::{Application, Ecosystem};
use super::project::Project;
use crate::exit::{Code, Failure};

/// Something that can be built.
#[derive(Debug)]
pub(crate) enum Target {
    /// A directory of handlers that are bundled, with an application for each of their languages. It isn't empty.
    Applications(Vec<Application>),
    /// One plugin in a compiled language.
    Project(Project),
}

impl Target {
    /// Recognises `dir`. Without `dir`, looks in the current directory, and returns `None` if it has nothing to build.
    pub(crate) fn find(dir: Option<&Path>) -> anyhow::Result<Option<Self>> {
        let Some(dir) = dir else { return Self::in_current_dir() };
        if !dir.is_dir() {
            return Err(Failure::new(Code::NotFound, format!("there is no directory `{}`", dir.display())).into());
        }
        let dir = dir.canonicalize().with_context(|| format!("cannot read `{}`", dir.display()))?;
        if let Some(project) = Project::detect(&dir) {
            return Ok(Some(Self::Project(project)));
        }

        let applications = Ecosystem::ALL.iter().filter_map(|ecosystem| Application::containing(*ecosystem, &dir));
        let applications = with_handlers(applications.collect());
        if applications.is_empty() {
            let message = format!(
                "`{}` is not a plugin project, and has no package.json or pyproject.toml in or above it",
                dir.display()
            );
            let hint = "to bundle handlers, create one with `npm init` or `uv init`";
            return Err(Failure::new(Code::NotFound, message).hint(hint).into());
        }
        Ok(Some(Self::Applications(applications)))
    }

    fn in_current_dir() -> anyhow::Result<Option<Self>> {
        let dir = std::env::current_dir().context("cannot read the current directory")?;
        let applications = applications_at(&dir);
        if applications.is_empty() {
            return Ok(Project::detect(&dir).map(Self::Project));
        }
        Ok(Some(Self::Applications(applications)))
    }
}

/// Returns the applications whose manifests and `jobs/` are in `root`, which must be absolute.
pub(crate) fn applications_at(root: &Path) -> Vec<Application> {
    let applications = Ecosystem::ALL.iter().filter_map(|ecosystem| Application::at(*ecosystem, root));
    with_handlers(applications.filter(|application| application.handler_dir.is_dir()).collect())
}

/// Leaves out the languages without handlers, because a repository may have manifests for other purposes.
fn with_handlers(mut applications: Vec<Application>) -> Vec<Application> {
    let has_handlers = |application: &Application| !application.handlers().is_empty();
    if applications.iter().any(has_handlers) {
        applications.retain(has_handlers);
    }
    applications
}
