//! The documentation can't go stale unnoticed: its SQL, settings, test cases, command lines and links are checked.

mod documents;
mod links;
mod reference;
mod shell;
mod summary;

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use clap::error::ErrorKind;
use documents::{Document, users_documents};
use jobq::config::{Environment, check};

use crate::project::TestProject;

/// Returns a queue with one job. Its database also has the application table that the examples use.
fn queue() -> TestProject {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    project.enqueue("echo", "1", &[]);
    project.sql().execute_batch("CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT NOT NULL)").unwrap();
    project
}

#[test]
fn the_sql_of_the_documents_runs_on_a_fresh_queue() {
    let mut blocks = 0;
    // The queue crate's tests cover the SQL for PostgreSQL.
    for document in users_documents().into_iter().filter(|document| document.path != "docs/guides/postgres.md") {
        let project = LazyCell::new(queue);
        for block in document.blocks("sql") {
            project.sql().execute_batch(&block).unwrap_or_else(|error| panic!("{}: {error}:\n{block}", document.path));
            blocks += 1;
        }
    }
    assert!(blocks >= 4, "{blocks}");
}

#[test]
fn the_sql_of_the_shell_commands_runs_on_a_fresh_queue() {
    let mut statements = 0;
    for document in users_documents() {
        let commands: Vec<_> = document.blocks("sh").iter().flat_map(|block| shell::sql(block)).collect();
        if commands.is_empty() {
            continue;
        }
        let project = queue();
        let newer = project.path("newer.db").display().to_string();
        project.sql().execute("VACUUM INTO ?1", [&newer]).unwrap();
        for sql in commands {
            let sql = sql.replace("newer.db", &newer);
            project.sql().execute_batch(&sql).unwrap_or_else(|error| panic!("{}: {error}:\n{sql}", document.path));
            statements += 1;
        }
    }
    assert!(statements >= 1, "{statements}");
}

#[test]
fn the_settings_of_the_documents_are_valid() {
    let mut blocks = 0;
    for document in users_documents() {
        for block in document.blocks("toml").iter().filter(|block| !is_manifest(block)) {
            if let Err(error) = check(block, "jobq.toml", Path::new("/etc/jobq"), &Environment::default()) {
                panic!("{}:\n{block}\n{error}", document.path);
            }
            blocks += 1;
        }
    }
    assert!(blocks >= 5, "{blocks}");
}

/// Returns whether a code block is part of a `Cargo.toml` or a `pyproject.toml`.
fn is_manifest(block: &str) -> bool {
    ["[lib]", "[dependencies]", "[package]", "[project]"].iter().any(|section| block.contains(section))
}

#[test]
fn the_test_cases_of_the_reference_are_understood() {
    let project = TestProject::new("");
    project.plugin("echo", "echo");
    let cases = Document::read("docs/guides/handlers.md").blocks("json");
    assert_eq!(cases.len(), 1);
    fs::write(project.path("cases.ndjson"), &cases[0]).unwrap();
    // The cases expect a handler that doubles a number, so `echo` fails them with exit code 1. A file that can't be
    // parsed would give 2.
    let output = project.jobq(&["plugin", "run", "plugins/echo.wasm", "@cases.ndjson"]);
    assert_eq!(output.code, 1, "{output:?}");
}

#[test]
fn the_go_and_rust_of_the_enqueue_guides_is_quoted_from_tested_code() {
    let sources = [
        "examples/go/main.go",
        "examples/rust/app/src/main.rs",
        "tests/suites/sdk/go/client_test.go",
        "tests/suites/sdk/go/drivers_test.go",
    ];
    let without_indentation = |code: &str| code.lines().map(str::trim).collect::<Vec<_>>().join("\n");
    let tested = sources.map(|path| without_indentation(&Document::read(path).text));
    for page in ["docs/guides/enqueue.md", "docs/guides/transactions.md"] {
        for language in ["go", "rust"] {
            let blocks = Document::read(page).blocks(language);
            assert!(!blocks.is_empty(), "{page} has no {language}");
            for block in blocks {
                let is_quoted = tested.iter().any(|code| code.contains(&without_indentation(&block)));
                assert!(is_quoted, "{page}: none of {sources:?} has:\n{block}");
            }
        }
    }
}

