//! Python scripts. These tests need the engine of `jobq engine build` in `JOBQ_PYTHON_ENGINE`, and are skipped without it.

mod agent_guide;
mod deployed;
mod errors;
mod files;
mod loading;
mod local_time;
mod packages;
mod sqlite;
mod support;
mod top_level;
mod unfinished;
mod workflows;

pub(super) use self::support::compile_engine;
