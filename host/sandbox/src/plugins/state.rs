//! The state of the file that should serve a type.

/// The most bytes of a load error that are kept. An error can quote names from the file, which may take megabytes.
const MAX_REASON: usize = 20 << 10;

/// The state of a type's newest file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// The file is being read or compiled, or is waiting for an approval.
    Compiling,
    /// The file is serving its type.
    Serving,
    /// The file loads, but isn't the pinned version. The text names both.
    Refused(String),
    /// The file loads, but its [approval](super::Approval) is withheld for this reason.
    Held(String),
    /// The file can't be loaded, for this reason.
    Broken(String),
    /// The file doesn't exist.
    Missing,
}

impl State {
    /// Returns the state's name.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Compiling => "compiling",
            Self::Serving => "serving",
            Self::Refused(_) => "refused",
            Self::Held(_) => "held",
            Self::Broken(_) => "broken",
            Self::Missing => "missing",
        }
    }
}

/// Returns the text of `error`, for the log and for [`State::Broken`].
pub(super) fn reason(error: &impl std::error::Error) -> String {
    let text = error.to_string();
    if text.len() <= MAX_REASON {
        return text;
    }
    format!("{}…", &text[..text.floor_char_boundary(MAX_REASON)])
}
