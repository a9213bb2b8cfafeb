//! `plugin run --steps FILE`: the steps of one job in a JSON file, and simulated crashes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use async_trait::async_trait;
use jobq_queue::Id;
use jobq_sandbox::{
    MemoryStep, MemorySteps, StartedStep, StepError, StepFailure, StepOrder, Steps, Wait, WaitMode, Waited,
};
use parking_lot::Mutex;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use tokio::sync::Notify;

use crate::exit::Failure;

/// A file of steps, read and written like the steps table of a queue.
pub(super) struct StepsFile {
    path: PathBuf,
    document: Mutex<Document>,
    /// The steps, which are copied to the document whenever it is saved.
    steps: MemorySteps,
    crash: Option<Crash>,
    crashed: Notify,
    has_crashed: Mutex<bool>,
}

/// The point at which to end the attempt, as if its process had been killed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Crash {
    /// After the code of this step has run, but before its result is stored.
    AfterEffect(String),
    /// After the result of this step is stored.
    AfterFinish(String),
}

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
    /// How many attempts have begun this step.
    begun: u32,
    /// A result that is JSON, kept byte for byte.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    value: Option<Box<RawValue>>,
    /// A result that is text, but not JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// A result that isn't valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "hexadecimal")]
    hex: Option<Vec<u8>>,
    /// Why the step failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failure: Option<StepFailure>,
    /// The step with which the handler went on after the failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    caught_by: Option<String>,
    /// The place of the outcome in the order in which the handler received outcomes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    turn: Option<u32>,
    /// When a sleep ends, in milliseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    wake_up_ms: Option<u64>,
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
    fn from(MemoryStep { name, begun, value, failure, caught_by, turn, wake_up_ms }: MemoryStep) -> Self {
        let mut step = Self { name, begun, failure, caught_by, turn, wake_up_ms, ..Self::default() };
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
            begun: step.begun,
            value: step.stored(),
            failure: step.failure.clone(),
            caught_by: step.caught_by.clone(),
            turn: step.turn,
            wake_up_ms: step.wake_up_ms,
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

impl StepsFile {
    /// Reads the file. If it doesn't exist, starts a new job, which is saved on the first write.
    ///
    /// # Errors
    /// Fails if the file can't be read, or isn't a steps file.
    pub(super) fn open(path: &Path, crash: Option<Crash>) -> Result<Self, Failure> {
        let shown = path.display();
        let document: Document = match fs::read_to_string(path) {
            Ok(text) => serde_json::from_str(&text).map_err(|error| {
                Failure::usage(format!("`{shown}` is not a valid steps file: {error}"))
                    .hint("delete it to start over; `jobq plugin run --steps` creates it")
            })?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Document { job: Id::generate().to_string(), attempts: 0, steps: Vec::new(), children: Vec::new() }
            }
            Err(error) => return Err(Failure::usage(format!("cannot read `{shown}`: {error}"))),
        };
        let steps = MemorySteps::new(document.steps.iter().map(MemoryStep::from).collect());
        let document = Mutex::new(document);
        let crashed = Notify::new();
        let has_crashed = Mutex::new(false);
        Ok(Self { path: path.to_owned(), document, steps, crash, crashed, has_crashed })
    }

    pub(super) fn job(&self) -> String {
        self.document.lock().job.clone()
    }

    /// The jobs that the steps of earlier attempts have enqueued.
    pub(super) fn children(&self) -> BTreeSet<Id> {
        self.document.lock().children.iter().map(|id| Id::stored(id)).collect()
    }

    /// Adds the follow-up jobs of a step that is about to finish. This doesn't save the file: their ids are saved
    /// together with the step's result.
    pub(super) fn add_children(&self, ids: impl Iterator<Item = Id>) {
        self.document.lock().children.extend(ids.map(|id| id.to_string()));
    }

    pub(super) fn next_attempt(&self) -> u32 {
        self.document.lock().attempts.saturating_add(1)
    }

    /// Records in the file that attempt `number` has started.
    ///
    /// # Errors
    /// Fails if the file can't be written.
    pub(super) fn start(&self, number: u32) -> Result<(), Failure> {
        let mut document = self.document.lock();
        document.attempts = number;
        self.write(&document).map_err(Failure::usage)
    }

    pub(super) async fn wait_for_crash(&self) {
        self.crashed.notified().await;
    }

    /// Describes the simulated crash, if it happened.
    pub(super) fn crash_message(&self) -> Option<String> {
        if !*self.has_crashed.lock() {
            return None;
        }
        Some(match self.crash.as_ref()? {
            Crash::AfterEffect(step) => {
                format!("crashed after the effect of step `{step}`, before its result was stored")
            }
            Crash::AfterFinish(step) => format!("crashed after the result of step `{step}` was stored"),
        })
    }

    /// Returns the name of the step at which a crash was requested, if that crash hasn't happened.
    pub(super) fn missed_crash(&self) -> Option<&str> {
        let (Crash::AfterEffect(step) | Crash::AfterFinish(step)) = self.crash.as_ref()?;
        if *self.has_crashed.lock() { None } else { Some(step) }
    }

    /// Signals the simulated crash and never returns, so that the guest gets no further before it is stopped.
    async fn crash(&self) {
        *self.has_crashed.lock() = true;
        self.crashed.notify_one();
        std::future::pending().await
    }

    /// Replaces the file atomically.
    fn write(&self, document: &Document) -> Result<(), String> {
        let directory = self.path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let write = || {
            let mut file = tempfile::NamedTempFile::new_in(directory)?;
            serde_json::to_writer_pretty(&mut file, document)?;
            io::Write::write_all(&mut file, b"\n")?;
            file.persist(&self.path).map_err(|error| error.error)?;
            Ok::<(), io::Error>(())
        };
        write().map_err(|error| format!("cannot write `{}`: {error}", self.path.display()))
    }

    fn save(&self) -> Result<(), StepError> {
        let mut document = self.document.lock();
        document.steps = self.steps.steps().into_iter().map(Step::from).collect();
        self.write(&document).map_err(StepError::Invalid)
    }

    /// Saves the file after `end` has stored the outcome of the step `name`, and crashes where that was requested.
    async fn end_step(&self, name: &str, end: impl Future<Output = Result<(), StepError>>) -> Result<(), StepError> {
        if self.crash == Some(Crash::AfterEffect(name.to_owned())) {
            self.crash().await;
        }
        end.await?;
        self.save()?;
        if self.crash == Some(Crash::AfterFinish(name.to_owned())) {
            self.crash().await;
        }
        Ok(())
    }
}

