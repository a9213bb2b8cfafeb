//! `jobq plugin inspect`: what a file is, what it exports and imports, and what its type is granted.

use std::time::Instant;

use bytesize::ByteSize;
use jobq_sandbox::plugins::{Cache, LoadFileError, Version, is_compiled, read};
use jobq_sandbox::table_of;
use jobq_sandbox::{Form, Kind, Language, LoadError, LoadOptions, Metadata, Plugin, Sandbox, UnknownImports};
use serde::Serialize;
use sha2::{Digest, Sha256};

use super::needs;
use super::needs::{Access, Need};
use super::plugin_file::{FileArgs, PluginFile, export_choices};
use crate::context::Context;
use crate::exit::{Code, report_error};
use crate::print::output::{Column, cell};
use crate::print::{output, render};

/// Lists and the names of tools are cut to this many characters when they are printed.
const SHOWN: usize = 60;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Describes the plugin without running a job. For a component with an interface of
its own, it shows each function's signature and an example payload. If the file
can't be loaded, the command shows as much as it can read and exits with 5.

Examples:
  jobq plugin inspect plugins/hello.ts
  jobq plugin inspect resize.wasm --type thumbnails
  jobq plugin inspect resize.wasm -o json | jq '.imports[] | select(.access.is == \"missing\")'";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    file: FileArgs,
}

/// The JSON description of a plugin.
#[derive(Debug, Serialize)]
struct Report {
    file: String,
    r#type: String,
    /// Whether the settings have a section for the type. If they don't, the defaults apply.
    configured: bool,
    size_bytes: usize,
    digest: String,
    /// `component`, `core module` or `script`; null if the file is none of these.
    form: Option<&'static str>,
    /// `handler`, `http handler`, `program` or `function`; null if the plugin can't be loaded.
    kind: Option<&'static str>,
    /// The typed export that the type's jobs call.
    export: Option<String>,
    /// Why the plugin can't be loaded.
    problem: Option<String>,
    /// Why each attempt runs top-level code of the script, if it does.
    note: Option<String>,
    /// Whether the export that jobq calls is asynchronous.
    r#async: bool,
    /// A problem that doesn't prevent loading, but may make attempts fail.
    warning: Option<String>,
    contract: Option<String>,
    made_by: Vec<Producer>,
    trace: Option<Trace>,
    memory: Memory,
    fuel: Option<u64>,
    compiled: Compiled,
    functions: Vec<Function>,
    imports: Vec<Need>,
}

/// A function that `export` can name.
#[derive(Debug, Serialize)]
struct Function {
    name: String,
    signature: String,
    /// The definitions of the named types in the signature.
    types: Vec<String>,
    /// An example payload, as JSON text; null if jobq can't call the function.
    example: Option<String>,
    /// Why jobq can't call the function.
    problem: Option<String>,
}

impl From<jobq_sandbox::Function> for Function {
    fn from(function: jobq_sandbox::Function) -> Self {
        let jobq_sandbox::Function { name, signature, types, example } = function;
        let problem = example.as_ref().err().map(ToString::to_string);
        Self { name, signature, types, example: example.ok(), problem }
    }
}

#[derive(Debug, Serialize)]
struct Producer {
    role: String,
    name: String,
    version: String,
}

/// Whether the stack trace of a trap would show function names and line numbers.
#[derive(Debug, Serialize)]
struct Trace {
    names: bool,
    lines: bool,
}

#[derive(Debug, Serialize)]
struct Memory {
    minimum_bytes: Option<u64>,
    limit_bytes: usize,
}

#[derive(Debug, Serialize)]
struct Compiled {
    /// Whether compiled code was in the cache before this command.
    cached: bool,
    load_ms: f64,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let file = PluginFile::as_served(&args.file, context)?;
    let bytes = read(&file.file).map_err(|error| file.load_failure(&error))?;
    let digest: [u8; 32] = Sha256::digest(&bytes).into();
    let sandbox = file.sandbox()?;
    let cache = file.cache();
    let cached = is_compiled(&file.name(), digest, file.metering(), &sandbox, &cache)?;

