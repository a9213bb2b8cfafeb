//! The variables of the process and of its env file, and the `${NAME}` references to them.
//!
//! The syntax is a subset of Docker Compose's. The SDKs' workers implement it too, and dotenv libraries disagree with
//! each other, so all three implementations are tested against `tests/support/variables.json`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fmt, io};

use thiserror::Error;

use super::regular_file::read_regular_file;

/// The maximum size of an env file, and of a value after expansion, in bytes. Without a limit, a few references to
/// references could exhaust memory.
const MAX_BYTES: usize = 1 << 20;

/// Which file adds variables to those of the process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum EnvFile {
    /// No file.
    #[default]
    None,
    /// The `.env` beside the settings, which may be missing.
    Default(PathBuf),
    /// The file that `--env-file` names.
    Named(PathBuf),
}

impl EnvFile {
    /// Returns the path of the file, which may not exist.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::None => None,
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
    /// The env file gives this variable a value that can't be expanded.
    #[error("{0} in the env file cannot be expanded: {1}")]
    InFile(String, Box<Self>),
}

/// An env file can't be read.
#[derive(Debug, Error)]
#[error("cannot read the variables in `{}`: {reason}", path.display())]
pub struct EnvFileError {
    path: PathBuf,
    reason: String,
}

/// The variables of the process, and those that its env file adds.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Variables {
    of_process: BTreeMap<String, OsString>,
    file: EnvFile,
    /// The file is often shared with an application, so a value that can't be expanded only fails when it is used.
    of_file: BTreeMap<String, Result<String, VariableError>>,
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
    /// Fails if the file can't be read, or has a line that isn't `NAME=value`.
    pub fn with_file(&self, file: EnvFile) -> Result<Self, EnvFileError> {
        let mut variables = Self { of_process: self.of_process.clone(), file, of_file: BTreeMap::new() };
        let path = match &variables.file {
            EnvFile::None => return Ok(variables),
            // Some people give this name to a virtual environment.
            EnvFile::Default(path) if path.is_dir() || !(path.exists() || path.is_symlink()) => return Ok(variables),
            EnvFile::Default(path) | EnvFile::Named(path) => path.clone(),
        };
        let added = read_text(&path).map_err(|error| error.to_string()).and_then(|text| variables.add_lines(&text));
        match added {
            Ok(()) => Ok(variables),
            Err(reason) => Err(EnvFileError { path, reason }),
        }
    }

    /// Returns the env file.
    pub const fn file(&self) -> &EnvFile {
        &self.file
    }

    /// Returns the value of a variable, or `None` if it is unset.
    ///
    /// # Errors
    ///
    /// Fails if it comes from the env file, and can't be expanded.
    pub fn get(&self, name: &str) -> Result<Option<OsString>, VariableError> {
        match self.of_process.get(name) {
            Some(value) => Ok(Some(value.clone())),
            None => Ok(self.in_file(name)?.map(OsString::from)),
        }
    }

    /// Returns the value that the env file gives a variable, even if the process has a different value.
    ///
    /// # Errors
    ///
    /// Fails if it can't be expanded.
    pub fn in_file(&self, name: &str) -> Result<Option<&str>, VariableError> {
        match self.of_file.get(name) {
            Some(Ok(value)) => Ok(Some(value)),
            Some(Err(error @ VariableError::InFile(..))) => Err(error.clone()),
            Some(Err(error)) => Err(VariableError::InFile(name.to_owned(), Box::new(error.clone()))),
            None => Ok(None),
        }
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
    /// See [`VariableError`].
    pub fn expand(&self, text: &str) -> Result<String, VariableError> {
        let mut expanded = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once("${") {
            expanded += before;
            if before.ends_with('$') {
                expanded.push('{');
                rest = after;
                continue;
            }
            let (reference, after) = after.split_once('}').ok_or(VariableError::Syntax)?;
            expanded += &self.resolve(reference)?;
            if expanded.len() > MAX_BYTES {
                return Err(VariableError::TooLarge);
            }
            rest = after;
        }
        Ok(expanded + rest)
    }

    /// Returns the value of a reference, given the text between its braces.
    fn resolve(&self, reference: &str) -> Result<String, VariableError> {
        let (name, default) = match reference.split_once(":-") {
            Some((name, default)) => (name, Some(default)),
            None => (reference, None),
        };
        if !is_variable(name) || reference.contains("${") {
            return Err(VariableError::Syntax);
        }
        match (self.get(name)?, default) {
            (None, None) => Err(VariableError::Unset(name.to_owned())),
            (None, Some(default)) => Ok(default.to_owned()),
            (Some(value), Some(default)) if value.is_empty() => Ok(default.to_owned()),
            (Some(value), _) => value.into_string().map_err(|_| VariableError::NotText(name.to_owned())),
        }
    }

    fn add_lines(&mut self, text: &str) -> Result<(), String> {
        let mut rest = text.trim_start();
        while !rest.is_empty() {
            if rest.starts_with('#') {
                rest = split_line(rest).1;
            } else if let Some((assignment, after)) = Assignment::parse(rest) {
                let Assignment { name, value, is_literal } = assignment;
                let value = if is_literal { Ok(value) } else { self.expand(&value) };
                self.of_file.insert(name.to_owned(), value);
                rest = after;
            } else {
                let line = text[..text.len() - rest.len()].matches('\n').count() + 1;
                return Err(format!("line {line} is not NAME=value, or its quotes don't match"));
            }
            rest = rest.trim_start();
        }
        Ok(())
    }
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

/// One `NAME=value` of an env file.
struct Assignment<'a> {
    name: &'a str,
    value: String,
    /// Whether the value is in single quotes, and so has no references.
    is_literal: bool,
}