#[async_trait]
impl Steps for StepsFile {
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError> {
        let started = self.steps.begin(name).await?;
        if started.value.is_none() && started.failure.is_none() {
            self.save()?;
        }
        Ok(started)
    }

    async fn finish(&self, name: &str, value: Vec<u8>, order: StepOrder) -> Result<(), StepError> {
        self.end_step(name, self.steps.finish(name, value, order)).await
    }

    async fn fail(&self, name: &str, failure: StepFailure, order: StepOrder) -> Result<(), StepError> {
        self.end_step(name, self.steps.fail(name, failure, order)).await
    }

    async fn retry(&self, name: &str) -> Result<(), StepError> {
        self.steps.retry(name).await?;
        self.save()
    }

    async fn history(&self) -> Result<Vec<String>, StepError> {
        self.steps.history().await
    }

    async fn forget(&self, name: &str) -> Result<(), StepError> {
        self.steps.forget(name).await?;
        self.save()
    }

    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError> {
        let waited = self.steps.wait(waits, mode).await?;
        self.save()?;
        Ok(waited)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn every_value_comes_back_byte_for_byte() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("steps.json");
        let values: [&[u8]; 9] =
            [b"null", b"{\"a\": 1.0}", b" 1 ", b"", b"plain", b"\"\xc3\xa9\"", b"\xff\0", b"1e400", b"[1,\n 2]"];
        let file = StepsFile::open(&path, None).unwrap();
        for (number, value) in values.iter().enumerate() {
            file.begin(&number.to_string()).await.unwrap();
            file.finish(&number.to_string(), value.to_vec(), StepOrder::Unordered).await.unwrap();
        }
        let again = StepsFile::open(&path, None).unwrap();
        assert_eq!(again.job(), file.job());
        for (number, value) in values.iter().enumerate() {
            let started = again.begin(&number.to_string()).await.unwrap();
            assert_eq!(started, StartedStep { value: Some(value.to_vec()), ..StartedStep::default() });
        }
    }
}