    let started = Instant::now();
    let loaded = file.load(&sandbox, &cache);
    let compiled = Compiled { cached, load_ms: started.elapsed().as_micros() as f64 / 1000.0 };

    let report = match &loaded {
        Ok(version) => report(&file, &bytes, digest, Some(version), compiled),
        Err(error) => {
            let substitute = load_leniently(&file, error, &sandbox, &cache);
            let report = report(&file, &bytes, digest, substitute.as_ref(), compiled);
            Report { problem: Some(error.to_string()), export: None, r#async: false, warning: None, ..report }
        }
    };
    output::one(context.format(), &report, || render_text(&report))?;
    match report.problem {
        None => Ok(Code::Ok),
        Some(problem) => {
            report_error(&format!("`{}` cannot be loaded: {problem}", report.file), None);
            Ok(Code::Problems)
        }
    }
}

/// If a file was refused because of its imports or its `export`, loads it again with settings that accept it, so that
/// its functions and imports can be shown.
fn load_leniently(file: &PluginFile, error: &LoadFileError, sandbox: &Sandbox, cache: &Cache) -> Option<Version> {
    if !matches!(error, LoadFileError::Invalid(LoadError::MissingImports(_) | LoadError::Export(_))) {
        return None;
    }
    let options = LoadOptions { unknown_imports: UnknownImports::Trap, export: None, ..file.load_options() };
    match file.load_with(options.clone(), sandbox, cache) {
        Ok(version) => Some(version),
        Err(error) => {
            let export = Some(export_choices(&error).first()?.clone());
            file.load_with(LoadOptions { export, ..options }, sandbox, cache).ok()
        }
    }
}

fn report(file: &PluginFile, bytes: &[u8], digest: [u8; 32], loaded: Option<&Version>, compiled: Compiled) -> Report {
    let is_script = Language::of(&file.name()).is_some();
    let metadata = Metadata::of(bytes);
    let plugin = loaded.map(Version::plugin);
    let limits = &file.type_options.limits;
    let tools = metadata.iter().flat_map(|metadata| metadata.tools.clone());
    Report {
        file: file.file.display().to_string(),
        r#type: file.job_type.to_string(),
        configured: file.settings.resolve(file.job_type.as_str()).has_table(),
        size_bytes: bytes.len(),
        digest: hex::encode(digest),
        form: if is_script { Some("script") } else { metadata.as_ref().map(|metadata| form(metadata.form)) },
        kind: plugin.map(|plugin| kind(plugin.kind())),
        export: plugin.and_then(Plugin::export).map(str::to_owned),
        problem: None,
        note: plugin.and_then(Plugin::note).map(|note| note.text(file.type_options.reuse)),
        r#async: plugin.is_some_and(Plugin::is_async),
        warning: plugin.and_then(Plugin::warning),
        contract: plugin.and_then(Plugin::contract).map(|version| format!("jobq:handler@{version}")),
        made_by: tools.map(|tool| Producer { role: tool.role, name: tool.name, version: tool.version }).collect(),
        trace: metadata.map(|metadata| Trace { names: metadata.has_names, lines: metadata.has_lines }),
        memory: Memory { minimum_bytes: plugin.map(Plugin::minimum_memory), limit_bytes: limits.memory },
        fuel: limits.fuel,
        compiled,
        functions: plugin.map(Plugin::functions).unwrap_or_default().into_iter().map(Function::from).collect(),
        imports: plugin.map_or_else(Vec::new, |plugin| needs::needs(plugin, file.job_type.as_str(), &file.settings)),
    }
}

const fn form(form: Form) -> &'static str {
    match form {
        Form::Component => "component",
        Form::CoreModule => "core module",
    }
}

const fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Handler => "handler",
        Kind::Http => "http handler",
        Kind::Program => "program",
        Kind::Function => "function",
    }
}

