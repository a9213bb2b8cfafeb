//! Reduces an error message to a pattern, so that errors that differ only in a value can be grouped.
//!
//! The rules are heuristics. When in doubt they leave text unchanged, because splitting one cause into two groups does
//! less harm than mixing two causes in one group.

use hyper::StatusCode;

const PLACEHOLDER: &str = "…";

/// Quoted text is replaced with `PLACEHOLDER` only if it has at most this many words. Longer text is usually a message,
/// such as an HTTP response, and not a variable value.
const MAX_QUOTED_WORDS: usize = 2;

/// After one of these words, quoted text is an identifier, as in "missing field `to`", and stays in the pattern.
const NAME_WORDS: [&str; 10] =
    ["at", "field", "attribute", "property", "reading", "column", "table", "named", "variable", "KeyError"];

/// Words that introduce an HTTP or SMTP status code.
const STATUS_WORDS: [&str; 8] = ["http", "smtp", "status", "code", "answered", "answers", "responded", "returned"];

const FILE_EXTENSIONS: [&str; 10] = ["csv", "jpeg", "jpg", "json", "pdf", "png", "txt", "xlsx", "xml", "zip"];

/// Replaces numbers, ids, quoted values, email addresses and paths with `…`. Keeps status codes and the hosts of URLs.
pub(super) fn error_pattern(error: &str) -> String {
    let text = mask_quoted(error);
    let mut pattern = String::new();
    let mut rest = text.as_str();
    while let Some(start) = rest.find(is_in_token) {
        pattern += &rest[..start];
        rest = &rest[start..];
        let (token, after) = rest.split_at(token_len(rest));
        if is_status(token, &pattern, after) {
            pattern += token;
        } else {
            let masked = mask(token, &pattern);
            pattern += &masked;
        }
        rest = after;
    }
    pattern + rest
}

/// Returns the length in bytes of the word, number, path or URL at the start of `text`, without trailing punctuation.
/// The length is at least 1, so that the caller's loop always advances.
fn token_len(text: &str) -> usize {
    let mut len = text.find(|c| !is_in_token(c)).unwrap_or(text.len());
    if text[len..].starts_with("://") {
        len = text.find(|c: char| c.is_whitespace() || "\"'`)>".contains(c)).unwrap_or(text.len());
    }
    text[..len].trim_end_matches(['.', ':', ',']).len().max(1)
}

fn is_in_token(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-+@/\\".contains(c)
}

/// Returns the words of `text` in reverse order.
fn last_words(text: &str) -> impl Iterator<Item = &str> {
    text.rsplit(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|listed| word.eq_ignore_ascii_case(listed))
}

fn mask_quoted(text: &str) -> String {
    let mut masked = String::new();
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        // The apostrophe in a word such as "can't" doesn't start a quotation.
        let opens = matches!(c, '"' | '\'' | '`') && !masked.ends_with(char::is_alphanumeric);
        masked.push(c);
        rest = &rest[c.len_utf8()..];
        if opens && let Some((quoted, after)) = rest.split_once(c) {
            if is_value(quoted, &masked) {
                masked += PLACEHOLDER;
            } else {
                masked += &mask_quoted(quoted);
            }
            masked.push(c);
            rest = after;
        }
    }
    masked
}

/// Returns whether `quoted` is a variable value that should be masked. `before` is the text that precedes it. Strings
/// inside a JSON object are kept, because short ones are usually keys or error codes.
fn is_value(quoted: &str, before: &str) -> bool {
    let is_in_object = before.matches('{').count() > before.matches('}').count();
    let is_name = last_words(before).next().is_some_and(|word| is_one_of(word, &NAME_WORDS));
    let is_short = quoted.split_whitespace().count() <= MAX_QUOTED_WORDS && quoted.contains(char::is_alphanumeric);
    is_short && !is_in_object && !is_name && !quoted.contains("://")
}

/// Returns whether `token` is a status code, judging by the text around it. The numbers in `HTTP 404`, `404 Not Found`
/// and `550 5.1.1` are status codes, but the number in `no order 404` isn't.
fn is_status(token: &str, before: &str, after: &str) -> bool {
    // An enhanced SMTP status code, such as `5.1.1`, follows the three-digit code.
    let is_enhanced = |text: &str| matches!(text.as_bytes(), [b'4' | b'5', b'.', b'0'..=b'9', b'.', ..]);
    let code = |text: &str| text.parse::<StatusCode>().ok().filter(|code| (300..600).contains(&code.as_u16()));
    let Some(status) = code(token) else {
        return is_enhanced(token) && last_words(before).next().and_then(code).is_some();
    };
    let after = after.trim_start();
    let introduction = last_words(before).find(|word| *word != "with");
    introduction.is_some_and(|word| is_one_of(word, &STATUS_WORDS))
        || status.canonical_reason().is_some_and(|reason| after.starts_with(reason))
        || is_enhanced(after)
}

