//! Splits an env file into statements.
//!
//! The file may belong to an application whose loader has other rules. A line that breaks ours therefore only spoils
//! its own variable, and any that it may be a part of.

use thiserror::Error;

const BLANKS: [char; 2] = [' ', '\t'];

/// The words that shells and Dockerfiles put before a variable's name, along with options such as `-x`.
const KEYWORDS: [&str; 7] = ["export", "set", "setenv", "declare", "typeset", "readonly", "ENV"];

/// One `NAME=value`, or one line of anything else.
pub(super) struct Statement<'a> {
    /// The number of its first line, starting at 1.
    pub(super) line: usize,
    /// The variable that it sets or seems to set. Empty if there is none.
    pub(super) name: String,
    pub(super) content: Content,
    /// All of its text.
    text: &'a str,
    /// The part of its value that is written on its first line.
    opening: &'a str,
}

pub(super) enum Content {
    Comment,
    /// A value in single quotes.
    Literal(String),
    /// A value that may have references.
    Template(String),
    Flawed(Flaw),
}

/// Why a statement gives its variable no value. Each message continues "NAME on line 1 of `.env`".
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub(super) enum Flaw {
    #[error("has no value; write NAME=value")]
    NoValue,
    #[error("is not written as NAME=value")]
    OtherSyntax,
    #[error("has quotes that don't match; write a quote inside a value as in \"it's\" or \"a \\\"b\\\"\"")]
    Quotes,
    #[error("continues on the next line; put its value in single or double quotes")]
    Continued,
    #[error("is inside the quotes of an earlier line")]
    Inside,
    #[error("is not UTF-8; save the file as UTF-8")]
    NotText,
    #[error("is encrypted; decrypt the file, for example into a pipe for `--env-file`")]
    Encrypted,
}

impl Flaw {
    /// Returns whether the statement is meant to replace an earlier value. `export NAME`, for example, isn't.
    pub(super) const fn replaces_value(self) -> bool {
        !matches!(self, Self::NoValue | Self::Inside)
    }
}

/// Parses `text`, whose lines end with `\n`.
pub(super) fn parse(text: &str) -> Vec<Statement<'_>> {
    let mut statements = Vec::new();
    let mut line = 1;
    let mut rest = text;
    loop {
        // Concatenated files have a byte order mark at the start of each.
        let start = rest.trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
        if start.is_empty() {
            break;
        }
        line += rest[..rest.len() - start.len()].matches('\n').count();
        let statement = Statement::parse(start, line);
        line += statement.text.matches('\n').count();
        rest = &start[statement.text.len()..];
        statements.push(statement);
    }

    let mut remaining = &mut statements[..];
    while let Some((statement, following)) = remaining.split_first_mut() {
        statement.find_continuation(following);
        remaining = following;
    }
    statements
}

impl<'a> Statement<'a> {
    /// Parses the statement at the start of `text`.
    fn parse(text: &'a str, line: usize) -> Self {
        let first = first_line(text);
        let mut statement = Self { line, name: String::new(), content: Content::Comment, text: first, opening: "" };
        if first.starts_with('#') {
            return statement;
        }

        let (name, after_name) = split_name(after_keyword(first, "export"));
        let Some(written) = after_name.strip_prefix('=') else { return statement.without_assignment() };
        if name.is_empty() {
            return statement.without_assignment();
        }
        statement.name = name.to_owned();
        statement.opening = written.trim_start_matches(BLANKS);
        if !statement.opening.starts_with(['\'', '"']) {
            let end = [" #", "\t#"].iter().filter_map(|comment| written.find(comment)).min().unwrap_or(written.len());
            statement.opening = written[..end].trim();
            statement.content = Content::Template(statement.opening.to_owned());
            return statement;
        }

        match parse_quoted(&text[first.len() - statement.opening.len()..]) {
            Some((content, after)) => Self { content, text: &text[..text.len() - after.len()], ..statement },
            None => Self { content: Content::Flawed(Flaw::Quotes), ..statement },
        }
    }

