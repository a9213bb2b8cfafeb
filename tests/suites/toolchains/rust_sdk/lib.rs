//! Shows what an instance keeps between attempts.

use std::sync::atomic::{AtomicU32, Ordering};

use jobq_guest::{Context, Result, log};
use serde::Deserialize;
use serde_json::{Value, json};

static ATTEMPTS: AtomicU32 = AtomicU32::new(0);

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Action {
    Report,
    Customize,
    Panic,
    LogEverything,
}

fn act(action: Action, ctx: &Context) -> Result<Value> {
    let attempts = ATTEMPTS.fetch_add(1, Ordering::Relaxed) + 1;
    log::debug!("debug of {}", ctx.job_id());
    log::debug!(target: "a_library", "parameters of a query");
    log::info!("info of {}", ctx.job_id());
    print!("unfinished line of {}", ctx.job_id());
    match action {
        Action::Report => {}
        Action::Customize => {
            log::set_max_level(log::LevelFilter::Info);
            std::panic::set_hook(Box::new(|_| log::error!("the handler's own hook")));
        }
        Action::LogEverything => {
            log::set_max_level(log::LevelFilter::Trace);
            log::debug!(target: "a_library", "details");
        }
        Action::Panic => panic!("as requested"),
    }
    Ok(json!({"attempts": attempts, "trace": std::env::var("TRACEPARENT").ok()}))
}

jobq_guest::handler! {
    "trace" => act,
    "customize" => act,
}
