//! The final failure of a step.

use std::fmt;

/// A step has failed, and won't be tried again. It holds what jobq has stored, so it is the same in every attempt.
///
/// If you return it as it is, the step around it fails at once, and so does the job. An error that you make from it,
/// such as `retry(failed)`, is an ordinary error.
///
/// ```
/// # use jobq_guest::{Context, Error, Result, http, testing::Fake};
/// fn pay((): (), ctx: &Context) -> Result<&'static str> {
///     let charged = ctx.step("charge", || {
///         http::post("https://pay.example.com/charges").send(ctx)?.error_for_status()?;
///         Ok(())
///     });
///     match charged {
///         Ok(()) => Ok("paid"),
///         Err(Error::StepFailed(failed)) if failed.status == Some(402) => Ok("declined"),
///         Err(error) => Err(error),
///     }
/// }
///
/// let fake = Fake::new().http(http::Response::new(402));
/// assert_eq!(fake.run(pay, "null"), Ok(r#""declined""#.into()));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepFailed {
    /// The name of the step.
    pub step: String,
    /// The message of the last try's error, cut to 1 KiB and without secrets.
    pub message: String,
    /// The status of the response, if that error was an [HTTP error](crate::http::Error::status).
    pub status: Option<u16>,
}

impl fmt::Display for StepFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "step `{}` failed: {}", self.step, self.message)
    }
}

impl std::error::Error for StepFailed {}
