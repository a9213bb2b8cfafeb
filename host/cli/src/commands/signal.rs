//! `jobq signal`: sends a signal to a job.

use jobq_daemon::api::jobs::signal::{NewSignal, SentSignal};
use jobq_queue::{Id, JobType, Key, Recipient};

use crate::args::input::{read_signal, to_json};
use crate::client::Call;
use crate::context::{Access, Context};
use crate::exit::{Code, Failure};
use crate::print::output::{self, Format, cell, print_stderr};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
The signal is stored with the job, so you can send it before the handler starts
waiting. Sending it again with the same value changes nothing and exits with 0.

Exits with 3 if the job doesn't exist. Exits with 4 if the job has finished, has
the signal with another value or has too many signals, or its wait has timed out.

Examples:
  jobq signal 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10 approved '{\"by\": \"finance\"}'
  jobq signal --type checkout --key order-42 paid @payment.json";

/// The usage lines in `--help`: one for an id and one for a unique key.
pub(crate) const USAGE: &str =
    "jobq signal <ID> <NAME> [JSON]\n       jobq signal --type <TYPE> --key <KEY> <NAME> [JSON]";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    // clap assigns positional arguments from the left. With `--key`, `id` therefore holds the signal's name, and
    // `name` holds its value.
    /// The job's id, or a unique prefix of it. Omit it when you use `--key`
    id: Option<String>,
    /// The name of the signal
    name: Option<String>,
    /// The signal's value: JSON text, `@FILE`, or `-` for standard input [default: null]
    #[arg(value_name = "JSON")]
    value: Option<String>,
    /// The type of the job that holds `--key`
    #[arg(long = "type", value_name = "TYPE", value_parser = JobType::parse, requires = "key")]
    job_type: Option<JobType>,
    /// Send the signal to the unfinished job that holds this unique key
    #[arg(long, value_parser = Key::parse, requires = "job_type")]
    key: Option<Key>,
}

impl Args {
    /// Interprets the positional arguments as the recipient, the signal's name and its value. With `--key`, they don't
    /// include an id.
    fn parts(&self) -> Result<(Recipient, &str, Option<&str>), Failure> {
        let words = [&self.id, &self.name, &self.value].map(Option::as_deref);
        if let Some(job_type) = &self.job_type
            && let Some(key) = &self.key
        {
            let [Some(name), value, None] = words else {
                return Err(Failure::usage("expected NAME [JSON] with `--key`, and no id"));
            };
            return Ok((Recipient::Key(job_type.clone(), key.clone()), name, value));
        }

        let [Some(id), Some(name), value] = words else {
            return Err(Failure::usage("expected the id of a job and the name of a signal")
                .hint("write `jobq signal ID NAME [JSON]`, or address the job with `--type` and `--key`"));
        };
        let id = Id::parse(id).map_err(|error| Failure::usage(error.to_string()))?;
        Ok((Recipient::Id(id), name, value))
    }
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let (recipient, name, value) = args.parts()?;
    let signal = read_signal(name, value)?;
    let value = Some(to_json(signal.value().to_owned())?);
    let mut fields = NewSignal { id: None, r#type: None, key: None, name: signal.name().to_owned(), value };
    match recipient {
        Recipient::Id(id) => fields.id = Some(id.to_string()),
        Recipient::Key(job_type, key) => {
            fields.r#type = Some(job_type.to_string());
            fields.key = Some(key.as_str().to_owned());
        }
    }
    let call = Call::post("/v1/signals").json(&fields)?;
    let sent: SentSignal = context.call(Access::Write, async |client| client.send(call).await)?;
    match context.format() {
        Format::Table => print_stderr(describe(&sent)),
        format => output::one(format, &sent, String::new)?,
    }
    Ok(Code::Ok)
}

fn describe(SentSignal { id, name, duplicate }: &SentSignal) -> String {
    let id = cell(id, 255);
    let name = cell(name, 128);
    if *duplicate {
        format!("duplicate: job {id} already has the signal `{name}` with this value")
    } else {
        format!("sent the signal `{name}` to job {id}")
    }
}
