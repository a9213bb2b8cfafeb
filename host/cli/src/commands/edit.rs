//! `jobq edit`: updates a waiting job.

use hyper::Method;
use jobq_daemon::api::jobs::edit::EditFields;
use jobq_daemon::api::jobs::job::{Job, JobDetails};
use jobq_daemon::api::jobs::step::StepState;
use jobq_queue::{Id, Payload, Priority};

use crate::args::input::read_json_payload;
use crate::args::parse;
use crate::client::{Call, job_path};
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, Format, print_stderr};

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
    #[arg(long, value_name = "TIME", value_parser = parse::time, conflicts_with = "delay")]
    at: Option<String>,
    /// Reschedule the job for this long from now, such as `2h`. Use `0s` to make it due now
    #[arg(long = "in", value_name = "DURATION")]
    delay: Option<String>,
    /// The new priority, from -32768 to 32767. Higher priorities run first
    #[arg(long, value_name = "N", value_parser = parse::priority, allow_negative_numbers = true)]
    priority: Option<Priority>,
    /// The new payload: JSON text, `@FILE`, or `-` for standard input. Completed steps keep their results, but signals are deleted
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

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let fields = EditFields {
        at: args.at.clone(),
        r#in: args.delay.clone(),
        priority: args.priority,
        payload: args.payload.as_deref().map(|payload| read_json_payload(payload, context)).transpose()?,
        max_attempts: args.max_attempts,
        timeout: args.timeout.clone(),
        group: args.group.clone(),
    };
    let call = Call::new(Method::PATCH, job_path(args.id.as_str())).json(&fields)?;
    // A token that may not read jobs doesn't get the job back.
    let (before, job): (Option<JobDetails>, Option<Job>) = context.call(Access::WriteByType, async |client| {
        let show = Call::get(job_path(args.id.as_str()));
        let before = if args.payload.is_some() { client.send(show).await.ok() } else { None };
        Ok((before, client.send(call).await?))
    })?;
    if let Some((before, job)) = before.zip(job.as_ref())
        && Payload::parse(job.payload.clone(), usize::MAX).is_ok_and(|new| !new.is_same(&before.job.payload))
    {
        note_effects_of_new_payload(&before);
    }

    if context.format() == Format::Table {
        print_stderr(format!("edited job {}", job.as_ref().map_or(args.id.as_str(), |job| &job.summary.id)));
    } else {
        output::one(context.format(), &job, String::new)?;
    }
    Ok(Code::Ok)
}

fn note_effects_of_new_payload(before: &JobDetails) {
    for signal in &before.signals {
        print_stderr(format!(
            "note: deleted the signal `{}`, which was for the old payload",
            output::cell(&signal.name, 128)
        ));
    }
    if let Some(step) = before.steps.iter().rfind(|step| step.state == StepState::Finished) {
        print_stderr(format!(
            "note: the steps up to `{}` keep what they computed from the old payload; to start over, cancel the job, and \
             retry it with `--fresh`",
            output::cell(&step.name, 128)
        ));
    }
}
