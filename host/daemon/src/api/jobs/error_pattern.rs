//! Reduces an error message to a pattern, so that errors that differ only in a value can be grouped.

const PLACEHOLDER: char = '…';

/// Longer quotations are usually a message of their own, such as the body of an HTTP response.
const MAX_QUOTED_WORDS: usize = 2;

/// Words that introduce an HTTP or SMTP status code.
const STATUS_WORDS: [&str; 10] =
    ["http", "smtp", "status", "code", "error", "answered", "answers", "responded", "returned", "with"];

/// Replaces numbers, ids, quoted values, email addresses and paths with `…`. Keeps status codes and the hosts of URLs.
pub(super) fn error_pattern(error: &str) -> String {
    let unquoted = mask_quoted(error);
    let words: Vec<&str> = unquoted.split_whitespace().collect();
    let masked = words.iter().enumerate().map(|(index, word)| {
        let start = word.find(is_content).unwrap_or(word.len());
        let content = word[start..].trim_end_matches(|c| !is_content(c));
        let before = index.checked_sub(1).map(|index| words[index]);
        if is_status(content, before, words.get(index + 1).copied()) {
            return (*word).to_owned();
        }
        format!("{}{}{}", &word[..start], mask_word(content), &word[start + content.len()..])
    });
    masked.collect::<Vec<_>>().join(" ")
}

/// Whether `c` can begin or end a word, unlike the punctuation around it.
fn is_content(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '/' | '-')
}

fn mask_quoted(text: &str) -> String {
    let (mut masked, mut rest) = (String::new(), text);
    while let Some(c) = rest.chars().next() {
        // An apostrophe inside a word opens no quotation.
        let opens = matches!(c, '"' | '\'' | '`') && !masked.ends_with(char::is_alphanumeric);
        masked.push(c);
        rest = &rest[c.len_utf8()..];
        if let Some((quoted, after)) = rest.split_once(c).filter(|_| opens) {
            let is_value = quoted.split_whitespace().count() <= MAX_QUOTED_WORDS && !is_in_object(&masked);
            masked += &if is_value { format!("{PLACEHOLDER}{c}") } else { format!("{}{c}", mask_quoted(quoted)) };
            rest = after;
        }
    }
    masked
}

/// Whether the text ends inside a JSON object, whose short strings are names and error codes.
fn is_in_object(text: &str) -> bool {
    text.matches('{').count() > text.matches('}').count()
}

/// Tells `HTTP 404` and `404 Not Found` from `no order 404`.
fn is_status(word: &str, before: Option<&str>, after: Option<&str>) -> bool {
    let introduces = |before: &str| {
        let before = before.trim_matches(|c| !is_content(c));
        STATUS_WORDS.iter().any(|word| before.eq_ignore_ascii_case(word))
    };
    // A reason phrase, or an enhanced SMTP status such as `5.1.1`.
    let explains = |after: &str| after.starts_with(char::is_uppercase) || after.matches('.').count() == 2;
    matches!(word.parse::<u16>(), Ok(300..600)) && (before.is_some_and(introduces) || after.is_some_and(explains))
}

fn mask_word(word: &str) -> String {
    if let Some((scheme, rest)) = word.split_once("://") {
        let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
        return format!("{scheme}://{}/{PLACEHOLDER}", mask_word(host));
    }
    if let Some((name, value)) = word.split_once('=') {
        let is_status = is_status(value, Some(name), None);
        return format!("{}={}", mask_word(name), if is_status { value.to_owned() } else { PLACEHOLDER.to_string() });
    }
    // Ids such as `cus_NffrFeUfNVaHib` don't always contain a digit.
    let is_prefixed_id = word
        .rsplit_once('_')
        .is_some_and(|(_, id)| id.len() >= 12 && id.contains(char::is_uppercase) && id.contains(char::is_lowercase));
    let is_value = is_prefixed_id || word.contains(|c: char| c.is_ascii_digit() || matches!(c, '@' | '/' | '\\'));
    if is_value { PLACEHOLDER.to_string() } else { word.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_that_differ_in_a_value_have_the_same_pattern() {
        for (one, other, pattern) in [
            ("no customer 42 (id 0193a5c2-7f3b)", "no customer 404 (id abcdef12-ffff)", "no customer … (id …)"),
            ("took 1.5s: HTTP 503 from 10.0.0.7:80", "took 2s: HTTP 503 from 10.0.0.8", "took …: HTTP 503 from …"),
            ("550 5.1.1 <ana@example.com>: unknown", "550 5.1.1 <b.o@x.org>: unknown", "550 … <…>: unknown"),
            ("can't find 'Ana Gil'", "can't find 'Bo'", "can't find '…'"),
            ("cannot open /in/a.csv: gone", "cannot open old/b.csv: gone", "cannot open …: gone"),
            ("GET https://x.org/a?b failed", "GET https://x.org failed", "GET https://x.org/… failed"),
            ("No such customer: cus_NffrFeUfNVaHib", "No such customer: cus_9s6XKzkNRiz8i3", "No such customer: …"),
            ("status=502 user=ana", "status=502 user=bo", "status=502 user=…"),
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
            ("x.org: 401 Unauthorized", "x.org: 403 Unauthorized"),
            (r#"Err value: "the disk is full""#, r#"Err value: "the key is wrong""#),
            (r#"{"error":"invalid_grant"}"#, r#"{"error":"rate_limited"}"#),
            ("GET https://x.org/a failed", "GET https://y.org/a failed"),
        ] {
            assert_ne!(error_pattern(one), error_pattern(other));
        }
    }
}
