//! Groups the commands in `jobq --help` under headings.
//!
//! clap only has headings for flags (<https://github.com/clap-rs/clap/issues/1553>). Delete this module once it has
//! them for subcommands.

use std::fmt::Write;

use clap::Command;

/// The headings in `jobq --help`, each with its commands. A command that is missing here isn't listed.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Get started", &["init", "demo", "dev", "run", "enqueue", "plugin", "engine"]),
    ("Deploy", &["deploy", "releases", "rollback", "deployment"]),
    ("Inspect jobs", &["status", "top", "list", "show", "logs", "why", "dead", "wait"]),
    ("Change jobs", &["retry", "cancel", "signal", "edit", "delete"]),
    ("Operate the queue", &["pause", "resume", "reload", "schedule", "token", "check", "health", "bench"]),
    ("Manage the database", &["backup", "cleanup", "migrate", "schema", "import", "move"]),
    ("Set up your shell", &["completions", "man"]),
];

/// Makes `command` list its subcommands under headings.
pub(crate) fn grouped(command: Command) -> Command {
    let header = *command.get_styles().get_header();
    let literal = *command.get_styles().get_literal();
    let width = command.get_subcommands().map(|inner| inner.get_name().len()).max().unwrap_or_default();

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        _ = writeln!(template, "\n{header}{heading}:{header:#}");
        for inner in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let name = inner.get_name();
            let about = inner.get_about().unwrap_or_default();
            _ = writeln!(template, "  {literal}{name:<width$}{literal:#}  {about}");
        }
    }
    _ = write!(template, "\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    command.help_template(template)
}
