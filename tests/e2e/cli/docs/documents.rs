//! The Markdown files of the repository, with their code blocks and code spans.

use std::fs;

use jobq_harness::repository;
use walkdir::{DirEntry, WalkDir};

/// A Markdown file.
pub(super) struct Document {
    /// Relative to the repository.
    pub(super) path: String,
    pub(super) text: String,
}

/// The hand-written documents for users, except for the changelog, which also describes older versions.
pub(super) fn users_documents() -> Vec<Document> {
    let is_for_users = |path: &str| path != "CHANGELOG.md" && !path.starts_with("tests/");
    all().into_iter().filter(|document| is_for_users(&document.path) && !document.is_generated()).collect()
}

/// The Markdown files under `docs/`.
pub(super) fn manual() -> Vec<Document> {
    all().into_iter().filter(|document| document.path.starts_with("docs/")).collect()
}

/// Every Markdown file in the repository, except for build output and installed dependencies.
pub(super) fn all() -> Vec<Document> {
    let root = repository();
    let is_ours = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        !name.starts_with('.') && !["node_modules", "site-packages", "target", "vendor"].contains(&&*name)
    };
    let entries = WalkDir::new(&root).min_depth(1).sort_by_file_name().into_iter().filter_entry(is_ours);
    let files = entries.map(Result::unwrap).filter(|entry| entry.file_type().is_file());
    let paths = files.map(|file| file.path().strip_prefix(&root).unwrap().display().to_string());
    let found: Vec<Document> = paths.filter(|path| path.ends_with(".md")).map(|path| Document::read(&path)).collect();
    assert!(found.len() >= 60, "{}", found.len());
    found
}

impl Document {
    pub(super) fn read(path: &str) -> Self {
        let text = fs::read_to_string(repository().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
        Self { path: path.into(), text }
    }

    fn is_generated(&self) -> bool {
        self.text.lines().nth(2).is_some_and(|line| line.starts_with("<!-- Generated"))
    }

    /// The fenced code blocks in a language.
    pub(super) fn blocks(&self, language: &str) -> Vec<String> {
        let mut blocks = Vec::new();
        let mut open: Option<(bool, String)> = None;
        for line in self.text.lines() {
            match (&mut open, line.strip_prefix("```")) {
                (None, Some(info)) => open = Some((info == language, String::new())),
                (Some(_), Some(_)) => blocks.extend(open.take().filter(|(wanted, _)| *wanted).map(|(_, text)| text)),
                (Some((_, text)), None) => *text += &format!("{line}\n"),
                (None, None) => {}
            }
        }
        assert!(open.is_none(), "{}: a code block isn't closed", self.path);
        blocks
    }

    /// The text outside of code blocks and comments.
    pub(super) fn prose(&self) -> String {
        let parts = self.text.split("\n```").step_by(2);
        let prose = parts.collect::<Vec<_>>().join("\n");
        prose.split("<!--").map(|part| part.split_once("-->").map_or(part, |(_, rest)| rest)).collect()
    }

    /// The code spans of the prose. In a table, a pipe is written as `\|`.
    pub(super) fn code_spans(&self) -> Vec<String> {
        let prose = self.prose();
        let spans = prose.lines().flat_map(|line| line.split('`').skip(1).step_by(2));
        spans.map(|span| span.replace("\\|", "|")).collect()
    }
}