#[test]
fn every_command_of_the_documents_parses() {
    let mut commands = Vec::new();
    for document in users_documents() {
        let blocks = ["sh", "ini"].iter().flat_map(|language| document.blocks(language));
        let blocks = blocks.map(|block| (block, parse as Parser));
        let spans = document.code_spans().into_iter().map(|span| (span, parse_incomplete as Parser));
        for (text, parser) in blocks.chain(spans) {
            let found = shell::jobq_commands(&text).into_iter();
            commands.extend(found.map(|words| (document.path.clone(), parser(&words))));
        }
    }
    assert_all_parse(&commands, 150);
}

#[test]
fn every_example_of_the_help_texts_parses() {
    let mut examples = Vec::new();
    visit(&jobq::cli::command(), &mut |command| {
        let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        for line in help.lines().filter_map(|line| line.strip_prefix("  ")) {
            // A description follows after at least two spaces.
            let example = line.split("  ").next().unwrap_or_default();
            let found = shell::jobq_commands(example).into_iter();
            examples.extend(found.map(|words| (command.get_name().to_owned(), parse(&words))));
        }
    });
    assert_all_parse(&examples, 20);
}

#[test]
fn every_link_between_documents_has_a_target() {
    let broken: Vec<String> = documents::all().iter().flat_map(links::broken).collect();
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn no_link_leaves_the_manual() {
    let outside: Vec<String> = documents::manual().iter().flat_map(links::outside_the_manual).collect();
    assert!(outside.is_empty(), "{outside:#?}");
}

#[test]
fn the_summary_lists_every_page_of_the_manual() {
    let mut listed: BTreeSet<String> = summary::pages().iter().map(|page| format!("docs/{}", page.path)).collect();
    listed.insert("docs/SUMMARY.md".into());
    let unlisted: Vec<String> =
        documents::manual().into_iter().map(|page| page.path).filter(|path| !listed.contains(path)).collect();
    assert!(unlisted.is_empty(), "{unlisted:#?}");
}

type Parser = fn(&[String]) -> Result<(), String>;

fn parse(words: &[String]) -> Result<(), String> {
    try_parse(words, |_| false)
}

/// Parses a command line from prose. Missing arguments and placeholders such as `LANG` are accepted, because prose
/// often names a command that way.
fn parse_incomplete(words: &[String]) -> Result<(), String> {
    let has_placeholder = words.iter().any(|word| word.chars().all(|c| c.is_ascii_uppercase() || c == '…'));
    let ends_with_flag = words.last().is_some_and(|word| word.starts_with("--"));
    try_parse(words, |kind| match kind {
        ErrorKind::MissingRequiredArgument
        | ErrorKind::MissingSubcommand
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => true,
        ErrorKind::InvalidValue => has_placeholder || ends_with_flag,
        ErrorKind::ValueValidation => has_placeholder,
        _ => false,
    })
}

fn try_parse(words: &[String], is_accepted: impl Fn(ErrorKind) -> bool) -> Result<(), String> {
    match jobq::cli::command().try_get_matches_from(words) {
        Err(error) if error.use_stderr() && !is_accepted(error.kind()) => Err(format!("{}\n{error}", words.join(" "))),
        _ => Ok(()),
    }
}

/// Asserts that every command parsed. Requiring at least `min` commands catches a search that finds nothing.
fn assert_all_parse(commands: &[(String, Result<(), String>)], min: usize) {
    let failed =
        commands.iter().filter_map(|(location, parsed)| Some(format!("{location}: {}", parsed.as_ref().err()?)));
    let failed: Vec<String> = failed.collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
    assert!(commands.len() >= min, "found {} commands", commands.len());
}

fn visit(command: &clap::Command, visitor: &mut impl FnMut(&clap::Command)) {
    visitor(command);
    for subcommand in command.get_subcommands() {
        visit(subcommand, visitor);
    }
}
