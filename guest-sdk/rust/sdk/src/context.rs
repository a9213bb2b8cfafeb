//! The running attempt: its job, its limits, and the functions of the host.

use std::cell::RefCell;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::dir::Dir;
use crate::error::{Result, fatal, retry};
use crate::follow_up::{EnqueueError, FollowUp};
use crate::host::{Host, Job};
use crate::job_options::JobOptions;
use crate::json::{FromJson, ToJson};
use crate::step;
use crate::step_options::StepOptions;
use crate::wait::{self, FinishedJob, FirstWait, SignalError, Wait};

/// The running attempt.
pub struct Context {
    job: Job,
    host: Host,
    /// The step whose work is running, which owns the jobs that are enqueued.
    step: RefCell<Option<String>>,
}

impl Context {
    pub(crate) fn new(job: Job, host: Host) -> Context {
        Context { job, host, step: RefCell::default() }
    }

    pub(crate) fn current_step(&self) -> Option<String> {
        self.step.borrow().clone()
    }

    /// Runs `work` with `name` as the current step.
    pub(crate) fn inside_step<T>(&self, name: &str, work: impl FnOnce() -> T) -> T {
        let outer = self.step.replace(Some(name.to_owned()));
        let value = work();
        self.step.replace(outer);
        value
    }

    pub(crate) fn host(&self) -> &Host {
        &self.host
    }

    #[cfg(not(target_arch = "wasm32"))]
    pub(crate) fn set_payload(&mut self, payload: &str) {
        self.job.payload = payload.into();
    }

    /// The id of the job: a UUID, unless another id was given on insert.
    ///
    /// It is the same in every attempt. Use it as an idempotency key for calls to other systems.
    pub fn job_id(&self) -> &str {
        &self.job.id
    }

    /// The type of the job. Several types can share a handler.
    pub fn job_type(&self) -> &str {
        &self.job.job_type
    }

    /// The payload, byte for byte as it was enqueued.
    pub fn payload(&self) -> &str {
        &self.job.payload
    }

    /// The number of this attempt, starting at 1.
    pub fn attempt(&self) -> u32 {
        self.job.attempt
    }

    /// The number of attempts after which the job is dead.
    pub fn max_attempts(&self) -> u32 {
        self.job.max_attempts
    }

    /// Whether the job will be dead if this attempt fails.
    pub fn is_last_attempt(&self) -> bool {
        self.job.attempt >= self.job.max_attempts
    }

    /// The time left until the host stops this attempt.
    pub fn remaining(&self) -> Duration {
        self.host.remaining()
    }

    /// When the job was enqueued.
    pub fn enqueued_at(&self) -> SystemTime {
        instant(self.host.enqueued_at_ms())
    }

    /// When this attempt was due. For the first attempt, that is the job's scheduled time.
    pub fn scheduled_at(&self) -> SystemTime {
        instant(self.host.scheduled_at_ms())
    }

    /// When this attempt started.
    pub fn started_at(&self) -> SystemTime {
        instant(self.host.started_at_ms())
    }

