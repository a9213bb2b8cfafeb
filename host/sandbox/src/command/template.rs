//! Text with placeholders for the fields of a payload.

use std::collections::HashMap;
use std::ops::Range;

use serde_json::value::RawValue;
use thiserror::Error;

/// An error message quotes at most this many characters of a malformed placeholder.
const SHOWN: usize = 40;

/// Text with placeholders, such as `--loader={payload.loader}`.
///
/// `{payload}` is the payload's JSON text. `{payload.a.b}` is a nested field and `{payload.a.0}` a list item; either
/// must be a string, a number or a boolean. Numbers are inserted verbatim. `{{` and `}}` are literal braces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    /// The literal text before the first placeholder.
    prefix: String,
    placeholders: Vec<Placeholder>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Placeholder {
    /// The text between the braces, such as `payload.a.b`.
    name: String,
    /// The literal text up to the next placeholder.
    suffix: String,
}

/// Why text isn't a [`Template`].
#[derive(Debug, Error, PartialEq, Eq)]
pub enum TemplateError {
    /// A `{` has no matching `}`.
    #[error("unmatched `{{`; write `{{{{` for a literal brace")]
    Unclosed,
    /// A `}` has no matching `{`.
    #[error("unmatched `}}`; write `}}}}` for a literal brace")]
    Unopened,
    /// The text between two braces doesn't name the payload or one of its fields.
    #[error(
        "`{{{0}}}` is not a placeholder; write `{{payload}}`, `{{payload.name}}` or `{{payload.list.0}}`, or double the \
         braces to keep them"
    )]
    Unknown(String),
}

/// Why a payload doesn't fit a template. Retrying the job can't fix this.
#[derive(Debug, Error, PartialEq, Eq)]
#[error("`{field}` {problem}")]
pub(crate) struct FieldError {
    field: String,
    problem: &'static str,
}

impl FieldError {
    pub(super) fn new(field: &str, problem: &'static str) -> Self {
        Self { field: field.to_owned(), problem }
    }
}

/// A template whose placeholders have been replaced.
pub(super) struct Expanded<'a> {
    pub(super) text: String,
    /// The name of each placeholder, and the position of its value in `text`.
    pub(super) values: Vec<(&'a str, Range<usize>)>,
}

impl Template {
    /// Parses a template.
    ///
    /// # Errors
    ///
    /// Fails on an unmatched brace or an unknown placeholder.
    pub fn parse(mut text: &str) -> Result<Self, TemplateError> {
        let mut template = Self { prefix: String::new(), placeholders: Vec::new() };
        while let Some(at) = text.find(['{', '}']) {
            let (brace, rest) = text[at..].split_at(1);
            template.push_literal(&text[..at]);
            if let Some(rest) = rest.strip_prefix(brace) {
                template.push_literal(brace);
                text = rest;
            } else if brace == "}" {
                return Err(TemplateError::Unopened);
            } else {
                let (name, rest) = rest.split_once('}').ok_or(TemplateError::Unclosed)?;
                if !is_placeholder(name) {
                    return Err(TemplateError::Unknown(name.chars().filter(|c| !c.is_control()).take(SHOWN).collect()));
                }
                template.placeholders.push(Placeholder { name: name.to_owned(), suffix: String::new() });
                text = rest;
            }
        }
        template.push_literal(text);
        Ok(template)
    }

    fn push_literal(&mut self, text: &str) {
        match self.placeholders.last_mut() {
            Some(last) => last.suffix.push_str(text),
            None => self.prefix.push_str(text),
        }
    }

    /// Returns the literal text before the first placeholder.
    pub(super) fn prefix(&self) -> &str {
        &self.prefix
    }

    pub(super) fn is_literal(&self) -> bool {
        self.placeholders.is_empty()
    }

    /// Returns how often an expansion reads through the payload: once for `{payload}`, or for each key of a field.
    pub(super) fn lookups(&self) -> usize {
        self.placeholders.iter().map(|placeholder| placeholder.name.matches('.').count().max(1)).sum()
    }

