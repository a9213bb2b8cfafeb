//! Turns a job into the arguments and standard streams of a command-line program.

pub(crate) mod path;
pub(crate) mod template;

use std::collections::BTreeSet;

use thiserror::Error;

use self::path::{Destination, StdoutError};
use self::template::{Expanded, FieldError, Template};
use crate::grants::DirGrant;

/// The argument that marks the end of options (POSIX utility syntax guideline 10).
const END_OF_OPTIONS: &str = "--";

/// How a [program](crate::Kind::Program) is run. By default it has no arguments, reads the payload from stdin, and
/// writes its result to stdout.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Command {
    /// `argv[0]`. Default: the job type.
    pub name: Option<String>,
    /// The arguments. Each template expands to exactly one argument.
    pub args: Vec<Template>,
    /// The content of stdin. Default: the payload.
    pub stdin: Option<Template>,
    /// The guest path of a file that receives stdout and appears only on success. It must be in a writable grant. The
    /// job's result is then `{"path": PATH, "bytes": SIZE}`.
    pub stdout: Option<Template>,
    /// The exit statuses that end the job without a retry.
    pub fatal_exit_codes: BTreeSet<u8>,
}

/// A [`Command`] expanded for one payload.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Invocation {
    /// The program's arguments, starting with `argv[0]`.
    pub(crate) args: Vec<String>,
    pub(crate) stdin: String,
    pub(crate) stdout: Option<Destination>,
}

/// Why a payload doesn't fit a [`Command`].
#[derive(Debug, Error)]
pub(crate) enum ExpandError {
    #[error("cannot expand `{0}`: {1}")]
    Field(&'static str, FieldError),
    #[error("cannot expand `stdout`: with `{fields}`, the path is invalid: {error}")]
    Stdout { fields: String, error: StdoutError },
}

impl Command {
    /// Returns the name of a setting that only programs use, if any is set.
    pub fn program_setting(&self) -> Option<&'static str> {
        if !self.args.is_empty() {
            Some("args")
        } else if self.stdin.is_some() {
            Some("stdin")
        } else if self.stdout.is_some() {
            Some("stdout")
        } else if !self.fatal_exit_codes.is_empty() {
            Some("fatal_exit_codes")
        } else {
            None
        }
    }

    /// Returns the index of an argument such as `--{payload.x}`, in which the payload would choose an option.
    pub fn unnamed_option(&self) -> Option<usize> {
        let is_unnamed = |arg: &Template| matches!(arg.prefix(), "-" | "--") && !arg.is_literal();
        self.args[..self.options_end()].iter().position(is_unnamed)
    }

    /// Returns how often the host reads through the payload to replace the placeholders: once for `{payload}` or
    /// `{payload.a}`, twice for `{payload.a.b}`, and so on. Each time may add a copy of it to the result.
    pub fn lookups(&self) -> usize {
        self.args.iter().chain(&self.stdin).chain(&self.stdout).map(Template::lookups).sum()
    }

    fn options_end(&self) -> usize {
        let is_end = |arg: &Template| arg.is_literal() && arg.prefix() == END_OF_OPTIONS;
        self.args.iter().position(is_end).unwrap_or(self.args.len())
    }

    pub(crate) fn expand(&self, job_type: &str, payload: String, dirs: &[DirGrant]) -> Result<Invocation, ExpandError> {
        let mut args = vec![self.name.as_deref().unwrap_or(job_type).to_owned()];
        let options_end = self.options_end();
        for (index, template) in self.args.iter().enumerate() {
            let may_be_option = index < options_end;
            let arg = argument(template, &payload, dirs, may_be_option);
            args.push(arg.map_err(|error| ExpandError::Field("args", error))?);
        }

        let stdout = match &self.stdout {
            Some(template) => Some(destination(template, &payload, dirs)?),
            None => None,
        };
        let stdin = match &self.stdin {
            Some(template) => template.expand(&payload).map_err(|error| ExpandError::Field("stdin", error))?.text,
            None => payload,
        };
        Ok(Invocation { args, stdin, stdout })
    }
}

fn argument(template: &Template, payload: &str, dirs: &[DirGrant], may_be_option: bool) -> Result<String, FieldError> {
    let Expanded { text, values } = checked(template, payload, dirs)?;
    if may_be_option
        && text.starts_with('-')
        && let Some((field, _)) = values.iter().rfind(|(_, value)| value.start == 0)
    {
        return Err(FieldError::new(
            field,
            "would start an argument with `-`, making it an option; to allow such values, write `--name={…}`, or put \
             \"--\" before the argument",
        ));
    }
    Ok(text)
}

fn destination(template: &Template, payload: &str, dirs: &[DirGrant]) -> Result<Destination, ExpandError> {
    let path = checked(template, payload, dirs).map_err(|error| ExpandError::Field("stdout", error))?;
    Destination::new(&path.text, dirs).map_err(|error| {
        let fields: Vec<_> = path.values.iter().map(|(field, _)| *field).collect();
        ExpandError::Stdout { fields: fields.join("`, `"), error }
    })
}

