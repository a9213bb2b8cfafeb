//! The state of the file that should serve a type.

/// The state of a type's newest file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// The file is being read or compiled, or is waiting for an admission decision.
    Compiling,
    /// The file is serving its type.
    Serving,
    /// The file loads, but may not serve, for this reason.
    Refused(String),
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
            Self::Broken(_) => "broken",
            Self::Missing => "missing",
        }
    }
}