impl<'a> Assignment<'a> {
    /// Parses the start of `text`, and also returns the lines that follow.
    fn parse(text: &'a str) -> Option<(Self, &'a str)> {
        let (name, written) = text.strip_prefix("export ").unwrap_or(text).split_once('=')?;
        let name = name.trim_matches([' ', '\t']);
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c)) {
            return None;
        }

        let trimmed = written.trim_start_matches([' ', '\t']);
        let (value, after) = if let Some(quoted) = trimmed.strip_prefix('\'') {
            quoted.split_once('\'').map(|(value, after)| (value.to_owned(), after))?
        } else if let Some(quoted) = trimmed.strip_prefix('"') {
            unescape_until_quote(quoted)?
        } else {
            let line = split_line(written).0;
            let end = [" #", "\t#"].iter().filter_map(|comment| line.find(comment)).min().unwrap_or(line.len());
            (line[..end].trim().to_owned(), &written[end..])
        };

        let (comment, rest) = split_line(after);
        if !comment.trim().is_empty() && !comment.trim().starts_with('#') {
            return None;
        }
        Some((Self { name, value, is_literal: trimmed.starts_with('\'') }, rest))
    }
}

/// Returns the value of a string in double quotes, and what follows its closing quote.
fn unescape_until_quote(text: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut chars = text.chars();
    loop {
        match chars.next()? {
            '"' => return Some((value, chars.as_str())),
            '\\' => match chars.next()? {
                'n' => value.push('\n'),
                'r' => value.push('\r'),
                't' => value.push('\t'),
                escaped @ ('"' | '\\') => value.push(escaped),
                other => value.extend(['\\', other]),
            },
            other => value.push(other),
        }
    }
}

/// Returns whether `name` is a valid name for a variable or a secret. When a secret's value is redacted, its name is
/// inserted instead, possibly inside a JSON string. The name therefore must not contain characters that need escaping.
pub fn is_variable(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

fn read_text(path: &Path) -> io::Result<String> {
    let bytes = read_regular_file(path, MAX_BYTES as u64 + 1)?;
    if bytes.len() > MAX_BYTES {
        return Err(io::Error::other("it is larger than 1 MiB"));
    }
    let text = String::from_utf8(bytes).map_err(|_| io::Error::other("it is not UTF-8"))?;
    Ok(text.trim_start_matches('\u{feff}').replace("\r\n", "\n"))
}
