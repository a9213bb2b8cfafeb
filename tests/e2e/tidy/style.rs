//! Keeps out two idioms that save a line and cost the reader a second look.

use super::sources;

/// The directories with Rust that we maintain.
const DIRS: [&str; 5] = ["guest-sdk/rust", "host", "plugins", "tests", "tools"];

/// Returns `PATH: LINE` for each place where `breaks_rule` accepts the code from `start` onwards.
fn find(start: &str, breaks_rule: fn(&str) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    for dir in DIRS {
        for (path, code) in sources(dir) {
            // This file has examples of what it forbids.
            if dir == "tests" && path == "e2e/tidy/style.rs" {
                continue;
            }
            for (index, _) in code.match_indices(start) {
                let rest = &code[index..];
                if breaks_rule(rest) {
                    found.push(format!("{dir}/{path}: {}", rest.lines().next().unwrap()));
                }
            }
        }
    }
    found
}

/// Returns whether the `let` at the start of `code` builds a tuple only to take it apart.
fn binds_a_tuple_literal(code: &str) -> bool {
    let Some((_pattern, value)) = code.split_once('=') else { return false };
    let Some(inside) = value.trim_start().strip_prefix('(') else { return false };

    let mut depth = 0;
    for character in inside.chars() {
        match character {
            ',' if depth == 0 => return true,
            ')' if depth == 0 => return false,
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            _ => {}
        }
    }
    false
}

/// Returns whether the closure of the `.filter(` at the start of `code` ignores its argument.
fn ignores_its_argument(code: &str) -> bool {
    let Some((head, rest)) = code.split_once('|') else { return false };
    let Some((parameter, _body)) = rest.split_once('|') else { return false };
    let is_closure = matches!(head.trim_start_matches(".filter(").trim(), "" | "move");
    is_closure && (parameter.starts_with('_') || parameter == "()")
}

#[test]
fn each_binding_has_its_own_let() {
    let found = find("let (", binds_a_tuple_literal);
    assert!(found.is_empty(), "write one `let` for each value: {found:#?}");
}

#[test]
fn conditions_are_not_hidden_in_filters() {
    let found = find(".filter(", ignores_its_argument);
    assert!(found.is_empty(), "use `if` for a condition that doesn't depend on the item: {found:#?}");
}

#[test]
fn the_rules_tell_the_idioms_from_similar_code() {
    assert!(binds_a_tuple_literal("let (a, b) = (f(x), y);"));
    assert!(binds_a_tuple_literal("let (a, b): (u8, u8) =\n    (x, y);"));
    assert!(binds_a_tuple_literal("let (Some(a), Some(b)) = (x, y) else { return };"));
    assert!(!binds_a_tuple_literal("let (sender, receiver) = channel(1, 2);"));
    assert!(!binds_a_tuple_literal("let (even, odd) = (0..max(a, b)).partition(is_even);"));

    assert!(ignores_its_argument(".filter(|_| is_due)"));
    assert!(ignores_its_argument(".filter(move |_job| is_due)"));
    assert!(ignores_its_argument(".filter(|()| is_due)"));
    assert!(!ignores_its_argument(".filter(|(_, job)| job.is_due)"));
    assert!(!ignores_its_argument(".filter(is_due).map(|_| 1)"));
}
