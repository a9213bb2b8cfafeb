//! Offers `handler = "external"` in the errors about something that the sandbox lacks.
//!
//! The engines only say what is missing, because they can't know who reads the error. The author of a deployment may be
//! a customer, who can't leave the sandbox.

use crate::table_of;

/// What every such error of an engine says.
const MARKER: &str = "not available in the sandbox";

/// Adds the remedy to `error`, if it is about something that the sandbox lacks.
pub(crate) fn offer_worker(error: &mut String, job_type: &str) {
    if error.contains(MARKER) {
        *error += &format!("\nhint: {}", remedy(job_type));
    }
}

/// Like [`offer_worker`], for an author who is trying out a script. A package that detects a missing feature reports it
/// with its own message, so this also offers the remedy if a package has thrown a plain `Error`. Packages use their own
/// classes for errors that callers should expect.
pub(crate) fn offer_worker_to_author(error: &mut String, job_type: &str) {
    if error.contains(MARKER) {
        offer_worker(error, job_type);
    } else if is_plain_error_of_package(error) {
        *error += &format!(
            "\nhint: if this works in Node, the package needs more than the sandbox has; {}",
            remedy(job_type)
        );
    }
}

fn is_plain_error_of_package(error: &str) -> bool {
    let Some((message, frames)) = error.split_once("\n    at ") else { return false };
    let is_plain = message.split(' ').any(|word| word == "Error:");
    is_plain && frames.lines().next().is_some_and(|innermost| innermost.contains("node_modules/"))
}

fn remedy(job_type: &str) -> String {
    let table = table_of(job_type);
    format!(
        "to run this handler outside the sandbox, keep it in jobs/, and add `handler = \"external\"` to {table} in jobq.toml"
    )
}