fn mask(token: &str, before: &str) -> String {
    if let Some((scheme, rest)) = token.split_once("://") {
        let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
        return format!("{scheme}://{}/{PLACEHOLDER}", mask(host, ""));
    }
    let is_assigned = before.ends_with('=');
    let is_path = token.len() > "i/o".len() && token.contains(['/', '\\']);
    let is_file = token.rsplit_once('.').is_some_and(|(_, extension)| is_one_of(extension, &FILE_EXTENSIONS));
    let is_email = token.len() > 1 && token.contains('@');
    if is_assigned || is_path || is_file || is_email || is_id(token) {
        PLACEHOLDER.to_owned()
    } else {
        token.to_owned()
    }
}

/// Returns whether `token` is a number or an id. Names that merely contain a digit, such as `S3UploadError` or
/// `psycopg2.errors`, don't count.
fn is_id(token: &str) -> bool {
    let is_name = token.starts_with(|c: char| c.is_ascii_alphabetic())
        && token.ends_with(|c: char| c.is_ascii_alphabetic())
        && token.matches(|c: char| c.is_ascii_digit()).count() <= 2;
    let is_hex = token.len() >= 8 && token.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
    // Some services prefix a random id with its kind, as in `cus_NffrFeUfNVaHib`.
    let is_prefixed = token
        .rsplit_once('_')
        .is_some_and(|(_, id)| id.len() >= 12 && id.contains(char::is_uppercase) && id.contains(char::is_lowercase));
    is_hex || is_prefixed || (!is_name && token.contains(|c: char| c.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_that_differ_in_a_value_have_the_same_pattern() {
        for (one, other, pattern) in [
            ("no customer 42 (id 0193a5c2-7f3b)", "no customer 404 (id abcdef12-ffff)", "no customer … (id …)"),
            ("took 1.5s: HTTP 503 from 10.0.0.7", "took 2s: HTTP 503 from 10.0.0.8", "took …: HTTP 503 from …"),
            ("550 5.1.1 <ana@example.com>: unknown", "550 5.1.1 <b.o@x.org>: unknown", "550 5.1.1 <…>: unknown"),
            ("can't find 'Ana Gil'", "can't find 'Bo'", "can't find '…'"),
            ("cannot open /in/a.csv: gone", "cannot open old/b.csv: gone", "cannot open …: gone"),
            ("GET https://x.org/a?b failed", "GET https://x.org failed", "GET https://x.org/… failed"),
            ("No such customer: cus_NffrFeUfNVaHib", "No such customer: cus_9s6XKzkNRiz8i3", "No such customer: …"),
            ("status=502 user=ana", "status=502 user=bo", "status=502 user=…"),
            ("failed with 312 rows in a.csv.", "failed with 450 rows in b.csv.", "failed with … rows in …."),
            ("at `to`: \"a.b\" has no `@`", "at `to`: \"c\" has no `@`", "at `to`: \"…\" has no `@`"),
            ("order 301 Ana", "order user12 Ana", "order … Ana"),
            ("用户123不存在", "用户4不存在", "用户…不存在"),
            ("größe: 7", "größe: -8", "größe: …"),
        ] {
            assert_eq!([error_pattern(one), error_pattern(other)], [pattern; 2]);
        }
    }

    #[test]
    fn different_errors_stay_apart() {
        for (one, other) in [
            ("connection refused", "connection reset"),
            ("HTTP 404", "HTTP 500"),
            ("responded with 404", "responded with 500"),
            ("550 5.1.1 rejected", "550 5.7.1 rejected"),
            ("psycopg2.errors.UniqueViolation: x", "psycopg2.errors.DeadlockDetected: x"),
            ("S3UploadFailedError", "OAuth2Error"),
            ("error:timeout(30s)", "error:refused(111)"),
            ("missing field `to`", "missing field `subject`"),
            (r#"Get "https://a.org/x": EOF"#, r#"Get "https://b.org/x": EOF"#),
            ("x.org: 401 Unauthorized", "x.org: 403 Unauthorized"),
            (r#"Err value: "the disk is full""#, r#"Err value: "the key is wrong""#),
            (r#"{"error":"invalid_grant","id":"r_123"}"#, r#"{"error":"rate_limited","id":"r_456"}"#),
            ("GET https://x.org/a failed", "GET https://y.org/a failed"),
        ] {
            assert_ne!(error_pattern(one), error_pattern(other));
        }
    }
}
