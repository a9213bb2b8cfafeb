//! `jobq plugin new`: creates a working handler from a template in the binary.

use jobq_config::Needs;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use serde::Serialize;

use super::application::{Application, Ecosystem, HANDLER_DIR, is_hidden_or_shared};
use super::component::{cargo, go};
use super::project::Language;
use super::project::template::{self, GO_IMPORT_PATH, GO_SDK, TemplateFile};
use super::target::project_root;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
For JavaScript, TypeScript and Python, creates one file: in jobs/ if the current
directory has a package.json or a pyproject.toml, and otherwise in the plugin
directory, where it needs no build. For types and tests, install the package
jobq-sdk.

For other languages, creates the directory jobs/NAME with a working handler. A
Rust handler joins the surrounding Cargo workspace, and a Go handler the
surrounding module, which gets one copy of the SDK. If there is none, it is
created. Nothing is downloaded until you build.

To build the handlers in another directory than jobs/, name it in `jobq plugin
build` and `jobq dev`, and deploy with `--no-build`.

Examples:
  jobq plugin new hello --lang ts
  jobq plugin new invoice --lang python
  jobq plugin new nightly_report --lang go --program
  jobq plugin new resize --lang rust --dir handlers  # creates handlers/resize/";

/// A payload that every template accepts, quoted for a shell.
const PAYLOAD: &str = r#"'{"n": 2}'"#;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The name of the plugin, which is also the job type that it serves
    name: String,
    /// The language to write the plugin in
    #[arg(long, value_name = "LANGUAGE")]
    lang: Language,
    /// Create a command-line program that reads its payload from stdin and writes its result to stdout
    #[arg(long)]
    program: bool,
    /// The directory to create the handler in [default: jobs/]
    #[arg(long, value_name = "PARENT")]
    dir: Option<PathBuf>,
}

/// The JSON report of what was created.
#[derive(Debug, Serialize)]
struct Report {
    /// The directory that has the handler's sources.
    dir: String,
    /// The files and directories that were created or changed.
    files: Vec<String>,
    next: Vec<String>,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    template::check_name(&args.name)?;
    let language = args.lang;
    let available = template::languages(args.program);
    if !available.contains(&language) {
        let (this, other) = if args.program { ("program", "without") } else { ("handler", "with") };
        let failure = Failure::usage(format!("there is no {this} template for {language}"));
        let all = available.iter().map(Language::to_string).collect::<Vec<_>>().join(", ");
        let hint = format!("{this} templates exist for {all}; {language} has a template {other} `--program`");
        return Err(failure.hint(hint).into());
    }

    let files = template::files(language, args.program, &args.name);
    let report = match (&files[..], Ecosystem::of(language)) {
        ([script], Some(ecosystem)) => new_script(args, ecosystem, script, context)?,
        _ => new_component(args, files, context)?,
    };
    output::one(context.format(), &report, || render_text(&report))?;
    Ok(Code::Ok)
}

fn new_component(args: &Args, mut files: Vec<TemplateFile>, context: &Context) -> anyhow::Result<Report> {
    if is_hidden_or_shared(&args.name) {
        let failure = Failure::usage(format!("the name of a component cannot start with `_`: `{}`", args.name));
        return Err(failure.hint("such a directory holds shared code, and isn't built").into());
    }
    let settings = context.settings(Needs::Files)?;
    let current_dir = std::env::current_dir().context("cannot read the current directory")?;
    let project = project_root(&settings)?;
    let parent = args.dir.clone().unwrap_or_else(|| project.join(HANDLER_DIR));
    fs::create_dir_all(&parent).with_context(|| format!("cannot create `{}`", parent.display()))?;
    let parent = parent.canonicalize().with_context(|| format!("cannot read `{}`", parent.display()))?;
    let dir = parent.join(&args.name);
    let shown = |path: &Path| path.strip_prefix(&current_dir).unwrap_or(path).display().to_string();
    if is_taken(&dir) {
        return Err(taken(&shown(&dir)).into());
    }

    // Where a new workspace or module goes.
    let new_root = if parent.starts_with(&project) { &project } else { &parent };
    // One above the project that has its own settings belongs to another project, such as a checkout of jobq.
    let may_join = |root: &Path| root.starts_with(new_root) || !root.join("jobq.toml").exists();
    let mut paths = Vec::new();
    match args.lang {
        Language::Rust => {
            let workspace = cargo::Workspace::containing(&parent).filter(|found| may_join(&found.root));
            let workspace = workspace.unwrap_or(cargo::Workspace { root: new_root.clone() });
            let kind = if args.program { cargo::Kind::Program } else { cargo::Kind::Handler };
            paths.extend(workspace.add_member(&dir, kind)?.iter().map(|path| workspace.root.join(path)));
        }
        Language::Go => {
            let module = go::Module::containing(&parent).filter(|found| may_join(&found.root));
            let module = module.unwrap_or(go::Module::at(new_root));
            if module.create()? {
                paths.push(module.root.join(go::MANIFEST));
            }
            if !args.program && module.refresh_sdk()? {
                paths.push(module.root.join(GO_SDK));
            }
            let import_path = module.sdk_import_path()?;
            files = files.into_iter().map(|file| file.replace(GO_IMPORT_PATH, &import_path)).collect();
        }
        _ => {}
    }
    if args.lang != Language::Rust
        && let Some(workspace) = cargo::Workspace::containing(&parent)
        && workspace.exclude_from_glob(&dir)?
    {
        paths.push(workspace.root.join(cargo::MANIFEST));
    }
    create(&parent, &dir, &files)?;
    let top_level: BTreeSet<&str> = files.iter().map(TemplateFile::root).collect();
    paths.extend(top_level.iter().map(|name| dir.join(name)));

    let is_default = parent == project.join(HANDLER_DIR);
    let build = if is_default { String::new() } else { format!(" {}", shown(&parent)) };
    let plugin = settings.plugins.dir.join(format!("{}.wasm", args.name));
    let next = vec![format!("jobq plugin build{build}"), format!("jobq plugin run {} {PAYLOAD}", plugin.display())];
    let listed = |path: &PathBuf| format!("{}{}", shown(path), if path.is_dir() { "/" } else { "" });
    Ok(Report { dir: shown(&dir), files: paths.iter().map(listed).collect(), next })
}

