//! The running attempt: its job, its limits, and the functions of the host.

use std::cell::RefCell;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::dir::Dir;
use crate::error::{Result, fatal};
use crate::follow_up::{EnqueueError, FollowUp};
use crate::host::{Host, Job};
use crate::job_options::JobOptions;
use crate::json::{FromJson, ToJson};
use crate::step;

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

    /// When the job was due. For an attempt after the first: when that attempt was due.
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
    /// Fatal if this job was cancelled.
    pub fn check_cancelled(&self) -> Result<()> {
        if self.is_cancelled() { Err(fatal("cancelled")) } else { Ok(()) }
    }

    /// Reports the progress: a percentage (values above 100 count as 100) and a short message.
    pub fn progress(&self, percent: u8, message: impl AsRef<str>) {
        self.host.progress(percent.min(100), message.as_ref());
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
    /// A retry that names the missing grant, if the directory doesn't exist.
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
    /// If the payload can't be serialized, or the host doesn't accept the job: jobq.toml doesn't allow it, its type
    /// doesn't exist, an option is wrong, or the attempt has enqueued too much. The handler may continue without it.
    pub fn enqueue(
        &self,
        job_type: &str,
        payload: impl ToJson,
        options: JobOptions,
    ) -> std::result::Result<String, EnqueueError> {
        let job = FollowUp::new(job_type, &payload, options)?;
        self.host.enqueue(self.step.borrow().as_deref(), job)
    }

    /// Runs a part of the job once: returns what the step of this name stored in an earlier attempt, or runs `work` and stores
    /// its value, durably.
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
    /// assert!(fake.run(pay, "950").is_err());                 // the second request fails
    /// assert!(fake.run(pay, "950").is_ok());                  // the next attempt continues there
    /// assert_eq!(fake.requests().len(), 3);
    /// ```
    ///
    /// The value is recorded exactly once, but the *effects* of `work` happen at least once: if an attempt dies between an effect
    /// and the record, the next attempt runs `work` again. Send other systems an idempotency key, such as
    /// [`step_key`](Context::step_key). If `work` returns an error, nothing is stored, and the next attempt runs it again.
    ///
    /// The value is stored as JSON and parsed from it in every attempt, the first one included, so that an attempt that resumes
    /// sees the same. Code outside of steps runs in every attempt. Names are unique within an attempt; in a loop, use
    /// [`step_n`](Context::step_n). jobq stores at most 256 KiB per value, 16 MiB and 1,000 steps per job, and no value that
    /// contains a secret.
    ///
    /// # Errors
    /// The error of `work`. Fatal if the host refuses the name or the value, or if the stored value isn't a `T`.
    pub fn step<T: FromJson + ToJson>(&self, name: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
        step::run(&self.host, &self.step, name, step::Repeat::Allowed, work)
    }

    /// Like [`step`](Context::step), for effects that must not be repeated: if an earlier attempt began this step and didn't
    /// finish it, the job is dead instead.
    ///
    /// If `work` fails and knows that nothing has happened, it calls [`forget_step`](Context::forget_step) before it returns the
    /// error; then the next attempt runs it again.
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
    /// Those of [`step`](Context::step). Fatal if the step was interrupted.
    pub fn step_once<T: FromJson + ToJson>(&self, name: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
        step::run(&self.host, &self.step, name, step::Repeat::Refused, work)
    }

    /// A step of a loop: `ctx.step_n("page", number, || …)` is the step `page:7`.
    ///
    /// `n` is part of what the step is, such as the number of a page or the id of a customer, not a counter of calls: after a
    /// change of the handler, a counter may name another step.
    ///
    /// # Errors
    /// Those of [`step`](Context::step).
    pub fn step_n<T: FromJson + ToJson>(
        &self,
        name: &str,
        n: impl std::fmt::Display,
        work: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        self.step(&format!("{name}:{n}"), work)
    }

    /// An idempotency key for a step: the id of the job, a colon, and the name. It is the same in every attempt.
    pub fn step_key(&self, name: &str) -> String {
        format!("{}:{name}", self.job.id)
    }

    /// Deletes what a step has stored, so that it runs again, in this attempt or a later one.
    ///
    /// # Errors
    /// Fatal if the name is empty or too long.
    pub fn forget_step(&self, name: &str) -> Result<()> {
        step::forget(&self.host, name)
    }

    /// Waits without occupying a slot. The time counts from the first attempt that gets here, which stores the wake-up
    /// time as the step `name`.
    ///
    /// Until then, this function doesn't return: the host ends the attempt as snoozed, and the attempt isn't counted.
    /// The next one starts from the top, so put what comes before in steps. As with [`std::process::exit`],
    /// destructors don't run: flush a [`BufWriter`](std::io::BufWriter) before you sleep.
    ///
    /// If the host refuses the name, for the same reasons as that of a [step](Context::step), the job is dead.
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
        self.host.sleep(name, time);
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
