//! Replays the host's answers in the fake. `host/worker/tests/workflow_scripts/script.rs` describes the scripts.

use std::cell::RefCell;
use std::fs;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use jobq_guest::testing::Fake;
use jobq_guest::{Context, Error, JobOptions, Result, SignalError, Wait, fatal, retry_after, snooze};
use serde::Deserialize;

const HOUR: Duration = Duration::from_secs(3600);

#[derive(Deserialize)]
struct Script {
    name: String,
    attempts: Vec<Attempt>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Attempt {
    signals: Vec<String>,
    cancels: bool,
    crash_in: Option<String>,
    calls: Vec<Call>,
    answers: Vec<String>,
    end: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Call {
    op: String,
    name: String,
    once: bool,
    calls: Vec<Call>,
    children: usize,
    throws: String,
    count: usize,
    size: usize,
    waits: Vec<ScriptedWait>,
}

#[derive(Deserialize)]
struct ScriptedWait {
    kind: String,
    name: String,
    ms: Option<u64>,
}

#[test]
fn the_fake_answers_as_the_host_does() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/support/workflows.ndjson");
    for line in fs::read_to_string(path).unwrap().lines() {
        replay(&serde_json::from_str(line).unwrap());
    }
}

fn replay(script: &Script) {
    let mut fake = Fake::new();
    let mut children: Vec<String> = Vec::new();
    for (number, attempt) in (0..).zip(&script.attempts) {
        for name in &attempt.signals {
            fake.send_signal(name, name);
        }
        if attempt.cancels {
            for id in &children {
                fake.cancel_job(id);
            }
        }
        fake = fake.started_at(UNIX_EPOCH + 2 * number * HOUR);
        if let Some(step) = &attempt.crash_in {
            fake = fake.crash_in(step);
        }

        let handler = Handler::default();
        let outcome = fake.run(|(): (), ctx: &Context| handler.perform(ctx, &attempt.calls), "null");
        children.extend(handler.committed.take());
        let seen = (handler.answers.take(), end_of(&outcome));
        assert_eq!(seen, (attempt.answers.clone(), attempt.end.as_str()), "{}, {number}: {outcome:?}", script.name);
    }
}

fn end_of(outcome: &Result<String>) -> &'static str {
    match outcome {
        Ok(_) => "completed",
        Err(Error::Snooze(_)) => "suspended",
        Err(Error::Fatal(_)) => "dead",
        Err(error) if error.to_string().contains("left its history") => "stuck",
        Err(error) if error.to_string().contains("crashed") => "crashed",
        Err(_) => "failed",
    }
}

#[derive(Default)]
struct Handler {
    answers: RefCell<Vec<String>>,
    awaited: RefCell<Vec<String>>,
    committed: RefCell<Vec<String>>,
}

impl Handler {
    fn perform(&self, ctx: &Context, calls: &[Call]) -> Result<()> {
        for call in calls {
            match call.op.as_str() {
                "step" => self.step(ctx, call),
                "steps" => {
                    for number in 0..call.count {
                        ctx.step(&number.to_string(), || Ok("x".repeat(call.size - 2)))?;
                    }
                }
                "wait" => self.answer(self.wait(ctx, &call.waits)?),
                "enqueue" => self.awaited.borrow_mut().push(ctx.enqueue("child", (), JobOptions::new())?),
                "patched" => self.answer(format!("{} {}", call.name, ctx.patched(&call.name))),
                "retire" => ctx.retire_patch(&call.name),
                other => panic!("unknown call `{other}`"),
            }
        }
        Ok(())
    }

    fn step(&self, ctx: &Context, call: &Call) {
        let name = &call.name;
        let work = || self.work(ctx, call);
        let outcome = if call.once { ctx.step_once(name, work) } else { ctx.step(name, work) };
        let Ok(ids) = outcome else { return self.answer(format!("{name} failed")) };
        self.answer(format!("{name} ok"));
        self.awaited.borrow_mut().extend(ids.clone());
        self.committed.borrow_mut().extend(ids);
    }

    fn work(&self, ctx: &Context, call: &Call) -> Result<Vec<String>> {
        self.answer(format!("ran {}", call.name));
        self.perform(ctx, &call.calls)?;
        let ids = (0..call.children).map(|_| Ok(ctx.enqueue("child", (), JobOptions::new())?)).collect();
        match call.throws.as_str() {
            "retry_after" => Err(retry_after("later", HOUR)),
            "snooze" => Err(snooze(HOUR)),
            "fatal" => Err(fatal("never")),
            _ => ids,
        }
    }

    fn wait(&self, ctx: &Context, waits: &[ScriptedWait]) -> Result<String> {
        let convert =
            |ScriptedWait { kind, name, ms }: &ScriptedWait| match (kind.as_str(), ms.map(Duration::from_millis)) {
                ("sleep", Some(time)) => Wait::sleep(name, time),
                ("signal", timeout) => Wait::signal(name, timeout),
                _ => Wait::jobs(name, self.awaited.borrow().iter()),
            };
        let first = match ctx.wait_for_first(&waits.iter().map(convert).collect::<Vec<_>>()) {
            Err(SignalError::Timeout(name)) => return Ok(format!("{name} timed out")),
            other => other?,
        };
        let outcome = match waits[first.index()].kind.as_str() {
            "sleep" => "over".to_owned(),
            "signal" => format!("got {}", first.signal::<String>()?),
            _ => {
                let statuses: Vec<_> = first.jobs::<()>()?.iter().map(|job| job.status.to_string()).collect();
                format!("ended {}", statuses.join(","))
            }
        };
        Ok(format!("{} {outcome}", first.name()))
    }

    fn answer(&self, answer: String) {
        self.answers.borrow_mut().push(answer);
    }
}
