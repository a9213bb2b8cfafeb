//! Makes untrusted text safe to print on a terminal.

/// Returns `text` as a table cell: one line of at most `limit` characters, without control characters.
pub fn cell(text: &str, limit: usize) -> String {
    let mut line: String = text
        .chars()
        .map(|c| if c.is_control() || is_direction(c) { ' ' } else { c })
        .take(limit.saturating_add(1))
        .collect();
    if line.chars().count() > limit {
        line = line.chars().take(limit.saturating_sub(1)).collect();
        line.push('…');
    }
    line
}

/// Escapes control characters and direction marks in the style of `\u001b`, but keeps line ends and tabs. The escapes
/// are valid in JSON, so escaping a JSON string doesn't change its value.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.replace("\r\n", "\n").chars() {
        if (c.is_control() || is_direction(c)) && !matches!(c, '\n' | '\t') {
            escaped += &format!("\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Whether `c` is a bidirectional control character, which could reorder neighbouring cells.
fn is_direction(c: char) -> bool {
    matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns the first non-empty line as a cell of at most `limit` characters. A line that ends in a colon, as in the
/// message of a Rust panic, is joined with the next.
pub fn first_line(text: &str, limit: usize) -> String {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let first = lines.next().unwrap_or_default();
    if first.ends_with(':')
        && let Some(second) = lines.next()
    {
        return cell(&format!("{first} {second}"), limit);
    }
    cell(first, limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_one_short_line() {
        assert_eq!(cell("a\nb\u{1b}[31m\u{202e}", 20), "a b [31m ");
        assert_eq!(cell("äöü🦀x", 4), "äöü…");
        assert_eq!(cell("four", 4), "four");
    }
}
