//! `secrets` and `headers`: variables and HTTP headers whose values come from the daemon's environment or a file.
//!
//! The settings only say where each value is stored. The values are read only by commands that run guests, so other
//! commands don't need access to them. No message shows a value, or a line that may contain one.

use crate::source::variables::Variables;
use crate::source::variables::is_variable;
use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use jobq_queue::TypePattern;
use jobq_sandbox::{HttpGrant, MAX_SECRET_LEN, MIN_SECRET_LEN, SecretHeader};
use serde_json::{Value as Json, json};

use crate::TextFile;
use crate::kind;
use crate::kind::Kind;
use crate::problem::{Findings, Problem, Scope, shown};
use crate::setting::Setting;
use crate::source::span::Span;
use crate::source::tree::{Entry, Shape, Value};

/// The maximum size of a secret's file, in bytes: the longest secret in UTF-16, with a byte order mark and a line ending.
const MAX_FILE_BYTES: usize = 2 * (MAX_SECRET_LEN + 3);

/// Where to find the value of a secret.
#[derive(Clone)]
pub struct SecretSource {
    job_type: TypePattern,
    /// The plan that has the secret. `job_type` is then `self.*`.
    plan: Option<String>,
    name: String,
    origin: Option<HttpGrant>,
    from: Store,
    span: Span,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Store {
    /// A variable in the daemon's environment.
    Env(String),
    File(PathBuf),
}

impl SecretSource {
    /// Returns the job type that receives the secret, or the pattern whose types do.
    pub fn job_type(&self) -> &TypePattern {
        &self.job_type
    }

    /// Returns the name of the variable or header.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the origin that receives the secret as a header, or `None` if it is an environment variable of the
    /// guest.
    pub fn origin(&self) -> Option<&HttpGrant> {
        self.origin.as_ref()
    }

    pub(crate) fn plan(&self) -> Option<&str> {
        self.plan.as_deref()
    }

    pub(super) fn in_plan(self, plan: &str) -> Self {
        Self { plan: Some(plan.to_owned()), ..self }
    }

    /// Returns the file that holds the secret, unless it comes from a variable.
    pub fn file(&self) -> Option<&Path> {
        if let Store::File(file) = &self.from { Some(file) } else { None }
    }

    pub(super) fn is_same_header(&self, other: &Self) -> bool {
        self.origin == other.origin && self.name.eq_ignore_ascii_case(&other.name)
    }

    pub(crate) fn header(&self, origin: &HttpGrant, value: &str) -> Result<SecretHeader, Problem> {
        SecretHeader::new(origin.clone(), &self.name, value).map_err(|error| {
            self.problem(&format!("cannot be sent to {origin} as a header"), "set here").with_help(error.to_string())
        })
    }
}

impl fmt::Display for SecretSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.from {
            Store::Env(variable) => write!(f, "{} from the variable {variable}", self.name),
            Store::File(file) => write!(f, "{} from the file {}", self.name, file.display()),
        }
    }
}

impl fmt::Debug for SecretSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self, self.job_type)
    }
}

impl PartialEq for SecretSource {
    fn eq(&self, other: &Self) -> bool {
        // The span is ignored, because moving a setting within the file doesn't change it.
        self.job_type == other.job_type
            && self.plan == other.plan
            && self.name == other.name
            && self.origin == other.origin
            && self.from == other.from
    }
}

/// The value of `secrets`: where to find each secret of a type. A name can't be both here and in `env`.
pub(crate) fn kind<'k>(
    job_type: &'k TypePattern,
    base: &'k Path,
    env: &'k BTreeMap<String, String>,
) -> Kind<'k, Vec<SecretSource>> {
    let schema = json!({
        "type": "object",
        "propertyNames": { "pattern": "^(?!JOBQ_)[A-Za-z_][A-Za-z0-9_]*$" },
        "additionalProperties": { "oneOf": [source_schema("env"), source_schema("file")] },
    });
    Kind::with_findings(schema, |setting, findings| Some(read(setting, job_type, base, env, findings)))
}

