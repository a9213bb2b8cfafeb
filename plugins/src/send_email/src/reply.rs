//! A mail server's replies, and what they mean for the job.

use std::io::{self, BufRead};

use jobq_guest::{Error, Result, fatal, retry};

/// The limit on all lines of one reply together, in bytes.
const MAX_REPLY: u64 = 64 << 10;

/// The number of characters of a reply that an error quotes.
const MAX_QUOTED: usize = 300;

pub(crate) struct Reply {
    pub(crate) code: u16,
    pub(crate) text: String,
}

impl Reply {
    /// Reads all lines of a reply. Each line but the last has a hyphen after its code, as in `250-`.
    pub(crate) fn read(connection: impl BufRead) -> Result<Self> {
        let mut lines = connection.take(MAX_REPLY);
        let mut text = String::new();
        loop {
            let mut line = Vec::new();
            lines.read_until(b'\n', &mut line).map_err(|error| broken(&error))?;
            if lines.limit() == 0 {
                return Err(retry("the mail server's reply is too long"));
            }
            if !line.ends_with(b"\n") {
                return Err(retry("the mail server closed the connection"));
            }
            let line = String::from_utf8_lossy(&line);
            let code = line.get(..3).filter(|code| code.bytes().all(|byte| byte.is_ascii_digit()));
            let Some(code) = code.and_then(|code| code.parse().ok()) else {
                let start: String = line.trim_end().chars().take(60).collect();
                return Err(retry(format!("expected an SMTP reply, but received {start:?}; does the port need /tls?")));
            };
            text.push_str(text_of(&line));
            if line.as_bytes()[3] != b'-' {
                return Ok(Self { code, text });
            }
            text.push('\n');
        }
    }

    /// Reads the reply to a message, and returns its text if the server has accepted the message.
    ///
    /// The first digit says so. This doesn't wait for more, because a failure now would send the message again.
    pub(crate) fn read_confirmation(mut connection: impl BufRead) -> Result<String> {
        let received = connection.fill_buf().map_err(|error| broken(&error))?;
        if received.starts_with(b"2") {
            return Ok(String::from_utf8_lossy(received).lines().map(text_of).collect::<Vec<_>>().join("\n"));
        }
        Err(Self::read(connection)?.refusal("the message"))
    }

    pub(crate) fn is_positive(&self) -> bool {
        (200..300).contains(&self.code)
    }

    /// Whether the server asks the client to try later, or to log in first (RFC 4954).
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(self.code, 400..500 | 530)
    }

    /// Whether a reply to `RCPT` may mean that the transaction has too many recipients (RFC 5321, 4.5.3.1.10).
    pub(crate) fn may_mean_too_many(&self) -> bool {
        matches!(self.code, 452 | 552) || self.status() == Some((5, 3))
    }

    /// Whether a permanent refusal of `RCPT` is about the address. Servers also wait until `RCPT` to refuse the client
    /// or the sender, as in `554 5.7.1 Relay access denied`, which the settings can fix.
    pub(crate) fn blames_the_address(&self) -> bool {
        match self.status() {
            // The sender's address (for which Postfix uses 5.1.0), the number of recipients, and security or policy.
            Some((1, 0 | 7 | 8) | (5, 3) | (7, _)) => false,
            // The recipient's address, its mailbox, and Exchange's code for an unknown recipient.
            Some((1 | 2, _) | (4, 1)) => true,
            // 550, 551 and 553 are ambiguous: Exim refuses both an unknown user and relaying with a plain 550.
            _ => matches!(self.code, 501 | 552 | 556),
        }
    }

    /// Returns the subject and the detail of the enhanced status code (RFC 3463), such as 7 and 1 for `5.7.1`.
    fn status(&self) -> Option<(u16, u16)> {
        let word = self.text.split_whitespace().next()?;
        let (subject, detail) = word.strip_prefix(['4', '5'])?.strip_prefix('.')?.split_once('.')?;
        Some((subject.parse().ok()?, detail.parse().ok()?))
    }

    /// Turns any refusal into a retry. Use it for commands that depend on the settings rather than on the message.
    pub(crate) fn or_retry(self, what: &str) -> Result<Self> {
        if self.is_positive() { Ok(self) } else { Err(retry(self.about(what))) }
    }

    /// Converts a refusal of the message itself, which is fatal unless the server calls it temporary.
    pub(crate) fn refusal(&self, what: &str) -> Error {
        if self.is_temporary() { retry(self.about(what)) } else { fatal(self.about(what)) }
    }

    pub(crate) fn about(&self, what: &str) -> String {
        let text: String = self.text.replace('\n', " ").chars().take(MAX_QUOTED).collect();
        format!("the mail server rejected {what}: {} {text}", self.code)
    }
}

/// Returns a line of a reply without its code.
fn text_of(line: &str) -> &str {
    line.get(4..).unwrap_or_default().trim_end()
}

pub(crate) fn broken(error: &io::Error) -> Error {
    retry(format!("lost the connection to the mail server: {error}"))
}
