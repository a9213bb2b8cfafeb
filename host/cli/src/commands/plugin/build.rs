//! `jobq plugin build`: builds a project's handlers into the plugin directory. `jobq dev` and `jobq deploy` share this.

use jobq_config::Needs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::Context as _;
use jobq_config::Settings;
use jobq_queue::Digest;
use jobq_sandbox::Sandbox;
use jobq_sandbox::plugins::Cache;

use super::application::Application;
use super::built::{Built, LoadRecord, Loaded, ignore_built, lock_staging};
use super::component::go;
use super::plugin_file::{FileArgs, PluginFile};
use super::target::Target;
use crate::context::Context;
use crate::exit::{self, Code, Failure};
use crate::print::output::{self, print_stderr};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Builds each handler in DIR, checks that it loads, writes it to the plugin
directory, and adds it to that directory's `.gitignore`. If a handler fails, its
previous version stays. Names that start with `_` aren't handlers.

A subdirectory NAME becomes `NAME.wasm` if it is a Rust `cdylib` or binary, a Go
`package main`, or a template for C or Zig, or if it has a `build.sh` that writes
a `.wasm` file beside itself. The project's copy of the SDK is first updated to
match this version of jobq, and any replaced files are kept in `.jobq/`.

A JavaScript or TypeScript file is bundled with its dependencies as `NAME.js`,
and a Python file as `NAME.pyz`. That needs a package.json and Node, or a
pyproject.toml and Python. Tests and the handlers of external types are skipped.
If the npm package jobq-sdk is installed, the job types are declared in
DIR/jobq.d.ts, but types aren't checked.

Missing tools are installed without root access: from npm or PyPI into
`~/.cache/jobq-tools`, or with rustup. Exits with 5 if the build fails.

Examples:
  jobq plugin build
  jobq plugin build src/handlers
  jobq plugin build resize  # only the component jobs/resize";

/// The shortest time per attempt that a note about top-level code mentions.
const MIN_REPORTED_COST: Duration = Duration::from_millis(20);

const REUSE_HINT: &str = "hint: each attempt repeats that code, with its imports and connections. To keep them for the \
                          type's next job, set `reuse = true` under `[defaults]` or `[jobs.NAME]` in jobq.toml";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A directory of handlers, or that of one component [default: jobs/]
    #[arg(value_name = "DIR")]
    dir: Option<PathBuf>,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings(Needs::Files)?;
    let target = Target::find(args.dir.as_deref(), &settings)?;
    // An application may use only the SDK's client, and have no handler in Go.
    if let Some(module) = go::Module::containing(&target.dir).filter(go::Module::has_sdk) {
        module.refresh_sdk()?;
    }

    target.check_manifests(&settings)?;
    target.warn_about_orphans(&settings.plugins.dir);
    if target.components().is_empty() && !target.applications().iter().any(Application::has_handlers) {
        return Err(nothing_to_build(args.dir.as_deref()).into());
    }
    let built = build_all(&target, &settings, context)?;
    output::many(context.format(), &built, || built.iter().map(Built::summary).collect::<Vec<_>>().join("\n"))?;
    Ok(Code::Ok)
}

fn nothing_to_build(dir: Option<&Path>) -> Failure {
    let dir = dir.unwrap_or(Path::new("jobs/"));
    Failure::new(Code::NotFound, format!("there are no handlers in `{}`", dir.display())).hint(
        "run this beside jobq.toml, or create a handler with `jobq plugin new NAME --lang LANGUAGE`; \
         a script in the plugin directory needs no build",
    )
}

/// Builds the handlers of `target` into the plugin directory. A component that fails doesn't stop the others.
pub(crate) fn build_all(target: &Target, settings: &Settings, context: &Context) -> anyhow::Result<Vec<Built>> {
    let components = target.components();
    let mut applications = target.applications();
    applications.retain(Application::has_handlers);
    if components.is_empty() && applications.is_empty() {
        return Ok(Vec::new());
    }

    let plugin_dir = &settings.plugins.dir;
    let _lock = lock_staging(plugin_dir)?;
    let mut built = Vec::new();
    for application in &applications {
        built.extend(bundle(application, settings)?);
    }
    let mut failures = Vec::new();
    for component in &components {
        let file = plugin_dir.join(component.dir.plugin_name());
        // A first build can take minutes, and the compilers are silent.
        if !file.exists() {
            print_stderr(format!("building {}", component.dir.name()));
        }
        match component.build(|output| Built::stage_component(output, file)) {
            Ok(file) => built.push(file),
            Err(error) => failures.push(error),
        }
    }
    failures.extend(publish_all(&mut built, settings, context).err());
    ignore_built(plugin_dir, []).with_context(|| format!("cannot write to `{}`", plugin_dir.display()))?;

    let Some(last) = failures.pop() else { return Ok(built) };
    for error in &failures {
        exit::report(error);
    }
    Err(last)
}