/// The value of `headers`: where to find each header for `origin`. `origin` is `None` if the origin was invalid, and
/// then no header is read.
pub(super) fn headers<'k>(
    job_type: &'k TypePattern,
    base: &'k Path,
    origin: Option<&'k HttpGrant>,
) -> Kind<'k, Vec<SecretSource>> {
    let schema =
        json!({ "type": "object", "additionalProperties": { "oneOf": [source_schema("env"), source_schema("file")] } });
    Kind::with_findings(schema, move |setting, findings| {
        let table = findings.take(setting.table("a table"))?;
        let origin = origin?;
        let header = |entry: &Entry| {
            let setting = Setting { path: format!("{}.{}", setting.path, shown(&entry.key)), value: &entry.value };
            let from = store(&setting, base)?;
            let span = entry.value.span.clone();
            let source = SecretSource {
                job_type: job_type.clone(),
                plan: None,
                name: entry.key.clone(),
                origin: Some(origin.clone()),
                from,
                span,
            };
            // The value isn't read yet, but the header's name can already be checked.
            source.header(origin, "").map(|_| source)
        };
        Some(table.entries.iter().filter_map(|entry| findings.take(header(entry))).collect())
    })
}

fn source_schema(key: &str) -> Json {
    json!({
        "type": "object",
        "properties": { key: { "type": "string", "minLength": 1 } },
        "required": [key],
        "additionalProperties": false,
    })
}

fn read(
    setting: &Setting<'_>,
    job_type: &TypePattern,
    base: &Path,
    env: &BTreeMap<String, String>,
    findings: &mut Findings,
) -> Vec<SecretSource> {
    let Shape::Table(table) = &setting.value.shape else {
        findings.problems.push(written_out(&setting.path, &setting.value.span));
        return Vec::new();
    };
    // If the settings contain a secret's value, report nothing else. Other messages quote the line that they refer to,
    // and could reveal the secret.
    let written: Vec<_> = table.entries.iter().filter(|entry| !is_source(&entry.value)).collect();
    if !written.is_empty() {
        let problem = |entry: &&Entry| written_out(&format!("{}.{}", setting.path, shown(&entry.key)), &entry.key_span);
        findings.problems.extend(written.iter().map(problem));
        return Vec::new();
    }
    let mut sources = Vec::new();
    for entry in &table.entries {
        let path = format!("{}.{}", setting.path, shown(&entry.key));
        match source(&Setting { path, value: &entry.value }, entry, job_type, base) {
            Ok(source) if env.contains_key(&source.name) => {
                let problem = Problem::new(format!("`{}` is both in `env` and in `secrets`", source.name));
                findings.problems.push(problem.at(&entry.key_span, "the handler can see only one of them"));
            }
            Ok(source) => sources.push(source),
            Err(problem) => findings.problems.push(problem),
        }
    }
    sources
}

/// Returns whether `value` may contain a secret itself, instead of only `{ env = … }` and `{ file = … }` references.
/// Messages must not quote such a value.
pub(crate) fn holds_a_value(value: &Value) -> bool {
    match &value.shape {
        Shape::Table(table) => table.entries.iter().any(|entry| !is_source(&entry.value)),
        _ => true,
    }
}

fn is_source(value: &Value) -> bool {
    let Shape::Table(table) = &value.shape else { return false };
    table.entries.iter().all(|entry| matches!(entry.key.as_str(), "env" | "file"))
}

/// Returns the problem for a secret that is written out in the settings. The message gives the line number but doesn't
/// quote the line.
pub(super) fn written_out(path: &str, span: &Span) -> Problem {
    let (line, _) = span.line_and_column();
    Problem::new(format!("{}:{line}: `{path}` does not say where to find the secret", span.source.text.name()))
        .with_help(
            "write { env = \"NAME\" } to read it from the daemon's environment, or { file = \"path\" }; never put the \
             value itself in the settings",
        )
}

fn source(setting: &Setting<'_>, entry: &Entry, job_type: &TypePattern, base: &Path) -> Result<SecretSource, Problem> {
    let name = entry.key.clone();
    let wrong = |what: &str, expected: &str| {
        Err(Problem::new(format!("`{}` {what}", setting.path)).at(&entry.key_span, expected))
    };
    if !is_variable(&name) {
        return wrong("is not a variable name", "expected letters, digits and _ such as API_KEY");
    }
    if name.starts_with("JOBQ_") {
        return wrong("is reserved: jobq sets JOBQ_ variables itself", "expected a name such as API_KEY");
    }
    let from = store(setting, base)?;
    Ok(SecretSource {
        job_type: job_type.clone(),
        plan: None,
        name,
        origin: None,
        from,
        span: setting.value.span.clone(),
    })
}

