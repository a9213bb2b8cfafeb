//! `jobq deployment`: lists, restores and deletes what `jobq deploy` has deployed.

use anyhow::Context as _;
use hyper::Method;
use jobq_queue::JobType;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::client::{Call, Client};
use crate::context::Context;
use crate::exit::Code;
use crate::print::output::{self, Column, cell};
use crate::print::render::short_digest;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// List the deployed job types, or the versions of one
    #[command(after_help = LIST_HELP)]
    List {
        /// The job type whose versions to list
        #[arg(value_name = "TYPE", value_parser = JobType::parse)]
        job_type: Option<JobType>,
    },
    /// Deploy an earlier version again
    #[command(after_help = RESTORE_HELP)]
    Restore {
        /// The job type
        #[arg(value_name = "TYPE", value_parser = JobType::parse)]
        job_type: JobType,
        /// The number of the version
        #[arg(value_name = "VERSION")]
        number: u64,
    },
    /// Delete every version of a deployed job type
    #[command(after_help = DELETE_HELP)]
    Delete {
        /// The job type
        #[arg(value_name = "TYPE", value_parser = JobType::parse)]
        job_type: JobType,
    },
}

const LIST_HELP: &str = "\
Asks the daemon at JOBQ_URL, with the token in JOBQ_TOKEN. The latest ten
versions of each type are kept.

Examples:
  jobq deployment list
  jobq deployment list acme.on_order";

const RESTORE_HELP: &str = "\
The code, the settings and the secrets of that version become a new version,
which has to fit the current ceiling. Uses JOBQ_URL and JOBQ_TOKEN.

Examples:
  jobq deployment restore acme.on_order 3";

const DELETE_HELP: &str = "\
Deletes the type's code, settings and secrets. Its jobs and schedules are kept,
and waiting jobs run if it is deployed again. Uses JOBQ_URL and JOBQ_TOKEN.

Examples:
  jobq deployment delete acme.on_order";

/// A version of a deployed type, as the daemon reports it.
#[derive(Deserialize, Serialize)]
pub(super) struct Version {
    pub(super) r#type: String,
    version: u64,
    pub(super) digest: String,
    /// The fields that only some responses have.
    #[serde(flatten)]
    details: Map<String, Value>,
}

pub(crate) fn run(command: &Command, context: &Context) -> anyhow::Result<Code> {
    let remote = Client::remote(context.remote()?.context("no URL")?);
    let format = context.format();
    context.block_on(async {
        match command {
            Command::List { job_type } => {
                let versions = match job_type {
                    Some(job_type) => versions_of(job_type, &remote).await?,
                    None => newest_versions(&remote).await?,
                };
                output::many(format, &versions, || {
                    if job_type.is_some() { render_versions(&versions) } else { render_types(&versions) }
                })?;
            }
            Command::Restore { job_type, number } => {
                let call = Call::new(Method::POST, format!("/v1/types/{job_type}/restore"));
                let restored: Version = remote.send(call.json(&json!({ "version": number }))?).await?;
                output::one(format, &restored, || {
                    format!("restored version {number} of {job_type} as version {}", restored.version)
                })?;
            }
            Command::Delete { job_type } => {
                remote.send::<()>(Call::new(Method::DELETE, format!("/v1/types/{job_type}"))).await?;
                output::one(format, &json!({ "type": job_type.as_str() }), || format!("deleted {job_type}"))?;
            }
        }
        Ok(Code::Ok)
    })
}

/// Returns the newest version of every type that the token covers.
pub(super) async fn newest_versions(remote: &Client) -> anyhow::Result<Vec<Version>> {
    #[derive(Deserialize)]
    struct Listed {
        deployments: Vec<Version>,
    }

    let Listed { deployments } = remote.send(Call::new(Method::GET, "/v1/deployments")).await?;
    Ok(deployments)
}

async fn versions_of(job_type: &JobType, remote: &Client) -> anyhow::Result<Vec<Version>> {
    #[derive(Deserialize)]
    struct Listed {
        versions: Vec<Version>,
    }

    let Listed { versions } = remote.send(Call::new(Method::GET, format!("/v1/types/{job_type}/versions"))).await?;
    Ok(versions)
}

fn render_types(versions: &[Version]) -> String {
    let columns = [Column::Whole("TYPE"), Column::Whole("VERSION"), Column::Whole("DIGEST")];
    let cells = |row: &Version| [cell(&row.r#type, 64), row.version.to_string(), short_digest(&row.digest)];
    output::table(columns, versions.iter().map(cells))
}

fn render_versions(versions: &[Version]) -> String {
    let columns = [Column::Whole("VERSION"), Column::Whole("DIGEST"), Column::Whole("DEPLOYED"), Column::Cut("BY")];
    let cells = |row: &Version| {
        let detail = |key: &str| cell(row.details.get(key).and_then(Value::as_str).unwrap_or_default(), 80);
        [row.version.to_string(), short_digest(&row.digest), detail("deployed_at"), detail("deployed_by")]
    };
    output::table(columns, versions.iter().map(cells))
}
