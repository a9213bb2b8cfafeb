//! `jobq deploy`: sends handlers, with their settings and secrets, to a running daemon.

mod build;
mod left_out;
mod plan;
mod project;

use std::path::PathBuf;

use anyhow::Context as _;

use self::build::Build;
use self::plan::Step;
use self::project::{Project, Secrets};
use crate::client::Client;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output::{self, Format, print_stderr};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Deploys to the daemon at JOBQ_URL, with the token in JOBQ_TOKEN, which needs the
role `deploy`. The daemon stores each deployment in the database, from where it
reaches every other daemon.

Without FILE, deploys the whole project: every handler in the plugin directory,
after building those in jobs/, and every schedule. Types and schedules that the
project no longer has are left alone. External types aren't deployed, and the
command fails while a sandboxed version of one still is.

A type's settings come from `[defaults]` and `[jobs.NAME]` in jobq.toml, and its
secrets are read on this machine. A type without a `secrets` key keeps the
secrets that it has. Without a jobq.toml, every type keeps its settings too.

The daemon checks every handler and schedule before the first is deployed, and
the command prints what will change.

Examples:
  jobq deploy --dry-run
  jobq deploy
  jobq deploy plugins/hello.ts
  jobq deploy build/handler.wasm --type acme.resize";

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
    let remote = Client::remote(context.remote()?.context("no URL")?);
    left_out::warn_about_overrides();
    let secrets = if args.keep_secrets { Secrets::Keep } else { Secrets::Read };
    let build = if args.no_build { Build::No } else { Build::Yes };
    let mut project = match &args.file {
        Some(file) => Project::of_file(file, args.job_type.clone(), build, secrets, context)?,
        None => Project::whole(build, secrets, context)?,
    };

    context.block_on(async {
        let replaced = plan::deployed_digests(&remote).await?;
        if args.file.is_none() {
            left_out::check_external_types(&project, &replaced)?;
            left_out::note_unreplaced_code(&project, &replaced);
        }
        plan::complete_requests(&mut project, &replaced, &remote).await?;
        let mut steps = plan::make(&project, replaced, &remote).await?;
        if context.format() == Format::Table {
            output::print(&steps.iter().map(Step::describe).collect::<Vec<_>>().join("\n"))?;
        }

        if args.dry_run {
            print_stderr("this was a dry run; nothing has changed");
        } else {
            for step in &mut steps {
                step.apply(&remote).await?;
            }
        }
        if context.format() != Format::Table {
            output::many(context.format(), &steps, String::new)?;
        }
        Ok(Code::Ok)
    })
}
