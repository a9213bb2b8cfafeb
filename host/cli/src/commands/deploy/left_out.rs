//! Says what a deployment leaves as it is: the parts of the project that aren't sent, and code that isn't replaced.

use super::plan::Digests;
use super::project::Project;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// The prefixes of the variables that override the settings of job types.
const OVERRIDES: [&str; 2] = ["JOBQ_DEFAULTS__", "JOBQ_JOBS__"];

/// The maximum number of types that a note lists.
const LISTED_TYPES: usize = 10;

pub(super) fn warn_about_overrides() {
    for (name, _) in std::env::vars_os() {
        let name = name.to_string_lossy();
        if OVERRIDES.iter().any(|prefix| name.starts_with(prefix)) {
            print_stderr(format!("warning: {name} is ignored, because only what jobq.toml says is deployed"));
        }
    }
}

/// Refuses a project with an external type whose sandboxed version is deployed, and so may still be running its jobs.
pub(super) fn check_external_types(project: &Project, deployed: &Digests) -> Result<(), Failure> {
    let Some(name) = project.external.iter().find(|name| deployed.contains_key(name.as_str())) else { return Ok(()) };
    let message = format!("nothing was deployed, because `{name}` is external, but its old code is still deployed");
    let hint = format!(
        "make `{name}` external in the daemon's jobq.toml too, start a worker, and run `jobq deployment delete {name}`"
    );
    Err(Failure::new(Code::Problems, message).hint(hint))
}

/// Names the types whose code stays as it is after the whole project is deployed.
pub(super) fn note_unreplaced_code(project: &Project, deployed: &Digests) {
    for name in &project.external {
        print_stderr(format!(
            "note: `{name}` is external, so it isn't deployed. The daemon's jobq.toml needs its table, and its workers \
             keep their code until you restart them"
        ));
    }
    let others: Vec<&str> =
        deployed.keys().map(String::as_str).filter(|name| !project.types.contains_key(*name)).collect();
    if !others.is_empty() {
        let listed = others[..others.len().min(LISTED_TYPES)].join(", ");
        let more = if others.len() > LISTED_TYPES { ", …" } else { "" };
        print_stderr(format!(
            "note: these types aren't in this project, and stay deployed until `jobq deployment delete`: {listed}{more}"
        ));
    }
}