    /// Completes a statement such as `NAME`, `NAME: value` or `declare -x NAME=value`.
    fn without_assignment(self) -> Self {
        // Windows PowerShell's `>>` appends UTF-16, which has a NUL beside each letter.
        let text = self.text.replace('\0', "");
        let mut rest = text.as_str();
        while let Some((word, after)) = rest.split_once(BLANKS)
            && (word.starts_with('-') || KEYWORDS.contains(&word))
        {
            rest = after.trim_start_matches(BLANKS);
        }
        let (name, after_name) = split_name(rest.strip_prefix("$env:").unwrap_or(rest));
        let flaw = if after_name.starts_with(['=', ':', '+']) { Flaw::OtherSyntax } else { Flaw::NoValue };
        Self { name: name.to_owned(), content: Content::Flawed(flaw), ..self }
    }

    /// Returns whether this is neither a comment nor an assignment.
    const fn is_stray(&self) -> bool {
        matches!(self.content, Content::Flawed(Flaw::NoValue | Flaw::OtherSyntax))
    }

    /// Marks a value that was meant to span lines, so that neither its first line nor an assignment inside it is used.
    /// Only a stray line shows that intention, because a password may start with any character.
    fn find_continuation(&mut self, following: &mut [Self]) {
        match self.content {
            Content::Flawed(Flaw::Quotes) => {
                let inside = self.until_closing_quote(following);
                if inside.last().is_some_and(Self::is_stray) {
                    mark_inside(inside);
                }
            }
            Content::Template(_) if self.opening.starts_with('`') => {
                let inside = self.until_closing_quote(following);
                if inside.iter().any(Self::is_stray) {
                    mark_inside(inside);
                    self.content = Content::Flawed(Flaw::Continued);
                }
            }
            // The line after `-----BEGIN` may end with `=`, and so pass for an assignment.
            Content::Template(_) if opens_block(self.opening) && following.iter().take(2).any(Self::is_stray) => {
                self.content = Content::Flawed(Flaw::Continued);
            }
            _ => {}
        }
    }

    /// Returns the statements up to the one that closes this value's quote, unless its own line does or none does.
    fn until_closing_quote<'f>(&self, following: &'f mut [Self]) -> &'f mut [Self] {
        let (quote, rest) = self.opening.split_at(1);
        if rest.contains(quote) {
            return &mut [];
        }
        let count = following.iter().position(|statement| statement.text.contains(quote)).map_or(0, |last| last + 1);
        &mut following[..count]
    }
}

fn mark_inside(statements: &mut [Statement<'_>]) {
    for statement in statements {
        statement.content = Content::Flawed(Flaw::Inside);
    }
}

/// Returns whether `value` is only the start of some JSON or of a PEM file.
fn opens_block(value: &str) -> bool {
    (value.starts_with('{') && !value.ends_with('}'))
        || (value.starts_with('[') && !value.ends_with(']'))
        || (value.starts_with("-----BEGIN") && !value.contains("-----END"))
}

/// Parses the value in quotes at the start of `text`, and also returns what follows its last line.
fn parse_quoted(text: &str) -> Option<(Content, &str)> {
    let (content, after) = match text.strip_prefix('\'') {
        Some(quoted) => quoted.split_once('\'').map(|(value, after)| (Content::Literal(value.to_owned()), after))?,
        None => {
            unescape_until_quote(text.strip_prefix('"')?).map(|(value, after)| (Content::Template(value), after))?
        }
    };
    let comment = first_line(after);
    if !comment.trim().is_empty() && !comment.trim().starts_with('#') {
        return None;
    }
    Some((content, &after[comment.len()..]))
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

/// Skips `keyword` and the blanks after it, if `line` starts with that word.
fn after_keyword<'a>(line: &'a str, keyword: &str) -> &'a str {
    match line.strip_prefix(keyword) {
        Some(rest) if rest.starts_with(BLANKS) => rest.trim_start_matches(BLANKS),
        _ => line,
    }
}

/// Returns the name at the start of `line`, and what follows the blanks after it.
fn split_name(line: &str) -> (&str, &str) {
    let rest = line.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "_.-".contains(c));
    (&line[..line.len() - rest.len()], rest.trim_start_matches(BLANKS))
}

fn first_line(text: &str) -> &str {
    text.split_once('\n').map_or(text, |(line, _)| line)
}
