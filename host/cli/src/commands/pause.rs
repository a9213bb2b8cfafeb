//! `jobq pause`: stops daemons from claiming a type's jobs until it is resumed.

use std::time::Duration;

use jobq_daemon::api::fleet::pauses::{PauseObject, check_reason, describe, require_known_to_pause};
use jobq_daemon::api::jobs::authorize::owners;
use jobq_queue::{JobType, OpenMode, PauseScope, WriteContext};

use crate::args::parse;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Daemons stop claiming jobs of the type until you run `jobq resume`. Running
attempts finish normally, and you can still enqueue jobs. The pause applies to
every daemon and survives restarts.

Examples:
  jobq pause send_email --reason \"the mail server is down\"
  jobq pause send_email --for 2h
  jobq pause --all";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    which: Selector,
    /// Resume automatically after this long, such as `30m` or `2h`
    #[arg(long = "for", value_name = "DURATION", value_parser = length)]
    length: Option<Duration>,
    /// The reason for the pause, which is shown in `jobq status` and the dashboard
    #[arg(long, value_name = "TEXT", value_parser = check_reason)]
    reason: Option<String>,
}

/// What to pause or to resume.
#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
pub(crate) struct Selector {
    /// The job type
    #[arg(value_name = "TYPE", value_parser = JobType::parse)]
    job_type: Option<JobType>,
    /// Apply to the whole queue, including job types that are added later
    #[arg(long)]
    all: bool,
}

impl Selector {
    pub(crate) fn scope(&self) -> PauseScope {
        self.job_type.clone().map_or(PauseScope::AllTypes, PauseScope::Type)
    }
}

pub(crate) fn run(args: Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings()?;
    context.read_tenants(&settings);
    let store = context.open(&settings, OpenMode::Existing)?;
    let scope = args.which.scope();
    let write = WriteContext::local().requiring(owners([scope.as_str()], &settings));
    context.block_on(async {
        if let PauseScope::Type(job_type) = &scope {
            require_known_to_pause(job_type, None, &settings, &*store).await?;
        }
        let pause = store.pause(&write, scope.clone(), args.length, args.reason).await?;
        let is_unchanged = args.length.is_some_and(|length| pause.until != Some(pause.since.after(length)));
        let now = if is_unchanged { store.now() } else { pause.since };
        output::one(context.format(), &PauseObject::of(&scope, &pause), || describe(&scope.to_string(), &pause, now))?;
        if is_unchanged {
            output::print_stderr(
                "an earlier pause lasts longer and stays in effect; to shorten it, run `jobq resume` first",
            );
        }
        Ok(Code::Ok)
    })
}

fn length(text: &str) -> Result<Duration, Failure> {
    match parse::duration(text)? {
        Duration::ZERO => {
            Err(Failure::usage(format!("`{text}` is too short: omit `--for` to pause until `jobq resume`")))
        }
        length if length > parse::MAX_DELAY => {
            Err(Failure::usage(format!("`{text}` is too long: expected at most 1000 years")))
        }
        length => Ok(length),
    }
}
