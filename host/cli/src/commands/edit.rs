//! `jobq edit`: updates a waiting job.

use jobq_daemon::api::jobs::edit::EditFields;
use jobq_daemon::api::jobs::job;
use jobq_daemon::api::jobs::lookup::{job_id, no_such_job};
use jobq_queue::{Id, OpenMode, Priority};

use crate::args::input::read_payload;
use crate::args::parse;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output;
use crate::print::output::{Format, print_stderr};

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
Only pending and failed jobs can be edited. `jobq show ID` lists who has changed what.

Examples:
  jobq edit 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10 --in 2h
  jobq edit ID --priority 10 --max-attempts 8
  jobq edit ID --payload @corrected.json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The id of the job, or its beginning where no other id has the same
    #[arg(value_parser = Id::parse)]
    id: Id,
    /// Not before this instant: RFC 3339, a local time such as "2026-12-01 03:00", or one with a zone in brackets
    #[arg(long, value_name = "TIME", conflicts_with = "delay")]
    at: Option<String>,
    /// Not before this much time has passed from now, such as 10s or 2h; 0s is now
    #[arg(long = "in", value_name = "DURATION")]
    delay: Option<String>,
    /// Higher runs first, -32768 to 32767
    #[arg(long, value_name = "N", value_parser = parse::priority, allow_negative_numbers = true)]
    priority: Option<Priority>,
    /// JSON text, @FILE, or - for standard input. Steps that are finished keep their results
    #[arg(long, value_name = "JSON")]
    payload: Option<String>,
    /// Attempts before the job is dead; it gets another one in any case
    #[arg(long, value_name = "N", value_parser = parse::positive::<std::num::NonZeroU32>)]
    max_attempts: Option<std::num::NonZeroU32>,
    /// Wall clock of one attempt
    #[arg(long, value_name = "DURATION")]
    timeout: Option<String>,
    /// The group whose limits it shares, and which takes turns with others
    #[arg(long)]
    group: Option<String>,
}

impl Args {
    fn fields(&self) -> EditFields {
        EditFields {
            at: self.at.clone(),
            r#in: self.delay.clone(),
            priority: self.priority,
            payload: None,
            max_attempts: self.max_attempts,
            timeout: self.timeout.clone(),
            group: self.group.clone(),
        }
    }
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings()?;
    let store = context.open(&settings, OpenMode::Existing)?;
    let payload = args.payload.as_ref().map(|text| read_payload(text, settings.queue.max_payload)).transpose()?;
    context.block_on(async {
        let id = job_id(&*store, &args.id).await?;
        args.fields().apply(&*store, &id, payload, &settings).await?;
        if context.format() == Format::Table {
            print_stderr(format!("job {id} is edited"));
        } else {
            let job = store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
            output::one(context.format(), &job::Job::from(&job), String::new)?;
        }
        Ok(Code::Ok)
    })
}
