//! Problems with the settings: each with its location and what to do about it.

use std::fmt;

use miette::{Diagnostic, GraphicalReportHandler, GraphicalTheme, LabeledSpan, SourceCode};
use thiserror::Error;

use super::credentials::redact;
use super::source::span::{Origin, Span};

/// A problem with one setting.
#[derive(Clone, Debug, Error)]
#[error("{message}")]
pub struct Problem {
    message: Box<str>,
    span: Option<Span>,
    label: Option<String>,
    help: Option<String>,
    scope: Scope,
    /// Whether the value is valid in itself, and was applied, but doesn't fit that of another key.
    pub(crate) is_conflict: bool,
}

/// What a problem affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Every command, because it isn't certain which queue the settings name.
    Queue,
    /// The daemon as a whole.
    Daemon,
    /// Only the job type of this name.
    Type(String),
}

impl Problem {
    /// Creates a problem that points to no line.
    pub fn new(message: impl Into<String>) -> Self {
        Self {
            message: printable(&message.into()).into(),
            span: None,
            label: None,
            help: None,
            scope: Scope::Queue,
            is_conflict: false,
        }
    }

    /// Places the problem at `span`. `label` appears under the source line and says what was expected there.
    pub(crate) fn at(self, span: &Span, label: impl Into<String>) -> Self {
        Self { span: Some(span.redacted()), label: Some(printable(&label.into())), ..self }
    }

    /// Adds a hint, unless the problem already has one.
    #[must_use]
    pub fn with_help(mut self, help: impl Into<String>) -> Self {
        self.help.get_or_insert_with(|| printable(&help.into()));
        self
    }

    /// Removes the suggested fix, for a caller that has a better one.
    #[must_use]
    pub fn without_help(self) -> Self {
        Self { help: None, ..self }
    }

    pub(crate) fn with_scope(self, scope: Scope) -> Self {
        Self { scope, ..self }
    }

    /// Returns what the problem affects.
    pub fn scope(&self) -> &Scope {
        &self.scope
    }

    /// Returns whether the problem keeps jobs of this type from running.
    pub fn affects(&self, job_type: &str) -> bool {
        match &self.scope {
            Scope::Queue | Scope::Daemon => true,
            Scope::Type(name) => name == job_type,
        }
    }

    /// Returns the location, the description and the hint on one line, without quoting the source.
    pub fn summary(&self) -> String {
        let mut summary = match self.location() {
            Some((file, line, _)) => format!("{file}:{line}: {}", self.message),
            None => self.message.to_string(),
        };
        if let Some(label) = &self.label {
            summary += &format!(" ({label})");
        }
        if let Some(help) = &self.help {
            summary += &format!("; {help}");
        }
        summary.replace('\n', " ")
    }

    /// Returns a one-line description of the problem.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns what was expected at the problem's location.
    pub fn expected(&self) -> Option<&str> {
        self.label.as_deref()
    }

    /// Returns a hint on how to fix the problem.
    pub fn help(&self) -> Option<&str> {
        self.help.as_deref()
    }

    /// Returns the source (the file name, or `environment`), and the one-based line and column.
    pub fn location(&self) -> Option<(&str, usize, usize)> {
        let span = self.span.as_ref()?;
        let (line, column) = span.line_and_column();
        Some((span.source.text.name(), line, column))
    }
}

impl Diagnostic for Problem {
    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        self.help.as_ref().map(|help| Box::new(help) as Box<dyn fmt::Display>)
    }

    fn source_code(&self) -> Option<&dyn SourceCode> {
        self.span.as_ref().map(|span| &*span.source as &dyn SourceCode)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        let span = self.span.as_ref()?;
        Some(Box::new(std::iter::once(LabeledSpan::new_with_span(self.label.clone(), span.underlined()))))
    }
}

/// Returns whether `key` is one of the keys of `[queue]` that select the queue. If such a key is misplaced, ignoring it
/// could select the wrong one.
pub(crate) fn names_queue(key: &str) -> bool {
    matches!(key, "database" | "schema" | "table")
}

/// Makes user input safe to quote in a message: at most 60 characters, without passwords or control characters.
pub fn shown(text: &str) -> String {
    redact(text).chars().take(60).map(|c| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c }).collect()
}

/// Replaces control characters other than newlines with U+FFFD. A message can contain them if it quotes a name from a
/// plugin file. They must be replaced before rendering, or the renderer's colour codes would be replaced too.
fn printable(text: &str) -> String {
    text.replace(|c: char| c.is_control() && c != '\n', "\u{fffd}")
}

