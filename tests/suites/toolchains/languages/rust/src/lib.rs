//! Does what no handler should, and what the template's does not:
//! `{"do": "panic" | "loop" | "hog" | "follow" | "random" | "fetch" | "steps" | "print" | "swallow_sleep" |
//! "failed_step" | "signal" | "signal_timeout" | "uncaught_timeout" | "children" | "foreign" | "caught_failure" |
//! "order" | "race", "type", "url", "id", "ms"}`.

use std::hash::{BuildHasher, RandomState};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use jobq_guest::{Context, Error, JobOptions, Result, SignalError, StepOptions, Wait, http, log, retry, retry_after};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "snake_case")]
enum Deed {
    Panic,
    Loop,
    Hog,
    Follow {
        #[serde(rename = "type")]
        job_type: String,
    },
    Random,
    Fetch {
        url: String,
    },
    Steps {
        #[serde(rename = "type")]
        job_type: String,
    },
    Print,
    SwallowSleep,
    FailedStep {
        #[serde(rename = "type")]
        job_type: String,
    },
    CaughtFailure,
    Order {
        url: String,
    },
    Race {
        ms: u64,
    },
    Signal,
    SignalTimeout,
    UncaughtTimeout,
    Children {
        #[serde(rename = "type")]
        job_type: String,
    },
    Foreign {
        id: String,
    },
}

#[derive(Serialize)]
struct Double {
    n: i64,
}

