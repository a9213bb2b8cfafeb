//! The crash that `plugin run --crash-after` or `--crash-after-finish` simulates.

/// The point at which to end the attempt, as if its process had been killed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Crash {
    /// After the code of this step has run, but before its result is stored.
    AfterEffect(String),
    /// After the result of this step is stored.
    AfterFinish(String),
}

impl Crash {
    pub(super) fn step(&self) -> &str {
        let (Self::AfterEffect(step) | Self::AfterFinish(step)) = self;
        step
    }

    /// Returns the error of an attempt that has crashed at this point.
    pub(super) fn message(&self) -> String {
        match self {
            Self::AfterEffect(step) => {
                format!("crashed after the effect of step `{step}`, before its result was stored")
            }
            Self::AfterFinish(step) => format!("crashed after the result of step `{step}` was stored"),
        }
    }
}