/// How problems are rendered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenderStyle {
    /// ASCII without colour: for files, pipes and `NO_COLOR`.
    Plain,
    /// For a terminal.
    Colour,
}

/// The error for invalid settings. It holds every problem in source order, and displays as [`RenderStyle::Plain`].
#[derive(Debug, Error)]
#[error("{}", self.render(RenderStyle::Plain).trim_end())]
pub struct ConfigError {
    problems: Vec<Problem>,
}

/// Sorts problems by location. Problems in the settings file come before those in environment variables.
pub(crate) fn sort(problems: &mut [Problem]) {
    problems.sort_by_key(|problem| {
        let span = problem.span.as_ref()?;
        let variable = match span.origin() {
            Origin::File => None,
            Origin::Variable => Some(span.source.text.inner().clone()),
        };
        Some((variable, span.range.start))
    });
}

impl ConfigError {
    /// Returns an error with `problems`, unless there are none.
    ///
    /// # Errors
    ///
    /// Fails if `problems` isn't empty.
    pub fn unless_empty(problems: Vec<Problem>) -> Result<(), Self> {
        if problems.is_empty() { Ok(()) } else { Err(Self::new(problems)) }
    }

    /// Creates the error. `problems` may be in any order, because they are sorted by location here.
    pub fn new(mut problems: Vec<Problem>) -> Self {
        sort(&mut problems);
        Self { problems }
    }

    /// Returns the problems. There is at least one.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// Renders the problems, as [`render`] does.
    pub fn render(&self, style: RenderStyle) -> String {
        render(&self.problems, style)
    }
}

/// Renders each problem with its source line, a caret and what was expected.
pub fn render(problems: &[Problem], style: RenderStyle) -> String {
    let theme = match style {
        RenderStyle::Plain => GraphicalTheme::none(),
        RenderStyle::Colour => GraphicalTheme::unicode(),
    };
    let handler = GraphicalReportHandler::new_themed(theme)
        .without_syntax_highlighting()
        .with_links(false)
        .with_wrap_lines(false);
    let draw = |problem: &Problem| {
        let mut text = String::new();
        match handler.render_report(&mut text, problem) {
            Ok(()) => text,
            Err(fmt::Error) => format!("{problem}\n"),
        }
    };
    problems.iter().map(draw).collect::<Vec<_>>().join("\n")
}

/// The errors and warnings collected while the settings are read.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// Errors, any of which makes the settings invalid.
    pub(crate) problems: Vec<Problem>,
    /// Unknown keys that resemble no key of their table. They become problems after all tables have been read, so that
    /// the hint can name the table in which the key belongs.
    pub(crate) unknown_keys: Vec<UnknownKey>,
    /// Warnings that don't make the settings invalid.
    pub(crate) notes: Vec<String>,
}

/// A key in the settings that isn't valid in the table where it is written.
#[derive(Debug)]
pub(crate) struct UnknownKey {
    pub(crate) key: String,
    pub(crate) problem: Problem,
    /// The hint to give if no other table has the key.
    pub(crate) help: String,
}

impl Findings {
    /// Runs `read`, and gives `scope` to the problems that it finds.
    pub(crate) fn within<T>(&mut self, scope: &Scope, read: impl FnOnce(&mut Self) -> T) -> T {
        let mut inner = Self::default();
        let value = read(&mut inner);
        for problem in inner.problems {
            self.problems.push(problem.with_scope(scope.clone()));
        }
        for unknown in inner.unknown_keys {
            let scope = if names_queue(&unknown.key) { Scope::Queue } else { scope.clone() };
            self.unknown_keys.push(UnknownKey { problem: unknown.problem.with_scope(scope), ..unknown });
        }
        self.notes.extend(inner.notes);
        value
    }

    /// Returns the value of `result`, or records its problem and returns `None`.
    pub(crate) fn take<T>(&mut self, result: Result<T, Problem>) -> Option<T> {
        match result {
            Ok(value) => Some(value),
            Err(problem) => {
                self.problems.push(problem);
                None
            }
        }
    }

    /// Adds a warning, prefixed with the source and line number of `span`.
    pub(crate) fn note(&mut self, span: &Span, note: impl fmt::Display) {
        let (line, _) = span.line_and_column();
        self.notes.push(format!("{}:{line}: {note}", span.source.text.name()));
    }
}
