//! Parses the jobs of a bulk request, or the follow-up jobs of a worker, and refuses those of unknown types.

use std::collections::BTreeSet;

use axum::body::Bytes;
use jobq_queue::{JobType, NewJob, TypePattern};
use jobq_worker::authorization::Caller;

use super::access::Client;
use crate::api::fleet::known_types::KnownTypes;
use crate::api::jobs::bulk::{self, Format};
use crate::api::jobs::new_job::ManyJobs;
use crate::server::app::App;
use crate::server::problem::Problem;

/// Jobs as they were sent.
#[derive(Clone)]
pub(crate) struct Batch {
    pub(crate) body: Bytes,
    pub(crate) format: Format,
    pub(crate) caller: Caller,
}

impl Batch {
    /// Parses the jobs, and checks that their types are known. `remedy` is the hint for one that isn't.
    ///
    /// There may be thousands of deployed types, so they are listed only to explain an error.
    pub(crate) async fn parse(self, remedy: &'static str, client: &Client, app: &App) -> Result<Vec<NewJob>, Problem> {
        if let Ok(jobs) = self.clone().parse_among(KnownTypes::All, app).await
            && are_served(&jobs, app).await?
        {
            return Ok(jobs);
        }
        self.parse_among(known_types(remedy, client, app).await?, app).await
    }

    /// Parses jobs of the `known` types. A large body can take a second, so this uses a blocking thread.
    pub(crate) async fn parse_among(self, known: KnownTypes, app: &App) -> Result<Vec<NewJob>, Problem> {
        let Self { body, format, caller } = self;
        let settings = app.settings();
        let parse = move || {
            let mut many = ManyJobs::new(&settings, &known);
            if matches!(caller, Caller::Worker(_)) {
                many = many.accepting_ids();
            }
            bulk::parse(&body, format, caller.rights().max_jobs, &caller, many)
        };
        Ok(tokio::task::spawn_blocking(parse).await??)
    }
}

/// Returns whether the type of each job has a table in the settings, a plugin file or a deployment.
pub(crate) async fn are_served(jobs: &[NewJob], app: &App) -> Result<bool, Problem> {
    let settings = app.settings();
    let types: BTreeSet<&JobType> = jobs.iter().map(|job| &job.job_type).collect();
    for job_type in types {
        if !settings.names(job_type.as_str()) && !app.gate.has_handler(job_type).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the types that may be enqueued. For a token that is limited to some types, every type counts as known,
/// because the error for an unknown type could suggest a name that the token may not see. The token's own list of types
/// is checked separately.
pub(crate) async fn known_types(remedy: &'static str, client: &Client, app: &App) -> Result<KnownTypes, Problem> {
    if client.is_limited() {
        return Ok(KnownTypes::All);
    }
    let deployed = app.reads.deployed_types(TypePattern::any()).await?;
    Ok(KnownTypes::of(&app.settings(), remedy)
        .with_deployed(deployed.iter().map(|version| version.job_type.to_string())))
}
