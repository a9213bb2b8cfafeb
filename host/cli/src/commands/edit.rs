//! `jobq edit`: updates a waiting job.

use jobq_daemon::api::addition::Addition;
use jobq_daemon::api::jobs::edit::EditFields;
use jobq_daemon::api::jobs::job;
use jobq_daemon::api::jobs::lookup::{job_id, no_such_job};
use jobq_queue::{Id, OpenMode, Priority, WriteContext};

use crate::args::input::read_payload;
use crate::args::parse;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output;
use crate::print::output::{Format, print_stderr};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
You can only edit pending and failed jobs. `jobq show ID` lists each change and
who made it.

Examples:
  jobq edit 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10 --in 2h
  jobq edit ID --priority 10 --max-attempts 8
  jobq edit ID --payload @corrected.json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job's id, or a unique prefix of it
    #[arg(value_parser = Id::parse)]
    id: Id,
    /// Reschedule the job for this time, in the same formats as `jobq enqueue --at`
    #[arg(long, value_name = "TIME", conflicts_with = "delay")]
    at: Option<String>,
    /// Reschedule the job for this long from now, such as `2h`. Use `0s` to make it due now
    #[arg(long = "in", value_name = "DURATION")]
    delay: Option<String>,
    /// The new priority, from -32768 to 32767. Higher priorities run first
    #[arg(long, value_name = "N", value_parser = parse::priority, allow_negative_numbers = true)]
    priority: Option<Priority>,
    /// The new payload: JSON text, `@FILE`, or `-` for standard input. Completed steps keep their results
    #[arg(long, value_name = "JSON")]
    payload: Option<String>,
    /// The new maximum number of attempts. The job always gets at least one more
    #[arg(long, value_name = "N", value_parser = parse::positive::<std::num::NonZeroU32>)]
    max_attempts: Option<std::num::NonZeroU32>,
    /// The new time limit for each attempt
    #[arg(long, value_name = "DURATION")]
    timeout: Option<String>,
    /// Move the job to this group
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
    let settings = context.settings_of_types()?;
    context.read_tenants(&settings);
    let store = context.open(&settings, OpenMode::Existing)?;
    let payload = args.payload.as_ref().map(|text| read_payload(text, settings.queue.max_payload)).transpose()?;
    context.block_on(async {
        let id = job_id(&*store, &args.id).await?;
        let addition = Addition::to_job(&*store, &id, payload.as_ref().map_or(0, String::len)).await?;
        let write = addition.admit(&*store, WriteContext::local(), &settings).await?;
        args.fields().apply(&*store, &write, &id, payload, &settings).await?;
        if context.format() == Format::Table {
            print_stderr(format!("edited job {id}"));
        } else {
            let job = store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
            output::one(context.format(), &job::Job::new(&job, store.now()), String::new)?;
        }
        Ok(Code::Ok)
    })
}
