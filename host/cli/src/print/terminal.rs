//! Terminal features: colours, the window size, and a line that is redrawn in place.

use std::io::{self, IsTerminal, Write};

use comfy_table::Color;
use jobq_daemon::api::format::cell::cell;
use jobq_queue::{Outcome, Status};

/// Whether to use colours on `stream`. It must be a terminal other than `TERM=dumb`, and `NO_COLOR` must be unset or
/// empty.
pub(crate) fn has_colour(stream: &impl IsTerminal) -> bool {
    moves_cursor(stream) && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Whether this stream is a terminal that supports cursor movement.
pub(crate) fn moves_cursor(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// The width of the terminal on stdout; `None` if there is none.
pub(crate) fn width() -> Option<u16> {
    columns(io::stdout())
}

/// The height of the terminal on stdout; `None` if there is none.
pub(crate) fn height() -> Option<u16> {
    rustix::termios::tcgetwinsize(io::stdout()).ok().map(|size| size.ws_row).filter(|rows| *rows > 0)
}

fn columns(stream: impl rustix::fd::AsFd + IsTerminal) -> Option<u16> {
    if !stream.is_terminal() {
        return None;
    }
    rustix::termios::tcgetwinsize(stream).ok().map(|size| size.ws_col).filter(|columns| *columns > 0)
}

pub(crate) const fn status_colour(status: Status) -> Color {
    match status {
        Status::Pending => Color::Reset,
        Status::Running => Color::DarkCyan,
        Status::Completed => Color::DarkGreen,
        Status::Failed => Color::DarkYellow,
        Status::Dead => Color::DarkRed,
        Status::Cancelled => Color::DarkGrey,
    }
}

pub(crate) const fn outcome_colour(outcome: Outcome) -> Color {
    match outcome {
        Outcome::Completed => Color::DarkGreen,
        Outcome::Cancelled | Outcome::Snoozed | Outcome::Requeued | Outcome::Continued => Color::DarkGrey,
        Outcome::Failed
        | Outcome::Stuck
        | Outcome::Trapped
        | Outcome::TimedOut
        | Outcome::OutOfFuel
        | Outcome::OutOfMemory
        | Outcome::Lost => Color::DarkYellow,
    }
}

/// Returns `word` in the colour of `status`, or unchanged if stdout has no colours.
pub(crate) fn paint(word: &str, status: Status) -> String {
    let code = match status_colour(status) {
        Color::DarkCyan => 36,
        Color::DarkGreen => 32,
        Color::DarkYellow => 33,
        Color::DarkRed => 31,
        Color::DarkGrey => 90,
        _ => return word.to_owned(),
    };
    if has_colour(&io::stdout()) { format!("\u{1b}[{code}m{word}\u{1b}[0m") } else { word.to_owned() }
}

/// A line on stderr that is redrawn in place and erased on drop. For terminals only.
pub(crate) struct LiveLine {
    frame: usize,
}

const FRAMES: [char; 10] = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

impl LiveLine {
    /// Returns `None` if stderr isn't a terminal that supports cursor movement.
    pub(crate) fn on_stderr() -> Option<Self> {
        if moves_cursor(&io::stderr()) { Some(Self { frame: 0 }) } else { None }
    }

    /// Redraws the line, cut to the width of the terminal.
    pub(crate) fn draw(&mut self, text: &str) {
        let room = usize::from(columns(io::stderr()).unwrap_or(80)).saturating_sub(3);
        self.frame = (self.frame + 1) % FRAMES.len();
        put(&format!("\r\u{1b}[2K{} {}", FRAMES[self.frame], cell(text, room)));
    }

    /// Removes the line until it is drawn again.
    pub(crate) fn clear(&mut self) {
        put("\r\u{1b}[2K");
    }
}

impl Drop for LiveLine {
    fn drop(&mut self) {
        self.clear();
    }
}

/// Writes to stderr. Errors are ignored, because the terminal may have been closed.
fn put(text: &str) {
    let mut stderr = io::stderr().lock();
    _ = stderr.write_all(text.as_bytes()).and_then(|()| stderr.flush());
}
