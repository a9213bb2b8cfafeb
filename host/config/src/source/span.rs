//! Source locations of settings, for messages that quote the file or a variable.

use std::ops::Range;
use std::sync::Arc;

use miette::{MietteError, NamedSource, SourceCode, SourceSpan, SpanContents};

use crate::credentials::{MASK, password_start};

/// What kind of text a setting comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// `jobq.toml`.
    File,
    /// A `JOBQ_SECTION__KEY` variable; its text is `NAME=value`.
    Variable,
}

/// The text of the settings file or of one environment variable.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) origin: Origin,
    pub(crate) text: NamedSource<String>,
}

impl Source {
    /// Creates a source that messages call `name`.
    pub(crate) fn new(origin: Origin, name: &str, text: String) -> Arc<Self> {
        Arc::new(Self { origin, text: NamedSource::new(name, text) })
    }
}

impl SourceCode for Source {
    /// Returns only the lines of `span` itself when miette asks for context. The surrounding lines may be unrelated, or
    /// contain secrets.
    fn read_span<'a>(
        &'a self,
        span: &SourceSpan,
        lines_before: usize,
        lines_after: usize,
    ) -> Result<Box<dyn SpanContents<'a> + 'a>, MietteError> {
        if (lines_before, lines_after) == (0, 0) {
            return self.text.read_span(span, 0, 0);
        }
        let lines = lines_around(self.text.inner(), span.offset()..span.offset() + span.len());
        self.text.read_span(&lines.into(), 0, 0)
    }
}

/// Widens `range` to whole lines.
fn lines_around(text: &str, Range { start, end }: Range<usize>) -> Range<usize> {
    let line_start = text[..start].rfind('\n').map_or(0, |newline| newline + 1);
    line_start..text[end..].find('\n').map_or(text.len(), |newline| end + newline)
}

/// A part of a [`Source`].
#[derive(Clone, Debug)]
pub(crate) struct Span {
    pub(crate) source: Arc<Source>,
    /// The byte range, which is always within the text and on character boundaries.
    pub(crate) range: Range<usize>,
}

impl Span {
    /// Creates a span for the bytes `range` of `source`, clamped to the text and widened to character boundaries.
    pub(crate) fn new(source: &Arc<Source>, range: Range<usize>) -> Self {
        let text = source.text.inner();
        let start = text.floor_char_boundary(range.start);
        let end = text.ceil_char_boundary(range.end).max(start);
        Self { source: Arc::clone(source), range: start..end }
    }

    pub(crate) fn text(&self) -> &str {
        &self.source.text.inner()[self.range.clone()]
    }

    /// Returns a smaller span. `range` is relative to the start of this span.
    pub(crate) fn part(&self, range: Range<usize>) -> Self {
        Self::new(&self.source, self.range.start + range.start..self.range.start + range.end)
    }

    /// Returns the byte range to underline in a message. If the span is empty and at the end of a line, there is
    /// nothing to underline there, so the range of the last character before the span is returned, skipping line
    /// breaks.
    pub(crate) fn underlined(&self) -> Range<usize> {
        let text = self.source.text.inner();
        let Range { start, end } = self.range;
        if start < end || !(text[start..].is_empty() || text[start..].starts_with(['\n', '\r'])) {
            return start..end;
        }
        let before = text[..start].trim_end_matches(['\n', '\r']);
        before.char_indices().next_back().map_or(start..end, |(last, _)| last..before.len())
    }

    /// Returns a span that is safe to print. If its lines may contain a password, the result refers to a copy of the
    /// source that ends with `***` where the password would start.
    pub(crate) fn redacted(&self) -> Self {
        let text = self.source.text.inner();
        let lines = lines_around(text, self.underlined());
        let Some(cut) = password_start(&text[lines.clone()]).map(|start| lines.start + start) else {
            return self.clone();
        };
        let source = Source::new(self.origin(), self.source.text.name(), format!("{}{MASK}", &text[..cut]));
        Self::new(&source, self.range.start.min(cut)..self.range.end)
    }

    pub(crate) fn origin(&self) -> Origin {
        self.source.origin
    }

    /// Returns the one-based line and column of the span's start. The column counts characters, not bytes.
    pub(crate) fn line_and_column(&self) -> (usize, usize) {
        let before = &self.source.text.inner()[..self.range.start];
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        (before.matches('\n').count() + 1, before[line_start..].chars().count() + 1)
    }
}