fn bundle(application: &Application, settings: &Settings) -> anyhow::Result<Vec<Built>> {
    for handler in application.handlers().iter().filter(|handler| handler.is_external(settings)) {
        print_stderr(format!("skipped {}, because its type is external", handler.file_name()));
    }
    application.write_declarations(settings)?;
    let Some(mut bundler) = application.bundler(settings)? else { return Ok(Vec::new()) };
    let output = bundler.stderr(Stdio::inherit()).output().context("cannot start the bundler")?;
    if !output.status.success() {
        return Err(Failure::new(Code::Problems, "the build failed").into());
    }
    Built::parse_all(&output.stdout)
}

/// Loads each file as a daemon would, which runs a script's top-level code, and publishes it if that succeeds.
fn publish_all(files: &mut [Built], settings: &Settings, context: &Context) -> anyhow::Result<()> {
    let sandbox = settings.sandbox(1)?;
    let cache = Cache::open(&settings.plugins.cache);
    let mut failed = 0;
    let mut needs_reuse = false;
    for built in &mut *files {
        let name = built.file.file_name().unwrap_or_default().to_string_lossy();
        let job_type = settings.plugins.types_naming(&name).next().map(str::to_owned);
        let plugin = PluginFile::of(&FileArgs { file: built.location().to_owned(), job_type }, context);
        match plugin.and_then(|plugin| publish(built, &plugin, &sandbox, &cache)) {
            Ok(repeats_code) => needs_reuse |= repeats_code,
            Err(error) => {
                built.discard();
                exit::report(&error);
                failed += 1;
            }
        }
    }
    if needs_reuse {
        print_stderr(REUSE_HINT);
    }
    if failed > 0 {
        let failure = Failure::new(Code::Problems, format!("{failed} of {} plugins cannot be loaded", files.len()));
        return Err(failure.hint("their files in the plugin directory weren't changed").into());
    }
    Ok(())
}

/// Returns whether every attempt of the plugin repeats top-level code.
fn publish(built: &mut Built, plugin: &PluginFile, sandbox: &Sandbox, cache: &Cache) -> anyhow::Result<bool> {
    let Loaded { digest, note, warning } = load_once(built, plugin, sandbox, cache)?;
    check_other_exports(built, plugin, sandbox, cache)?;
    built.publish()?;
    built.digest = Some(Digest(digest));

    if let Some(warning) = warning {
        print_stderr(format!("warning: {}: {warning}", built.file.display()));
    }
    let Some(note) = note else { return Ok(false) };
    // With reuse, the code runs only once per instance, so the user needn't act.
    if plugin.type_options.reuse {
        return Ok(false);
    }
    print_stderr(format!("note: {}: {}{}", built.file.display(), note.text(false), cost_clause(note.cost)));
    Ok(true)
}

/// Checks that a file still exports the functions that its other job types call.
fn check_other_exports(built: &Built, plugin: &PluginFile, sandbox: &Sandbox, cache: &Cache) -> anyhow::Result<()> {
    let name = built.file.file_name().unwrap_or_default().to_string_lossy();
    let plugins = &plugin.settings.plugins;
    for job_type in plugins.types_naming(&name) {
        let options = plugins.source(job_type, plugin.name()).options;
        if options.export != plugin.load_options().export
            && let Err(error) = plugin.load_with(options, sandbox, cache)
        {
            let message = format!("`{}` cannot be loaded for `{job_type}`: {error}", built.file.display());
            return Err(Failure::new(Code::Problems, message).into());
        }
    }
    Ok(())
}

/// Loads a file, unless an earlier build has.
fn load_once(built: &Built, plugin: &PluginFile, sandbox: &Sandbox, cache: &Cache) -> anyhow::Result<Loaded> {
    let file = built.file.display();
    let record = LoadRecord::of(built, &plugin.load_options(), sandbox.options());
    let record = record.with_context(|| format!("cannot read `{file}`"))?;
    if let Some(loaded) = record.read() {
        return Ok(loaded);
    }

    let version = plugin.load(sandbox, cache);
    let version =
        version.map_err(|error| Failure::new(Code::Problems, format!("`{file}` cannot be loaded: {error}")))?;
    let loaded = Loaded {
        digest: version.digest(),
        note: version.plugin().note().cloned(),
        warning: version.plugin().warning(),
    };
    // If this fails, the next build just loads the file again.
    _ = record.write(&loaded);
    Ok(loaded)
}

/// The cost is the difference between two measurements, so a small one says nothing.
fn cost_clause(cost: Duration) -> String {
    if cost < MIN_REPORTED_COST { String::new() } else { format!(", which takes roughly {} ms", cost.as_millis()) }
}
