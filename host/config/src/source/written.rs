//! The settings file, read again so that a problem found later can be shown where its setting is written.

use super::location::Location;
use super::span::{Origin, Source, Span};
use super::tree;
use super::tree::Table;
use crate::TextFile;
use crate::problem::Problem;
use crate::settings::Settings;

/// The parsed settings file, with source locations. It is empty if there is no file, or if the file has since become
/// invalid.
#[derive(Default)]
pub struct Written {
    root: Table,
}

impl Written {
    /// Reads the file of `settings`.
    pub fn of(settings: &Settings) -> Self {
        let Some(path) = &settings.file else { return Self::default() };
        let text = Location::read_file(path).and_then(TextFile::into_text).unwrap_or_default();
        let source = Source::new(Origin::File, &path.display().to_string(), text);
        Self { root: tree::parse(&source).unwrap_or_default() }
    }

    /// Creates a problem for the setting at `path`, located at the deepest key of the path that the file contains.
    pub fn problem(&self, path: &[&str], message: impl Into<String>, label: &str, help: &str) -> Problem {
        let problem = Problem::new(message).with_help(help);
        match self.nearest(path) {
            Some(span) => problem.at(span, label),
            None => problem,
        }
    }

    /// Formats a note about the setting at `path`, with its file and line if the file contains it.
    pub fn note(&self, path: &[&str], note: &str) -> String {
        match self.nearest(path) {
            Some(span) => format!("{}:{}: {note}", span.source.text.name(), span.line_and_column().0),
            None => note.to_owned(),
        }
    }

    /// Returns whether the file has the key `key` in the table of a job type.
    pub fn has_key(&self, job_type: &str, key: &str) -> bool {
        matches!(self.table_of(job_type), Some(tree::Shape::Table(table)) if table.get(key).is_some())
    }

    fn nearest(&self, path: &[&str]) -> Option<&Span> {
        // If the file has no table for this job type, give no location. The search below would stop at `jobs`, and
        // point at the header of a different type.
        if let ["jobs", job_type, ..] = path
            && self.table_of(job_type).is_none()
        {
            return None;
        }

        let mut table = Some(&self.root);
        let mut nearest = None;
        for key in path {
            let Some(entry) = table.and_then(|table| table.get(key)) else { break };
            nearest = Some(&entry.key_span);
            table = match &entry.value.shape {
                tree::Shape::Table(inner) => Some(inner),
                _ => None,
            };
        }
        nearest
    }

    fn table_of(&self, job_type: &str) -> Option<&tree::Shape> {
        let tree::Shape::Table(jobs) = &self.root.get("jobs")?.value.shape else { return None };
        jobs.get(job_type).map(|entry| &entry.value.shape)
    }
}
