//! The variables of the process and of its env file, and the `${NAME}` references to them.
//!
//! The SDKs' workers implement the same rules, and dotenv libraries disagree with each other, so all three
//! implementations are tested against `tests/support/variables.json`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};

use thiserror::Error;

use super::env_syntax::{self, Content, Flaw};
use crate::TextFile;

/// The most bytes that references may insert into one value. Without a limit, a few references to references could
/// exhaust memory.
const MAX_VALUE: usize = 1 << 20;

/// The most bytes that references may insert into all the values of one file, which may repeat a large one.
const MAX_TOTAL: usize = 16 << 20;

/// The shortest ciphertext of dotenvx, in Base64 characters: a compressed public key, a nonce and a tag.
const MIN_CIPHERTEXT: usize = 80;

/// Which file adds variables to those of the process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum EnvFile {
    /// No file.
    #[default]
    None,
    /// The `.env` beside the settings, which may be missing or unreadable.
    Default(PathBuf),
    /// The regular file that `--env-file` names.
    Named(PathBuf),
    /// The pipe or device that `--env-file` names, which can be read only once.
    Stream(PathBuf),
}

impl EnvFile {
    /// The maximum size of the file, in bytes.
    pub const MAX_BYTES: usize = 1 << 20;

    /// Returns the file for a value of `--env-file`.
    pub fn named(path: PathBuf) -> Self {
        if path.exists() && !path.is_file() { Self::Stream(path) } else { Self::Named(path) }
    }

    /// Returns the path of the file, which may not exist, unless it can't be read again.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::None | Self::Stream(_) => None,
            Self::Default(path) | Self::Named(path) => Some(path),
        }
    }
}

/// Why a variable can't be used. No message shows a value.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum VariableError {
    /// A reference names a variable that has no value.
    #[error("the variable {0} is not set")]
    Unset(String),
    /// A `${` doesn't begin a reference.
    #[error("`${{` must begin `${{NAME}}` or `${{NAME:-default}}`; write `$${{` for the characters themselves")]
    Syntax,
    /// A reference names a variable that isn't text.
    #[error("the variable {0} is not UTF-8")]
    NotText(String),
    /// The result of an expansion is too large.
    #[error("the value is larger than 1 MiB")]
    TooLarge,
    /// The [`ExpansionBudget`] is used up.
    #[error("the references in this file add up to more than 16 MiB")]
    OverBudget,
    /// A line of the env file can't be understood, expanded or used. Every value that refers to it shares the message.
    #[error("{0}")]
    InFile(Arc<str>),
    /// The variable may be in a `.env` that can't be read.
    #[error("its variable is not in the environment, and jobq {0}")]
    Unreadable(EnvFileError),
}

/// An env file can't be read.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("cannot read the variables in `{}`: {reason}", path.display())]
pub struct EnvFileError {
    path: PathBuf,
    reason: String,
}

/// Counts the bytes that references have inserted into the values of one file.
#[derive(Debug, Default)]
pub struct ExpansionBudget {
    used: usize,
}

/// The variables of the process, and those that its env file adds.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Variables {
    pub(super) of_process: BTreeMap<String, OsString>,
    file: EnvFile,
    /// The file is often shared with an application, so a line that is invalid only fails when its variable is used.
    pub(super) of_file: BTreeMap<String, Result<String, VariableError>>,
    /// The file's variables whose value depends on one that the process sets differently, each with that one's name.
    pub(super) conflicts: BTreeMap<String, String>,
    /// The file's variables whose value depends on one of the process.
    pub(super) from_process: BTreeSet<String>,
    /// Whether the settings may use only the variables that the file names.
    pub(super) is_file_required: bool,
    unreadable: Option<EnvFileError>,
}

impl Variables {
    /// Reads the variables of this process.
    pub fn of_process() -> Self {
        std::env::vars_os().map(|(name, value)| (name.to_string_lossy().into_owned(), value)).collect()
    }

    /// Reads `file`, instead of any earlier one. Its variables don't replace those of the process.
    ///
    /// # Errors
    ///
    /// Fails if the user has named a file that can't be read. For `.env`, see [`unreadable`](Self::unreadable).
    pub fn with_file(&self, file: EnvFile) -> Result<Self, EnvFileError> {
        let mut variables = Self { of_process: self.of_process.clone(), file: file.clone(), ..Self::default() };
        let (path, read) = match &file {
            EnvFile::None => return Ok(variables),
            // Some people give this name to a virtual environment.
            EnvFile::Default(path) if path.is_dir() || !(path.exists() || path.is_symlink()) => return Ok(variables),
            EnvFile::Default(path) | EnvFile::Named(path) => (path, TextFile::read(path, EnvFile::MAX_BYTES)),
            EnvFile::Stream(path) => (path, read_stream(path)),
        };
        if let Err(error) = read.and_then(|content| variables.add_lines(&content, path)) {
            let error = EnvFileError { path: path.clone(), reason: error.to_string() };
            if !matches!(file, EnvFile::Default(_)) {
                return Err(error);
            }
            variables.unreadable = Some(error);
        }
        Ok(variables)
    }

