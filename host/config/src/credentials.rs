//! Keeps passwords out of messages that quote the user's input.
//!
//! Rejected input can't be parsed reliably, so everything from the first place where a password could start is hidden.

/// The text that is shown in place of a possible password.
pub(crate) const MASK: &str = "***";

/// Returns `text` up to where a password could start, followed by `***` if anything was cut.
pub fn redact(text: &str) -> String {
    match password_start(text) {
        Some(start) => format!("{}{MASK}", &text[..start]),
        None => text.to_owned(),
    }
}

/// Whether `text` is a URL or a `keyword=value` string instead of a path. A leading `./` marks an unusual name as a
/// path.
pub fn is_connection_string(text: &str) -> bool {
    let is_explicit_path = text.starts_with(['/', '.']) && !text.starts_with("//");
    let first_segment = text.split('/').next().unwrap_or_default();
    let looks_like_login = first_segment.contains([':', '=']) || password_start(text).is_some();
    text.contains("://") || (looks_like_login && !is_explicit_path)
}

/// Returns the first byte offset at which a password could start.
pub(crate) fn password_start(text: &str) -> Option<usize> {
    let text = text.to_ascii_lowercase();
    [after_user(&text), after_keyword(&text), after_database_scheme(&text)].into_iter().flatten().min()
}

/// Finds the password in `user:password@`.
fn after_user(text: &str) -> Option<usize> {
    let login = &text[..text.rfind('@')?];
    let scheme = login.find("://");
    login.match_indices(':').find(|(colon, _)| Some(*colon) != scheme).map(|(colon, _)| colon + 1)
}

/// Returns the offset of the value in `password=…` or `"password": …`. A table such as `{ env = "NAME" }` is skipped,
/// because it only says where the password is stored.
fn after_keyword(text: &str) -> Option<usize> {
    let has_keyword = |before: &str| {
        let key = before.trim_end().trim_end_matches(['"', '\'']);
        ["password", "passwd", "pass", "pwd"].iter().any(|word| key.ends_with(word))
    };
    let starts = text.match_indices(['=', ':']).filter(|(sign, _)| has_keyword(&text[..*sign]));
    starts.map(|(sign, _)| sign + 1).find(|start| !text[*start..].trim_start().starts_with('{'))
}

/// Returns the offset just after the `://` of a PostgreSQL URL. The whole rest of the URL is treated as a possible
/// password, because the `user:password@` part can't be recognised if the URL is truncated or percent-encoded.
fn after_database_scheme(text: &str) -> Option<usize> {
    let scheme = ["postgres", "postgis", "pgsql", "psql"].into_iter().filter_map(|name| text.find(name)).min()?;
    let end_of = |separator: &str| Some(scheme + text[scheme..].find(separator)? + separator.len());
    ["://", "%3a%2f%2f"].into_iter().filter_map(end_of).min()
}
