//! Follow-up jobs, enqueued when their step finishes or this attempt completes.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::host::Host;
use crate::json::ToJson;

/// A follow-up job. It is enqueued when its step finishes or, outside steps, when this attempt completes.
///
/// Fields that are `None` take the defaults of the job's type.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FollowUp {
    /// Its type, which must be listed in `enqueue` under the handler's own type in jobq.toml.
    pub job_type: String,
    /// JSON text.
    pub payload: String,
    /// Jobs with a higher priority are claimed first.
    pub priority: Option<i32>,
    /// Delay from when it is enqueued.
    pub delay: Option<Duration>,
    /// The number of attempts after which it is dead.
    pub max_attempts: Option<u32>,
    /// At most one unfinished job of its type may have this key.
    pub key: Option<String>,
    /// Further options by name, each as JSON text.
    pub options: BTreeMap<String, String>,
}

/// Builder of a [`FollowUp`], made by [`Context::enqueue`](crate::Context::enqueue).
#[must_use = "call `send` to enqueue the follow-up job"]
pub struct Enqueue<'a> {
    host: &'a Host,
    step: &'a RefCell<Option<String>>,
    job: FollowUp,
    tags: BTreeMap<String, String>,
    after: Vec<String>,
    after_settled: Vec<String>,
    /// What can't be written as JSON, and why.
    json_error: Option<String>,
}

impl<'a> Enqueue<'a> {
    pub(crate) fn new(host: &'a Host, step: &'a RefCell<Option<String>>, job_type: &str) -> Enqueue<'a> {
        let (job_type, payload) = (job_type.into(), "{}".into());
        let options = BTreeMap::new();
        let job = FollowUp { job_type, payload, priority: None, delay: None, max_attempts: None, key: None, options };
        let (tags, after, after_settled) = Default::default();
        Enqueue { host, step, job, tags, after, after_settled, json_error: None }
    }

    /// Sets the payload. Defaults to `{}`.
    pub fn payload(mut self, payload: impl ToJson) -> Self {
        if let Some(json) = self.json("its payload", &payload) {
            self.job.payload = json;
        }
        self
    }

    fn json(&mut self, what: &str, value: &impl ToJson) -> Option<String> {
        match value.to_json() {
            Ok(json) if json.is_empty() => Some("null".into()),
            Ok(json) => Some(json),
            Err(error) => {
                self.json_error = Some(format!("failed to serialize {what} as JSON: {error}"));
                None
            }
        }
    }

    /// Sets the priority, -32768 to 32767. Jobs with a higher priority are claimed first.
    pub fn priority(mut self, priority: i32) -> Self {
        self.job.priority = Some(priority);
        self
    }

    /// Sets how long after it is enqueued it may start.
    pub fn delay(mut self, delay: Duration) -> Self {
        self.job.delay = Some(delay);
        self
    }

    /// Sets the number of attempts after which it is dead.
    pub fn max_attempts(mut self, attempts: u32) -> Self {
        self.job.max_attempts = Some(attempts);
        self
    }

    /// Sets a unique key. If an unfinished job of its type has it, nothing is enqueued, and `send` returns the id of that job.
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.job.key = Some(key.into());
        self
    }

    /// Takes the place of a waiting job that has its key, or waits for the end of a running one. So only the last of many runs.
    pub fn replace(self) -> Self {
        self.option("replace", true)
    }

    /// With [`replace`](Self::replace): starts at the latest this long after the job was first enqueued.
    pub fn max_wait(self, wait: Duration) -> Self {
        self.duration("max_wait", wait)
    }

    /// Holds its key for this long, even if it completes before.
    pub fn unique_for(self, hold: Duration) -> Self {
        self.duration("unique_for", hold)
    }

    /// Sets the time limit of each of its attempts.
    pub fn timeout(self, timeout: Duration) -> Self {
        self.duration("timeout", timeout)
    }

    /// Cancels it if its first attempt has not started this long after it is due.
    pub fn start_within(self, within: Duration) -> Self {
        self.duration("start_within", within)
    }

    /// Sets its group, such as the customer that it works for. Groups take turns, and each has limits of its own.
    pub fn group(self, group: &str) -> Self {
        self.option("group", group)
    }

    /// Adds a tag, by which the job can be found.
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, testing::Fake};
    /// fn order((): (), ctx: &Context) -> Result<()> {
    ///     let invoice = ctx.enqueue("invoice").group("ana").tag("customer", "ana").tag("order", "42").send()?;
    ///     ctx.enqueue("ship").after(invoice).send()?;
    ///     Ok(())
    /// }
    ///
    /// let fake = Fake::new();
    /// fake.run(order, "null").unwrap();
    /// assert_eq!(fake.follow_ups()[0].options["tags"], r#"{"customer":"ana","order":"42"}"#);
    /// ```
    pub fn tag(mut self, name: &str, value: &str) -> Self {
        self.tags.insert(name.into(), value.into());
        self
    }

    /// Starts after the job with this id has completed. It may be a follow-up job of the same attempt.
    pub fn after(mut self, id: impl Into<String>) -> Self {
        self.after.push(id.into());
        self
    }

    /// Starts after the job with this id has ended, whether it completed or not.
    pub fn after_settled(mut self, id: impl Into<String>) -> Self {
        self.after_settled.push(id.into());
        self
    }

    fn duration(self, name: &str, duration: Duration) -> Self {
        self.option(name, format!("{}ms", duration.as_millis()))
    }

    /// Sets an option that has no method here. Names and values are those of a line of `jobq enqueue --bulk`. The host refuses
    /// those that it doesn't know.
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, testing::Fake};
    /// fn order((): (), ctx: &Context) -> Result<()> {
    ///     ctx.enqueue("invoice").option("timeout", "10m").send()?;
    ///     Ok(())
    /// }
    ///
    /// let fake = Fake::new();
    /// fake.run(order, "null").unwrap();
    /// assert_eq!(fake.follow_ups()[0].options["timeout"], r#""10m""#);
    /// ```
    pub fn option(mut self, name: &str, value: impl ToJson) -> Self {
        if let Some(json) = self.json(&format!("its option `{name}`"), &value) {
            self.job.options.insert(name.into(), json);
        }
        self
    }

    /// Passes the job to the host and returns its id.
    ///
    /// # Errors
    /// If the host doesn't accept the job: jobq.toml doesn't allow it, its type doesn't exist, an option is wrong, or the attempt
    /// has enqueued too much. The handler may continue; the job isn't enqueued.
    pub fn send(mut self) -> Result<String, EnqueueError> {
        if !self.tags.is_empty() {
            let tags = std::mem::take(&mut self.tags);
            self = self.option("tags", tags);
        }
        for (name, parents) in
            [("after", std::mem::take(&mut self.after)), ("after_settled", std::mem::take(&mut self.after_settled))]
        {
            if !parents.is_empty() {
                self = self.option(name, parents);
            }
        }
        match self.json_error {
            Some(why) => Err(EnqueueError::Invalid(why)),
            None => self.host.enqueue(self.step.borrow().as_deref(), self.job),
        }
    }
}

/// Why a follow-up job wasn't accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EnqueueError {
    /// The job type doesn't exist, the payload isn't JSON, or an option is wrong.
    Invalid(String),
    /// jobq.toml doesn't allow this job type to enqueue that one, or the attempt has enqueued too much.
    Denied(String),
}

impl fmt::Display for EnqueueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (EnqueueError::Invalid(why) | EnqueueError::Denied(why)) = self;
        write!(f, "failed to enqueue a follow-up job: {why}")
    }
}

impl std::error::Error for EnqueueError {}
