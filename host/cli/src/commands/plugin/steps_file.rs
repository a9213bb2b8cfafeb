//! `plugin run --steps FILE`: the steps of one job in a JSON file, and simulated crashes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use async_trait::async_trait;
use jobq_queue::Id;
use jobq_sandbox::{StartedStep, StepError, StepLimits, Steps, WaitFor, Waited};
use parking_lot::Mutex;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;
use tokio::sync::Notify;

use crate::exit::Failure;

/// A file of steps, read and written like the steps table of a queue.
pub(super) struct StepsFile {
    path: PathBuf,
    document: Mutex<Document>,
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
#[derive(Debug, Serialize, Deserialize)]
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
        let document = match fs::read_to_string(path) {
            Ok(text) => serde_json::from_str(&text).map_err(|error| {
                Failure::usage(format!("`{shown}` is not a valid steps file: {error}"))
                    .hint("delete it to start over; `jobq plugin run --steps` creates it")
            })?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Document { job: Id::generate().to_string(), attempts: 0, steps: Vec::new(), children: Vec::new() }
            }
            Err(error) => return Err(Failure::usage(format!("cannot read `{shown}`: {error}"))),
        };
        let document = Mutex::new(document);
        let crashed = Notify::new();
        let has_crashed = Mutex::new(false);
        Ok(Self { path: path.to_owned(), document, crash, crashed, has_crashed })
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

    fn save(&self, document: &Document) -> Result<(), StepError> {
        self.write(document).map_err(StepError::Invalid)
    }
}

impl Document {
    fn find(&mut self, name: &str) -> Option<&mut Step> {
        self.steps.iter_mut().find(|step| step.name == name)
    }

    fn total_bytes(&self) -> usize {
        self.steps.iter().filter_map(|step| step.stored()).map(|value| value.len()).sum()
    }
}

#[async_trait]
impl Steps for StepsFile {
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError> {
        let mut document = self.document.lock();
        let is_full = document.steps.len() >= StepLimits::STEPS;
        let started = match document.find(name) {
            Some(step) => match step.stored() {
                Some(value) => return Ok(StartedStep { value: Some(value), interrupted: 0 }),
                None => {
                    let interrupted = step.begun;
                    step.begun += 1;
                    StartedStep { value: None, interrupted }
                }
            },
            None if is_full => return Err(StepError::TooMany(StepLimits::STEPS as u32)),
            None => {
                document.steps.push(Step { name: name.to_owned(), begun: 1, value: None, text: None, hex: None });
                StartedStep::default()
            }
        };
        self.save(&document)?;
        Ok(started)
    }

    async fn finish(&self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        if self.crash == Some(Crash::AfterEffect(name.to_owned())) {
            self.crash().await;
        }
        self.store(name, value)?;
        if self.crash == Some(Crash::AfterFinish(name.to_owned())) {
            self.crash().await;
        }
        Ok(())
    }

    async fn forget(&self, name: &str) -> Result<(), StepError> {
        let mut document = self.document.lock();
        document.steps.retain(|step| step.name != name);
        self.save(&document)
    }

    /// Returns the outcome that an earlier attempt has stored for this wait. If there is none, suspends the job.
    async fn wait(&self, name: &str, _: &WaitFor) -> Result<Waited, StepError> {
        let stored = self.document.lock().find(name).and_then(|step| step.stored());
        Ok(stored.map_or(Waited::Suspend(Duration::MAX), Waited::Done))
    }
}

impl StepsFile {
    fn store(&self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        let mut document = self.document.lock();
        let total = document.total_bytes();
        let Some(step) = document.find(name) else { return Ok(()) };
        if step.stored().is_some() {
            return Ok(());
        }
        if total + value.len() > StepLimits::TOTAL {
            return Err(StepError::TooLarge(StepLimits::TOTAL as u64));
        }
        step.store(value);
        self.save(&document)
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
            file.finish(&number.to_string(), value.to_vec()).await.unwrap();
        }
        let again = StepsFile::open(&path, None).unwrap();
        assert_eq!(again.job(), file.job());
        for (number, value) in values.iter().enumerate() {
            let started = again.begin(&number.to_string()).await.unwrap();
            assert_eq!(started, StartedStep { value: Some(value.to_vec()), interrupted: 0 });
        }
    }
}
