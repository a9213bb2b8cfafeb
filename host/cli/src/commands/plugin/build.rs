//! `jobq plugin build`: bundles an application's handlers, or builds a project in another language.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

use anyhow::Context as _;
use bytesize::ByteSize;
use jobq_sandbox::Sandbox;
use jobq_sandbox::plugins::Cache;
use serde::{Deserialize, Serialize};

use super::application::Application;
use super::plugin_file::{FileArgs, PluginFile};
use super::project::{Outputs, Project, STATE_DIR, build_command, lock, refresh_sdk};
use super::target::Target;
use crate::context::Context;
use crate::exit::{self, Code, Failure};
use crate::print::output::{self, print_stderr};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
In an application with a package.json, bundles each JavaScript or TypeScript
file of DIR with everything it imports, writes it to the plugin directory as
`NAME.js`, and checks that it loads. Subdirectories, tests and files whose names
start with `_` aren't handlers. This needs Node, and doesn't check types.

In a project that `jobq plugin new` created for another language, writes
`NAME.wasm` to the project's directory. It first updates the project's copy of
the SDK to match this version of jobq, and keeps any replaced files in `.jobq/`.

Missing tools are installed without root access: from npm or PyPI into
`~/.cache/jobq-tools`, or with rustup. Exits with 5 if the build fails.

Examples:
  jobq plugin build
  jobq plugin build src/handlers
  jobq plugin new resize --lang python && jobq plugin build resize";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The directory to build [default: jobs/ in an application, or the current directory if it is a project]
    #[arg(value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// The JSON report of a project's build.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Built {
    /// The path of the `.wasm` file, relative to the project.
    pub(crate) file: String,
    language: String,
    bytes: u64,
    duration_ms: u128,
}

impl Built {
    pub(crate) fn summary(&self) -> String {
        let seconds = self.duration_ms as f64 / 1000.0;
        format!("built {} ({}) in {seconds:.1}s", self.file, ByteSize::b(self.bytes).display().si())
    }
}

/// The bundler's report of one handler, which is also the JSON output.
#[derive(Debug, Deserialize, Serialize)]
struct Bundle {
    /// The path of the script, relative to the current directory.
    file: PathBuf,
    bytes: u64,
    /// Whether the file was written, as opposed to being up to date.
    changed: bool,
}

impl Bundle {
    fn summary(&self) -> String {
        let file = self.file.display();
        let size = ByteSize::b(self.bytes).display().si();
        if self.changed { format!("built {file} ({size})") } else { format!("{file} is up to date") }
    }
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    match Target::find(args.dir.as_deref())?.ok_or_else(nothing_to_build)? {
        Target::Application(application) => {
            let bundles = bundle(&application, context)?;
            check_bundles(&bundles, context)?;
            let summaries = || bundles.iter().map(Bundle::summary).collect::<Vec<_>>().join("\n");
            output::many(context.format(), &bundles, summaries)?;
        }
        Target::Project(project) => {
            let built = build(&project)?;
            output::one(context.format(), &built, || built.summary())?;
        }
    }
    Ok(Code::Ok)
}

fn nothing_to_build() -> Failure {
    let message = "the current directory is not a plugin project, and has no package.json with a jobs/ directory";
    Failure::new(Code::NotFound, message).hint(
        "name the directory to build, or create a handler with `jobq plugin new NAME --lang LANGUAGE`; \
         a script in the plugin directory needs no build",
    )
}

fn bundle(application: &Application, context: &Context) -> anyhow::Result<Vec<Bundle>> {
    let mut bundler = application.bundler(&context.settings()?.plugins.dir)?;
    application.install_sdk()?;
    let output = bundler.stderr(Stdio::inherit()).output().context("cannot start node")?;
    if !output.status.success() {
        return Err(Failure::new(Code::Problems, "the build failed").into());
    }
    serde_json::from_slice(&output.stdout).context("cannot read the bundler's report")
}

/// Loads each bundle as a daemon would, which runs its top-level code.
fn check_bundles(bundles: &[Bundle], context: &Context) -> anyhow::Result<()> {
    let settings = context.settings()?;
    let sandbox = settings.sandbox(1)?;
    let cache = Cache::open(&settings.plugins.cache);
    let mut failed = 0;
    for bundle in bundles {
        if let Err(error) = check_bundle(&bundle.file, &sandbox, &cache, context) {
            exit::report(&error);
            failed += 1;
        }
    }
    if failed > 0 {
        let failure = Failure::new(Code::Problems, format!("{failed} of {} bundles cannot be loaded", bundles.len()));
        return Err(failure.hint("a running daemon keeps serving their previous versions").into());
    }
    Ok(())
}

fn check_bundle(file: &Path, sandbox: &Sandbox, cache: &Cache, context: &Context) -> anyhow::Result<()> {
    let plugin = PluginFile::of(&FileArgs { file: file.to_owned(), job_type: None }, context)?;
    let version = plugin.load(sandbox, cache).map_err(|error| plugin.load_failure(&error))?;
    if let Some(note) = version.plugin().note() {
        print_stderr(format!("note: {}: {note}", file.display()));
    }
    Ok(())
}

/// Updates the project's copy of the SDK, and then builds `project`.
fn build(project: &Project) -> anyhow::Result<Built> {
    let started = Instant::now();
    let _lock = lock(&project.dir).with_context(|| format!("cannot write to `{STATE_DIR}`"))?;
    if let Some(backup) = refresh_sdk(project)? {
        print_stderr(format!("updated the SDK; the files that it replaced are in {}", backup.display()));
    }

    let outputs = Outputs::scan(project);
    let status = build_command(project)?.status().context("cannot start the build")?;
    if !status.success() {
        return Err(Failure::new(Code::Problems, format!("the build of `{}` failed", project.name)).into());
    }

    let file = outputs.find_plugin(project)?;
    let bytes = fs::metadata(project.dir.join(&file)).with_context(|| format!("cannot read `{file}`"))?.len();
    Ok(Built { file, language: project.language.to_string(), bytes, duration_ms: started.elapsed().as_millis() })
}