    /// Reads the env file again, unless it is a stream.
    ///
    /// # Errors
    ///
    /// Fails like [`with_file`](Self::with_file). Also fails if `.env` has become unreadable and had variables that
    /// act without a reference, because their settings would return to the defaults.
    pub fn reread(&self) -> Result<Self, EnvFileError> {
        if matches!(self.file, EnvFile::Stream(_)) {
            return Ok(self.clone());
        }
        let current = self.with_file(self.file.clone())?;
        let had_settings = self.of_file.keys().any(|name| name.starts_with("JOBQ_") || name.starts_with("PG"));
        match current.unreadable {
            Some(error) if had_settings => Err(error),
            _ => Ok(current),
        }
    }

    /// Returns the env file.
    pub const fn file(&self) -> &EnvFile {
        &self.file
    }

    /// Returns why `.env` can't be read, if it can't. It may be for the application's eyes only, so this is an error
    /// only for a reference or a secret whose variable isn't in the environment.
    pub const fn unreadable(&self) -> Option<&EnvFileError> {
        self.unreadable.as_ref()
    }

    /// Returns the value of an optional variable, such as `JOBQ_URL`, or `None` if it is unset.
    ///
    /// # Errors
    ///
    /// Fails if it comes from a line of the env file that can't be understood or expanded.
    pub fn get(&self, name: &str) -> Result<Option<OsString>, VariableError> {
        Ok(self.find(name)?.map(OsStr::to_owned))
    }

    /// Like [`get`](Self::get), for a variable that the settings name. Also fails if only an unreadable file could
    /// have it, or if it comes from the wrong source.
    pub(crate) fn get_needed(&self, name: &str) -> Result<Option<&OsStr>, VariableError> {
        self.check_source(name)?;
        match (self.find(name)?, &self.unreadable) {
            (None, Some(error)) => Err(VariableError::Unreadable(error.clone())),
            (value, _) => Ok(value),
        }
    }

    fn find(&self, name: &str) -> Result<Option<&OsStr>, VariableError> {
        match self.of_process.get(name) {
            Some(value) => Ok(Some(value)),
            None => Ok(self.in_file(name)?.map(OsStr::new)),
        }
    }

    /// Returns the value that the env file gives a variable, even if the process has a different value.
    ///
    /// # Errors
    ///
    /// Fails if its line can't be understood or expanded.
    pub fn in_file(&self, name: &str) -> Result<Option<&str>, VariableError> {
        self.of_file.get(name).map(|value| value.as_deref().map_err(Clone::clone)).transpose()
    }

    /// Returns the name of each variable once, in alphabetical order.
    pub fn names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.of_process.keys().chain(self.of_file.keys()).map(String::as_str).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Replaces each `${NAME}` and `${NAME:-default}` in `text`, and each `$${` with `${`. The default applies if the
    /// variable is unset or empty. Any other `$` is kept, and so is everything in the variables' values.
    ///
    /// # Errors
    ///
    /// See [`VariableError`]. Nothing is copied before the limits are checked.
    pub fn expand(&self, text: &str, budget: &mut ExpansionBudget) -> Result<String, VariableError> {
        let mut parts = Vec::new();
        let mut inserted = 0;
        let mut rest = text;
        while let Some((before, after)) = rest.split_once("${") {
            parts.push(before);
            if before.ends_with('$') {
                parts.push("{");
                rest = after;
                continue;
            }
            let (reference, after) = after.split_once('}').ok_or(VariableError::Syntax)?;
            let value = self.resolve(reference)?;
            inserted += value.len();
            if inserted > MAX_VALUE {
                return Err(VariableError::TooLarge);
            }
            parts.push(value);
            rest = after;
        }
        parts.push(rest);

        if budget.used + inserted > MAX_TOTAL {
            return Err(VariableError::OverBudget);
        }
        budget.used += inserted;
        Ok(parts.concat())
    }

    /// Returns the value of a reference, given the text between its braces.
    fn resolve<'a>(&'a self, reference: &'a str) -> Result<&'a str, VariableError> {
        let (name, default) = match reference.split_once(":-") {
            Some((name, default)) => (name, Some(default)),
            None => (reference, None),
        };
        if !is_variable(name) || reference.contains("${") {
            return Err(VariableError::Syntax);
        }
        // A value of the file is known to be text, and checking it again for each reference would be slow.
        let value = match self.in_file(name) {
            Ok(Some(value)) if !self.of_process.contains_key(name) => Some(value),
            _ => match self.get_needed(name)? {
                Some(value) => Some(value.to_str().ok_or_else(|| VariableError::NotText(name.to_owned()))?),
                None => None,
            },
        };
        match (value, default) {
            (None | Some(""), Some(default)) => Ok(default),
            (Some(value), _) => Ok(value),
            (None, None) => Err(VariableError::Unset(name.to_owned())),
        }
    }

