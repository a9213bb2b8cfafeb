//! Why a daemon's saved settings aren't in effect, according to its report.

use jobq_queue::{Daemon, Remedy, SettingsProblem};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::format::cell::cell;

/// The maximum number of problems that [`notes`] describes. Further problems are only counted.
const LISTED_PROBLEMS: usize = 10;

/// The maximum number of characters of a problem in a note.
const MAX_MESSAGE: usize = 600;

/// A reason why a daemon's saved settings aren't in effect.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SettingsProblem")]
pub struct SettingsProblemObject {
    /// What it takes to put them into effect: `fix` if they were rejected, `reload` if they aren't applied
    /// automatically, or `restart`.
    #[schemars(with = "String")]
    pub remedy: Remedy,
    /// The only job type that is affected; `null` if there is none.
    pub r#type: Option<String>,
    /// One line that describes the problem and its remedy.
    pub message: String,
}

impl From<&SettingsProblem> for SettingsProblemObject {
    fn from(problem: &SettingsProblem) -> Self {
        Self { remedy: problem.remedy, r#type: problem.job_type.clone(), message: problem.message.clone() }
    }
}

/// Returns a line for each problem in the settings of `daemons`. With `job_type`, problems of other types are left out.
pub(crate) fn notes(daemons: &[Daemon], job_type: Option<&str>) -> Vec<String> {
    let mut notes = Vec::new();
    for daemon in daemons {
        for problem in daemon.settings.problems.iter().filter(|problem| concerns(problem, job_type)) {
            notes.push(format!("on {}, {}", cell(&daemon.worker, 80), cell(&problem.message, MAX_MESSAGE)));
        }
    }

    let more = notes.len().saturating_sub(LISTED_PROBLEMS);
    if more > 0 {
        notes.truncate(LISTED_PROBLEMS);
        notes.push(format!("there are {more} more problems with the settings: `jobq status -o json` lists them all"));
    }
    notes
}

fn concerns(problem: &SettingsProblem, job_type: Option<&str>) -> bool {
    match (&problem.job_type, job_type) {
        (Some(affected), Some(job_type)) => affected == job_type,
        _ => true,
    }
}
