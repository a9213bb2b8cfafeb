//! Prints what `jobq check` has found, as text or JSON.

use jobq_config::{Problem, RenderStyle};
use serde::Serialize;

use super::findings::{Findings, Upcoming};
use crate::print::output::Format;
use crate::print::{output, terminal};

/// The JSON form of the findings.
#[derive(Debug, Serialize)]
struct Report<'a> {
    problems: Vec<Found<'a>>,
    notes: &'a [String],
    ungranted: &'a [String],
    types: &'a [String],
    external: &'a [String],
    schedules: &'a [Upcoming],
}

/// The JSON form of a problem. It has no location unless it refers to a line in a file.
#[derive(Debug, Serialize)]
struct Found<'a> {
    message: &'a str,
    file: Option<&'a str>,
    line: Option<usize>,
    column: Option<usize>,
    expected: Option<&'a str>,
    help: Option<&'a str>,
}

impl<'a> From<&'a Problem> for Found<'a> {
    fn from(problem: &'a Problem) -> Self {
        let location = problem.location();
        Self {
            message: problem.message(),
            file: location.map(|(file, ..)| file),
            line: location.map(|(_, line, _)| line),
            column: location.map(|(.., column)| column),
            expected: problem.expected(),
            help: problem.help(),
        }
    }
}

pub(super) fn print(findings: &Findings, format: Format, is_settings_only: bool) -> anyhow::Result<()> {
    if format == Format::Table {
        print_problems(&findings.problems)?;
        return output::print(&render_text(findings, is_settings_only));
    }
    let Findings { problems, notes, ungranted, types, external, schedules, .. } = findings;
    let problems: Vec<Found<'_>> = problems.iter().map(Found::from).collect();
    output::one(format, &Report { problems, notes, ungranted, types, external, schedules }, String::new)
}

fn print_problems(problems: &[Problem]) -> anyhow::Result<()> {
    let style = if terminal::has_colour(&std::io::stdout()) { RenderStyle::Colour } else { RenderStyle::Plain };
    if problems.is_empty() { Ok(()) } else { output::print_coloured(&jobq_config::render(problems, style)) }
}

fn render_text(findings: &Findings, is_settings_only: bool) -> String {
    let mut parts = Vec::new();
    for note in &findings.notes {
        parts.push(format!("note: {note}\n"));
    }
    for schedule in &findings.schedules {
        parts.push(format!("schedule `{}`: {}, …\n", schedule.name, schedule.shown));
    }

    let count = |count: usize, what: &str| if count == 1 { format!("1 {what}") } else { format!("{count} {what}s") };
    let problems = count(findings.problems.len(), "problem");
    let notes = count(findings.notes.len(), "note");
    if is_settings_only {
        parts.push(format!("{problems}, {notes} in the settings"));
        return parts.concat();
    }
    let types = if findings.types.is_empty() { "none".to_owned() } else { findings.types.join(", ") };
    parts.push(format!("{problems}, {notes}; types that can be served: {types}"));
    if !findings.external.is_empty() {
        parts.push(format!("; by external workers: {}", findings.external.join(", ")));
    }
    parts.concat()
}
