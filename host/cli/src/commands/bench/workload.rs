//! The flags that choose the handler and the payload to measure.

use std::path::PathBuf;

use jobq_config::{MAX_PAYLOAD, Settings};
use jobq_queue::{JobType, Payload};
use jobq_sandbox::plugins::{self, LoadFileError, extension_of};

use crate::args::input::read_payload;
use crate::bench::{Workload, filler};
use crate::exit::{Code, Failure};

/// The handler and its payload.
#[derive(Debug, clap::Args)]
pub(super) struct WorkloadArgs {
    /// Benchmark this plugin. It runs with the grants of its job type, so its side effects are real [default: a
    /// built-in no-op]
    #[arg(long, value_name = "FILE")]
    plugin: Option<PathBuf>,
    /// The job type whose limits and grants apply to `--plugin` [default: the file name without its extension]
    #[arg(long = "type", value_name = "TYPE", requires = "plugin")]
    job_type: Option<String>,
    /// The payload of each job, as JSON text or `@FILE`
    #[arg(long, value_name = "JSON|@FILE", conflicts_with = "payload_bytes")]
    payload: Option<String>,
    /// The size of the generated payload, if you don't pass `--payload`
    #[arg(long, value_name = "BYTES", default_value_t = 100)]
    payload_bytes: usize,
}

impl WorkloadArgs {
    /// Reads the plugin and the payload.
    ///
    /// # Errors
    /// Fails if a file can't be read, the type's name is invalid, or the payload is too large or isn't JSON.
    pub(super) fn read(&self, settings: &Settings) -> anyhow::Result<Workload> {
        let payload = self.payload(settings)?;
        let Some(path) = &self.plugin else { return Workload::noop(payload) };
        let plugin = plugins::read(path).map_err(|error| match error {
            LoadFileError::Unreadable { source, .. } => {
                Failure::new(Code::NotFound, format!("cannot read the plugin `{}`: {source}", path.display()))
            }
            error => Failure::new(Code::Problems, error.to_string()),
        })?;
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let job_type = JobType::parse(self.job_type.as_deref().unwrap_or(&stem))
            .map_err(|error| Failure::usage(error.to_string()).hint("set it with `--type`"))?;
        let extension = extension_of(&path.to_string_lossy());
        Ok(Workload { job_type, extension, plugin, payload })
    }

    fn payload(&self, settings: &Settings) -> anyhow::Result<Payload> {
        match &self.payload {
            Some(argument) => Ok(read_payload(argument, settings.worker.job_types.max_payload)?),
            None if self.payload_bytes < 2 => Err(Failure::usage("expected a payload of at least 2 bytes").into()),
            None if self.payload_bytes > MAX_PAYLOAD => {
                Err(Failure::usage(format!("expected a payload of at most {MAX_PAYLOAD} bytes")).into())
            }
            None => filler(self.payload_bytes),
        }
    }
}
