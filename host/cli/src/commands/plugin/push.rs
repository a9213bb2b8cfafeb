//! `jobq plugin push`: stores a plugin in the database, for daemons on every host to fetch.

use std::fs;

use jobq_daemon::PushedFile;
use jobq_daemon::api::fleet::daemons;
use jobq_queue::{Digest, OpenMode};
use jobq_sandbox::plugins::{extension_of, stem};
use serde::Serialize;

use super::plugin_file::{FileArgs, PluginFile};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;
use crate::print::{output, render};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Stores the plugin in the database. Daemons with `plugins.source = \"database\"`
fetch it within seconds and reload it as if its file had changed, so the old
version keeps serving until the new one is ready. A file that can't be loaded is
rejected.

Examples:
  jobq plugin push plugins/hello.ts
  jobq plugin push target/wasm32-wasip2/release/resize.wasm
  jobq plugin push build/handler.wasm --type resize";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    file: FileArgs,
}

#[derive(Debug, Serialize)]
struct Pushed {
    r#type: String,
    digest: String,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let plugin = PluginFile::of(&args.file, context)?;
    let extension = extension_of(&plugin.name());
    let job_type = &plugin.job_type;
    if stem(&format!("{job_type}.{extension}")).is_none() {
        let why = if job_type.as_str().starts_with('.') { "be hidden" } else { "count as a test or as declarations" };
        let failure = Failure::usage(format!("`{job_type}` would never be served: its file would {why}"));
        return Err(failure.hint("choose another type with `--type`").into());
    }

    let version = plugin.load(&plugin.sandbox()?, &plugin.cache()).map_err(|error| plugin.load_failure(&error))?;
    let content = fs::read(&plugin.file)?;
    let digest = Digest::of(&content);
    anyhow::ensure!(version.digest() == digest.0, "`{}` changed during the push; try again", plugin.file.display());

    let content = PushedFile { extension, bytes: &content }.encode();
    let store = context.open(&plugin.settings, OpenMode::Create)?;
    let running = context.block_on(async {
        store.push_plugin(plugin.job_type.clone(), digest, content).await?;
        Ok(daemons::running(&*store).await?)
    })?;

    let pushed = Pushed { r#type: plugin.job_type.to_string(), digest: digest.to_string() };
    output::one(context.format(), &pushed, || {
        format!("pushed {} as `{}`", render::short_digest(&pushed.digest), pushed.r#type)
    })?;
    if !plugin.settings.plugins.fetches {
        print_stderr(
            "note: only daemons with `source = \"database\"` in [plugins] fetch it; here, the setting is \"directory\""
                .to_owned(),
        );
    } else if running.is_empty() {
        print_stderr(format!("note: {}", daemons::describe(&running)));
    }
    Ok(Code::Ok)
}
