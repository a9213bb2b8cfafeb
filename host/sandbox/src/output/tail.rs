//! The end of an output stream, for error messages.

use crate::grants::secrets::Secrets;

/// The maximum number of bytes of a stream that an error message shows.
const SHOWN: usize = 4 << 10;

/// The text that is shown may start in the middle of a line. The rest of that line is dropped if it is shorter than
/// this many bytes.
const MAX_SKIPPED: usize = 256;

/// The last bytes of a stream. They are kept regardless of `max_log`.
#[derive(Default)]
pub(super) struct Tail {
    bytes: Vec<u8>,
    is_truncated: bool,
}

impl Tail {
    pub(super) fn push(&mut self, bytes: &[u8], secrets: &Secrets) {
        let keep = 2 * SHOWN + secrets.longest();
        let skipped = bytes.len().saturating_sub(keep);
        if skipped > 0 {
            self.bytes.clear();
        }
        self.bytes.extend_from_slice(&bytes[skipped..]);
        let surplus = if self.bytes.len() > 2 * keep { self.bytes.len() - keep } else { 0 };
        self.bytes.drain(..surplus);
        self.is_truncated |= skipped + surplus > 0;
    }

    /// Returns the last bytes of the stream as text, with secrets redacted. If the text would start in the middle of a
    /// line and that line ends soon, the text starts at the next line instead.
    pub(super) fn text(&self, secrets: &Secrets) -> String {
        let tail = secrets.redact(String::from_utf8_lossy(&self.bytes).into_owned());

        // Truncation may have cut a secret in two, and redaction doesn't recognize the second half. So skip as many
        // bytes at the start as the longest secret has.
        let maybe_secret = if self.is_truncated { secrets.longest().min(tail.len()) } else { 0 };
        let surplus = tail.len().saturating_sub(SHOWN);
        let cut = tail.ceil_char_boundary(surplus.max(maybe_secret));
        let from = match tail[cut..].trim_ascii_end().find('\n') {
            Some(newline) if cut > 0 && newline < MAX_SKIPPED => cut + newline + 1,
            _ => cut,
        };
        tail[from..].trim_ascii().to_owned()
    }

    /// Guesses whether the stream is binary, as Git and grep do.
    pub(super) fn is_binary(&self) -> bool {
        self.bytes.contains(&0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grants::secrets::Secret;

    #[test]
    fn neither_a_long_line_nor_a_long_secret_hides_the_end() {
        let secrets: Secrets = [("KEY".to_owned(), Secret::new(&"a key/\n".repeat(1_000)))].into_iter().collect();
        let mut tail = Tail::default();
        tail.push(format!("{} the cause\nbye", "x".repeat(100_000)).as_bytes(), &secrets);
        assert!(tail.text(&secrets).ends_with("x the cause\nbye"));
    }
}
