//! `jobq pause`: stops daemons from claiming a type's jobs until it is resumed.

use std::time::Duration;

use jobq_daemon::api::fleet::pauses::{PauseObject, PauseOptions, check_reason};
use jobq_daemon::api::format::instant::Instant;
use jobq_queue::{JobType, PauseScope};

use crate::args::parse;
use crate::client::{Call, segment};
use crate::context::{Access, Context};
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

    /// Returns the request for `action`, which is `pause` or `resume`.
    pub(crate) fn call(&self, action: &str) -> Call {
        Call::post(format!("/v1/types/{}/{action}", segment(self.job_type.as_ref().map_or("*", JobType::as_str))))
    }
}

pub(crate) fn run(args: Args, context: &Context) -> anyhow::Result<Code> {
    let for_ms = args.length.map(|length| length.as_millis() as u64);
    let call = args.which.call("pause").json(&PauseOptions { reason: args.reason, for_ms })?;
    context.call(Access::Write, async |client| {
        let pause: PauseObject = client.send(call).await?;
        let since = pause.paused_at.0;
        let is_unchanged = args.length.is_some_and(|length| pause.resume_at != Some(Instant(since.after(length))));
        let now = if is_unchanged { client.now() } else { since };
        output::one(context.format(), &pause, || pause.describe(now))?;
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
