//! Why a run ends early.

use jobq_queue::StoreError;

/// A violated invariant, or a call that failed.
pub(super) struct Stop(pub(super) String);

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        Self(format!("a call failed: {error}"))
    }
}

pub(super) type Checked<T = ()> = Result<T, Stop>;

/// Stops the run with a message unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err($crate::model::stop::Stop(format!($($message)+)));
        }
    };
}
pub(super) use ensure;