fn render_text(report: &Report) -> String {
    let lines = facts(report).into_iter().map(|(name, value)| format!("{name:<12}{value}"));
    let mut text = lines.collect::<Vec<_>>().join("\n");
    for function in &report.functions {
        text = format!("{text}\n\n{}", function_text(function));
    }
    if !report.imports.is_empty() {
        text = format!("{text}\n\n{}", imports(&report.imports));
    }
    let missing: Vec<_> = needs::missing(&report.imports).into_iter().map(|missing| missing.text).collect();
    if !missing.is_empty() {
        let name = &report.r#type;
        let table = table_of(name);
        text = format!(
            "{text}\n\nNot granted to `{name}`, which can still use its job variables and /tmp. To grant these imports, \
             add the settings in parentheses to {table} in jobq.toml:\n  {}",
            missing.join("\n  ")
        );
    }
    text
}

fn facts(report: &Report) -> Vec<(&'static str, String)> {
    let bytes = |bytes: u64| ByteSize::b(bytes).display().iec().to_string();
    let by = if report.configured { "configured in jobq.toml" } else { "not in jobq.toml, so the defaults apply" };
    let mut facts = vec![("file", report.file.clone()), ("type", format!("{}, {by}", report.r#type))];
    let form = report.form.unwrap_or("not WebAssembly");
    let prefix = if report.r#async { "async " } else { "" };
    facts.push(("kind", report.kind.map_or_else(|| form.to_owned(), |kind| format!("{prefix}{kind}, a {form}"))));
    if let Some(export) = &report.export {
        facts.push(("calls", export.clone()));
    }
    if let Some(contract) = &report.contract {
        facts.push(("contract", contract.clone()));
    }
    facts.push(("size", bytes(report.size_bytes as u64)));
    facts.push(("digest", report.digest.clone()));
    if !report.made_by.is_empty() {
        let tool = |producer: &Producer| cell(format!("{} {}", producer.name, producer.version).trim_end(), SHOWN);
        facts.push(("made by", report.made_by.iter().map(tool).collect::<Vec<_>>().join(", ")));
    }
    if let Some(trace) = &report.trace {
        let shows = match (trace.names, trace.lines) {
            (_, true) => "functions with file and line",
            (true, false) => "functions without file and line: it was built without debug information",
            (false, false) => "function numbers only: its names were stripped",
        };
        facts.push(("traps show", shows.to_owned()));
    }

    if let Some(note) = &report.note {
        facts.push(("note", note.clone()));
    }
    if let Some(warning) = &report.warning {
        facts.push(("warning", warning.clone()));
    }

    let limit = bytes(report.memory.limit_bytes as u64);
    if let Some(minimum) = report.memory.minimum_bytes {
        let over =
            if minimum > report.memory.limit_bytes as u64 { ": every attempt will end as out_of_memory" } else { "" };
        facts.push(("memory", format!("starts with {}, limit {limit}{over}", bytes(minimum))));
    }
    let fuel = match report.fuel {
        Some(fuel) => format!("{} per attempt", render::count(fuel)),
        None => "not counted".to_owned(),
    };
    facts.push(("fuel", fuel));
    if report.kind.is_some() {
        let how = if report.compiled.cached { "from the cache" } else { "compiled" };
        facts.push(("loaded", format!("in {:.1}ms, {how}", report.compiled.load_ms)));
    }
    facts
}

fn function_text(function: &Function) -> String {
    let mut lines = vec![format!("{}: {}", function.name, function.signature)];
    lines.extend(function.types.iter().map(|definition| format!("  {definition}")));
    lines.extend(function.example.iter().map(|example| format!("  example: {example}")));
    lines.extend(function.problem.iter().map(|problem| format!("  cannot be called: {problem}")));
    lines.join("\n")
}

fn imports(needs: &[Need]) -> String {
    let columns = [Column::Whole("IMPORTS"), Column::Whole("ACCESS"), Column::Cut("FUNCTIONS")];
    let access = |access: &Access| match access {
        Access::Free => "free".to_owned(),
        Access::Granted(names) => format!("granted: {}", cell(names, SHOWN)),
        Access::Missing(_) => "not granted".to_owned(),
        Access::Denied(_) => "denied".to_owned(),
    };
    let row = |need: &Need| [need.interface.clone(), access(&need.access), cell(&need.functions.join(", "), SHOWN)];
    output::table(columns, needs.iter().map(row))
}