    /// Replaces the placeholders. Values are never scanned for further placeholders.
    pub(super) fn expand(&self, payload: &str) -> Result<Expanded<'_>, FieldError> {
        self.fill(|name| value(payload, name))
    }

    pub(super) fn fill<E>(&self, value: impl Fn(&str) -> Result<String, E>) -> Result<Expanded<'_>, E> {
        let mut expanded = Expanded { text: self.prefix.clone(), values: Vec::new() };
        for Placeholder { name, suffix } in &self.placeholders {
            let start = expanded.text.len();
            expanded.text.push_str(&value(name)?);
            expanded.values.push((name, start..expanded.text.len()));
            expanded.text.push_str(suffix);
        }
        Ok(expanded)
    }
}

fn is_placeholder(name: &str) -> bool {
    let is_key = |key: &str| !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || "_-$@:".contains(c));
    let mut keys = name.split('.');
    keys.next() == Some("payload") && keys.all(is_key)
}

fn value(payload: &str, name: &str) -> Result<String, FieldError> {
    if name == "payload" {
        return Ok(payload.to_owned());
    }
    let error = |problem| FieldError::new(name, problem);
    let root = serde_json::from_str(payload).map_err(|_| error("is missing, because the payload is not JSON"))?;
    let mut field: &RawValue = root;
    for key in name.split('.').skip(1) {
        field = child(field, key).ok_or_else(|| error("is missing"))?;
    }

    let json = field.get();
    match json.as_bytes().first() {
        Some(b'"') => serde_json::from_str(json).map_err(|_| error("is not valid Unicode")),
        Some(b'{') => Err(error("is an object, not a string, number or boolean")),
        Some(b'[') => Err(error("is a list, not a string, number or boolean")),
        Some(b'n') => Err(error("is null, not a string, number or boolean")),
        _ => Ok(json.to_owned()),
    }
}

fn child<'a>(parent: &'a RawValue, key: &str) -> Option<&'a RawValue> {
    if parent.get().starts_with('[') {
        let items: Vec<&RawValue> = serde_json::from_str(parent.get()).ok()?;
        let index: usize = key.parse().ok()?;
        items.get(index).copied()
    } else {
        let mut fields: HashMap<String, &RawValue> = serde_json::from_str(parent.get()).ok()?;
        fields.remove(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAYLOAD: &str = r#" {"s": "a\n\u00e9 {payload}", "n": 12345678901234567890.50, "b": false, "none": null,
        "o": {"l": [1, {"k": "deep"}]}, "half": "\ud800"}"#;

    fn expand(template: &str) -> Result<String, String> {
        let template = Template::parse(template).map_err(|error| error.to_string())?;
        template.expand(PAYLOAD).map(|expanded| expanded.text).map_err(|error| error.to_string())
    }

    #[test]
    fn scalars_are_inserted_as_written() {
        for (template, expected) in [
            ("", ""),
            ("{payload}", PAYLOAD),
            ("<{payload.s}>", "<a\né {payload}>"),
            ("{payload.n}{payload.b}", "12345678901234567890.50false"),
            ("{payload.o.l.0} {payload.o.l.1.k}", "1 deep"),
            ("{{{payload.b}}} {{payload}}", "{false} {payload}"),
        ] {
            assert_eq!(expand(template).as_deref(), Ok(expected), "{template}");
        }
    }

    #[test]
    fn errors_name_the_placeholder() {
        for (template, expected) in [
            ("{payload.x}", "`payload.x` is missing"),
            ("{payload.s.x}", "`payload.s.x` is missing"),
            ("{payload.o.l.2}", "`payload.o.l.2` is missing"),
            ("{payload.o}", "`payload.o` is an object"),
            ("{payload.o.l}", "`payload.o.l` is a list"),
            ("{payload.none}", "`payload.none` is null"),
            ("{payload.half}", "`payload.half` is not valid Unicode"),
            ("{payload.s", "unmatched `{`"),
            ("payload.s}", "unmatched `}`"),
            ("{}", "`{}` is not a placeholder"),
            ("{paylod.s}", "`{paylod.s}` is not a placeholder"),
            ("{payload.}", "`{payload.}` is not a placeholder"),
            ("{payload.o.l[0]}", "`{payload.o.l[0]}` is not a placeholder"),
            ("{payload.{payload.s}}", "`{payload.{payload.s}` is not a placeholder"),
        ] {
            let error = expand(template).unwrap_err();
            assert!(error.starts_with(expected), "{template}: {error}");
        }
    }
}
