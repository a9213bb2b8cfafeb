//! The syntax that job types and tag names share.

/// A description of valid names, for error messages.
pub(crate) const EXPECTED: &str = "expected 1 to 64 of the characters A-Z a-z 0-9 _ . -";

/// A regular expression that matches valid names.
pub(crate) const PATTERN: &str = "^[A-Za-z0-9_.-]{1,64}$";

pub(crate) fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'-');
    (1..=64).contains(&text.len()) && text.bytes().all(is_allowed)
}
