//! Typed access to the value of one key, with problems that point at that value.

use super::problem::Problem;
use super::source::span::Origin;
use super::source::tree::{Shape, Table, Value};

/// The value of one key, with the key's path for messages.
#[derive(Clone, Debug)]
pub(crate) struct Setting<'a> {
    /// The key with its section, such as `worker.lease`.
    pub(crate) path: String,
    pub(crate) value: &'a Value,
}

impl<'a> Setting<'a> {
    /// Creates a problem at the value. Its message is the key's path followed by `what`, as in "`worker.lease` is out
    /// of range".
    pub(crate) fn problem(&self, what: &str, expected: impl Into<String>) -> Problem {
        Problem::new(format!("`{}` {what}", self.path)).at(&self.value.span, expected)
    }

    /// Creates the problem for a value of the wrong type.
    pub(crate) fn mismatch(&self, expected: &str) -> Problem {
        self.problem(&format!("cannot be {}", self.value.describe()), format!("expected {expected}"))
    }

    fn is_variable(&self) -> bool {
        self.value.span.origin() == Origin::Variable
    }

    /// Returns the value as a string. The text of an environment variable is accepted even if it looks like a number, a
    /// list or an inline table.
    ///
    /// # Errors
    ///
    /// Fails if the value comes from the settings file and isn't a string. Also fails if the value is a table that an
    /// environment variable has created by setting a nested key.
    pub(crate) fn text(&self, expected: &str) -> Result<&'a str, Problem> {
        match &self.value.shape {
            Shape::Text(text) => Ok(text),
            // A variable such as `JOBQ_QUEUE__DATABASE__PASSWORD` implicitly makes `database` a table. The variable's
            // text belongs to the inner key, so it must not be used as the value of `database`.
            Shape::Table(_) if !self.value.span.text().starts_with('{') => Err(self.mismatch(expected)),
            _ if self.is_variable() => Ok(self.value.span.text()),
            _ => Err(self.mismatch(expected)),
        }
    }

    /// Returns the items of a list. An environment variable may also separate them with commas, without brackets.
    ///
    /// # Errors
    ///
    /// Fails if the value is not a list.
    pub(crate) fn list(&self, expected: &str) -> Result<Vec<Value>, Problem> {
        match &self.value.shape {
            Shape::List(items) => Ok(items.clone()),
            Shape::Text(text) if self.is_variable() && self.value.span.text() == text => Ok(self.split_at_commas(text)),
            _ => Err(self.mismatch(expected)),
        }
    }

    fn split_at_commas(&self, text: &str) -> Vec<Value> {
        let mut start = 0;
        let mut items = Vec::new();
        for item in text.split(',') {
            let word = item.trim();
            let word_start = start + (item.len() - item.trim_start().len());
            let span = self.value.span.part(word_start..word_start + word.len());
            items.push(Value { shape: Shape::Text(word.to_owned()), span });
            start += item.len() + 1;
        }
        items
    }

    pub(crate) fn table(&self, expected: &str) -> Result<&'a Table, Problem> {
        match &self.value.shape {
            Shape::Table(table) => Ok(table),
            _ => Err(self.mismatch(expected)),
        }
    }
}