#[derive(Serialize, Deserialize)]
struct Sent {
    from: String,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Done {
    Printed {},
    Followed {
        id: String,
    },
    Drew {
        random: [u64; 1],
    },
    Fetched {
        status: u16,
        body: Sent,
        #[serde(rename = "type")]
        content_type: String,
    },
    Stepped {
        at: u32,
        key: String,
    },
    Slept {
        slept: bool,
    },
    Ignored {
        ignored: bool,
    },
    Paid {
        paid: bool,
    },
    Caught {
        caught: String,
    },
    Raced {
        first: String,
        value: Option<Value>,
    },
    Signalled {
        signal: Value,
    },
    TimedOut {
        timed_out: bool,
    },
    Awaited {
        jobs: Vec<Value>,
    },
}

fn handle(deed: Deed, ctx: &Context) -> Result<Done> {
    match deed {
        Deed::Panic => panic!("hostile to the end"),
        #[expect(clippy::empty_loop, reason = "the point of it")]
        Deed::Loop => loop {},
        Deed::Hog => {
            let mut hoard = Vec::new();
            loop {
                hoard.push(vec![1u8; 1 << 20]);
                std::hint::black_box(&hoard);
            }
        }
        Deed::Follow { job_type } => {
            let id = ctx.enqueue(&job_type, Double { n: 21 }, JobOptions::new())?;
            Ok(Done::Followed { id })
        }
        Deed::Random => Ok(Done::Drew { random: [RandomState::new().hash_one(0)] }),
        Deed::Fetch { url } => fetch(url, ctx),
        Deed::Steps { job_type } => {
            ctx.step("mail", || Ok(ctx.enqueue(&job_type, Double { n: 1234 }, JobOptions::new())?))?;
            let at = ctx.step("at", || Ok(ctx.attempt()))?;
            ctx.sleep("nap", Duration::from_millis(100));
            if ctx.attempt() == 1 {
                return Err(retry_after("once more", Duration::ZERO));
            }
            Ok(Done::Stepped { at, key: ctx.step_key("at") })
        }
        Deed::Print => {
            print!("no newline");
            Ok(Done::Printed {})
        }
        Deed::SwallowSleep => {
            _ = catch_unwind(AssertUnwindSafe(|| ctx.sleep("grace", Duration::from_secs(30 * 86_400))));
            Ok(Done::Slept { slept: true })
        }
        Deed::FailedStep { job_type } => {
            _ = ctx.step("doomed", || -> Result<()> {
                ctx.enqueue(&job_type, Double { n: 21 }, JobOptions::new())?;
                Err(retry("doomed"))
            });
            Ok(Done::Ignored { ignored: true })
        }
        Deed::CaughtFailure => pay(ctx),
        Deed::Order { url } => order(&url, ctx),
        Deed::Race { ms } => race(Duration::from_millis(ms), ctx),
        Deed::Signal => Ok(Done::Signalled { signal: ctx.wait_for_signal("go", None)? }),
        Deed::SignalTimeout => match ctx.wait_for_signal("go", Some(Duration::from_millis(100))) {
            Err(SignalError::Timeout(_)) => Ok(Done::TimedOut { timed_out: true }),
            signal => Ok(Done::Signalled { signal: signal? }),
        },
        Deed::UncaughtTimeout => {
            Ok(Done::Signalled { signal: ctx.wait_for_signal("go", Some(Duration::from_millis(100)))? })
        }
        Deed::Children { job_type } => {
            let enqueue = |n| ctx.enqueue(&job_type, Double { n }, JobOptions::new());
            await_jobs("children", &ctx.step("spawn", || Ok([enqueue(21)?, enqueue(-1)?]))?, ctx)
        }
        Deed::Foreign { id } => await_jobs("foreign", &[id], ctx),
    }
}

fn pay(ctx: &Context) -> Result<Done> {
    let charge = || if ctx.attempt() == 1 { Err(retry_after("declined", Duration::ZERO)) } else { Ok(()) };
    let Err(Error::StepFailed(failed)) = ctx.step_with("card", StepOptions::new().tries(1), charge) else {
        return Ok(Done::Paid { paid: true });
    };
    ctx.step("invoice", || Ok(()))?;
    ctx.sleep("nap", Duration::from_millis(100));
    if ctx.attempt() == 1 {
        return Err(retry_after("once more", Duration::ZERO));
    }
    Ok(Done::Caught { caught: failed.message })
}

fn order(url: &str, ctx: &Context) -> Result<Done> {
    let version = std::env::var("VERSION")?;
    let is_renamed = version == "renamed" || (version == "patched" && ctx.patched("rename"));
    let payment = if is_renamed { "pay" } else { "charge" };
    ctx.step(payment, || Ok(log::info!("ran {payment}")))?;
    ctx.wait_for_signal::<Value>("packed", None)?;
    let shipped = ctx.step_with("ship", StepOptions::new().tries(2), || {
        log::info!("ran ship");
        fetch(url.to_owned(), ctx).map(drop)
    });
    if let Err(Error::StepFailed(failed)) = &shipped
        && failed.status == Some(503)
    {
        ctx.step("refund", || Ok(log::info!("ran refund")))?;
    }
    shipped.map(|()| Done::Paid { paid: true })
}

fn race(deadline: Duration, ctx: &Context) -> Result<Done> {
    let waits = [Wait::signal("approve", None), Wait::signal("reject", None), Wait::sleep("deadline", deadline)];
    let first = ctx.wait_for_first(&waits)?;
    if first.name() == "reject" {
        ctx.wait_for_first(&waits[..1])?;
    }
    Ok(Done::Raced { first: first.name().to_owned(), value: first.signal().ok() })
}

fn await_jobs(name: &str, ids: &[String], ctx: &Context) -> Result<Done> {
    let jobs = ctx.wait_for_jobs::<Value>(name, ids)?.into_iter();
    let jobs = jobs
        .map(|job| json!({"id": job.id, "status": job.status.to_string(), "result": job.result, "error": job.error}));
    Ok(Done::Awaited { jobs: jobs.collect() })
}

fn fetch(url: String, ctx: &Context) -> Result<Done> {
    let from = std::env::var("SENDER")?;
    let response = http::post(url).json(&Sent { from }).send(ctx)?.error_for_status()?;
    let content_type = response.header("content-type").unwrap_or_default().to_owned();
    Ok(Done::Fetched { status: response.status(), body: response.json()?, content_type })
}

jobq_guest::handler!(handle);
