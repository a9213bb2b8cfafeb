//! `jobq plugin new`: creates a directory with a handler that builds, from a template in the binary.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use serde::Serialize;

use super::project::Language;
use super::project::template::{self, TemplateFile};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Creates a directory with a working handler and a README that explains the
project. Nothing is downloaded until you run `jobq plugin build`.

Examples:
  jobq plugin new resize --lang rust
  jobq plugin new nightly_report --lang go --program
  jobq plugin new resize --lang python --dir handlers  # creates handlers/resize/";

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
    /// The directory to create the project in
    #[arg(long, value_name = "PARENT", default_value = ".")]
    dir: PathBuf,
}

/// The JSON report of what was created.
#[derive(Debug, Serialize)]
struct Report<'a> {
    dir: String,
    files: Vec<&'a str>,
    next: [String; 3],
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
    let target = if args.dir == Path::new(".") { PathBuf::from(&args.name) } else { args.dir.join(&args.name) };
    create(&args.dir, &target, &files)?;

    let report = Report {
        dir: target.display().to_string(),
        files: files.iter().map(|file| file.path.as_str()).collect(),
        next: next(&target, &args.name),
    };
    output::one(context.format(), &report, || render_text(&report))?;
    Ok(Code::Ok)
}

/// Creates all files in a temporary directory and renames that to the target, so that a failure leaves nothing behind.
fn create(parent: &Path, target: &Path, files: &[TemplateFile]) -> anyhow::Result<()> {
    if !parent.is_dir() {
        let failure = Failure::new(Code::NotFound, format!("there is no directory `{}`", parent.display()));
        return Err(failure.hint("create it first, or choose another one with `--dir`").into());
    }
    if is_taken(target) {
        return Err(taken(target).into());
    }

    let temporary = tempfile::Builder::new().prefix(".jobq-new-").tempdir_in(parent);
    let temporary = temporary.with_context(|| format!("cannot write to `{}`", parent.display()))?;
    let dir = temporary.path().join("plugin");
    for file in files {
        file.write_below(&dir).with_context(|| format!("cannot write `{}`", file.path))?;
    }

    match fs::rename(&dir, target) {
        Err(error) if is_taken(target) => Err(anyhow::Error::from(error).context(taken(target))),
        moved => moved.with_context(|| format!("cannot create `{}`", target.display())),
    }
}

/// Whether something other than an empty directory exists at `target`.
fn is_taken(target: &Path) -> bool {
    let Ok(metadata) = fs::symlink_metadata(target) else { return false };
    let is_empty_dir = metadata.is_dir() && fs::read_dir(target).is_ok_and(|mut entries| entries.next().is_none());
    !is_empty_dir
}

fn taken(target: &Path) -> Failure {
    let failure = Failure::new(Code::Conflict, format!("`{}` exists and is not an empty directory", target.display()));
    failure.hint("nothing was changed; choose another name, or another directory with `--dir`")
}

/// Returns the commands that build the project and run it once.
fn next(target: &Path, name: &str) -> [String; 3] {
    let try_it = format!("jobq plugin run {name}.wasm '{{\"n\": 2}}'");
    [format!("cd {}", target.display()), "jobq plugin build".to_owned(), try_it]
}

fn render_text(report: &Report<'_>) -> String {
    let [enter, build, try_it] = &report.next;
    let mut entries: Vec<_> = report.files.iter().filter_map(|path| path.split_inclusive('/').next()).collect();
    entries.dedup();
    format!(
        "created {}:\n  {}\n\nnext:\n  {enter}\n  {build:<44}  # or `jobq plugin dev`, to rebuild on every save\n  \
         {try_it:<44}  # try it without a daemon",
        report.dir,
        entries.join("\n  ")
    )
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
