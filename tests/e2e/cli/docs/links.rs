//! Relative links in Markdown, and the anchors they point to.

use std::path::Path;

use jobq_harness::repository;

use super::documents::Document;

/// The links of a document whose file or heading doesn't exist.
pub(super) fn broken(document: &Document) -> Vec<String> {
    failing(document, |path, anchor| {
        let folder = Path::new(&document.path).parent().unwrap();
        let file = if path.is_empty() { document.path.clone() } else { folder.join(path).display().to_string() };
        let has_heading = |anchor: &str| anchors(&Document::read(&file)).iter().any(|found| found == anchor);
        repository().join(&file).exists() && anchor.is_none_or(has_heading)
    })
}

/// The links of a page under `docs/` that leave that folder, and so wouldn't work in the built book.
pub(super) fn outside_the_manual(page: &Document) -> Vec<String> {
    let depth = page.path.matches('/').count() - 1;
    failing(page, |path, _| !path.starts_with('/') && path.matches("../").count() <= depth)
}

/// The relative links whose path and anchor `is_valid` rejects.
fn failing(document: &Document, is_valid: impl Fn(&str, Option<&str>) -> bool) -> Vec<String> {
    let prose = document.prose();
    let targets = prose.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let relative = targets.filter(|target| !target.contains("://") && !target.starts_with("mailto:"));
    let failing = relative.filter(|target| match target.split_once('#') {
        Some((path, anchor)) => !is_valid(path, Some(anchor)),
        None => !is_valid(target, None),
    });
    failing.map(|target| format!("{}: {target}", document.path)).collect()
}

/// The anchors of a document's headings.
pub(super) fn anchors(document: &Document) -> Vec<String> {
    let prose = document.prose();
    let headings = prose.lines().filter_map(|line| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '));
    headings.map(anchor).collect()
}

/// The anchor that GitHub and mdBook give a heading.
pub(super) fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}
