//! `plugin run --steps FILE`: the steps of one job in a JSON file.

use std::io;
use std::path::Path;

use jobq_config::TextFile;
use jobq_queue::Id;
use jobq_sandbox::{MemoryStep, MemorySteps, StepFailure};
use parking_lot::Mutex;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

use super::local_job::LocalJob;
use crate::exit::Failure;

/// The maximum size of the file. A job's steps have at most 16 MiB, which JSON escapes can make six times as large.
const MAX_BYTES: usize = 128 << 20;

/// The content of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    /// The id of the job, the same in every attempt.
    job: String,
    /// The number of the latest attempt.
    attempts: u32,
    /// The job's steps, in the order in which they first began.
    steps: Vec<Step>,
    /// The ids of the jobs that the steps have enqueued, which later attempts may wait for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    children: Vec<String>,
}

/// A durable step. Once it has finished, exactly one of `value`, `text` and `hex` holds its result.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    name: String,
    /// The step that contains this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    parent: Option<String>,
    /// Whether this is a sleep, or a wait for a signal or for jobs.
    #[serde(default, skip_serializing_if = "is_default")]
    is_wait: bool,
    /// How many tries have begun.
    begun: u32,
    /// How many tries have failed.
    #[serde(default, skip_serializing_if = "is_default")]
    failures: u32,
    /// A result that is JSON, kept byte for byte.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    value: Option<Box<RawValue>>,
    /// A result that is text, but not JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// A result that isn't valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "hexadecimal")]
    hex: Option<Vec<u8>>,
    /// The failure, once it is final.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failure: Option<StepFailure>,
    /// The place of the outcome in the order in which the handler received outcomes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    turn: Option<u32>,
    /// When a sleep ends, in milliseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    wake_up_ms: Option<u64>,
    /// The step's changes to files that don't outlast an attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    file_changes: Option<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Deserialises `null` as `Some`, because a step's result can be `null`.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::<RawValue>::deserialize(deserializer).map(Some)
}

mod hexadecimal {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &Option<Vec<u8>>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode(bytes.as_deref().unwrap_or_default()))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<u8>>, D::Error> {
        let text = String::deserialize(deserializer)?;
        hex::decode(text).map(Some).map_err(D::Error::custom)
    }
}

impl From<MemoryStep> for Step {
    fn from(
        MemoryStep { name, parent, is_wait, begun, failures, value, failure, turn, wake_up_ms, file_changes }: MemoryStep,
    ) -> Self {
        let mut step =
            Self { name, parent, is_wait, begun, failures, failure, turn, wake_up_ms, file_changes, ..Self::default() };
        if let Some(value) = value {
            step.store(value);
        }
        step
    }
}

impl From<&Step> for MemoryStep {
    fn from(step: &Step) -> Self {
        Self {
            name: step.name.clone(),
            parent: step.parent.clone(),
            is_wait: step.is_wait,
            begun: step.begun,
            failures: step.failures,
            value: step.stored(),
            failure: step.failure.clone(),
            turn: step.turn,
            wake_up_ms: step.wake_up_ms,
            file_changes: step.file_changes.clone(),
        }
    }
}

impl Step {
    fn stored(&self) -> Option<Vec<u8>> {
        if let Some(json) = &self.value {
            Some(json.get().as_bytes().to_vec())
        } else if let Some(text) = &self.text {
            Some(text.as_bytes().to_vec())
        } else {
            self.hex.clone()
        }
    }

    fn store(&mut self, value: Vec<u8>) {
        match String::from_utf8(value) {
            Ok(text) => match serde_json::from_str::<&RawValue>(&text) {
                // JSON with whitespace around it is stored as text, because `RawValue` would drop the whitespace.
                Ok(json) if json.get().len() == text.len() => self.value = Some(json.to_owned()),
                _ => self.text = Some(text),
            },
            Err(error) => self.hex = Some(error.into_bytes()),
        }
    }
}

/// Turns `new` into the next attempt of the job in the file. If there is no file yet, `new` will be stored in it.
///
/// # Errors
/// Fails if the file can't be read, or isn't a steps file.
pub(super) fn resume(path: &Path, new: LocalJob) -> Result<LocalJob, Failure> {
    let job = LocalJob { steps_file: Some(path.to_owned()), ..new };
    let shown = path.display();
    let text = match TextFile::read(path, MAX_BYTES).and_then(TextFile::into_text) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(job),
        Err(error) => return Err(Failure::usage(format!("cannot read `{shown}`: {error}"))),
    };
    let document: Document = serde_json::from_str(&text).map_err(|error| {
        Failure::usage(format!("`{shown}` is not a valid steps file: {error}"))
            .hint("delete it to start over; `jobq plugin run --steps` creates it")
    })?;
    let mut steps: Vec<MemoryStep> = document.steps.iter().map(MemoryStep::from).collect();
    reopen_last_failure(&mut steps);
    Ok(LocalJob {
        id: document.job,
        attempt: document.attempts.saturating_add(1),
        steps: MemorySteps::new(steps),
        children: Mutex::new(document.children.iter().map(|id| Id::stored(id)).collect()),
        ..job
    })
}

/// If the step that began last has a final failure, reopens it and its enclosing steps, as a manual retry would.
fn reopen_last_failure(steps: &mut [MemoryStep]) {
    let mut next = steps.last().map(|step| step.name.clone());
    for step in steps.iter_mut().rev() {
        if next.as_ref() == Some(&step.name) && step.failure.is_some() {
            step.reopen();
            next = step.parent.clone();
        }
    }
}

/// Writes `job` to its steps file, if it has one.
pub(super) fn save(job: &LocalJob) -> Result<(), String> {
    let Some(path) = &job.steps_file else { return Ok(()) };
    let document = Document {
        job: job.id.clone(),
        attempts: job.attempt,
        steps: job.steps.steps().into_iter().map(Step::from).collect(),
        children: job.children.lock().iter().map(ToString::to_string).collect(),
    };
    write(path, &document).map_err(|error| format!("cannot write `{}`: {error}", path.display()))
}

/// Replaces the file atomically.
fn write(path: &Path, document: &Document) -> io::Result<()> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    serde_json::to_writer_pretty(&mut file, document)?;
    io::Write::write_all(&mut file, b"\n")?;
    file.persist(path).map_err(|error| error.error)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use jobq_queue::Payload;
    use jobq_sandbox::{StepState, Steps};

    use super::*;

    #[tokio::test]
    async fn every_value_comes_back_byte_for_byte() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("steps.json");
        let values: [&[u8]; 9] =
            [b"null", b"{\"a\": 1.0}", b" 1 ", b"", b"plain", b"\"\xc3\xa9\"", b"\xff\0", b"1e400", b"[1,\n 2]"];
        let payload = Payload::parse("{}".to_owned(), 2).unwrap();
        let job = resume(&path, LocalJob::new(&payload, 1)).unwrap();
        for (number, value) in values.iter().enumerate() {
            job.steps.begin(&number.to_string(), None).await.unwrap();
            job.steps.finish(&number.to_string(), value.to_vec(), None).await.unwrap();
        }
        save(&job).unwrap();
        let again = resume(&path, LocalJob::new(&payload, 1)).unwrap();
        assert_eq!(again.id, job.id);
        for (number, value) in values.iter().enumerate() {
            let started = again.steps.begin(&number.to_string(), None).await.unwrap();
            assert_eq!(started, StepState::Finished(value.to_vec()));
        }
    }
}
