//! Writes Markdown that GitHub and mdBook render alike.

use std::sync::LazyLock;

use crate::cli::docs::summary::{self, Page};

static PAGES: LazyLock<Vec<Page>> = LazyLock::new(summary::pages);

/// Escapes what would be markup outside code spans, and turns paths such as `docs/guides/http.md` into links.
pub(super) fn prose(text: &str) -> String {
    let convert = |(index, part): (usize, &str)| {
        if index % 2 == 1 {
            return part.to_owned();
        }
        PAGES.iter().fold(part.replace('<', "\\<").replace('*', "\\*"), |part, Page { title, path }| {
            part.replace(&format!("docs/{path}"), &format!("[{title}](../{path})"))
        })
    };
    text.split('`').enumerate().map(convert).collect::<Vec<_>>().join("`")
}

/// [`prose`] on one line, ending with a full stop.
pub(super) fn sentence(text: &str) -> String {
    let line = prose(&text.split_whitespace().collect::<Vec<_>>().join(" "));
    if line.is_empty() || line.ends_with(['.', ':']) { line } else { line + "." }
}

/// Code spans, separated by commas.
pub(super) fn codes(words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    words.into_iter().map(|word| format!("`{}`", word.as_ref())).collect::<Vec<_>>().join(", ")
}

pub(super) fn code_block(language: &str, code: &str) -> String {
    format!("```{language}\n{}\n```", code.trim_end())
}

/// A table, or nothing if there are no rows.
pub(super) fn table<const N: usize>(header: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line = |cells: [String; N]| format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "));
    let rows: String = rows.into_iter().map(line).collect();
    if rows.is_empty() { rows } else { format!("{}{}|\n{rows}", line(header.map(String::from)), "|---".repeat(N)) }
}