/// Expands an argument or a path. Fails if a payload value contains a NUL or would move a path out of its directory.
fn checked<'a>(template: &'a Template, payload: &str, dirs: &[DirGrant]) -> Result<Expanded<'a>, FieldError> {
    let expanded = template.expand(payload)?;
    if let Some((field, _)) = expanded.values.iter().find(|(_, value)| expanded.text[value.clone()].contains('\0')) {
        return Err(FieldError::new(field, "contains a NUL"));
    }
    path::check_values(&expanded, dirs)?;
    Ok(expanded)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn dirs() -> Vec<DirGrant> {
        let dir = |(guest, write): (&str, bool)| DirGrant { host: "host".into(), guest: guest.to_owned(), write };
        [("/in", false), ("/in/keys", false), ("/out", true), ("/out/old", true)].map(dir).into()
    }

    fn with_args(args: &[&str]) -> Command {
        Command { args: args.iter().map(|arg| Template::parse(arg).unwrap()).collect(), ..Command::default() }
    }

    fn expand(command: &Command, x: &str) -> Result<Invocation, String> {
        command.expand("work", json!({ "x": x, "empty": "" }).to_string(), &dirs()).map_err(|error| error.to_string())
    }

    #[test]
    fn a_value_stays_inside_its_argument() {
        for (args, x, expected) in [
            (&["{payload.x}"][..], "a b 'c' --d", "a b 'c' --d"),
            (&["{payload.x}"], "", ""),
            (&["{payload.x}"], "a/../b", "a/../b"),
            (&["--name={payload.x}"], "-5", "--name=-5"),
            (&["--", "{payload.x}"], "-5", "-5"),
            (&["/in/{payload.x}"], "a/..b/keys", "/in/a/..b/keys"),
            (&["sub/{payload.x}"], "in/a", "sub/in/a"),
            (&["/in/../out/{payload.x}"], "a", "/in/../out/a"),
        ] {
            let expanded = expand(&with_args(args), x).unwrap().args;
            assert_eq!((expanded.len(), expanded[0].as_str()), (args.len() + 1, "work"));
            assert_eq!(expanded.last().unwrap(), expected);
        }
    }

    #[test]
    fn a_value_cannot_become_an_option_or_leave_its_directory() {
        for (args, x, expected) in [
            (&["{payload.x}"][..], "--help", "making it an option"),
            (&["{payload.x}", "--"], "-", "making it an option"),
            (&["{payload.empty}{payload.x}"], "-v", "making it an option"),
            (&["{payload.x}-suffix"], "", "making it an option"),
            (&["--a={payload.x}"], "a\0b", "NUL"),
            (&["/in/{payload.x}"], "../out/a", "`..`"),
            (&["--", "in/{payload.x}"], "a/../..", "`..`"),
            (&["read /in/{payload.x}; write"], "..", "`..`"),
            (&["/in/.{payload.x}/a"], ".", "`..`"),
            (&["/in/.{payload.x}./a"], "", "`..`"),
            (&["--file=/in/{payload.x}"], "keys/a", "into another one"),
            (&["/in/k{payload.x}"], "eys/a", "into another one"),
            (&["/in/{payload.x}"], ".//keys/a", "into another one"),
            (&["in/{payload.x}"], "keys/a", "into another one"),
            (&["-I/in/{payload.x}"], "keys", "into another one"),
            (&["/in/a:/out/{payload.x}:/in/b"], "old", "into another one"),
            (&["/in{payload.x}"], "box/a", "into another one"),
        ] {
            let error = expand(&with_args(args), x).unwrap_err();
            assert!(error.contains("`args`: `payload.x`") && error.contains(expected), "{args:?} {x}: {error}");
        }
    }

    #[test]
    fn a_value_cannot_divert_output_from_the_root_into_tmp() {
        let root = [DirGrant { host: "host".into(), guest: "/".to_owned(), write: true }];
        let expand = |x| with_args(&["/{payload.x}"]).expand("work", json!({ "x": x }).to_string(), &root);
        assert!(expand("tmp/a").is_err() && expand("tmp.txt").is_ok());
    }

    #[test]
    fn the_payload_may_not_name_an_option() {
        assert_eq!(with_args(&["-", "-O{payload.x}", "--{payload.x}"]).unnamed_option(), Some(2));
        assert_eq!(with_args(&["-{payload.x}"]).unnamed_option(), Some(0));
        assert_eq!(with_args(&["--", "-{payload.x}"]).unnamed_option(), None);
    }

    #[test]
    fn stdout_is_a_file_in_the_grant_that_its_template_names() {
        let command = Command { stdout: Template::parse("/out/{payload.x}").ok(), ..Command::default() };
        assert_eq!(expand(&command, "/a/./b").unwrap().stdout.unwrap().guest_path(), "/out/a/b");
        for x in ["", ".", "a/", "a/.", "..", "../in/a", "old/a", "a\0", &"a".repeat(256), &"a/".repeat(200)] {
            assert!(expand(&command, x).unwrap_err().contains("`payload.x`"), "{x}");
        }
        for (template, expected) in [
            ("/out/a", Ok(())),
            ("/out/{payload.x}/a", Ok(())),
            ("/out{payload.x}/a", Err(StdoutError::NotGranted)),
            ("{payload.x}", Err(StdoutError::NotGranted)),
            ("out/a", Err(StdoutError::NotGranted)),
            ("/tmp/a", Err(StdoutError::NotGranted)),
            ("/in/a", Err(StdoutError::ReadOnly("/in".to_owned()))),
            ("/out", Err(StdoutError::NotAFile)),
            ("/out/../in/a", Err(StdoutError::NotAFile)),
        ] {
            assert_eq!(Template::parse(template).unwrap().check_as_stdout(&dirs()), expected, "{template}");
        }
    }
}
