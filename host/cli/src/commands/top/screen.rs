//! Terminal setup for `jobq top`: alternate screen, hidden cursor and unbuffered input.

use std::io::{self, Write};

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

/// Switches to the alternate screen, hides the cursor and disables line wrapping.
const ENTER: &str = "\u{1b}[?1049h\u{1b}[?25l\u{1b}[?7l";

const LEAVE: &str = "\u{1b}[?7h\u{1b}[?25h\u{1b}[?1049l";

/// Restores the terminal when it is dropped.
pub(super) struct Screen {
    /// The original settings of stdin, or `None` if it isn't a terminal.
    before: Option<Termios>,
}

impl Screen {
    pub(super) fn enter() -> Self {
        put(ENTER);
        let before = tcgetattr(io::stdin()).ok();
        if let Some(mut termios) = before.clone() {
            termios.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO);
            _ = tcsetattr(io::stdin(), OptionalActions::Now, &termios);
        }
        Self { before }
    }

    /// Overwrites the previous frame in one write, so that the screen doesn't flicker.
    pub(super) fn draw(&self, lines: &[String]) {
        let lines = lines.join("\u{1b}[0m\u{1b}[K\r\n");
        put(&format!("\u{1b}[H{lines}\u{1b}[0m\u{1b}[K\u{1b}[J"));
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if let Some(before) = &self.before {
            _ = tcsetattr(io::stdin(), OptionalActions::Now, before);
        }
        put(LEAVE);
    }
}

/// Writes to stdout. Errors are ignored, because the terminal may have been closed.
fn put(text: &str) {
    let mut stdout = io::stdout().lock();
    _ = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush());
}
