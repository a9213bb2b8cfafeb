//! `jobq deploy`: sends handlers, with their settings and secrets, to a running daemon as one release.

mod build;
mod project;
mod settings_file;
mod unsent;

use crate::client::Call;
use crate::client::Refusal;
use crate::context::Access;
use crate::exit::Failure;
use jobq_daemon::api::deployments::{DeployedTypes, DeploymentObject};
use jobq_daemon::api::releases::ReleaseFields;
use jobq_daemon::api::releases::Released;
use std::collections::BTreeSet;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::value::to_raw_value;

use self::build::Build;
use self::project::Project;
use self::settings_file::{Secrets, SettingsFile};
use crate::client::Client;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output::print_stderr;
use crate::print::release;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Deploys to the daemon at JOBQ_URL or `--url`, with the token in JOBQ_TOKEN, which
needs the role `deploy`. The daemon checks everything, and then stores it as one
release, which `jobq rollback` undoes. The command prints what has changed.

Without FILE, deploys the whole project: every handler in the plugin directory,
after building those in jobs/, every external type, and every schedule. It
removes the schedules that the project has deployed and no longer has. Types that
it no longer has stay deployed.

A type's settings come from `[defaults]` and `[jobs.NAME]` in jobq.toml. It gets
only the grants that it has there, and each of its `dirs` is the ceiling's with
the same guest path. Its secrets are read on this machine. A type without a
`secrets` key keeps the secrets that it has. Without a jobq.toml, a type that is
deployed already keeps its settings too.

The values in .env are deployed only if that file's JOBQ_URL is the daemon's.
That file, or the one that `--env-file` names, must then have every deployed
variable, and the environment must not give any of them another value.

Examples:
  jobq deploy --dry-run
  jobq deploy
  jobq deploy plugins/hello.ts
  jobq deploy build/handler.wasm --type acme.resize";

/// The maximum number of types that a note lists.
const LISTED_TYPES: usize = 10;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A `.js`, `.ts`, `.py`, `.pyz` or `.wasm` file [default: the whole project]
    file: Option<PathBuf>,
    /// The job type that FILE handles [default: the file name without its extension]
    #[arg(long = "type", value_name = "TYPE", requires = "file", value_parser = jobq_queue::JobType::parse)]
    job_type: Option<jobq_queue::JobType>,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Keep the deployed value of each secret, instead of reading it on this machine
    #[arg(long)]
    keep_secrets: bool,
    /// Deploy the files in the plugin directory as they are, instead of building the handlers in jobs/
    #[arg(long)]
    no_build: bool,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let Some(url) = context.url()? else {
        let hint = "set JOBQ_URL or `--url` to the daemon's URL, such as http://127.0.0.1:7440";
        return Err(Failure::usage("`jobq deploy` needs the URL of a daemon").hint(hint).into());
    };
    // An empty release finds out whether the token may deploy, before a build that may take minutes.
    let deployed = context.call(Access::Read, async |client| {
        send(client, &ReleaseFields::default(), true).await?;
        let DeployedTypes { deployments } = client.send(Call::get("/v1/deployments")).await?;
        Ok(deployments.into_iter().map(|version| version.r#type).collect::<BTreeSet<String>>())
    })?;

    let secrets = if args.keep_secrets { Secrets::Keep } else { Secrets::Read };
    let build = if args.no_build { Build::No } else { Build::Yes };
    let source = SettingsFile::read(&url.text, secrets, context)?;
    let mut project = match &args.file {
        Some(file) => Project::of_file(file, args.job_type.clone(), build, &source, context)?,
        None => Project::whole(build, &source, context)?,
    };
    if args.file.is_none() {
        note_other_types(&project, &deployed);
    }

    let released = context.call(Access::Write, async |client| {
        if !project.has_settings {
            keep_settings(client, &mut project, &deployed).await?;
        }
        release(client, project, args.dry_run).await.map_err(|error| {
            if Refusal::behind(&error).is_some() { error.context("nothing was deployed") } else { error }
        })
    })?;
    release::print(&released, args.dry_run, context.format())?;
    Ok(Code::Ok)
}

/// Sends the release without code, and then with the code that the daemon lacks, if there is any.
async fn release(client: &Client, project: Project, is_dry_run: bool) -> anyhow::Result<Released> {
    let Project { mut release, code, .. } = project;
    loop {
        let error = match send(client, &release, is_dry_run).await {
            Err(error) => error,
            released => return released,
        };
        let missing = Refusal::behind(&error).into_iter().flat_map(|refusal| &refusal.missing_code);
        let files: Vec<String> =
            missing.filter_map(|digest| code.get(digest)).map(|file| STANDARD.encode(file)).collect();
        if files.is_empty() || files.iter().any(|file| release.code.contains(file)) {
            return Err(error);
        }
        release.code.extend(files);
    }
}

async fn send(client: &Client, release: &ReleaseFields, is_dry_run: bool) -> anyhow::Result<Released> {
    client.send(Call::post("/v1/releases").query("dry_run", is_dry_run).json(release)?.loading()).await
}

/// Gives each type that is `deployed` the settings that it has, because a request without them would reset them.
async fn keep_settings(client: &Client, project: &mut Project, deployed: &BTreeSet<String>) -> anyhow::Result<()> {
    for (name, fields) in project.release.types.iter_mut().filter(|(name, _)| deployed.contains(*name)) {
        let newest: DeploymentObject = client.send(Call::get(format!("/v1/types/{name}"))).await?;
        fields.settings = newest.settings.as_ref().map(to_raw_value).transpose()?;
        print_stderr(format!("there is no jobq.toml here, so {name} keeps its settings"));
    }
    Ok(())
}

/// Names the types that stay as they are after the whole project is deployed.
fn note_other_types(project: &Project, deployed: &BTreeSet<String>) {
    let others: Vec<&str> =
        deployed.iter().map(String::as_str).filter(|name| !project.release.types.contains_key(*name)).collect();
    if !others.is_empty() {
        let listed = others[..others.len().min(LISTED_TYPES)].join(", ");
        let more = if others.len() > LISTED_TYPES { ", …" } else { "" };
        print_stderr(format!(
            "note: these types aren't in this project, and stay deployed with their schedules until `jobq deployment \
             delete`: {listed}{more}"
        ));
    }
}
