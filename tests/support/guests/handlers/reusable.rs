//! Proves that a component can serve several attempts: counts its jobs, and does what the payload's `action` names.

use std::sync::atomic::{AtomicU32, Ordering};

use guests::{Job, JobError, log, reuse};
use serde_json::{Value, json};
use wasip2::filesystem::preopens::get_directories;
use wasip2::filesystem::types::{DescriptorFlags, ErrorCode, OpenFlags, PathFlags};

guests::handler!(act);

static JOBS: AtomicU32 = AtomicU32::new(0);

#[derive(serde::Deserialize)]
#[serde(rename_all = "snake_case", tag = "action")]
enum Action {
    IsEnabled,
    /// Logs and prints this text.
    Print {
        text: String,
    },
    Trace,
    Fail,
    Spin,
    Retire,
    LeaveFileOpen,
    /// Keeps only a stream of a file that it has deleted.
    KeepReader,
}

fn act(job: Job) -> Result<String, JobError> {
    let jobs = JOBS.fetch_add(1, Ordering::Relaxed) + 1;
    let mut value = Value::Null;
    match guests::payload(&job)? {
        Action::IsEnabled => value = reuse::is_enabled().into(),
        Action::Print { text } => {
            log::write(log::Level::Info, &format!("log {text}"));
            println!("stdout {text}");
        }
        Action::Trace => {
            let mut variables = wasip2::cli::environment::get_environment().into_iter();
            value = variables.find(|(name, _)| name == "TRACEPARENT").map(|(_, value)| value).into();
        }
        Action::Fail => return Err(JobError::Retry("boom".to_owned())),
        Action::Spin => loop {
            std::hint::black_box(());
        },
        Action::Retire => reuse::retire(reuse::Reason::RunningTask),
        Action::LeaveFileOpen => std::mem::forget(std::fs::File::create("/data/open")),
        Action::KeepReader => keep_reader().map_err(|code| JobError::Fatal(code.to_string()))?,
    }
    guests::result(&json!({ "jobs": jobs, "value": value }))
}

fn keep_reader() -> Result<(), ErrorCode> {
    let (dir, _) = get_directories().into_iter().find(|(_, path)| path == "/data").ok_or(ErrorCode::NoEntry)?;
    let file = dir.open_at(PathFlags::empty(), "kept", OpenFlags::CREATE, DescriptorFlags::READ)?;
    std::mem::forget(file.read_via_stream(0)?);
    dir.unlink_file_at("kept")
}