    fn add_lines(&mut self, file: &TextFile, path: &Path) -> io::Result<()> {
        let line_ending = if file.lossy_text().contains('\n') { "\r\n" } else { "\r" };
        let text = file.lossy_text().replace(line_ending, "\n");
        let statements = env_syntax::parse(&text);
        let has_values = statements.iter().any(|it| matches!(it.content, Content::Literal(_) | Content::Template(_)));
        if !has_values && text.contains('\0') {
            return Err(io::Error::other("it is not UTF-8 text; save it as UTF-8"));
        }
        if !has_values && text.trim_start().starts_with('{') {
            return Err(io::Error::other("it is JSON; write each variable as NAME=value"));
        }

        // A line may refer to a variable that the file sets only further down.
        for statement in &statements {
            if let Content::Literal(value) | Content::Template(value) = &statement.content
                && self.of_process.get(&statement.name).is_some_and(|other| other != value.as_str())
            {
                self.conflicts.insert(statement.name.clone(), statement.name.clone());
            }
        }

        let mut budget = ExpansionBudget::default();
        for statement in statements.into_iter().filter(|statement| !statement.name.is_empty()) {
            let name = statement.name.as_str();
            let line = statement.line;
            let error = |cause: &dyn fmt::Display| {
                VariableError::InFile(format!("{name} on line {line} of `{}` {cause}", path.display()).into())
            };
            let mut conflict = None;
            let value = match statement.content {
                Content::Comment => continue,
                Content::Flawed(flaw) if !flaw.replaces_value() && self.of_file.contains_key(name) => continue,
                Content::Flawed(flaw) => Err(error(&flaw)),
                Content::Literal(value) | Content::Template(value)
                    if file.has_invalid_bytes() && value.contains(char::REPLACEMENT_CHARACTER) =>
                {
                    Err(error(&Flaw::NotText))
                }
                Content::Literal(value) | Content::Template(value) if is_ciphertext(&value) => {
                    Err(error(&Flaw::Encrypted))
                }
                Content::Literal(value) => Ok(value),
                Content::Template(value) => {
                    let is_default = |other: &str| other == name && !self.of_file.contains_key(name);
                    conflict =
                        references(&value).filter(|it| !is_default(it)).find_map(|it| self.conflicts.get(it)).cloned();
                    let is_outside = |it: &str| self.of_process.contains_key(it) || self.from_process.contains(it);
                    if references(&value).any(is_outside) {
                        self.from_process.insert(name.to_owned());
                    }
                    self.expand(&value, &mut budget).map_err(|cause| match cause {
                        VariableError::InFile(_) => cause,
                        _ => error(&format_args!("cannot be expanded: {cause}")),
                    })
                }
            };
            if let Ok(value) = &value
                && self.of_process.get(name).is_some_and(|other| other != value.as_str())
            {
                conflict = Some(name.to_owned());
            }
            match conflict {
                Some(cause) => self.conflicts.insert(name.to_owned(), cause),
                None => self.conflicts.remove(name),
            };
            self.of_file.insert(name.to_owned(), value);
        }
        Ok(())
    }
}

/// Returns the names that `template` refers to.
fn references(template: &str) -> impl Iterator<Item = &str> {
    template.split("${").skip(1).filter_map(|rest| rest.split([':', '}']).next())
}

/// Returns whether `value` is what dotenvx or SOPS leaves in a file that it has encrypted.
pub(super) fn is_ciphertext(value: &str) -> bool {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    match value.strip_prefix("encrypted:") {
        Some(rest) => rest.len() >= MIN_CIPHERTEXT && rest.bytes().all(is_base64),
        None => value.starts_with("ENC[AES256_GCM,") && value.ends_with(']'),
    }
}

/// An empty pipe means that its command has failed, whereas `/dev/null` asks for no variables.
fn read_stream(path: &Path) -> io::Result<TextFile> {
    let file = File::open(path)?;
    let is_pipe = file.metadata()?.file_type().is_fifo();
    let content = TextFile::read_from(file, EnvFile::MAX_BYTES)?;
    if is_pipe && content.lossy_text().is_empty() {
        return Err(io::Error::other("the pipe is empty; check the command that writes to it"));
    }
    Ok(content)
}

/// Shows no variables, because a value may hold a password.
impl fmt::Debug for Variables {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Variables").field("file", &self.file).finish_non_exhaustive()
    }
}

impl<V: Into<OsString>> FromIterator<(String, V)> for Variables {
    fn from_iter<I: IntoIterator<Item = (String, V)>>(variables: I) -> Self {
        Self {
            of_process: variables.into_iter().map(|(name, value)| (name, value.into())).collect(),
            ..Self::default()
        }
    }
}

/// Returns whether `name` is a valid name for a variable or a secret. When a secret's value is redacted, its name is
/// inserted instead, possibly inside a JSON string. The name therefore must not contain characters that need escaping.
pub fn is_variable(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}
