//! The keys that only a ceiling has: a plan, or the table of a pattern such as `[jobs."acme.*"]`.

use jobq_worker::{Ceiling, JobTypeOptions};

use crate::kind::{Kind, integer, size};
use crate::section::Section;

/// The keys that only the table of a pattern has.
pub const CEILING_KEYS: &[&str] = &["max_types", "max_schedules", "max_pending", "max_code"];

/// The keys of `[jobs.NAME]` that only make sense for a single type.
const FOR_ONE_TYPE: &[&str] = &["handler", "plugin", "export", "digest", "args", "stdin", "stdout", "fatal_exit_codes"];

/// The grants that a deployment would be able to read.
const NEVER_INHERITED: &[&str] = &["env", "secrets", "grants"];

/// Reads the counts and sizes of a ceiling. Its `options` are left as the default.
pub(super) fn read(section: &mut Section<'_, '_>) -> Ceiling {
    let mut ceiling = Ceiling::default();
    section.key("max_types", count("a number of job types"), &mut ceiling.max_types);
    section.key("max_schedules", count("a number of schedules"), &mut ceiling.max_schedules);
    section.key("max_pending", count("a number of jobs"), &mut ceiling.max_pending);
    section.key("max_code", size(1..=256 << 20), &mut ceiling.max_code);
    ceiling
}

/// Makes `max_timeout` default to `timeout`. Each job can ask for a timeout of its own, which would otherwise get
/// around the ceiling's.
pub(super) fn cap_max_timeout(section: &Section<'_, '_>, options: &mut JobTypeOptions) {
    if !section.is_set("max_timeout") {
        options.max_timeout = options.limits.timeout;
    }
}

/// Reports the keys that a pattern can't have.
pub(super) fn refuse_others(section: &mut Section<'_, '_>) {
    section.without_effect(FOR_ONE_TYPE, "this key is for a single job type, not for a pattern");
    section.without_effect(NEVER_INHERITED, "a deployment inherits no variables or readable secrets");
}

fn count<'k>(expected: &'static str) -> Kind<'k, u64> {
    integer(0..=i64::MAX, expected).map(i64::unsigned_abs)
}