    /// The time limit of this attempt. See [`remaining`](Context::remaining) for what is left of it.
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.host.timeout_ms())
    }

    /// The memory limit of this attempt, in bytes.
    pub fn memory_limit(&self) -> u64 {
        self.host.memory_limit()
    }

    /// The fuel limit of this attempt; `None` if fuel isn't limited.
    pub fn fuel_limit(&self) -> Option<u64> {
        self.host.fuel_limit()
    }

    /// Whether this job was cancelled.
    ///
    /// The attempt then has five seconds to clean up. Its return value no longer matters.
    pub fn is_cancelled(&self) -> bool {
        self.host.is_cancelled()
    }

    /// Returns early from a long loop if the job was cancelled: `ctx.check_cancelled()?`.
    ///
    /// # Errors
    /// Returns a fatal error if this job was cancelled.
    pub fn check_cancelled(&self) -> Result<()> {
        if self.is_cancelled() { Err(fatal("cancelled")) } else { Ok(()) }
    }

    /// Reports the progress: a percentage (values above 100 count as 100) and a short message.
    pub fn progress(&self, percent: u8, message: impl AsRef<str>) {
        self.host.progress(percent.min(100), message.as_ref());
    }

    /// Returns a variable from the type's `env` or `secrets` in jobq.toml. Prefer it to [`std::env::var`], because each
    /// fake can have its own value.
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, testing::Fake};
    /// fn region((): (), ctx: &Context) -> Result<String> {
    ///     ctx.env("SHOP_REGION")
    /// }
    ///
    /// assert_eq!(Fake::new().env("SHOP_REGION", "eu").run(region, "null"), Ok(r#""eu""#.into()));
    /// assert!(Fake::new().run(region, "null").unwrap_err().to_string().contains("no variable SHOP_REGION"));
    /// ```
    ///
    /// # Errors
    /// Returns a retryable error that names the variable if it isn't set.
    pub fn env(&self, name: &str) -> Result<String> {
        self.host.variable(name).ok_or_else(|| {
            retry(format!("this job type has no variable {name}; add it to its `env` or `secrets` in jobq.toml"))
        })
    }

    /// Opens a directory granted by jobq.toml, by its path in the guest.
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, testing::Fake};
    /// fn count(file: String, ctx: &Context) -> Result<usize> {
    ///     let mut file = ctx.dir("/data")?.read(&file)?;
    ///     Ok(std::io::read_to_string(&mut file)?.lines().count())
    /// }
    ///
    /// let fake = Fake::new().dir("/data", "src"); // a directory on the host
    /// assert!(fake.run(count, r#""lib.rs""#).is_ok());
    /// ```
    ///
    /// # Errors
    /// Returns a retryable error that names the missing grant if the directory doesn't exist.
    pub fn dir(&self, guest: &str) -> Result<Dir> {
        Dir::open(guest, self.host.directory(guest), &self.job)
    }

    /// Enqueues a follow-up job and returns its id. Inside a [step](Self::step), the job is committed when that step
    /// finishes. Otherwise it is committed when this attempt completes. If that doesn't happen, the job is dropped.
    ///
    /// jobq.toml must allow it: `enqueue = ["send_email"]` under the handler's own type.
    ///
    /// ```
    /// # use jobq_guest::{Context, JobOptions, Result, testing::Fake};
    /// # use std::time::Duration;
    /// fn sign_up(address: String, ctx: &Context) -> Result<()> {
    ///     let mail = serde_json::json!({"to": address, "subject": "Welcome", "text": "It is good to have you."});
    ///     ctx.enqueue("send_email", mail, JobOptions::new().in_(Duration::from_secs(60)).key(address))?;
    ///     Ok(())
    /// }
    ///
    /// let fake = Fake::new();
    /// fake.run(sign_up, r#""ana@example.com""#).unwrap();
    /// assert_eq!(fake.follow_ups()[0].job_type, "send_email");
    /// ```
    ///
    /// # Errors
    /// Fails if the payload can't be serialized, or if the host doesn't accept the job: jobq.toml doesn't allow it, its
    /// type doesn't exist, or an option is invalid. The handler may continue without it.
    ///
    /// An attempt may enqueue 10,000 jobs. With one more, this function doesn't return, and the job is dead.
    pub fn enqueue(
        &self,
        job_type: &str,
        payload: impl ToJson,
        options: JobOptions,
    ) -> std::result::Result<String, EnqueueError> {
        let job = FollowUp::new(job_type, &payload, options)?;
        self.host.enqueue(self.step.borrow().as_deref(), job)
    }

    /// Runs a durable step. Returns the value that an earlier attempt stored under this name, or else runs `work` and
    /// stores its value.
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, http, testing::Fake};
    /// # use serde::{Deserialize, Serialize};
    /// #[derive(Serialize, Deserialize)]
    /// struct Charge {
    ///     id: String,
    /// }
    ///
    /// fn pay(amount: u32, ctx: &Context) -> Result<()> {
    ///     let charge: Charge = ctx.step("charge", || {
    ///         let response = http::post("https://pay.example.com/charges")
    ///             .header("Idempotency-Key", ctx.step_key("charge"))
    ///             .json(&serde_json::json!({"amount": amount}))
    ///             .send(ctx)?;
    ///         Ok(response.error_for_status()?.json()?)
    ///     })?;
    ///     ctx.step("receipt", || {
    ///         http::put(format!("https://files.example.com/{}", charge.id)).body("paid").send(ctx)?.error_for_status()?;
    ///         Ok(())
    ///     })
    /// }
    ///
    /// let fake = Fake::new().http(http::Response::new(200).with_body(r#"{"id": "ch_1"}"#));
    /// let fake = fake.http(http::Response::new(503)).http(http::Response::new(200));
    /// assert!(fake.run(pay, "950").is_err());                 // the second step waits for its next try
    /// assert!(fake.run(pay, "950").is_ok());                  // the next attempt continues there
    /// assert_eq!(fake.requests().len(), 3);
    /// ```
    ///
    /// The value is recorded exactly once, but the *effects* of `work` happen at least once: if an attempt dies between an effect
    /// and the record, the next attempt runs `work` again. Send other systems an idempotency key, such as
    /// [`step_key`](Context::step_key).
    ///
    /// If `work` fails, the step is tried again after the backoff of the job's type, and the attempt ends meanwhile as it
    /// does in [`sleep`](Context::sleep). The failure is final once `work` has returned a [fatal](crate::fatal) error, or
    /// has failed as often as the job's `max_attempts`. These tries don't count against the job.
    ///
    /// A later attempt must reach every step and wait that earlier ones have begun, or it fails before it runs a new
    /// step. So take the time, random values and query results from steps, and change a workflow with
    /// [`patched`](Context::patched).
    ///
    /// The value is stored as JSON and parsed from it in every attempt, including the first, so all attempts see the
    /// same value. Code outside of steps runs in every attempt. Names are unique within an attempt; in a loop, use
    /// [`step_n`](Context::step_n). jobq stores at most 512 KiB per value, 16 MiB and 1,000 steps per job, and no value
    /// that contains a secret. If the name or the value is refused, or the stored value isn't a `T`, this function doesn't
    /// return, and the job is dead.
    ///
    /// # Errors
    /// Returns [`Error::StepFailed`](crate::Error::StepFailed) once the failure is final, and never another error.
    pub fn step<T: FromJson + ToJson>(&self, name: &str, work: impl FnMut() -> Result<T>) -> Result<T> {
        self.step_with(name, StepOptions::new(), work)
    }

    /// Like [`step`](Context::step), with its own number of tries: `ctx.step_with("ship", StepOptions::new().tries(10), || …)`.
    ///
    /// # Errors
    /// The same as [`step`](Context::step).
    pub fn step_with<T: FromJson + ToJson>(
        &self,
        name: &str,
        options: StepOptions,
        work: impl FnMut() -> Result<T>,
    ) -> Result<T> {
        step::run(self, name, options, work)
    }

    /// Like [`step`](Context::step), for effects that must not be repeated. The step has one try. If that is interrupted,
    /// for example by a crash, the job is dead. It can't contain steps.
    ///
    /// ```
    /// # use jobq_guest::{Context, Error, Result, testing::Fake};
    /// # fn transfer() -> Result<u32> { Ok(17) }
    /// fn wire((): (), ctx: &Context) -> Result<u32> {
    ///     ctx.step_once("transfer", || transfer())
    /// }
    ///
    /// let fake = Fake::new().crash_in("transfer"); // after the effect, before it is recorded
    /// assert!(matches!(fake.run(wire, "null"), Err(Error::Retry(_))));
    /// assert!(matches!(fake.run(wire, "null"), Err(Error::Fatal(_))));
    /// ```
    ///
    /// # Errors
    /// The same as [`step`](Context::step).
    pub fn step_once<T: FromJson + ToJson>(&self, name: &str, work: impl FnMut() -> Result<T>) -> Result<T> {
        self.step_with(name, StepOptions::new().once(), work)
    }

    /// Runs a step in a loop: `ctx.step_n("page", number, || …)` is the step `page:7`.
    ///
    /// `n` should identify the work, like a page number or a customer id. Don't use a call counter, which may refer to
    /// a different step after you change the handler.
    ///
    /// # Errors
    /// The same as [`step`](Context::step).
    pub fn step_n<T: FromJson + ToJson>(
        &self,
        name: &str,
        n: impl std::fmt::Display,
        work: impl FnMut() -> Result<T>,
    ) -> Result<T> {
        self.step(&format!("{name}:{n}"), work)
    }

    /// An idempotency key for a step: the id of the job, a colon, and the name. It is the same in every attempt.
    pub fn step_key(&self, name: &str) -> String {
        format!("{}:{name}", self.job.id)
    }

    /// Returns whether this job takes the new branch of a change to its workflow. That is `false` if an earlier attempt
    /// went past this place before the call was added. Every call with the same `id` in a job has the same answer.
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, testing::Fake};
    /// fn order((): (), ctx: &Context) -> Result<()> {
    ///     if ctx.patched("fraud-check") {
    ///         ctx.step("check", || Ok(()))?;
    ///     }
    ///     ctx.step("charge", || Ok(()))
    /// }
    ///
    /// let in_flight = Fake::new().step("charge", ());
    /// in_flight.run(order, "null").unwrap();
    /// assert_eq!(in_flight.steps().len(), 1);
    /// ```
    ///
    /// Once no unfinished job takes the old branch, remove it, and call [`retire_patch`](Context::retire_patch) instead.
    pub fn patched(&self, id: &str) -> bool {
        self.host.patched(id, self.current_step().as_deref())
    }

    /// Takes the place of [`patched`](Context::patched) once only the new branch is left. Jobs that have taken that branch
    /// can't continue without one of the two calls. Remove this call when they have all finished.
    pub fn retire_patch(&self, id: &str) {
        self.host.retire_patch(id, self.current_step().as_deref());
    }

    /// Waits without occupying a slot. The time counts from the first attempt that gets here, which stores the wake-up
    /// time as the step `name`.
    ///
    /// Until then, this function doesn't return: the host ends the attempt as snoozed, and the attempt isn't counted.
    /// The next one starts from the top, so put what comes before in steps. As with [`std::process::exit`],
    /// destructors don't run: flush a [`BufWriter`](std::io::BufWriter) before you sleep.
    ///
    /// The name follows the same rules as a [step](Context::step) name. A wait inside a step makes the job dead.
    ///
    /// ```
    /// # use jobq_guest::{Context, Error, Result, testing::Fake};
    /// # use std::time::Duration;
    /// fn trial((): (), ctx: &Context) -> Result<&'static str> {
    ///     ctx.sleep("trial", Duration::from_secs(14 * 86_400));
    ///     Ok("over")
    /// }
    ///
    /// let fake = Fake::new();
    /// assert_eq!(fake.run(trial, "null"), Err(Error::Snooze(Duration::from_secs(14 * 86_400))));
    /// assert_eq!(fake.run(trial, "null"), Ok(r#""over""#.into())); // the fake's clock has moved on
    /// ```
    pub fn sleep(&self, name: &str, time: Duration) {
        wait::first(self, &[Wait::sleep(name, time)]);
    }

    /// Waits for the signal `name` and returns its value, parsed from JSON. The timeout counts from the first attempt
    /// that gets here. With `None`, the job waits indefinitely.
    ///
    /// The wait is a step with the same name, so every later attempt gets the same value or timeout. Until there is an
    /// outcome, this function doesn't return: the attempt ends as it does in [`sleep`](Context::sleep).
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, SignalError, testing::Fake};
    /// # use std::time::Duration;
    /// fn review((): (), ctx: &Context) -> Result<bool> {
    ///     match ctx.wait_for_signal("approved", Some(Duration::from_secs(3 * 86_400))) {
    ///         Err(SignalError::Timeout(_)) => Ok(false),
    ///         approved => Ok(approved?),
    ///     }
    /// }
    ///
    /// let fake = Fake::new();
    /// assert!(fake.run(review, "null").is_err()); // snoozed
    /// fake.send_signal("approved", true);
    /// assert_eq!(fake.run(review, "null"), Ok("true".into()));
    /// ```
    ///
    /// # Errors
    /// [`SignalError::Timeout`], or [`SignalError::Failed`] if the value isn't a `T`. With `?`, these are fatal.
    pub fn wait_for_signal<T: FromJson>(
        &self,
        name: &str,
        timeout: Option<Duration>,
    ) -> std::result::Result<T, SignalError> {
        let first = self.wait_for_first(&[Wait::signal(name, timeout)])?;
        first.signal().map_err(SignalError::Failed)
    }

    /// Waits until all of these jobs have finished, and returns them in the order of `ids`, with their results parsed
    /// from JSON. Dead and cancelled jobs are returned too, so check each [`status`](FinishedJob::status).
    ///
    /// Each job must have been created by a finished step of this job, or be a dependency whose type is listed in
    /// `read_results` in jobq.toml. The wait is the step `name`. While a job is unfinished, this function doesn't
    /// return: the attempt ends as it does in [`sleep`](Context::sleep).
    ///
    /// ```
    /// # use jobq_guest::{Context, JobOptions, Result, fatal, testing::Fake};
    /// fn total(files: Vec<String>, ctx: &Context) -> Result<u32> {
    ///     let ids: Vec<String> = ctx.step("split", || {
    ///         files.iter().map(|file| Ok(ctx.enqueue("count", file, JobOptions::new())?)).collect()
    ///     })?;
    ///     let jobs = ctx.wait_for_jobs::<u32>("counted", &ids)?;
    ///     jobs.iter().map(|job| job.result.ok_or_else(|| fatal(format!("job {} has no result", job.id)))).sum()
    /// }
    ///
    /// let fake = Fake::new();
    /// let files = r#"["a.csv", "b.csv"]"#;
    /// assert!(fake.run(total, files).is_err()); // snoozed
    /// fake.follow_up_ids().iter().for_each(|id| fake.complete_job(id, 21));
    /// assert_eq!(fake.run(total, files), Ok("42".into()));
    /// ```
    ///
    /// The job is dead if the host refuses an id, if there are more than 10,000, or if an earlier attempt passed others.
    ///
    /// # Errors
    /// Returns a fatal error if a result isn't a `T`.
    pub fn wait_for_jobs<T: FromJson>(
        &self,
        name: &str,
        ids: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Result<Vec<FinishedJob<T>>> {
        wait::first(self, &[Wait::jobs(name, ids)]).jobs()
    }

    /// Waits until the first of several waits is over. Each is a step, and every later attempt gets the same winner. The
    /// others keep running, and may be passed to a later call.
    ///
    /// Until one is over, this function doesn't return: the attempt ends as it does in [`sleep`](Context::sleep).
    ///
    /// ```
    /// # use jobq_guest::{Context, Result, Wait, testing::Fake};
    /// # use std::time::Duration;
    /// fn review((): (), ctx: &Context) -> Result<String> {
    ///     let first = ctx.wait_for_first(&[
    ///         Wait::signal("approve", None),
    ///         Wait::signal("reject", None),
    ///         Wait::sleep("deadline", Duration::from_secs(3 * 86_400)),
    ///     ])?;
    ///     Ok(match first.name() {
    ///         "approve" => "approved".to_owned(),
    ///         "reject" => format!("rejected: {}", first.signal::<String>()?),
    ///         _ => "expired".to_owned(),
    ///     })
    /// }
    ///
    /// let fake = Fake::new();
    /// assert!(fake.run(review, "null").is_err()); // snoozed
    /// fake.send_signal("reject", "too dear");
    /// assert_eq!(fake.run(review, "null"), Ok(r#""rejected: too dear""#.into()));
    /// ```
    ///
    /// # Errors
    /// [`SignalError::Timeout`] if the first is a wait for a signal that has timed out. With `?`, that is fatal.
    pub fn wait_for_first(&self, waits: &[Wait]) -> std::result::Result<FirstWait, SignalError> {
        wait::first(self, waits).in_time()
    }
}

fn instant(ms: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fake;

    #[test]
    fn a_handler_sees_its_times_and_limits() {
        let second = |n| UNIX_EPOCH + Duration::from_secs(n);
        let fake = Fake::new().enqueued_at(second(10)).scheduled_at(second(20)).started_at(second(30));
        let ctx = fake.timeout(Duration::from_secs(7)).memory_limit(64 << 20).fuel_limit(None).context();
        assert_eq!((ctx.enqueued_at(), ctx.scheduled_at(), ctx.started_at()), (second(10), second(20), second(30)));
        assert_eq!((ctx.timeout(), ctx.memory_limit(), ctx.fuel_limit()), (Duration::from_secs(7), 64 << 20, None));
    }
}
