//! `settings.md`, from the commented-out keys of `reference.toml`. The tests of `jobq-config` check those
//! against the parser.

use std::collections::BTreeSet;

use super::markdown::{code_block, sentence};
use crate::cli::docs::documents::Document;

const INTRODUCTION: &str = "jobq reads its settings from `jobq.toml`. Each key is shown with its default value, \
    except under `jobs`, `schedules` and `hooks`, where the values are examples.";

pub(super) fn page() -> Vec<String> {
    let file = Document::read("host/config/reference.toml").text;
    let (header, tables) = file.split_once("\n\n").unwrap();
    let mut blocks = vec![INTRODUCTION.to_owned()];
    // The first two paragraphs are about the file itself.
    let conventions = header.split("\n#\n").skip(2);
    blocks.extend(conventions.map(|paragraph| sentence(&paragraph.replace("# ", ""))));

    let mut seen = BTreeSet::new();
    let mut table = String::new();
    for (comment, line) in commented_lines(tables) {
        if let Some(name) = line.strip_prefix("#[").or(line.strip_prefix('[')) {
            let (section, is_named) =
                name.split_once('.').map_or((name.trim_end_matches(']'), false), |(section, _)| (section, true));
            table = if is_named { format!("{section}.NAME") } else { section.to_owned() };
            if seen.insert(table.clone()) {
                blocks.extend([format!("## {section}"), comment]);
            }
        } else if let Some(setting) = line.strip_prefix('#') {
            let key = format!("{table}.{}", setting.split(" = ").next().unwrap());
            if seen.insert(key.clone()) {
                blocks.extend([format!("### `{key}`"), comment, code_block("toml", setting)]);
            }
        }
    }
    blocks
}

/// Returns every line that isn't a prose comment, each with the comment above it.
fn commented_lines(text: &str) -> Vec<(String, &str)> {
    let mut lines = Vec::new();
    let mut comment = Vec::new();
    for line in text.lines() {
        match line.strip_prefix("# ") {
            Some(text) => comment.push(text),
            None => lines.push((sentence(&std::mem::take(&mut comment).join(" ")), line)),
        }
    }
    lines
}
