//! The output formats of `-o`: tables and JSON.
//!
//! Control characters are escaped if stdout is a terminal, and left unchanged in a pipe or file. The `_coloured`
//! functions never escape anything, so their callers must.

use std::borrow::Cow;
use std::fmt::Display;
use std::io::{self, BufWriter, IsTerminal, Stdout, Write};
use std::sync::LazyLock;

use clap::ValueEnum;
use comfy_table::presets::NOTHING;
use comfy_table::{Cell, ColumnConstraint, ContentArrangement, Row, Table, Width};
pub(crate) use jobq_daemon::api::format::cell::{cell, escape};
use serde::Serialize;

use super::{log, terminal};

/// How data is printed on stdout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable text.
    #[default]
    Table,
    /// One JSON document.
    Json,
    /// One JSON object per line.
    Ndjson,
}

/// Prints one value, as the text from `render_text` or as JSON.
pub(crate) fn one<T: Serialize>(format: Format, thing: &T, render_text: impl FnOnce() -> String) -> anyhow::Result<()> {
    let text = match format {
        Format::Table => render_text(),
        Format::Json => serde_json::to_string_pretty(thing)?,
        Format::Ndjson => serde_json::to_string(thing)?,
    };
    print(&text)
}

/// Prints one value as text or as JSON. The text isn't escaped, so that it keeps its colours, and `render_text` must
/// therefore escape its untrusted parts.
pub(crate) fn one_coloured<T: Serialize>(
    format: Format,
    thing: &T,
    render_text: impl FnOnce() -> String,
) -> anyhow::Result<()> {
    if format == Format::Table { print_coloured(&render_text()) } else { one(format, thing, render_text) }
}

/// Prints many values, as the text from `render_text`, a JSON array, or one object per line.
pub(crate) fn many<T: Serialize>(
    format: Format,
    things: &[T],
    render_text: impl FnOnce() -> String,
) -> anyhow::Result<()> {
    if format == Format::Table {
        return print(&render_text());
    }
    let mut objects = Objects::new(format);
    for thing in things {
        objects.add(thing)?;
    }
    objects.end()
}

/// Streams objects to stdout without collecting them in memory.
pub(crate) struct Objects {
    format: Format,
    stdout: BufWriter<Stdout>,
    is_empty: bool,
}

impl Objects {
    pub(crate) fn new(format: Format) -> Self {
        Self { format, stdout: BufWriter::with_capacity(64 << 10, io::stdout()), is_empty: true }
    }

    /// Prints an object: on a line of its own, or as the next item of an array.
    pub(crate) fn add(&mut self, thing: &impl Serialize) -> anyhow::Result<()> {
        let text = match self.format {
            Format::Json => {
                let start = if self.is_empty { "[\n  " } else { ",\n  " };
                start.to_owned() + &serde_json::to_string_pretty(thing)?.replace('\n', "\n  ")
            }
            Format::Table | Format::Ndjson => serde_json::to_string(thing)? + "\n",
        };
        self.is_empty = false;
        written(self.stdout.write_all(for_stdout(&text).as_bytes()))
    }

    /// Closes the JSON array, if there is one, and flushes stdout.
    pub(crate) fn end(mut self) -> anyhow::Result<()> {
        let end = match self.format {
            Format::Json if self.is_empty => "[]\n",
            Format::Json => "\n]\n",
            Format::Table | Format::Ndjson => "",
        };
        written(self.stdout.write_all(end.as_bytes()).and_then(|()| self.stdout.flush()))
    }
}

/// Writes a line to stdout. Control characters are escaped if stdout is a terminal.
pub(crate) fn print(text: &str) -> anyhow::Result<()> {
    print_coloured(&for_stdout(text))
}

fn for_stdout(text: &str) -> Cow<'_, str> {
    static IS_TERMINAL: LazyLock<bool> = LazyLock::new(|| io::stdout().is_terminal());
    if *IS_TERMINAL { escape(text).into() } else { text.into() }
}

/// Writes a line to stdout unchanged. Its untrusted parts must have passed through [`table`], [`cell()`] or [`escape`].
pub(crate) fn print_coloured(text: &str) -> anyhow::Result<()> {
    let mut stdout = io::stdout().lock();
    written(stdout.write_all(text.as_bytes()).and_then(|()| stdout.write_all(b"\n")))
}

/// Checks the result of a write to stdout. If the reader has closed the pipe, the process exits successfully.
fn written(result: io::Result<()>) -> anyhow::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => std::process::exit(0),
        result => Ok(result?),
    }
}

/// Writes a message to stderr. Ignores a closed stderr.
pub(crate) fn print_stderr(text: impl Display) {
    log::write_message(text);
}

