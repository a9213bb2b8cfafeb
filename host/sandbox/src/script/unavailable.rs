//! Offers `handler = "external"` in the errors about something that the sandbox lacks.
//!
//! The engines only say what is missing, because they can't know who reads the error. The author of a deployment may be
//! a customer, who can't leave the sandbox.

use crate::table_of;

/// What every such error of an engine says.
const MARKER: &str = "not available in the sandbox";

/// Adds the remedy to `error`, if it is about something that the sandbox lacks.
pub(crate) fn offer_worker(error: &mut String, job_type: &str) {
    if !error.contains(MARKER) {
        return;
    }
    let table = table_of(job_type);
    *error += &format!(
        "\nhint: to run this handler outside the sandbox, keep it in jobs/, and add `handler = \"external\"` to \
         {table} in jobq.toml"
    );
}
