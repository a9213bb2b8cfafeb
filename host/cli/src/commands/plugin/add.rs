//! `jobq plugin add`: installs a stock plugin with its settings.

use jobq_config::Needs;
use jobq_config::{UserDirs, Variables};
use jobq_queue::JobType;
use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use jobq_config::{Environment, Exposure, Location, Settings};
use jobq_sandbox::plugins::{self, LoadFileError, PluginTypes};
use serde::Serialize;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;
use crate::stock::{PLUGINS, Stock};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Copies the plugin into the plugin directory, appends a `[jobs.NAME]` section to
`jobq.toml`, and creates the directories that the section grants. An existing
section is left unchanged. See docs/reference/plugins.md for each plugin's
payload.

Examples:
  jobq plugin add send_email
  jobq plugin add send_email --force  # update the plugin after an upgrade";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The name of the stock plugin
    #[arg(value_name = "NAME", value_parser = parser())]
    plugin: Stock,
    /// Overwrite an existing plugin file with the same name
    #[arg(long)]
    force: bool,
}

fn parser() -> impl TypedValueParser<Value = Stock> {
    PossibleValuesParser::new(PLUGINS.map(|plugin| plugin.name)).try_map(|name| Stock::find(&name).ok_or("unknown"))
}

/// The JSON report of what was installed.
#[derive(Debug, Serialize)]
struct Added {
    r#type: &'static str,
    file: String,
    /// The section that was appended to the settings file, or `None` if the file already had one for this type.
    settings: Option<String>,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings(Needs::Files)?;
    let plugin @ Stock { name, wasm } = args.plugin;
    let Some(settings_file) = &settings.file else {
        let failure = Failure::new(Code::NotFound, "there is no jobq.toml here");
        return Err(failure.hint("create one with `jobq init`, or pass its path with `--config`").into());
    };

    let file = destination(name, &settings)?;
    let is_current = match plugins::read(&file) {
        Ok(found) if found == wasm => true,
        Err(LoadFileError::Unreadable { source, .. }) if source.kind() == ErrorKind::NotFound => false,
        Ok(_) | Err(LoadFileError::TooLarge { .. }) if args.force => false,
        Ok(_) | Err(LoadFileError::TooLarge { .. }) => {
            let failure = Failure::new(Code::Conflict, format!("`{}` exists and is different", file.display()));
            return Err(failure.hint("`--force` replaces it").into());
        }
        Err(error) => return Err(error.into()),
    };

    let section = if settings.resolve(name).has_table() { None } else { Some(plugin.settings()?) };
    if let Some(section) = &section {
        add_section(name, section, settings_file, &settings.variables)?;
    }
    if !is_current {
        install(wasm, &settings.plugins.dir, &file).with_context(|| format!("cannot write `{}`", file.display()))?;
    }

    let added = Added { r#type: name, file: file.display().to_string(), settings: section };
    output::one(context.format(), &added, || render_text(&added, settings_file))?;
    Ok(Code::Ok)
}

/// Returns the path to install the plugin at. Fails if its type has another handler.
fn destination(name: &str, settings: &Settings) -> Result<PathBuf, Failure> {
    let file = format!("{name}.wasm");
    let is_taken = settings.resolve(name).options.is_external
        || settings
            .plugins
            .types
            .get(name)
            .and_then(|options| options.file.as_ref())
            .is_some_and(|named| *named != file);
    if is_taken {
        let failure = Failure::new(Code::Conflict, format!("the settings assign the type `{name}` to another handler"));
        return Err(failure.hint(format!("remove `handler` or `plugin` from [jobs.{name}]")));
    }
    let serving = PluginTypes::read(&settings.plugins).file(name);
    if serving != file {
        let failure = Failure::new(Code::Conflict, format!("`{serving}` already serves the type `{name}`"));
        return Err(failure.hint("rename or delete it"));
    }
    Ok(settings.plugins.dir.join(file))
}

/// Appends `section` to the settings file, and creates the directories that it grants. Changes nothing if a daemon
/// would reject the resulting settings.
fn add_section(name: &str, section: &str, file: &Path, variables: &Variables) -> anyhow::Result<()> {
    let shown = file.display().to_string();
    let old = Location::read_file(file).with_context(|| format!("cannot read `{shown}`"))?;
    if old.is_utf16() {
        let failure = Failure::new(Code::Conflict, format!("nothing was changed, because `{shown}` is in UTF-16"));
        return Err(failure.hint("save it as UTF-8, and try again").into());
    }
    let old = old.into_text().with_context(|| format!("cannot read `{shown}`"))?;
    let addition = format!("{}\n{section}", if old.ends_with('\n') { "" } else { "\n" });

    let base = file.parent().unwrap_or(Path::new(""));
    let refused = |error: jobq_config::ConfigError| {
        let message = format!("nothing was changed, because `{shown}` would be invalid with [jobs.{name}]:\n{error}");
        Failure::new(Code::Conflict, message).hint(format!("write a section like this one, and try again:\n{section}"))
    };
    let environment = Environment::new(variables.clone()).with_user_dirs(UserDirs::of_process());
    let environment = environment.with_needs(Needs::Handler(JobType::parse(name)?));
    let (settings, mut problems) =
        jobq_config::check_valid_parts(&(old + &addition), &shown, base, &environment).map_err(refused)?;
    problems.extend(Exposure::default().problems(&settings));
    problems.retain(|problem| problem.affects(name));
    jobq_config::ConfigError::unless_empty(problems).map_err(refused)?;

    for dir in &settings.resolve(name).options.grants.dirs {
        fs::create_dir_all(&dir.host).with_context(|| format!("cannot create `{}`", dir.host.display()))?;
    }
    // The file is appended to rather than replaced, so that it keeps its owner, mode and links.
    let appended = File::options().append(true).open(file).and_then(|mut file| file.write_all(addition.as_bytes()));
    appended.with_context(|| format!("cannot write `{shown}`"))
}

/// Replaces `file` atomically, so that a daemon never loads half of it.
fn install(wasm: &[u8], dir: &Path, file: &Path) -> std::io::Result<()> {
    fs::create_dir_all(dir)?;
    let mut temporary = tempfile::Builder::new().permissions(Permissions::from_mode(0o644)).tempfile_in(dir)?;
    temporary.write_all(wasm)?;
    temporary.persist(file)?;
    Ok(())
}

fn render_text(Added { r#type, file, settings }: &Added, settings_file: &Path) -> String {
    let settings_file = settings_file.display();
    match settings {
        Some(section) => format!("installed {file}, and added this to {settings_file}:\n\n{}", section.trim_end()),
        None => format!("installed {file}; [jobs.{type}] in {settings_file} is unchanged"),
    }
}
