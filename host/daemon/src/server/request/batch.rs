//! Parses the jobs of a bulk request, or the follow-up jobs of a worker, and refuses those of unknown types.

use std::collections::{BTreeMap, BTreeSet};

use axum::body::Bytes;
use jobq_queue::{JobType, NewJob, StoreError, TypePattern};
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::authorization::Caller;

use super::access::Client;
use crate::api::Failure;
use crate::api::fleet::known_types::require_known;
use crate::api::jobs::bulk::{self, Format, MAX_ERRORS};
use crate::api::jobs::new_job::ManyJobs;
use crate::server::app::App;
use crate::server::problem::Problem;

/// Jobs as they were sent.
pub(crate) struct Batch {
    pub(crate) body: Bytes,
    pub(crate) format: Format,
    pub(crate) caller: Caller,
}

/// What to do with a job whose type is unknown.
#[derive(Clone, Copy)]
pub(crate) enum OnUnknown {
    Accept,
    /// Refuse it, with this hint.
    Refuse(&'static str),
}

impl Batch {
    /// Parses the jobs. A large body can take a second, so this uses a blocking thread.
    pub(crate) async fn parse(self, on_unknown: OnUnknown, client: &Client, app: &App) -> Result<Vec<NewJob>, Problem> {
        let Self { body, format, caller } = self;
        let settings = app.settings();
        let parse = move || {
            let mut many = ManyJobs::new(&settings);
            if matches!(caller, Caller::Worker(_)) {
                many = many.accepting_ids();
            }
            bulk::parse(&body, format, caller.rights().max_jobs, &caller, many)
        };
        let parsed = tokio::task::spawn_blocking(parse).await??;

        let refused = refused_types(&parsed.types(), on_unknown, client, app).await?;
        let reasons = refused.into_iter().map(|(job_type, failure)| (job_type, failure.in_one_line())).collect();
        Ok(parsed.accept(&reasons)?)
    }
}

/// Returns the first 20 of `types` that are refused as unknown, each with its error.
///
/// This refuses nothing to a token that is limited to some types, because the error could suggest a name that the token
/// may not see. Its types are checked when its jobs are admitted.
pub(crate) async fn refused_types(
    types: &[&JobType],
    on_unknown: OnUnknown,
    client: &Client,
    app: &App,
) -> Result<BTreeMap<JobType, Failure>, StoreError> {
    let mut refused = BTreeMap::new();
    let OnUnknown::Refuse(remedy) = on_unknown else { return Ok(refused) };
    if client.is_limited() || are_known(types, app).await? {
        return Ok(refused);
    }

    // The daemon may have yet to notice a file that was just added, so this reads the directory.
    let settings = app.settings();
    let files = PluginTypes::read(&settings.plugins);
    let deployed = app.reads.deployed_types(TypePattern::any()).await?;
    let deployed: BTreeSet<String> = deployed.iter().map(|version| version.job_type.to_string()).collect();
    for &job_type in types {
        if let Err(failure) = require_known(job_type, &settings, &files, || &deployed, remedy) {
            refused.insert(job_type.clone(), failure);
        }
        if refused.len() == MAX_ERRORS {
            break;
        }
    }
    Ok(refused)
}

async fn are_known(types: &[&JobType], app: &App) -> Result<bool, StoreError> {
    for job_type in types {
        if !app.is_known(job_type).await? {
            return Ok(false);
        }
    }
    Ok(true)
}
