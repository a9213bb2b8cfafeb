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

/// Where the attempt ends as if its process had been killed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Crash {
    /// After the effect of this step, before its result is stored.
    AfterEffect(String),
    /// After the result of this step is stored.
    AfterFinish(String),
}

/// What is in the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    /// The id of the job, the same in every attempt.
    job: String,
    /// Attempts so far.
    attempts: u32,
    /// In the order in which they were first begun.
    steps: Vec<Step>,
    /// The ids of the jobs that its steps have enqueued, which later attempts may wait for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    children: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    name: String,
    /// Attempts that began it.
    begun: u32,
    /// Its value if that is JSON, byte for byte.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    value: Option<Box<RawValue>>,
    /// Its value if that is other text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// Its value if that is not text.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "hexadecimal")]
    hex: Option<Vec<u8>>,
}

/// Reads `null` as a value: a step may have stored it.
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
        let json = self.value.as_ref().map(|value| value.get().as_bytes().to_vec());
        json.or_else(|| self.text.clone().map(String::into_bytes)).or_else(|| self.hex.clone())
    }

    fn store(&mut self, value: Vec<u8>) {
        match String::from_utf8(value) {
            Ok(text) => match serde_json::from_str::<&RawValue>(&text) {
                // Space around the value is not part of it in the file.
                Ok(json) if json.get().len() == text.len() => self.value = Some(json.to_owned()),
                _ => self.text = Some(text),
            },
            Err(error) => self.hex = Some(error.into_bytes()),
        }
    }
}

impl StepsFile {
    /// Reads the file. If there is none, it is created with the first step.
    ///
    /// # Errors
    /// When it cannot be read, or is not such a file.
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

    /// The id of the job.
    pub(super) fn job(&self) -> String {
        self.document.lock().job.clone()
    }

    /// The jobs that the steps of earlier attempts have enqueued.
    pub(super) fn children(&self) -> BTreeSet<Id> {
        self.document.lock().children.iter().map(|id| Id::stored(id)).collect()
    }

    /// Adds the jobs of a step that is about to finish. They are written together with its value.
    pub(super) fn add_children(&self, ids: impl Iterator<Item = Id>) {
        self.document.lock().children.extend(ids.map(|id| id.to_string()));
    }

    /// The number of the next attempt.
    pub(super) fn next_attempt(&self) -> u32 {
        self.document.lock().attempts.saturating_add(1)
    }

    /// Notes in the file that attempt `number` starts.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub(super) fn start(&self, number: u32) -> Result<(), Failure> {
        let mut document = self.document.lock();
        document.attempts = number;
        self.write(&document).map_err(Failure::usage)
    }

    /// Waits for the simulated crash.
    pub(super) async fn wait_for_crash(&self) {
        self.crashed.notified().await;
    }

    /// Describes the simulated crash, if it happened.
    pub(super) fn crash_message(&self) -> Option<String> {
        let crash = self.crash.as_ref().filter(|_| *self.has_crashed.lock())?;
        Some(match crash {
            Crash::AfterEffect(step) => {
                format!("crashed after the effect of step `{step}`, before its result was stored")
            }
            Crash::AfterFinish(step) => format!("crashed after the result of step `{step}` was stored"),
        })
    }

    /// Returns the step of a requested crash that never happened.
    pub(super) fn missed_crash(&self) -> Option<&str> {
        let (Crash::AfterEffect(step) | Crash::AfterFinish(step)) = self.crash.as_ref()?;
        (!*self.has_crashed.lock()).then_some(step)
    }

    /// Never returns.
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

    fn change(&self, document: &Document) -> Result<(), StepError> {
        self.write(document).map_err(StepError::Invalid)
    }
}

impl Document {
    fn find(&mut self, name: &str) -> Option<&mut Step> {
        self.steps.iter_mut().find(|step| step.name == name)
    }

    fn total(&self) -> usize {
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
        self.change(&document)?;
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
        self.change(&document)
    }

    /// Only returns an outcome that an earlier attempt has stored.
    async fn wait(&self, name: &str, _: &WaitFor) -> Result<Waited, StepError> {
        let stored = self.document.lock().find(name).and_then(|step| step.stored());
        Ok(stored.map_or(Waited::Suspend(Duration::MAX), Waited::Done))
    }
}

impl StepsFile {
    fn store(&self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        let mut document = self.document.lock();
        let total = document.total();
        let Some(step) = document.find(name) else { return Ok(()) };
        if step.stored().is_some() {
            return Ok(());
        }
        if total + value.len() > StepLimits::TOTAL {
            return Err(StepError::TooLarge(StepLimits::TOTAL as u64));
        }
        step.store(value);
        self.change(&document)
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