fn store(setting: &Setting<'_>, base: &Path) -> Result<Store, Problem> {
    let table = setting.table("{ env = \"NAME\" } or { file = \"path\" }")?;
    let [entry] = &table.entries[..] else {
        return Err(
            setting.problem("does not say where the secret is", "expected { env = \"NAME\" } or { file = \"path\" }")
        );
    };
    let inner = Setting { path: format!("{}.{}", setting.path, entry.key), value: &entry.value };
    if entry.key == "file" {
        return kind::read_path(&inner, "the path of a file, such as \"api_key.txt\"", base).map(Store::File);
    }
    match inner.text("the name of an environment variable")? {
        name if name.is_empty() || name.contains(['=', '\0']) => {
            Err(inner.problem("is not a variable name", "expected a name such as \"API_KEY\""))
        }
        name => Ok(Store::Env(name.to_owned())),
    }
}

impl SecretSource {
    /// Reads the secret's value.
    ///
    /// # Errors
    ///
    /// Fails if the value is missing, isn't text, or is too short or too long to be redacted.
    pub fn value(&self, variables: &Variables) -> Result<String, Problem> {
        let value = match &self.from {
            Store::Env(name) => self.read_variable(name, variables)?,
            Store::File(file) => self.read_file(file)?,
        };
        if value.is_empty() {
            return Err(self.problem("is empty", "expected a value"));
        }
        if value.contains('\0') {
            return Err(self.problem("contains a NUL", "expected text without NUL"));
        }
        if self.origin.is_none() && value.len() < MIN_SECRET_LEN {
            let problem = self.problem("is too short", format!("expected at least {MIN_SECRET_LEN} bytes"));
            return Err(problem.with_help(
                "a value this short also occurs in ordinary text, so it cannot be redacted from logs; `env` \
                     accepts values of any length",
            ));
        }
        if value.len() > MAX_SECRET_LEN {
            return Err(self.too_long());
        }
        Ok(value)
    }

    fn read_variable(&self, name: &str, variables: &Variables) -> Result<String, Problem> {
        let value = variables.get_needed(name);
        let Some(value) = value.map_err(|error| self.problem(&format!("cannot be read: {error}"), "used here"))? else {
            // The hint is published with the daemon's status. It omits the name, in case the secret itself was written
            // in its place.
            let hint = "set the variable in .env, or start jobq with it in its environment";
            return Err(self.problem("is not set", "no such variable in the environment").with_help(hint));
        };
        value.to_str().map(str::to_owned).ok_or_else(|| self.problem("is not UTF-8", "expected text"))
    }

    /// Returns the text of `file` without its final line ending.
    fn read_file(&self, file: &Path) -> Result<String, Problem> {
        let text = TextFile::read(file, MAX_FILE_BYTES).and_then(TextFile::into_text).map_err(|error| {
            if error.kind() == ErrorKind::FileTooLarge {
                return self.too_long();
            }
            self.problem(&format!("cannot be read: {error}"), format!("this is `{}`", file.display()))
        })?;
        Ok(text.strip_suffix("\r\n").or_else(|| text.strip_suffix('\n')).unwrap_or(&text).to_owned())
    }

    fn too_long(&self) -> Problem {
        self.problem("is too long", format!("expected at most {MAX_SECRET_LEN} bytes"))
    }

    /// Returns a problem that says `what` is wrong with the secret, and points to where it is configured.
    pub fn problem(&self, what: &str, expected: impl Into<String>) -> Problem {
        let (owner, scope) = match &self.plan {
            Some(plan) => (format!("the plan `{plan}`"), Scope::Daemon),
            None => (format!("`{}`", self.job_type), Scope::Type(self.job_type.to_string())),
        };
        let problem = Problem::new(format!("the secret `{}` of {owner} {what}", shown(&self.name)));
        problem.at(&self.span, expected).with_scope(scope)
    }

    /// Adds a warning if the secret is in a file that every user of this machine can read.
    pub(crate) fn note_if_world_readable(&self, findings: &mut Findings) {
        let Store::File(file) = &self.from else { return };
        let mode = std::fs::metadata(file).map_or(0, |metadata| metadata.permissions().mode());
        if mode & 0o004 != 0 {
            let file = file.display();
            findings.note(
                &self.span,
                format!("every user of this machine can read the secret in `{file}`: run `chmod o-r` on it"),
            );
        }
    }
}
