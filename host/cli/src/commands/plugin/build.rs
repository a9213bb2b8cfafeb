//! `jobq plugin build`: bundles an application's handlers, or builds a project in another language.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytesize::ByteSize;
use jobq_config::Settings;
use jobq_queue::Digest;
use jobq_sandbox::Sandbox;
use jobq_sandbox::plugins::Cache;
use serde::{Deserialize, Serialize};

use super::application::{Application, Bundle, LoadRecord, Loaded, lock_staging};
use super::plugin_file::{FileArgs, PluginFile};
use super::project::{Outputs, Project, STATE_DIR, build_command, lock, refresh_sdk};
use super::target::Target;
use crate::context::Context;
use crate::exit::{self, Code, Failure};
use crate::print::output::{self, print_stderr};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
In an application with a package.json or a pyproject.toml, bundles each handler
in DIR with its dependencies, checks that it loads, and writes it to the plugin
directory: as `NAME.js` for JavaScript and TypeScript, or `NAME.pyz` for Python.
Subdirectories, tests and files whose names start with `_` aren't handlers. This
needs Node or Python. It skips the handlers of external types, and adds the
bundles to the plugin directory's `.gitignore`. If the npm package jobq-sdk is
installed, it declares the job types in DIR/jobq.d.ts, but doesn't check types.

In a project that `jobq plugin new` created for another language, writes
`NAME.wasm` to the project's directory. It first updates the project's copy of
the SDK to match this version of jobq, and keeps any replaced files in `.jobq/`.

Missing tools are installed without root access: from npm or PyPI into
`~/.cache/jobq-tools`, or with rustup. Exits with 5 if the build fails.

Examples:
  jobq plugin build
  jobq plugin build src/handlers
  jobq plugin new resize --lang rust && jobq plugin build resize";

/// The shortest time per attempt that a note about top-level code mentions.
const MIN_REPORTED_COST: Duration = Duration::from_millis(20);

const REUSE_HINT: &str = "hint: each attempt repeats that code, with its imports and connections. To keep them for the \
                          type's next job, set `reuse = true` under `[defaults]` or `[jobs.NAME]` in jobq.toml";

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

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    match Target::find(args.dir.as_deref())?.ok_or_else(nothing_to_build)? {
        Target::Applications(applications) => {
            let bundles = bundle_all(&applications, context)?;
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
    let message = "the current directory is not a plugin project, and an application needs both a jobs/ directory \
                   and a package.json or pyproject.toml beside it";
    Failure::new(Code::NotFound, message).hint(
        "name the directory to build, or create a handler with `jobq plugin new NAME --lang LANGUAGE`; \
         a script in the plugin directory needs no build",
    )
}

/// Bundles the handlers of `applications` into the plugin directory.
pub(crate) fn bundle_all(applications: &[Application], context: &Context) -> anyhow::Result<Vec<Bundle>> {
    let settings = context.settings()?;
    let _lock = lock_staging(&settings.plugins.dir)?;
    let mut bundles = Vec::new();
    for application in applications {
        bundles.extend(bundle(application, &settings)?);
    }
    publish_bundles(&mut bundles, &settings, context)?;
    Ok(bundles)
}

fn bundle(application: &Application, settings: &Settings) -> anyhow::Result<Vec<Bundle>> {
    let handlers = application.handlers();
    if handlers.is_empty() {
        let message = format!("there are no handlers in `{}`", application.handler_dir.display());
        let hint = "create one with `jobq plugin new NAME --lang LANGUAGE`; tests and files named `_*` aren't handlers";
        return Err(Failure::new(Code::Problems, message).hint(hint).into());
    }
    for handler in handlers.iter().filter(|handler| handler.is_external(settings)) {
        print_stderr(format!("skipped {}, because its type is external", handler.file_name()));
    }
    application.write_declarations(settings)?;
    let Some(mut bundler) = application.bundler(settings)? else { return Ok(Vec::new()) };
    let output = bundler.stderr(Stdio::inherit()).output().context("cannot start the bundler")?;
    if !output.status.success() {
        return Err(Failure::new(Code::Problems, "the build failed").into());
    }
    Bundle::parse_all(&output.stdout)
}

/// Loads each bundle as a daemon would, which runs its top-level code, and publishes it if that succeeds.
fn publish_bundles(bundles: &mut [Bundle], settings: &Settings, context: &Context) -> anyhow::Result<()> {
    let sandbox = settings.sandbox(1)?;
    let cache = Cache::open(&settings.plugins.cache);
    let mut failed = 0;
    let mut needs_reuse = false;
    for bundle in &mut *bundles {
        let plugin = PluginFile::of(&FileArgs { file: bundle.location().to_owned(), job_type: None }, context);
        match plugin.and_then(|plugin| publish_bundle(bundle, &plugin, &sandbox, &cache)) {
            Ok(repeats_code) => needs_reuse |= repeats_code,
            Err(error) => {
                bundle.discard();
                exit::report(&error);
                failed += 1;
            }
        }
    }
    if needs_reuse {
        print_stderr(REUSE_HINT);
    }
    if failed > 0 {
        let failure = Failure::new(Code::Problems, format!("{failed} of {} bundles cannot be loaded", bundles.len()));
        return Err(failure.hint("their files in the plugin directory weren't changed").into());
    }
    Ok(())
}

/// Returns whether every attempt of the bundle repeats top-level code.
fn publish_bundle(bundle: &mut Bundle, plugin: &PluginFile, sandbox: &Sandbox, cache: &Cache) -> anyhow::Result<bool> {
    let Loaded { digest, note } = load_once(bundle, plugin, sandbox, cache)?;
    bundle.publish()?;
    bundle.digest = Some(Digest(digest));

    let Some(note) = note else { return Ok(false) };
    let is_reused = plugin.type_options.reuse;
    print_stderr(format!("note: {}: {}{}", bundle.file.display(), note.text(is_reused), cost_clause(note.cost)));
    Ok(!is_reused)
}

/// Loads a bundle, unless an earlier build has.
fn load_once(bundle: &Bundle, plugin: &PluginFile, sandbox: &Sandbox, cache: &Cache) -> anyhow::Result<Loaded> {
    let file = bundle.file.display();
    let record = LoadRecord::of(bundle, &plugin.load_options(), sandbox.options());
    let record = record.with_context(|| format!("cannot read `{file}`"))?;
    if let Some(loaded) = record.read() {
        return Ok(loaded);
    }

    let version = plugin.load(sandbox, cache);
    let version =
        version.map_err(|error| Failure::new(Code::Problems, format!("`{file}` cannot be loaded: {error}")))?;
    let loaded = Loaded { digest: version.digest(), note: version.plugin().note().cloned() };
    // Without a record, the next build only loads the bundle again.
    _ = record.write(&loaded);
    Ok(loaded)
}

/// The cost is the difference between two measurements, so a small one says nothing.
fn cost_clause(cost: Duration) -> String {
    if cost < MIN_REPORTED_COST { String::new() } else { format!(", which takes roughly {} ms", cost.as_millis()) }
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
