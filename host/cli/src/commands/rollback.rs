//! `jobq rollback`: undoes a release.

use crate::client::{Call, Client};
use crate::context::Access;
use crate::context::Context;
use crate::exit::Code;
use jobq_daemon::api::releases::Released;
use jobq_queue::TenantName;

use crate::print::release;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Restores the types and schedules that the release changed, with their secrets,
and removes those that it added. All of that happens in one transaction, and
attempts that start afterwards use the restored versions. Run it again to go
further back. The token needs the role `deploy`. Without a URL, restoring
secrets needs JOBQ_SECRET_KEY.

Jobs that have failed stay as they are: use `jobq retry`. External workers keep
their code until you restart them.

Examples:
  jobq rollback --dry-run
  jobq rollback
  jobq rollback 12";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The number of the release to undo [default: the latest one that is in effect]
    release: Option<u64>,
    /// Undo a release of this tenant, instead of one of the token's own
    #[arg(long, value_name = "NAME", value_parser = TenantName::parse)]
    tenant: Option<TenantName>,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let released = context.call(Access::Deploy, async |client| {
        let mut number = args.release;
        // If the request is repeated, `latest` could mean the release before the one that it has already undone.
        if number.is_none() && !args.dry_run {
            number = roll_back(client, args, None, true).await?.undoes;
        }
        roll_back(client, args, number, args.dry_run).await
    })?;
    release::print(&released, args.dry_run, context.format())?;
    Ok(Code::Ok)
}

/// Undoes the release `number`, or else the latest.
async fn roll_back(client: &Client, args: &Args, number: Option<u64>, is_dry_run: bool) -> anyhow::Result<Released> {
    let which = number.map_or("latest".to_owned(), |number| number.to_string());
    let call = Call::post(format!("/v1/releases/{which}/rollback")).optional_query("tenant", args.tenant.as_ref());
    client.send(call.query("dry_run", is_dry_run).loading()).await
}
