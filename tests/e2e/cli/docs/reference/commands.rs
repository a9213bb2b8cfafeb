//! `commands.md`, from clap's definition of the command line.

use clap::{Arg, Command};

use super::markdown::{code_block, codes, prose, sentence, table};
use crate::cli::docs::links::anchor;

const INTRODUCTION: &str = "`jobq COMMAND --help` prints the same information. \
    See also the [global options](#global-options), [exit codes](#exit-codes) and [JSON output](json.md).";

pub(super) fn page() -> Vec<String> {
    let root = root();
    let mut blocks = vec![INTRODUCTION.to_owned(), index(&root)];
    blocks.extend(["## Global options".to_owned(), arguments(root.get_arguments())]);
    blocks.extend(["## Exit codes".to_owned(), exit_codes(&root)]);
    blocks.extend(descendants(&root).into_iter().flat_map(section));
    blocks
}

/// The `jobq` command, with the full names of its subcommands filled in.
pub(super) fn root() -> Command {
    let mut root = jobq::cli::command().disable_help_subcommand(true);
    root.build();
    root
}

/// The commands below `command` that aren't hidden, depth first.
pub(super) fn descendants(command: &Command) -> Vec<&Command> {
    children(command).flat_map(|child| [vec![child], descendants(child)].concat()).collect()
}

fn children(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|child| !child.is_hide_set())
}

/// The full name, such as `jobq plugin build`.
pub(super) fn name(command: &Command) -> &str {
    command.get_bin_name().unwrap()
}

fn text(text: Option<impl ToString>) -> String {
    text.map(|text| text.to_string()).unwrap_or_default()
}

fn index(command: &Command) -> String {
    let link = |child: &Command| format!("[`{}`](#{})", name(child), anchor(name(child)));
    table(["Command", "Description"], children(command).map(|child| [link(child), sentence(&text(child.get_about()))]))
}

fn section(command: &Command) -> Vec<String> {
    let usage = command.clone().render_usage().to_string();
    let usage: Vec<&str> = usage.trim_start_matches("Usage:").lines().map(str::trim).collect();
    let is_own = |argument: &&Arg| !argument.is_global_set() && argument.get_id() != "help";
    let mut blocks = vec![
        format!("## {}", name(command)),
        sentence(&text(command.get_about())),
        code_block("text", &usage.join("\n")),
        index(command),
        arguments(command.get_arguments().filter(is_own)),
    ];
    blocks.extend(text(command.get_after_help()).split("\n\n").flat_map(notes));
    blocks
}

fn arguments<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let mut visible: Vec<&Arg> = arguments.filter(|argument| !argument.is_hide_set()).collect();
    visible.sort_by_key(|argument| !argument.is_positional());
    let row = |argument: &Arg| {
        let short = argument.get_short().map(|short| format!("-{short}"));
        [codes(short.into_iter().chain([argument.to_string()])), describe(argument)]
    };
    table(["Argument", "Description"], visible.into_iter().map(row))
}

/// The help of an argument, followed by the details that clap adds in brackets.
fn describe(argument: &Arg) -> String {
    let help = text(argument.get_help());
    let (help, written) = written_details(&help);
    let takes_values = argument.get_action().takes_values();
    let shows_values = takes_values && !argument.is_hide_possible_values_set();
    let values = if shows_values { argument.get_possible_values() } else { Vec::new() };
    let values = values.into_iter().filter(|value| !value.is_hide_set());
    let shows_defaults = takes_values && !argument.is_hide_default_value_set();
    let defaults = if shows_defaults { argument.get_default_values() } else { &[] };
    let details = [
        ("Values", codes(values.map(|value| value.get_name().to_owned()))),
        ("Default", codes(defaults.iter().map(|value| value.to_string_lossy()))),
        ("Environment variable", codes(argument.get_env().map(|name| name.to_string_lossy()))),
        ("Aliases", codes(argument.get_visible_aliases().into_iter().flatten().map(|alias| format!("--{alias}")))),
    ];
    let details = written.into_iter().chain(details).filter(|(_, value)| !value.is_empty());
    details.fold(sentence(help), |text, (label, value)| format!("{text} {label}: {value}."))
}

/// Splits off the details that a help text spells out in clap's notation, such as `[default: none]`.
fn written_details(mut help: &str) -> (&str, Vec<(&'static str, String)>) {
    let mut details = Vec::new();
    for (tag, label) in [(" [env: ", "Environment variable"), (" [default: ", "Default")] {
        if let Some((rest, value)) = help.strip_suffix(']').and_then(|help| help.rsplit_once(tag)) {
            details.insert(0, (label, if value.contains([' ', '`']) { prose(value) } else { codes([value]) }));
            help = rest;
        }
    }
    (help, details)
}

/// A block from the end of a command's help: a paragraph, which may introduce indented examples or definitions.
fn notes(block: &str) -> [String; 2] {
    let (paragraph, indented) = block.split_once("\n  ").unwrap_or((block, ""));
    let list = if indented.contains("jobq ") && !paragraph.starts_with("Exit") {
        code_block("sh", &indented.replace("\n  ", "\n"))
    } else {
        definitions(indented).iter().map(|[term, meaning]| format!("- {term}: {meaning}\n")).collect()
    };
    [sentence(paragraph), list]
}

/// Lines with two columns. A line with one column continues the previous line.
fn definitions(lines: &str) -> Vec<[String; 2]> {
    let mut definitions: Vec<[String; 2]> = Vec::new();
    for line in lines.lines().map(str::trim) {
        match line.split_once("  ") {
            Some((term, meaning)) => definitions.push([codes([term]), prose(meaning.trim())]),
            None => {
                definitions.last_mut().unwrap_or_else(|| panic!("no term: {line}"))[1] += &format!(" {}", prose(line))
            }
        }
    }
    definitions
}

fn exit_codes(root: &Command) -> String {
    let help = text(root.get_after_help());
    let list = help.split("\n\n").find_map(|block| block.strip_prefix("Exit codes:\n")).unwrap();
    table(["Code", "Meaning"], definitions(list))
}
