//! The settings as they are written: a tree in which every key and every value knows its location.
//!
//! The tree is read key by key instead of being deserialized in one step, so that all problems are found at once.

use std::sync::Arc;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::span::{Origin, Source, Span};
use crate::problem::{Problem, shown};

#[derive(Clone, Debug)]
pub(crate) struct Value {
    pub(crate) shape: Shape,
    pub(crate) span: Span,
}

/// The TOML type of a value, with its content. `Datetime` holds none, because callers read it from the source text
/// of the value.
#[derive(Clone, Debug)]
pub(crate) enum Shape {
    Text(String),
    /// An integer, or `None` if it doesn't fit into 64 bits.
    Integer(Option<i64>),
    Float(f64),
    Boolean(bool),
    Datetime,
    List(Vec<Value>),
    Table(Table),
}

impl Value {
    /// Returns the value of a key, if this is a table that has it.
    pub(crate) fn get(&self, key: &str) -> Option<&Self> {
        let Shape::Table(table) = &self.shape else { return None };
        table.get(key).map(|entry| &entry.value)
    }

    pub(crate) fn is_text(&self, text: &str) -> bool {
        matches!(&self.shape, Shape::Text(own) if own == text)
    }

    /// Describes the value, to complete a message such as "`worker.lease` cannot be …".
    pub(crate) fn describe(&self) -> String {
        match self.shape {
            Shape::List(_) => "a list".to_owned(),
            Shape::Table(_) => "a table".to_owned(),
            _ if self.span.text().is_empty() => "empty".to_owned(),
            _ => format!("`{}`", shown(self.span.text())),
        }
    }
}

/// Keys and their values, in the order of the text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    pub(crate) entries: Vec<Entry>,
}

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) key: String,
    pub(crate) key_span: Span,
    pub(crate) value: Value,
}

impl Table {
    pub(crate) fn get(&self, key: &str) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.key == key)
    }

    pub(crate) fn table(&self, key: &str) -> Option<&Self> {
        if let Shape::Table(table) = &self.get(key)?.value.shape { Some(table) } else { None }
    }

    pub(crate) fn table_mut(&mut self, key: &str) -> Option<&mut Self> {
        let entry = self.entries.iter_mut().find(|entry| entry.key == key)?;
        if let Shape::Table(table) = &mut entry.value.shape { Some(table) } else { None }
    }

    pub(crate) fn remove(&mut self, key: &str) {
        self.entries.retain(|entry| entry.key != key);
    }

    /// Sets the value at `path`, creating tables on the way. Returns `false` if something on the way is not a table.
    pub(crate) fn set(&mut self, path: &[String], key_span: &Span, value: Value) -> bool {
        let Some((key, rest)) = path.split_first() else { return false };
        let index = match self.entries.iter().position(|entry| entry.key == *key) {
            Some(index) => index,
            None => {
                let empty = Value { shape: Shape::Table(Self::default()), span: value.span.clone() };
                self.entries.push(Entry { key: key.clone(), key_span: key_span.clone(), value: empty });
                self.entries.len() - 1
            }
        };

        let entry = &mut self.entries[index];
        if rest.is_empty() {
            entry.key_span = key_span.clone();
            entry.value = value;
            return true;
        }
        match &mut entry.value.shape {
            Shape::Table(table) => table.set(rest, key_span, value),
            _ => false,
        }
    }
}

/// Parses `source` as TOML.
///
/// # Errors
///
/// Returns every syntax error that the parser finds.
pub(crate) fn parse(source: &Arc<Source>) -> Result<Table, Vec<Problem>> {
    let (document, errors) = DeTable::parse_recoverable(source.text.inner());
    if errors.is_empty() {
        return Ok(table(document.get_ref(), source));
    }
    Err(errors.iter().map(|error| syntax_problem(error, source)).collect())
}

fn syntax_problem(error: &toml::de::Error, source: &Arc<Source>) -> Problem {
    let end = source.text.inner().len();
    let span = Span::new(source, error.span().unwrap_or(end..end));
    match error.message() {
        "duplicate key" => {
            Problem::new(format!("duplicate key `{}`", shown(span.text()))).at(&span, "defined again here")
        }
        "string values must be quoted, expected literal string" if span.text().is_empty() => {
            Problem::new("invalid TOML").at(&span, "expected a value")
        }
        message => Problem::new("invalid TOML").at(&span, message),
    }
}

fn table(written: &DeTable<'_>, source: &Arc<Source>) -> Table {
    let mut entries: Vec<Entry> = written
        .iter()
        .map(|(key, inner)| Entry {
            key: key.get_ref().to_string(),
            key_span: Span::new(source, key.span()),
            value: value(inner, source),
        })
        .collect();
    entries.sort_by_key(|entry| entry.key_span.range.start);
    Table { entries }
}

/// Converts a value from the TOML parser. The parser limits nesting, so this recursion can't overflow the stack.
fn value(written: &Spanned<DeValue<'_>>, source: &Arc<Source>) -> Value {
    let shape = match written.get_ref() {
        DeValue::String(text) => Shape::Text(text.to_string()),
        DeValue::Integer(number) => Shape::Integer(i64::from_str_radix(number.as_str(), number.radix()).ok()),
        DeValue::Float(number) => Shape::Float(number.as_str().parse().unwrap_or(f64::NAN)),
        DeValue::Boolean(is_true) => Shape::Boolean(*is_true),
        DeValue::Datetime(_) => Shape::Datetime,
        DeValue::Array(items) => Shape::List(items.iter().map(|item| value(item, source)).collect()),
        DeValue::Table(inner) => Shape::Table(table(inner, source)),
    };
    Value { shape, span: Span::new(source, written.span()) }
}

/// Parses the environment variable `name=text`. Returns the span of the name, and the parsed value.
///
/// If `text` is a single TOML value, such as `8` or `["a", "b"]`, it is parsed as TOML. Any other text is taken as a
/// string, so strings need no quotes.
pub(crate) fn from_variable(name: &str, text: &str) -> (Span, Value) {
    let source = Source::new(Origin::Variable, "environment", format!("{name}={text}"));
    let name_span = Span::new(&source, 0..name.len());
    let written = DeTable::parse(source.text.inner()).ok().map(|document| table(document.get_ref(), &source));
    if let Some([Entry { key, value, .. }]) = written.as_ref().map(|table| &table.entries[..])
        && key == name
        && value.span.text() == text.trim()
    {
        return (name_span, value.clone());
    }
    let span = Span::new(&source, name.len() + 1..name.len() + 1 + text.len());
    (name_span, Value { shape: Shape::Text(text.to_owned()), span })
}
