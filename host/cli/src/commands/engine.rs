//! `jobq engine`: builds the Python engine, which only the release packages contain.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, io};

use anyhow::Context as _;
use jobq_sandbox::{EngineSource, Language};

use super::plugin::project::{lock_dir, python_with, template, tools_cache, unpack};
use crate::exit::{Code, Failure};
use crate::print::output;

/// The variable that names a file to use as the Python engine.
pub(crate) const ENGINE_VARIABLE: &str = "JOBQ_PYTHON_ENGINE";

/// The embedded paths that the engine is built from, and a hash of their files. `build.rs` defines both.
const SOURCES: &str = env!("JOBQ_ENGINE_SOURCES");
const FINGERPRINT: &str = env!("JOBQ_ENGINE_FINGERPRINT");

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Build the engine that runs Python scripts
    #[command(after_help = BUILD_HELP)]
    Build,
}

const BUILD_HELP: &str = "\
Only a jobq that you built with Cargo needs this, because jobq's packages
contain the engine. It needs Python 3.11 or newer, Rust and the network, but no
root access. The first build takes about 15 minutes on two cores.

Prints the path of the engine, which is in `~/.cache/jobq-tools`. jobq finds it
there. For a daemon that runs as another user, copy the file, and set
JOBQ_PYTHON_ENGINE to the path of the copy. Build it again after upgrading jobq.

Examples:
  jobq engine build";

pub(crate) fn run(command: &Command) -> anyhow::Result<Code> {
    let Command::Build = command;
    let file = cached_engine()?;
    let cache = file.parent().context("the engine's path has no directory")?;
    let _lock = lock_dir(cache).with_context(|| format!("cannot write to `{}`", cache.display()))?;
    if !file.exists() {
        build(cache, &file)?;
    }

    output::print(&file.display().to_string())?;
    Ok(Code::Ok)
}

/// Tells the sandbox where the Python engine is. `embedded` is the one in the executable, compressed with Brotli.
/// `named` is the value of [`ENGINE_VARIABLE`].
pub(crate) fn locate(embedded: Option<&'static [u8]>, named: Option<OsString>) {
    if let Some(path) = named.filter(|path| !path.is_empty()) {
        Language::set_python_engine(EngineSource::File(path.into()));
    } else if let Some(engine) = embedded {
        Language::set_python_engine(EngineSource::Compressed(engine));
    } else if let Ok(path) = cached_engine() {
        Language::set_python_engine(EngineSource::File(path));
    }
}

/// Returns where the engine for this version of jobq is, once it has been built.
fn cached_engine() -> Result<PathBuf, Failure> {
    Ok(tools_cache("the Python engine")?.join(format!("python-engine/engine-{FINGERPRINT}.wasm")))
}

fn build(cache: &Path, file: &Path) -> anyhow::Result<()> {
    let files: Vec<_> = SOURCES.split(' ').flat_map(|path| template::copy_all(path, path)).collect();
    let sources = unpack("engine-builder", &files)?;
    let mut builder = python_with(&template::tools("guest-sdk/python/engine"))?;
    builder.args(["-B", "-m", "builder"]).arg(cache).arg(file);
    builder.current_dir(sources.join("guest-sdk/python/engine")).stdout(io::stderr());
    if !builder.status().context("cannot start the build")?.success() {
        let failure = Failure::new(Code::Problems, "the build of the Python engine failed");
        return Err(failure.hint("see the message above; the next build continues with the step that failed").into());
    }
    Ok(())
}