/// A column of a table, and what happens to it on a narrow terminal.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Column {
    /// Never truncated or wrapped, such as an id.
    Whole(&'static str),
    /// Truncated to fit.
    Cut(&'static str),
    /// Hidden if there is no room for it.
    Optional(&'static str),
    /// Hidden before any `Optional` column, and never truncated.
    Extra(&'static str),
}

impl Column {
    const fn name(self) -> &'static str {
        match self {
            Self::Whole(name) | Self::Cut(name) | Self::Optional(name) | Self::Extra(name) => name,
        }
    }

    /// Whether the column is shown even if the terminal is too narrow for it.
    const fn is_required(self) -> bool {
        matches!(self, Self::Whole(_) | Self::Cut(_))
    }

    /// Returns the minimum useful width, given the width of the column's widest cell.
    fn min_width(self, content: u16) -> u16 {
        if matches!(self, Self::Whole(_) | Self::Extra(_)) { content } else { content.min(MIN_WIDTH) }
    }
}

/// The number of spaces between columns.
const GAP: u16 = 2;

/// The minimum useful width of a truncated cell.
const MIN_WIDTH: u16 = 12;

/// The width at which a truncated cell usually shows enough to be understood. Columns are widened to this before any
/// `Extra` column is added.
const READABLE: u16 = 40;

/// Formats a table with a header. On a terminal, it is fitted to the width; otherwise nothing is truncated.
pub(crate) fn table<const N: usize, C: Into<Cell>>(
    columns: [Column; N],
    rows: impl IntoIterator<Item = [C; N]>,
) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).force_no_tty().set_truncation_indicator("…");
    table.set_header(columns.map(Column::name));
    for cells in rows {
        let mut row = Row::from(cells.map(|content| printable(content.into())).to_vec());
        row.max_height(1);
        table.add_row(row);
    }

    for column in table.column_iter_mut() {
        column.set_padding((0, GAP));
    }
    if let Some(width) = terminal::width() {
        fit(&mut table, &columns, width);
    }
    if terminal::has_colour(&io::stdout()) {
        table.enforce_styling().style_text_only();
    }
    table.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>().join("\n")
}

/// Replaces the control characters in a table cell with spaces.
fn printable(original: Cell) -> Cell {
    let content = original.content();
    let cleaned = cell(&content, usize::MAX);
    if cleaned == content { original } else { Cell::new(cleaned) }
}

/// Fits the table into `width` characters.
///
/// Required columns get their minimum width first, and `Optional` ones are added while they fit. These columns then
/// grow to a readable width, and `Extra` ones are added if there is still room. Any remaining space goes to the columns
/// that are still truncated.
fn fit(table: &mut Table, columns: &[Column], width: u16) {
    let mut layout = Layout {
        contents: table.column_max_content_widths(),
        widths: vec![None; columns.len()],
        // Each column's width includes the gap after it. The last column needs no gap, so there is that much extra
        // room.
        room: width + GAP,
    };
    layout.admit(columns, Column::is_required);
    layout.admit(columns, |column| matches!(column, Column::Optional(_)));
    layout.grow(READABLE);
    layout.admit(columns, |column| matches!(column, Column::Extra(_)));
    layout.grow(u16::MAX);

    for (column, width) in table.column_iter_mut().zip(layout.widths) {
        column.set_constraint(match width {
            Some(width) => ColumnConstraint::Absolute(Width::Fixed(width)),
            None => ColumnConstraint::Hidden,
        });
    }
    // No cell contains this delimiter, so cells are cut at any character instead of between words.
    table.set_delimiter('\0').set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
}

/// How the width of a terminal is divided.
struct Layout {
    /// The width of each column's widest cell.
    contents: Vec<u16>,
    /// Each column's width including the gap after it, or `None` if it is hidden.
    widths: Vec<Option<u16>>,
    /// The width that no column has been given yet.
    room: u16,
}

impl Layout {
    /// Adds the selected columns at their minimum width, if they fit or are required.
    fn admit(&mut self, columns: &[Column], is_selected: impl Fn(Column) -> bool) {
        for (at, &column) in columns.iter().enumerate() {
            if !is_selected(column) {
                continue;
            }
            let min_width = column.min_width(self.contents[at]) + GAP;
            if column.is_required() || min_width <= self.room {
                self.widths[at] = Some(min_width);
                self.room = self.room.saturating_sub(min_width);
            }
        }
    }

    /// Widens truncated columns from left to right, up to `max`.
    fn grow(&mut self, max: u16) {
        for (width, content) in self.widths.iter_mut().zip(&self.contents) {
            let Some(width) = width else { continue };
            let more = ((*content).min(max) + GAP).saturating_sub(*width).min(self.room);
            *width += more;
            self.room -= more;
        }
    }
}
