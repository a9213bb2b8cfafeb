//! The manual's table of contents.

use super::documents::Document;

/// A page that `docs/SUMMARY.md` lists.
pub(super) struct Page {
    pub(super) title: String,
    /// Relative to `docs/`.
    pub(super) path: String,
}

pub(super) fn pages() -> Vec<Page> {
    let page = |line: &str| {
        let (title, path) = line.split_once('[')?.1.strip_suffix(')')?.split_once("](")?;
        Some(Page { title: title.into(), path: path.into() })
    };
    Document::read("docs/SUMMARY.md").text.lines().filter_map(page).collect()
}