fn new_script(args: &Args, ecosystem: Ecosystem, script: &TemplateFile, context: &Context) -> anyhow::Result<Report> {
    let plugin_dir = context.settings(Needs::Files)?.plugins.dir;
    let dir = match (&args.dir, Application::at(ecosystem, Path::new(""))) {
        (Some(dir), _) => dir.clone(),
        (None, Some(application)) => application.handler_dir,
        (None, None) => plugin_dir.clone(),
    };
    fs::create_dir_all(&dir).with_context(|| format!("cannot create `{}`", dir.display()))?;
    let path = dir.join(&script.path);
    match File::create_new(&path).and_then(|mut file| file.write_all(&script.content)) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            let failure = Failure::new(Code::Conflict, format!("`{}` already exists", path.display()));
            return Err(failure.hint("nothing was changed; choose another name").into());
        }
        written => written.with_context(|| format!("cannot write `{}`", path.display()))?,
    }

    let real_dir = dir.canonicalize().with_context(|| format!("cannot read `{}`", dir.display()))?;
    let is_served = plugin_dir.canonicalize().is_ok_and(|plugin_dir| plugin_dir == real_dir);
    let next = match Application::containing(ecosystem, &real_dir) {
        Some(_) if !is_served => {
            let build = args.dir.as_ref().map_or(String::new(), |dir| format!(" {}", dir.display()));
            let bundle = plugin_dir.join(format!("{}.{}", args.name, ecosystem.bundle_extension()));
            vec![format!("jobq plugin build{build}"), format!("jobq plugin run {} {PAYLOAD}", bundle.display())]
        }
        _ => vec![format!("jobq plugin run {} {PAYLOAD}", path.display())],
    };
    Ok(Report { dir: dir.display().to_string(), files: vec![path.display().to_string()], next })
}

/// Creates all files in a temporary directory and renames that to the target, so that a failure leaves nothing behind.
fn create(parent: &Path, target: &Path, files: &[TemplateFile]) -> anyhow::Result<()> {
    let temporary = tempfile::Builder::new().prefix(".jobq-new-").tempdir_in(parent);
    let temporary = temporary.with_context(|| format!("cannot write to `{}`", parent.display()))?;
    let dir = temporary.path().join("plugin");
    for file in files {
        file.write_below(&dir).with_context(|| format!("cannot write `{}`", file.path))?;
    }

    match fs::rename(&dir, target) {
        Err(error) if is_taken(target) => Err(anyhow::Error::from(error).context(taken(&target.display().to_string()))),
        moved => moved.with_context(|| format!("cannot create `{}`", target.display())),
    }
}

/// Whether something other than an empty directory exists at `target`.
fn is_taken(target: &Path) -> bool {
    let Ok(metadata) = fs::symlink_metadata(target) else { return false };
    let is_empty_dir = metadata.is_dir() && fs::read_dir(target).is_ok_and(|mut entries| entries.next().is_none());
    !is_empty_dir
}

fn taken(target: &str) -> Failure {
    let failure = Failure::new(Code::Conflict, format!("`{target}` exists and is not an empty directory"));
    failure.hint("nothing was changed; choose another name, or another directory with `--dir`")
}

fn render_text(report: &Report) -> String {
    format!("wrote:\n  {}\n\nnext:\n  {}", report.files.join("\n  "), report.next.join("\n  "))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn template_file(path: &str, content: &str) -> TemplateFile {
        TemplateFile { path: path.to_owned(), content: content.as_bytes().to_vec() }
    }

    fn names(dir: &Path) -> Vec<String> {
        fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    }

    #[test]
    fn scripts_are_executable_and_no_temporary_files_are_left() {
        let parent = tempfile::tempdir().unwrap();
        let target = parent.path().join("x");
        let files = [template_file("README.md", "text"), template_file("bin/run", "#!/bin/sh\n")];
        create(parent.path(), &target, &files).unwrap();
        assert_eq!(names(parent.path()), ["x"]);
        let mode = |path: &str| fs::metadata(target.join(path)).unwrap().permissions().mode() & 0o111;
        assert_eq!((mode("README.md"), mode("bin/run")), (0, 0o111));
    }

    #[test]
    fn a_failure_halfway_leaves_nothing_behind() {
        let parent = tempfile::tempdir().unwrap();
        let files = [template_file("a", "a file"), template_file("a/b", "below a file")];
        assert!(create(parent.path(), &parent.path().join("x"), &files).is_err());
        assert!(names(parent.path()).is_empty(), "{:?}", names(parent.path()));
    }
}
