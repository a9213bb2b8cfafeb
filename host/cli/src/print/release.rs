//! Prints what a release changes.

use crate::print::render::short_digest;
use jobq_daemon::api::releases::Released;
use jobq_hosting::{Action, Detail};

use super::output::{self, Format, cell, print_stderr};

/// The maximum number of characters of a value.
const MAX_VALUE: usize = 400;

/// Prints each type and schedule with what changes about it, and says on stderr what has become of the release.
pub(crate) fn print(released: &Released, is_dry_run: bool, format: Format) -> anyhow::Result<()> {
    output::one(format, released, || render_text(released))?;
    let of_tenant = released.tenant.as_ref().map_or(String::new(), |tenant| format!(" of the tenant `{tenant}`"));
    print_stderr(match (released.release, released.undoes) {
        (None, Some(undone)) => {
            format!("this was a dry run of rolling back release {undone}{of_tenant}; nothing has changed")
        }
        (None, None) if is_dry_run => "this was a dry run; nothing was deployed".to_owned(),
        (None, None) => "everything is deployed already".to_owned(),
        (Some(number), Some(undone)) => format!("rolled back release {undone}{of_tenant}, as release {number}"),
        (Some(number), None) => format!("deployed release {number}{of_tenant}"),
    });
    Ok(())
}

fn render_text(released: &Released) -> String {
    let mut lines = Vec::new();
    for it in &released.types {
        let version = match (it.version, &it.digest) {
            // New secrets are encrypted with a random nonce, so a dry run can't know the digest.
            (Some(number), _) if released.release.is_none() && it.action != Action::Keep => {
                format!(": version {number}")
            }
            (Some(number), Some(digest)) => format!(": version {number}, {}", short_digest(digest)),
            _ => String::new(),
        };
        lines.push(format!("{:<6} type {}{version}", verb(it.action), it.name));
        lines.extend(it.details.iter().map(describe));
    }
    for it in &released.schedules {
        lines.push(format!("{:<6} schedule {}", verb(it.action), it.name));
        if it.action == Action::Change {
            lines.extend(it.details.iter().map(describe));
        }
    }
    if lines.is_empty() {
        "all of its types and schedules have been deleted since".to_owned()
    } else {
        lines.join("\n")
    }
}

pub(crate) const fn verb(action: Action) -> &'static str {
    match action {
        Action::Add => "add",
        Action::Change => "change",
        Action::Keep => "keep",
        Action::Remove => "remove",
    }
}

fn describe(Detail { key, action, before, after }: &Detail) -> String {
    let sign = match action {
        Action::Add => '+',
        Action::Remove => '-',
        Action::Change | Action::Keep => '~',
    };
    let values: Vec<String> = before.iter().chain(after).map(|value| cell(value, MAX_VALUE)).collect();
    let separator = if values.is_empty() { "" } else { ": " };
    format!("       {sign} {}{separator}{}", cell(key, 200), values.join(" -> "))
}
