//! `bench/run start`: time from the start of a daemon process until it is ready and until all plugins are loaded.

use std::num::NonZeroUsize;
use std::path::Path;

use jobq::bench::{Machine, median};
use serde::Serialize;

use crate::daemon_dir::{DaemonDir, Plugin, Started};
use crate::report::Progress;

/// A component whose handler returns at once (source: `tests/guests/wat/noop.wat`).
const NOOP: &[u8] = include_bytes!("../../../tests/guests/noop.wasm");

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) starts: Vec<Starts>,
    pub(crate) settings: StartSettings,
    pub(crate) machine: Machine,
}

/// The median startup times for one number of plugins, counted from the start of the process.
#[derive(Debug, Serialize)]
pub(crate) struct Starts {
    pub(crate) plugins: usize,
    pub(crate) cold_ready_ms: f64,
    pub(crate) cold_serving_ms: f64,
    pub(crate) cached_ready_ms: f64,
    pub(crate) cached_serving_ms: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct StartSettings {
    pub(crate) runs: usize,
}

/// Measures `runs` starts with each of these numbers of plugins.
pub(crate) async fn measure(
    plugins: &[NonZeroUsize],
    runs: NonZeroUsize,
    workspace: &Path,
    progress: Progress<'_>,
) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let mut starts = Vec::new();
    for plugins in plugins {
        progress(&format!("{runs} starts with {plugins} plugins, cold and cached"));
        starts.push(measure_with(plugins.get(), runs.get(), workspace).await?);
    }
    Ok(Report { starts, settings: StartSettings { runs: runs.get() }, machine })
}

async fn measure_with(plugins: usize, runs: usize, workspace: &Path) -> anyhow::Result<Starts> {
    let copies: Vec<Plugin> = (0..plugins).map(|number| (format!("noop{number}"), copy(number))).collect();
    let daemon_dir = DaemonDir::create(workspace, &format!("daemon-{plugins}"), &copies).await?;
    let mut cold = Vec::new();
    let mut cached = Vec::new();
    for run in 0..runs {
        if run > 0 {
            daemon_dir.clear_cache()?;
        }
        cold.push(start(&daemon_dir).await?);
        cached.push(start(&daemon_dir).await?);
    }

    let of = |starts: &[Started], figure: fn(&Started) -> f64| median(starts.iter().map(figure));
    let ready = |started: &Started| started.ready.as_secs_f64() * 1e3;
    let serving = |started: &Started| started.serving.as_secs_f64() * 1e3;
    Ok(Starts {
        plugins,
        cold_ready_ms: of(&cold, ready),
        cold_serving_ms: of(&cold, serving),
        cached_ready_ms: of(&cached, ready),
        cached_serving_ms: of(&cached, serving),
    })
}

async fn start(daemon_dir: &DaemonDir) -> anyhow::Result<Started> {
    let (daemon, started) = daemon_dir.start().await?;
    daemon.stop().await?;
    Ok(started)
}

/// The no-op component with a custom section that contains `number`, so that each copy differs.
fn copy(number: usize) -> Vec<u8> {
    let name = b"copy";
    let content = (number as u64).to_le_bytes();
    let mut wasm = NOOP.to_vec();
    // A custom section starts with the id 0, its size, and the length of its name. Both numbers are below 128, so each
    // takes one byte in LEB128.
    wasm.extend([0, (1 + name.len() + content.len()) as u8, name.len() as u8]);
    wasm.extend(name);
    wasm.extend(content);
    wasm
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_are_valid_components_that_differ() {
        let bytes = [copy(0), copy(99)];
        assert_ne!(bytes[0], bytes[1]);
        for wasm in bytes {
            wasmparser::Validator::new().validate_all(&wasm).unwrap();
        }
    }
}
