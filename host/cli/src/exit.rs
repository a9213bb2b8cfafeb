//! Exit codes, and errors that carry one.

use jobq_config::{ConfigError, RenderStyle};
use jobq_daemon::StartError;
use jobq_queue::{OpenError, StoreError};

use crate::client::Refusal;
use crate::print::render::paragraph;
use crate::print::{log, terminal};

pub(crate) use jobq_daemon::api::{Code, Failure};

/// The exit codes, for `--help`.
pub(crate) const HELP: &str = "\
Exit codes:
  0    success
  1    an unexpected error, a failed test case, or a daemon that isn't ready
  2    invalid arguments, input or settings
  3    a job, queue or file was not found
  4    a conflict, such as a job in the wrong state
  5    `check` found problems, a plugin cannot be built or loaded, or a result is withheld
  75   `plugin run` ended in a retryable failure or a snooze
  100  the awaited job is dead, or `plugin run` hit a fatal error, a trap or a limit
  101  the awaited job was cancelled
  124  the wait timed out
  130  interrupted by Ctrl-C";

/// Prints an error with its causes on stderr and returns its exit code.
pub(crate) fn report(error: &anyhow::Error) -> Code {
    if let Some(error) = error.downcast_ref::<ConfigError>() {
        report_settings(error);
        return Code::Usage;
    }
    let hint = match error.downcast_ref::<Failure>() {
        Some(failure) => failure.advice().map(str::to_owned),
        None => Refusal::behind(error).and_then(Refusal::advice),
    };
    report_error(&format!("{error:#}"), hint.as_deref());
    code_of(error)
}

/// Prints an error and a hint on stderr.
pub(crate) fn report_error(message: &str, hint: Option<&str>) {
    if log::is_json() {
        let hint = hint.map_or(String::new(), |hint| format!("; {hint}"));
        log::write_error(format!("{message}{hint}"));
        return;
    }

    let colour = terminal::has_colour(&std::io::stderr());
    let label = |word: &str, code: u8| if colour { format!("\u{1b}[{code}m{word}\u{1b}[0m") } else { word.to_owned() };
    log::write_coloured_error(&format!("{} {}", label("error:", 31), paragraph(message)));
    if let Some(hint) = hint {
        log::write_coloured_error(&format!("{} {}", label("hint:", 36), paragraph(hint)));
    }
}

/// Prints every problem in the settings on stderr.
pub(crate) fn report_settings(error: &ConfigError) {
    let style = if terminal::has_colour(&std::io::stderr()) { RenderStyle::Colour } else { RenderStyle::Plain };
    log::write_coloured_error(error.render(style).trim_end_matches('\n'));
}

pub(crate) fn code_of(error: &anyhow::Error) -> Code {
    if let Some(failure) = error.downcast_ref::<Failure>() {
        return failure.code();
    }
    if let Some(refusal) = Refusal::behind(error) {
        return refusal.exit_code();
    }

    let open_error = match error.downcast_ref() {
        Some(StartError::Open(error)) => Some(error),
        _ => error.downcast_ref(),
    };
    if let Some(error) = open_error {
        return match error {
            OpenError::Missing(_) => Code::NotFound,
            OpenError::Conflict(_) | OpenError::Moved(_) => Code::Conflict,
            OpenError::Older(_) | OpenError::ReadOnly(_) | OpenError::Unreachable(_) | OpenError::Failed(_) => {
                Code::Unexpected
            }
        };
    }

    match error.downcast_ref() {
        Some(StoreError::Refused(_)) => Code::Usage,
        _ => Code::Unexpected,
    }
}
