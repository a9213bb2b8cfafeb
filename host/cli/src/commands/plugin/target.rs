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
        refuse_old_project(&dir)?;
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
        refuse_old_project(&dir)?;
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
    let has_handlers = |application: &Application| application.ecosystem.has_sources_in(&application.handler_dir);
    if applications.iter().any(has_handlers) {
        applications.retain(has_handlers);
    }
    applications
}

/// Fails for a project that jobq 0.1 created with `--lang js`, `--lang ts` or `--lang python`.
fn refuse_old_project(dir: &Path) -> Result<(), Failure> {
    let has = |file: &str| dir.join(file).is_file();
    let refusal = |language: &str, steps: &str| {
        let message = format!("`{}` is a {language} project of jobq 0.1, which can no longer be built", dir.display());
        Failure::new(Code::Problems, message).hint(format!("its .wasm file keeps working. To migrate:\n  {steps}"))
    };

    if has("handler.py") && has("jobq/__init__.py") {
        let steps = "1. Move handler.py to plugins/NAME.py. If it has dependencies or uses other files,\n     \
                     move it to jobs/NAME.py next to your pyproject.toml instead.\n  \
                     2. For jobs/, run `jobq plugin build`. Then delete this project and the deployed NAME.wasm.";
        return Err(refusal("Python", steps));
    }
    if let Some(extension) = ["ts", "js"].into_iter().find(|extension| has(&format!("handler.{extension}")))
        && has("jobq/index.js")
    {
        let steps = format!(
            "1. Move handler.{extension} to plugins/NAME.{extension}. If it imports packages or other files,\n     \
             move it to jobs/NAME.{extension} next to your package.json instead.\n  \
             2. Import from 'jobq' instead of './jobq', and use node:fs instead of ctx.readFile, writeFile and readDir.\n  \
             3. For jobs/, run `jobq plugin build`. Then delete this project and the deployed NAME.wasm."
        );
        return Err(refusal("JavaScript", &steps));
    }
    Ok(())
}
