//! Decides what `jobq plugin build` and `jobq dev` build.

use std::path::Path;

use anyhow::Context as _;

use super::application::Application;
use super::project::Project;
use crate::exit::{Code, Failure};

/// Something that can be built.
#[derive(Debug)]
pub(crate) enum Target {
    /// A directory of JavaScript or TypeScript handlers.
    Application(Application),
    /// One plugin in another language.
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
        refuse_old_javascript_project(&dir)?;
        if let Some(project) = Project::detect(&dir) {
            return Ok(Some(Self::Project(project)));
        }

        let application = Application::containing(&dir).ok_or_else(|| {
            let message =
                format!("`{}` is not a plugin project, and has no package.json in or above it", dir.display());
            Failure::new(Code::NotFound, message).hint("to bundle JavaScript handlers, create one with `npm init`")
        })?;
        Ok(Some(Self::Application(application)))
    }

    fn in_current_dir() -> anyhow::Result<Option<Self>> {
        let dir = std::env::current_dir().context("cannot read the current directory")?;
        refuse_old_javascript_project(&dir)?;
        if let Some(application) = Application::at(&dir)
            && application.handler_dir.is_dir()
        {
            return Ok(Some(Self::Application(application)));
        }
        Ok(Project::detect(&dir).map(Self::Project))
    }
}

/// Fails for a project that jobq 0.1 created with `--lang js` or `--lang ts`.
fn refuse_old_javascript_project(dir: &Path) -> Result<(), Failure> {
    let Some(extension) = ["ts", "js"].into_iter().find(|extension| dir.join(format!("handler.{extension}")).is_file())
    else {
        return Ok(());
    };
    if !dir.join("jobq/index.js").is_file() {
        return Ok(());
    }

    let message = format!("`{}` is a JavaScript project of jobq 0.1, which can no longer be built", dir.display());
    Err(Failure::new(Code::Problems, message).hint(format!(
        "its .wasm file keeps working. To migrate:\n  \
         1. Move handler.{extension} to plugins/NAME.{extension}. If it imports packages or other files,\n     \
         move it to jobs/NAME.{extension} next to your package.json instead.\n  \
         2. Import from 'jobq' instead of './jobq', and use node:fs instead of ctx.readFile, writeFile and readDir.\n  \
         3. For jobs/, run `jobq plugin build`. Then delete this project and the deployed NAME.wasm."
    )))
}
