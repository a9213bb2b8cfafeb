//! Keeps a payload from moving a path out of the directory that its template names.

use std::convert::Infallible;

use thiserror::Error;

use super::template::{Expanded, FieldError, Template};
use crate::grants::DirGrant;
use crate::imports::files::path::{MAX_DEPTH, is_too_long};
use crate::imports::files::tmp::TMP;

/// The characters that commonly separate a path from the rest of an argument.
const SEPARATORS: &[char] = &[' ', '\t', '\n', '=', ':', ',', ';', '"', '\''];

/// The maximum length of a file name, in bytes. This is `NAME_MAX` on Linux.
const MAX_NAME: usize = 255;

/// Why a template can't name the file for a program's stdout.
#[derive(Debug, Error, PartialEq, Eq)]
pub enum StdoutError {
    /// The text before the first placeholder isn't inside a granted directory.
    #[error("it must start with the `guest` path of a directory in `dirs`, followed by `/`")]
    NotGranted,
    /// The grant that contains the path is read-only.
    #[error("{0} is read-only; add `write = true` to its entry in `dirs`")]
    ReadOnly(String),
    /// The path contains `..`, a NUL or an overlong name, or names a directory.
    #[error("it must end in a file name, and have no `..` and no name longer than {MAX_NAME} bytes")]
    NotAFile,
}

/// A file in a writable grant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Destination {
    pub(crate) grant: DirGrant,
    /// The directories between the grant and the file.
    pub(crate) parents: Vec<String>,
    pub(crate) name: String,
}

impl Destination {
    pub(super) fn new(path: &str, dirs: &[DirGrant]) -> Result<Self, StdoutError> {
        if !path.starts_with('/') {
            return Err(StdoutError::NotGranted);
        }
        let grant = grant_of(path, dirs).ok_or(StdoutError::NotGranted)?;
        if !grant.write {
            return Err(StdoutError::ReadOnly(grant.guest.clone()));
        }

        let mut parents: Vec<_> = names(path).skip(names(&grant.guest).count()).map(str::to_owned).collect();
        let is_plain = |name: &String| name != ".." && name.len() <= MAX_NAME && !name.contains('\0');
        let is_file = !path.ends_with('/') && !path.ends_with("/.") && !is_too_long(path.as_bytes(), MAX_DEPTH);
        if !is_file || !parents.iter().all(is_plain) {
            return Err(StdoutError::NotAFile);
        }
        let name = parents.pop().ok_or(StdoutError::NotAFile)?;
        Ok(Self { grant: grant.clone(), parents, name })
    }

    /// Returns the path as the guest would write it.
    pub(crate) fn guest_path(&self) -> String {
        let below = self.parents.iter().chain([&self.name]).map(String::as_str);
        names(&self.grant.guest).chain(below).flat_map(|name| ["/", name]).collect()
    }
}

impl Template {
    /// Checks that this template names a file in a writable grant in `dirs`.
    ///
    /// # Errors
    ///
    /// Fails if the template names anything else, or if the payload could choose the grant.
    pub fn check_as_stdout(&self, dirs: &[DirGrant]) -> Result<(), StdoutError> {
        let Ok(example) = self.fill(|_| Ok::<_, Infallible>("x".to_owned()));
        Destination::new(&example.text, dirs)?;
        if grant_of(directory(self.prefix()), dirs).is_none() {
            return Err(StdoutError::NotGranted);
        }
        Ok(())
    }
}

/// Fails if a payload value would put `..` into a path, or move the path into another grant.
///
/// Only values after a literal `/` are checked, because a template without a slash names no directory.
pub(super) fn check_values(expanded: &Expanded<'_>, dirs: &[DirGrant]) -> Result<(), FieldError> {
    let text = expanded.text.as_str();
    let is_literal = |at: &usize| expanded.values.iter().all(|(_, value)| !value.contains(at));
    let literal = |pattern: &'static [char]| text.match_indices(pattern).map(|(at, _)| at).filter(is_literal);
    let Some(first_slash) = literal(&['/']).next() else { return Ok(()) };
    let has_parent = |path: &str| path.split('/').any(|name| name == "..");

    for (field, value) in expanded.values.iter().filter(|(_, value)| value.start > first_slash) {
        // A value can also form `..` together with the surrounding text, as the value `.` does after `/data/.`.
        let from = directory(&text[..value.start]).len();
        let to = text[value.end..].find('/').map_or(text.len(), |len| value.end + len);
        if has_parent(&text[value.clone()]) || has_parent(&text[from..to]) {
            return Err(FieldError::new(field, "would put `..` into a path"));
        }

        // An argument can contain more than a path, as in `--out=/data/{payload.name}`. The path is taken to run
        // between the nearest separators in the template's own text. If the part of the path before the value is inside
        // a grant or `/tmp`, the whole path must belong to that same directory.
        let start = literal(SEPARATORS).rfind(|at| *at < value.start).map_or(0, |at| at + 1);
        let end = literal(SEPARATORS).find(|at| *at >= value.end).unwrap_or(text.len());
        let named = mount_of(&text[start..value.start], dirs);
        if named.is_some() && named != mount_of(&text[start..end], dirs) {
            return Err(FieldError::new(field, "would move a path out of its directory and into another one"));
        }
    }
    Ok(())
}

/// Returns the guest path of the innermost directory that contains `path`, among the granted `dirs` and the private
/// `/tmp`.
fn mount_of<'a>(path: &str, dirs: &'a [DirGrant]) -> Option<&'a str> {
    // In `-I/include`, the path starts after the option.
    let path = if path.starts_with('-') { path.trim_start_matches(|c| c != '/') } else { path };
    let mounts = dirs.iter().map(|dir| dir.guest.as_str()).chain([TMP]);
    mounts.filter(|mount| is_inside(path, mount)).max_by_key(|mount| mount.len())
}

/// Returns `path` up to and including its last `/`.
fn directory(path: &str) -> &str {
    path.trim_end_matches(|c| c != '/')
}

/// Returns the innermost grant that contains `path`.
fn grant_of<'a>(path: &str, dirs: &'a [DirGrant]) -> Option<&'a DirGrant> {
    dirs.iter().filter(|dir| is_inside(path, &dir.guest)).max_by_key(|dir| dir.guest.len())
}

/// Whether `path` is `dir` or lies below it. A relative path starts at the root, which is a guest's usual working
/// directory.
fn is_inside(path: &str, dir: &str) -> bool {
    names(dir).eq(names(path).take(names(dir).count()))
}

fn names(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|name| !matches!(*name, "" | "."))
}
