//! `jobq deployment`: lists, restores and deletes what `jobq deploy` has deployed.

use crate::context::Access;
use hyper::Method;
use jobq_daemon::api::deployments::{
    DeployResult, DeployedTypes, DeployedVersions, DeploymentObject, Restore, VersionObject,
};
use jobq_queue::JobType;
use serde_json::json;

use crate::client::Call;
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
The latest ten versions of each type are kept.

Examples:
  jobq deployment list
  jobq deployment list acme.on_order";

const RESTORE_HELP: &str = "\
The code, the settings and the secrets of that version become a new version,
which has to fit the current ceiling. To undo a whole release, use
`jobq rollback`.

Examples:
  jobq deployment restore acme.on_order 3";

const DELETE_HELP: &str = "\
Deletes the type's code, settings and secrets. Its jobs and schedules are kept,
and waiting jobs run if it is deployed again. This can't be rolled back.

Examples:
  jobq deployment delete acme.on_order";

pub(crate) fn run(command: &Command, context: &Context) -> anyhow::Result<Code> {
    let format = context.format();
    let access = if matches!(command, Command::List { .. }) { Access::Read } else { Access::Deploy };
    context.call(access, async |client| {
        match command {
            Command::List { job_type: None } => {
                let DeployedTypes { deployments } = client.send(Call::get("/v1/deployments")).await?;
                output::many(format, &deployments, || render_types(&deployments))?;
            }
            Command::List { job_type: Some(job_type) } => {
                let DeployedVersions { versions } =
                    client.send(Call::get(format!("/v1/types/{job_type}/versions"))).await?;
                output::many(format, &versions, || render_versions(&versions))?;
            }
            Command::Restore { job_type, number } => {
                let call = Call::post(format!("/v1/types/{job_type}/restore")).json(&Restore { version: *number })?;
                let restored: DeployResult = client.send(call.loading()).await?;
                output::one(format, &restored, || {
                    format!("restored version {number} of {job_type} as version {}", restored.object.version.version)
                })?;
            }
            Command::Delete { job_type } => {
                client.send::<()>(Call::new(Method::DELETE, format!("/v1/types/{job_type}"))).await?;
                output::one(format, &json!({ "type": job_type.as_str() }), || format!("deleted {job_type}"))?;
            }
        }
        Ok(Code::Ok)
    })
}

fn render_types(versions: &[VersionObject]) -> String {
    let columns = [Column::Whole("TYPE"), Column::Whole("VERSION"), Column::Whole("DIGEST")];
    let cells = |row: &VersionObject| [cell(&row.r#type, 64), row.version.to_string(), short_digest(&row.digest)];
    output::table(columns, versions.iter().map(cells))
}

fn render_versions(versions: &[DeploymentObject]) -> String {
    let columns = [Column::Whole("VERSION"), Column::Whole("DIGEST"), Column::Whole("DEPLOYED"), Column::Cut("BY")];
    let cells = |DeploymentObject { version, deployed_at, deployed_by, .. }: &DeploymentObject| {
        [version.version.to_string(), short_digest(&version.digest), deployed_at.to_string(), cell(deployed_by, 80)]
    };
    output::table(columns, versions.iter().map(cells))
}
