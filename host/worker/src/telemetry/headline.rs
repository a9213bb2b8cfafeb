//! Reduces text from a handler to one short line.

/// The maximum number of characters that a log line quotes from a handler.
const MAX_TEXT: usize = 300;

/// The prefix of each line of a stack trace.
const FRAME: &str = "  at ";

/// Returns the first non-blank line of `text`, without terminal control characters, truncated to [`MAX_TEXT`]
/// characters. A line that ends in a colon, as in the message of a Rust panic, is joined with the next.
pub(crate) fn one_line(text: &str) -> String {
    let is_blank = |c: char| c.is_whitespace() || c.is_control() || changes_direction(c);
    let mut lines = text.lines().map(|line| line.trim_matches(is_blank)).filter(|line| !line.is_empty());
    let mut line = lines.next().unwrap_or_default().to_owned();
    if line.ends_with(':') {
        line = [&line, lines.next().unwrap_or_default()].join(" ");
    }
    let mut short: String = line.chars().take(MAX_TEXT).map(|c| if is_blank(c) { ' ' } else { c }).collect();
    if line.chars().nth(MAX_TEXT).is_some() {
        short.push('…');
    }
    short
}

/// Summarises an error in one line: its message and, if it has a stack trace, the function where it happened.
pub(crate) fn headline(error: &str) -> String {
    let message = one_line(error);
    match error.lines().skip(1).find(|line| line.starts_with(FRAME)) {
        Some(frame) if !message.contains(frame.trim()) => format!("{message} {}", one_line(frame)),
        _ => message,
    }
}

/// Returns whether `c` is a bidirectional control character, with which a handler could disguise a log line.
const fn changes_direction(c: char) -> bool {
    matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_becomes_one_short_line_that_controls_no_terminal() {
        assert_eq!(one_line("\n \n  \u{1b}[31mred\u{7}\u{202e}x \nsecond"), "[31mred  x");
        assert_eq!(one_line(&"é".repeat(1_000)), format!("{}…", "é".repeat(MAX_TEXT)));
        assert_eq!(one_line(""), "");
    }

    #[test]
    fn an_error_is_shown_with_its_first_frame() {
        let error = "panicked at src/lib.rs:7:5:\nno address\nunreachable\n  at send (src/lib.rs:7)\n  at handle";
        assert_eq!(headline(error), "panicked at src/lib.rs:7:5: no address at send (src/lib.rs:7)");
        assert_eq!(headline("it used up its fuel of 5:\n  at spin"), "it used up its fuel of 5: at spin");
        assert_eq!(headline("no trace"), "no trace");
    }
}
