//! Finds the changes that an automatic reload must not make.
//!
//! A file that was cut short can still be valid TOML. These are the changes that such a file would make, and that can't
//! be undone by saving it again.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_config::{AccessToken, DEFAULT_RETENTION, Settings};
use jobq_sandbox::plugins::TypeOptions;

/// Describes each way in which `new` protects less than `old`, such as "turns authentication off".
///
/// `known_tokens` are those of `old`, and those that earlier automatic reloads have removed. A file that is written in
/// pieces can lose a token and then regain it without its last line.
pub(super) fn weakenings(old: &Settings, new: &Settings, known_tokens: &BTreeMap<String, AccessToken>) -> Vec<String> {
    let mut found = Vec::new();
    if new.server.tokens.is_empty() && !old.server.tokens.is_empty() {
        found.push("turns authentication off".to_owned());
    }
    for name in widened_tokens(known_tokens, &new.server.tokens) {
        found.push(format!("widens the token `{name}`"));
    }
    for (name, source) in &old.plugins.types {
        if is_pinned(source) && !new.plugins.types.get(name).is_some_and(is_pinned) {
            found.push(format!("removes the pin of type `{name}`"));
        }
    }

    let before = &old.worker.retention;
    let after = &new.worker.retention;
    for (key, before, after, default) in [
        ("completed", before.completed, after.completed, DEFAULT_RETENTION.completed),
        ("cancelled", before.cancelled, after.cancelled, DEFAULT_RETENTION.cancelled),
        ("dead", before.dead, after.dead, DEFAULT_RETENTION.dead),
    ] {
        if after == default && after.unwrap_or(Duration::MAX) < before.unwrap_or(Duration::MAX) {
            found.push(format!("shortens `retention.{key}` to its default"));
        }
    }
    found
}

/// Returns the names of the tokens in `new` that allow more than they did. A token is the same as before if it has the
/// same hash, or else the same name.
fn widened_tokens<'a>(old: &BTreeMap<String, AccessToken>, new: &'a BTreeMap<String, AccessToken>) -> Vec<&'a str> {
    let by_hash: BTreeMap<[u8; 32], &AccessToken> = old.values().map(|token| (token.sha256, token)).collect();
    let mut widened = Vec::new();
    for (name, token) in new {
        let by_name = old.get(name);
        let before = by_hash.get(&token.sha256).copied().or(by_name);
        if by_name != Some(token) && before.is_some_and(|before| allows_more(token, before)) {
            widened.push(name.as_str());
        }
    }
    widened
}

fn allows_more(token: &AccessToken, before: &AccessToken) -> bool {
    let has_new_role = token.roles.iter().any(|role| !before.roles.contains(role));
    let has_new_type = match (&token.types, &before.types) {
        (_, None) => false,
        (None, Some(_)) => true,
        (Some(types), Some(earlier)) => !types.is_subset(earlier),
    };
    has_new_role || has_new_type
}

fn is_pinned(source: &TypeOptions) -> bool {
    source.pin.is_some()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use jobq_config::Environment;

    fn found(old: &str, new: &str) -> Vec<String> {
        let parse = |text| jobq_config::check(text, "jobq.toml", Path::new(""), &Environment::default()).unwrap();
        let old = parse(old);
        weakenings(&old, &parse(new), &old.server.tokens)
    }

    fn token(name: &str, digit: &str, rest: &str) -> String {
        format!("[server.tokens.{name}]\nsha256 = '{}'\n{rest}\n", digit.repeat(64))
    }

    #[test]
    fn a_token_is_widened_under_its_name_or_its_hash() {
        let scoped = "roles = ['read', 'enqueue']\ntypes = ['a', 'b']";
        let old = token("ana", "1", scoped);
        for wider in ["roles = ['read']", "roles = ['read']\ntypes = ['c']", "roles = ['operate']\ntypes = ['a']"] {
            assert_eq!(found(&old, &token("ana", "1", wider)), ["widens the token `ana`"]);
            assert_eq!(found(&old, &token("ana", "2", wider)), ["widens the token `ana`"]);
            assert_eq!(found(&old, &token("bo", "1", wider)), ["widens the token `bo`"]);
            assert_eq!(found(&old, &token("bo", "2", wider)), [""; 0]);
        }
        assert_eq!(found(&old, &token("ana", "2", "roles = ['read']\ntypes = ['a']")), [""; 0]);
        assert_eq!(found(&old, ""), ["turns authentication off"]);
    }

    #[test]
    fn a_pin_may_move_but_not_go() {
        let pinned = |digit: &str| format!("[jobs.a]\ndigest = 'sha256:{}'", digit.repeat(64));
        assert_eq!(found(&pinned("1"), &pinned("2")), [""; 0]);
        for new in ["", "[jobs.a]", "[jobs.a]\nhandler = 'external'"] {
            assert_eq!(found(&pinned("1"), new), ["removes the pin of type `a`"]);
        }
    }

    #[test]
    fn retention_is_shortened_only_on_purpose() {
        assert_eq!(found("[retention]\ndead = 'off'", ""), ["shortens `retention.dead` to its default"]);
        assert_eq!(found("[retention]\ndead = 'off'", "[retention]\ndead = '1d'"), [""; 0]);
        assert_eq!(found("[retention]\ndead = '1d'", ""), [""; 0]);
    }
}
